"""Which monitor an event brings forward, and how often, in virtual time."""

from __future__ import annotations

import pytest

from hashell.model.events import EventId
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from tests.stack.lrmd.core_bench import OK, Bench, add_monitor, events, runs

CAUSE = "process 7 (nginx) exited"
NOT_RUNNING = OperationResult(7, ExecStatus.DONE)


def suspect(bench: Bench, resource: str = "D") -> list[Effect]:
    return bench.check(bench.core.failure_suspected(resource, CAUSE, bench.now))


@pytest.mark.parametrize("rc", [0, 8, 190])
def test_event_runs_the_monitor_and_an_unchanged_result_is_not_reported(rc: int) -> None:
    bench, result = Bench(), OperationResult(rc, ExecStatus.DONE)
    run = add_monitor(bench, result=result)
    effects = suspect(bench)
    assert runs(effects) == [(run, "monitor")]
    (event,) = (effect.event for effect in effects if isinstance(effect, LogLine))
    assert (event.id, event["resource"], event["reason"]) == (EventId.MONITOR_TRIGGERED, "D", CAUSE)
    assert bench.finish(run, result) == [SetTimer(f"again:{run}", 10.0)]


@pytest.mark.parametrize(("own", "reported"), [("", CAUSE), ("no PID file", "no PID file")])
def test_event_is_the_exit_reason_unless_the_agent_gives_one(own: str, reported: str) -> None:
    bench = Bench()
    run = add_monitor(bench)
    suspect(bench)
    (event,) = events(bench.finish(run, OperationResult(7, ExecStatus.DONE, own)))
    assert event.get("lrmd_rsc_exit_reason") == reported


def test_later_failure_is_not_blamed_on_a_harmless_event() -> None:
    bench = Bench()
    run = add_monitor(bench)
    suspect(bench)
    bench.finish(run)
    bench.fire(f"again:{run}", 10)
    (event,) = events(bench.finish(run, NOT_RUNNING))
    assert not event.get("lrmd_rsc_exit_reason")


def test_only_the_shallowest_of_several_monitors_runs() -> None:
    bench = Bench()
    add_monitor(bench, 5000, parameters='OCF_CHECK_LEVEL="10"')
    add_monitor(bench, 60000)
    shallow = add_monitor(bench, 30000)
    assert runs(suspect(bench)) == [(shallow, "monitor")]
    assert not runs(suspect(bench) + bench.finish(shallow))


def test_nothing_runs_without_a_recurring_monitor() -> None:
    bench = Bench()
    ((probe, _action),) = runs(bench.exec("monitor"))
    bench.finish(probe)
    assert suspect(bench) == suspect(bench, "unknown") == []
    add_monitor(bench)
    bench.cancel("monitor", 10000)
    assert suspect(bench) == []


def test_start_delay_is_not_cut_short() -> None:
    bench = Bench()
    bench.exec("monitor", 10000, delay=30000)
    assert suspect(bench) == []


@pytest.mark.parametrize(("result", "parameters"), [(NOT_RUNNING, ""), (OK, 'CRM_meta_interval_origin="02:00"')])
def test_monitor_of_a_stopped_resource_or_with_a_time_of_day_keeps_its_schedule(
    result: OperationResult, parameters: str
) -> None:
    bench = Bench()
    add_monitor(bench, result=result, parameters=parameters)
    assert suspect(bench) == []


@pytest.mark.parametrize(("action", "follows"), [("migrate_to", False), ("demote", False), ("notify", True)])
def test_no_monitor_follows_an_action_that_changes_the_resource(action: str, follows: bool) -> None:
    bench = Bench()
    monitor = add_monitor(bench)
    ((run, _action),) = runs(bench.exec(action))
    assert not runs(suspect(bench))
    assert runs(bench.finish(run)) == [(monitor, "monitor")] * follows


def crash(bench: Bench, interval: int, uptime: float = 0.0) -> float:
    """Crash the resource after `uptime` seconds, and return the seconds until its monitor reports that."""
    run = add_monitor(bench, interval)
    bench.now += uptime
    effects = suspect(bench)
    delay = 0.0
    if not runs(effects):
        delay = next((each.seconds for each in effects if isinstance(each, SetTimer)), interval / 1000 - uptime)
        effects = bench.fire(f"again:{run}", delay)
    assert runs(effects) == [(run, "monitor")]
    (event,) = events(bench.finish(run, NOT_RUNNING))
    assert event.get("lrmd_rsc_exit_reason") == CAUSE
    ((stop, _action),) = runs(bench.exec("stop"))
    bench.finish(stop)
    return delay


def test_crash_loop_gets_three_monitors_at_once_and_then_doubling_delays() -> None:
    bench = Bench()
    assert [crash(bench, 300000, uptime=3) for _ in range(12)] == [0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60, 60]


def test_delay_never_postpones_the_periodic_monitor() -> None:
    bench = Bench()
    assert [crash(bench, 10000, uptime=3) for _ in range(8)] == [0, 0, 0, 1, 2, 4, 7, 7]


@pytest.mark.parametrize(("interval", "pause"), [(300000, 60), (10000, 10)])
def test_delay_is_reset_after_a_minute_or_an_interval_without_events(interval: int, pause: int) -> None:
    bench = Bench()
    assert [crash(bench, interval) for _ in range(5)][-1] == 2
    bench.now += pause
    assert [crash(bench, interval) for _ in range(4)] == [0, 0, 0, 1]


def test_further_event_does_not_postpone_a_delayed_monitor_and_a_stop_cancels_it() -> None:
    bench = Bench()
    for _ in range(3):
        crash(bench, 300000)
    run = add_monitor(bench, 300000)
    assert SetTimer(f"again:{run}", 1.0) in suspect(bench)
    assert suspect(bench) == []
    assert CancelTimer(f"again:{run}") in bench.exec("stop")
