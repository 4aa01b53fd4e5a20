"""The commands of the monitor's screen reader mode, and their translation into cluster actions."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.operations.actions import Action

# The typed commands that prompts name instead of keys.
PROMPT_COMMANDS = {"clear": "clear", "start": "start", "standby": "online", "undo": "undo", "refresh": "refresh"}


@dataclass(frozen=True)
class PlainCommand:
    """A command of the cluster monitor's line-oriented mode for screen readers.

    `about` is the help text. `takes` names the arguments, with optional ones in brackets.
    """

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
QUERIES: Mapping[str, PlainCommand] = {
    "status": PlainCommand("summarize the cluster state"),
    "problems": PlainCommand("list problems and remedies"),
    "nodes": PlainCommand("list the nodes"),
    "resources": PlainCommand("list the resources and where they run"),
    "events": PlainCommand("list events, newest first"),
    "fencing": PlainCommand("show the fencing history"),
    "attributes": PlainCommand("list node attributes"),
    "tickets": PlainCommand("list the tickets"),
    "rules": PlainCommand("list the constraints"),
    "ring": PlainCommand("show the quorum votes, member nodes and links"),
    "operations": PlainCommand("show how long resource operations take"),
    "why": PlainCommand("explain the state of a node or resource", ("NAME", "[NODE]")),
    "lose": PlainCommand("show what would happen if a node were lost", ("NODE",)),
    "fail": PlainCommand("show what would happen if a resource failed", ("RESOURCE", "NODE")),
    "clusters": PlainCommand("list all monitored clusters"),
    "cluster": PlainCommand("switch to another cluster", ("NAME",)),
    "log": PlainCommand("list this session's changes as shell commands"),
    "help": PlainCommand("list these commands"),
    "quit": PlainCommand("leave"),
}
ACTIONS: Mapping[str, PlainCommand] = {
    "move": PlainCommand("move a resource to a node", ("RESOURCE", "NODE")),
    "ban": PlainCommand("ban a resource from a node", ("RESOURCE", "NODE")),
    "clear": PlainCommand("remove move and ban constraints", ("RESOURCE",)),
    "start": PlainCommand("start a resource", ("RESOURCE",)),
    "stop": PlainCommand("stop a resource", ("RESOURCE",)),
    "restart": PlainCommand("stop a resource and start it again", ("RESOURCE",)),
    "promote": PlainCommand("promote a resource", ("RESOURCE",)),
    "demote": PlainCommand("demote a resource", ("RESOURCE",)),
    "cleanup": PlainCommand("clear the failures of a resource", ("RESOURCE",)),
    "refresh": PlainCommand("clear a resource's history and probe it again", ("RESOURCE",)),
    "standby": PlainCommand("put a node in standby", ("NODE",)),
    "online": PlainCommand("take a node out of standby", ("NODE",)),
    "maintenance": PlainCommand("put a node, a resource or the cluster in maintenance mode", ("[NAME]",)),
    "ready": PlainCommand("end maintenance mode", ("[NAME]",)),
    "fence": PlainCommand("fence a node", ("NODE",)),
    "grant": PlainCommand("grant a ticket to this site", ("TICKET",)),
    "revoke": PlainCommand("revoke a ticket from this site", ("TICKET",)),
    "undo": PlainCommand("undo the last change"),
}


def help_lines(can_change: bool, *, shell: bool) -> Iterator[str]:
    """Yield one help line per command. `shell` is whether hashell commands are accepted too."""
    for name, word in {**QUERIES, **(ACTIONS if can_change else {})}.items():
        yield f"{' '.join((name, *word.takes))}: {word.about}."
    if shell:
        yield "You can also type hashell commands, such as: configure show."


def parse_action(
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
        case "grant" | "revoke":
            return Action("ticket", subject, verb)
        case "maintenance":
            return Action("node-maintenance" if subject in nodes else "maintenance-on", subject)
        case "ready":
            return Action("node-ready" if subject in nodes else "maintenance-off", subject)
    return Action(verb, subject, "".join(arguments[1:]))
