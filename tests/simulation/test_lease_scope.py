"""Fast failover beside maintenance, unfencing and remote nodes. The judge checks for duplicate addresses throughout."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import WITH_REMOTE, ClusterScenario
from tests.simulation.forks import Fork
from tests.simulation.node import Node
from tests.simulation.script import Settings
from tests.simulation.sites import COLD, Site, pairs

DELAYS = (0.0, 0.05, 0.15, 0.4)  #: from a commit to the partition; a lease changes within the last of them


class Scenario(ClusterScenario):
    """A calm cluster of three nodes whose fence device then fails, so that only the lease can move an address."""

    def __init__(self, site: Site = COLD, layout: Layout | None = None) -> None:
        super().__init__(6, rounds=0, site=site, layout=layout or Layout(3))
        self.begin()
        self.cluster.slow, self.cluster.power.failing = 0.0, 1.0
        self.dc = self.scenarios._dc()
        self.second, self.third = (node for node in self.cluster.nodes.values() if node is not self.dc)

    def prefer(self, resource: str, node: Node, score: int = 100_000) -> None:
        self.cluster.judge.touch(*self.cluster.nodes)
        location = f'<rsc_location id="{resource}-{score}" rsc="{resource}" node="{node.name}" score="{score}"/>'
        self.cluster.configure(self.dc.id, "constraints", f"<constraints>{location}</constraints>")
        self.net.run(2.0)

    def set_maintenance(self, id: str, value: str) -> None:
        tag = "group" if id == "site" else "primitive"
        meta = f'<meta_attributes id="{id}-rest">{pairs(id, maintenance=value)}</meta_attributes>'
        self.cluster.configure(self.dc.id, "resources", f'<resources><{tag} id="{id}">{meta}</{tag}></resources>')

    def list_unleased(self) -> list[Node]:
        self.net.run(2.0)
        return [node for node in self.cluster.nodes.values() if node.machine.filter.deadline is None]

    def list_senders(self, address: str = "vip") -> list[Node]:
        return [node for node in self.cluster.nodes.values() if node.machine.filter.speaks(address)]

    def isolate(self, node: Node) -> bool:
        """Cut a node off, and return whether another one takes over `vip` within two seconds."""
        self.scenarios._cut_off(node)
        return self.net.run_until(lambda: self.list_senders() not in ([], [node]), 2.0)


@pytest.fixture(scope="module")
def calm() -> Scenario:
    scenario = Scenario()
    scenario.prefer("site", scenario.second)
    scenario.prefer("a", scenario.second)
    scenario.prefer("b", scenario.third)
    return scenario


def run_in_copy(steps: Callable[[], None]) -> None:
    assert Fork(steps).result()[1] == ""


@pytest.mark.parametrize(("resource", "heir"), [("a", "third"), ("b", "dc"), ("b", "third")])
def test_maintenance_of_another_resource_does_not_delay_failover(calm: Scenario, resource: str, heir: str) -> None:
    def steps() -> None:
        calm.prefer("site", getattr(calm, heir), 500)
        calm.set_maintenance(resource, "true")
        assert calm.list_unleased() == ([calm.third] if resource == "b" else [])
        assert calm.isolate(calm.second)
        assert calm.list_senders() == [getattr(calm, heir)]
        calm.set_maintenance(resource, "false")
        calm.recover()

    run_in_copy(steps)


def test_a_node_in_maintenance_keeps_sending_while_isolated(calm: Scenario) -> None:
    def steps() -> None:
        calm.cluster.update_attribute(calm.dc, calm.second, "maintenance", "true")
        assert calm.list_unleased() == [calm.second]
        assert not calm.isolate(calm.second)
        assert calm.list_senders() == [calm.second]

    run_in_copy(steps)


def test_a_dc_without_a_lease_waits_for_fencing(calm: Scenario) -> None:
    def steps() -> None:
        calm.prefer("b", calm.dc)
        calm.set_maintenance("b", "true")
        assert calm.list_unleased() == [calm.dc]
        # A failover plan from just before the end of the lease stays valid until the CIB changes.
        calm.cluster.change(calm.dc.id)
        calm.net.run(1.0)
        assert not calm.isolate(calm.second)
        calm.set_maintenance("b", "false")
        calm.recover()

    run_in_copy(steps)


def test_maintenance_that_ends_during_a_partition_starts_nothing_early(calm: Scenario) -> None:
    def steps() -> None:
        calm.set_maintenance("site", "true")
        assert calm.list_unleased() == [calm.second]
        calm.isolate(calm.second)
        calm.set_maintenance("site", "false")
        calm.net.run(4.0)
        assert calm.cluster.holders("vip") == [calm.second.name] and calm.list_senders() == [calm.second]
        calm.recover()
        assert not calm.list_unleased()

    run_in_copy(steps)


@pytest.mark.parametrize("delay", DELAYS)
@pytest.mark.parametrize(("before", "after"), [("false", "true"), ("true", "false")])
def test_partition_racing_with_maintenance_causes_no_duplicate_address(
    calm: Scenario, before: str, after: str, delay: float
) -> None:
    def steps() -> None:
        calm.set_maintenance("site", before)
        calm.net.run(2.0)
        calm.set_maintenance("site", after)
        calm.net.run(delay)
        calm.isolate(calm.second)
        calm.net.heal()
        calm.net.run(5.0)
        assert calm.cluster.holders("vip") == [node.name for node in calm.list_senders()], "it is active but blocked"
        calm.set_maintenance("site", "false")
        calm.recover()
        assert len(calm.list_senders()) == 1 and not calm.list_unleased()

    run_in_copy(steps)


def test_a_blocked_unmanaged_address_causes_no_stops_after_a_later_dropout(calm: Scenario, monkeypatch) -> None:
    monkeypatch.setattr("hashell.stack.crmd.failover.clearance.Clearance._list_not_starting", lambda *_: [])

    def steps() -> None:
        calm.set_maintenance("b", "true")
        calm.net.run(0.02)
        calm.scenarios._cut_off(calm.third)
        calm.net.run(2.0)
        calm.net.heal()
        calm.net.run(5.0)
        assert calm.third.machine.filter.stale == ["b"]
        calm.prefer("site", calm.third, 200_000)
        calm.set_maintenance("site", "true")
        calm.net.run(2.0)
        calm.net.partition()
        calm.net.run(1.5)
        calm.net.heal()
        assert not calm.net.run_until(lambda: calm.list_senders() != [calm.third], 5.0)
        for id in ("site", "b"):
            calm.set_maintenance(id, "false")
        calm.recover()
        assert calm.list_senders("b")

    run_in_copy(steps)


def test_an_address_fails_over_from_the_host_of_a_remote_connection() -> None:
    scenario = Scenario(layout=WITH_REMOTE)
    host = scenario.cluster.remote.sockets[0].node
    scenario.prefer("site", host)
    scenario.prefer("far", host)
    assert scenario.list_senders() == [host]
    assert scenario.isolate(host)
    scenario.recover()


def test_only_stateless_services_fail_over_early_with_unfencing() -> None:
    meta = f'<meta_attributes id="fabric-meta">{pairs("fabric", provides="unfencing")}</meta_attributes>'
    fabric = f'<primitive id="fabric" class="stonith" type="fence_power">{meta}</primitive>'
    scenario = Scenario(replace(COLD, resources=COLD.resources + fabric))
    scenario.prefer("site", scenario.second)
    scenario.prefer("a", scenario.second)
    assert scenario.isolate(scenario.second)
    scenario.net.run(2.0)
    assert set(scenario.cluster.holders("a")) <= {scenario.second.name}
    scenario.recover()


def test_recovery_from_an_expired_lease_answers_a_monitor_that_the_dc_waits_for():
    scenario = ClusterScenario(Settings())
    scenario.begin()
    cluster, net = scenario.cluster, scenario.net
    cluster.judge.touch(*net.members)
    cluster.slow = 0.0
    node = next(node for node in cluster.nodes.values() if "web" in node.machine.active)
    node.machine.ends("web")
    assert net.run_until(lambda: node.machine.changing.get("web") == "start", 30)
    node.machine.takes["web", "monitor"] = 5.0
    net.run(1.0)
    node.machine.takes.clear()
    node.machine.filter.left_out()
    assert net.run_until(lambda: not cluster.holders("web"), 10)
    assert net.run_until(lambda: cluster.holders("web"), 10)
