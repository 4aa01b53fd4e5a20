"""The resource level: starting, stopping, moving and cleaning up resources, and their attributes."""

from __future__ import annotations

from hashell.shell.command_options import Option
from hashell.shell.command_table import Argument, Command, Level

_RSC = Argument("RESOURCE", "resources")
_RSCS = Argument("RESOURCE", "resources", repeat=True)
_OPT_RSC = Argument("RESOURCE", "resources", optional=True)
_NODE = Argument("NODE", "nodes", optional=True)
_KEEP = Option("--keep", "keep the move's location constraint until `resource clear`")
_LIFETIME = Option(
    "--lifetime", "make the location constraint expire after this duration, such as PT10M", "DURATION", implied=""
)
_SECRET = (
    Option("--file", "read the secret's value from this file", "PATH", completer="files"),
    Option("--from", "with sync: copy the secret from NODE to the other nodes", "NODE", completer="nodes"),
    Option("--skip-unreachable", "change the secret even if a node is unreachable"),
)
_HOW = Argument("OPTION", "", ("force",), optional=True, repeat=True)
_FORCE = Argument("force", "", ("force",), optional=True)
_VERB = Argument("set|delete|show", "", ("set", "delete", "show"))
_SECRET_VERBS = ("set", "stash", "unstash", "delete", "show", "get", "check", "sync")
_NAME = Argument("NAME", joins_value=True)
_VALUE = Argument("VALUE", optional=True)


def _attribute(name: str, handler: str, what: str, example: str, crmsh: str) -> Command:
    return Command(
        name, handler, f"show or change a {what} of a resource", (_RSC, _VERB, _NAME, _VALUE),
        f"{name} RESOURCE set NAME VALUE|NAME=VALUE\n{name} RESOURCE delete NAME\n{name} RESOURCE show NAME",
        changes=True, example=example, confirmed=name == "utilization", edits=True, crmsh=crmsh,
    )  # fmt: skip


def _actions() -> tuple[Command, ...]:
    return (
        Command("start", "actions:run start", "start resources", (_RSCS,),
                "start RESOURCE…\n\nSets target-role to Started; constraints decide where the resource runs. "
                "Members that were stopped\nindividually stay stopped, unless you confirm the prompt or pass -y. "
                "`stop`, `manage`, `unmanage`\nand `maintenance` treat members in the same way. `options "
                "manage-children` sets a fixed answer.",
                changes=True, edits=True, example="start cache", crmsh="same"),
        Command("stop", "actions:run stop", "stop resources", (_RSCS,),
                "stop RESOURCE…\n\nSets target-role to Stopped. Stopping a group or clone stops all its members. "
                "Stopping a group\nmember also stops the members after it, which depend on it.", changes=True,
                edits=True, example="stop cache", crmsh="same"),
        Command("restart", "resource.relocation:restart", "stop resources and start them again", (_RSCS,),
                "restart RESOURCE… [--node NODE]\nrestart RESOURCE --rolling\n\n"
                "Waits for the stop and then for the start, and reports progress. "
                "If you interrupt it, the resources\nare started again. A resource that is not running is just "
                "started.\n\n--node restarts only the instance of a clone or bundle on NODE, through a temporary ban. "
                "If that\ninstance is promoted, another one may be promoted instead.\n\n--rolling restarts the servers "
                "of ocf:hashell:postgresql in place, one at a time, which applies\npending settings and a minor "
                "upgrade. The primary keeps its role, and comes last unless a limit\nsuch as max_connections is "
                "lowered. It stops at the first server that does not come back. You can\ninterrupt and repeat it.",
                changes=True, example="restart web", needs="cluster",
                crmsh="better: --node restarts one instance of a clone",
                options=(Option("--node", "restart only the instance on this node", "NODE", completer="nodes"),
                         Option("--rolling", "restart the servers of a database in place, one at a time"))),
        Command("delete", "actions:run delete", "stop a resource, then delete it", (_RSC,),
                "delete RESOURCE\n\nAlso deletes the members of a group or clone, and the constraints that refer to "
                "them. Asks first if\nthe resource is running. If the stop fails, nothing is deleted. "
                "`configure rollback` restores it.",
                changes=True, edits=True, confirmed=True, example="delete cache", crmsh="new"),
        Command("promote", "actions:run promote", "promote a promotable clone", (_RSC,),
                "promote RESOURCE",
                changes=True, edits=True, example="promote db-clone",
                crmsh="better: also accepts the name of the cloned resource"),
        Command("force-promote", "actions:force_promotion", "promote a replica that may lack the latest writes",
                (_RSC, Argument("NODE", "nodes")),
                "force-promote RESOURCE NODE [-y]\n\nDeclares the replica on NODE current, so that the cluster can "
                "promote it. Every write that it lacks\nis lost. Use this only if the node with the current data, "
                "which `why RESOURCE` names, cannot return.\nAsks first; a script needs -y. Waits for the promotion."
                "\n\nFor ocf:hashell:postgresql, it also names the node to start from after a restore or a major "
                "upgrade.\nStop the resource before that work, and start it after this command.",
                changes=True, edits=True, confirmed=True, example="force-promote db-clone node2", needs="cluster",
                crmsh="new"),
        Command("demote", "actions:run demote", "demote a promotable clone", (_RSC,),
                "demote RESOURCE",
                changes=True, edits=True, example="demote db-clone",
                crmsh="better: also accepts the name of the cloned resource"),
        Command("manage", "resource.control:manage", "let the cluster manage a resource", (_RSC,),
                "manage RESOURCE",
                changes=True, edits=True, example="manage web", crmsh="same"),
        Command("unmanage", "actions:run unmanage", "stop managing a resource, without stopping it",
                (_RSC,),
                "unmanage RESOURCE", edits=True, example="unmanage web", crmsh="same"),
        Command("maintenance", "resource.control:maintenance",
                "turn maintenance mode on or off for a resource",
                (_RSC, Argument("on|off", "", ("on", "off"), optional=True)),
                "maintenance RESOURCE [on|off]\n\nUnlike an unmanaged resource, a resource in maintenance mode is "
                "not monitored.",
                edits=True, example="maintenance web on\nmaintenance web off", crmsh="same"),
        Command("move", "resource.relocation:move", "move a resource to a node", (_RSC, _NODE, _HOW),
                "move RESOURCE [NODE] [--keep] [--lifetime DURATION] [force]\n\nWaits until the resource has moved, "
                "then removes the constraint cli-prefer-RESOURCE, unless the\nresource would move straight back. "
                "--keep retains the constraint until `clear`, and --lifetime for a\nduration (PT10M is ten "
                "minutes). If you interrupt the command, the move continues and the constraint\nstays until "
                "`clear`.\n\nWithout NODE, or with force, the resource is banned from its current node. If it "
                "already runs on\nNODE, use force, --keep or --lifetime to pin it there. Asks for confirmation if "
                "no node would be\nleft to run it.\n\nFor a promotable clone, only the promoted role moves; all "
                "instances keep running.",
                ("migrate",), changes=True, confirmed=True,
                example="move spare node2", needs="cluster",
                crmsh="other: waits until the resource has moved, then removes the constraint, so that you need not "
                      "remember it; --keep leaves it. Without a node, no `force` is needed",
                options=(_KEEP, _LIFETIME)),
        Command("ban", "resource.relocation:ban", "keep a resource off a node", (_RSC, _NODE, _HOW),
                "ban RESOURCE [NODE] [--lifetime DURATION] [-y]\n\nNODE defaults to the resource's current node. "
                "The ban appears in `status`, and lasts until `clear`\nor until its lifetime expires (PT10M is ten "
                "minutes). Asks for confirmation if no other node can run\nthe resource.", changes=True, confirmed=True,
                example="ban spare --lifetime PT10M", needs="cluster",
                crmsh="better: asks before causing an outage",
                options=(_KEEP._replace(hidden=True), _LIFETIME)),
        Command("clear", "actions:run clear", "remove the constraints created by move and ban",
                (_RSC, _NODE),
                "clear RESOURCE [NODE]", ("unmove", "unban", "unmigrate"), changes=True,
                edits=True, example="clear spare", needs="cluster", crmsh="better: NODE limits it to one node"),
        Command("cleanup", "resource.control:cleanup",
                "clear resource failures, so that the cluster tries again",
                (_OPT_RSC, _NODE, _FORCE), "cleanup [RESOURCE] [NODE] [force]", changes=True,
                example="cleanup web", needs="cluster",
                crmsh="better: refuses unknown names"),
        Command("refresh", "resource.control:refresh",
            "delete the operation history of resources and probe them again", (_OPT_RSC, _NODE, _FORCE),
                "refresh [RESOURCE] [NODE] [force]\n\nWith RESOURCE, it also releases that resource's shutdown lock.",
                ("reprobe",), changes=True,
                example="refresh web node1", needs="cluster",
                crmsh="better: refuses unknown names"),
    )  # fmt: skip


def _paf() -> tuple[Command, ...]:
    return (
        Command("rebuild", "resource.rebuild:rebuild", "rebuild a PostgreSQL instance as a standby", (_RSC, _NODE),
                "rebuild RESOURCE [NODE]\n\nNODE defaults to this node. Another node must run the primary.\n\n"
                "With ocf:hashell:postgresql, the running instance keeps its data as DATADIR.old-TIME and copies the\n"
                "primary's. The command shows the progress until NODE is a current standby. If you interrupt it, the\n"
                "copy continues. It is needed only if `status` says so.\n\n"
                "With PAF (ocf:heartbeat:pgsqlms), the instance must be stopped, and another node is reached over "
                "ssh.\nRenames the data directory, a separate WAL directory and the tablespaces to PATH.old-TIME, "
                "and takes\na base backup through primary_conninfo. Then clears the instance's failures, and waits "
                "until it is\nstreaming. The node keeps its configuration files. If the command is interrupted, "
                "repeat it.",
                changes=True, changes_hosts=True, example="rebuild db node1", needs="paf", crmsh="new"),
        Command("guard", "resource.rebuild:guard", "check this node's PostgreSQL before the cluster starts", (),
                "guard [--watch]\n\nFor resources of PAF (ocf:heartbeat:pgsqlms), as ExecStartPre of the cluster's "
                "service. Does nothing\nunless an instance has crashed. If a primary answers on another node, a "
                "crashed standby is recovered,\nand a crashed primary is disabled until `rebuild`, so that the node "
                "can join without being fenced.\n\nIf none answers within 10 s, the instance is held and the "
                "node joins. The unit hashell-guard then\nrecovers the last primary, and the other instances once it "
                "runs. If the cluster has no list of current\nreplicas, the command instead waits up to 60 s for a "
                "primary, and fails if none answers.",
                options=(Option("--watch", "wait until each held instance can be released, as hashell-guard does"),),
                changes_hosts=True, example="guard", needs="paf", crmsh="new"),
    )  # fmt: skip


def _tracing() -> tuple[Command, ...]:
    words = (_RSC, Argument("OPERATION", optional=True), Argument("INTERVAL", optional=True))
    return (
        Command("trace", "resource.control:trace", "enable tracing of a resource's agent",
                (*words, Argument("FOLDER", "files", optional=True)),
                "trace RESOURCE [OPERATION] [INTERVAL] [FOLDER]\n\nWithout OPERATION, traces all operations. Works "
                "with shell agents that use ocf-shellfuncs.",
                example="trace web monitor", crmsh="same"),
        Command("untrace", "resource.control:untrace",
            "disable tracing of a resource's agent", words, "untrace RESOURCE [OPERATION] [INTERVAL]",
                example="trace web monitor\nuntrace web monitor", crmsh="same"),
    )  # fmt: skip


def resource_level() -> Level:
    looks = (
        Command("status", "resource.control:status", "show resources and where they run",
                (Argument("RESOURCE", "resources", optional=True, repeat=True),), "status [RESOURCE…]",
                ("show", "list"), read_only=True, example="status web", crmsh="same"),
        Command("locate", "resource.control:locate", "show where resources run",
                (Argument("RESOURCE", "resources", optional=True, repeat=True),), "locate [RESOURCE…]",
                read_only=True, example="locate web",
                crmsh="better: without a name it shows all resources"),
        Command("constraints", "resource.control:constraints", "show the constraints of a resource",
                (_RSC,),
                "constraints RESOURCE", read_only=True, example="constraints web",
                crmsh="better: prints statements, and includes ordering constraints"),
        Command("operations", "resource.control:operations", "show the operation history of resources",
                (_OPT_RSC, _NODE), "operations [RESOURCE] [NODE]", read_only=True, example="operations web",
                crmsh="better: also shows operations that later ones have superseded"),
        Command("failcount", "resource.control:failcount",
                "show, set or delete a resource's fail count on a node",
                (_RSC, _VERB, Argument("NODE", "nodes"), _VALUE, Argument("OPERATION", optional=True),
                 Argument("INTERVAL", optional=True)),
                "failcount RESOURCE show NODE\nfailcount RESOURCE delete NODE [OPERATION [INTERVAL]]\n"
                "failcount RESOURCE set NODE VALUE "
                "[OPERATION [INTERVAL]]\n\nFor set, OPERATION defaults to monitor. Without OPERATION, delete and\n"
                "setting 0 clear the counts of all operations.", example="failcount web show node1", crmsh="same"),
        Command("secret", "resource.secret:secret", "store a sensitive parameter in files on the nodes, not in the CIB",
                (_RSC, Argument("VERB", "", _SECRET_VERBS, optional=True),
                 Argument("NAME", optional=True, joins_value=True), Argument("VALUE", optional=True, repeat=True)),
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
                checks_usage=True,
                options=_SECRET),
        Command("why", "toplevel.status:why", "explain a resource's placement or state", (_RSC, _NODE),
                "why RESOURCE|NODE [NODE] [--output-as=text|json|xml]\n\nExplains why the resource runs where it "
                "does, or is stopped, moving or waiting. Each cause comes\nwith the command that removes it.",
                formats_output=True, read_only=True, example="why web node2", crmsh="new"),
        Command("scores", "resource.control:scores",
                "show the placement score of each resource on each node", (),
                "scores", read_only=True, example="scores",
                crmsh="same"),
    )  # fmt: skip
    attributes = (
        _attribute("meta", "resource.control:meta", "meta attribute", "meta web set priority 10", crmsh="same"),
        _attribute("param", "resource.control:param", "parameter", "param web set op_sleep 1", crmsh="same"),
        _attribute(
            "utilization",
            "resource.control:utilization",
            "utilization attribute",
            "utilization web set memory 512",
            crmsh="same",
        ),
    )
    commands = _actions() + looks + attributes + _tracing() + _paf()
    return Level("resource", "start, stop, move and inspect resources", commands)
