"""Per-device queues for fence agent runs, with concurrency limits, start delays and retries. Pure.

At most `pcmk_action_limit` actions of a device run at once (docs/protocols/daemons.md 5.1). The rest wait in order,
with monitors last, because recovery waits for fencing. A monitor that blocks other actions is killed after a few
seconds and rerun later. A start delay counts from the request and blocks only monitors.

An optional call, such as a power query, never postpones fencing: it is killed as soon as fencing needs the device. A
killed agent can leave a session open on the device, so the call does not start if it might not end before a delay does.

A failure other than a timeout is retried after one second, up to `pcmk_ACTION_retries` attempts, while less than 70 %
of the timeout has passed. The retry gets the remaining time.

A split reboot runs `off`. A power device falls back to `reboot` for its last attempt, because some accounts may only
reset. Both share the reboot's timeout and attempts, so a broken device does not delay the next fencing level. The `on`
that follows is an optional call. It can hang for as long as a server is broken, so it also yields to monitors and
queries.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass

from hashell.model.events import EventId
from hashell.model.fence_device_kinds import DeviceKind
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, AgentJob, FenceResult
from hashell.stack.effects import CancelTimer, Effect, KillRun, LogLine, RunAgent, SetTimer
from hashell.stack.stonithd.device import Device

RETRY_SECONDS = 1.0
# Seconds for which a monitor may block other actions. Most finish by then, and some devices mishandle aborts.
_MONITOR_GRACE = 3.0
# Seconds before the end of a fencing delay by which an optional call must have ended.
_CLEARANCE = 1.0
# The time that an optional call must have before then, in seconds and as a multiple of the device's last answer time.
_SHORTEST_CALL, _ANSWER_MARGIN = 1.0, 1.5
_RETRY_SHARE = 0.7
# The share of a split reboot's timeout that a failing `off` may use, without `reboot` going first the next time.
_OFF_SHARE = 0.1
# The time for which an `on` may block other calls, in seconds and as a multiple of the device's last answer time.
_POWER_ON_GRACE, _POWER_ON_MARGIN = 5.0, 3.0
_FINAL = (ExecStatus.TIMEOUT, ExecStatus.NOT_INSTALLED, ExecStatus.CANCELLED)
TARGET_IS_OFF = 2  #: the status action's answer, as good as 0
ABANDONED = FenceResult(1, ExecStatus.CANCELLED, "the device is needed for fencing")

Done = Callable[[FenceResult, float], list[Effect]]
# Returns a substitute result if the action has become redundant, otherwise None.
RedundancyCheck = Callable[[], FenceResult | None]


@dataclass(eq=False)
class Run:
    """A queued or running fence agent call. `begun` is when its first attempt started, or None while queued."""

    id: int
    device: Device
    action: str
    target: str
    nodeid: str
    timeout: float
    done: Done
    needless: RedundancyCheck
    tries: int = 0
    begun: float | None = None
    delayed: bool = False
    due: float = 0.0  # when its configured delay ends
    yields: bool = False  # deferred in case a more urgent action arrives
    is_optional: bool = False  # never retried or logged as a failure
    precedes: Run | None = None  # the delayed action, on any device, before which an optional call must end
    fencing_due: float = math.inf  # when a fencing that has not been requested yet may need the device
    on_split: Done | None = None  # set while a reboot runs as `off`; called on its success
    is_fallback: bool = False  # a split reboot's `off` has failed
    is_skipped: bool = False  # it has become redundant
    is_blocking: bool = False  # an `on` whose grace period has begun

    @property
    def agent_action(self) -> str:
        """The action that the agent is to run now."""
        return "off" if self.on_split else self.action

    @property
    def is_power_on(self) -> bool:
        """Whether this is the `on` that follows a reported reboot."""
        return self.is_optional and self.action == "on"

    @property
    def is_monitor(self) -> bool:
        """Whether this fence agent call is a health check (monitor) of the device."""
        return self.action == "monitor"


class RunQueue:
    """The queued and active fence agent runs of all devices."""

    def __init__(self) -> None:
        self._next = 0
        self._waiting: dict[str, list[Run]] = {}
        self._active: dict[int, Run] = {}

    def submit(
        self,
        device: Device,
        action: str,
        target: str,
        *,
        nodeid: str,
        timeout: float,
        delay: float,
        now: float,
        done: Done,
        needless: RedundancyCheck = lambda: None,
        yields: float = 0.0,
        is_optional: bool = False,
        precedes: Run | None = None,
        fencing_due: float = math.inf,
        while_delayed: Callable[[Run, float], list[Effect]] | None = None,
        on_split: Done | None = None,
    ) -> list[Effect]:
        """Queue an action for a fence device, and call `done(result, now)` once when the action has finished.

        The action waits for the longer of `delay` and `yields`, both in seconds. `delay` is a fencing delay. `yields`
        holds back a monitor so that imminent fencing can use the device first. `done` returns any further I/O requests.
        `while_delayed(run, now)` is called at the start of a fencing delay. With `on_split`, a reboot may run as `off`.
        If that succeeds, `on_split(result, now)` is called before `done`.
        """
        is_urgent = not is_optional and action != "monitor" and not delay
        effects = self._abandon_optional(device.id, now) if is_urgent else []
        contended = self._is_contended(device)
        self._next += 1
        run = Run(self._next, device, action, target, nodeid, timeout, done, needless)
        run.delayed, run.yields, run.is_optional = delay > 0, yields > 0, is_optional
        run.due, run.precedes, run.fencing_due = now + delay, precedes, fencing_due
        run.on_split = None if target in device.slow_to_fail else on_split
        if on_split is not None:
            device.slow_to_fail.discard(target)
        self._waiting.setdefault(device.id, []).append(run)
        effects += [SetTimer(f"delay:{run.id}", max(delay, yields))] if delay or yields else []
        if run.delayed:
            effects.append(
                LogLine("notice", f"delaying {action} of {target} with fence device {device.id} by {delay:g} s")
            )
        effects += self._advance(device.id, now)
        if not contended and self._is_contended(device):
            looks = [r for r in self._active.values() if r.device.id == device.id and r.is_monitor]
            effects += [SetTimer(f"look:{look.id}", _MONITOR_GRACE) for look in looks]
        return effects + (while_delayed(run, now) if run.delayed and while_delayed else [])

    def end_delay(self, run: Run, now: float) -> list[Effect]:
        """Start a delayed action early. An optional call that occupies the device gets a few seconds to finish."""
        run.delayed = False
        grace = min(_MONITOR_GRACE, max(0.0, run.due - now))
        return [SetTimer(f"delay:{run.id}", grace), *self._advance(run.device.id, now)]

    def _abandon_optional(self, device_id: str, now: float) -> list[Effect]:
        return self._abandon([run for run in self._list_runs() if run.is_optional and run.device.id == device_id], now)

    def abandon_power_on(self, target: str, now: float) -> list[Effect]:
        """Cancel the calls that switch a node on after a reboot."""
        runs = [run for run in self._list_runs() if run.is_power_on and run.target.lower() == target.lower()]
        effects = self._abandon(runs, now)
        return effects + [effect for run in runs for effect in self._advance(run.device.id, now)]

    def _list_runs(self) -> list[Run]:
        return [*self._active.values(), *(run for queue in self._waiting.values() for run in queue)]

    def _abandon(self, runs: list[Run], now: float) -> list[Effect]:
        """Cancel calls. Their device is free at once, because a killed agent may be slow to exit."""
        running = [run for run in runs if run.id in self._active]
        queued = [run for run in runs if run.id not in self._active]
        for run in running:
            del self._active[run.id]
        for run in queued:
            self._waiting[run.device.id].remove(run)
        effects: list[Effect] = [KillRun(run.id) for run in running]
        return effects + [effect for run in (*running, *queued) for effect in run.done(ABANDONED, now)]

    def _find_next_due(self, call: Run) -> float:
        """Return when fencing may first need the device of an optional call, or infinity if none is in sight."""
        actions = (*self._waiting.get(call.device.id, ()), call.precedes)
        return min([call.fencing_due, *(action.due for action in actions if action is not None and action.delayed)])

    def _is_contended(self, device: Device) -> bool:
        """Return whether an action other than a monitor is waiting because the device is at its concurrency limit."""
        waiting = sum(not (run.is_monitor or run.is_optional) for run in self._waiting.get(device.id, []))
        active = sum(run.device.id == device.id and not run.is_optional for run in self._active.values())
        return waiting > 0 and 0 <= device.limit < waiting + active

    def _count_active(self, device_id: str) -> int:
        return sum(run.device.id == device_id for run in self._active.values())

    def interrupt(self, ident: int, now: float) -> list[Effect]:
        """Kill a fence device's monitor, or the `on` of a reboot, if it still delays others after a grace period."""
        run = self._active.get(ident)
        if run is not None and run.is_power_on:
            return self._abandon([run], now) + self._advance(run.device.id, now)
        if run is None or not self._is_contended(run.device):
            return []
        return [
            LogLine("notice", f"interrupting the monitor of {run.device.id}: the device is needed for fencing"),
            KillRun(ident),
        ]

    def _advance(self, device_id: str, now: float) -> list[Effect]:
        effects: list[Effect] = []
        while (run := self._next_of(device_id)) is not None:
            self._waiting[device_id].remove(run)
            self._active[run.id] = run
            effects += self._try(run, now)
        if not self._waiting.get(device_id):
            self._waiting.pop(device_id, None)
        return effects + self._limit_power_on(device_id)

    def _limit_power_on(self, device_id: str) -> list[Effect]:
        """Start the grace period of each `on` for which other calls have begun to wait."""
        if all(run.delayed or run.yields for run in self._waiting.get(device_id, ())):
            return []
        effects: list[Effect] = []
        for run in self._active.values():
            if run.is_power_on and run.device.id == device_id and not run.is_blocking:
                run.is_blocking = True
                grace = max(_POWER_ON_GRACE, _POWER_ON_MARGIN * run.device.answer_seconds)
                effects.append(SetTimer(f"look:{run.id}", grace))
        return effects

    def _next_of(self, device_id: str) -> Run | None:
        """Return the next queued fence agent call that may start on a device now, or None."""
        waiting = self._waiting.get(device_id, [])
        run = min(
            (r for r in waiting if not r.yields and not r.delayed),
            key=lambda r: (r.is_monitor, r.is_optional, r.is_power_on),
            default=None,
        )
        if run is None:
            return None
        reserved = sum(r.delayed for r in waiting) if run.is_monitor else 0
        return None if 0 <= run.device.limit <= self._count_active(device_id) + reserved else run

    def _try(self, run: Run, now: float) -> list[Effect]:
        if (result := run.needless()) is not None:
            run.is_skipped = True
            return self.finished(run.id, result, now)
        if run.is_optional:
            available = self._find_next_due(run) - _CLEARANCE - now
            if available < max(_SHORTEST_CALL, _ANSWER_MARGIN * run.device.answer_seconds):
                return self.finished(run.id, ABANDONED, now)
            run.timeout = min(run.timeout, available)
        if run.begun is None:
            run.begun = now
        run.tries += 1
        left = max(1.0, run.timeout - (now - run.begun)) if run.timeout else 0.0
        if run.on_split:
            left = min(left, run.device.timeout("off") or left)
        options = dict(run.device.options(run.agent_action, run.target, run.nodeid))
        agent = AgentId("stonith", "", run.device.agent)
        return [RunAgent(run.id, AgentJob(agent, run.device.id, run.agent_action, left, params=options))]

    def retry(self, ident: int, now: float) -> list[Effect]:
        """Repeat a failed fence agent call after its pause."""
        active = self._active.get(ident)
        return [] if active is None else self._try(active, now)

    def release(self, ident: int, now: float) -> list[Effect]:
        """Let a queued fence agent call start, because its delay has expired."""
        run = next((run for queue in self._waiting.values() for run in queue if run.id == ident), None)
        if run is None:
            return []
        run.yields = run.delayed = False
        effects = [] if run.is_monitor else self._abandon_optional(run.device.id, now)
        return effects + self._advance(run.device.id, now)

    def finished(self, ident: int, result: FenceResult, now: float) -> list[Effect]:
        """Handle a fence agent's exit: retry the call, queue it again, or report its result."""
        run = self._active.get(ident)
        if run is None:
            return []
        if run.is_monitor and (
            result.status == ExecStatus.CANCELLED or not result.ok and self._is_contended(run.device)
        ):
            return self._requeue(run, now)
        elapsed = now - (run.begun if run.begun is not None else now)
        has_answered = result.ok or (run.action == "status" and result.rc == TARGET_IS_OFF)
        if has_answered and run.tries == 1 and run.action in ("monitor", "status"):
            run.device.answer_seconds = elapsed
        failed = not has_answered and not run.is_optional
        if failed and run.on_split and (fallback := self._fall_back(run, result, elapsed)):
            return fallback
        again = failed and result.status not in _FINAL and not run.is_fallback
        if again and run.tries < run.device.retries(run.action) and elapsed < _RETRY_SHARE * run.timeout:
            return [_log_failure(run, result, ", trying again"), SetTimer(f"run:{ident}", RETRY_SECONDS)]
        del self._active[ident]
        effects: list[Effect] = [_log_failure(run, result)] if failed and result.status != ExecStatus.CANCELLED else []
        if result.ok and run.action in ("monitor", "list", "status"):
            run.device.verified = True
        if result.ok and run.action == "reboot":
            run.device.slow_to_fail.discard(run.target)
        if result.ok and run.on_split and not run.is_skipped:
            effects += run.on_split(result, now)
        effects += run.done(result, now)
        return effects + self._advance(run.device.id, now)

    def _fall_back(self, run: Run, result: FenceResult, elapsed: float) -> list[Effect]:
        """Schedule `reboot` after the failed `off` of a split reboot, unless `off` is repeated or no time is left."""
        if run.is_skipped or result.status in (ExecStatus.NOT_INSTALLED, ExecStatus.CANCELLED):
            return []
        if run.device.kind is not DeviceKind.POWER:
            return []  # The agent's `reboot` could resume or reconnect the node.
        is_slow = elapsed > _OFF_SHARE * run.timeout
        if not is_slow and result.status not in _FINAL and run.tries + 1 < run.device.retries("reboot"):
            return []
        if is_slow:
            run.device.slow_to_fail.add(run.target)
        if elapsed >= _RETRY_SHARE * run.timeout:
            return []
        log = _log_failure(run, result, ", trying reboot")
        run.on_split, run.is_fallback = None, True
        return [log, SetTimer(f"run:{run.id}", RETRY_SECONDS)]

    def _requeue(self, run: Run, now: float) -> list[Effect]:
        """Queue a fence device's monitor again after it was cancelled, or failed while the device was in demand.

        The device's other waiting actions run first.
        """
        del self._active[run.id]
        run.begun, run.tries = None, 0
        self._waiting.setdefault(run.device.id, []).append(run)
        return self._advance(run.device.id, now)

    def drop_delayed(self, device_id: str, now: float) -> list[Effect]:
        """Cancel the fence agent calls that are still waiting for a device that was removed."""
        result = FenceResult(1, ExecStatus.NO_FENCE_DEVICE, f"{device_id} was removed")
        effects: list[Effect] = []
        for run in self._waiting.pop(device_id, []):
            run.delayed = False
            effects += [CancelTimer(f"delay:{run.id}"), *run.done(result, now)]
        return effects

    def check_invariants(self) -> None:
        for device_id, queue in self._waiting.items():
            assert queue, device_id
            assert self._next_of(device_id) is None, f"{device_id} could start another run"


def _log_failure(run: Run, result: FenceResult, outlook: str = "") -> LogLine:
    event = EventId.FENCE_AGENT_FAILED.create(
        resource=run.device.id,
        action=run.agent_action,
        node=run.target,
        rc=result.rc,
        reason=result.reason,
        output=result.stderr,
    )
    subject = f"{run.target} with {run.device.id}" if run.target else run.device.id
    return LogLine("warning", f"{run.agent_action} of {subject} failed{outlook}: {result.reason}", event)
