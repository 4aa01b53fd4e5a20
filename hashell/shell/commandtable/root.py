"""The root level: the top-level commands and the list of levels."""

from __future__ import annotations

from hashell.shell.commandoptions import Option
from hashell.shell.commandtable.reporthelp import REPORT_HELP, REPORT_OPTIONS
from hashell.shell.commandtable.status import status_commands
from hashell.shell.commandtypes import Argument, Below, Command, Level
from hashell.shell.programs import PROGRAMS

_WORDS = Argument("OPTION", optional=True, repeat=True)
_STRICT = Option("--strict", "fail on warnings too")
_FORMAT = (Option("--check", "only list the files that would change"), Option("--diff", "only show the changes"))


def root_level() -> Level:
    return Level(
        "hashell", "the cluster shell",
        (
            *status_commands(),
            Command("monitor", "programs:monitor", "watch the cluster on the whole screen", (_WORDS,),
                    "monitor [--web] …\n\n`hashell monitor --help` has the options.",
                    example="monitor", needs="terminal", crmsh="new", parser=PROGRAMS["monitor"]),
            Command("simulate", "programs:simulate", "show what the cluster would do with a CIB", (_WORDS,),
                    "simulate …\n\n`hashell simulate --help` has the options.", example="simulate -x cib.xml -S",
                    crmsh="new: `crm_simulate` does the same", parser=PROGRAMS["simulate"]),
            Command("demo", "programs:demo", "a cluster of three nodes on this machine, with a web server", (_WORDS,),
                    "demo …\n\n`hashell demo --help` has the options.", example="demo", needs="terminal", crmsh="new",
                    options=(Option("--stop", "stop an earlier demo's cluster"), Option("-h --help", "print help"))),
            Command("check", "textfiles:check", "check a file of statements, without a cluster",
                    (Argument("FILE", "files", repeat=True),),
                    "check [--strict] FILE…\n\nChecks syntax, structure, agents and their parameters, and names the "
                    "place of each fault. Warnings\nalone are no failure, unless you give --strict. - is standard "
                    "input.",
                    example="check web.crm", crmsh="new", options=(_STRICT,), strict=True),
            Command("fmt", "textfiles:fmt", "rewrite a file of statements in its usual form",
                    (Argument("FILE", "files", repeat=True),),
                    "fmt [--check|--diff] FILE…\n\nComments and meaning stay as they are, and so does a statement "
                    "that cannot be read.\n--check only tells which files would change, --diff shows how. - is "
                    "standard input.",
                    example="fmt --diff web.crm", crmsh="new", options=_FORMAT, strict=True),
            Command("from-keepalived", "keepalived:translate", "turn a configuration of keepalived into statements",
                    (Argument("[NODE=]FILE", "files", repeat=True),),
                    "from-keepalived [NODE=]FILE…\n\nPrints statements for `configure load update`. Name the file of "
                    "each node, as node1=FILE, and\ntheir priorities become preferences. What it cannot translate is "
                    "named by its line, with what to do\ninstead. - is standard input.",
                    example="from-keepalived node1=keepalived.conf", crmsh="new"),
            Command("report", "report:report", "collect configuration, state, logs and scheduler inputs in a file",
                    (_WORDS,), REPORT_HELP, example="report -f 2H trouble", needs="cluster", crmsh="same",
                    options=REPORT_OPTIONS, strict=True),
            Command("completion", "programs:completion", "print the completion for your login shell",
                    (Argument("bash|zsh|fish", "", ("bash", "zsh", "fish")),), "completion bash|zsh|fish",
                    example="completion bash", crmsh="new"),
        ),
        tuple(Below(name, f"{name}:{name}_level") for name in (
            "configure", "resource", "node", "cluster", "cib", "maintenance", "corosync", "ra", "options", "script",
            "site", "sbd", "history", "cibstatus")),
        "Type a command, or the name of a level to enter it. TAB completes, `help COMMAND` explains.",
    )  # fmt: skip
