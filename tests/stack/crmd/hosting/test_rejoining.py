"""The host of a remote node joins, and the CIB that has won does not know what it has done there."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.document import copy_tree
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.hosting.remotecluster import CONNECTION, cluster, records, state

_STAYS = '<meta_attributes id="r1-a"><nvpair id="r1-n" name="requires" value="nothing"/></meta_attributes>'
_ROLE = (
    '<resources><primitive id="d"><meta_attributes id="d-a"><nvpair id="d-r" name="target-role" value="{}"/>'
    "</meta_attributes></primitive></resources>"
)


def go_back_to(world: PerfectWorld, former: etree._Element) -> None:
    now = state(world)
    now.getparent().replace(now, former)


@pytest.mark.parametrize("stays", [True, False])
def test_what_was_stopped_there_for_want_of_quorum_starts_again(stays: bool) -> None:
    """The connection stays, as it does while something slow is being stopped."""
    world, remote = cluster(connection=CONNECTION.replace("<operations>", _STAYS * stays + "<operations>"))
    former = copy_tree(state(world))
    others = [world.freeze(3), world.freeze(2)]
    world.run_until(lambda: "d" not in remote.active, 30)
    world.run(1)
    assert bool(remote.links) == stays
    go_back_to(world, former)
    for host in others:
        world.thaw(host)
    world.run(60)
    assert list(remote.active) == ["d"] and remote.recurring
    assert not any(host.fencing for host in world.hosts.values())


def join_anew(world: PerfectWorld) -> None:
    """All others, as the DC is gone."""
    world.crash(next(number for number in (2, 3) if world.name(number) == world.dc()))
    world.run(30)


def test_what_was_started_there_is_not_started_again() -> None:
    world, remote = cluster()
    world.configure("resources", _ROLE.format("Stopped"))
    world.run(10)
    former = copy_tree(state(world))
    world.configure("resources", _ROLE.format("Started"))
    world.run(10)
    done = list(remote.operations)
    go_back_to(world, former)
    join_anew(world)
    assert remote.operations == done and not world.holders("d")


def test_an_ordinary_join_changes_nothing_there() -> None:
    world, remote = cluster()
    world.remotes.resource_dies(remote, "d")
    world.run(30)
    before, done = etree.tostring(state(world)), list(remote.operations)
    assert "d_last_failure_0" in records(world, "r1", "d")
    join_anew(world)
    assert (etree.tostring(state(world)), remote.operations) == (before, done)
