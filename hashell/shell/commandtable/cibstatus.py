"""The cibstatus level: simulation with an edited status section."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_NODE = Argument("NODE", "nodes")
_SHOWN = Argument("WORD", "", ("nograph", "v", "scores", "utilization"), optional=True, repeat=True)


def cibstatus_level() -> Level:
    results = (
        "success",
        "generic",
        "args",
        "unimplemented",
        "perm",
        "installed",
        "configured",
        "not_running",
        "promoted",
        "failed_promoted",
    )
    return Level("cibstatus", "make up a state of the cluster and see what would be done", (
        Command("load", "cibstatus:load", "begin with the state of a file or the cluster",
                (Argument("FILE|shadow:NAME|live", "files", ("live",)),), "load FILE|shadow:NAME|live",
                example="load live", crmsh="same"),
        Command("save", "cibstatus:save", "write configuration and state to a file",
                (Argument("FILE|shadow:NAME", "files", optional=True),), "save [FILE|shadow:NAME]",
                example="node node2 offline\nsave state.xml", crmsh="same"),
        Command("origin", "cibstatus:origin", "show where the state came from", (), "origin", example="origin",
                crmsh="same"),
        Command("show", "cibstatus:show", "show the state", (Argument("changed", "", ("changed",), optional=True),),
                "show [changed]", example="node node2 offline\nshow changed", crmsh="same"),
        Command("quorum", "cibstatus:quorum", "give or take quorum", (Argument("BOOL", "", ("true", "false")),),
                "quorum true|false", example="quorum false\nrun", crmsh="same"),
        Command("node", "cibstatus:node", "change the state of a node",
                (_NODE, Argument("STATE", "", ("online", "offline", "unclean"))), "node NODE online|offline|unclean",
                example="node node1 unclean\nrun", crmsh="same"),
        Command("ticket", "cibstatus:ticket", "change the state of a ticket",
                (Argument("TICKET", "tickets"), Argument("STATE", "", ("grant", "revoke", "activate", "standby"))),
                "ticket TICKET grant|revoke|activate|standby", example="ticket ticket-a grant\nrun", crmsh="same"),
        Command("op", "cibstatus:op", "make up the result of an operation",
                (Argument("OPERATION", "", ("monitor", "probe", "start", "stop", "promote", "demote", "notify",
                                                "migrate_to", "migrate_from")),
                 Argument("RESOURCE", "primitives"), Argument("RESULT", "", results),
                 Argument("STATUS|NODE", "nodes", ("pending", "done", "cancelled", "timeout", "notsupported", "error"),
                          optional=True), Argument("NODE", "nodes", optional=True)),
                "op OPERATION[:INTERVAL] RESOURCE RESULT [STATUS] [NODE]\n\nRESULT is a word, or the number that the "
                "agent returns. Without INTERVAL the first configured\noperation of that name is meant.",
                example="op monitor:10s web not_running node1\nrun", crmsh="same"),
        Command("run", "cibstatus:run", "show what would be done first", (_SHOWN,),
                "run [nograph] [v…] [scores] [utilization]", example="run scores",
                crmsh="better: prints words instead of a graph"),
        Command("simulate", "cibstatus:simulate", "show all that would be done, and the state after it", (_SHOWN,),
                "simulate [nograph] [v…] [scores] [utilization]", example="node node2 offline\nsimulate", crmsh="same"),
    ), help="The state is kept until the session ends; `load live` goes back to that of the cluster. `run` and "
         "`simulate`\ntake the configuration that came with the state. `configure ptest` adds what you have not "
         "committed yet."
    )  # fmt: skip
