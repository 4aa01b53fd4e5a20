"""The history level: what the cluster did and why, from saved scheduler inputs and logs."""

from __future__ import annotations

from hashell.shell.command_table import Argument, Command, Level

_NODES = Argument("NODE", "nodes", optional=True, repeat=True)
_PE = Argument("N|FILE", "files")
_OPT_PE = Argument("N|FILE", "files", optional=True)
_ABOUT = "N is a number from `peinputs`; 0 is the latest input, -1 the one before. FILE is a path or path suffix."
_STATUS = Argument("status", "", ("status",), optional=True)
_XML_STATUS = "other: `status` selects the whole CIB as XML, not the report of crm_mon"
_WORDS = ("scores", "utilization", "actions", "nograph", "v")


def _transitions() -> tuple[Command, ...]:
    return (
        Command("source", "history_logs:source", "show or select the history source: the live cluster or a report",
                (Argument("live|FOLDER|REPORT", "files", ("live",), optional=True),),
                "source [live|FOLDER|REPORT]\n\nA report is a file made by `hashell report`.",
                example="source report", crmsh="same"),
        Command("limit", "history_logs:limit", "restrict the history commands to a time period",
                (Argument("FROM", optional=True), Argument("TO", optional=True)),
                "limit [FROM [TO]]\n\nThe default period is the last twelve hours of a live cluster, or the whole "
                "of a report. `limit`\nwithout arguments removes the limit.\n2H, 1d, 30M, 2w, 1m (a month) and 1Y "
                "count back from now. Anything else is a date or a time:\n20260131, \"2026-01-31 14:30\", \"Jul 18 "
                "12:00\", 2pm, 15h22m.\n\nExamples:\n    limit 2H\n    limit \"2026-01-31 14:00\" \"2026-01-31 "
                "15:00\"",
                ("timeframe",), example="source report\nlimit 2H", crmsh="same"),
        Command("refresh", "history_logs:refresh",
            "fetch the logs and scheduler inputs from all nodes again", (Argument("force", "", ("force",),
                optional=True),),
                "refresh [force]\n\nAlso retries nodes that did not respond. Other commands refresh automatically "
                "when the data is more\nthan ten seconds old.",
                example="source report\nrefresh", crmsh="same"),
        Command("info", "history_logs:info", "show the source, period, nodes and transitions of the history", (),
                "info", read_only=True, example="source report\ninfo",
                crmsh="same"),
        Command("latest", "history.transitions:latest", "show the latest transition that had actions", (), "latest",
                read_only=True, example="source report\nlatest", crmsh="same"),
        Command("peinputs", "history.transitions:peinputs", "list the saved scheduler inputs",
                (Argument("N|N:M|v", optional=True, repeat=True),),
                "peinputs [N|N:M…] [v]\n\nN:M selects the inputs from N to M. v prints a table with each "
                "transition's start, end, origin, and\naffected resources and nodes.",
                read_only=True, example="source report\npeinputs 1:3 v", crmsh="same"),
        Command("transitions", "history.transitions:transitions",
            "list transitions with a summary of their actions", (), "transitions",
                read_only=True, example="source report\ntransitions", crmsh="same"),
        Command("transition", "history.transitions:transition", "show a transition's actions and their results",
                (Argument("log|tags|save|showdot|N|FILE", "", ("log", "tags", "save", "showdot"), optional=True),
                 Argument("N|FILE|WORD", "", _WORDS, optional=True, repeat=True)),
                "transition [N|FILE] [scores] [utilization] [actions]\ntransition log [N|FILE]\ntransition tags "
                "[N|FILE]\ntransition save [N|FILE [NAME]]\ntransition showdot [N|FILE]\n\nlog: show the logs of "
                "all nodes from the transition's trigger to its end.\ntags: list the affected resources and nodes.\n"
                "save: save its input as the shadow CIB NAME.\nshowdot: print its graph as dot source, from the "
                f"report if it has one.\n\n{_ABOUT}",
                example="source report\ntransition 1 scores\ntransition tags 1", crmsh="same"),
        Command("show", "history.transitions:show", "show the configuration in a scheduler input",
                (_PE, _STATUS),
                f"show N|FILE|live [status]\n\n`status` shows the whole CIB as XML. {_ABOUT}",
                read_only=True, example="source report\nshow -1", ignores_after=1, crmsh=_XML_STATUS),
        Command("diff", "history.transitions:diff", "compare two scheduler inputs",
                (_PE, _PE, _STATUS, Argument("html", "", ("html",), optional=True)),
                f"diff N|FILE|live N|FILE|live [status] [html]\n\nhtml prints an HTML table. {_ABOUT}",
                read_only=True, example="source report\ndiff 1 live", ignores_after=2, crmsh=_XML_STATUS),
        Command("wdiff", "history.sessions:wdiff", "compare two scheduler inputs word by word",
                (_PE, _PE, _STATUS),
                f"wdiff N|FILE|live N|FILE|live [status]\n\nMarks [-removed-] and {{+added+}} words. {_ABOUT}",
                read_only=True, example="source report\nwdiff 1 2", ignores_after=2, crmsh=_XML_STATUS),
        Command("session", "history.sessions:session",
                "save or restore the history source, period and filters",
                (Argument("VERB", "", ("save", "load", "delete", "pack", "update", "list"), optional=True),
                 Argument("NAME", "sessions", optional=True)),
                "session [save|load|delete NAME | pack [NAME] | update | list]\n\nFor a live cluster, also saves "
                "the logs and scheduler inputs, because the nodes eventually delete\nthem.",
                example="source report\nsession save trouble\nsession list",
                crmsh="same"),
        Command("setnodes", "history.sessions:setnodes",
            "restrict the history to certain nodes", (Argument("NODE", "nodes", repeat=True),),
                "setnodes [node] NODE…\n\nA host that is not a known node is queried over SSH.",
                example="source report\nsetnodes node1", crmsh="same"),
        Command("detail", "history.sessions:detail",
                "choose whether log output includes routine messages",
                (Argument("0|1", "", ("0", "1")),),
                "detail 0|1\n\n1 shows every line, including Pacemaker's routine messages.",
                example="source report\ndetail 1", crmsh="same"),
    )  # fmt: skip


def _logs() -> tuple[Command, ...]:
    return (
        Command("graph", "history.transitions:graph", "draw a transition graph with Graphviz",
                (_OPT_PE, Argument("dot", "", ("dot",), optional=True), Argument("OUT", "files", optional=True),
                 Argument("FORMAT", "", ("svg", "png", "pdf"), optional=True)),
                "graph [N|FILE] [dot] [OUT [FORMAT]]\n\nWithout OUT, prints the dot source. If OUT ends in .svg, "
                ".png or .pdf, writes an image.",
                example="source report\ngraph 1", ignores_after=4,
                crmsh="other: draws the transition, where crmsh draws the configuration"),
        Command("log", "history_logs:log", "show the merged logs of the nodes", (_NODES,), "log [NODE…]",
                read_only=True, example="source report\nlog node1", crmsh="same"),
        Command("events", "history_logs:events", "show recent node and resource events",
                (Argument("all|log|NODE", "nodes", ("all", "log"), optional=True), _NODES),
                "events [all|log] [NODE…]\n\nShows the last ten events, newest last.\nall: show every event in the "
                "period.\nlog: show the underlying log lines.",
                formats_output=True, read_only=True, example="source report\nevents",
                crmsh="better: summarizes the last ten events; `events log` shows the log lines"),
        Command("resource", "history_logs:resource", "show the logged events of the named resources",
                (Argument("RESOURCE", "resources", optional=True, repeat=True),),
                "resource [RESOURCE…]\n\nTakes names or regular expressions. A group or clone includes its members.",
                read_only=True, example="source report\nresource web", crmsh="same"),
        Command("node", "history_logs:node", "show when the named nodes joined, were lost or were fenced",
                (_NODES,),
                "node [NODE…]\n\nTakes names or regular expressions. Shows when a node joined, was lost, went into "
                "standby or was\nfenced.",
                read_only=True, example="source report\nnode node1", crmsh="same"),
        Command("failover", "history.failover:failover", "show the timeline of a failover",
                (Argument("NODE|RESOURCE", "members", optional=True),),
                "failover [NODE|RESOURCE] [--output-as=text|json|xml]\n\nShows the latest node loss, or the latest "
                "that affected NODE or RESOURCE, from the start of the\nincident until the resources ran elsewhere. "
                "Each bar starts at the previous step of the same node or\nof the membership. Use `limit` to select "
                "an earlier failover. If the DC held the node's fencing\n(`dropout-tolerance`), the timeline shows for "
                "how long, and whether the node returned in time.",
                formats_output=True, read_only=True, example="source report\nfailover", crmsh="new"),
        Command("exclude", "history_logs:exclude", "hide log lines that match a regular expression",
                (Argument("RE|clear", "", ("clear",), optional=True),), "exclude [RE|clear]",
                example="source report\nexclude heartbeat", crmsh="same"),
    )  # fmt: skip


def history_level() -> Level:
    return Level("history", "examine past events, logs and transitions", _transitions() + _logs())
