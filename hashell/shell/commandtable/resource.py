"""The resource level: starting, stopping, moving and cleaning up resources, and their attributes."""

from __future__ import annotations

from hashell.shell.commandoptions import Option
from hashell.shell.commandtypes import Argument, Command, Level

_RSC = Argument("RESOURCE", "resources")
_RSCS = Argument("RESOURCE", "resources", repeat=True)
_OPT_RSC = Argument("RESOURCE", "resources", optional=True)
_NODE = Argument("NODE", "nodes", optional=True)
_KEEP = Option("--keep", "keep the constraint until `clear`")
_LIFETIME = Option("--lifetime", "keep the constraint for this long, such as PT10M", "DURATION", implied="")
_SECRET = (
    Option("--file", "read the value from this file", "PATH", completer="files"),
    Option("--from", "copy the value of this node", "NODE", completer="nodes"),
    Option("--skip-unreachable", "proceed while a node is down"),
)
_HOW = Argument("OPTION", "", ("force",), optional=True, repeat=True)
_FORCE = Argument("force", "", ("force",), optional=True)
_VERB = Argument("set|delete|show", "", ("set", "delete", "show"))
_SECRET_VERBS = ("set", "stash", "unstash", "delete", "show", "get", "check", "sync")
_NAME = Argument("NAME")
_VALUE = Argument("VALUE", optional=True)


def _attribute(name: str, what: str, example: str, crmsh: str) -> Command:
    return Command(
        name, f"resource:{name}", f"show or change a {what} of a resource", (_RSC, _VERB, _NAME, _VALUE),
        f"{name} RESOURCE set NAME VALUE\n{name} RESOURCE delete NAME\n{name} RESOURCE show NAME", changes=True,
        example=example, confirmed=name == "utilization", edits=True, crmsh=crmsh,
    )  # fmt: skip


def _actions() -> tuple[Command, ...]:
    return (
        Command("start", "resource:start", "start resources", (_RSCS,),
                "start RESOURCE…\n\nSets target-role to Started; constraints decide where it runs. Members that "
                "somebody stopped on\ntheir own stay stopped, unless you agree when you are asked, or give -y in "
                "scripts. `stop`,\n`manage`, `unmanage` and `maintenance` treat members in the same way. `options "
                "manage-children`\nanswers it for good.",
                changes=True, edits=True, example="start cache", crmsh="same"),
        Command("stop", "resource:stop", "stop resources", (_RSCS,),
                "stop RESOURCE…\n\nSets target-role to Stopped. That stops all of a group or clone. Of a group's "
                "member it stops that\nmember, and those behind it in the group, which need it.", changes=True,
                edits=True, example="stop cache", crmsh="same"),
        Command("restart", "moving:restart", "stop resources and start them again", (_RSCS,),
                "restart RESOURCE…\n\nWaits for the stop and then for the start, and tells what it waits for. If you "
                "interrupt it, the\nresources are started again. A resource that does not run is started.",
                changes=True, example="restart web", needs="cluster", crmsh="same"),
        Command("promote", "resource:promote", "promote a clone", (_RSC,), "promote RESOURCE", changes=True,
                edits=True, example="promote db-clone",
                crmsh="better: also takes the name of the clone's member"),
        Command("demote", "resource:demote", "demote a clone", (_RSC,), "demote RESOURCE", changes=True,
                edits=True, example="demote db-clone",
                crmsh="better: also takes the name of the clone's member"),
        Command("manage", "resource:manage", "let the cluster manage a resource", (_RSC,), "manage RESOURCE",
                changes=True, edits=True, example="manage web", crmsh="same"),
        Command("unmanage", "resource:unmanage", "keep the cluster's hands off a resource", (_RSC,),
                "unmanage RESOURCE", edits=True, example="unmanage web", crmsh="same"),
        Command("maintenance", "resource:maintenance", "maintenance of one resource",
                (_RSC, Argument("on|off", "", ("on", "off"), optional=True)),
                "maintenance RESOURCE [on|off]\n\nIn maintenance it is not even monitored.",
                edits=True, example="maintenance web on\nmaintenance web off", crmsh="same"),
        Command("move", "moving:move", "move a resource to a node", (_RSC, _NODE, _HOW),
                "move RESOURCE [NODE] [--keep] [--lifetime DURATION] [force]\n\nWaits until the resource has moved, "
                "then removes the constraint cli-prefer-RESOURCE again, unless\nthe resource would go back at once. "
                "--keep leaves the constraint until `clear`, and --lifetime for a\ntime: PT10M is ten minutes.\n"
                "If you interrupt it, the cluster goes on with the move, and the constraint stays until `clear`.\n"
                "Without NODE, or with force, the resource is banned from the node where it runs. If it runs on NODE\n"
                "already, force, --keep or --lifetime hold it there. Asks first if no other node is left.\n"
                "Of a promotable clone it is the primary that moves; all copies go on running.",
                ("migrate",), changes=True, confirmed=True,
                example="move spare node2", needs="cluster",
                crmsh="other: waits until the resource has moved, then removes the constraint, so that you need not "
                      "remember it; --keep leaves it. Without a node, no `force` is needed",
                options=(_KEEP, _LIFETIME)),
        Command("ban", "moving:ban", "keep a resource off a node", (_RSC, _NODE, _HOW),
                "ban RESOURCE [NODE] [--lifetime DURATION] [-y]\n\nLasts until `clear`, or until the lifetime ends: "
                "PT10M is ten minutes. `status` shows it. Without\nNODE, the node is meant where the resource runs. "
                "Asks first if no other node is left for it.", changes=True, confirmed=True,
                example="ban spare --lifetime PT10M", needs="cluster",
                crmsh="better: asks before services stop for good",
                options=(_KEEP._replace(hidden=True), _LIFETIME)),
        Command("clear", "resource:clear", "remove the constraints of move and ban", (_RSC, _NODE),
                "clear RESOURCE [NODE]", ("unmove", "unban", "unmigrate"), changes=True,
                edits=True, example="clear spare", needs="cluster", crmsh="same"),
        Command("cleanup", "resource:cleanup", "forget failures, so that the cluster tries again",
                (_OPT_RSC, _NODE, _FORCE), "cleanup [RESOURCE] [NODE] [force]", changes=True,
                example="cleanup web", needs="cluster",
                crmsh="better: refuses unknown names"),
        Command("refresh", "resource:refresh", "forget the history and probe again", (_OPT_RSC, _NODE, _FORCE),
                "refresh [RESOURCE] [NODE] [force]", ("reprobe",), changes=True,
                example="refresh web node1", needs="cluster",
                crmsh="better: refuses unknown names"),
    )  # fmt: skip


def _tracing() -> tuple[Command, ...]:
    words = (_RSC, Argument("OPERATION", optional=True), Argument("INTERVAL", optional=True))
    return (
        Command("trace", "resource:trace", "have the agent write a trace of what it does",
                (*words, Argument("FOLDER", "files", optional=True)),
                "trace RESOURCE [OPERATION] [INTERVAL] [FOLDER]\n\nWithout OPERATION all operations are traced. "
                "Works with agents written in shell with the usual\nlibrary.",
                example="trace web monitor", crmsh="same"),
        Command("untrace", "resource:untrace", "end the trace", words, "untrace RESOURCE [OPERATION] [INTERVAL]",
                example="trace web monitor\nuntrace web monitor", crmsh="same"),
    )  # fmt: skip


def resource_level() -> Level:
    looks = (
        Command("status", "resource:status", "show resources and where they run",
                (Argument("RESOURCE", "resources", optional=True, repeat=True),), "status [RESOURCE…]",
                ("show", "list"), tells=True, example="status web", crmsh="same"),
        Command("locate", "resource:locate", "show where resources run",
                (Argument("RESOURCE", "resources", optional=True, repeat=True),), "locate [RESOURCE…]",
                tells=True, example="locate web",
                crmsh="better: without a name it shows all resources"),
        Command("constraints", "resource:constraints", "show the constraints of a resource", (_RSC,),
                "constraints RESOURCE", tells=True, example="constraints web",
                crmsh="better: prints statements, and the orders as well"),
        Command("operations", "resource:operations", "show the operations done", (_OPT_RSC, _NODE),
                "operations [RESOURCE] [NODE]", tells=True, example="operations web",
                crmsh="better: also shows operations that were undone since"),
        Command("failcount", "resource:failcount", "show or delete the failures of a resource on a node",
                (_RSC, _VERB, Argument("NODE", "nodes"), _VALUE, Argument("OPERATION", optional=True),
                 Argument("INTERVAL", optional=True)),
                "failcount RESOURCE show NODE\nfailcount RESOURCE delete NODE\n"
                "failcount RESOURCE set NODE VALUE [OPERATION [INTERVAL]]\n\nOPERATION is monitor without a word; 0 "
                "without one is for all.", example="failcount web show node1", crmsh="same"),
        Command("secret", "secret:secret", "keep a parameter out of the CIB",
                (_RSC, Argument("VERB", "", _SECRET_VERBS, optional=True), Argument("NAME", optional=True),
                 Argument("VALUE", optional=True, repeat=True)),
                "secret RESOURCE set PARAMETER [VALUE|--file PATH] [--skip-unreachable]\n"
                "secret RESOURCE stash|unstash|delete PARAMETER [--skip-unreachable]\n"
                "secret RESOURCE show|get|check PARAMETER\nsecret RESOURCE sync PARAMETER [--from NODE]\n"
                "secret check|sync\n\n"
                "The value is in a file on each node that only root can read; the CIB has lrm://.\n"
                "The files are written over ssh before the CIB changes. If a node fails, the command\n"
                "rolls back. RESOURCE may be a group, clone or template.\n\n"
                "Without VALUE, or with -, set reads standard input; a terminal prompts without echo.\n"
                "Prefer that: an argument shows in the process list and your login shell's history.\n"
                "stash moves a value out of the CIB, and unstash moves it back. check compares all\n"
                "nodes. sync repairs missing and outdated copies; if they differ, --from names the\n"
                "node that is right. `configure rollback` does not undo these commands.\n\n"
                "--skip-unreachable proceeds while a node is down. The resource is banned from that\n"
                "node until sync has reached it, which hashell runs by itself when the node returns.", changes=True,
                example="secret web set passwd sesame", needs="cluster",
                crmsh="better: all nodes get the value or none does, also those that join or return later",
                options=_SECRET),
        Command("why", "status:why", "explain where a resource is and why", (_RSC, _NODE),
                "why RESOURCE|NODE [NODE] [--output-as=text|json|xml]\n\nSays why the resource runs there, is stopped, "
                "moves or waits. For each cause it names the one\ncommand that removes it.",
                forms=True, tells=True, example="why web node2", crmsh="new"),
        Command("scores", "resource:scores", "show the scores behind the placement", (), "scores",
                tells=True, example="scores",
                crmsh="same"),
    )  # fmt: skip
    attributes = (
        _attribute("meta", "meta attribute", "meta web set priority 10", crmsh="same"),
        _attribute("param", "parameter", "param web set op_sleep 1", crmsh="same"),
        _attribute("utilization", "utilization attribute", "utilization web set memory 512", crmsh="same"),
    )
    return Level("resource", "start, stop, move and look at resources", _actions() + looks + attributes + _tracing())
