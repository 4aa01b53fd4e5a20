"""The record of users' writes, and the invariant that one acknowledged with quorum is never lost.

A grant may end once the cluster services have stopped on every node that had it. A revocation never ends.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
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


@dataclass
class TicketWrite(Write):
    """A write that sets `values` on a ticket. Its `xpath` matches while the ticket lets resources run."""

    values: Mapping[str, str] = field(default_factory=dict)
    may_be_overtaken: bool = False  #: an earlier write was still unanswered when it was sent
    holders: dict[Node, object] = field(default_factory=dict)  #: the nodes that had the grant, with their supervisors

    def answer(self, element: etree._Element) -> None:
        super().answer(element)
        self.holders = {self.node: self.node.supervisor}
        for node in self.node.world.nodes.values():
            manager = node.processes.get("cib")
            if manager and manager.ready and manager.core.document.xpath(self.xpath) and not self.is_alone:
                self.holders[node] = node.supervisor


@dataclass
class TicketHistory:
    """The writes to one ticket: the latest, and the others since all nodes last agreed."""

    latest: TicketWrite
    earlier: list[TicketWrite] = field(default_factory=list)
    may_be_in_standby: bool = False

    def add(self, write: TicketWrite, *, is_settled: bool) -> None:
        self.earlier = [] if is_settled else [*self.earlier, self.latest]
        write.may_be_overtaken = any(each.rc is None for each in self.earlier)
        self.latest = write

    def expect(self, nodes: list[Node]) -> bool | None:
        """Return whether the ticket must let resources run, or None if either is allowed."""
        write = self.latest
        # Each of two nodes without a voter can take writes alone.
        has_rival = write.is_alone and any(each.node is not write.node for each in self.earlier)
        if not write.is_acknowledged or write.may_be_overtaken or has_rival:
            return None
        if write.values.get("granted") == "false" or write.values.get("standby") == "true":
            return False
        if not all(each.is_acknowledged for each in self.earlier):  # A revocation without quorum may still win.
            return None
        is_grant = "granted" in write.values and ("standby" in write.values or not self.may_be_in_standby)
        is_held = any(write.holders.get(node) is node.supervisor for node in nodes)
        return True if is_grant and is_held else None


class Ledger:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._commits: list[Write] = []
        self._tickets: dict[str, TicketHistory] = {}
        self._editors: set[Node] = set()  #: the nodes that were sent changes since the last check

    def commit(self, node: Node) -> Write:
        """Add a cluster property that no other write touches."""
        name = f"commit-{len(self._commits)}"
        self._commits.append(Write(node, f"configuration/crm_config/*/nvpair[@id='{name}']"))
        text = (
            f'<cluster_property_set id="options"><nvpair id="{name}" name="{name}" value="1"/></cluster_property_set>'
        )
        return self._send(self._commits[-1], "crm_config", text)

    def set_ticket(self, node: Node, ticket: str, **values: str) -> Write:
        """Set attributes of a ticket. Its present state is checked first, so that a new grant cannot hide a loss."""
        is_settled = self._cluster.settled(list(self._cluster.nodes))
        if is_settled:
            self._check_tickets(node)
        active = f"status/tickets/ticket_state[@id='{ticket}'][@granted='true'][not(@standby='true')]"
        write = TicketWrite(node, active, values=values)
        if ticket in self._tickets:
            self._tickets[ticket].add(write, is_settled=is_settled)
        history = self._tickets.setdefault(ticket, TicketHistory(write))
        history.may_be_in_standby |= values.get("standby") == "true"
        status = etree.Element("status")
        etree.SubElement(etree.SubElement(status, "tickets"), "ticket_state", {"id": ticket, **values})
        return self._send(write, "status", etree.tostring(status, encoding="unicode"))

    def _check_tickets(self, node: Node) -> None:
        cib, nodes = node.processes["cib"].core.document, list(self._cluster.nodes.values())
        for ticket, history in self._tickets.items():
            is_active = bool(cib.xpath(history.latest.xpath))
            expected = history.expect(nodes)
            if expected not in (None, is_active):
                self._cluster.violated(
                    f"the {'grant' if expected else 'revocation'} of {ticket} is lost on {node.name}"
                )
            if expected:
                history.latest.holders = {each: each.supervisor for each in nodes}

    def record_replacement(self, old: etree._Element, new: etree._Element) -> None:
        """Stop expecting the commits that a user removes on purpose, as by loading an older configuration."""
        for write in self._commits:
            write.is_withdrawn |= old.find(write.xpath) is not None and new.find(write.xpath) is None

    def _send(self, write: Write, section: str, text: str) -> Write:
        self._cluster.note(f"write {text if section == 'status' else write.xpath} through {write.node.name}")
        data = etree.fromstring(text)
        request = messages.command("cib_modify", section=section, data=data, options=CallOption.CAN_CREATE)
        self._cluster.send_to_cib(write.node.id, request, write)
        return write

    def check(self, node: Node) -> None:
        """Raise Violation if the CIB of this node lacks an acknowledged write."""
        cib = node.processes["cib"].core.document
        for write in self._commits:
            if write.is_acknowledged and not write.is_withdrawn and cib.find(write.xpath) is None:
                if not self._has_lost_a_conflict(write):
                    self._cluster.violated(f"the acknowledged write {write.xpath} is lost on {node.name}")
                write.is_acknowledged = False
        self._check_tickets(node)
        self._editors.clear()

    def record_edit(self, node: Node) -> None:
        """Note that a user sends a change to this node, which may conflict with a write on another one."""
        self._editors.add(node)

    def _has_lost_a_conflict(self, write: Write) -> bool:
        """Return whether one of two nodes took this write alone, the other was edited too, and the loser was saved."""
        is_saved = any(cib.find(write.xpath) is not None for cib in write.node.machine.disk.discarded)
        return write.is_alone and bool(self._editors - {write.node}) and is_saved
