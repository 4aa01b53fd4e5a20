"""Resources fail over as soon as their lost node is blocked, before fencing ends, and never run twice."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model.operation import Operation
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import AskCib
from tests.simulation.policy import decide
from tests.stack.crmd.failover.slow_fencing import (
    DEFAULTS,
    OPTIONS,
    PREFERENCE,
    SlowDevice,
    lost,
    slow_to_put_down,
    with_option,
)


def test_covered_resources_start_while_fencing_is_pending() -> None:
    world = lost()
    assert world.holders("ip") == world.holders("web") and not world.holders("disk")
    world.answer()
    world.run_until(lambda: bool(world.holders("disk")), 5)


def test_resources_wait_for_fencing_if_the_node_is_not_known_to_be_blocked() -> None:
    world = SlowDevice()
    world.crash(2)
    world.run(5)
    assert not world.holders("ip") and len(world.asked) == 1
    assert b"requires" not in etree.tostring(world.questions[-1])


def test_late_report_of_a_blocked_node_triggers_failover_at_once() -> None:
    world = SlowDevice()
    world.crash(2)
    world.run(5)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)


def test_recovery_after_failover_does_not_wait_for_fencing() -> None:
    """Otherwise a resource that fails after failover would stay down until fencing ends."""
    world = lost()
    (host,) = world.holders("web")
    world.hosts[host].resource_dies("web")
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.answer()
    world.run_until(lambda: bool(world.holders("disk")), 5)
    assert world.operations("ip").count("ip_start_0") == 1


def test_resource_that_requires_only_quorum_recovers_without_waiting_for_fencing() -> None:
    """Clusters without leases set this on individual resources."""
    world = SlowDevice()
    loose = DEFAULTS.replace("</meta", '<nvpair id="d2" name="requires" value="quorum"/></meta')
    world.configure("rsc_defaults", loose)
    world.run_until(world.settled, 60)
    world.crash(2)
    world.run_until(lambda: bool(world.holders("ip")), 5)
    assert not world.holders("web")
    world.configure("rsc_defaults", loose.replace('value="1"', 'value="2"'))
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.answer()
    world.run(10)
    assert world.holders("web") == world.holders("ip") and world.operations("ip").count("ip_start_0") == 1


def test_a_device_that_fails_at_once_stops_nothing() -> None:
    world = SlowDevice()
    world.fence = lambda by, target, action, done: world.at(0.001, lambda: done(False))  # type: ignore[method-assign]
    world.crash(2)
    world.tell(2)
    world.run(300)
    assert world.holders("web") == world.holders("ip") and len(world.holders("ip")) == 1
    assert world.operations("ip").count("ip_start_0") == 1 and "ip_stop_0" not in world.operations("ip")
    assert not world.holders("disk")


def test_failed_over_resource_keeps_its_stickiness() -> None:
    """A device may be broken for days, and a move ends when its constraint is removed."""
    world = lost()
    (host,) = world.holders("web")
    (other,) = {1, 3} - {host}
    world.configure("rsc_defaults", DEFAULTS.replace('value="1"', 'value="100"'))
    for score, place in (("50", host), ("INFINITY", other), ("0", other)):
        world.configure("constraints", PREFERENCE.replace("n2", f"n{other}").replace('"100"', f'"{score}"'))
        world.run(5)
        assert world.holders("web") == world.holders("ip") == [place], score


def test_new_dc_unaware_of_the_block_leaves_the_resource_running() -> None:
    world = lost(5)
    host = world.holders("web")
    world.crash(next(n for n in world.up() if world.name(n) == world.dc()))
    world.tell()
    world.run(30)
    assert world.holders("web") == host and world.dc() not in (None, "n1")
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize(("name", "value"), [("fencing-lease", "no"), ("no-quorum-policy", "freeze")])
def test_disabling_leases_leaves_failed_over_resources_running(name: str, value: str) -> None:
    """The options affect only future early starts."""
    world = lost()
    host = world.holders("web")
    world.configure("crm_config", with_option(name, value))
    world.run(5)
    assert world.holders("web") == world.holders("ip") == host
    world.answer()
    world.run(10)
    assert world.holders("web") == host
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


def test_resource_known_from_a_probe_on_the_lost_node_is_not_restarted_after_failover() -> None:
    """The node's controller had restarted and found the site running."""
    world = SlowDevice()
    world.crash(2, machine=False)
    world.start(2)
    world.run_until(world.settled, 60)
    world.run(1)
    assert "web_monitor_0" in world.hosts[2].operations and "web_start_0" not in world.hosts[2].operations
    world.crash(2)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.configure("crm_config", with_option("fencing-lease", "no"))
    world.run(5)
    world.answer()
    world.run(10)
    assert world.holders("web") == world.holders("ip")
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize(
    "addition",
    [
        '<meta_attributes id="x"><nvpair id="x1" name="fencing-lease" value="no"/></meta_attributes>',
        '<meta_attributes id="x"><nvpair id="x1" name="requires" value="fencing"/></meta_attributes>',
        '<primitive id="store" class="ocf" provider="heartbeat" type="Filesystem"/>',
    ],
)
def test_resource_that_is_no_longer_covered_keeps_running(addition: str) -> None:
    world = lost()
    host = world.holders("web")
    world.configure("resources", f'<resources><group id="site">{addition}</group></resources>')
    world.run(5)
    world.answer()
    world.run(10)
    assert world.holders("web") == host
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize("options", [OPTIONS.replace("true", "false"), with_option("fencing-lease", "no")])
def test_node_that_returns_after_leases_are_disabled_stops_failed_over_resources(options: str) -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    (host,) = set(world.holders("web")) - {2}
    world.configure("crm_config", options)
    world.run(1)
    world.thaw()
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host]
    assert "ip_stop_0" not in world.hosts[host].operations and "web_stop_0" not in world.hosts[host].operations


def test_returning_node_stops_resources_that_became_covered_meanwhile() -> None:
    """Its own CIB still says that the resource waits for fencing."""
    meta = """<resources><group id="site"><meta_attributes id="s"><nvpair id="s1" name="fencing-lease" value="{}"/>
      </meta_attributes></group></resources>"""
    world = SlowDevice()
    world.configure("resources", meta.format("no"))
    world.run(5)
    its_own = deepcopy(world.cib)
    world.freeze(2)
    world.tell(2)
    world.run(2)
    assert world.holders("web") == [2]
    world.configure("resources", meta.format("yes"))
    world.run_until(lambda: len(world.holders("web")) == 2, 5)
    (host,) = set(world.holders("web")) - {2}
    apply = world._apply

    def at_first_from_its_own(node_id: int, asked: AskCib, text: bytes | None) -> None:
        newest = world.cib
        if (node_id, asked.op, asked.section) == (2, "cib_query", None):
            world._apply, world.cib = apply, its_own  # type: ignore[method-assign]
        apply(node_id, asked, text)
        if world.cib is its_own:
            world.cib = newest

    world.thaw()
    world.at(0.0016, lambda: world.tell(mute=2))
    world._apply = at_first_from_its_own  # type: ignore[method-assign]
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host]
    assert not {"ip_stop_0", "web_stop_0"} & {*world.hosts[host].operations}


def test_restarted_controller_leaves_the_failed_over_resource_running() -> None:
    world = lost()
    host = world.holders("web")
    world.crash(1, machine=False)
    world.start(1)
    world.tell(2)
    world.run(30)
    assert world.holders("web") == host and "ip_stop_0" not in world.operations("ip")


def test_node_that_returns_unfenced_stops_failed_over_resources() -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    host = next(n for n in world.holders("web") if n != 2)
    world.run(1)
    before = world.operations("ip")
    world.thaw()
    world.run(5)
    world.tell()  # no address is blocked any more
    world.run(25)
    assert world.holders("web") == world.holders("ip") == [host]
    assert world.holders("disk") == [2] and world.operations("disk").count("disk_start_0") == 1  # it waited
    assert world.holders("door") == [2] and world.operations("door").count("door_start_0") == 1  # it resumed
    assert "ip_stop_0" not in before and world.operations("ip").count("ip_stop_0") == 1


def test_address_in_another_namespace_is_not_blocked_and_keeps_running() -> None:
    world = SlowDevice()
    world.hosts[2].core.lease_recovery.lrm.state.resources["door"].parameters = {"network_namespace": "far"}
    world.freeze(2)
    world.tell(2)
    world.run(2)
    world.thaw()
    world.run(30)
    assert world.holders("door") == [2] and world.operations("door").count("door_start_0") == 1


def test_cluster_continues_while_a_returned_node_is_still_stopping() -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    host = next(n for n in world.holders("web") if n != 2)
    world.run(1)
    complete = world.frozen._complete

    def slowly(op: Operation) -> None:
        world.at(90 if op.key == "web_stop_0" else 0, lambda: complete(op))

    world.frozen._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(5)
    world.hosts[host].resource_dies("web")
    world.run_until(lambda: host in world.holders("web"), 2)
    assert world.holders("web") == sorted([2, host]) and world.holders("disk") == [2]
    world.run(100)
    assert world.settled() and world.holders("web") == world.holders("ip") == [host]
    assert world.holders("disk") == [2] and world.operations("disk").count("disk_start_0") == 1


def test_slow_stop_on_the_returned_node_does_not_disturb_the_new_host() -> None:
    """The monitor of a blocked address reports it as not running, so the other nodes consider it stopped."""
    world = SlowDevice()
    watched = '<primitive id="ip"><operations><op id="w" name="monitor" interval="10s"/></operations></primitive>'
    world.configure("resources", f'<resources><group id="site">{watched}</group></resources>')
    world.run_until(lambda: world.settled() and "ip_monitor_10000" in world.hosts[2].operations, 60)
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    (host,) = set(world.holders("web")) - {2}
    world.run(1)
    complete = world.frozen._complete

    def slowly(op: Operation) -> None:
        world.at(10 if op.key == "web_stop_0" else 0, lambda: complete(op))

    world.frozen._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(5)
    world.frozen.resource_dies("ip")
    world.run(30)
    assert world.settled() and world.holders("web") == world.holders("ip") == [host]
    assert {"ip_stop_0", "web_stop_0"}.isdisjoint(world.hosts[host].operations)


def test_node_that_shuts_down_first_stops_its_failed_over_resources() -> None:
    """The DC believes that nothing runs there, and lets the node leave at once."""
    world = SlowDevice()
    world.configure("constraints", PREFERENCE.replace('rsc="data" node="n2"', 'rsc="data" node="n1"'))
    world.run_until(lambda: world.settled() and world.holders("disk") == [1], 60)
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    world.run(1)
    host = world.frozen
    complete = host._complete

    def slowly(op: Operation) -> None:
        world.at(5 if op.action == "stop" else 0, lambda: complete(op))

    host._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(2)
    host.do(lambda core: core.shutdown(world.now))
    for _ in range(600):
        world.run(0.1)
        world.reap()
    assert host.exit_code == 0 and not world.machines[2].active


def back_with_a_new_controller() -> tuple[SlowDevice, int]:
    """Return a cluster where n2 is blocked but still runs the site, and the node that took it over."""
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    world.run(1)
    (host,) = set(world.holders("web")) - {2}
    world.start(2)
    world.tell(mute=2)
    return world, host


def test_controller_restarted_during_the_absence_stops_the_blocked_resources_it_finds() -> None:
    """A blocked address must not count as healthy, nor a resource as active twice."""
    world, host = back_with_a_new_controller()
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host] and world.holders("disk") == world.holders("door") == [
        2
    ]
    restarted = [
        key for id in ("ip", "web") for key in world.hosts[host].operations if key in (f"{id}_stop_0", f"{id}_start_0")
    ]
    assert restarted == ["ip_start_0", "web_start_0"], "on the node that took over"
    assert [world.hosts[2].operations.count(f"{id}_stop_0") for id in ("ip", "web", "door", "disk")] == [1, 1, 1, 0]


def test_resource_is_stopped_although_the_address_probe_ended_the_block() -> None:
    world, host = back_with_a_new_controller()
    world.run_until(lambda: "ip_monitor_0" in world.hosts[2].operations, 30)
    world.tell()
    world.run(30)
    assert world.holders("web") == [host] and "web_stop_0" not in world.hosts[host].operations


def test_a_node_that_joins_during_a_stop_is_not_told_that_its_monitor_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 30.0)
    world.configure("constraints", PREFERENCE.replace('rsc="site" node="n2"', 'rsc="site" node="n3"'))
    world.run_until(lambda: "web_stop_0" in world.hosts[2].operations, 20)
    monkeypatch.undo()
    before = world.hosts[2].operations.count("web_monitor_10000")
    world.configure("constraints", PREFERENCE)
    world.crash(1, machine=False)
    world.start(1)
    world.run(10)
    assert world.hosts[2].operations.count("web_monitor_10000") == before, "it would run when the stop has ended"
    world.run(40)
    assert world.holders("web") == [2] and world.settled()
    assert "fail-count" not in etree.tostring(world.questions[-1], encoding="unicode")


def test_resource_started_after_the_return_is_not_stopped_again() -> None:
    """One address may stay blocked for long, and every membership change reports that again."""
    world = SlowDevice()
    world.freeze(2)
    world.thaw()
    world.run(30)
    before = world.operations("ip")
    world.tell(mute=2)
    world.run(30)
    assert world.operations("ip") == before and len(world.holders("ip")) == 1


def test_node_that_returns_at_once_restarts_its_blocked_address() -> None:
    """No other node had time to take over, so the resources must be restarted."""
    world = SlowDevice()
    world.freeze(2)
    world.thaw()
    world.run(30)
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")
    assert world.operations("ip").count("ip_stop_0") == 1 and world.holders("disk") == [2]


def test_node_that_leaves_in_two_steps_is_not_treated_as_pending() -> None:
    """Otherwise the scheduler would expect it to join, and resources ordered after a clone would wait."""
    world = SlowDevice()
    world.crash(3, machine=False)
    world.hosts[1].core.ctx.peers.get("n3").expected = "down"  # type: ignore[union-attr]
    world.run(10)
    before = len(world.questions)
    world.reap()
    world._views()
    world.run(10)
    assert len(world.questions) > before
    state = next(state for state in world.questions[-1].iter("node_state") if state.get("uname") == "n3")
    assert state.get("in_ccm") == "0"


def test_failover_waits_for_fencing_while_a_foreign_controller_could_become_dc() -> None:
    """That DC would see the resource as active twice and restart it."""
    world = SlowDevice()
    world.become_stranger(3)
    world.run_until(world.settled, 60)
    world.crash(2)
    world.tell(2)
    world.run(10)
    assert len(world.asked) == 1 and not world.holders("ip")
    world.answer()
    world.run_until(lambda: bool(world.holders("web")), 5)
    assert world.operations("ip").count("ip_start_0") == 1


def test_foreign_controller_that_joins_later_sees_the_resource_active_once() -> None:
    world = lost(5)
    (host,) = world.holders("web")
    world.become_stranger(next(n for n in world.up() if n != host and world.name(n) != world.dc()))
    world.run(30)
    left = world.cib.iterfind("status/node_state[@id='2']/lrm/lrm_resources/lrm_resource")
    assert {"ip", "web"}.isdisjoint(each.get("id") for each in left)
    assert world.holders("web") == [host] and "ip_stop_0" not in world.operations("ip")
    ordered = {each.get("operation_key") for each in decide(world.cib, 1).iter("rsc_op")}
    assert "disk_start_0" in ordered and ordered.isdisjoint({"ip_start_0", "ip_stop_0", "web_start_0", "web_stop_0"})


@pytest.mark.parametrize(
    ("name", "value", "usual"), [("is-managed", "false", "true"), ("maintenance", "true", "false")]
)
def test_only_the_host_of_an_unmanaged_service_suspends_its_lease(name: str, value: str, usual: str) -> None:
    """The cluster would not start it again."""
    world = SlowDevice()
    assert [world.hosts[n].wants_lease for n in world.up()] == [True] * 3
    for text, leased in ((value, False), (usual, True)):
        meta = f'<meta_attributes id="x"><nvpair id="x1" name="{name}" value="{text}"/></meta_attributes>'
        world.configure("resources", f'<resources><group id="site">{meta}</group></resources>')
        world.run(1)
        assert [world.hosts[n].wants_lease for n in world.up()] == [True, leased, True]


def test_resource_stopped_by_a_blocked_member_is_restarted() -> None:
    """The ring may report a node's exclusion long after it has rejoined."""
    world = SlowDevice()
    world.tell(mute=2)
    world.run_until(lambda: not world.holders("ip"), 5)
    world.run(10)
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")


@pytest.mark.parametrize("cleaned_up", [False, True])
def test_member_starts_nothing_on_an_address_that_it_is_still_stopping(
    monkeypatch: pytest.MonkeyPatch, cleaned_up: bool
) -> None:
    """The DC knows that the server is down, or probes it, and considers the address healthy."""
    world = slow_to_put_down(monkeypatch)
    if cleaned_up:
        world.clean_up(2, "web")
    world.run(20)
    assert world.holders("ip") == [2] and not world.holders("web")
    world.run(11)
    world.tell()  # no address is blocked any more
    world.run(9)
    assert world.settled() and len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")
    assert not list(world.cib.iterfind(".//nvpair[@name='fail-count-web#start_0']"))


def test_other_resources_do_not_wait_for_a_members_local_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each transition contains the refused start, and the next one follows a second later."""
    world = slow_to_put_down(monkeypatch)
    world.run(2)
    members = "".join(f'<primitive id="p{n}" class="ocf" provider="heartbeat" type="Dummy"/>' for n in range(6))
    world.configure("resources", f'<resources><group id="other">{members}</group></resources>')
    world.run_until(lambda: bool(world.holders("p5")), 1)


def test_node_loss_does_not_wait_for_the_retry_of_a_refused_start(monkeypatch: pytest.MonkeyPatch) -> None:
    world = slow_to_put_down(monkeypatch)
    world.run(2)
    monkeypatch.setattr(world, "operation_time", lambda: 0.2)
    service = '<primitive id="p" class="ocf" provider="heartbeat" type="Dummy"/>'
    world.configure("resources", f"<resources>{service}</resources>")
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="p" node="n1" score="9"/></constraints>')
    world.run_until(lambda: "p_start_0" in world.hosts[1].operations, 5)
    world.run(0.05)
    world.crash(3)
    world.run_until(lambda: bool(world.asked), 0.5)


def test_address_that_was_starting_before_an_absence_is_restarted(monkeypatch: pytest.MonkeyPatch) -> None:
    """The address existed before the node was excluded, so it is blocked although the start succeeds."""
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 0.5)
    world.configure("constraints", PREFERENCE.replace("n2", "n3"))
    world.run_until(lambda: any(key.startswith("ip_start") for key in world.hosts[3].operations), 20)
    world.tell(mute=3)
    world.run(30)
    begun = [key for key in world.hosts[3].operations if key.startswith(("ip_start", "ip_stop"))]
    assert begun == ["ip_start_0", "ip_stop_0", "ip_start_0"]
    assert world.holders("web") == world.holders("ip") == [3]


def test_start_repeated_during_the_local_stop_does_not_block_a_join(monkeypatch: pytest.MonkeyPatch) -> None:
    """A new DC repeats pending starts. A node that waited for them would never confirm its join."""
    world = SlowDevice(5)
    monkeypatch.setattr(world, "operation_time", lambda: 2.0)
    world.configure("constraints", PREFERENCE.replace("n2", "n3"))
    world.run_until(lambda: "ip_start_0" in world.hosts[3].operations, 20)
    world.crash(1)
    world.run_until(lambda: world.dc() == "n2" and world.hosts[3].core.state is State.NDC, 1)
    world.tell(mute=3)
    world.run(0.2)
    world.answer()
    world.run_until(lambda: world.settled() and world.holders("web") == [3], 30)
    begun = [key for key in world.hosts[3].operations if key.startswith(("ip_start", "ip_stop"))]
    assert begun == ["ip_start_0", "ip_stop_0", "ip_start_0"]
    world.crash(2)
    world.run(1)
    world.answer()
    world.run_until(world.settled, 30)
    assert world.dc() == "n3" and world.holders("web") == world.holders("ip") == [3]


def test_cleanup_does_not_hide_a_blocked_address(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its history is gone, and the DC finds it running."""
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 2.0)
    world.tell(mute=2)
    world.run_until(lambda: "web_stop_0" in world.hosts[2].operations, 5)
    world.clean_up(2, "ip")
    world.run(20)
    assert "ip_stop_0" in world.hosts[2].operations
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")


def test_second_absence_during_a_stop_blocks_newly_started_addresses(monkeypatch: pytest.MonkeyPatch) -> None:
    """An address started between the two absences is blocked like the others."""
    world = SlowDevice()
    address = '<primitive id="new" class="ocf" provider="heartbeat" type="IPaddr2"/>'
    world.configure("resources", f"<resources>{address}</resources>")
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="new" node="n2" score="9"/></constraints>')
    world.run_until(lambda: world.settled() and world.holders("new") == [2], 60)
    host = world.hosts[2]
    complete = host._complete
    monkeypatch.setattr(host, "_complete", lambda op: world.at(30 * (op.key == "web_stop_0"), lambda: complete(op)))
    world.tell(mute=2)
    world.run_until(lambda: host.operations.count("new_start_0") == 2, 20)
    world.run(1)
    assert "web_stop_0" in host.operations and "ip_stop_0" not in host.operations
    world.tell()
    world.tell(mute=2)
    world.run(60)
    assert [host.operations.count(f"{id}_stop_0") for id in ("new", "ip")] == [2, 1]
    assert world.settled() and world.holders("new") and world.holders("web")
