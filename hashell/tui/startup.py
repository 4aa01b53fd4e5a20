"""Startup of the cluster monitor (the terminal UI): selects the clusters to show and builds the app."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Callable
from pathlib import Path

from hashell.client.sources import Source
from hashell.tui.app import Monitor
from hashell.tui.data_sources.clusters import MonitorTarget, parse_target, target_for_directory, target_for_source
from hashell.tui.endpoints import check_reachable
from hashell.tui.screen_reader.repl import run_plain_monitor


def _resolve_and_check_targets(options: argparse.Namespace, source: Source) -> list[MonitorTarget]:
    """Return the clusters to monitor, as selected by the command-line options.

    If the only target is a local cluster, raise HashellError unless one of its nodes is reachable. Several targets, or
    a target reached over SSH, are not checked here. The monitor starts and keeps trying to connect to them.
    """
    if options.cluster:
        watched = [parse_target(word) for word in options.cluster]
    else:
        watched = [target_for_directory(Path(options.inputs)) if options.inputs else target_for_source(source)]
    if len(watched) == 1 and watched[0].source is not None:
        asyncio.run(check_reachable(watched[0]))
    return watched


def build(options: argparse.Namespace, source: Source) -> Monitor:
    """Create the monitor application. Raises HashellError if its target is unavailable."""
    begin = "configuration" if options.new is not None else ""
    watched = _resolve_and_check_targets(options, source)
    return Monitor(watched, read_only=options.read_only, theme=options.theme, begin=begin)


def prepare_monitor(options: argparse.Namespace, source: Source) -> Callable[[], int]:
    """Set up the `hashell monitor` interface, and return a function that runs it and returns the exit code.

    Raises HashellError if the cluster cannot be reached.
    """
    if not options.plain:
        monitor = build(options, source)
        return lambda: monitor.run() or 0
    watched = _resolve_and_check_targets(options, source)

    def plainly() -> int:
        run_plain_monitor(watched, read_only=options.read_only)
        return 0

    return plainly
