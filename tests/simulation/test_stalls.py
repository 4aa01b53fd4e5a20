"""A short stall of one node costs no fencing and no restart, and a real loss is still recovered promptly."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.events import EventId
from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.wire.attrd import messages as attrd_messages
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import PAIR, WITH_REMOTE, WITH_VOTER
from tests.simulation.dropout_cases import LENGTHS, NOTIFIED, THREE
from tests.simulation.sites import COLD, DATABASE, pairs
from tests.simulation.stall_cases import DEPENDENT, ROLES, choose, list_stateful_actions, start
from tests.simulation.stalls import FAULTS, Stalls
from tests.simulation.watchdogs import WatchdogScenario

TOLERANCE = 6.0
#: `a` has nothing to do with `b`, and runs on another node.
APART = replace(COLD, constraints='<rsc_colocation id="apart" rsc="a" with-rsc="b" score="-INFINITY"/>')


def move_free_address_to_primary(stalls):
    """Run `vip` beside `b` without tying it there, and return that node."""
    cluster, home = stalls.cluster, stalls.find_holder("b")
    cluster.judge.touch(*cluster.nodes)
    location = '<constraints><rsc_location id="l" rsc="vip" node="{}" score="{}"/></constraints>'
    for score in ("INFINITY", "0"):
        cluster.configure(home.id, "constraints", location.format(home.name, score))
        stalls.net.run(3.0)
    assert "vip" in home.machine.active
    return home


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize(
    ("site", "layout", "token_ms"),
    [(DEPENDENT, THREE, 300), (COLD, WITH_VOTER, 300), (DATABASE, Layout(5), 1000)],
    ids=["three", "voter", "five"],
)
def test_a_short_stall_of_any_node_fences_and_restarts_nothing(site, layout, token_ms, fault):
    stalls = start(site, layout, token_ms)
    for node in list(stalls.cluster.nodes.values())[:3]:
        for seconds in LENGTHS:
            stalls.stall(node, fault, seconds)
            stalls.settle()
            assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], []), f"{node.name}, {seconds} s"
    assert set(stalls.list_hold_ends()) == {"returned"}


@pytest.mark.parametrize(
    "base",
    [DEPENDENT, replace(APART, constraints=DEPENDENT.constraints[len(NOTIFIED.constraints) :])],
    ids=["primary", "plain"],
)
def test_a_slow_stop_of_the_moved_address_restarts_no_dependent(base):
    stalls = start(base)
    home = move_free_address_to_primary(stalls)
    home.machine.takes["vip", "stop"] = 4.0
    stalls.stall(home, "cut", 2.0)
    stalls.settle()
    assert "stop vip" in stalls.actions
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], [])


@pytest.mark.parametrize("scope", ["node", "resources"])
def test_a_stall_during_maintenance_restarts_no_dependent(scope):
    stalls = start(DEPENDENT)
    cluster, home = stalls.cluster, stalls.find_holder("b")
    if scope == "node":
        attributes = f'<instance_attributes id="rest">{pairs("rest", maintenance="true")}</instance_attributes>'
        cluster.configure(1, "nodes", f'<nodes><node id="{home.id}" uname="{home.name}">{attributes}</node></nodes>')
    for tag, id in [("primitive", "b"), ("clone", "database")] if scope == "resources" else []:
        meta = f'<meta_attributes id="{id}-rest">{pairs(id, maintenance="true")}</meta_attributes>'
        cluster.configure(1, "resources", f'<resources><{tag} id="{id}">{meta}</{tag}></resources>')
    stalls.net.run(5.0)
    for fault in FAULTS:
        stalls.stall(home, fault, 3.0)
        stalls.net.run(8.0)
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], [])


@pytest.mark.parametrize("fault", FAULTS)
def test_a_free_address_moves_during_the_hold_and_a_tied_one_resumes_on_return(fault):
    stalls = start()
    home = move_free_address_to_primary(stalls)
    stalls.stall(home, fault, 3.0)
    assert any(node.machine.filter.speaks("vip") for node in stalls.cluster.nodes.values() if node is not home)
    assert not home.machine.filter.speaks("b")
    assert stalls.measure(lambda: home.machine.filter.speaks("b")) < 1.0
    stalls.settle()
    assert (list_stateful_actions(stalls), stalls.count(EventId.LEASE_RESUMED)) == ([], 1)


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(("fault", "pause"), [("freeze", 0.0), ("cut", 0.0), ("cut", 0.6)])
def test_a_tied_address_resumes_while_the_cib_managers_are_busy(fault, pause, role):
    stalls = start(COLD)
    cluster, home = stalls.cluster, choose(stalls, role)
    cluster.judge.touch(*cluster.nodes)
    location = f'<constraints><rsc_location id="l" rsc="b" node="{home.name}" score="INFINITY"/></constraints>'
    cluster.configure(home.id, "constraints", location)
    stalls.settle()
    stalls.stall(home, fault, 2.0)
    for node in cluster.nodes.values():
        node.processes["cib"].freeze(2.0)
        if node is not home:
            node.processes["crmd"].freeze(pause)
    assert stalls.measure(lambda: home.machine.filter.speaks("b")) < pause + 0.5


def test_the_dc_clears_an_address_while_another_node_is_lost():
    stalls = start(layout=Layout(5), dropout_tolerance="60s")
    home = stalls.find_holder("b")
    other = next(node for node in stalls.cluster.nodes.values() if node is not home)
    stalls.isolate(home, other)
    stalls.net.run(2.0)
    stalls.isolate(other)
    assert stalls.measure(lambda: home.machine.filter.speaks("b")) < 2.0
    assert list_stateful_actions(stalls) == []


def test_a_monitor_of_a_blocked_address_causes_no_restart():
    often = DATABASE.resources.replace(
        'id="b-monitor" name="monitor" interval="10s"', 'id="b-monitor" name="monitor" interval="20ms"'
    )
    stalls = start(replace(DATABASE, resources=often))
    home = stalls.find_holder("b")
    home.machine.takes["b", "monitor"] = 0.005
    home.processes["crmd"].leases.delay = 0.2  # the monitor notices the exclusion before the controller does
    for fault in FAULTS:
        stalls.stall(home, fault, 2.0)
        stalls.settle()
    assert list_stateful_actions(stalls) == []


@pytest.mark.parametrize(
    ("target", "replacement"),
    [
        ("hashell.stack.crmd.failover.clearance.Clearance._list_not_starting", lambda *_: []),
        ("hashell.stack.crmd.failover.clearance.Clearance._reply", lambda *_: None),
        ("hashell.stack.crmd.join.dc_side.RESUMES", "unknown"),
        ("tests.simulation.daemons.membership.RingProcess.resume_virtual_ips", lambda *_: None),
    ],
    ids=["refused", "no answer", "older DC", "unblocking fails"],
)
def test_an_address_that_does_not_resume_is_restarted(monkeypatch, target, replacement):
    monkeypatch.setattr(target, replacement)
    stalls = start()
    home = stalls.find_holder("b")
    stalls.stall(home, "cut", 2.0)
    assert stalls.measure(lambda: home.machine.filter.speaks("b")) < 11.0
    assert list_stateful_actions(stalls) == ["stop b", "start b"]


@pytest.mark.parametrize("fault", FAULTS)
def test_a_stall_of_a_connection_host_gets_no_node_fenced(fault):
    stalls = start(COLD, WITH_REMOTE)
    remote = stalls.cluster.remote
    for seconds in LENGTHS:
        stalls.stall(remote.sockets[0].node, fault, seconds)
        stalls.settle()
    assert not stalls.count(EventId.FENCING_REQUESTED)
    assert not {"stop a", "stop b"} & set(stalls.actions)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_dampened_attribute_is_back_before_the_scheduler_runs(fault):
    stalls = start(COLD)
    cluster = stalls.cluster
    for node in cluster.nodes.values():
        manager = node.processes["attrd"]
        request = attrd_messages.request("update", "ping", attr_name="pingd", attr_value="1", attr_dampening="5")
        manager.perform(manager.core.client_request("ping", 0, request, manager.now()))
    stalls.settle()
    rule = '<rule id="r" score="-INFINITY"><expression id="e" attribute="pingd" operation="not_defined"/></rule>'
    cluster.configure(
        1, "constraints", f'<constraints><rsc_location id="l" rsc="a">{rule}</rsc_location></constraints>'
    )
    stalls.settle()
    for node in cluster.nodes.values():
        stalls.stall(node, fault, 2.0)
        stalls.settle()
    assert list_stateful_actions(stalls) == []


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(
    ("reports_state", "least", "most"), [(True, 0.0, 1.0), (False, TOLERANCE - 0.2, TOLERANCE + 0.2)]
)
def test_a_power_loss_is_fenced_at_once_only_if_the_device_reports_it(role, reports_state, least, most):
    stalls = start()
    stalls.cluster.power.reports_state = reports_state
    stalls.power_off(choose(stalls, role))
    assert least < stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < most
    stalls.settle()
    assert stalls.list_hold_ends() == ["powered-off" if reports_state else "expired"]


def test_a_node_that_loses_power_during_the_hold_is_fenced_early():
    stalls = start()
    home = stalls.find_holder("b")
    stalls.isolate(home)
    stalls.net.run(2.0)
    stalls.power_off(home)
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < 1.2


def test_the_hold_asks_again_after_errors_of_the_device():
    stalls = start()
    stalls.cluster.power.reports_state = False
    stalls.power_off(stalls.find_holder("b"))
    stalls.net.run(2.0)
    stalls.cluster.power.reports_state = True
    stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED))
    assert stalls.list_hold_ends() == ["powered-off"]


def test_a_wrong_report_of_off_is_not_taken_for_fencing():
    stalls = start()
    stalls.cluster.power.reports_off, stalls.cluster.power.delay = True, 3.0
    home = stalls.find_holder("b")
    stalls.isolate(home)
    stalls.measure(lambda: stalls.list_reset_nodes())
    assert list_stateful_actions(stalls) == []


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(("fault", "seconds"), [("freeze", 6.8), ("cut", 7.0), ("freeze", 8.5)])
def test_a_node_that_returns_while_the_device_acts_is_fenced_once(fault, seconds, role):
    stalls = start()
    stalls.cluster.power.delay = 3.0
    node = choose(stalls, role)
    stalls.stall(node, fault, seconds)
    stalls.net.run(15.0)
    assert stalls.cluster.judge.fencings == {node.name: 1}
    stalls.settle()


def test_the_result_for_a_former_dc_does_not_confirm_a_later_request():
    stalls = start(COLD)
    cluster, victim = stalls.cluster, stalls.find_dc()
    cluster.judge.touch(*cluster.nodes)
    cluster.power.delay, cluster.power.untold, cluster.power.boot_time = 3.0, [], (2.0, 2.0)
    stalls.stall(victim, "freeze", 6.8)
    stalls.net.run(25.0)
    cluster.power.delay = 10.0
    location = '<constraints><rsc_location id="l" rsc="a" node="{}" score="{}"/></constraints>'
    cluster.configure(victim.id, "constraints", location.format(victim.name, "INFINITY"))
    stalls.net.run(5.0)
    victim.machine.broken["a", "stop"] = 1
    cluster.configure(victim.id, "constraints", location.format(victim.name, "-INFINITY"))
    stalls.net.run(3.0)
    cluster.power.release_results()
    stalls.net.run(3.0)
    assert cluster.holders("a") == [victim.name]


@pytest.mark.parametrize("fault", FAULTS)
def test_a_node_that_keeps_stalling_is_fenced(fault):
    stalls = start()
    home = stalls.find_holder("b")
    for _ in range(2):
        stalls.stall(home, fault, 2.5)
        stalls.net.run(2.0)
    assert not stalls.count(EventId.FENCING_REQUESTED)
    stalls.stall(home, fault, 2.5)
    stalls.settle()
    assert stalls.list_reset_nodes() == [home.id]


@pytest.mark.parametrize("fault", FAULTS)
def test_each_node_has_its_own_tolerance(fault):
    stalls = start()
    for node in stalls.cluster.nodes.values():
        stalls.stall(node, fault, 4.0)
        stalls.net.run(2.5)
    stalls.settle()
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], [])


def test_a_new_dc_continues_the_hold():
    stalls = start(layout=Layout(5))
    dc = stalls.find_dc()
    other = next(node for node in stalls.cluster.nodes.values() if node is not dc)
    stalls.isolate(other)
    stalls.net.run(3.0)
    stalls.isolate(other, dc)
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) == pytest.approx(TOLERANCE - 3.0, abs=0.3)
    stalls.net.heal()
    stalls.settle()
    assert stalls.list_reset_nodes() == [other.id]


@pytest.mark.parametrize(
    ("layout", "token_ms", "options"),
    [
        (PAIR, 1000, {}),
        (THREE, 3000, {}),
        (THREE, 300, {"dropout_tolerance": "0"}),
        (THREE, 300, {"no_quorum_policy": "ignore"}),
    ],
    ids=["two nodes", "long token", "disabled", "quorum ignored"],
)
def test_fencing_is_not_held(layout, token_ms, options):
    stalls = start(COLD, layout, token_ms, **options)
    stalls.cluster.power.reports_state = False
    stalls.power_off(stalls.find_holder("a"))
    stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED))
    assert not stalls.count(EventId.FENCING_HELD)


def test_fencing_is_not_held_with_dlm():
    stalls = start(replace(COLD, resources=COLD.resources.replace('type="Dummy"', 'type="controld"')))
    stalls.isolate(stalls.find_holder("a"))
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < 1.0


def hold(site=APART, **options):
    """Return a cluster whose DC has a long hold on the node with `b`, and that node."""
    stalls = start(site, dropout_tolerance="60s", **options)
    lost = stalls.find_holder("b")
    stalls.isolate(lost)
    stalls.net.run(3.0)
    assert stalls.count(EventId.FENCING_HELD) == 1
    return stalls, lost


def test_the_hold_is_published_with_its_deadline():
    stalls, lost = hold()
    dc = next(
        core for core in stalls.cluster.controllers(stalls.cluster.up()) if core.ctx.is_dc and core.ctx.have_quorum
    )
    (wait,) = dc.waits()
    assert (wait.reason, wait.expiry, wait.nodes) == (WaitReason.FENCING_HOLD, Expiry.FENCE, (lost.name,))
    assert "b" in wait.resources and "a" not in wait.resources
    assert 2.0 < wait.elapsed <= 3.0 and wait.elapsed + wait.remaining == pytest.approx(60.0)


def test_the_restart_of_an_unrelated_resource_waits_for_the_end_of_the_hold():
    stalls, _ = hold()
    stalls.find_holder("a").machine.ends("a")
    stalls.net.run(12.0)
    assert list_stateful_actions(stalls) == ["stop a"]
    stalls.net.heal()
    stalls.settle()
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == (["stop a", "start a"], [])


def test_a_resource_that_was_stopped_before_the_loss_waits_for_fencing():
    stalls = start(APART, dropout_tolerance="60s")
    role = '<resources><primitive id="a"><meta_attributes id="m">{}</meta_attributes></primitive></resources>'
    stalls.cluster.judge.touch(*stalls.net.members)
    stalls.cluster.configure(1, "resources", role.format(pairs("m", target_role="Stopped")))
    stalls.net.run(2.0)
    lost = stalls.find_holder("b")
    stalls.isolate(lost)
    stalls.net.run(2.0)
    stalls.cluster.configure(lost.id % 3 + 1, "resources", role.format(pairs("m", target_role="Started")))
    stalls.net.run(5.0)
    assert not stalls.cluster.holders("a")


def test_a_demotion_during_the_hold_gets_all_its_notifications():
    stalls = start(NOTIFIED)
    cluster, primary = stalls.cluster, stalls.find_holder("b")
    lost = next(node for node in cluster.nodes.values() if node is not primary)
    cluster.judge.touch(*cluster.nodes)
    ban = f'<constraints><rsc_location id="ban" rsc="database" node="{lost.name}" score="-INFINITY"/></constraints>'
    cluster.configure(primary.id, "constraints", ban)
    stalls.net.run(8.0)
    stalls.actions.clear()
    stalls.isolate(lost)
    stalls.net.run(1.0)
    meta = f'<meta_attributes id="database-meta">{pairs("role", target_role="Unpromoted")}</meta_attributes>'
    cluster.configure(primary.id, "resources", f'<resources><clone id="database">{meta}</clone></resources>')
    stalls.net.run(3.0)
    replicas = [action.split()[0] for action in stalls.actions if action.endswith("replica")]
    assert replicas == ["notify", "notify", "demote", "notify", "notify"]


def test_a_slow_action_does_not_prolong_the_hold():
    stalls = start(COLD)
    lost = stalls.find_holder("vip")
    for node in stalls.cluster.nodes.values():
        node.machine.takes["web", "start"] = 15.0
    stalls.isolate(lost)
    stalls.net.run(2.0)
    stalls.cluster.change(lost.id % 3 + 1)
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < TOLERANCE - 1.7


def test_a_request_by_an_operator_ends_the_hold():
    stalls, lost = hold()
    stalls.cluster.fence(lost, stalls.find_holder("a"))
    assert stalls.measure(lambda: lost.name not in stalls.cluster.holders("b") and stalls.cluster.holders("b")) < 3.0
    assert stalls.list_hold_ends() == ["requested"]


def test_disabling_the_tolerance_ends_the_hold():
    stalls, _ = hold()
    stalls.cluster.configure(stalls.find_holder("a").id, "crm_config", pairs("options", dropout_tolerance="0"), 0)
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < 1.0


def test_a_revoked_ticket_ends_the_hold():
    stalls = start(APART, dropout_tolerance="60s")
    cluster = stalls.cluster
    ticket = '<status><tickets><ticket_state id="t" granted="{}"/></tickets></status>'
    cluster.configure(1, "status", ticket.format("true"))
    stalls.net.run(1.0)
    cluster.configure(1, "constraints", '<constraints><rsc_ticket id="b-t" rsc="b" ticket="t"/></constraints>')
    stalls.net.run(2.0)
    stalls.isolate(stalls.find_holder("b"))
    stalls.net.run(3.0)
    cluster.configure(stalls.find_holder("a").id, "status", ticket.format("false"))
    assert stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED)) < 1.0
    assert stalls.list_hold_ends() == ["ticket"]


def test_the_shutdown_of_another_node_ends_the_hold():
    stalls, lost = hold()
    stalls.cluster.judge.touch(*stalls.net.members)
    other = stalls.find_holder("a")
    other.stop()
    assert stalls.measure(lambda: lost.id in stalls.list_reset_nodes()) < 3.0
    assert stalls.list_hold_ends() == ["shutdown"]


def test_a_lost_node_with_a_failed_stop_gets_no_hold():
    stalls = start(APART, dropout_tolerance="60s")
    cluster, home = stalls.cluster, stalls.find_holder("a")
    cluster.judge.touch(home.id)
    cluster.power.failing = 1.0
    home.machine.broken["a", "stop"] = 1
    cluster.set_standby(home, True)
    stalls.measure(lambda: stalls.count(EventId.FENCING_REQUESTED))
    stalls.isolate(home)
    cluster.power.failing = 0.0
    assert stalls.measure(lambda: home.id in stalls.list_reset_nodes()) < 10.0
    assert not stalls.count(EventId.FENCING_HELD)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_short_stall_triggers_no_watchdog(fault):
    stalls = Stalls(WatchdogScenario(0), 300)
    for seconds in LENGTHS:
        stalls.stall(stalls.find_holder("b"), fault, seconds)
        stalls.settle()
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], [])


def test_the_hold_does_not_delay_watchdog_fencing():
    def measure_recovery(tolerance):
        stalls = Stalls(WatchdogScenario(0), 300)
        stalls.cluster.set_option(1, "dropout-tolerance", tolerance)
        stalls.settle()
        lost = stalls.find_holder("a")
        stalls.isolate(lost)
        return stalls.measure(lambda: set(stalls.cluster.holders("a")) - {lost.name})

    assert measure_recovery("6s") == pytest.approx(measure_recovery("0"), abs=0.2)
