"""The terminal UI's commands, from which its key bindings, help, command search and docs are generated."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hashell.lightclass import dataclass, replace
from hashell.model.hints import Advice, Remedy

# Actions that edit the configuration.
_EDITOR_ACTIONS = ("edit", "add", "review")


@dataclass(frozen=True)
class Command:
    """A key binding with its help. `action` names the method action_NAME, with arguments in Textual's syntax."""

    key: str  #: as Textual names it
    action: str
    title: str
    help: str
    group: str
    shown: str = ""  # display label, if different from `key`
    changes: bool = False  # changes the cluster, so it is disabled in read-only views and on past states
    footer: int = 0  # footer priority: 0 is not shown, and higher numbers are dropped first
    everywhere: bool = False  # also active on screens opened from the board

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
        Command(str(number), f"tab('{name}')", title, f"go to the {name} tab", "View")
        for number, (name, title) in enumerate(TABS, start=1)
    ),
    Command("enter", "story", "Why", "show details for the selected row", "View", "Enter", footer=1),
    Command("space", "fold", "Fold", "collapse or expand a group, clone or bundle", "View", "Space"),
    Command("minus", "fold_all(True)", "Fold all", "collapse all groups, clones and bundles", "View", "-"),
    Command("plus", "fold_all(False)", "Unfold all", "expand all groups, clones and bundles", "View", "+"),
    Command("p", "next_problem", "Next problem", "jump to the next row that has a problem", "View"),
    Command("exclamation_mark", "only_problems", "Only problems", "show only rows with problems", "View", "!"),
    Command("slash", "search", "Search", "filter rows by text", "View", "/", footer=3),
    Command("escape", "clear_search", "All rows", "clear the filter and show all rows", "View", "Esc"),
    Command(
        "colon",
        "find",
        "Find",
        "search objects, actions and shell commands; also Ctrl+p",
        "View",
        ":",
        footer=3,
        everywhere=True,
    ),
    Command("o", "next_cluster", "Next cluster", "go to the next cluster, when there are several", "View"),
    Command("C", "clusters", "Clusters", "list all monitored clusters", "View", everywhere=True),
    Command(
        "H",
        "history",
        "History",
        "show a timeline of changes, transitions, fencing and all nodes' logs",
        "Time",
        footer=3,
        everywhere=True,
    ),
    Command("w", "what_if", "What if", "simulate a failure of the selected node or resource", "Time", footer=2),
    Command(
        "left_square_bracket", "step(-1)", "Earlier", "step back to the previous saved scheduler input", "Time", "["
    ),
    Command("right_square_bracket", "step(1)", "Later", "step forward to the next saved scheduler input", "Time", "]"),
    Command("l", "live", "Now", "return to the live state of the cluster", "Time"),
    Command("0", "configuration", "Configure", "open the configuration editor", "Edit", footer=1),
    Command("e", "edit", "Edit", "edit the selected object's configuration", "Edit", footer=2),
    Command("a", "add", "Add", "add an object to the configuration", "Edit", footer=2),
    Command("ctrl+s", "review", "Review", "review and commit the pending changes", "Edit", "^S"),
    Command("F", "fencing", "Fencing devices", "show each node's fence devices and their state", "Edit"),
    Command("m", "move", "Move", "move the resource to another node", "Change", changes=True, footer=3),
    Command("b", "ban", "Ban", "ban the resource from a node", "Change", changes=True),
    Command("u", "clear", "Clear", "remove the constraints that moves and bans left behind", "Change", changes=True),
    Command("S", "start", "Start", "start the resource, or grant the ticket", "Change", changes=True, footer=5),
    Command("T", "stop", "Stop", "stop the resource, or revoke the ticket", "Change", changes=True, footer=5),
    Command("A", "restart", "Restart", "stop the resource and start it again", "Change", changes=True),
    Command(
        "P", "promote", "Promote", "promote the resource, or move its primary to this node", "Change", changes=True
    ),
    Command("D", "demote", "Demote", "demote the resource", "Change", changes=True),
    Command("s", "standby", "Standby", "toggle standby for the node or ticket", "Change", changes=True, footer=4),
    Command(
        "M",
        "maintenance",
        "Maintenance",
        "toggle maintenance for the node, resource or cluster",
        "Change",
        changes=True,
    ),
    Command("c", "cleanup", "Clean up", "clear the failures of the resource", "Change", changes=True, footer=4),
    Command("r", "refresh", "Refresh", "clear the resource's history and probe it again", "Change", changes=True),
    Command("f", "fence", "Fence", "fence the selected node; type its name to confirm", "Change", changes=True),
    Command("z", "undo", "Undo", "undo the last configuration change, if possible", "Change", changes=True, footer=5),
    Command(
        "t", "next_theme", "Theme", "switch theme; `safe` suits colour blindness, `mono` has no colours", "Monitor"
    ),
    Command("L", "log", "Log", "list this session's changes as shell commands", "Monitor", everywhere=True),
    Command("question_mark", "help", "Help", "show the monitor's keyboard shortcuts", "Monitor", "?", footer=1),
    Command("q", "quit", "Quit", "quit the monitor", "Monitor", footer=1),
)


# Key titles that differ on the Tickets tab.
_TICKET_TITLES = {"start": "Grant", "stop": "Revoke", "standby": "Standby"}


def commands_for_tab(tab: str, able: bool) -> list[Command]:
    """Return the key bindings to show in a tab's footer, omitting those that the user may not use."""
    known = [command for command in COMMANDS if able or not (command.changes or command.action in _EDITOR_ACTIONS)]
    if tab != "tickets":
        return known
    titles = {one.action: _TICKET_TITLES.get(one.action, "" if one.changes else one.title) for one in known}
    return [
        replace(one, title=titles[one.action], footer=1 if one.action in _TICKET_TITLES else one.footer)
        for one in known
        if titles[one.action]
    ]


# Shell command prefixes and their equivalent actions; {} stands for the target.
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
    "resource restart {}": "restart",
    "resource promote {}": "promote",
    "node online {}": "standby",
    "node ready {}": "maintenance",
    "maintenance off": "maintenance",
    "resource maintenance {}": "maintenance",
    "resource manage {}": "maintenance",
    "resource cleanup {}": "cleanup",
    "resource refresh {}": "refresh",
}


def build_key_hints(actions: Mapping[str, str], commands: Sequence[Command]) -> dict[str, str]:
    """Map shell command prefixes to hints that name the equivalent monitor key.

    A hint reads like `key c on {}`, where {} stands for the command's target.
    """
    labels = {command.action: command.label for command in commands}
    return {
        begins: f"key {labels[action]}" + (" on {}" if "{}" in begins else "") for begins, action in actions.items()
    }


def find_key_hint(command: str, ways: Mapping[str, str]) -> str:
    """Return text that names the keyboard shortcut for a hashell command, or '' if there is none.

    `ways` maps command prefixes to such texts. A `{}` in a prefix matches any word, which is then inserted into the
    text.
    """
    words = Remedy(command).words
    words = words[1:] if words[:1] == ("hashell",) else words
    for begins, way in ways.items():
        pairs = list(zip(begins.split(), words))
        if len(pairs) == len(begins.split()) and all(name in ("{}", word) for name, word in pairs):
            return way.format(*(word for name, word in pairs if name == "{}"))
    return ""


# The help page's glossary of terms used on the board.
GLOSSARY = (
    "Terms",
    "  DC       the elected node that coordinates the cluster",
    "  quorum   the majority of votes needed to run resources",
    "  UNCLEAN  a lost or failed node in an unknown state, which must be fenced",
    "  fenced   switched off by force, so that its services can start elsewhere",
    "  probed   checked once for whether a service runs there",
    "  PROMOTED the primary, where a service has copies on several nodes",
    "  ticket   a site's permission to run certain services",
    "  ◂ 1  2 ▸ columns off screen (▴ ▾: rows); the arrow keys scroll",
)

_KEY_HINTS = build_key_hints(_ACTIONS, COMMANDS)
# The key that opens the Problems tab.
_PROBLEMS = next(command.key for command in COMMANDS if command.action == "tab('problems')")


def key_for(command: str, *, is_listed: bool = False) -> str:
    """Return a hint that tells the user how to run a suggested hashell command from the monitor.

    If the command has a keyboard shortcut, the hint names the key and the object to select, as in `key c on web`.
    Otherwise it refers to the Problems tab, from which the command can be run. Pass `is_listed=True` if the hint is
    displayed on that tab.
    """
    if way := find_key_hint(command, _KEY_HINTS):
        return way
    if command.startswith("help "):
        return f"`hashell {command}`"
    return f"`{command}` ({'Enter' if is_listed else f'key {_PROBLEMS}'} offers it)"


def with_key(command: str) -> str:
    """Format a suggested hashell command, preceded by its keyboard shortcut if it has one."""
    way = find_key_hint(command, _KEY_HINTS)
    return f"{way}  ({command})" if way else command


def replace_commands_with_keys(text: str) -> str:
    """Replace the hashell commands suggested in `text` with the UI's keyboard shortcuts, where they exist."""
    return Advice(text).render(lambda command: find_key_hint(command, _KEY_HINTS) or f"`{command}`")


def help_lines(commands: Sequence[Command] = COMMANDS) -> list[str]:
    """Return the lines of the help page, by command group."""
    lines: list[str] = []
    for group in dict.fromkeys(command.group for command in commands):
        tabs = [c for c in commands if c.group == group and c.action.startswith("tab(")]
        lines.append(group)
        if tabs:
            lines.append(f"  {f'{tabs[0].label}-{tabs[-1].label}':<8} {', '.join(c.title for c in tabs)}")
        lines += [f"  {c.label:<8} {c.help}" for c in commands if c.group == group and c not in tabs]
        lines.append("")
    return lines[:-1]
