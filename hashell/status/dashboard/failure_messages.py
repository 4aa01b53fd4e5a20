"""Status messages about failed resource operations, with their frequency and remedy."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hashell.model.hints import Advice, Remedy
from hashell.model.operation.duplicates import Duplicate
from hashell.model.values.ids import base_name
from hashell.status.dashboard.board import Board, FailureView, failure_text
from hashell.status.dashboard.problem import Problem
from hashell.status.time_formats import format_span

CLEANUP = "fix the cause, then run {}"
CHECK_DATA = "check its data, and what starts it outside the cluster (such as an enabled unit)"


def describe_duplicate(record: Duplicate) -> Problem:
    """Return the problem of a resource that was active twice. It is not severe, so it blocks no rolling restart."""
    name, nodes = record.resource, " and ".join(record.nodes)
    what = f"{name} was active on {nodes} at the same time, which may have damaged its data"
    if record.is_outdated_primary:
        what = f"{name} was found promoted on {nodes} with outdated data; any writes that it took there are lost"
    advice = Advice("{}, then run `resource cleanup {}`", CHECK_DATA, base_name(name))
    return Problem(what, advice, "resource", base_name(name), severe=False, last=record.when)


def group_failure_problems(board: Board, names: set[str]) -> Iterator[Problem]:
    """Yield a problem for each failure of the named resources, merging identical failures on different nodes."""
    found: dict[tuple[str, str, str, str], list[FailureView]] = {}
    for f in board.failures:
        if base_name(f.resource) in names and not f.agent_unavailable:
            found.setdefault((base_name(f.resource), f.operation, f.result, f.reason), []).append(f)
    for (name, operation, result, reason), failures in found.items():
        nodes = sorted({f.node for f in failures})
        since, last = failure_times(failures)
        frequency = describe_frequency(failures) if last else ""
        what = failure_text(operation, name, " ".join(nodes), result, reason, frequency)
        advice = advise_on_failure(name, failures[0])
        yield Problem(what, advice, "resource", name, nodes[0], since, severe=False, last=last)


def describe_frequency(failures: Sequence[FailureView]) -> str:
    """Return a message suffix that states how often a resource failed, or "" for a single failure.

    An example is ` 7 times in 10 min`.
    """
    count, lately = sum(f.count for f in failures), sum(f.recent_count for f in failures)
    if lately > 1:
        return (
            f" {lately} times in "
            f"{format_span(max(f.when for f in failures) - min(f.recent_since for f in failures if f.recent_count))}"
        )
    return f" {count} times" if count > 1 else ""


def advise_on_failure(name: str, failure: FailureView | None) -> Advice:
    """Return advice for a failed resource: which log to read, then whether to clean up or correct a parameter."""
    cleanup = Remedy("resource cleanup", name)
    if failure is None:
        return Advice(CLEANUP, cleanup)
    steps = Advice(f"{failure.hint}; " * bool(failure.hint))
    if failure.log and failure.log not in failure.reason:
        steps += Advice("its log: {}; ", failure.log)
    elif not failure.reason:
        steps += Advice("`history resource {}` shows what was logged; ", name)
    edit = Advice("; use `configure edit {}` if its parameter {} is wrong", name, failure.parameter)
    return Advice("{}" + CLEANUP, steps, cleanup) + (edit if failure.parameter else "")


def failure_times(failures: list[FailureView]) -> tuple[int, int]:
    """Return the time to display for a group of failures, as (first failure, 0) or (0, last failure).

    The second form is used if an operation failed repeatedly, because the CIB then no longer has the first time.
    """
    if any(f.count > 1 for f in failures):
        return 0, max(f.when for f in failures)
    return min(f.when for f in failures), 0
