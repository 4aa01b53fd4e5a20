"""The options of `hashell simulate` that crm_simulate lacks: --why RSC[@NODE] and --survive N."""

from __future__ import annotations

import argparse
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime
    from hashell.status.membership.ring_status import RingView
    from hashell.status.simulation.fault_tolerance import Outcome

_FORMS = ("text", "json", "xml")


def add_analysis_options(add: Callable[..., object]) -> None:
    """Add --why, --survive and --output-as to a parser through its `add_argument` method."""
    add(
        "--why",
        metavar="RSC[@NODE]",
        action="append",
        default=[],
        help="explain a resource's placement, or why it is stopped, moving or waiting",
    )
    add(
        "--survive",
        metavar="N",
        type=_parse_node_count,
        help="simulate every loss of up to N nodes and every single resource failure",
    )
    add(
        "--output-as",
        metavar="FORM",
        choices=_FORMS,
        default="text",
        help="output format of --why and --survive: text, json or xml",
    )


def _parse_node_count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"invalid number of nodes '{text}'; use 1 or more")
    return int(text)


def wants_analysis(options: argparse.Namespace) -> bool:
    return bool(options.why) or options.survive is not None


def print_analysis(options: argparse.Namespace, cib: _Element, now: DateTime) -> None:
    """Print placement explanations (--why) and failure tolerance (--survive) for a simulated cluster.

    The CIB must already include the simulated events. Raises HashellError on unknown names.
    """
    for question in options.why:
        from hashell.status.why import explain

        print("\n".join(explain(cib, question, form=options.output_as, now=now)))
    if options.survive is not None:
        _print_survival(options, cib, now)


def _print_survival(options: argparse.Namespace, cib: _Element, now: DateTime) -> None:
    from hashell.status.simulation.fault_tolerance import FaultSimulator, rank
    from hashell.status.simulation.fault_tolerance_report import render_fault_tolerance
    from hashell.status.simulation.resulting_cib import cib_after_transition

    survival = FaultSimulator(cib_after_transition(cib, now), options.survive, now, _read_membership(options))
    ranked = rank(_collect_with_progress(survival.outcomes(), len(survival.losses)))
    print(render_fault_tolerance(survival, ranked, options.output_as))


def _read_membership(options: argparse.Namespace) -> RingView | None:
    """Read the live cluster's Corosync membership, as the starting point for a failure simulation.

    Return None if the live membership does not apply: the CIB comes from a file or a pipe, or the options bring nodes
    up or override quorum.
    """
    import asyncio

    from hashell.client.cluster_selection import LiveSource, find_source
    from hashell.status.membership.status_collector import read_ring

    if options.xml_file is not None or options.xml_pipe or options.node_up or options.quorum:
        return None
    source = find_source()
    return asyncio.run(read_ring(source.settings)) if isinstance(source, LiveSource) else None


def _collect_with_progress(outcomes: Iterable[Outcome], total: int) -> list[Outcome]:
    """Collect the results of the failure simulations, showing a progress bar on a terminal."""
    if not sys.stderr.isatty():
        return list(outcomes)
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

    columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    found: list[Outcome] = []
    with Progress(*columns, console=Console(stderr=True), transient=True) as progress:
        bar = progress.add_task("failures simulated", total=total)
        for outcome in outcomes:
            found.append(outcome)
            progress.advance(bar)
    return found
