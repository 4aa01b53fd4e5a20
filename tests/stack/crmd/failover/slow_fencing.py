"""Controllers whose lost node is blocked long before its fencing ends."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from lxml import etree

from hashell.stack.crmd.failover.lease_recovery import HELD, MUTED
from hashell.stack.crmd.join.dc_side import TAKES_ORDERS
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

OPTIONS = """<crm_config><cluster_property_set id="o">
  <nvpair id="o1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config>"""
DEFAULTS = """<rsc_defaults><meta_attributes id="d">
  <nvpair id="d1" name="resource-stickiness" value="1"/></meta_attributes></rsc_defaults>"""
RESOURCES = """<resources>
  <primitive id="device" class="stonith" type="fence_dummy"/>
  <group id="site">
    <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>
    <primitive id="web" class="ocf" provider="heartbeat" type="nginx"><operations>
      <op id="m" name="monitor" interval="10s"/></operations></primitive>
  </group>
  <group id="data">
    <primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem"/>
    <primitive id="door" class="ocf" provider="heartbeat" type="IPaddr2"/>
  </group></resources>"""
PREFERENCE = """<constraints><rsc_location id="l1" rsc="site" node="n2" score="100"/>
  <rsc_location id="l2" rsc="data" node="n2" score="100"/></constraints>"""


def with_option(name: str, value: str) -> str:
    """Return the options with one more added."""
    end = "</cluster_property_set>"
    return OPTIONS.replace(end, f'<nvpair id="o2" name="{name}" value="{value}"/>{end}')


class SlowDevice(PerfectWorld):
    """The site and the disk run on n2, whose device answers when the test says so. n1 is the DC."""

    def __init__(self, count: int = 3) -> None:
        self.strangers: set[int] = set()  #: nodes whose controllers know nothing of leases, as Pacemaker's
        self.questions: list[etree._Element] = []
        self.asked: list[Callable[[bool], None]] = []
        super().__init__(count, {n: count - n for n in range(1, count + 1)}, listed=True, scheduler=self.decide)
        self.start(*self.machines)
        self.run_until(self.settled, 60)
        self.configure("crm_config", OPTIONS)
        self.configure("rsc_defaults", DEFAULTS)
        self.configure("resources", RESOURCES)
        self.configure("constraints", PREFERENCE)
        self.run_until(lambda: self.settled() and self.holders("web") == self.holders("disk") == [2], 60)
        self.configure("constraints", PREFERENCE.replace('"100"', '"0"'))
        self.tell()
        self.run_until(self.settled, 60)
        assert self.dc() == "n1"

    def decide(self, cib: etree._Element, number: int) -> etree._Element:
        self.questions.append(cib)
        return decide(cib, number)

    def send_peer(self, node_id: int, element: etree._Element, to: str | None) -> None:
        if node_id in self.strangers:
            element.attrib.pop(TAKES_ORDERS, None)
        super().send_peer(node_id, element, to)

    def become_stranger(self, node_id: int) -> None:
        """Replace this node's controller with one of another implementation."""
        self.strangers.add(node_id)
        self.crash(node_id, machine=False)
        self.start(node_id)

    def fence(self, by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        self.asked.append(done)

    def answer(self) -> None:
        """Report a successful fencing to all requesters."""
        for done in self.asked:
            done(True)

    def tell(self, *silent: int, mute: int = 0) -> None:
        """Deliver the lease states that follow a membership change."""
        for node_id in self.up():
            state = MUTED if node_id == mute else HELD
            self.hosts[node_id].do(lambda core, state=state: core.lease(state, silent, self.now))  # type: ignore[misc]

    def freeze(self, node_id: int) -> None:
        """Freeze the node. Its resources stay active."""
        self.frozen = self.hosts.pop(node_id)
        self.frozen.alive = False
        self._views()

    def thaw(self) -> None:
        """Thaw the node. It sees at once that it was alone, and gets its lease state a moment later."""
        host = self.frozen
        host.alive = True
        alone = [(host.node_id, host.name)]
        host.do(lambda core: core.quorum(False, "alone", alone, self.now))
        host.do(lambda core: core.cpg_members(alone, self.now))
        self._views()
        self.hosts[host.node_id] = host
        all_here = [(n, self.name(n)) for n in self.up()]
        for node_id in self.up():
            self.hosts[node_id].do(lambda core: core.cpg_members(all_here, self.now))
        # It reads what the group says, votes included, before it reads what the ring says.
        self.at(0.0015, self._views)
        self.at(0.1, lambda: self.tell(mute=host.node_id))

    def clean_up(self, node_id: int, resource: str) -> None:
        """Clean up a resource on the node."""
        message = etree.Element("message", t="crmd", crm_task="lrm_delete", crm_sys_to="crmd", reference="r")
        request = etree.SubElement(etree.SubElement(message, "crm_xml"), "rsc_op", on_node=self.name(node_id))
        etree.SubElement(request, "primitive", id=resource, **{"class": "ocf"}, provider="heartbeat", type="IPaddr2")
        self.hosts[node_id].do(lambda core: core.client_request("user", message, self.now))

    def operations(self, resource: str) -> list[str]:
        """Return the operations requested for a resource on all running nodes."""
        return [key for n in self.up() for key in self.hosts[n].operations if key.startswith(resource + "_")]


def lost(count: int = 3) -> SlowDevice:
    """Return a cluster where n2 is lost and blocked, its site has failed over, and fencing is pending."""
    world = SlowDevice(count)
    world.crash(2)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.run(1)
    assert len(world.asked) == 1
    return world


def slow_to_put_down(monkeypatch: pytest.MonkeyPatch) -> SlowDevice:
    """Return a cluster where the member n2 is blocked, its server is down, and its address takes 30 s to stop."""
    world = SlowDevice()
    host = world.hosts[2]
    complete = host._complete
    monkeypatch.setattr(host, "_complete", lambda op: world.at(30 * (op.key == "ip_stop_0"), lambda: complete(op)))
    world.tell(mute=2)
    world.run_until(lambda: "ip_stop_0" in host.operations, 5)
    return world
