"""The one table of what the monitor can do: keys, help, palette and documentation come from it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hashell.lightclass import dataclass, replace
from hashell.model.advice import advised

#: Actions that begin a change of the configuration.
_OF_DRAFTS = ("edit", "add", "review")


@dataclass(frozen=True)
class Command:
    """`action` is the method action_NAME of the monitor, with arguments as Textual writes them."""

    key: str  #: as Textual names it
    action: str
    title: str
    help: str
    group: str
    shown: str = ""  #: how the key is written, when not as it is
    changes: bool = False  #: changes the cluster: not in read-only views and not in the past
    footer: int = 0  #: whether it stands in the line at the bottom; what has a higher number leaves it first
    everywhere: bool = False  #: the same in the views that are opened from the board

    @property
    def label(self) -> str:
        return self.shown or self.key


TABS = (
    ("board", "Board"),
    ("problems", "Problems"),
    ("events", "Events"),
    ("fencing", "Fencing"),
    ("attributes", "Attrs"),
    ("tickets", "Tickets"),
    ("constraints", "Graph"),
    ("ring", "Ring"),
    ("operations", "Ops"),
)

COMMANDS: tuple[Command, ...] = (
    *(
        Command(str(number), f"tab('{name}')", title, f"go to {name}", "Look")
        for number, (name, title) in enumerate(TABS, start=1)
    ),
    Command("enter", "story", "Why", "the story of what is under the cursor", "Look", "Enter", footer=1),
    Command("space", "fold", "Fold", "fold or unfold a group, clone or bundle", "Look", "Space"),
    Command("minus", "fold_all(True)", "Fold all", "fold everything", "Look", "-"),
    Command("plus", "fold_all(False)", "Unfold all", "unfold everything", "Look", "+"),
    Command("p", "next_problem", "Next problem", "jump to the next problem on the board", "Look"),
    Command("exclamation_mark", "only_problems", "Only problems", "show only rows with problems", "Look", "!"),
    Command("slash", "search", "Search", "show only rows with a text", "Look", "/", footer=3),
    Command("escape", "clear_search", "All rows", "end the search", "Look", "Esc"),
    Command(
        "colon",
        "find",
        "Find",
        "every thing and every action by its name, and the commands of the shell; Ctrl+p, too",
        "Look",
        ":",
        footer=3,
        everywhere=True,
    ),
    Command("o", "next_cluster", "Next cluster", "go to the next cluster, when there are several", "Look"),
    Command("C", "clusters", "Clusters", "all clusters, a line each", "Look", everywhere=True),
    Command(
        "H",
        "history",
        "History",
        "what happened when: changes, decisions, fencing, and the logs of all nodes",
        "Time",
        footer=3,
        everywhere=True,
    ),
    Command("w", "what_if", "What if", "what happens if this node is lost or this resource fails", "Time", footer=2),
    Command(
        "left_square_bracket",
        "step(-1)",
        "Earlier",
        "a step back: how it was when the cluster decided something",
        "Time",
        "[",
    ),
    Command("right_square_bracket", "step(1)", "Later", "a step towards the present", "Time", "]"),
    Command("l", "live", "Now", "back to the present", "Time"),
    Command("0", "configuration", "Configure", "the whole configuration, to be changed, too", "Draw", footer=1),
    Command("e", "edit", "Edit", "edit the configuration of what is under the cursor", "Draw", footer=2),
    Command("a", "add", "Add", "add something to the configuration", "Draw", footer=2),
    Command("ctrl+s", "review", "Review", "what the draft would do, and its commit", "Draw", "^S"),
    Command("F", "fencing", "Fencing devices", "what fences each node, and whether it answers", "Draw"),
    Command("m", "move", "Move", "move the resource to another node", "Change", changes=True, footer=3),
    Command("b", "ban", "Ban", "keep the resource away from a node", "Change", changes=True),
    Command("u", "clear", "Clear", "remove the constraints that moves and bans left behind", "Change", changes=True),
    Command("S", "start", "Start", "let the resource run, or grant the ticket", "Change", changes=True, footer=5),
    Command("T", "stop", "Stop", "stop the resource, or revoke the ticket", "Change", changes=True, footer=5),
    Command("P", "promote", "Promote", "promote the resource; move its primary to this node", "Change", changes=True),
    Command("D", "demote", "Demote", "demote the resource: it is no primary then", "Change", changes=True),
    Command(
        "s", "standby", "Standby", "put the node, or the ticket, in standby, or back", "Change", changes=True, footer=4
    ),
    Command(
        "M",
        "maintenance",
        "Maintenance",
        "leave the node, resource or cluster alone, or manage it again",
        "Change",
        changes=True,
    ),
    Command("c", "cleanup", "Clean up", "forget the failures of the resource", "Change", changes=True, footer=4),
    Command(
        "r",
        "refresh",
        "Refresh",
        "forget all that is known of the resource, and look anew if it runs",
        "Change",
        changes=True,
    ),
    Command("f", "fence", "Fence", "fence the node: switch it off by force (type its name)", "Change", changes=True),
    Command("z", "undo", "Undo", "take the last action back, where there is a way", "Change", changes=True, footer=5),
    Command("t", "next_theme", "Theme", "the next theme; `safe` is for every eye, `mono` has no colours", "Monitor"),
    Command(
        "L", "log", "Log", "what was done here, as commands of the shell that do the same", "Monitor", everywhere=True
    ),
    Command("question_mark", "help", "Help", "this page", "Monitor", "?", footer=1),
    Command("q", "quit", "Quit", "leave the monitor", "Monitor", footer=1),
)


#: What some keys do on the tab of the tickets.
_OF_TICKETS = {"start": "Grant", "stop": "Revoke", "standby": "Standby"}


def keys_of(tab: str, able: bool, can_configure: bool = True) -> list[Command]:
    """The keys of a tab, as the line at the bottom names them. able: whether something may be changed."""
    known = [command for command in COMMANDS if able or not (command.changes or command.action in _OF_DRAFTS)]
    known = [command for command in known if can_configure or command.action not in _OF_DRAFTS]
    if tab != "tickets":
        return known
    titles = {one.action: _OF_TICKETS.get(one.action, "" if one.changes else one.title) for one in known}
    return [
        replace(one, title=titles[one.action], footer=1 if one.action in _OF_TICKETS else one.footer)
        for one in known
        if titles[one.action]
    ]


#: How commands of the shell begin, and the action that does the same; {} is what it is done to.
_ACTIONS = {
    "why {}": "story",
    "history resource {}": "story",
    "help Fencing": "fencing",
    "configure edit {}": "edit",
    "resource meta {}": "edit",
    "node utilization {}": "edit",
    "resource move {}": "move",
    "resource clear {}": "clear",
    "resource start {}": "start",
    "resource promote {}": "promote",
    "node online {}": "standby",
    "node ready {}": "maintenance",
    "maintenance off": "maintenance",
    "resource maintenance {}": "maintenance",
    "resource manage {}": "maintenance",
    "resource cleanup {}": "cleanup",
    "resource refresh {}": "refresh",
}


def ways_of(actions: Mapping[str, str], commands: Sequence[Command]) -> dict[str, str]:
    """Such a table with the key of each action in its place: `key c on {}`."""
    labels = {command.action: command.label for command in commands}
    return {
        begins: f"key {labels[action]}" + (" on {}" if "{}" in begins else "") for begins, action in actions.items()
    }


def done_by(command: str, ways: Mapping[str, str]) -> str:
    """How one does here what a command of the shell does; '' where there is no way."""
    words = command.removeprefix("hashell ").split()
    for begins, way in ways.items():
        pairs = list(zip(begins.split(), words))
        if len(pairs) == len(begins.split()) and all(name in ("{}", word) for name, word in pairs):
            return way.format(*(word for name, word in pairs if name == "{}"))
    return ""


#: The field's words that are on the board, for whoever meets them there for the first time.
WORDS = (
    "Words",
    "  DC       the node that decides for the whole cluster",
    "  quorum   enough nodes see each other, so that these may act",
    "  UNCLEAN  lost, or failed: nobody knows what runs there, and it has to be fenced",
    "  fenced   switched off by force, so that its services can start elsewhere",
    "  probed   asked if a service runs there",
    "  PROMOTED the primary, where a service has copies on several nodes",
    "  ticket   says which of several sites may run a service",
    "  ◂ 1  2 ▸ so many columns are beyond the edges of the screen: the arrow keys lead there (▴ ▾: rows)",
)

_WAYS = ways_of(_ACTIONS, COMMANDS)
#: The key of the list of problems.
_PROBLEMS = next(command.key for command in COMMANDS if command.action == "tab('problems')")


def key_for(command: str, *, is_listed: bool = False) -> str:
    """How one does in the monitor what a command of the shell does, wherever the cursor is.

    That is a key, and on what; or the list of problems, where the story of each offers what helps. is_listed: that
    list is what one looks at.
    """
    if way := done_by(command, _WAYS):
        return way
    if command.startswith("help "):
        return f"`hashell {command}`"
    return f"`{command}` ({'Enter' if is_listed else f'key {_PROBLEMS}'} offers it)"


def with_key(command: str) -> str:
    """A command that a story offers, behind the key that does the same, where there is one."""
    way = done_by(command, _WAYS)
    return f"{way}  ({command})" if way else command


def in_keys(text: str) -> str:
    """A text that advises commands of the shell, with the keys that do the same where there are some."""
    return advised(text, lambda command: done_by(command, _WAYS) or f"`{command}`")


def help_lines(commands: Sequence[Command] = COMMANDS) -> list[str]:
    """The help page, grouped."""
    lines: list[str] = []
    for group in dict.fromkeys(command.group for command in commands):
        tabs = [c for c in commands if c.group == group and c.action.startswith("tab(")]
        lines.append(group)
        if tabs:
            lines.append(f"  {f'{tabs[0].label}-{tabs[-1].label}':<8} {', '.join(c.title for c in tabs)}")
        lines += [f"  {c.label:<8} {c.help}" for c in commands if c.group == group and c not in tabs]
        lines.append("")
    return lines[:-1]
