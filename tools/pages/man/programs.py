"""The man pages of hashell(1) and its monitor, simulate, exporter, serve and demo subcommands."""

from __future__ import annotations

import argparse
import os
import re
from collections.abc import Iterator, Mapping
from unittest import mock

from hashell import demo
from hashell.exporter import main as exporter
from hashell.server import parsers as server
from hashell.shell import simulate
from hashell.shell.command_table import Level, iter_unique_levels
from hashell.shell.global_options import USAGE
from hashell.shell.programs import PROGRAMS
from hashell.tui import main as monitor
from tools.pages.exitcodes import EXIT_CODES
from tools.pages.man.levels import commands, name_of
from tools.pages.man.roff import Page, body, bold, columns, entry, escaped, literal, shown

_ABOUT = """\
hashell inspects and manages a hashell cluster or a Corosync and Pacemaker cluster. Without a command, it opens an
interactive shell with context help. With a command, it runs the command and exits. With a level name, it opens the
shell at that level.

It connects to the cluster on this host. If none is running, it uses the embedded cluster, which `hashell cluster start
--embedded 3` starts without root.
"""
_EXAMPLES = """\
Start a three-node test cluster on this host:

    hashell cluster start --embedded 3
    hashell configure load update examples/web-cluster.crm
    hashell status

Preview a configuration change:

    hashell configure
    location web-elsewhere web inf: node2
    commit --plan

Explain a resource's placement, and simulate a node failure:

    hashell why web
    hashell simulate -L -S --node-fail node1
"""
ENVIRONMENT = """\
    CIB_file  use this CIB file or crm configuration file (.crm) instead of a live cluster
    CIB_shadow  use the shadow CIB with this name
    CIB_shadow_dir  the directory of shadow CIBs
    HASHELL_TALK_TO  the node to connect to
    HASHELL_EMBEDDED_DIR  the directory of the embedded cluster
    HASHELL_SCRIPTS  additional script directories, separated by semicolons
    HASHELL_WEB_TOKEN  the access token of `monitor --web`, instead of a random one
    HASHELL_EXPORTER_OPTIONS  the options of hashell-exporter.service, set in `/etc/default/hashell-exporter`
    HASHELL_SERVE_OPTIONS  the options of hashell-serve.service, set in `/etc/default/hashell-serve`
    EDITOR, PAGER  the editor and pager to use
    NO_COLOR  disable coloured output
"""
FILES = """\
    ~/.config/hashell  user preferences, set at the `options` level
    ~/.local/state/hashell/embedded  the embedded cluster, with the logs of its nodes
    ~/.local/state/hashell/changes  the change history for `configure rollback`
    ~/.cache/hashell/crash  reports of internal errors
"""
_CRM = """\
hashell accepts crmsh commands, with or without the leading word crm. To keep typing crm, define an alias in your
login shell:

    alias crm=hashell

The alias is optional, and hashell does not conflict with an installed crmsh.
"""
_KEYS = """\
    Enter  explain the selected item's state and suggest fixes
    w  simulate a failure of the selected item
    [, ], l  earlier, later, now
    m, b, u  move, ban, clear
    S, T, c  start, stop, clean up
    s, M, f  standby, maintenance, fence
    z  undo the last change
    0  edit a draft of the configuration: forms, rules and text
    H  show the event history
    :  search, or type a command
    ?, q  all keys, quit
"""
_DEMO = """\
The demo needs no root, and leaves nothing behind. It takes half a minute. Then you may break the cluster yourself:
`status`, `monitor`, `help`; `quit` ends it.

Its nodes run on 127.0.0.11 to 127.0.0.13, and the website is at 127.0.0.100, port 8080, or the next ones that are free.
"""

#: Matches an option in help output and its description, on the same or the next line.
_OPTION = re.compile(r"^  (-.*?)(?:  +|\n +)(\S.*)$", re.MULTILINE)


def pages(root: Level) -> Iterator[Page]:
    yield _hashell(root)
    yield _program(monitor.build_parser(), "monitor and manage a cluster interactively", {"Keys": body(_KEYS)})
    yield _program(simulate.build_parser(), "simulate a cluster's response to events", {"Examples": _simulations()})
    yield _program(exporter.build_parser(), "metrics of a cluster for Prometheus", {})
    yield _program(server.build_parser(), "HTTP API, load balancer checks and web console", _token_commands())
    page = Page("hashell-demo", 1, "three nodes, a web cluster, and a failover", ["hashell(1)", "hashell-monitor(1)"])
    usage, about, *options = demo.HELP.split("\n\n")
    page.part("Synopsis", f"{bold(usage.removeprefix('usage: '))}\n")
    page.part("Description", body(about) + body(_DEMO))
    page.part("Options", _listed(options[0]))
    yield page


def codes_of(meanings: Mapping[int, str]) -> str:
    """Render exit codes and their meanings as a roff list."""
    return "".join(entry(f"\\fB{int(code)}\\fP", meaning) for code, meaning in meanings.items())


def _hashell(root: Level) -> Page:
    below = [name_of(path) for path, _ in sorted(iter_unique_levels(root)) if path]
    others = [name_of((name,)) for name in PROGRAMS]
    also = [f"{name}(1)" for name in sorted([*below, *others])]
    page = Page("hashell", 1, "the shell of a high-availability cluster", [*also, "hashelld(8)", "hashell-remoted(8)"])
    options = USAGE.partition("\n\n")[2].partition("\n\n")[2].partition("\n\nTo begin")[0]
    page.part("Synopsis", "\\fBhashell\\fP [\\fIOPTIONS\\fP] [\\fICOMMAND\\fP [\\fIARGUMENT\\fP ...]]\n")
    page.part("Description", body(_ABOUT))
    page.part("Options", _listed(options))
    levels = (entry(bold(one.name), f"{one.summary}: {name_of((one.name,))}(1)") for one in root.levels)
    page.part("Levels", "".join(levels))
    summaries = {name: root.summary_of(name) for name in PROGRAMS} | {"exporter": "metrics", "serve": "HTTP server"}
    programs = (entry(bold(name), f"{summaries[name]}: {name_of((name,))}(1)") for name in PROGRAMS)
    page.part("Programs", "".join(programs))
    page.part("Commands", commands(root))
    page.part("Examples", body(_EXAMPLES))
    page.part("Exit status", "The codes match Pacemaker's, so existing scripts keep working.\n" + codes_of(EXIT_CODES))
    page.part("Environment", body(ENVIRONMENT))
    page.part("Files", body(FILES))
    page.part("The name crm", body(_CRM))
    return page


def _listed(lines: str) -> str:
    """Convert the two-column option list of a help text to roff."""
    rows = [line[2:] for line in lines.split("\n")]
    return "".join(entry(bold(term.strip()), about) for term, about in columns(rows))


def _token_commands() -> dict[str, str]:
    return {
        parser.prog.removeprefix("hashell serve "): body(f"{parser.description}.".capitalize()) + options_of(parser)
        for parser in server.build_token_parsers()[1:]
    }


def _simulations() -> str:
    return body("Simulate the loss of node1, and check that the cluster survives any single loss:") + shown(
        ["hashell simulate -L -S --node-fail node1", "hashell simulate -x cib.xml --survive 1"]
    )


def _program(parser: argparse.ArgumentParser, about: str, further: dict[str, str]) -> Page:
    """Build a program's man page from its argument parser."""
    page = Page(parser.prog.replace(" ", "-"), 1, about, ["hashell(1)"])
    page.part("Synopsis", f"{bold(parser.prog)} [\\fIOPTIONS\\fP]\n")
    page.part("Description", body("\n\n".join(filter(None, (parser.description, parser.epilog)))))
    page.part("Options", options_of(parser))
    for title, text in further.items():
        page.part(title, text)
    return page


def options_of(parser: argparse.ArgumentParser) -> str:
    """Render a parser's options as roff, grouped as in its help output."""
    out = []
    for part in _help_of(parser).split("\n\n"):
        title, _, rows = part.partition(":\n")
        options = _OPTION.findall(rows)
        if options and title != "options":
            out.append(f".SS {escaped(title.capitalize())}\n")
        out += [entry(_term(names), about) for names, about in options]
    return "".join(out).replace("show this help message and exit", "print this help")


def _help_of(parser: argparse.ArgumentParser) -> str:
    """Return the parser's help text without colour or line wrapping."""
    with mock.patch.dict(os.environ, COLUMNS="9999", NO_COLOR="1"):
        return parser.format_help()


def _term(names: str) -> str:
    """Format an option as `-x, --file FILE`, even if this Python version prints `-x FILE, --file FILE`."""
    words = [name.partition(" ") for name in names.split(", ")]
    options, value = ", ".join(bold(name) for name, _, _ in words), words[-1][2]
    if not value:
        return options
    optional = value.startswith("[")
    value = value[1:-1] if optional else value
    value = value[1:-1].replace(",", "|") if value.startswith("{") else value
    shown_value = f"\\fI{literal(value)}\\fP"
    return f"{options} [{shown_value}]" if optional else f"{options} {shown_value}"
