"""`crm_mon`: print the cluster status once, or write it to a file periodically, as agents do for a status page."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import os
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from lxml import etree

from hashell.agenttools.cib_access import read_cib, select_source, select_user
from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import PACEMAKER_VERSION, Options
from hashell.atomicfile import write_atomically
from hashell.client.factory import connect
from hashell.client.sources import LiveSource
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.model.values.durations import milliseconds
from hashell.settings import NodeSettings
from hashell.stack.wire.pacemaker.unix_accounts import may_act_as
from hashell.status.crm_mon.facts import Facts, facts_of, gather
from hashell.status.crm_mon.options import add_options, display_of
from hashell.status.crm_mon.report import status_report
from hashell.status.crm_mon.xml_report import report_xml
from hashell.status.listing.display import Display

_ON_BY_DEFAULT = ("summary", "nodes", "resources", "failures")
_OPTIONAL = ("attributes", "bans", "failcounts", "operations", "tickets")
SECTIONS = (*_ON_BY_DEFAULT, *_OPTIONAL, "fencing")


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_mon", "Show the status of the cluster.")
    options.switch("-1", "--one-shot", text="show the status once (the default without --daemonize)")
    options.switch("-d", "--daemonize", text="run in the background, writing to the --output-to file")
    options.value("-i", "--interval", text="time between status updates, such as 5 or 5s", default="5")
    options.value("-p", "--pid-file", text="with --daemonize: write the process id to this file")
    options.add_argument(
        "--output-as",
        choices=("text", "html", "xml", "json"),
        default="text",
        help="the format in which to print the status (default: text)",
    )
    options.value("--output-to", text="write the status to this file instead of standard output")
    add_options(options.add_argument_group("display options").add_argument)
    options.switch("-X", "--as-xml", text="print the status as XML in the legacy format of Pacemaker 1")
    names = f"these comma-separated status sections: all, none, {', '.join(SECTIONS)}"
    options.value(
        "-I", "--include", text=f"show {names}", dest="sections", action="append", type=lambda word: (True, word)
    )
    options.value(
        "-U", "--exclude", text=f"hide {names}", dest="sections", action="append", type=lambda word: (False, word)
    )
    options.value("--node", text="show the status of the named node only")
    given = options.parse(words)
    given.output_as = "xml" if given.as_xml else given.output_as
    if given.output_as in ("xml", "json") and (given.sections or given.node):
        options.error("--include, --exclude and --node are supported only for text and html")
    display = display_of(given, given.output_as)
    given.display = select_sections(display, given.sections or (), one_node=bool(given.node))
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return no variable, because this tool never changes the cluster."""
    return ()


def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_mon` and return the exit code. Raises HashellError if the status cannot be read or written."""
    given = _parse(words)
    if not given.daemonize:
        _write_status(settings, given, words)
        return ExitCode.OK
    seconds = (milliseconds(given.interval) or 0) / 1000
    if not given.output_to or seconds <= 0:
        print("crm_mon: --daemonize needs --output-to and a positive --interval", file=sys.stderr)
        return ExitCode.USAGE
    if os.fork():
        return ExitCode.OK
    os.setsid()
    quiet = os.open(os.devnull, os.O_RDWR)
    for descriptor in range(3):
        os.dup2(quiet, descriptor)
    if given.pid_file:
        write_atomically(Path(given.pid_file), f"{os.getpid()}\n", mode=0o644)
    while True:
        # While the cluster is unreachable, the file keeps the last status with its timestamp.
        with contextlib.suppress(HashellError, OSError):
            _write_status(settings, given, words)
        time.sleep(seconds)


async def _gather(settings: NodeSettings, given: argparse.Namespace, request: str) -> Facts:
    source = select_source(settings)
    if not isinstance(source, LiveSource):
        return facts_of(await read_cib(settings, "crm_mon"), given.display, int(time.time()), request)
    user = select_user()
    async with connect(source, user if may_act_as(settings, user) else "") as cluster:
        return await gather(cluster, given.display, request)


def _format_legacy_xml(facts: Facts) -> str:
    root = etree.Element("crm_mon", version=PACEMAKER_VERSION)
    root.extend([section for section in report_xml(facts) if section.tag != "status"])
    return pretty(root)


def _write_status(settings: NodeSettings, given: argparse.Namespace, words: list[str]) -> None:
    facts = asyncio.run(_gather(settings, given, " ".join(["crm_mon", *words])))
    if given.node:
        facts.ws.nodes[:] = [node for node in facts.ws.nodes if node.name.lower() == given.node.lower()]
    text = _format_legacy_xml(facts) if given.as_xml else status_report(facts, given.output_as)
    text = text.lstrip("\n") if given.display.omitted else text
    if given.output_to:
        write_atomically(Path(given.output_to), text, mode=0o644)
    else:
        sys.stdout.write(text)


# The sections that `crm_mon --include` and `--exclude` select.


def select_sections(display: Display, choices: Iterable[tuple[bool, str]], *, one_node: bool) -> Display:
    """Return the display settings that result from crm_mon's --include and --exclude options, in order.

    Raises ToolError for an unsupported section or combination.
    """
    shown = dict.fromkeys(_ON_BY_DEFAULT, True) | {name: getattr(display, name) for name in _OPTIONAL}
    for include, names in choices:
        for name in names.split(","):
            if name in ("all", "none"):
                shown = dict.fromkeys(SECTIONS, include == (name == "all"))
            elif name in SECTIONS:
                shown[name] = include
            else:
                raise ToolError(f"unsupported section '{name}': expected all, none, {', '.join(SECTIONS)}")
    level = max(display.fencing_level, 2) * shown["fencing"] if "fencing" in shown else display.fencing_level
    if one_node and (level or {name for name in shown if shown[name]} - {"nodes", "attributes"}):
        raise ToolError(
            "--node is supported only with `--include none,nodes` or `--include none,nodes,attributes`: "
            "the other sections cannot be filtered by node"
        )
    omitted = tuple(name for name in _ON_BY_DEFAULT if not shown[name])
    optional: dict[str, Any] = {name: shown[name] for name in _OPTIONAL}
    return replace(display, omitted=omitted, fencing_level=level, **optional)
