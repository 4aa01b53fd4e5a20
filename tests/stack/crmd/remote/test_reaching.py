"""Remote nodes that are unreachable or have a new address.

No node is fenced needlessly, and no resource runs twice.
"""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.remotes import RemoteMachine
from tests.stack.crmd.remote.remotecluster import DEVICE, OPTIONS, SERVICE, add, cluster, fenced


@pytest.mark.parametrize("trouble", ["its key is another", ""])
def test_a_new_node_that_cannot_be_reached_is_not_fenced(trouble: str) -> None:
    world, remote = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.refusal, fresh.alive = trouble, bool(trouble)
    world.run(300)
    assert fenced(world) == [] and list(remote.active) == ["d"]
    assert any("not fencing r2" in line for host in world.hosts.values() for line in host.log)
    assert world.holders("e"), "nothing waits for it"


def test_previously_connected_node_is_fenced_when_unreachable() -> None:
    """A node that was once connected may run anything."""
    world, remote = cluster()
    remote.refusal = "its key is another"
    world.remotes.daemon_dies(remote)
    world.run(60)
    assert fenced(world) == ["r1"]


def test_cleanly_stopped_node_is_not_fenced_for_a_new_resource() -> None:
    """The new resource needs a probe there, which cannot run."""
    world, remote = cluster()
    world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
    world.run_until(lambda: not remote.links, 30)
    remote.alive = False
    world.run(1)
    another = SERVICE.replace('"d', '"e')
    world.configure("resources", f"<resources>{another}</resources>")
    world.run(300)
    assert world.holders("e") and world.holders("d") and not fenced(world)


def test_new_dc_fences_an_unreachable_node_that_was_never_connected() -> None:
    world, _ = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.alive = False
    world.run(1)
    world.crash(3)
    world.run(300)
    assert "r2" in fenced(world)


def test_a_node_that_comes_late_needs_no_cleanup() -> None:
    world, _ = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.alive = False
    world.run(300)
    assert not fresh.links
    world.remotes.boot(fresh)
    world.run(60)
    assert fresh.links and not fenced(world)


def test_a_node_that_has_stopped_in_order_needs_no_cleanup_when_it_is_back() -> None:
    world, remote = cluster()
    world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
    world.run_until(lambda: not remote.links, 30)
    remote.alive = False
    world.run(300)
    assert world.holders("d")
    world.remotes.boot(remote)
    world.run(60)
    assert list(remote.links) == ["n1"] and list(remote.active) == ["d"]
    assert not world.holders("d") and not fenced(world)


def test_a_node_whose_daemon_is_restarted_at_once_is_connected_again() -> None:
    """The daemon restarts before its absence is noticed."""
    world, remote = cluster()
    world.hosts[1].do(lambda core: core.remote_wants_to_stop("r1", world.now))
    world.run_until(lambda: not remote.links, 30)
    world.remotes.boot(remote)
    world.run(60)
    assert list(remote.links) == ["n1"] and list(remote.active) == ["d"] and not fenced(world)


def test_node_that_rejects_every_host_is_tried_once_per_member() -> None:
    world, _ = cluster()
    fresh = add(world, "r2", "10.0.0.10")
    fresh.refusal = "its key is another"
    world.run(600)
    assert sum(asked.node == "r2" for asked in world.remotes.connects) == 3


def test_a_connection_with_the_name_of_a_member_is_removed_without_harm() -> None:
    """The scheduler would mistake its history for the member's, and stop or fence that member."""
    world, _ = cluster()
    before = etree.tostring(world.cib.find("configuration"))
    add(world, "n2", "10.0.0.10")
    world.run(60)
    world._apply(1, AskCib(-1, "cib_replace", "configuration", None, 8), before)
    world.run(60)
    assert world.up() == [1, 2, 3] and not fenced(world)
    assert not world.cib.xpath("//lrm_resource[@id='n2']")
    assert not world.cib.xpath("//nvpair[contains(@name, 'n2#')]"), "a new resource of that name is not barred"


def lead(world: PerfectWorld, address: str) -> RemoteMachine:
    """Point the connection r1 to another machine."""
    machine = RemoteMachine("r1", began=world.now)
    world.remotes.at[address] = machine
    world.remotes.at["10.0.0.9"] = world.remotes.machines["r1"]
    pair = f'<nvpair id="r1-s" name="server" value="{address}"/>'
    blocks = f'<instance_attributes id="r1-i">{pair}</instance_attributes>'
    world.configure("resources", f'<resources><primitive id="r1">{blocks}</primitive></resources>')
    return machine


@pytest.mark.parametrize("host", [1, 3])
def test_address_change_takes_effect_after_the_resources_have_stopped(host: int) -> None:
    """Otherwise they would keep running on the first machine and also be started on the second."""
    world, former = cluster(host)
    machine = lead(world, "10.0.0.20")
    for _ in range(600):
        world.run(0.1)
        assert len(former.active) + len(machine.active) + len(world.holders("d")) <= 1
    assert list(machine.active) == ["d"] and list(machine.links) == [f"n{host}"]
    assert not former.links and not fenced(world)


def test_address_change_waits_until_the_new_machine_is_reachable() -> None:
    """A mistyped address must not interrupt a service."""
    world, former = cluster()
    machine = lead(world, "10.0.0.20")
    machine.alive = False
    world.run(100)
    assert list(former.active) == ["d"] and former.operations.count("d_start_0") == 1
    world.remotes.boot(machine)
    world.run(60)
    assert list(machine.active) == ["d"] and not former.active and not fenced(world)


def test_host_loss_during_an_address_change_runs_no_resource_twice() -> None:
    world, former = cluster()
    world.crash(1)
    machine = lead(world, "10.0.0.20")
    for _ in range(900):
        world.run(0.1)
        assert len(former.active) + len(machine.active) + len(world.holders("d")) <= 1
    assert list(machine.active) == ["d"] and fenced(world) == ["n1"]


def test_address_change_waits_for_fencing_if_the_old_machine_is_unreachable() -> None:
    """Its service may run on there until it is fenced."""
    world, former = cluster()
    machine = lead(world, "10.0.0.20")
    former.alive = False
    world.run_until(lambda: bool(fenced(world) or machine.active or world.holders("d")), 300)
    assert fenced(world) == ["r1"] and not machine.active and not world.holders("d")
    world.run(60)
    assert list(machine.active) == ["d"] and fenced(world) == ["r1"]


def test_address_change_takes_effect_at_once_if_the_old_machine_was_fenced() -> None:
    world, former = cluster()
    world.remotes.power_loss(former)
    world.run_until(lambda: bool(fenced(world)), 60)
    world.run(1)
    machine = lead(world, "10.0.0.20")
    world.run(60)
    assert list(machine.active) == ["d"] and fenced(world) == ["r1"]


@pytest.mark.parametrize(("hosts", "told"), [("", True), ("n1 r1", True), ("n1,n2", False)])
def test_remote_node_gets_the_watchdog_timeout_if_watchdog_fencing_covers_it(hosts: str, told: bool) -> None:
    """Without a watchdog it then exits. Nodes missing from the watchdog device's host list use another device."""
    world, remote = cluster()
    for host in world.hosts.values():
        host.do(lambda core: core.watchdog(True, world.now))
    world.run(1)
    options = "".join(
        f'<nvpair id="w{name}" name="{name}" value="{value}"/>'
        for name, value in (("have-watchdog", "true"), ("stonith-watchdog-timeout", "10s"))
    )
    world.configure("crm_config", OPTIONS.replace("</cluster", f"{options}</cluster"))
    if hosts:
        pair = f'<instance_attributes id="w-i"><nvpair id="w-l" name="pcmk_host_list" value="{hosts}"/>'
        device = DEVICE.replace("fence_dummy", "fence_watchdog").replace('"fence"', '"w"')
        world.configure("resources", f"<resources>{device[:-2]}>{pair}</instance_attributes></primitive></resources>")
    world.run(5)
    world.remotes.daemon_dies(remote)
    world.run(60)
    assert bool(remote.watchdog_timeouts) is told and set(remote.watchdog_timeouts) <= {"10s"}
