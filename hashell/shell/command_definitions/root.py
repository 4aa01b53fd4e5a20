"""The root level: the top-level commands and the list of levels."""

from __future__ import annotations

from hashell.shell.command_definitions.report import REPORT_HELP, REPORT_OPTIONS
from hashell.shell.command_definitions.status import status_commands
from hashell.shell.command_options import Option
from hashell.shell.command_table import Argument, Command, LazyLevel, Level
from hashell.shell.programs import PROGRAMS

_WORDS = Argument("OPTION", optional=True, repeat=True)
_STRICT = Option("--strict", "fail the check on warnings as well as errors")
_FORMAT = (
    Option("--check", "list the files that need reformatting, without changing them"),
    Option("--diff", "show the formatting changes as a diff, without writing them"),
)
_APPLY = (
    Option("--check", "show the differences and planned actions without applying them; exit with 10 if there are any"),
    Option("--prune", "delete the configuration objects and properties that the files do not define"),
    Option("--allow", "let the change cause these kinds of disruption: restart, move, stop, demote, fence", "KIND,…",
           words=("restart", "move", "stop", "demote", "fence")),
    Option("--expect", "apply the change only if its plan still has this id, as printed by --check", "PLAN-ID"),
    Option("--secrets", "read the value of each secret (lrm://) parameter from DIRECTORY/RESOURCE/PARAMETER",
           "DIRECTORY", completer="files"),
    Option("-w --wait", "wait until the resources are in their configured state"),
    Option("--timeout", "wait at most this long for the resources, even for slow ones; implies --wait", "SECONDS"),
    Option("-F --force", "apply despite validation errors; disruptions still need --allow, and risks --accept-risk"),
)  # fmt: skip
_APPLY_HELP = """apply [OPTION…] FILE…

Creates or updates the objects that the files define, and keeps what operators and agents have set,
such as standby and target-role. A second run changes nothing. It never prompts: if the plan would
disrupt a running service without permission, it exits with 11. Use - for standard input."""
_ANALYZE = (
    Option("--from", "list only the incidents after this time; an age such as 2H counts from the report's end", "TIME"),
    Option("--to", "list only the incidents before this time", "TIME"),
    Option("--html", "also write the analysis to FILE as one self-contained web page", "FILE", completer="files"),
    Option("--replay", "compare hashell's scheduler with the actions that Pacemaker logged for every input"),
)
_ANALYZE_HELP = """analyze [OPTION…] PATH…

Lists each incident with its cause, evidence, downtime and next step, then the remaining risks. PATH is an
archive or directory from crm report, crm_report, sos report, supportconfig or hashell report, or a log
file or scheduler input, or - for standard input. Give all nodes' files together.
It needs no cluster and no root."""


def root_level() -> Level:
    return Level(
        "hashell", "the cluster shell",
        (
            *status_commands(),
            Command("monitor", "tool_launchers:monitor", "open the full-screen cluster monitor", (_WORDS,),
                    "monitor [--web] …\n\nSee `hashell monitor --help` for the options.",
                    example="monitor", needs="terminal", crmsh="new", parser=PROGRAMS["monitor"]),
            Command("simulate", "tool_launchers:simulate", "simulate the cluster's response to events", (_WORDS,),
                    "simulate …\n\nSee `hashell simulate --help` for the options.", example="simulate -x cib.xml -S",
                    crmsh="new: `crm_simulate` does the same", parser=PROGRAMS["simulate"]),
            Command("demo", "tool_launchers:demo", "run a three-node demo cluster with a web server on this host",
                    (_WORDS,),
                    "demo …\n\nSee `hashell demo --help` for the options.",
                    example="demo", needs="terminal", crmsh="new",
                    options=(Option("--stop", "stop the cluster that an earlier demo left running"),
                             Option("-h --help", "print the help of the demo command"))),
            Command("apply", "toplevel.apply:apply",
                    "update the cluster configuration to match the given files",
                    (Argument("FILE", "files", repeat=True),), _APPLY_HELP, example="apply web.crm", crmsh="new",
                    options=_APPLY, strict=True, formats_output=True),
            Command("check", "toplevel.config_files:check", "validate configurations and scripts without a cluster",
                    (Argument("FILE", "files", repeat=True),),
                    "check [--strict] FILE…\n\nChecks syntax, structure, agents and their parameters, and gives the "
                    "location of each error.\nIn a script, it checks the commands, their number of arguments and the "
                    "syntax, and runs nothing.\n"
                    "Warnings fail the check only with --strict. Use - for standard input.",
                    example="check web.crm", crmsh="new", options=(_STRICT,), strict=True),
            Command("fmt", "toplevel.config_files:fmt", "reformat configuration files in the standard style",
                    (Argument("FILE", "files", repeat=True),),
                    "fmt [--check|--diff] FILE…\n\nPreserves comments and meaning, and leaves invalid statements "
                    "unchanged. --check only lists the\nfiles that would change, and --diff only shows the changes. "
                    "Use - for standard input.",
                    example="fmt --diff web.crm", crmsh="new", options=_FORMAT, strict=True),
            Command("from-keepalived", "toplevel.keepalived:translate",
                    "convert keepalived.conf to cluster configuration",
                    (Argument("[NODE=]FILE", "files", repeat=True),),
                    "from-keepalived [NODE=]FILE…\n\nPrints statements for `configure load update`. Give each "
                    "node's file, as in node1=FILE, to turn the\npriorities into location preferences. Unsupported "
                    "settings are reported with their line and an\nalternative. Use - for standard input.",
                    example="from-keepalived node1=keepalived.conf", crmsh="new"),
            Command("report", "history.crm_report:report",
                    "collect configuration, state, logs and scheduler inputs in a file",
                    (_WORDS,), REPORT_HELP, example="report -f 2H trouble", needs="cluster", crmsh="same",
                    options=REPORT_OPTIONS, strict=True),
            Command("analyze", "toplevel.analyze:analyze_report",
                    "explain the incidents in a cluster's support archives or logs",
                    (Argument("PATH", "files", repeat=True),), _ANALYZE_HELP,
                    example="analyze examples/pacemaker-report.tar.xz", crmsh="new", options=_ANALYZE, strict=True,
                    formats_output=True),
            Command("completion", "tool_launchers:completion", "print the completion script for your login shell",
                    (Argument("bash|zsh|fish", "", ("bash", "zsh", "fish")),), "completion bash|zsh|fish",
                    example="completion bash", crmsh="new"),
        ),
        tuple(LazyLevel(name, f"{name}:{name}_level") for name in (
            "configure", "resource", "node", "cluster", "cib", "maintenance", "corosync", "ra", "options", "script",
            "site", "sbd", "history", "cibstatus")),
        "Type a command, or the name of a level to enter it. TAB completes, and `help COMMAND` shows details.",
    )  # fmt: skip
