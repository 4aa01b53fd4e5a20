"""The executor's record of a resource and its queued, active and recurring operations. No I/O."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field, replace
from enum import StrEnum

from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId

MONITORS = ("monitor", "status")
#: The actions that do not start, stop or otherwise change a resource.
PASSIVE_ACTIONS = (*MONITORS, "notify", "meta-data", "validate-all")
_RUNNING_CODES = (OcfCode.OK, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)


def is_running(result: OperationResult) -> bool:
    """Return whether a monitor's result shows that the resource is running."""
    return result.status == ExecStatus.DONE and result.rc in _RUNNING_CODES


class Phase(StrEnum):
    """An operation's state: QUEUED -> (DELAYED ->) ACTIVE -> WAITING (recurring) -> QUEUED … -> GONE."""

    QUEUED = "queued"
    DELAYED = "delayed"  #: at the head of the queue, its start delay running
    ACTIVE = "active"
    WAITING = "waiting"  #: recurring, its interval running
    GONE = "gone"


@dataclass(kw_only=True, slots=True)
class QueuedOperation(Operation):
    """An operation requested by a client. The `*_at` fields are monotonic seconds.

    `serial` never changes; `call_id` does when a recurring operation is requested again.
    """

    client: str
    serial: int = 0
    options: int = 0
    phase: Phase = Phase.QUEUED
    queued_at: float = 0.0
    started_at: float = 0.0
    due_at: float = 0.0  #: when a recurring operation's interval ends
    delay_done: bool = False
    cancelled: bool = False
    has_new_client: bool = False  #: another client has requested this recurring operation since its last result
    reported: tuple[int, int] | None = None  #: rc and status of the last notification
    trigger: str = ""  #: the event that has brought the current or next run of a recurring monitor forward

    @property
    def recurring(self) -> bool:
        return self.interval_ms > 0

    def matches(self, action: str, interval_ms: int) -> bool:
        return self.action == action and self.interval_ms == interval_ms

    def ended(self, result: OperationResult, now: float, wall: float) -> None:
        """Store the result of the operation's latest execution, with its timestamps and durations.

        `wall` is the current time in epoch seconds.
        """
        changed, before = 0, self.result
        if self.recurring:
            same = self.cancelled or (result.rc, result.status) == (before.rc, before.status)
            if self.has_new_client and not self.cancelled and is_running(result):
                same = False  # The scheduler orders results from different connection hosts by this time.
            self.has_new_client = False
            # The scheduler uses the newest change, so this must increase even if the clock was set back.
            changed = before.change_time if same else max(int(wall), before.change_time + 1)
        if self.trigger and result.status == ExecStatus.DONE and not (result.reason or is_running(result)):
            result = replace(result, reason=self.trigger)
        self.trigger = ""
        self.result = replace(
            result,
            run_time=int(wall - (now - self.started_at)),
            change_time=changed,
            exec_ms=_milliseconds(now - self.started_at),
            queue_ms=_milliseconds(self.started_at - self.queued_at),
        )


def _milliseconds(seconds: float) -> int:
    return max(0, round(seconds * 1000))


@dataclass
class Resource:
    """A registered resource. One operation at most is active; the others wait in the queue in order of arrival."""

    id: str
    agent: AgentId
    options: int = 0
    queue: deque[QueuedOperation] = field(default_factory=deque)
    active: QueuedOperation | None = None
    waiting: list[QueuedOperation] = field(default_factory=list)  #: recurring operations between two runs
    recent_events: int = 0  #: how many events in a row have brought a monitor forward
    quiet_at: float = 0.0  #: when that count starts again, unless another event comes first

    def operations(self) -> list[QueuedOperation]:
        """Return this resource's operations: the running one, the queued ones, and recurring ones between runs."""
        return ([self.active] if self.active else []) + list(self.queue) + list(self.waiting)

    def recurring(self) -> list[QueuedOperation]:
        return [op for op in self.operations() if op.recurring and not op.cancelled]

    def find_recurring(self, action: str, interval_ms: int) -> QueuedOperation | None:
        return next((op for op in self.recurring() if op.matches(action, interval_ms)), None)
