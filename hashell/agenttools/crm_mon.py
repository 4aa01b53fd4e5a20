"""`crm_mon`: show the cluster status once or continuously, or write it to a file periodically."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import os
import sys
import time
from pathlib import Path

from hashell.agenttools.cib_access import read_cib, select_source, select_user
from hashell.agenttools.errors import EXPECTED_ERRORS, ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output
from hashell.client.factory import connect
from hashell.client.sources import LiveSource
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.misreadings import exact_milliseconds
from hashell.overview.crm_mon.facts import Facts, facts_of, gather
from hashell.overview.crm_mon.filters import add_filter_options, filtered_report, select_sections
from hashell.overview.crm_mon.options import add_options, display_of
from hashell.settings import NodeSettings
from hashell.stack.wire.pacemaker.unix_accounts import may_act_as
from hashell.status.listing.display import Display
from hashell.system.atomicfile import write_atomically

_SCREEN_INTERVAL = "2s"
_FILE_INTERVAL = "5s"


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("crm_mon", "Show the status of the cluster.")
    options.switch("-1", "--one-shot", text="show the status once (the default outside a terminal)")
    options.switch("-d", "--daemonize", text="run in the background, writing to the --output-to file")
    options.value("-i", "--interval", text="time between status updates, such as 5 or 5s")
    options.value("-p", "--pid-file", text="with --daemonize: write the process id to this file")
    options.add_argument(
        "--output-as",
        choices=("text", "html", "xml", "json", "none"),
        help="the format in which to print the status (default: text)",
    )
    options.value("--output-to", text="write the status to this file instead of standard output")
    add_options(options.add_argument_group("display options").add_argument)
    options.switch("-X", "--as-xml", text="print the status as XML in the legacy format of Pacemaker 1")
    add_filter_options(options.value)
    given = options.parse(words)
    is_batch = given.one_shot or given.daemonize or given.as_xml or given.output_as or given.output_to
    given.interactive = not is_batch and os.isatty(0) and sys.stdout.isatty()
    given.output_as = "xml" if given.as_xml else given.output_as or "text"
    if given.output_as == "json" and given.sections:
        options.error("--include and --exclude are not supported for json")
    given.display = _select_display(given)
    return given


def _select_display(given: argparse.Namespace) -> Display:
    return select_sections(display_of(given, given.output_as), given.sections or ())


def run(settings: NodeSettings, words: list[str]) -> int:
    """Run `crm_mon` and return the exit code. Raises HashellError if the status cannot be read or written."""
    given = _parse(words)
    interval = given.interval or (_SCREEN_INTERVAL if given.interactive else _FILE_INTERVAL)
    seconds = (exact_milliseconds(interval) or 0) / 1000
    if given.interactive:
        from hashell.agenttools.status_screen import watch

        if seconds <= 0:
            raise ToolError("--interval must be a positive duration, such as 5s")
        watch(given, lambda: _render(_read_facts(settings, given, words), given), seconds)
        return ExitCode.OK
    if not given.daemonize:
        return _write_once(settings, given, words)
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


def _read_facts(settings: NodeSettings, given: argparse.Namespace, words: list[str]) -> Facts:
    given.display = _select_display(given)  # keys change the options in the interactive mode
    return asyncio.run(_gather(settings, given, " ".join(["crm_mon", *words])))


def _render(facts: Facts, given: argparse.Namespace) -> str:
    return "" if given.output_as == "none" else filtered_report(facts, given, given.output_as)


def _write_status(settings: NodeSettings, given: argparse.Namespace, words: list[str]) -> None:
    facts = _read_facts(settings, given, words)
    text = _render(facts, given)
    if given.output_to and given.output_to != "-":
        # A web server reads the HTML. Any other file keeps its mode, or is private if it is new.
        write_atomically(Path(given.output_to), text, mode=0o644 if given.output_as == "html" else None)
    else:
        sys.stdout.write(text)
    require_visible(facts.cib, "the cluster's status")


def _write_once(settings: NodeSettings, given: argparse.Namespace, words: list[str]) -> int:
    """Write the status and return the exit code. With XML output, an error is XML too, because pcs parses it."""
    try:
        _write_status(settings, given, words)
    except EXPECTED_ERRORS:
        if given.as_xml or given.output_to:
            raise
        with Output("crm_mon", words, given) as out:
            raise
        return out.code
    return ExitCode.OK
