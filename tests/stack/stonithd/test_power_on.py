"""A reboot is reported after its `off`. The `on` follows, is retried, and never undoes a later `off`."""

from __future__ import annotations

from itertools import pairwise

import pytest

from hashell.ra.agent_types import FenceResult
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.wire.stonithd.messages import CallOption
from tests.stack.stonithd.bus import BAD, CALL, GOOD, Bus, status
from tests.stack.stonithd.reboots import OK, Site

HANGS = None


@pytest.mark.parametrize("on", [HANGS, (1.0, BAD), (20.0, GOOD)], ids=["hangs", "fails", "slow"])
@pytest.mark.parametrize("supplies", [False, True], ids=["one device", "two supplies"])
def test_reboot_succeeds_without_waiting_for_the_power(on: tuple[float, FenceResult] | None, supplies: bool) -> None:
    site = Site(supplies=supplies)
    site.agents["on"] = site.agents["reboot"] = on
    assert site.request(seconds=1.5) == OK
    assert site.list_calls() == (["A off", "B off", "A on", "B on"] if supplies else ["A off", "A on"])
    site.wait(600)
    for node in site.alive:
        assert [op.action for op in site.cores[node].history.ops.values()] == ["reboot"]
    notified = [each for event in site.events[site.tool] for each in event.iter("st_notify_fence")]
    assert [each.get("st_device_action") for each in notified] == ["reboot"], "an `on` would count as unfencing"
    assert bool(site.faults) == (on != (20.0, GOOD))


@pytest.mark.parametrize(
    ("agent", "params", "call"),
    [
        ("fence_sbd", {}, "reboot"),
        ("fence_kdump", {}, "reboot"),
        ("fence_scsi", {}, "off"),
        ("fence_aws_vpc_net", {}, "off"),
        ("fence_azure_arm", {"network_fencing": "1"}, "off"),
        ("fence_xvm", {}, "reboot"),
        ("external/ipmi", {}, "reboot"),
        ("fence_site", {"pcmk_reboot_action": "reboot"}, "reboot"),
        ("fence_fabric", {}, "reboot"),
        ("fence_embedded", {}, "reboot"),
        ("external/ssh", {}, "reboot"),
        ("fence_no_on", {}, "reboot"),
        ("fence_cycle", {}, "reboot"),
        ("fence_x", {"method": "Cycle"}, "reboot"),
        ("fence_x", {"pcmk_reboot_action": "reboot"}, "reboot"),
        ("fence_x", {"pcmk_reboot_action": "off"}, "off"),
        ("fence_x", {"action": "off"}, "off"),
        ("fence_x", {"pcmk_off_action": "diag"}, "reboot"),
    ],
)
def test_some_devices_keep_one_call(agent: str, params: dict[str, str], call: str) -> None:
    site = Site(agent=agent, **params)
    assert site.request(seconds=600) == OK and site.list_calls() == [f"A {call}"]


def test_configured_method_overrides_the_agents_default() -> None:
    site = Site(agent="fence_cycle", method="onoff")
    assert site.request() == OK and site.list_calls() == ["A off", "A on"]


def test_node_that_fences_itself_runs_one_call() -> None:
    bus = Bus("n1", "n2")
    bus.device("n2", "F")
    bus.fence(bus.client("n1"), "n2", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "reboot")]


def test_older_peer_switches_its_supplies_on_before_the_result() -> None:
    site = Site(supplies=True)
    site.is_older, site.agents["on"] = set(site.alive), (5.0, GOOD)
    site.fence(site.tool, site.target, "reboot")
    site.wait(8)
    assert not site.answers[site.tool]
    site.wait(600)
    assert status(site.result(site.tool)) == OK and site.list_calls() == ["A off", "B off", "A on", "B on"]


def test_reboot_follows_a_refused_off() -> None:
    site = Site()
    site.agents["off"] = (0.5, BAD)
    assert site.request(seconds=600) == OK and site.list_calls() == ["A off", "A reboot"]


def test_both_actions_share_the_timeout_and_the_attempts() -> None:
    site = Site(2, pcmk_reboot_retries="3")
    site.agents |= {"off": (0.5, BAD), "reboot": HANGS}
    assert site.request(seconds=60.5) != OK and site.list_calls() == ["A off", "A off", "A reboot"]


def test_pcmk_off_timeout_leaves_time_for_the_reboot() -> None:
    site = Site(2, pcmk_off_timeout="10s")
    site.agents["off"] = HANGS
    assert site.request(seconds=12) == OK and site.list_calls() == ["A off", "A reboot"]


def test_next_request_begins_with_reboot_after_an_off_that_hung() -> None:
    site = Site(2)
    site.agents["off"] = HANGS
    assert site.request(seconds=61) != OK
    assert site.request() == OK and site.list_calls() == ["A off", "A reboot"]


def test_failed_on_is_retried_by_one_node_at_a_time_until_it_works() -> None:
    site = Site()
    site.agents["on"] = (1.0, BAD)
    site.request(seconds=3600)
    times = [when for when, _, call in site.calls if call == "A on"]
    assert 10 < len(times) < 25 and min(b - a for a, b in pairwise(times)) >= 5
    assert set(site.faults) == {("n1", "n3", "A"), ("n2", "n3", "A")}
    del site.agents["on"]
    repaired = site.now
    site.wait(3600)
    assert site.list_calls(repaired) == ["A on"] and not site.faults


def test_peer_tries_when_the_first_node_cannot_reach_the_device() -> None:
    site = Site()
    site.agents["n1 on"] = (1.0, BAD)
    site.request(seconds=600)
    assert site.fencing_runs() == [("n1", "off"), ("n1", "on"), ("n2", "on")] and not site.faults


def test_hanging_on_becomes_a_problem_before_its_timeout() -> None:
    site = Site()
    site.agents["on"] = HANGS
    site.request(seconds=25)
    assert not site.faults
    site.wait(10)
    assert site.faults


@pytest.mark.parametrize("supplies", [False, True], ids=["one device", "two supplies"])
def test_peer_takes_over_from_a_lost_node(supplies: bool) -> None:
    site = Site(5, supplies=supplies)
    site.agents["n1 on"] = HANGS
    site.request()
    lost = site.now
    site.kill("n1")
    site.wait(600)
    assert sorted(site.list_calls(lost)) == [f"{device} on" for device in site.devices] and not site.faults


@pytest.mark.parametrize(("respawned", "calls"), [(True, ["A on"]), (False, [])], ids=["fencer", "node"])
def test_only_survivor_resumes_after_a_restart_of_its_fencer(respawned: bool, calls: list[str]) -> None:
    site = Site(2)
    site.agents["on"] = HANGS
    site.request()
    del site.agents["on"]
    restarted = site.now
    site.kill("n1")
    site.join("n1", Process("new", respawned))
    site.wait(600)
    assert site.list_calls(restarted) == calls


def test_restarted_fencer_does_not_take_a_merged_request_for_a_later_reboot() -> None:
    site = Site()
    site.agents["on"] = (1.0, BAD)
    site.fence(site.client("n2", "other"), site.target, "reboot")
    site.request(seconds=60)
    site.kill("n1")
    site.join("n1", Process("new", respawned=True))
    site.wait(600)
    assert site.list_calls(site.now - 310)


def test_problem_and_retries_end_when_the_node_is_back() -> None:
    site = Site()
    site.agents["on"] = (1.0, BAD)
    site.request()
    assert site.faults
    site.join("n3", Process("new"))
    site.kill("n3")  # an orderly shutdown
    since = site.now
    site.wait(3600)
    assert not site.faults and not site.list_calls(since)


def test_retries_end_when_the_node_is_removed() -> None:
    site = Site(2)
    site.agents["on"] = (1.0, BAD)
    site.apply("n1", site.cores["n1"].configure(FencingConfiguration(nodeids={"n1": "1", "n2": "2"}), site.now))
    site.request()
    site.apply("n1", site.cores["n1"].configure(FencingConfiguration(nodeids={"n1": "1"}), site.now))
    site.wait(3600)
    assert site.list_calls() == ["A off", "A on"] and not site.faults


@pytest.mark.parametrize("moment", [0.0, 0.7, 3.0, 5.0, 6.5, 100.0])
@pytest.mark.parametrize("how", ["off", "failing off", "confirmation"])
@pytest.mark.parametrize("on", [HANGS, (2.0, BAD)], ids=["hangs", "fails"])
def test_no_on_runs_after_a_later_off(on: tuple[float, FenceResult] | None, how: str, moment: float) -> None:
    site = Site()
    site.agents["on"] = on
    site.request(seconds=1 + moment)
    site.agents["off"] = (0.5, BAD if how == "failing off" else GOOD)
    site.tool, since = site.client("n2"), site.now + 0.01
    site.request("off", 5, options=2 | CallOption.MANUAL_ACK * (how == "confirmation"))
    assert not any(core.runs._active for core in site.cores.values())
    site.wait(3600)
    assert "A on" not in site.list_calls(since) and not site.faults


def test_off_that_overtakes_a_slow_reboot_is_not_undone() -> None:
    site = Site(pcmk_action_limit="-1")
    site.agents["off"] = (10.0, GOOD)
    site.fence(site.client("n2"), site.target, "reboot")
    site.wait(1)
    del site.agents["off"]
    assert site.request("off") == OK
    site.wait(600)
    assert site.list_calls() == ["A off", "A off"]


def test_no_supply_comes_on_between_the_off_actions_of_the_next_fencing() -> None:
    site = Site(supplies=True)
    site.agents["on"] = (1.0, BAD)
    site.request()
    site.agents["off"], since = (20.0, GOOD), site.now
    del site.agents["on"]
    assert site.request(seconds=600) == OK
    assert site.list_calls(since) == ["A off", "B off", "A on", "B on"] and not site.faults


def test_next_fencing_waits_until_the_runner_has_killed_its_agent() -> None:
    site = Site()
    site.agents["on"] = HANGS
    site.request()
    site.alive.remove("n1")  # Its fencer is stalled, and still a member.
    since = site.now
    site.fence(site.client("n2"), site.target, "off")
    site.wait(10)
    assert not site.list_calls(since)


def test_redundant_request_of_the_dc_does_not_interrupt_the_on() -> None:
    site = Site()
    site.agents["on"] = (10.0, GOOD)
    site.request()
    controller = site.client("n2", "crmd")
    site.fence(controller, site.target, "reboot")
    site.wait(600)
    assert status(site.result(controller)) == OK and site.list_calls() == ["A off", "A on"]


@pytest.mark.parametrize("evidence", ["records", "history"])
def test_node_that_was_cut_off_does_not_undo_the_majoritys_off(evidence: str) -> None:
    """Either the history has been cleared, or the majority runs Pacemaker and so keeps no records."""
    site = Site(5)
    site.agents["on"] = (1.0, BAD)
    site.request()
    majority, site.alive = site.alive[1:], ["n1"]
    site.apply("n1", site.cores["n1"].members(["n1"], [], majority, site.at()))
    site.lose_quorum("n1")
    since = site.now
    site.wait(20)
    site.alive = ["n1", *majority]
    site.kill("n1")
    site.tool = site.client("n2")
    assert site.request("off", 20) == OK
    for node in majority:
        if evidence == "records":
            site.cores[node].history.clean("")
        else:
            site.cores[node]._power_ons._ended.clear()
    site.join("n1")
    site.wait(3600)
    assert site.list_calls(since) == ["A off"] and not site.faults


def test_retries_pause_while_another_partition_may_have_quorum() -> None:
    site = Site(5)
    site.agents["on"] = (1.0, BAD)
    site.request()
    del site.agents["on"]
    for node in ("n2", "n3", "n4"):
        site.kill(node)
    site.lose_quorum("n1")
    since = site.now
    site.wait(600)
    assert not site.list_calls(since) and site.faults
    site.join("n3", Process("new"))
    site.wait(30)
    assert site.list_calls(since) == ["A on"]


@pytest.mark.parametrize(("count", "absent"), [(3, ["n2"]), (4, ["n3"]), (5, ["n3", "n4"])])
def test_failed_on_is_retried_without_quorum_if_the_node_would_restore_it(count: int, absent: list[str]) -> None:
    site = Site(count)
    site.agents["on"] = (1.0, BAD)
    site.request()
    del site.agents["on"]
    for node in absent:
        site.kill(node)
    site.lose_quorum(*site.alive)
    since = site.now
    site.wait(30)
    assert site.list_calls(since) == ["A on"]


@pytest.mark.parametrize(
    ("count", "votes", "calls"),
    [
        (3, {"1": 1, "2": 3, "3": 1}, []),
        (3, {"1": 1, "2": 1, "3": 1, "0": 2}, []),
        (4, {"1": 2, "2": 1, "3": 1, "4": 3}, ["A on"]),
        (2, {"1": 1, "2": 1, "0": 2}, ["A on"]),
    ],
    ids=["heavy rival", "rival with a quorum device", "light rivals", "quorum device alone"],
)
def test_retry_without_quorum_counts_votes(count: int, votes: dict[str, int], calls: list[str]) -> None:
    site = Site(count)
    site.agents["on"] = (1.0, BAD)
    site.request()
    del site.agents["on"]
    for node in site.alive[1:]:
        site.kill(node)
    site.cores["n1"].nodes.set_votes(votes)
    site.lose_quorum("n1")
    since = site.now
    site.wait(600)
    assert site.list_calls(since) == calls


def test_reboot_that_costs_the_quorum_still_switches_the_node_on() -> None:
    site = Site()
    site.kill("n2")
    site.later(0.7, lambda: site.lose_quorum("n1"))
    assert site.request(seconds=600) == OK and site.list_calls() == ["A off", "A on"] and not site.faults


def test_hanging_on_does_not_delay_the_fencing_of_another_node() -> None:
    site = Site(5)
    site.agents["on"] = HANGS
    site.request()
    site.target = "n4"
    assert site.request("off", 0.6) == OK


def test_hanging_on_yields_to_a_monitor_and_is_repeated() -> None:
    site = Site(2)
    site.agents["on"] = HANGS
    site.request()
    site.ask(site.tool, CALL.format("st_execute", 0, '<st_calldata><x st_device_id="A"/></st_calldata>'))
    del site.agents["on"]
    site.wait(6)
    assert status(site.result(site.tool)) == OK
    site.wait(600)
    assert site.list_calls() == ["A off", "A on", "A monitor", "A on"] and not site.faults
