"""The host checks for chosen resources of a CIB, which need not be committed, within a fixed time."""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Iterator, Sequence
from threading import Semaphore, Thread
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Note, Warned
from hashell.client.host import Host, read_local_node_name
from hashell.client.secrets.node_discovery import Nodes
from hashell.health.host_checks import evaluate, report_unchecked
from hashell.health.requirements import Requirements
from hashell.health.results import Check, State
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.query import CibQuery
from hashell.status.allowed_nodes import find_eligible_nodes
from hashell.status.dashboard.board_builder import read_full_status

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.settings import NodeSettings

#: The time limit for all hosts together.
_SECONDS = 5.0
#: Seconds for killing the commands that have reached it.
_GRACE = 0.2
_MAX_LOGINS = 32
_MAX_SHOWN = 10
_REPEAT = "`cluster health` repeats the checks"


def inspect_candidates(
    cib: _Element, settings: NodeSettings, resources: Collection[str], seconds: float = _SECONDS
) -> list[Check]:
    """Return what the nodes that may run the primitives and bundles `resources` lack, or start at boot.

    Each node that cannot be inspected within `seconds` gets one UNKNOWN result. A node of which the resources require
    nothing is not contacted. No agent is run.
    """
    deadline = time.monotonic() + seconds
    working_set = read_full_status(cib, time.time())
    eligible, query = find_eligible_nodes(working_set), CibQuery(working_set.cib)
    nodes = {node.name: node for node in working_set.nodes if not node.is_guest()}
    results = {name: [report_unchecked(name, f"no result within {seconds:g} s", _REPEAT)] for name in nodes}

    def inspect(name: str) -> list[Check]:
        requirements = Requirements(query, settings, name, nodes[name].attrs).list_for_node(eligible, at_boot=True)
        if not (wanted := [each for each in requirements if each.failure.resource in resources]):
            return []
        if not nodes[name].online:
            return [report_unchecked(name, "it is offline", f"once it is back, {_REPEAT}")]
        if os.geteuid():
            return [report_unchecked(name, "this needs root", "run `cluster health` as root")]
        host = replace(_locate(query.root, settings, name), seconds=deadline - time.monotonic())
        found = list(evaluate(host, wanted))
        unknown = [each for each in found if each.state is State.UNKNOWN]
        return [each for each in found if each.state in (State.PROBLEM, State.NOTE)] + unknown[:1]

    slots = Semaphore(_MAX_LOGINS)

    def record(name: str) -> None:
        try:
            with slots:
                if time.monotonic() < deadline:
                    results[name] = inspect(name)
        except HashellError as error:
            if time.monotonic() < deadline:
                results[name] = [report_unchecked(name, error.diagnostics[0].text())]

    # Unlike the threads of a pool, these do not delay the exit if a name lookup hangs.
    threads = [Thread(target=record, args=(name,), daemon=True) for name in nodes]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(deadline + _GRACE - time.monotonic())
    return [check for name in nodes for check in results[name]]


def _locate(cib: _Element, settings: NodeSettings, name: str) -> Host:
    host, nodes = Host(name, settings, local=name == read_local_node_name(settings)), Nodes.find(cib, settings)
    return nodes.locate(name) if not host.local and (name in nodes.members or name in nodes.remotes) else host


def describe_findings(checks: Sequence[Check]) -> Iterator[Diagnostic]:
    """Yield the gravest results as warnings or notes, and the number of those that are left out."""
    ranked = sorted(checks, key=lambda check: (State.PROBLEM, State.UNKNOWN, State.NOTE).index(check.state))
    for check in ranked[:_MAX_SHOWN]:
        yield (
            Note(message=check.text) if check.state is State.NOTE else Warned(message=check.message, hint=check.advice)
        )
    if omitted := len(ranked[_MAX_SHOWN:]):
        yield Note(message=f"{omitted} more of the host checks did not pass; `cluster health` lists them")
