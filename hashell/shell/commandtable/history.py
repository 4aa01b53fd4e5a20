"""The history level: what the cluster did and why, from saved scheduler inputs and logs."""

from __future__ import annotations

from hashell.shell.commandtypes import Argument, Command, Level

_NODES = Argument("NODE", "nodes", optional=True, repeat=True)
_PE = Argument("N|FILE", "files")
_OPT_PE = Argument("N|FILE", "files", optional=True)
_ABOUT = "N is a number that `peinputs` shows, 0 the last input, -1 the one before it. FILE is a path, or its end."
_STATUS = Argument("status", "", ("status",), optional=True)
_WORDS = ("scores", "utilization", "actions", "nograph", "v")


def _transitions() -> tuple[Command, ...]:
    return (
        Command("source", "history:source", "show or choose where the records are",
                (Argument("live|FOLDER|REPORT", "files", ("live",), optional=True),),
                "source [live|FOLDER|REPORT]\n\nA report is a file made by `hashell report`.",
                example="source report", crmsh="same"),
        Command("limit", "history:limit", "look at a period only",
                (Argument("FROM", optional=True), Argument("TO", optional=True)),
                "limit [FROM [TO]]\n\nWithout it, you see the last twelve hours of a running cluster, or all of a "
                "report. `limit` alone\nshows all there is.\n2H, 1d, 30M, 2w, 1m (a month) and 1Y mean so long ago. "
                "Anything else is a date or a time: 20260131,\n\"2026-01-31 14:30\", \"Jul 18 12:00\", 2pm, 15h22m.\n\n"
                "Examples:\n    limit 2H\n    limit \"2026-01-31 14:00\" \"2026-01-31 15:00\"",
                ("timeframe",), example="source report\nlimit 2H", crmsh="same"),
        Command("refresh", "history:refresh", "ask all nodes again", (Argument("force", "", ("force",),
                optional=True),),
                "refresh [force]\n\nAsks also the nodes that did not answer. Without it, each command asks the nodes "
                "again if the last\nanswers are older than ten seconds.",
                example="source report\nrefresh", crmsh="same"),
        Command("info", "history:info", "show what records there are", (), "info",
                tells=True, example="source report\ninfo",
                crmsh="same"),
        Command("latest", "transitions:latest", "show the last thing the cluster did", (), "latest",
                tells=True, example="source report\nlatest", crmsh="same"),
        Command("peinputs", "transitions:peinputs", "list the saved scheduler inputs",
                (Argument("N|N:M|v", optional=True, repeat=True),),
                "peinputs [N|N:M…] [v]\n\nN:M means all from N to M. v prints a table: begin, end, who made the "
                "change, and what it was about.",
                tells=True, example="source report\npeinputs 1:3 v", crmsh="same"),
        Command("transitions", "transitions:transitions", "list transitions with what they did", (), "transitions",
                tells=True, example="source report\ntransitions", crmsh="same"),
        Command("transition", "transitions:transition", "show what was decided, and what came of it",
                (Argument("log|tags|save|showdot|N|FILE", "", ("log", "tags", "save", "showdot"), optional=True),
                 Argument("N|FILE|WORD", "", _WORDS, optional=True, repeat=True)),
                "transition [N|FILE] [scores] [utilization] [actions]\ntransition log [N|FILE]\n"
                "transition tags [N|FILE]\ntransition save [N|FILE [NAME]]\ntransition showdot [N|FILE]\n\n"
                "log: the logs of all nodes from its cause to its end. tags: the resources and nodes that it was "
                "about.\nsave: its CIB as the shadow CIB NAME. showdot: the text for Graphviz that came with the "
                f"report.\n\n{_ABOUT}",
                example="source report\ntransition 1 scores\ntransition tags 1", crmsh="same"),
        Command("show", "transitions:show", "show the configuration of that time",
                (_PE, _STATUS),
                f"show N|FILE|live [status]\n\n`status` shows the whole CIB as XML. {_ABOUT}",
                tells=True, example="source report\nshow -1", crmsh="same"),
        Command("diff", "transitions:diff", "compare the configuration of two times",
                (_PE, _PE, _STATUS, Argument("html", "", ("html",), optional=True)),
                f"diff N|FILE|live N|FILE|live [status] [html]\n\nhtml makes a table for a web page. {_ABOUT}",
                tells=True, example="source report\ndiff 1 live", crmsh="same"),
        Command("wdiff", "sessions:wdiff", "compare two times word by word",
                (_PE, _PE, _STATUS),
                f"wdiff N|FILE|live N|FILE|live [status]\n\nShows [-what is gone-] and {{+what is new+}}. {_ABOUT}",
                tells=True, example="source report\nwdiff 1 2", crmsh="same"),
        Command("session", "sessions:session", "keep what is looked at, and come back to it",
                (Argument("VERB", "", ("save", "load", "delete", "pack", "update", "list"), optional=True),
                 Argument("NAME", "sessions", optional=True)),
                "session [save|load|delete NAME | pack [NAME] | update | list]\n\nOf a running cluster it keeps the "
                "files as well, because nodes delete theirs after a while.",
                example="source report\nsession save trouble\nsession list",
                crmsh="same"),
        Command("setnodes", "sessions:setnodes", "look at some nodes only", (Argument("NODE", "nodes", repeat=True),),
                "setnodes [node] NODE…\n\nA machine that is not a known node is asked over ssh.",
                example="source report\nsetnodes node1", crmsh="same"),
        Command("detail", "sessions:detail", "say how much of the logs is shown",
                (Argument("0|1", "", ("0", "1")),),
                "detail 0|1\n\n1 shows every line, with all that Pacemaker says when nothing happens.",
                example="source report\ndetail 1", crmsh="same"),
    )  # fmt: skip


def _logs() -> tuple[Command, ...]:
    return (
        Command("graph", "transitions:graph", "draw a transition",
                (_OPT_PE, Argument("dot", "", ("dot",), optional=True), Argument("OUT", "files", optional=True),
                 Argument("FORMAT", "", ("svg", "png", "pdf"), optional=True)),
                "graph [N|FILE] [dot] [OUT [FORMAT]]\n\nWithout OUT the text for Graphviz; OUT may end in .svg, .png "
                "or .pdf.",
                example="source report\ngraph 1", crmsh="same"),
        Command("log", "history:log", "show the logs of nodes, put together", (_NODES,), "log [NODE…]",
                tells=True, example="source report\nlog node1", crmsh="same"),
        Command("events", "history:events", "show what happened",
                (Argument("all|log|NODE", "nodes", ("all", "log"), optional=True), _NODES),
                "events [all|log] [NODE…]\n\nThe last ten things that happened to nodes and services, the newest last. "
                "all: not only ten.\nlog: the lines of the logs that tell of them.",
                forms=True, tells=True, example="source report\nevents",
                crmsh="better: says in ten lines what happened; `events log` has the "
                "lines of the logs"),
        Command("resource", "history:resource", "show what happened to resources",
                (Argument("RESOURCE", "resources", repeat=True),),
                "resource RESOURCE…\n\nUse names or regular expressions. A group or clone stands for its members.",
                tells=True, example="source report\nresource web", crmsh="same"),
        Command("node", "history:node", "show what happened to nodes", (Argument("NODE", "nodes", repeat=True),),
                "node NODE…\n\nUse names or regular expressions. You see when a node joined or was lost, its "
                "standby, and fencing.",
                tells=True, example="source report\nnode node1", crmsh="same"),
        Command("failover", "failover:failover", "show where the time went when a node was lost",
                (Argument("NODE|RESOURCE", "members", optional=True),),
                "failover [NODE|RESOURCE] [--output-as=text|json|xml]\n\nThe last loss of a node, or the last one that "
                "struck a resource, from its last sign until its\nservices were up elsewhere. A bar goes from the step "
                "before, of the same node or of the ring. `limit`\nleads to earlier losses.",
                forms=True, tells=True, example="source report\nfailover", crmsh="new"),
        Command("exclude", "history:exclude", "leave log lines out",
                (Argument("RE|clear", "", ("clear",), optional=True),), "exclude [RE|clear]",
                example="source report\nexclude heartbeat", crmsh="same"),
    )  # fmt: skip


def history_level() -> Level:
    return Level("history", "what the cluster did", _transitions() + _logs())
