"""Keeps the tickets of the local CIB through restarts and merges, whichever copy of the CIB wins. No I/O.

Every node records the ticket changes that it applies. Nodes exchange their records when they meet, and each writes the
result into its own CIB and into the copies that it adopts. See docs/internals/tickets.md.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from dataclasses import replace

from lxml import etree

from hashell.model.cib import acl, patchset
from hashell.model.cib.document import Rc, copy_tree
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest
from hashell.stack.cib.clients import Clients
from hashell.stack.cib.effects import SaveTickets
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.cib.ticket_records import TAG, TicketRecords, is_active, read_states, write_states
from hashell.stack.cib.write_quorum import Partition
from hashell.stack.effects import Effect, LogLine, SendPeer
from hashell.stack.wire.cib import messages

_TICKET_IN_XPATH = re.compile(r"""ticket_state\[@id=["']([^"']+)["']\]""")


def _list_named(request: CibRequest) -> set[str]:
    """Return the tickets that a request modifies or deletes, even if that changes nothing."""
    if request.op not in ("cib_modify", "cib_delete"):
        return set()
    named = set(_TICKET_IN_XPATH.findall(request.section or ""))
    if request.data is not None and request.data.tag in ("status", "tickets", "ticket_state"):
        named.update(state.get("id", "") for state in request.data.iter("ticket_state"))
    return named


class Tickets:
    """Keeps the ticket records and the local CIB in agreement. `stored` is what the disk had at the start."""

    def __init__(self, cib: LocalCib, clients: Clients, partition: Partition, stored: TicketRecords | None) -> None:
        term, epoch, _ = CibVersion.of(cib.document)
        if stored is None or not epoch:  # The revocations of a wiped CIB may be those of another cluster.
            stored = TicketRecords(term, horizon=term)
        # With another term, the CIB comes from a backup or an older release. The revocations hold all the same.
        horizon = min(stored.horizon, term) if stored.term == term else term
        self._known = TicketRecords(term, horizon, floors=dict(stored.floors))
        self._cib, self._clients, self._partition = cib, clients, partition
        self._states = read_states(cib.document)  #: as last seen in the CIB, whose status changes in place
        self._saved = self._known.copy()
        self._written_floors = dict(stored.floors)
        self._keepers: set[str] = set()  #: the peers that keep records too
        self._revoked: set[str] = set()  #: in this membership
        self._is_reporting = False

    # -- storage ---------------------------------------------------------------------------------------------

    def restore(self, saved: TicketRecords, now: float) -> None:
        """Take over the records of this node's previous CIB manager, and put its tickets back into the CIB."""
        self._known = saved.copy()
        self._known.mark_expired(now)
        self._saved = saved
        self._update_cib()

    def save(self) -> list[Effect]:
        """Return the request to save the records in the run directory, if they have changed."""
        self._known.term = max(self._known.term, CibVersion.of(self._cib.document).admin_epoch)
        if self._known == self._saved:
            return []
        self._saved = self._known.copy()
        return [SaveTickets(self._saved)]

    @property
    def needs_write(self) -> bool:
        """Whether an absent node may have a grant whose revocation this node's disk lacks."""
        return self._known.floors != self._written_floors and not self._partition.is_complete

    def start_write(self) -> TicketRecords:
        """Return the revocations, which are written before the CIB."""
        self._written_floors = dict(self._known.floors)
        return replace(self._known.copy_for_disk(), term=CibVersion.of(self._cib.document).admin_epoch)

    # -- changes ---------------------------------------------------------------------------------------------

    def record_request(self, request: CibRequest) -> tuple[str, ...]:
        """Record the effect of a client's successful request, and return the tickets that it concerns.

        A revocation counts even if it changes nothing here, because an absent node may have a later grant.
        """
        before, states = self._states, read_states(self._cib.document)
        self._states = states
        concerned = {ticket for ticket in {*before, *states} if before.get(ticket) != states.get(ticket)}
        named = _list_named(request)
        if named and not acl.applies_to(self._cib.document, request.user):  # ACLs permit whatever changes nothing
            concerned.update(ticket for ticket in named if not is_active(states.get(ticket)))
        self._record(concerned)
        self._revoked -= concerned
        self._revoked.update(ticket for ticket in concerned if not is_active(states.get(ticket)))
        return tuple(sorted(concerned))

    def restamp(self, tickets: Collection[str]) -> None:
        """Move the tickets whose change awaits its acknowledgement to the present term, which absent nodes lack.

        An older release does not name its `tickets`, so the revocations of this membership always count.
        """
        tickets = {*tickets, *self._revoked}
        term = CibVersion.of(self._cib.document).admin_epoch
        self._record(ticket for ticket in tickets if self._known.get_generation(ticket).admin_epoch < term)
        self._record(ticket for ticket in tickets if self._known.get_state(ticket) != self._states.get(ticket))

    def confirm_provisional(self) -> None:
        """Record the grants that a node took without quorum, once it has gained quorum without meeting a peer."""
        if self._partition.is_quorate and self._partition.reachable == len(self._cib.members) == 1:
            self._record(ticket for ticket, state in self._states.items() if state != self._known.get_state(ticket))

    def _record(self, tickets: Iterable[str]) -> None:
        partition = self._partition
        # All members agree on the majority at the same point of the message order, but learn of quorum separately.
        may_grant = partition.is_quorate or (partition.configured > 0 and partition.has_majority)
        for ticket in tickets:
            state = self._states.get(ticket)
            if state is not None and is_active(state) and not may_grant:
                self._known.put_provisional(ticket, state)
            else:
                self._known.put(ticket, state, CibVersion.of(self._cib.document))

    def build_revocation_checks(self, tickets: Iterable[str]) -> list[etree._Element]:
        """Return patchset changes that are in effect while those of `tickets` that are inactive now stay so."""
        active = "/cib/status/tickets/ticket_state[@id='{}'][@granted='true'][not(@standby='true')]"
        revoked = (ticket for ticket in tickets if not is_active(self._states.get(ticket)) and "'" not in ticket)
        return [etree.Element("change", operation="delete", path=active.format(ticket)) for ticket in revoked]

    # -- peers -----------------------------------------------------------------------------------------------

    def handle_members(self, names: Collection[str], now: float) -> None:
        """Prepare for the exchange of records with a new membership."""
        if set(names) != set(self._cib.members):
            self._revoked.clear()
        self._keepers.intersection_update(names)
        self._is_reporting = False
        self._known.mark_expired(now)

    def to_xml(self) -> etree._Element:
        return self._known.to_xml()

    def handle_report(self, sender: str, message: etree._Element) -> list[Effect]:
        """Merge the records in a peer's greeting or report, and answer with the local ones if they add anything."""
        if "cib_clientid" in message.attrib:  # forwarded for a client, which must not get around the ACLs
            return []
        element = message.find(TAG)
        if element is None:
            self._keepers.discard(sender)
            return []
        reported = TicketRecords.from_xml(element)
        if self._cib.is_us(sender):
            self._is_reporting = False
            return [] if self._known.agrees_with(reported) else self._report()
        self._keepers.add(sender)
        self._known.merge(reported)
        # The sender has applied these revocations too, after it made its report.
        self._record([ticket for ticket in self._revoked if is_active(self._known.get_state(ticket))])
        effects: list[Effect] = []
        if changes := self._update_cib():
            patch = messages.reload_patch(CibVersion.of(self._cib.document))
            patch.extend(changes)
            effects.append(LogLine("info", f"updated the tickets in the local CIB from the records of {sender}"))
            effects += self._clients.notify(message, Rc.OK, patch)
        return effects if self._is_reporting or self._known.agrees_with(reported) else effects + self._report()

    def _report(self) -> list[Effect]:
        self._is_reporting = True
        report = etree.Element("ticket-report", t="cib", cib_op="noop")
        report.append(self.to_xml())
        return [SendPeer(report, None)]

    def _update_cib(self) -> list[etree._Element]:
        """Give the local CIB the recorded tickets without raising its version, and return the changes."""
        previous = self._cib.document
        document = self._build_corrected(previous)
        if document is None:
            return []
        self._cib.activate(document)
        self._states = read_states(document)
        return patchset.changes(previous, document)

    def _build_corrected(self, cib: etree._Element) -> etree._Element | None:
        """Return a copy of a CIB with the recorded tickets, or None if it has them already."""
        present = read_states(cib)
        wanted = self._known.resolve(present)
        if wanted == present:
            return None
        corrected = copy_tree(cib)
        write_states(corrected, wanted)
        return corrected

    def _keeps_records(self, node: str | None) -> bool:
        return node in self._keepers or self._cib.is_us(node or "")

    def correct_copy(self, request: CibRequest) -> tuple[CibRequest, list[Effect]]:
        """Return a request to adopt a peer's whole CIB with the recorded tickets in it, and any report to send.

        The sender's records have arrived before its copy, so the local ones are at least as new.
        """
        if request.data is None or not self._keeps_records(request.source) or len(self._cib.members) < 2:
            return request, []
        corrected = self._build_corrected(request.data)
        if corrected is None or request.has_digest_mismatch:
            return request, []
        return replace(request, data=corrected, digest=None), self._report()

    def record_copy(self, sender: str | None) -> list[Effect]:
        """Follow the adoption of a whole CIB.

        Pacemaker and older releases keep no records, so their winning copy decides, even that a ticket is gone. The
        other nodes must learn of that before this node passes the copy on.
        """
        self._states = read_states(self._cib.document)
        if self._keeps_records(sender):
            return []
        known, before, version = self._known, self._known.copy(), CibVersion.of(self._cib.document)
        if version.admin_epoch > known.term:
            known.term = known.horizon = version.admin_epoch
        for ticket in {*known.records, *self._states}:
            if known.get_state(ticket) != self._states.get(ticket):
                known.put(ticket, self._states.get(ticket), version)
                self._revoked.discard(ticket)
        return self._report() if self._keepers and not known.agrees_with(before) else []
