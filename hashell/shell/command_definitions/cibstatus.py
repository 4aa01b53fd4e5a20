"""The cibstatus level: simulation with an edited status section."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

PREVIEW_WORDS = ("scores", "nograph", "utilization", "actions")
OPERATIONS = ("monitor", "probe", "start", "stop", "promote", "demote", "notify", "migrate_to", "migrate_from")
RESULTS = {"success": 0, "unknown": 1, "generic": 1, "args": 2, "unimplemented": 3, "perm": 4, "installed": 5,
           "configured": 6, "not_running": 7, "promoted": 8, "master": 8, "failed_promoted": 9,
           "failed_master": 9}  # fmt: skip
#: Status words and their numbers in the CIB.
STATUSES = {"pending": -1, "done": 0, "cancelled": 1, "timeout": 2, "notsupported": 3, "error": 4}
_NODE = Argument("NODE", "nodes")
_SHOWN = Argument("WORD", "", ("nograph", "v", "scores", "utilization"), optional=True, repeat=True)


def cibstatus_level() -> Level:
    return Level("cibstatus", "edit a copy of the cluster status and simulate the response", (
        Command("load", "cib.cibstatus:load", "load the status from a file, a shadow CIB or the cluster",
                (Argument("FILE|shadow:NAME|live", "files", ("live",)),), "load FILE|shadow:NAME|live",
                example="load live", crmsh="same"),
        Command("save", "cib.cibstatus:save", "save the configuration and simulated status to a file",
                (Argument("FILE|shadow:NAME", "files", optional=True),), "save [FILE|shadow:NAME]",
                example="node node2 offline\nsave state.xml", crmsh="same"),
        Command("origin", "cib.cibstatus:origin", "show where the simulated cluster status was loaded from", (),
                "origin", example="origin",
                crmsh="same"),
        Command("show", "cib.cibstatus:show",
            "show the simulated cluster status", (Argument("changed", "", ("changed",), optional=True),),
                "show [changed]", example="node node2 offline\nshow changed", crmsh="same", ignores_after=0),
        Command("quorum", "cib.cibstatus:quorum",
            "simulate gaining or losing quorum", (Argument("BOOL", "", ("true", "false")),),
                "quorum true|false", example="quorum false\nrun", crmsh="same"),
        Command("node", "cib.cibstatus:node", "set the simulated state of a node",
                (_NODE, Argument("STATE", "", ("online", "offline", "unclean"))), "node NODE online|offline|unclean",
                example="node node1 unclean\nrun", crmsh="same"),
        Command("ticket", "cib.cibstatus:ticket", "set the simulated state of a ticket",
                (Argument("TICKET", "tickets"), Argument("STATE", "", ("grant", "revoke", "activate", "standby"))),
                "ticket TICKET grant|revoke|activate|standby", example="ticket ticket-a grant\nrun", crmsh="same"),
        Command("op", "cib.cibstatus:op", "inject an operation's result into the simulated status",
                (Argument("OPERATION", "", OPERATIONS), Argument("RESOURCE", "primitives"),
                 Argument("RESULT", "", tuple(RESULTS)),
                 Argument("STATUS|NODE", "nodes", tuple(STATUSES), optional=True),
                 Argument("NODE", "nodes", optional=True)),
                "op OPERATION[:INTERVAL] RESOURCE RESULT [STATUS] [NODE]\n\nRESULT is a name such as not_running, "
                "or the agent's exit code. INTERVAL defaults to that of the\nfirst configured operation with this "
                "name.",
                example="op monitor:10s web not_running node1\nrun", crmsh="same"),
        Command("run", "cib.cibstatus:run", "show the actions that the simulated status would cause", (_SHOWN,),
                "run [nograph] [v…] [scores] [utilization]", example="run scores",
                crmsh="better: prints text instead of a graph"),
        Command("simulate", "cib.cibstatus:simulate", "simulate the transition and show the resulting status",
                (_SHOWN,),
                "simulate [nograph] [v…] [scores] [utilization]", example="node node2 offline\nsimulate", crmsh="same"),
    ), help=
        "The simulated status lasts until the session ends; `load live` resets it. `run` and `simulate` use\nthe "
        "configuration that was loaded with the status. `configure ptest` also includes your uncommitted\nchanges."
    )  # fmt: skip
