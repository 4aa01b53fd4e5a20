"""A node that has just started may have the CIB of the highest version, and know nothing of what the others run."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib import patchset
from hashell.model.cib.document import copy_tree
from hashell.stack.crmd.effects import AttrdRefresh
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.unmet_nodes import RESOURCES

NEWCOMER = 3


class PoorWorld(PerfectWorld):
    """The newcomer's CIB has the highest version, so adopting it erases the resource history."""

    def send_peer(self, node_id: int, element: etree._Element, to: str | None) -> None:
        for generation in element.iter("generation_tuple") if node_id == NEWCOMER else ():
            generation.set("num_updates", "9999")
        super().send_peer(node_id, element, to)

    def cib_request(self, node_id: int, request: AskCib) -> None:
        if request.op == "cib_sync" and request.host:
            etree.strip_elements(self.cib, "lrm")
        super().cib_request(node_id, request)


class InterruptedWorld(PoorWorld):
    """The newcomer announces itself once more while its CIB is spread. After that the DC's own is as new."""

    def cib_request(self, node_id: int, request: AskCib) -> None:
        if request.op == "cib_sync" and request.host:
            self.cib.set("num_updates", "9999")
            announcement = self.hosts[NEWCOMER].core.ctx.request("join_announce", "crmd", "dc", origin="test")
            self.send_peer(NEWCOMER, announcement, None)
        super().cib_request(node_id, request)


def running(world: PerfectWorld) -> list[tuple[int, str]]:
    """Start the cluster and return what runs where. Some resources run on a node other than the DC."""
    world.start(1, 2)
    world.run_until(world.settled, 90)
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.settled() and bool(world.holders("a")), 60)
    found = [(number, name) for number, machine in world.machines.items() for name in machine.active]
    assert any(world.name(number) != world.dc() for number, _ in found)
    return found


def assert_known(world: PerfectWorld, services: list[tuple[int, str]]) -> None:
    world.run(0.5)
    world.run_until(world.settled, 60)
    for number, name in services:
        path = f"status/node_state[@id='{number}']/lrm/lrm_resources/lrm_resource[@id='{name}']/lrm_rsc_op"
        assert "start" in {entry.get("operation") for entry in world.cib.iterfind(path)}, name


@pytest.mark.parametrize("kind", [PoorWorld, InterruptedWorld])
def test_resource_history_is_restored_after_a_newcomers_cib_wins(kind: type[PoorWorld]) -> None:
    world = kind(3, listed=True, scheduler=decide)
    services = running(world)
    world.start(NEWCOMER)
    assert_known(world, services)


def test_resource_history_is_restored_after_the_cib_managers_resync() -> None:
    """They resync on their own, and choose the copy with the higher version."""
    world = PerfectWorld(2, listed=True, scheduler=decide)
    services = running(world)
    before, world.cib = world.cib, copy_tree(world.cib)
    etree.strip_elements(world.cib, "lrm")
    world.cib.set("num_updates", "9999")
    told = etree.Element("notify", t="cib_notify", cib_op="cib_replace", cib_rc="0")
    told.append(patchset.create(before, world.cib))
    for host in world.hosts.values():
        effects = host.core.cib_changed(copy_tree(told), world.now)
        assert AttrdRefresh() in effects, "attributes may be missing, too, and any node may be the one that writes them"
        host.do(lambda _core, effects=effects: effects)  # type: ignore[misc]
    assert_known(world, services)
