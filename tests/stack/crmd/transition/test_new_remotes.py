"""A new remote node may already run a resource, which starts elsewhere only after every member has tried to connect."""

from __future__ import annotations

from collections.abc import Collection

import pytest

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.remotes import RemoteMachine
from tests.stack.crmd.remote.remotecluster import CONNECTION, DEVICE, PLACES, SERVICE, fenced
from tests.stack.crmd.transition.connection_rounds import NOT_FATAL, RECONNECTING, ROUND, find_dc

_OLD = SERVICE.replace('"d', '"old')
_STICKY = (
    '<rsc_defaults><meta_attributes id="s"><nvpair id="s1" name="resource-stickiness" value="100"/></meta_attributes>'
    "</rsc_defaults>"
)
#: A wrong key fails an attempt at once. A closed port is tried until the start times out.
_REFUSALS = pytest.mark.parametrize("at_once", [True, False], ids=["wrong_key", "closed_port"])
_SETTINGS = pytest.mark.parametrize(
    ("options", "connection"),
    [({}, CONNECTION), (NOT_FATAL, CONNECTION), ({}, RECONNECTING), ({"stonith-enabled": "false"}, CONNECTION)],
    ids=["default", "not_fatal", "reconnect_interval", "no_fencing"],
)


def _start_cluster(options: dict[str, str], resources: str = _OLD, members: int = 3) -> PerfectWorld:
    world = PerfectWorld(members, listed=True, scheduler=lambda cib, number: decide(cib, number, world.now))
    world.start(*range(1, members + 1))
    world.run_until(world.settled, 60)
    values = {"stonith-enabled": "true", **options}
    pairs = "".join(f'<nvpair id="o-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    properties = f'<crm_config><cluster_property_set id="o">{pairs}</cluster_property_set></crm_config>'
    sections = f"{properties}<resources>{DEVICE}{resources}</resources>{_STICKY}"
    world.configure("configuration", f"<configuration>{sections}</configuration>")
    world.run(5)
    return world


def _add_node(
    world: PerfectWorld, admitted: Collection[str], at_once: bool, connection: str = CONNECTION, service: str = SERVICE
) -> tuple[RemoteMachine, list[str]]:
    """Add r1, which already runs d and refuses all but the `admitted` hosts. Return it, and a log of those refused."""
    remote = world.remotes.add("r1")
    remote.active["d"] = None
    connect, refused = world.remotes._connect, []

    def connect_if_admitted(host, node, number):
        if host.name in admitted:
            connect(host, node, number)
        else:
            refused.append(host.name)
            host.do(lambda core: core.remote_refused(node.name, number, "refused", at_once, world.now))

    world.remotes._connect = connect_if_admitted  # type: ignore[method-assign]
    sections = f"<resources>{connection}{service}</resources>{PLACES}"
    world.configure("configuration", f"<configuration>{sections}</configuration>")
    return remote, refused


def _count_operations(world: PerfectWorld, key: str) -> int:
    return sum(host.operations.count(key) for host in world.hosts.values())


@_REFUSALS
@_SETTINGS
@pytest.mark.parametrize("admitted", ["n2", "n3"])
def test_resource_stays_on_a_new_node_that_only_a_later_member_reaches(
    admitted: str, options: dict[str, str], connection: str, at_once: bool
) -> None:
    world = _start_cluster(options)
    remote, refused = _add_node(world, {admitted}, at_once, connection)
    world.run(ROUND)
    assert refused[0] == "n1" and list(remote.links) == [admitted]
    assert "d" in remote.active and not _count_operations(world, "d_start_0") and not fenced(world)


@_REFUSALS
@_SETTINGS
def test_resource_starts_without_fencing_once_every_member_was_refused(
    options: dict[str, str], connection: str, at_once: bool
) -> None:
    world = _start_cluster(options)
    _, refused = _add_node(world, (), at_once, connection)
    world.run_until(lambda: bool(world.holders("d")), ROUND)
    assert set(refused) == {"n1", "n2", "n3"}
    assert not _count_operations(world, "old_stop_0")
    world.run(10 if at_once else ROUND)
    assert not fenced(world)


@_REFUSALS
@pytest.mark.parametrize("admitted", [{"n2"}, {"n3"}, set()], ids=["n2", "n3", "all_refused"])
def test_new_dc_lets_the_remaining_members_try(admitted: set[str], at_once: bool) -> None:
    world = _start_cluster({}, members=4)
    former = find_dc(world).ctx.node_id
    remote, refused = _add_node(world, admitted, at_once)
    world.run_until(lambda: bool(world.cib.xpath("//lrm_rsc_op[@id='r1_last_failure_0']")), ROUND)
    world.crash(former)
    world.run_until(lambda: bool(remote.links or world.holders("d")), 2 * ROUND)
    if admitted:
        world.run(30)
        assert "d" in remote.active and not _count_operations(world, "d_start_0") and "r1" not in fenced(world)
    else:
        assert {"n1", "n2", "n3"} <= set(refused) and "r1" in fenced(world)


@pytest.mark.parametrize(
    ("resources", "id"),
    [
        (_OLD, "old"),
        (f'<group id="g">{_OLD}</group>', "old"),
        (f'<clone id="c">{_OLD}</clone>', "old"),
        ('<bundle id="b"><podman image="web"/></bundle>', "b-podman-0"),
    ],
    ids=["primitive", "group", "clone", "bundle"],
)
def test_running_resource_recovers_while_the_members_try(resources: str, id: str) -> None:
    world = _start_cluster({}, resources)
    _, refused = _add_node(world, (), at_once=False)
    world.run(8)
    host = world.holders(id)[0]
    world.hosts[host].resource_dies(id)
    world.run_until(lambda: host in world.holders(id), 12)
    assert set(refused) == {"n1"} and not world.holders("d")


def test_resource_of_a_lost_member_fails_over_while_the_members_try() -> None:
    world = _start_cluster({})
    (holder,) = world.holders("old")
    assert holder != find_dc(world).ctx.node_id
    _add_node(world, (), at_once=False)
    world.run(8)
    world.crash(holder)
    world.run_until(lambda: bool(world.holders("old")), 12)
    assert fenced(world) == [f"n{holder}"] and not world.holders("d")


def test_new_member_of_a_running_group_waits_for_its_probe() -> None:
    world = _start_cluster({}, f'<group id="g">{_OLD}</group>')
    remote, _ = _add_node(world, {"n2"}, at_once=False, service=f'<group id="g">{SERVICE}</group>')
    world.run_until(lambda: bool(remote.links), ROUND)
    assert not _count_operations(world, "d_start_0") and not _count_operations(world, "old_stop_0")
