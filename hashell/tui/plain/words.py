"""The commands of the plain monitor, and their translation into actions."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.tui.action import Action

# The typed commands that prompts name instead of keys.
CALLED = {"clear": "clear", "start": "start", "standby": "online", "undo": "undo", "refresh": "refresh"}


@dataclass(frozen=True)
class Word:
    """A plain-mode command: its help text and argument names. Arguments in brackets are optional."""

    about: str
    takes: tuple[str, ...] = ()

    def fits(self, arguments: Sequence[str]) -> bool:
        return sum(not name.startswith("[") for name in self.takes) <= len(arguments) <= len(self.takes)


# Maps commands to the tabs that they print.
TABS = {
    "events": "events",
    "fencing": "fencing",
    "attributes": "attributes",
    "tickets": "tickets",
    "rules": "constraints",
    "ring": "ring",
    "operations": "operations",
}
LOOKS: Mapping[str, Word] = {
    "status": Word("summarize the cluster state"),
    "problems": Word("list problems and remedies"),
    "nodes": Word("list the nodes"),
    "resources": Word("list the resources and where they run"),
    "events": Word("list events, newest first"),
    "fencing": Word("show the fencing history"),
    "attributes": Word("list node attributes"),
    "tickets": Word("list the tickets"),
    "rules": Word("list the constraints"),
    "ring": Word("votes, members and links"),
    "operations": Word("how long operations take"),
    "why": Word("explain the state of a node or resource", ("NAME", "[NODE]")),
    "lose": Word("what would happen if a node were lost", ("NODE",)),
    "fail": Word("what would happen if a resource failed", ("RESOURCE", "NODE")),
    "clusters": Word("list all monitored clusters"),
    "cluster": Word("switch to another cluster", ("NAME",)),
    "log": Word("list this session's changes as shell commands"),
    "help": Word("list these commands"),
    "quit": Word("leave"),
}
ACTIONS: Mapping[str, Word] = {
    "move": Word("move a resource to a node", ("RESOURCE", "NODE")),
    "ban": Word("ban a resource from a node", ("RESOURCE", "NODE")),
    "clear": Word("remove move and ban constraints", ("RESOURCE",)),
    "start": Word("start a resource", ("RESOURCE",)),
    "stop": Word("stop a resource", ("RESOURCE",)),
    "promote": Word("promote a resource", ("RESOURCE",)),
    "demote": Word("demote a resource", ("RESOURCE",)),
    "cleanup": Word("clear the failures of a resource", ("RESOURCE",)),
    "refresh": Word("clear a resource's history and probe it again", ("RESOURCE",)),
    "standby": Word("put a node in standby", ("NODE",)),
    "online": Word("take a node out of standby", ("NODE",)),
    "maintenance": Word("put a node, a resource or the cluster in maintenance mode", ("[NAME]",)),
    "ready": Word("end maintenance mode", ("[NAME]",)),
    "fence": Word("fence a node", ("NODE",)),
    "grant": Word("grant a ticket to this site", ("TICKET",)),
    "revoke": Word("revoke a ticket from this site", ("TICKET",)),
    "undo": Word("undo the last change"),
}


def help_lines(can_change: bool, *, shell: bool) -> Iterator[str]:
    """Yield one help line per command. `shell` is whether hashell commands are accepted too."""
    for name, word in {**LOOKS, **(ACTIONS if can_change else {})}.items():
        yield f"{' '.join((name, *word.takes))}: {word.about}."
    if shell:
        yield "You can also type hashell commands, such as: configure show."


def action_of(
    verb: str,
    arguments: Sequence[str],
    nodes: Collection[str],
    resources: Collection[str],
    tickets: Collection[str] = (),
) -> Action:
    """Convert a typed command into an action. Raises HashellError for an unknown node, resource or ticket."""
    for kind, name in zip(ACTIONS[verb].takes, arguments, strict=False):
        known = {"NODE": nodes, "RESOURCE": resources, "TICKET": tickets}.get(kind, (*nodes, *resources))
        if name not in known:
            what = kind.strip("[]").lower().replace("name", "node or resource")
            raise failed(
                f"there is no {what} {name}",
                "type nodes, resources or tickets to hear their names",
                reason="no-such-object",
            )
    subject = arguments[0] if arguments else ""
    match verb:
        case "standby" | "maintenance":
            return Action(verb, subject, "on")
        case "online":
            return Action("standby", subject, "off")
        case "grant" | "revoke":
            return Action("ticket", subject, verb)
        case "ready":
            return Action("maintenance", subject, "off")
    return Action(verb, *arguments)
