"""A fencing delay ends early for a node that is off, and still decides the fence race of two running nodes."""

from __future__ import annotations

import pytest

from hashell.stack.stonithd import power_state
from hashell.stack.stonithd.device import Device
from tests.simulation.cluster import Violation

PAIR = "set nodes=2 site=combined workload=free_ip fence_delay=favourite"
DELAY = 30.0


@pytest.mark.parametrize(
    ("setup", "ends_early"),
    [
        ("fencing=one_device", True),
        ("fencing=two_levels", True),
        ("device=one_session", True),
        ("fencing=fabric", False),
        ("device=hung_status", False),
    ],
)
def test_a_power_loss_waits_for_the_delay_only_without_a_power_state(replay, setup, ends_early):
    scenario = replay(f"{PAIR} {setup}")
    cluster, began = scenario.cluster, scenario.net.now
    cluster.judge.touch(1)
    cluster.nodes[1].power_off()
    assert scenario.net.run_until(lambda: cluster.power.acting, 60.0)
    seconds = scenario.net.now - began
    assert seconds < 5 if ends_early else DELAY < seconds < DELAY + 3


@pytest.mark.parametrize("setup", ["fencing=two_supplies device=slow", "fencing=two_levels", "device=one_session"])
def test_the_favourite_wins_a_fence_race(replay, setup):
    scenario = replay(f"{PAIR} {setup}\nfault fence_race")
    assert [line for line in scenario.cluster.log if "power off n2" in line]


@pytest.mark.parametrize(
    ("script", "combine"),
    [
        ("device=stateless\nfault fence_race", lambda answers: True in answers),
        ("fencing=two_supplies\nfault frozen_node node=n1 seconds=90 wait=90", all),
    ],
    ids=["unknown is off", "one supply is off"],
)
def test_a_delay_that_ends_for_a_running_node_is_noticed(replay, monkeypatch, script, combine):
    monkeypatch.setattr(power_state, "_combine", combine)
    with pytest.raises(Violation, match="cuts the fencing delay short"):
        replay(f"{PAIR} {script}")


def test_a_fence_race_that_kills_both_nodes_is_noticed(replay, monkeypatch):
    monkeypatch.setattr(Device, "start_delay", lambda *_: DELAY)
    with pytest.raises(Violation, match="n1 is fenced"):
        replay(f"{PAIR} device=slow\nfault fence_race")
