"""While the cluster tries to reach a remote node that has no power, it goes on with all else."""

from __future__ import annotations

import pytest
from lxml import etree

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.remote.guests import PLACES, RESOURCES
from tests.stack.crmd.remote.remotecluster import OPTIONS, RSC_OP, SERVICE, add, ask, cluster, fenced, records

_NEW = "<resources>" + SERVICE.replace('"d', '"f') + "</resources>"


def _starts_soon(world: PerfectWorld) -> bool:
    """Return whether a newly configured resource starts within seconds."""
    began = world.now
    world.configure("resources", _NEW)
    world.run_until(lambda: bool(world.holders("f")) or "f" in world.remotes.machines["r1"].active)
    return world.now - began < 7


def test_a_new_node_without_power_delays_no_stop() -> None:
    world, remote = cluster()
    add(world, "r2", "10.0.0.10").alive = False
    world.run(1)
    meta = '<meta_attributes id="d-a"><nvpair id="d-r" name="target-role" value="Stopped"/></meta_attributes>'
    world.configure("resources", f'<resources><primitive id="d">{meta}</primitive></resources>')
    world.run_until(lambda: not remote.active, 7)
    assert [asked.node for asked in world.remotes.connects].count("r2") > 1, "it is tried on"


def test_a_fenced_node_that_stays_away_delays_no_change() -> None:
    world, remote = cluster()
    world.remotes.boot = lambda node: None  # type: ignore[method-assign]
    world.remotes.power_loss(remote)
    world.run_until(lambda: bool(world.holders("d")), 60)
    world.run(8)
    assert _starts_soon(world)
    assert len(world.holders("d")) == 1
    assert fenced(world) == ["r1"]


def test_the_cluster_is_idle_while_only_such_a_node_is_missing() -> None:
    world, _ = cluster()
    add(world, "r2", "10.0.0.10").alive = False
    world.run(10)
    assert world.settled() and world.remotes.connects[-1].node == "r2"
    version = world.cib.get("epoch")
    world.run(5)
    assert world.settled() and world.cib.get("epoch") == version


def test_a_node_that_comes_late_gets_its_services() -> None:
    world, _ = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.alive = False
    world.run(12)
    place = '<constraints><rsc_location id="l9" rsc="e" node="r2" score="9000"/></constraints>'
    world.configure("constraints", place)
    world.run(2)
    assert not fresh.links
    world.remotes.boot(fresh)
    world.run_until(lambda: "e" in fresh.active, 10)
    assert not fenced(world) and not world.holders("e")


def test_each_member_tries_once_and_each_failure_counts() -> None:
    world, _ = cluster()
    add(world, "r2", "10.0.0.10").alive = False
    world.run(200)
    failed = [name for name in ("n1", "n2", "n3") if records(world, name, "r2").get("r2_last_failure_0")]
    assert failed == ["n1", "n2", "n3"]
    counts = world.cib.xpath("//nvpair[@name='fail-count-r2#start_0']/@value")
    assert counts == ["INFINITY"] * 3


def test_a_connection_is_waited_for_when_its_host_was_lost() -> None:
    """The remote node's resources must not start elsewhere until its state is known."""
    world, remote = cluster()
    remote.alive = False
    world.crash(1)
    for _ in range(280):
        world.run(0.1)
        assert not world.holders("d") or "r1" in fenced(world)
    remote.alive = True
    world.run(60)
    assert len(world.holders("d")) + len(remote.active) == 1


def test_a_node_that_is_deleted_meanwhile_leaves_nothing() -> None:
    world, _ = cluster()
    add(world, "r2", "10.0.0.10").alive = False
    world.run(8)
    resource = world.cib.xpath("//primitive[@id='r2']")[0]
    resource.getparent().remove(resource)
    assert _starts_soon(world)
    world.run(60)
    assert world.settled() and not world.cib.xpath("//lrm_resource[@id='r2']")


def test_a_guest_that_boots_is_waited_for() -> None:
    """Its VM has only just started, and must not be mistaken for an unreachable node."""
    world = PerfectWorld(3, listed=True, scheduler=decide)
    guest = world.remotes.add("g1")
    guest.alive = False
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    world.configure("configuration", f"<configuration>{OPTIONS}{RESOURCES}{PLACES}</configuration>")
    world.run(12)
    assert guest.name in {asked.node for asked in world.remotes.connects} and not world.settled()
    world.remotes.boot(guest)
    world.run(30)
    assert list(guest.active) == ["d"] and not fenced(world)
    assert sum(host.operations.count("vm_start_0") for host in world.hosts.values()) == 1


def test_a_node_whose_history_is_cleaned_up_meanwhile_is_connected_when_it_comes() -> None:
    world, _ = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.alive = False
    world.run(12)
    for node in world.hosts:
        ask(world, "lrm_delete", RSC_OP.format(node=f"n{node}", resource="r2", provider="pacemaker"), node)
    world.run(30)  # the start has run out of time, and nobody records that
    world.remotes.boot(fresh)
    world.run(15)
    assert fresh.links


@pytest.mark.parametrize(("restarts", "seconds"), [(True, 15), (False, 130)], ids=["host_restarts", "deadline_passes"])
def test_a_stalled_start_that_left_no_record_is_repeated(
    monkeypatch: pytest.MonkeyPatch, restarts: bool, seconds: int
) -> None:
    world, _ = cluster()
    host = next(id for id, each in world.hosts.items() if id != 1 and not each.core.ctx.is_dc)
    send, dropped = world.send_peer, []

    def drop_first_start(node_id: int, element: etree._Element, to: str | None) -> None:
        if not dropped and element.find(".//rsc_op[@operation_key='r2_start_0']") is not None:
            dropped.append(to)
        else:
            send(node_id, element, to)

    monkeypatch.setattr(world, "send_peer", drop_first_start)
    rule = f'<rsc_location id="l9" rsc-pattern="r2" node="n{host}" score="9000"/>'
    world.configure("constraints", f"<constraints>{rule}</constraints>")
    fresh = add(world, "r2", "10.0.0.10")
    world.run(12)
    assert dropped == [f"n{host}"] and not fresh.links
    if restarts:
        world.crash(host, machine=False)
        world.start(host)
    world.run(seconds)
    assert fresh.links
