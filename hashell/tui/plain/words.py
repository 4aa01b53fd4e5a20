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
    "status": Word("how the cluster is"),
    "problems": Word("what is wrong, and what helps"),
    "nodes": Word("each node"),
    "resources": Word("each resource, and where it runs"),
    "events": Word("what happened, newest first"),
    "fencing": Word("who was fenced"),
    "attributes": Word("what is set on nodes"),
    "tickets": Word("tickets of sites"),
    "rules": Word("what runs where, and with what"),
    "ring": Word("votes, members and links"),
    "operations": Word("how long operations take"),
    "why": Word("why it is as it is", ("NAME", "[NODE]")),
    "lose": Word("what would happen if a node were lost", ("NODE",)),
    "fail": Word("what would happen if a resource failed", ("RESOURCE", "NODE")),
    "clusters": Word("all clusters that are watched"),
    "cluster": Word("go to another one", ("NAME",)),
    "log": Word("what was done here, as commands of the shell"),
    "help": Word("these words"),
    "quit": Word("leave"),
}
ACTIONS: Mapping[str, Word] = {
    "move": Word("move a resource to a node", ("RESOURCE", "NODE")),
    "ban": Word("keep a resource away from a node", ("RESOURCE", "NODE")),
    "clear": Word("remove what moves and bans left behind", ("RESOURCE",)),
    "start": Word("let a resource run", ("RESOURCE",)),
    "stop": Word("stop a resource", ("RESOURCE",)),
    "promote": Word("promote a resource", ("RESOURCE",)),
    "demote": Word("demote a resource", ("RESOURCE",)),
    "cleanup": Word("forget the failures of a resource", ("RESOURCE",)),
    "refresh": Word("forget its history and probe again", ("RESOURCE",)),
    "standby": Word("have a node run nothing", ("NODE",)),
    "online": Word("end that", ("NODE",)),
    "maintenance": Word("leave a node, a resource or the whole cluster alone", ("[NAME]",)),
    "ready": Word("manage it again", ("[NAME]",)),
    "fence": Word("switch a node off", ("NODE",)),
    "grant": Word("give a ticket to this site", ("TICKET",)),
    "revoke": Word("take a ticket from this site", ("TICKET",)),
    "undo": Word("take the last change back"),
}


def help_lines(can_change: bool, *, shell: bool) -> Iterator[str]:
    """Yield one help line per command. `shell` is whether hashell commands are accepted too."""
    for name, word in {**LOOKS, **(ACTIONS if can_change else {})}.items():
        yield f"{' '.join((name, *word.takes))}: {word.about}."
    if shell:
        yield "Commands of the shell can be typed as well, such as: configure show."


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
