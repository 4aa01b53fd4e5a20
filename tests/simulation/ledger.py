"""The record of users' writes, and the invariant that one acknowledged with quorum is never lost."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.stack.wire.cib import messages

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster
    from tests.simulation.node import Node


@dataclass
class Write:
    """One write, and the client that waits for its reply. `xpath` matches in a CIB that has it."""

    node: Node
    xpath: str
    rc: int | None = None
    is_acknowledged: bool = False  #: it succeeded with quorum and without a warning
    is_withdrawn: bool = False
    is_alone: bool = False  #: its node was one of two, and answered without the other

    def answer(self, element: etree._Element) -> None:
        self.rc = int(element.get("cib_rc", "0"))
        is_quorate = self.node.ring_is_up and self.node.world.net.node(self.node.id).quorate
        self.is_acknowledged = not self.rc and is_quorate and element.get(messages.CAVEAT) is None
        world = self.node.world
        if is_quorate and len(world.hosts) == 2:
            self.is_alone = not world.nodes.keys() <= set(world.net.node(self.node.id).members)

    def server_gone(self) -> None:
        """Leave the write unacknowledged."""


class Ledger:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._commits: list[Write] = []
        self._tickets: dict[str, Write] = {}
        self._editors: set[Node] = set()  #: the nodes that were sent changes since the last check

    def commit(self, node: Node) -> Write:
        """Add a cluster property that no other write touches."""
        name = f"commit-{len(self._commits)}"
        self._commits.append(Write(node, f"configuration/crm_config/*/nvpair[@id='{name}']"))
        text = (
            f'<cluster_property_set id="options"><nvpair id="{name}" name="{name}" value="1"/></cluster_property_set>'
        )
        return self._send(self._commits[-1], "crm_config", text)

    def set_ticket(self, node: Node, ticket: str, *, granted: bool) -> Write:
        """Grant or revoke a ticket."""
        value = str(granted).lower()
        self._tickets[ticket] = Write(node, f"status/tickets/ticket_state[@id='{ticket}'][@granted='{value}']")
        text = f'<status><tickets><ticket_state id="{ticket}" granted="{value}"/></tickets></status>'
        return self._send(self._tickets[ticket], "status", text)

    def record_replacement(self, old: etree._Element, new: etree._Element) -> None:
        """Stop expecting the commits that a user removes on purpose, as by loading an older configuration."""
        for write in self._commits:
            write.is_withdrawn |= old.find(write.xpath) is not None and new.find(write.xpath) is None

    def forget_tickets(self) -> None:
        """Stop expecting the tickets, which are not stored, before faults that may restart a majority."""
        self._tickets.clear()

    def _send(self, write: Write, section: str, text: str) -> Write:
        self._cluster.note(f"write {write.xpath} through {write.node.name}")
        data = etree.fromstring(text)
        request = messages.command("cib_modify", section=section, data=data, options=CallOption.CAN_CREATE)
        self._cluster.send_to_cib(write.node.id, request, write)
        return write

    def check(self, node: Node) -> None:
        """Raise Violation if the CIB of this node lacks an acknowledged write."""
        cib = node.processes["cib"].core.document
        for write in (*self._commits, *self._tickets.values()):
            if write.is_acknowledged and not write.is_withdrawn and cib.find(write.xpath) is None:
                if not self._has_lost_a_conflict(write):
                    self._cluster.violated(f"the acknowledged write {write.xpath} is lost on {node.name}")
                write.is_acknowledged = False
        self._editors.clear()

    def record_edit(self, node: Node) -> None:
        """Note that a user sends a change to this node, which may conflict with a write on another one."""
        self._editors.add(node)

    def _has_lost_a_conflict(self, write: Write) -> bool:
        """Return whether one of two nodes took this write alone, the other was edited too, and the loser was saved."""
        is_saved = any(cib.find(write.xpath) is not None for cib in write.node.machine.disk.discarded)
        return write.is_alone and bool(self._editors - {write.node}) and is_saved
