"""Construction of the monitor from its command-line options."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Callable
from pathlib import Path

from hashell.client.source import Source
from hashell.tui.app import Monitor
from hashell.tui.plain.session import watch_plainly
from hashell.tui.sources import Watched, watched_folder, watched_source, watched_word
from hashell.tui.ways import reach


def watched_by(options: argparse.Namespace, source: Source) -> list[Watched]:
    """Return the targets named by the options, or else `source`. Raises HashellError if one cannot be opened."""
    if options.cluster:
        return [watched_word(word) for word in options.cluster]
    return [watched_folder(Path(options.inputs)) if options.inputs else watched_source(source)]


def _reachable(options: argparse.Namespace, source: Source) -> list[Watched]:
    """Return the targets. A single local cluster must be reachable now, through any node; others are retried later."""
    watched = watched_by(options, source)
    if len(watched) == 1 and watched[0].source is not None:
        asyncio.run(reach(watched[0]))
    return watched


def build(options: argparse.Namespace, source: Source) -> Monitor:
    """Create the monitor application. Raises HashellError if its target is unavailable."""
    begin = "configuration" if options.new is not None else ""
    watched, restricted = _reachable(options, source), options.in_browser and not options.allow_shell
    return Monitor(watched, read_only=options.read_only, restricted=restricted, theme=options.theme, begin=begin)


def prepared(options: argparse.Namespace, source: Source) -> Callable[[], int]:
    """Return a function that runs the monitor and returns its exit code. Raises HashellError if it cannot connect."""
    if not options.plain:
        monitor = build(options, source)
        return lambda: monitor.run() or 0
    watched = _reachable(options, source)

    def plainly() -> int:
        watch_plainly(watched, read_only=options.read_only)
        return 0

    return plainly
