"""Without quorum and under `freeze`, only what is known to have run here is restarted."""

from __future__ import annotations

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

OPTIONS = (
    '<crm_config><cluster_property_set id="x"><nvpair id="x-f" name="stonith-enabled" value="false"/>'
    '<nvpair id="x-q" name="no-quorum-policy" value="freeze"/></cluster_property_set></crm_config>'
)
SERVICE = (
    '<resources><primitive id="a" class="ocf" provider="heartbeat" type="Dummy">'
    '<operations><op id="m" name="monitor" interval="10s"/></operations></primitive></resources>'
)


def alone() -> PerfectWorld:
    world = PerfectWorld(3, listed=True, scheduler=decide)
    world.start(1)
    world.run_until(world.settled, 60)
    world.configure("crm_config", OPTIONS)
    return world


def test_a_probe_that_fails_starts_nothing() -> None:
    world = alone()
    world.machines[1].fail["a", "monitor"] = 1
    world.configure("resources", SERVICE)
    world.run(30)
    assert world.hosts[1].operations == ["a_monitor_0", "a_stop_0"] and world.settled()


def test_what_was_found_running_is_restarted() -> None:
    world = alone()
    world.machines[1].active["a"] = None
    world.configure("resources", SERVICE)
    world.run(30)
    world.hosts[1].resource_dies("a")
    world.run(30)
    assert "a_start_0" in world.hosts[1].operations and world.holders("a") == [1]
