"""Per-resource operation queues: ordering, start delays, recurrence and cancellation.

Rules (docs/protocols/daemons.md 6.1):

- Each resource has one queue in order of arrival and one active operation at most; resources do not wait for each
  other. An operation with a start delay holds the head of its queue until the delay is over.
- A resource that is registered again, as after a cleanup, waits for the agent of its former registration.
- A `stop` first cancels all recurring operations of the resource.
- Asking for a recurring operation that exists gives that one the new call id and runs it at once.
- A recurring operation waits its whole interval after each run. Its first result is reported; later ones, with the
  option notify-changes-only, only when return code or status differ from the last ones.
- An event can bring a resource's monitor forward: three times in a row at once, and then after 1, 2, 4 s and so on.
- Cancelling: queued or waiting ones are reported cancelled at once, with the return code of their last run; a running
  recurring one or `migrate_to` is killed and reported cancelled; any other running one cannot be cancelled.

Run numbers are the serial numbers of operations, so a late result finds its operation even if the resource is gone.
"""

from __future__ import annotations

from collections.abc import Callable

from hashell.model.events import EventId
from hashell.model.operation import PENDING, OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.model.values.scalars import integer
from hashell.ra.agent_types import AgentJob
from hashell.stack.effects import CancelTimer, Effect, KillRun, LogLine, RunAgent, SetTimer
from hashell.stack.lrmd.operation import MONITORS, PASSIVE_ACTIONS, Phase, QueuedOperation, Resource, is_running
from hashell.stack.wire.lrmd.messages import NOTIFY_CHANGES_ONLY

#: Seconds from each of a resource's events in a row to its monitor. The last delay applies to all further events.
_EVENT_DELAYS = (0, 0, 0, 1, 2, 4, 8, 16, 32, 60)
#: Seconds without an event, or the monitor's interval if that is shorter, after which the delays start again.
_QUIET_SECONDS = 60.0


def _build_job(resource: Resource, op: QueuedOperation) -> AgentJob:
    return AgentJob(
        agent=resource.agent,
        resource=resource.id,
        action=op.action,
        timeout=op.timeout_ms / 1000,
        interval=op.interval_ms / 1000,
        params=op.parameters,
    )


class Queues:
    """The executor's registered resources, each with a queue that runs its operations one at a time.

    The callback `tell(operation)` returns the notifications to send about an operation's result.
    """

    def __init__(self, tell: Callable[[QueuedOperation], list[Effect]]) -> None:
        self.resources: dict[str, Resource] = {}
        self._tell = tell
        self._serial = 0
        self._runs: dict[int, tuple[Resource, QueuedOperation]] = {}
        self._busy: set[str] = set()  # ids of the resources whose agents run, even if they were unregistered since
        self._timed: dict[str, tuple[Resource, QueuedOperation]] = {}  # resource and operation by timer name

    def next_serial(self) -> int:
        """Return a new unique number that identifies an agent execution."""
        self._serial += 1
        return self._serial

    def add(self, resource: Resource, op: QueuedOperation, now: float) -> list[Effect]:
        """Queue a resource operation for execution.

        A recurring operation is merged with any existing one that has the same action and interval. A stop first
        cancels the resource's recurring operations.
        """
        twin = resource.find_recurring(op.action, op.interval_ms) if op.recurring else None
        if twin is not None:
            return self._merge(resource, twin, op, now)
        op.serial = self.next_serial()
        effects: list[Effect] = []
        if op.action == "stop":
            for old in resource.recurring():
                effects += self.cancel(resource, old)
        return effects + self._enqueue(resource, op, now)

    def _merge(self, resource: Resource, op: QueuedOperation, new: QueuedOperation, now: float) -> list[Effect]:
        """Merge a duplicate request (`new`) into an existing recurring operation (`op`).

        The operation takes the request's call id, client and parameters. If it is waiting for its next interval, that
        wait is cut short.
        """
        op.has_new_client |= op.client != new.client
        op.call_id, op.client, op.options, op.reported = new.call_id, new.client, new.options, None
        op.transition_key, op.parameters, op.timeout_ms = new.transition_key, new.parameters, new.timeout_ms
        return self._run_now(resource, op, now) if op.phase == Phase.WAITING else []

    def _run_now(self, resource: Resource, op: QueuedOperation, now: float) -> list[Effect]:
        """Queue a recurring operation without waiting for its interval to end."""
        resource.waiting.remove(op)
        return [self._disarm("again", op), *self._enqueue(resource, op, now)]

    def _enqueue(self, resource: Resource, op: QueuedOperation, now: float) -> list[Effect]:
        op.phase, op.queued_at = Phase.QUEUED, now
        resource.queue.append(op)
        return self.advance(resource, now)

    def advance(self, resource: Resource, now: float) -> list[Effect]:
        """Start a resource's next queued operation, unless another is running or a start delay must pass first."""
        if resource.id in self._busy or not resource.queue:
            return []
        op = resource.queue[0]
        if op.phase == Phase.DELAYED:
            return []
        if op.start_delay_ms and not op.delay_done:
            op.phase = Phase.DELAYED
            return [self._arm("delay", resource, op, op.start_delay_ms)]
        resource.queue.popleft()
        op.phase, op.started_at = Phase.ACTIVE, now
        resource.active = op
        self._busy.add(resource.id)
        self._runs[op.serial] = resource, op
        return [RunAgent(op.serial, _build_job(resource, op))]

    def list_running(self) -> list[AgentJob]:
        """Return the recurring monitors that have last found their resource running."""
        return [
            _build_job(resource, op)
            for resource in self.resources.values()
            for op in resource.recurring()
            if op.action in MONITORS and is_running(op.result)
        ]

    def finished(self, run: int, result: OperationResult, now: float, wall: float) -> list[Effect] | None:
        """Report a finished agent's result, and start the resource's next queued operation.

        Return the effects, or None if the execution id is unknown. `wall` is in epoch seconds.
        """
        resource, op = self._runs.pop(run, (None, None))
        if resource is None or op is None:
            return None
        resource.active = None
        self._busy.remove(resource.id)
        op.ended(OperationResult(0, ExecStatus.CANCELLED) if op.cancelled else result, now, wall)
        effects = self._report(resource, op)
        if op.recurring and not op.cancelled and self._registered(resource):
            op.phase, op.due_at = Phase.WAITING, now + op.interval_ms / 1000
            resource.waiting.append(op)
            effects.append(self._arm("again", resource, op, op.interval_ms))
        else:
            op.phase = Phase.GONE
        return effects + self.advance(self.resources.get(resource.id, resource), now)

    def _registered(self, resource: Resource) -> bool:
        return self.resources.get(resource.id) is resource

    def _report(self, resource: Resource, op: QueuedOperation) -> list[Effect]:
        outcome = (op.result.rc, op.result.status)
        if op.recurring and op.options & NOTIFY_CHANGES_ONLY and op.reported == outcome:
            return []
        op.reported, op.removed = outcome, not self._registered(resource)
        return self._tell(op)

    def _arm(self, kind: str, resource: Resource, op: QueuedOperation, milliseconds: int) -> SetTimer:
        name = f"{kind}:{op.serial}"
        self._timed[name] = resource, op
        return SetTimer(name, milliseconds / 1000)

    def _disarm(self, kind: str, op: QueuedOperation) -> CancelTimer:
        name = f"{kind}:{op.serial}"
        del self._timed[name]
        return CancelTimer(name)

    def timer(self, name: str, now: float) -> list[Effect]:
        """Make an operation runnable when its start delay or repeat interval ends. Cancelled timers are ignored."""
        resource, op = self._timed.pop(name, (None, None))
        if resource is None or op is None:
            return []
        if op.phase == Phase.DELAYED:
            op.delay_done, op.phase = True, Phase.QUEUED
            return self.advance(resource, now)
        resource.waiting.remove(op)
        return self._enqueue(resource, op, now)

    def fencer_lost(self, now: float) -> list[Effect]:
        """Run all fence device monitors now, so that they report the lost fencer immediately."""
        effects: list[Effect] = []
        for resource in self.resources.values():
            if resource.agent.klass == "stonith":
                for op in list(resource.waiting):
                    effects += self._run_now(resource, op, now)
        return effects

    def bring_monitor_forward(self, resource: Resource, cause: str, now: float) -> list[Effect]:
        """Run a resource's shallowest recurring monitor early, because the event `cause` suggests a failure.

        Repeated events are delayed to slow down a crash loop, but never beyond the monitor's next periodic run.

        Nothing happens unless that monitor is between two runs and has last found the resource running. A monitor with
        an `interval-origin` is never chosen, because its later runs would miss their time of day.
        """
        if any(op.action not in PASSIVE_ACTIONS and not op.recurring for op in resource.operations()):
            return []
        monitors = [
            op
            for op in resource.recurring()
            if op.action in MONITORS and "CRM_meta_interval_origin" not in op.parameters
        ]
        op = min(monitors, key=lambda op: (integer(op.parameters.get("OCF_CHECK_LEVEL")), op.interval_ms), default=None)
        if op is None or op.phase != Phase.WAITING or op.trigger or not is_running(op.result):
            return []
        if now >= resource.quiet_at:
            resource.recent_events = 0
        delay = min(_EVENT_DELAYS[min(resource.recent_events, len(_EVENT_DELAYS) - 1)], op.due_at - now)
        resource.recent_events += 1
        resource.quiet_at = now + max(delay, 0) + min(op.interval_ms / 1000, _QUIET_SECONDS)
        op.trigger = cause
        event = EventId.MONITOR_TRIGGERED.create(
            resource=resource.id, node=op.parameters.get("CRM_meta_on_node"), reason=cause
        )
        text = f"{cause}; running the monitor of {resource.id}"
        if delay <= 0:
            return [LogLine("notice", f"{text} now", event), *self._run_now(resource, op, now)]
        line = LogLine("notice", f"{text} in {delay:.3g} s, because of repeated events", event)
        return [line, self._disarm("again", op), self._arm("again", resource, op, round(delay * 1000))]

    def cancel(self, resource: Resource, op: QueuedOperation) -> list[Effect]:
        """Cancel a resource operation, killing its agent if it is running.

        The cancellation is reported when the agent exits, or at once if none is running.
        """
        if op.cancelled:
            return []
        op.cancelled = True
        if op.phase == Phase.ACTIVE:
            return [KillRun(op.serial)]
        effects: list[Effect] = []
        if op.phase == Phase.WAITING:
            resource.waiting.remove(op)
            effects.append(self._disarm("again", op))
        else:
            resource.queue.remove(op)
            if op.phase == Phase.DELAYED:
                effects.append(self._disarm("delay", op))
        # Repeat the last return code and change time. Nothing ran, so there are no timings.
        last = 0 if op.result is PENDING else op.result.rc
        op.phase, op.result = (
            Phase.GONE,
            OperationResult(last, ExecStatus.CANCELLED, change_time=op.result.change_time),
        )
        return effects + self._report(resource, op)

    def cancel_all(self, resource: Resource) -> list[Effect]:
        """Cancel an unregistered resource's operations. An active non-recurring one runs to completion."""
        effects: list[Effect] = []
        for op in resource.operations():
            if op.phase != Phase.ACTIVE or op.recurring:
                effects += self.cancel(resource, op)
        return effects

    def check_invariants(self) -> None:
        """Raise AssertionError if the resources' operation queues are inconsistent."""
        for name, resource in self.resources.items():
            assert name == resource.id
            keys = [(op.action, op.interval_ms) for op in resource.recurring()]
            assert len(keys) == len(set(keys)), f"{name}: a recurring operation twice"
            if resource.active:
                assert resource.active.phase == Phase.ACTIVE and self._runs[resource.active.serial][0] is resource
            for place, op in enumerate(resource.queue):
                assert op.phase == Phase.QUEUED or (op.phase == Phase.DELAYED and place == 0)
                assert not op.cancelled
            assert all(op.phase == Phase.WAITING and op.recurring for op in resource.waiting)
            assert name in self._busy or not resource.queue or resource.queue[0].phase == Phase.DELAYED
        for name, (_resource, op) in self._timed.items():
            assert name == f"{'delay' if op.phase == Phase.DELAYED else 'again'}:{op.serial}"
            assert op.phase in (Phase.DELAYED, Phase.WAITING), f"a timer runs for an operation that is {op.phase}"
