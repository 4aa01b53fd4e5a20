"""Watchdog self-fencing: the wait, the order to reset, and refusal when the target has no watchdog."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.options.self_fencing import LEFT_RUNNING
from hashell.model.timing.formulas import RingTiming
from hashell.stack.stonithd.configuration import read_configuration
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.self_fencing import MustLeave, SelfFencing, format_timeouts
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.wire.stonithd.messages import FOR_EARLIER_BOOT, RESETS_IN
from tests.stack.stonithd.bus import GOOD, Bus, status
from tests.stack.stonithd.self_fencing import NAMES, OPTIONS, REFUSED, confirm, stop, waited

OPTION = """<cib><configuration><crm_config><cluster_property_set id="o">
<nvpair id="a" name="stonith-watchdog-timeout" value="10s"/><nvpair id="b" name="have-watchdog" value="{}"/>
</cluster_property_set></crm_config><nodes/><resources>{}</resources></configuration><status/></cib>"""


def cluster(*guarded: str) -> Bus:
    """Return a cluster in which the given nodes have a 5 s watchdog."""
    bus = Bus(*NAMES)
    for name, core in bus.cores.items():
        bus.apply(name, core.configure(OPTIONS, bus.now))
        there = name in guarded
        bus.apply(name, core.watchdog(5000 if there else 0, bus.at(), guarded=there))
    bus.run(1)
    return bus


def test_lost_node_counts_as_fenced_after_the_wait() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.kill("n3")
    assert waited(bus) == (14.0, ("0", "0"))
    assert next(iter(bus.cores["n2"].history.ops.values())).delegate == "n3"


def test_lost_node_without_a_watchdog_does_not_count_as_fenced() -> None:
    bus = cluster("n1", "n2")
    bus.kill("n3")
    assert waited(bus)[1] == ("10", "1")


def test_node_that_was_never_seen_does_not_count_as_fenced() -> None:
    bus = cluster("n1", "n2")
    bus.apply("n1", bus.cores["n1"].configure(replace(OPTIONS, nodeids={"n9": "9"}), bus.now))
    assert waited(bus, "n9")[1] == ("10", "1")
    assert any("it is unknown whether a watchdog resets n9" in line for line in bus.log)


@pytest.mark.parametrize(("guarded", "outcome"), [(("n1", "n2", "n3"), ("0", "0")), (("n1", "n2"), ("10", "1"))])
def test_watchdog_state_of_a_lost_node_survives_a_restart_of_all_fencers(
    guarded: tuple[str, ...], outcome: tuple[str, str]
) -> None:
    """This includes a node without a watchdog, which may still be running its services."""
    bus = cluster(*guarded)
    bus.kill("n3")
    for name in ("n1", "n2"):
        bus.restart(name)
        bus.apply(name, bus.cores[name].configure(OPTIONS, bus.now))
    bus.run(1)
    assert waited(bus)[1] == outcome


def test_conflicting_stored_states_resolve_to_no_watchdog() -> None:
    """n2 was absent when n3 lost its watchdog, and n1 has restarted since."""
    bus = cluster("n1", "n2", "n3")
    bus.kill("n3")
    bus.kept["n1"] = {"n3": 0}
    for name in ("n1", "n2"):
        bus.restart(name)
        bus.apply(name, bus.cores[name].configure(OPTIONS, bus.now))
    bus.run(1)
    client = bus.client("n2")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert status(bus.result(client)) == ("10", "1")


def test_member_is_ordered_to_reset_itself() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.behaviour = lambda node, options: None  # it does not live to answer
    client, began = bus.client("n1"), bus.now
    bus.fence(client, "n3", "reboot")
    bus.run(1)
    assert bus.cuts() == ["n3"]
    bus.kill("n3")
    bus.run()
    assert round(bus.now - began, 1) == 14.0 and status(bus.result(client)) == ("0", "0")


def test_fence_device_is_preferred_to_the_watchdog() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.device("n2", "F")
    bus.kill("n3")
    bus.behaviour = lambda node, options: (1, GOOD)
    assert waited(bus)[0] < 3 and bus.cuts() == ["n2"]


def test_target_that_rejoins_without_a_reset_is_ordered_to_reset_and_the_wait_restarts() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.kill("n3")
    client, began = bus.client("n1"), bus.now
    bus.fence(client, "n3", "reboot")
    bus.run(4)
    bus.now = began + 4
    bus.alive.append("n3")
    bus.behaviour = lambda node, options: None
    for name in ("n1", "n2"):
        bus.apply(name, bus.cores[name].members(bus.alive, ["n3"], [], bus.at(), ["n3"]))
    bus.run(1)
    assert bus.cuts() == ["n3"]
    bus.kill("n3")
    bus.run()
    assert round(bus.now - began) == 18, "the time begins anew"
    assert status(bus.result(client)) == ("0", "0")


def test_target_that_refused_does_not_count_as_fenced_when_it_leaves() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.behaviour = lambda node, options: None
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run(1)
    bus.kill("n3")
    bus.alive.append("n3")
    bus.cores["n3"] = Fencer("n3", process=Process("second", respawned=True))
    for name in NAMES:
        bus.apply(name, bus.cores[name].members(NAMES, NAMES if name == "n3" else ["n3"], [], bus.at()))
    bus.run(1.5)
    bus.kill("n3")
    bus.run()
    assert status(bus.result(client)) == ("10", "1")


@pytest.mark.parametrize(
    ("process", "resets", "outcome"),
    [(Process("next"), 1, ("0", "0")), (Process(), 1, ("0", "0")), (Process("next", respawned=True), 2, ("4", "1"))],
    ids=["as it should", "as an older release", "with a fencer that is restarted each time"],
)
def test_target_that_boots_quickly_is_not_reset_repeatedly(
    process: Process, resets: int, outcome: tuple[str, str]
) -> None:
    bus = cluster("n1", "n2", "n3")
    bus.behaviour = lambda node, options: None
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    for _ in range(4):
        bus.run(3)
        bus.kill("n3")
        bus.alive.append("n3")
        fencer = bus.cores["n3"] = Fencer("n3", process=process)
        bus.apply("n3", fencer.configure(OPTIONS, bus.now) + fencer.watchdog(5000, bus.at(), guarded=True))
        for name in NAMES:
            bus.apply(name, bus.cores[name].members(NAMES, NAMES if name == "n3" else ["n3"], [], bus.at()))
    assert (len(bus.cuts()), status(bus.result(client))) == (resets, outcome)


def test_reset_is_reported_as_soon_as_the_rebooted_node_joins() -> None:
    bus = cluster("n1", "n2", "n3")
    bus.behaviour = lambda node, options: None
    client = bus.client("n1")
    bus.fence(client, "n3", "off")
    bus.run(1)
    bus.kill("n3")
    bus.alive.append("n3")
    bus.cores["n3"] = Fencer("n3", process=Process("next"))
    controller = bus.client("n3")
    for name in NAMES:
        bus.apply(name, bus.cores[name].members(NAMES, NAMES if name == "n3" else ["n3"], [], bus.at()))
    bus.run(0.1)
    assert status(bus.result(client)) == ("0", "0")
    assert any(element.get(FOR_EARLIER_BOOT) for event in bus.events[controller] for element in event.iter())


def test_node_without_a_watchdog_must_leave_a_cluster_with_pacemaker_nodes() -> None:
    selves = SelfFencing("n1", {})
    selves.waiting_ms, selves.have_watchdog = 10_000, True
    selves.record_greeting("n2", SelfFencing("n2", {}).greeting())
    assert not selves.must_leave(["n1", "n2"], 0, guarded=False) and not selves.must_leave(["n1"], 100, guarded=False)
    selves.record_greeting("n3", etree.Element("stonith_command", st_op="poke"))
    members = ["n1", "n2", "n3"]
    assert not selves.must_leave(members, 100, guarded=False)
    assert not selves.must_leave(members, 105, guarded=True)
    assert not selves.must_leave(members, 106, guarded=False)
    assert selves.must_leave(members, 116, guarded=False)
    selves.have_watchdog = False
    assert not selves.must_leave(members, 117, guarded=False), "these are older nodes of ours"


def test_core_emits_must_leave_only_with_quorum() -> None:
    bus = cluster("n2", "n3")
    core = bus.cores["n1"]
    bus.apply("n1", core.peer_message("n3", etree.Element("stonith_command", st_op="poke"), bus.at()))
    assert core.watchdog(0, bus.at(), guarded=False) == []
    bus.now += 10
    assert core.watchdog(0, bus.at(), guarded=False) == [MustLeave()]
    core.set_membership(["n1", "n3"], quorate=False)
    assert core.watchdog(0, bus.at(), guarded=False) == [], "a watchdog of our own is armed with the majority only"


@pytest.mark.parametrize(
    ("resource", "only"),
    [
        ("", None),
        (
            '<primitive id="watchdog" class="stonith" type="fence_watchdog"><instance_attributes id="i">'
            '<nvpair id="l" name="pcmk_host_list" value="N1 n2"/></instance_attributes></primitive>',
            frozenset({"n1", "n2"}),
        ),
    ],
)
def test_watchdog_settings_are_read_from_the_cib(resource: str, only: frozenset[str] | None) -> None:
    found = read_configuration(etree.fromstring(OPTION.format("true", resource)), "n1", 0)
    assert (found.waiting_ms, found.have_watchdog, found.self_fencing) == (10_000, True, only)
    assert found.devices == []


def test_late_fencer_learns_the_watchdog_state_of_lost_nodes() -> None:
    """Otherwise a node without a watchdog would count as reset once the other nodes had restarted."""
    early, late, lost = SelfFencing("n1", {}), SelfFencing("n2", {}), SelfFencing("n3", {})
    early.record_greeting("n3", lost.greeting())
    early.record_greeting("n4", etree.Element("stonith_command", st_op="poke"))
    late.waiting_ms, late.have_watchdog = 10_000, True
    assert not late.check_watchdog("n3", member=True)[0], "it is unknown"
    late.record_greeting("n4", etree.Element("stonith_command", st_op="poke"))
    late.record_greeting("n1", early.greeting())
    assert not late.check_watchdog("n3", member=True)[0] and late.check_watchdog("n4", member=True)[0]
    lost.resets_in = 5000
    late.record_greeting("n3", lost.greeting())
    late.record_greeting("n1", early.greeting())
    assert late.check_watchdog("n3", member=True)[0], "its own word counts more"


def test_node_must_leave_if_its_watchdog_outlasts_the_wait_of_pacemaker_nodes() -> None:
    selves = SelfFencing("n1", {})
    selves.waiting_ms, selves.have_watchdog, selves.resets_in = 4000, True, 5000
    selves.record_greeting("n2", etree.Element("stonith_command", st_op="poke"))
    assert not selves.must_leave(["n1", "n2"], 0, guarded=True)
    assert selves.must_leave(["n1", "n2"], 10, guarded=True)
    selves.resets_in = 4000
    assert not selves.must_leave(["n1", "n2"], 11, guarded=True)


SLOW = RingTiming(token=30, consensus=36)


def test_the_wait_includes_the_time_that_the_target_needs_to_notice_the_split():
    bus = cluster(*NAMES)
    bus.cores["n1"].set_timing(SLOW, bus.at())
    bus.kill("n3")
    seconds, outcome = waited(bus)
    assert seconds > 30 + 36 + 4 + 5 and outcome == ("0", "0")


def test_previous_ring_timeouts_apply_until_they_have_expired_on_an_isolated_node():
    fencing, fast = SelfFencing("n1", {}), RingTiming(token=0.3, consensus=0.36)
    fencing.waiting_ms = 10_000
    fencing.set_timing(SLOW, 0)
    for now in (1000, 1060):
        fencing.set_timing(fast, now)
        assert fencing.seconds("n3") > 66
    fencing.set_timing(fast, 1100)
    assert fencing.seconds("n3") < 15


def test_a_target_that_stays_in_the_membership_is_not_reported_as_fenced():
    """Its fencer has died, so it never gets the order, and it keeps feeding its watchdog."""
    bus = cluster(*NAMES)
    bus.cores["n1"].set_membership(NAMES)
    bus.kill("n3")
    assert waited(bus)[1] != ("0", "0")


def test_a_partition_without_quorum_cannot_fence_by_watchdog():
    bus = cluster(*NAMES)
    bus.kill("n2")
    bus.kill("n3")
    bus.cores["n1"].set_membership(["n1"], quorate=False)
    assert waited(bus)[1] != ("0", "0")


@pytest.mark.parametrize(("members", "quorate"), [(NAMES, True), (("n1",), False)])
def test_the_wait_counts_from_the_first_quorate_membership_without_the_target(members, quorate):
    bus = cluster(*NAMES)
    fencer, client = bus.cores["n1"], bus.client("n1")
    fencer.set_membership(members, quorate=quorate)
    bus.kill("n3")
    bus.fence(client, "n3", "reboot")
    bus.run(12)
    excluded = bus.now
    bus.apply("n1", fencer.set_membership(["n1", "n2"]))
    bus.run()
    assert bus.now - excluded == pytest.approx(14, abs=0.1) and status(bus.result(client)) == ("0", "0")


@pytest.mark.parametrize(
    ("changes", "seconds"),
    [
        ([(6, "n1 n2", True)], 8),
        ([(600, "n1 n2", True)], 4),
        ([(6, "n1 n2", True), (3, "n1 n2 n3", True), (2, "n1 n2", True)], 12),
        ([(6, "n1 n2", True), (3, "n1", False), (2, "n1 n2", True)], 12),
        ([(6, "n1 n2", True), (2, "n1 n2", True)], 12),
    ],
    ids=["held", "long ago", "target returned", "quorum was lost", "a ring may have been missed"],
)
def test_uninterrupted_time_since_the_exclusion_counts_towards_the_wait(changes, seconds):
    bus = cluster(*NAMES)
    bus.kill("n3")
    for age, members, quorate in changes:
        bus.cores["n1"].set_membership(members.split(), quorate=quorate, now=bus.now - age)
    assert waited(bus) == (seconds, ("0", "0"))


@pytest.mark.parametrize("rings", [[NAMES, ("n1", "n2")], [("n1", "n2")]])
def test_a_new_membership_during_a_shortened_wait_restores_the_whole_wait(rings):
    bus = cluster(*NAMES)
    fencer, client = bus.cores["n1"], bus.client("n1")
    bus.kill("n3")
    fencer.set_membership(["n1", "n2"], now=bus.now - 6)
    bus.fence(client, "n3", "reboot")
    bus.run(1)
    for members in rings:
        bus.apply("n1", fencer.set_membership(members, now=bus.now))
    excluded = bus.now
    bus.run()
    assert bus.now - excluded == pytest.approx(14, abs=0.1)


def test_pacemaker_node_is_assumed_to_have_the_local_watchdog_timeout():
    fencing = SelfFencing("n1", {"n3": None})
    fencing.waiting_ms, fencing.resets_in = 10_000, 30_000
    assert fencing.seconds("n3") >= 60


@pytest.mark.parametrize(("before", "booted"), [("a@boot1", True), ("a@boot2", False), ("a", True)])
def test_a_restart_of_hashelld_is_not_a_reset(before, booted):
    assert Process("b@boot2").has_rebooted_since(before) == booted


def start(bus: Bus, *nodes: str) -> None:
    """Start new fencers, whose watchdogs are then armed."""
    bus.alive += [node for node in nodes if node not in bus.alive]
    for node in nodes:
        bus.cores[node] = Fencer(node, bus.kept.get(node, {}))
    for node in bus.alive:
        core = bus.cores[node]
        bus.apply(node, core.members(bus.alive, bus.alive if node in nodes else nodes, [], bus.at()))
        bus.apply(node, core.configure(OPTIONS, bus.now) + core.watchdog(5000, bus.at(), guarded=True))
    bus.run(1)


@pytest.mark.parametrize("restarted", [(), ("n1",), ("n1", "n2")])
@pytest.mark.parametrize(("left_running", "outcome"), [((), ("0", "0")), (("n3",), REFUSED)])
def test_stopped_node_counts_as_fenced_only_if_it_left_nothing_running(left_running, outcome, restarted):
    bus = cluster(*NAMES)
    stop(bus, "n3", *left_running)
    start(bus, *restarted)
    assert waited(bus)[1] == outcome
    assert any(LEFT_RUNNING in line for line in bus.log) == bool(left_running)


def test_target_that_completes_its_stop_during_the_wait_does_not_count_as_fenced():
    bus = cluster(*NAMES)
    bus.behaviour = lambda node, options: None
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run(1)
    stop(bus, "n3", "n3")
    bus.run()
    assert status(bus.result(client)) == REFUSED


def test_watchdog_counts_again_once_the_stopped_node_has_returned():
    bus = cluster(*NAMES)
    stop(bus, "n3", *NAMES)
    start(bus, "n3")
    bus.kill("n3")
    assert waited(bus)[1] == ("0", "0")


def test_fence_device_still_fences_a_node_that_left_resources_running():
    bus = cluster(*NAMES)
    bus.device("n2", "F")
    stop(bus, "n3", "n3")
    bus.behaviour = lambda node, options: (1, GOOD)
    assert waited(bus)[1] == ("0", "0")


def test_last_node_to_stop_is_not_assumed_to_be_reset_if_it_ran_unmanaged_resources():
    """No other fencer hears its announcement."""
    bus = cluster(*NAMES)
    for name in NAMES:
        stop(bus, name, "n3")
    start(bus, "n1", "n2")
    assert waited(bus)[1] == REFUSED


def test_older_releases_read_a_disarmed_watchdog_as_a_missing_one():
    fencing = SelfFencing("n3", {}, 5000)
    fencing.record_stop(["n3"])
    assert fencing.greeting().get(RESETS_IN) == "0"


def test_older_releases_load_a_disarmed_watchdog_as_a_missing_one():
    """They load the numbers in the state file, and rely on each that is not 0."""
    bus = cluster(*NAMES)
    stop(bus, "n3", "n3")
    saved = json.loads(format_timeouts(bus.kept["n1"]))
    assert {name: told for name, told in saved.items() if isinstance(told, int)} == {"n1": 5000, "n2": 5000, "n3": 0}


def test_node_that_was_confirmed_to_be_off_does_not_block_the_next_start_of_the_cluster():
    bus = cluster(*NAMES)
    stop(bus, "n3", "n3")
    confirm(bus, "n3")
    start(bus, "n1", "n2")
    assert waited(bus) == (14.0, ("0", "0"))


def test_second_report_of_a_stopped_node_does_not_restore_its_watchdog():
    bus = cluster(*NAMES)
    stop(bus, "n3", "n3")
    stop(bus, "n1", "n3")
    stop(bus, "n2", "n3")
    start(bus, "n1", "n2")
    assert waited(bus)[1] == REFUSED
