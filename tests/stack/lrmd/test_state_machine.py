"""The executor's core in virtual time."""

from __future__ import annotations

import random
import sys

from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import compact
from hashell.stack.effects import (
    CancelTimer,
    Effect,
    FetchMetadata,
    KillRun,
    ReplyClient,
    RunAgent,
    SendEvent,
    SetTimer,
)
from hashell.stack.lrmd.effects import RunAlert
from hashell.stack.wire.lrmd import messages
from tests.stack.lrmd.core_bench import Bench, events, runs


def rc(effects: list[Effect]) -> int:
    (reply,) = [e for e in effects if isinstance(e, ReplyClient)]
    return int(reply.element.get("lrmd_rc"))


def test_registration_is_answered_and_announced_and_an_old_protocol_is_refused() -> None:
    bench = Bench()
    bench.core.connected("x")
    effects = bench.ask(
        '<lrmd_command t="lrmd" lrmd_op="register" lrmd_clientname="x" lrmd_protocol_version="1.2"/>', "x"
    )
    assert [compact(e.element) for e in effects if isinstance(e, ReplyClient | SendEvent)] == [
        '<lrmd_reply lrmd_origin="process_lrmd_signon" lrmd_rc="0" lrmd_callid="3" lrmd_op="register" '
        'lrmd_clientid="x" lrmd_protocol_version="1.2" uptime="10"/>',
        '<lrmd_notify lrmd_origin="notify_of_new_client" lrmd_op="lrmd_rsc_new_client"/>',
    ]
    old = '<lrmd_command t="lrmd" lrmd_op="register" lrmd_clientname="y" lrmd_protocol_version="0.9"/>'
    assert rc(bench.ask(old, "x")) == -71


def test_exec_returns_its_call_id_and_reports_in_pacemakers_format() -> None:
    bench = Bench()
    effects = bench.exec("start")
    assert rc(effects) == 3
    (run,) = [e for e in effects if isinstance(e, RunAgent)]
    assert run.job.timeout == 20.0 and dict(run.job.params) == {"CRM_meta_timeout": "20000", "1st": "v"}
    (event,) = events(bench.finish(run.run, OperationResult(1, ExecStatus.DONE, "why\x02", "out"), 0.25))
    assert compact(event) == (
        '<lrmd_notify lrmd_origin="send_cmd_complete_notify" lrmd_timeout="20000" lrmd_rsc_interval="0" '
        'lrmd_rsc_start_delay="0" lrmd_exec_rc="1" lrmd_exec_op_status="0" lrmd_callid="3" lrmd_rsc_deleted="0" '
        'lrmd_run_time="1000100" lrmd_rcchange_time="0" lrmd_exec_time="250" lrmd_queue_time="0" '
        'lrmd_op="lrmd_rsc_exec" lrmd_rsc_id="D" lrmd_rsc_action="start" lrmd_rsc_userdata_str="u" '
        'lrmd_rsc_exit_reason="why\ufffd" lrmd_rsc_output="out">'
        '<attributes CRM_meta_timeout="20000"><param name="1st" value="v"/></attributes></lrmd_notify>'
    )


def test_results_are_not_sent_to_unprivileged_clients() -> None:
    """Results contain the parameters, which ACLs may hide from the user."""
    bench = Bench()
    for name in ("root", "eve"):
        bench.core.connected(name, privileged=name == "root")
        bench.ask('<lrmd_command t="lrmd" lrmd_op="register" lrmd_protocol_version="1.2"/>', name)
    (run,) = [e for e in bench.exec("start", options=0) if isinstance(e, RunAgent)]
    assert [e.client_id for e in bench.finish(run.run) if isinstance(e, SendEvent)] == ["c", "root"]


def test_one_active_operation_per_resource_in_order() -> None:
    bench = Bench()
    bench.register("E")
    assert runs(bench.exec("start")) == [(1, "start")]
    assert runs(bench.exec("monitor")) == []
    assert runs(bench.exec("start", rsc="E")) == [(3, "start")]
    effects = bench.finish(1, seconds=2)
    assert runs(effects) == [(2, "monitor")]
    (event,) = events(bench.finish(2))
    assert event.get("lrmd_queue_time") == "2000"


def test_recurring_reports_changes_only() -> None:
    bench = Bench()
    assert runs(bench.exec("monitor", 10000)) == [(1, "monitor")]
    effects = bench.finish(1, seconds=1)
    assert SetTimer("again:1", 10.0) in effects and len(events(effects)) == 1
    assert runs(bench.fire("again:1", 10)) == [(1, "monitor")]
    assert events(bench.finish(1)) == []
    bench.fire("again:1", 10)
    (event,) = events(bench.finish(1, OperationResult(7, ExecStatus.DONE)))
    assert (event.get("lrmd_exec_rc"), event.get("lrmd_rcchange_time")) == ("7", "1000121")
    bench.fire("again:1", 10)
    assert events(bench.finish(1, OperationResult(7, ExecStatus.DONE))) == []
    assert runs(bench.exec("monitor", 5000, options=0)) == [(2, "monitor")]
    for _ in range(2):
        assert len(events(bench.finish(2))) == 1
        bench.fire("again:2", 5)


def test_changed_result_is_newest_even_if_the_clock_was_set_back() -> None:
    """Otherwise the scheduler would use the earlier success, and would not recover the service."""
    bench = Bench()
    bench.exec("monitor", 10000)
    (before,) = events(bench.finish(1))
    bench.fire("again:1", 10)
    failed = bench.core.agent_ended(1, OperationResult(7, ExecStatus.DONE), bench.now, 1_000_000 - 3600)
    (after,) = events(failed)
    assert int(after.get("lrmd_rcchange_time", "0")) > int(before.get("lrmd_rcchange_time", "0"))


def test_duplicate_recurring_operation_is_merged_and_runs_at_once() -> None:
    bench = Bench()
    bench.exec("monitor", 10000)
    bench.finish(1)
    effects = bench.exec("monitor", 10000, userdata="new")
    assert CancelTimer("again:1") in effects and runs(effects) == [(1, "monitor")]
    (event,) = events(bench.finish(1))
    assert (event.get("lrmd_callid"), event.get("lrmd_rsc_userdata_str")) == (str(rc(effects)), "new")
    bench.fire("again:1", 10)
    again = bench.exec("monitor", 10000, userdata="third")
    assert runs(again) == []
    (event,) = events(bench.finish(1))
    assert event.get("lrmd_rsc_userdata_str") == "third"


def test_stop_cancels_recurring_operations() -> None:
    bench = Bench()
    bench.exec("monitor", 10000)
    bench.finish(1)
    bench.exec("monitor", 11000)
    effects = bench.exec("stop")
    assert KillRun(2) in effects and CancelTimer("again:1") in effects
    (waiting,) = events(effects)
    assert (waiting.get("lrmd_exec_op_status"), waiting.get("lrmd_rsc_interval")) == ("1", "10000")
    assert runs(effects) == []
    effects = bench.finish(2, OperationResult(1, ExecStatus.ERROR))
    assert runs(effects) == [(3, "stop")]
    (killed,) = events(effects)
    assert (killed.get("lrmd_exec_op_status"), killed.get("lrmd_exec_rc")) == ("1", "0")
    assert not any(isinstance(e, SetTimer) for e in effects)


def test_a_running_migration_can_be_cancelled() -> None:
    bench = Bench()
    bench.exec("migrate_to")
    effects = bench.cancel("migrate_to", 0)
    assert rc(effects) == 0 and KillRun(1) in effects and not events(effects)
    (event,) = events(bench.finish(1))
    assert event.get("lrmd_exec_op_status") == "1"


def test_only_recurring_operations_can_be_cancelled() -> None:
    bench = Bench()
    assert rc(bench.cancel("monitor", 10000)) == -95
    bench.exec("start")
    assert rc(bench.cancel("start", 0)) == -95
    bench.exec("monitor", 10000)
    effects = bench.cancel("monitor", 10000)
    assert rc(effects) == 0 and len(events(effects)) == 1
    assert runs(bench.finish(1)) == []
    bench.exec("monitor", 10000)
    effects = bench.cancel("monitor", 10000)
    assert rc(effects) == 0 and KillRun(3) in effects and rc(bench.cancel("monitor", 10000)) == -95
    bench.finish(3)
    assert bench.core.resources["D"].operations() == []


def test_start_delay_holds_the_queue() -> None:
    bench = Bench()
    effects = bench.exec("start", delay=3000)
    assert SetTimer("delay:1", 3.0) in effects and runs(effects) == []
    assert runs(bench.exec("monitor")) == []
    assert runs(bench.fire("delay:1", 3)) == [(1, "start")]
    assert runs(bench.finish(1)) == [(2, "monitor")]
    bench.finish(2)
    bench.exec("monitor", 10000, delay=1000)
    bench.exec("monitor")
    effects = bench.cancel("monitor", 10000)
    assert CancelTimer("delay:3") in effects and runs(effects) == [(4, "monitor")]


def test_resource_unregistered_during_an_operation_is_reported_as_deleted() -> None:
    bench = Bench()
    bench.exec("start")
    bench.exec("monitor", 10000)
    unregister = '<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_unregister"><lrmd_rsc lrmd_rsc_id="D"/></lrmd_command>'
    effects = bench.ask(unregister)
    assert rc(effects) == -115
    assert [e.get("lrmd_op") for e in events(effects)] == ["lrmd_rsc_exec", "lrmd_rsc_unregister"]
    effects = bench.ask(unregister)
    assert rc(effects) == 0, "what is not there is gone"
    assert [(e.get("lrmd_op"), e.get("lrmd_rsc_id")) for e in events(effects)] == [("lrmd_rsc_unregister", "D")]
    bench.register("D")
    assert not runs(bench.exec("monitor")), "a probe beside the start could find the resource stopped"
    effects = bench.finish(1)
    assert runs(effects) == [(3, "monitor")]
    (event,) = events(effects)
    assert event.get("lrmd_rsc_deleted") == "1"


def test_client_loss_drops_its_recurring_operations() -> None:
    for options, left in ((1, 0), (0, 1)):
        bench = Bench(options)
        bench.exec("monitor", 10000)
        bench.finish(1)
        bench.check(bench.core.client_closed("c", bench.now))
        assert len(bench.core.resources["D"].operations()) == left


def test_client_loss_unblocks_the_queue_behind_its_delayed_operation() -> None:
    bench = Bench()
    bench.core.connected("x")
    bench.exec("monitor", 10000, delay=5000)
    bench.exec("monitor", client="x")
    assert runs(bench.check(bench.core.client_closed("c", bench.now))) == [(2, "monitor")]


def test_malformed_requests_are_refused() -> None:
    bench = Bench()
    assert rc(bench.ask("<x/>")) == -95
    assert rc(bench.ask('<lrmd_command lrmd_op="nonsense"/>')) == -95
    for op in ("lrmd_rsc_exec", "lrmd_rsc_cancel", "lrmd_rsc_register", "lrmd_alert_exec", "lrmd_rsc_metadata"):
        assert rc(bench.ask(f'<lrmd_command lrmd_op="{op}"/>')) == -22
    assert rc(bench.exec("start", rsc="nobody")) == -19
    assert rc(bench.ask('<lrmd_command lrmd_op="lrmd_rsc_info"><lrmd_rsc lrmd_rsc_id="no"/></lrmd_command>')) == -19
    odd = 'lrmd_rsc_id="D" lrmd_rsc_action="monitor" lrmd_rsc_interval="ten" lrmd_timeout="-5"'
    assert rc(bench.ask(f'<lrmd_command lrmd_op="lrmd_rsc_exec"><lrmd_rsc {odd}/></lrmd_command>')) > 0


def test_info_recurring_metadata_and_alert_requests_are_answered() -> None:
    bench = Bench()
    effects = bench.ask('<lrmd_command lrmd_op="lrmd_rsc_info"><lrmd_rsc lrmd_rsc_id="D"/></lrmd_command>')
    assert compact(effects[0].element).endswith(  # type: ignore[attr-defined]
        'lrmd_rsc_id="D" lrmd_class="ocf" lrmd_provider="pacemaker" lrmd_type="Dummy"/>'
    )
    bench.exec("monitor", 10000)
    (reply,) = bench.ask('<lrmd_command lrmd_op="lrmd_get_recurring"/>')
    assert compact(reply.element[0]) == (  # type: ignore[attr-defined]
        '<lrmd_rsc lrmd_rsc_id="D"><lrmd_rsc_op lrmd_rsc_action="monitor" lrmd_rsc_interval="10000" '
        'lrmd_timeout="20000"/></lrmd_rsc>'
    )
    (fetch,) = bench.ask(
        '<lrmd_command lrmd_op="lrmd_rsc_metadata"><lrmd_rsc lrmd_class="stonith" lrmd_type="fence_x"/></lrmd_command>'
    )
    assert isinstance(fetch, FetchMetadata)
    assert rc(bench.core.metadata(fetch.agent, None, "gone")) == -19
    effects = bench.ask(
        '<lrmd_command lrmd_op="lrmd_alert_exec" lrmd_callopt="2"><lrmd_alert lrmd_alert_id="a" lrmd_alert_path="/a" '
        'lrmd_timeout="5000"><attributes CRM_alert_kind="node"/></lrmd_alert></lrmd_command>'
    )
    (alert,) = [e for e in effects if isinstance(e, RunAlert)]
    assert (alert.path, alert.timeout) == ("/a", 5.0)
    assert alert.env == {"CRM_alert_kind": "node", "CRM_alert_node_sequence": "1"}
    (event,) = events(bench.finish(alert.run))
    assert event.get("lrmd_op") == "lrmd_alert_exec"


def test_late_and_unknown_inputs_are_harmless() -> None:
    bench = Bench()
    assert not runs(bench.finish(99))
    assert bench.fire("again:99") == [] and bench.fire("nonsense") == []
    assert bench.check(bench.core.client_closed("nobody", 0.0)) == []


def test_random_requests_keep_the_invariants() -> None:
    for seed in range(40):
        chance = random.Random(seed)
        bench = Bench()
        bench.register("E")
        timers: list[str] = []
        active: list[int] = []
        for _ in range(150):
            bench.now += chance.random()
            kind = chance.randrange(6)
            rsc = chance.choice("DE")
            if kind == 0:
                action = chance.choice(["start", "stop", "monitor"])
                effects = bench.exec(action, rsc=rsc, delay=chance.choice([0, 0, 5]))
            elif kind == 1:
                effects = bench.exec("monitor", chance.choice([1000, 2000]), rsc=rsc)
            elif kind == 2:
                effects = bench.cancel("monitor", chance.choice([1000, 2000]))
            elif kind == 3 and active:
                effects = bench.finish(active.pop(chance.randrange(len(active))))
            elif kind == 4 and timers:
                effects = bench.fire(timers.pop(chance.randrange(len(timers))))
            elif chance.random() < 0.1:
                effects = bench.register(rsc, kind=chance.choice(["Dummy", "Stateful"]))
            else:
                continue
            active += [run for run, _ in runs(effects)]
            timers += [e.name for e in effects if isinstance(e, SetTimer)]
        while active:
            active += [run for run, _ in runs(bench.finish(active.pop()))]
        assert not any(resource.active for resource in bench.core._queues.resources.values()), seed


def test_cancelled_monitor_reports_its_last_result() -> None:
    """Like Pacemaker, it reports the last exit code and its change time, but no reason, output or durations."""
    bench = Bench()
    ((run, _),) = runs(bench.exec("monitor", 10000))
    bench.finish(run, OperationResult(7, ExecStatus.DONE, "it is down", "text"), 2.0)
    (event,) = events(bench.cancel("monitor", 10000))
    told = {name: event.get(f"lrmd_{name}") for name in ("exec_rc", "exec_op_status", "run_time", "exec_time")}
    assert told == {"exec_rc": "7", "exec_op_status": "1", "run_time": "0", "exec_time": "0"}
    assert event.get("lrmd_rcchange_time") == "1000102" and "lrmd_rsc_exit_reason" not in event.attrib
    # Before it ran at all there is none.
    bench.exec("monitor", 10000, delay=5000)
    (event,) = events(bench.cancel("monitor", 10000))
    assert (event.get("lrmd_exec_rc"), event.get("lrmd_exec_op_status")) == ("0", "1")


def test_the_work_of_a_timer_does_not_grow_with_the_monitors() -> None:
    """The work is counted in function calls, which do not depend on the host's speed."""

    def calls(resources: int) -> int:
        bench = Bench()
        for number in range(resources):
            bench.register(f"r{number}")
            ((run, _),) = runs(bench.exec("monitor", 10000, rsc=f"r{number}"))
            bench.finish(run)
        counted = 0

        def count(_frame: object, event: str, _argument: object) -> None:
            nonlocal counted
            counted += event in ("call", "c_call")

        sys.setprofile(count)
        try:
            effects = bench.core.timer(f"again:{resources}", bench.now)
        finally:
            sys.setprofile(None)
        assert runs(effects)
        return counted

    assert calls(100) == calls(10)


def test_fence_device_monitors_run_at_once_when_the_fencer_is_lost() -> None:
    bench = Bench()
    bench.ask(
        '<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_register" lrmd_callopt="1"><lrmd_calldata>'
        '<lrmd_rsc lrmd_rsc_id="F" lrmd_class="stonith" lrmd_type="fence_x"/></lrmd_calldata></lrmd_command>'
    )
    for interval in (10000, 20000):
        ((run, _),) = runs(bench.exec("monitor", interval, rsc="F"))
        bench.finish(run)
    lost = bench.check(bench.core.fencer_lost(bench.now))
    assert len(runs(lost)) == 1 and len([e for e in lost if isinstance(e, CancelTimer)]) == 2
    assert len(runs(bench.finish(runs(lost)[0][0]))) == 1


def test_only_the_newest_connection_host_can_run_operations() -> None:
    bench = Bench()
    for host, takes_over in (("former", "true"), ("current", "true"), ("tool", "false")):
        bench.core.connected(host, host=True)
        hello = messages.registration(host)
        hello.set("lrmd_is_ipc_provider", takes_over)
        bench.ask(compact(hello), host)
    start = compact(messages.exec_request(Operation("D", "start"), 0))
    refused = bench.ask(start, "former")
    assert [each.element.get("lrmd_rc") for each in refused if isinstance(each, ReplyClient)] == [str(-messages.EACCES)]
    assert not any(isinstance(each, RunAgent) for each in refused)
    assert any(isinstance(each, RunAgent) for each in bench.ask(start, "current"))
