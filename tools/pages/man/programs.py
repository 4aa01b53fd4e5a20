"""hashell(1), and the pages of its programs that have options of their own."""

from __future__ import annotations

import argparse
import os
import re
from collections.abc import Iterator, Mapping
from unittest import mock

from hashell import demo
from hashell.exporter import main as exporter
from hashell.shell import simulate
from hashell.shell.commandline import USAGE
from hashell.shell.commandtypes import Level, shown_levels
from hashell.shell.programs import PROGRAMS
from hashell.tui import main as monitor
from tools.pages.exitcodes import EXIT_CODES
from tools.pages.man.levels import commands, name_of
from tools.pages.man.roff import Page, body, bold, columns, entry, escaped, literal, shown

_ABOUT = """\
hashell looks at a cluster and changes it: one of its own, or one of Corosync and Pacemaker. Without a command it is
an interactive shell, which explains what can be typed next. With a command it does that and ends. The name of a
level opens the shell there.

The cluster is that of this machine. Where none runs, it is the embedded one that `hashell cluster start --embedded
3` starts without root.
"""
_EXAMPLES = """\
Three nodes on this machine, to try things:

    hashell cluster start --embedded 3
    hashell configure load update examples/web-cluster.crm
    hashell status

What would a change do?

    hashell configure
    location web-elsewhere web inf: node2
    commit --plan

Why does it run there, and what if that node were lost?

    hashell why web
    hashell simulate -L -S --node-fail node1
"""
ENVIRONMENT = """\
    CIB_file  work on that CIB file, or file of statements (.crm), in place of a cluster
    CIB_shadow  work on the shadow CIB of that name
    CIB_shadow_dir  where shadow CIBs are
    HASHELL_TALK_TO  talk to this node
    HASHELL_EMBEDDED_DIR  where the embedded cluster is
    HASHELL_SCRIPTS  more folders with scripts, separated by semicolons
    EDITOR, PAGER  what edits and shows long texts
    NO_COLOR  no colours
"""
FILES = """\
    ~/.config/hashell  your preferences, which the level options sets
    ~/.local/state/hashell/embedded  the embedded cluster, with the logs of its nodes
    ~/.local/state/hashell/changes  what `configure rollback` can take back
    ~/.cache/hashell/crash  reports of internal errors
"""
_CRM = """\
hashell understands what is typed for crm, the shell of other clusters, also with that word in front. Who has it in
the fingers may say so to his login shell:

    alias crm=hashell

Nothing depends on that, and it does not get in the way of a crm that is installed.
"""
_KEYS = """\
    Enter  why something is as it is, and what helps
    w  what would happen if it failed, or were lost
    [, ], l  earlier, later, now
    m, b, u  move, ban, clear
    S, T, c  start, stop, clean up
    s, M, f  standby, maintenance, fence
    z  take back the last change
    0  the configuration: forms, rules and text, as a draft
    H  what happened when
    :  find anything, or type a command
    ?, q  all keys, quit
"""
_DEMO = """\
The demo needs no root, and leaves nothing behind. It takes half a minute. Then you may break the cluster yourself:
`status`, `monitor`, `help`; `quit` ends it.

Its nodes run on 127.0.0.11 to 127.0.0.13, and the website is at 127.0.0.100, port 8080, or the next ones that are free.
"""

#: An option in a help text, and what is said of it: beside it, or below where it is long.
_OPTION = re.compile(r"^  (-.*?)(?:  +|\n +)(\S.*)$", re.MULTILINE)


def pages(root: Level) -> Iterator[Page]:
    yield _hashell(root)
    yield _program(monitor.build_parser(), "a live view of a cluster, which can also change it", {"Keys": body(_KEYS)})
    yield _program(simulate.build_parser(), "what a cluster would do", {"Examples": _simulations()})
    yield _program(exporter.build_parser(), "metrics of a cluster for Prometheus", {})
    page = Page("hashell-demo", 1, "three nodes, a web cluster, and a failover", ["hashell(1)", "hashell-monitor(1)"])
    usage, about, *options = demo.HELP.split("\n\n")
    page.part("Synopsis", f"{bold(usage.removeprefix('usage: '))}\n")
    page.part("Description", body(about) + body(_DEMO))
    page.part("Options", _listed(options[0]))
    yield page


def codes_of(meanings: Mapping[int, str]) -> str:
    """Exit codes, each with its meaning."""
    return "".join(entry(f"\\fB{int(code)}\\fP", meaning) for code, meaning in meanings.items())


def _hashell(root: Level) -> Page:
    below = [name_of(path) for path, _ in sorted(shown_levels(root)) if path]
    others = [name_of((name,)) for name in PROGRAMS]
    also = [f"{name}(1)" for name in sorted([*below, *others])]
    page = Page("hashell", 1, "the shell of a high-availability cluster", [*also, "hashelld(8)", "hashell-remoted(8)"])
    options = USAGE.partition("\n\n")[2].partition("\n\n")[2].partition("\n\nTo begin")[0]
    page.part("Synopsis", "\\fBhashell\\fP [\\fIOPTIONS\\fP] [\\fICOMMAND\\fP [\\fIARGUMENT\\fP ...]]\n")
    page.part("Description", body(_ABOUT))
    page.part("Options", _listed(options))
    levels = (entry(bold(one.name), f"{one.summary}: {name_of((one.name,))}(1)") for one in root.levels)
    page.part("Levels", "".join(levels))
    programs = (entry(bold(name), f"{root.summary_of(name) or 'metrics'}: {name_of((name,))}(1)") for name in PROGRAMS)
    page.part("Programs", "".join(programs))
    page.part("Commands", commands(root))
    page.part("Examples", body(_EXAMPLES))
    page.part("Exit status", "These are Pacemaker's, so scripts made for it keep working.\n" + codes_of(EXIT_CODES))
    page.part("Environment", body(ENVIRONMENT))
    page.part("Files", body(FILES))
    page.part("The name crm", body(_CRM))
    return page


def _listed(lines: str) -> str:
    """Options as a help text lists them."""
    rows = [line[2:] for line in lines.split("\n")]
    return "".join(entry(bold(term.strip()), about) for term, about in columns(rows))


def _simulations() -> str:
    return body("What if node1 were lost, and is there any loss that the cluster does not survive?") + shown(
        ["hashell simulate -L -S --node-fail node1", "hashell simulate -x cib.xml --survive 1"]
    )


def _program(parser: argparse.ArgumentParser, about: str, further: dict[str, str]) -> Page:
    """The page of a program, made of its parser."""
    page = Page(parser.prog.replace(" ", "-"), 1, about, ["hashell(1)"])
    page.part("Synopsis", f"{bold(parser.prog)} [\\fIOPTIONS\\fP]\n")
    page.part("Description", body("\n\n".join(filter(None, (parser.description, parser.epilog)))))
    page.part("Options", options_of(parser))
    for title, text in further.items():
        page.part(title, text)
    return page


def options_of(parser: argparse.ArgumentParser) -> str:
    """All options below the titles of their groups, as its help lists them."""
    out = []
    for part in _help_of(parser).split("\n\n"):
        title, _, rows = part.partition(":\n")
        options = _OPTION.findall(rows)
        if options and title != "options":
            out.append(f".SS {escaped(title.capitalize())}\n")
        out += [entry(_term(names), about) for names, about in options]
    return "".join(out).replace("show this help message and exit", "print this help")


def _help_of(parser: argparse.ArgumentParser) -> str:
    """The help without colours, each text in one line."""
    with mock.patch.dict(os.environ, COLUMNS="9999", NO_COLOR="1"):
        return parser.format_help()


def _term(names: str) -> str:
    """`-x, --file FILE`, also where Python's release writes `-x FILE, --file FILE`."""
    words = [name.partition(" ") for name in names.split(", ")]
    options, value = ", ".join(bold(name) for name, _, _ in words), words[-1][2]
    if not value:
        return options
    optional = value.startswith("[")
    value = value[1:-1] if optional else value
    value = value[1:-1].replace(",", "|") if value.startswith("{") else value
    shown_value = f"\\fI{literal(value)}\\fP"
    return f"{options} [{shown_value}]" if optional else f"{options} {shown_value}"
