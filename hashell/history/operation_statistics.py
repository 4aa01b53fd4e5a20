"""Statistics on operation durations relative to their timeouts."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass, field
from hashell.model.operation.timeouts import Timeouts
from hashell.model.query.agent import read_agent
from hashell.model.values.durations import readable_interval
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.status.time_formats import host_moment

if TYPE_CHECKING:
    from lxml import etree


@dataclass(frozen=True)
class Run:
    """One execution of a resource operation, as recorded in the CIB.

    Durations are in milliseconds. The timestamp `when` is in epoch seconds.
    """

    resource: str
    node: str
    agent: str
    task: str
    interval: int
    call: int
    rc: int
    when: int
    took: int
    timeout: int
    status: int = 0  # the execution status (op-status)


@dataclass
class AgentTimes:
    """Timing statistics for one operation of one resource agent.

    `took` lists the duration of each known execution in milliseconds, oldest first.
    """

    agent: str
    task: str
    timeout: int
    took: list[int] = field(default_factory=list)
    slowest: Run | None = None
    failed: int = 0

    @property
    def timeout_fraction(self) -> float:
        """The longest recorded duration of this agent operation, as a fraction of its timeout."""
        return self.slowest.took / self.slowest.timeout if self.slowest and self.slowest.timeout else 0.0


def operation_name(task: str, interval: int) -> str:
    """Return a label such as `monitor every 10s`, or just the task if `interval` (ms) is 0."""
    return f"{task} every {readable_interval(interval)}" if interval else task


class OperationLog:
    """Accumulates the operations from successive CIB snapshots while the monitor is open."""

    def __init__(self, most: int = 20_000) -> None:
        self._runs: dict[tuple[str, str, str, int, int, int], Run] = {}
        self._most = most

    def add(self, cib: etree._Element, when: float, changed: frozenset[tuple[str, str]] | None = None) -> None:
        """Add the completed resource operations from a CIB's history to the operation statistics.

        `when` is the time at which the CIB was read, in epoch seconds. If `changed` is given, only those (node id,
        resource) pairs are examined.
        """
        if changed is not None and not changed:
            return
        for run in runs_of(cib, Timeouts(cib, host_moment(int(when))), changed):
            self._runs.setdefault((run.resource, run.node, run.task, run.interval, run.call, run.when), run)
        while len(self._runs) > self._most:
            del self._runs[next(iter(self._runs))]

    def runs(self) -> list[Run]:
        """Return the completed resource operations that have been collected from the CIB so far, newest first."""
        return sorted(self._runs.values(), key=lambda run: (run.when, run.call), reverse=True)

    def by_agent(self) -> list[AgentTimes]:
        """Return timing statistics per agent and operation, with those closest to their timeout first."""
        table: dict[tuple[str, str], AgentTimes] = {}
        for run in reversed(self.runs()):
            name = operation_name(run.task, run.interval)
            times = table.setdefault((run.agent, name), AgentTimes(run.agent, name, run.timeout))
            times.took.append(run.took)
            times.failed += run.rc not in (0, 8) and not (run.task == "monitor" and run.rc == 7 and not run.interval)
            share = run.took / run.timeout if run.timeout else 0
            if times.slowest is None or share >= times.timeout_fraction:
                times.slowest, times.timeout = run, run.timeout
        return sorted(table.values(), key=lambda times: -times.timeout_fraction)


def runs_of(cib: etree._Element, timeouts: Timeouts, only: frozenset[tuple[str, str]] | None = None) -> Iterator[Run]:
    """Yield the completed operations in the CIB, optionally `only` for the given (node id, resource) pairs."""
    for state in cib.iterfind("status/node_state"):
        node = state.get("uname") or ""
        for lrm in state.iterfind("lrm/lrm_resources/lrm_resource"):
            name = lrm.get("id") or ""
            if only is not None and (state.get("id") or "", name) not in only:
                continue
            agent = read_agent(lrm).spec
            for op in lrm.iterchildren("lrm_rsc_op"):
                if op.get("exec-time") is None or op.get("op-status") == "-1":
                    continue
                task, interval = op.get("operation") or "", integer(op.get("interval"))
                yield Run(
                    name,
                    node,
                    agent,
                    task,
                    interval,
                    integer(op.get("call-id")),
                    integer(op.get("rc-code")),
                    integer(op.get("last-rc-change")),
                    integer(op.get("exec-time")),
                    timeouts.of(base_name(name), task, interval),
                    integer(op.get("op-status")),
                )
