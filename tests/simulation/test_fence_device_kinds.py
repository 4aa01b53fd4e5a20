"""The cluster recovers from a suspended or isolated node without reviving it, and the simulation would notice."""

from __future__ import annotations

import pytest

from hashell.model.fence_device_kinds import DeviceKind
from hashell.stack.stonithd.device import Device
from tests.simulation.cluster import Violation
from tests.simulation.script import Step

PAIR = "set nodes=2 site=combined workload=free_ip"
STALL = "fault frozen_node node=n1 seconds=30 wait=30\nserve\nrecover"


@pytest.mark.parametrize("setup", ["fencing=hypervisor", "fencing=isolating", "fencing=hypervisor device=unlisted"])
def test_only_a_device_that_is_taken_for_a_power_switch_does_harm(replay, monkeypatch, setup):
    replay(f"{PAIR} {setup}\n{STALL}")
    monkeypatch.setattr(Device, "kind", DeviceKind.POWER)
    with pytest.raises(Violation, match="continues with the state"):
        replay(f"{PAIR} {setup}\n{STALL}")


def test_a_cable_that_calls_the_favourite_off_does_not_decide_the_race(replay):
    scenario = replay(f"{PAIR} fencing=crosslink fence_delay=favourite\nfault fence_race")
    assert [line for line in scenario.cluster.log if "power off n2" in line]


def test_a_host_cannot_be_fenced_while_its_only_controller_is_dead(replay):
    scenario = replay(f"{PAIR} fencing=controller")
    cluster = scenario.cluster
    scenario.perform(Step("fault", "dead_host", {"node": ["n1"], "wait": [30.0]}))
    assert cluster.power.list_unfenceable() == [cluster.nodes[1]] and not cluster.judge.fencings.total()
