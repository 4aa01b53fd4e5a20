"""The host checks for chosen resources of a CIB, which need not be committed, within a fixed time."""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from threading import Semaphore, Thread
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Note, Warned
from hashell.client.host import Host, read_local_node_name
from hashell.client.secrets.node_discovery import Nodes
from hashell.health.host_checks import evaluate, report_unchecked
from hashell.health.requirements import Requirement, Requirements
from hashell.health.results import Check, State
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.query import CibQuery
from hashell.status.allowed_nodes import find_eligible_nodes
from hashell.status.dashboard.board_builder import read_full_status

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.settings import NodeSettings
    from hashell.stack.pengine import WorkingSet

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
    working_set = read_full_status(cib, time.time())
    eligible = find_eligible_nodes(working_set)
    wanted = {
        name: [
            each for each in requirements.list_for_node(eligible, at_boot=True) if each.failure.resource in resources
        ]
        for name, requirements in _list_nodes(working_set, settings)
    }
    return _inspect(working_set, settings, wanted, seconds, "" if os.geteuid() == 0 else "this needs root")


def inspect_new_hazards(before: _Element, after: _Element, settings: NodeSettings, *, may_log_in: bool) -> list[Check]:
    """Return the failures of the hazard tests that a change adds for each node, and the nodes that were not inspected.

    The tests need no privileges, so the local node is inspected even without root or `may_log_in`.
    """
    old, new = (read_full_status(cib, time.time()) for cib in (before, after))
    known = {(name, each.test) for name, tests in _list_hazards(old, settings).items() for each in tests}
    wanted = {
        name: [each for each in tests if (name, each.test) not in known]
        for name, tests in _list_hazards(new, settings).items()
    }
    obstacle = "this needs root" if os.geteuid() else "" if may_log_in else "this request may not log in to other nodes"
    return _inspect(new, settings, wanted, _SECONDS, obstacle, exempt=read_local_node_name(settings))


def _list_hazards(working_set: WorkingSet, settings: NodeSettings) -> dict[str, list[Requirement]]:
    eligible = find_eligible_nodes(working_set)
    return {name: list(each.list_hazards(eligible)) for name, each in _list_nodes(working_set, settings)}


def _list_nodes(working_set: WorkingSet, settings: NodeSettings) -> list[tuple[str, Requirements]]:
    query, nodes = CibQuery(working_set.cib), (node for node in working_set.nodes if not node.is_guest())
    return [(node.name, Requirements(query, settings, node.name, node.attrs)) for node in nodes]


def _inspect(
    working_set: WorkingSet,
    settings: NodeSettings,
    wanted: Mapping[str, Sequence[Requirement]],
    seconds: float,
    obstacle: str,
    exempt: str = "",
) -> list[Check]:
    """Run each node's tests in parallel. `obstacle` says why no node but `exempt` can be inspected, if that is so."""
    deadline = time.monotonic() + seconds
    nodes = {node.name: node for node in working_set.nodes if wanted.get(node.name)}
    results = {name: [report_unchecked(name, f"no result within {seconds:g} s", _REPEAT)] for name in nodes}

    def inspect(name: str) -> list[Check]:
        if not nodes[name].online:
            return [report_unchecked(name, "it is offline", f"once it is back, {_REPEAT}")]
        if obstacle and name != exempt:
            return [report_unchecked(name, obstacle, "run `cluster health` as root")]
        host = replace(_locate(working_set.cib, settings, name), seconds=deadline - time.monotonic())
        found = list(evaluate(host, wanted[name]))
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
