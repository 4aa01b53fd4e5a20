"""Decides when the CIB is written to disk, and when a client's change is acknowledged. No I/O."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model import election
from hashell.model.cib.document import CallOption
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibOutcome, CibRequest, operation_kind
from hashell.stack.cib import admin_epoch, receipts
from hashell.stack.cib.clients import Clients
from hashell.stack.cib.commits import Commits, HeldChange
from hashell.stack.cib.effects import KeepDiscarded, WriteDisk
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.cib.ticket_records import TicketRecords
from hashell.stack.cib.tickets import Tickets
from hashell.stack.effects import Effect, LogLine, SendPeer
from hashell.stack.wire.cib import messages
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

ADOPTION_PING = 2_000_000_000  # the ping id that asks whether the peers have adopted this node's CIB
#: Clients that write during a failover, which must not depend on a disk. Agents call crm_attribute when they promote.
_FAILOVER_CLIENTS = (*CONTROLLER_NAMES, "crm_attribute")
#: Clients whose changes no user needs to repeat if a merge discards them.
_AUTOMATIC_CLIENTS = (*CONTROLLER_NAMES, election.CLIENT)


class Durability:
    """Connects the local CIB to the disk, the receipts and the term.

    `is_provisional` means that the CIB loaded from disk has changes that a partition merge may still discard, and
    `revocations` are those that were stored with it.
    """

    def __init__(
        self, cib: LocalCib, clients: Clients, *, is_provisional: bool, revocations: TicketRecords | None
    ) -> None:
        self.commits = Commits(cib.node, self._release, lambda: cib.document)
        self.issuer = receipts.ReceiptIssuer()
        self.tickets = Tickets(cib, clients, self.commits.partition, revocations)
        self.knows_terms = {cib.node}  #: members that raise terms themselves
        self.user_admin_epoch = 0
        self._cib = cib
        self._clients = clients
        self._term_reports = self.commits.term_reports
        self._is_provisional = is_provisional
        self._adoption_digests: dict[str, str | None] | None = None  #: by member, while that ping is unanswered

    def void_receipts(self, names: Sequence[str]) -> None:
        """Forget what the members of the previous membership have confirmed. `names` are the new members."""
        self.knows_terms &= {self._cib.node, *names}
        self._adoption_digests = None
        self.issuer.answered.clear()

    def is_void_increment(self, element: etree._Element, source: str | None) -> bool:
        """Return whether a request raises the term for an earlier membership, or for another copy of the CIB."""
        label = element.get(admin_epoch.ALLOWED_BY)
        if admin_epoch.is_increment(element) and label and (source, label) not in self.issuer.answered:
            return True
        return admin_epoch.is_for_other_copy(element, self._cib.document)

    def finish_write(self, serial: int, error: str) -> list[Effect]:
        """Handle the completion of a CIB disk write, which also covers all writes with lower serial numbers."""
        return self.issuer.finish_write(serial, error) + ([] if error else self._term_reports.finish_write(serial))

    def record_change(
        self, element: etree._Element, request: CibRequest, outcome: CibOutcome, previous: etree._Element
    ) -> list[Effect]:
        """Follow a successful request that was applied to `previous`, and write the CIB if that is needed."""
        kind = operation_kind(request.op)
        was_provisional = self._is_provisional
        before, after = CibVersion.of(previous), CibVersion.of(self._cib.document)
        effects = self._follow_term(element, before, after)
        if request.is_update and request.is_full_replace:
            effects += self._finish_merge(previous, request.source or "", is_replaced=outcome.config_changed)
        elif outcome.config_changed and element.get("cib_clientname") not in _AUTOMATIC_CLIENTS:
            self._is_provisional |= not self.commits.partition.has_majority
        writes = outcome.patch is not None and (outcome.config_changed or (kind is not None and kind.writes))
        if writes or before[:2] != after[:2] or was_provisional != self._is_provisional:
            effects.append(self.write())
        is_edit = (outcome.config_changed or before[:2] != after[:2]) and not admin_epoch.is_increment(element)
        if is_edit and not (request.is_update and request.is_full_replace):
            effects += self.commits.record_change() + self.outrank_departed()
        return effects

    def store_tickets(self) -> list[Effect]:
        """Save the ticket records if they have changed, and write the revocations to disk if that is needed."""
        return [*self.tickets.save(), self.write()] if self.tickets.needs_write else self.tickets.save()

    def merge_tickets(self, sender: str, message: etree._Element) -> list[Effect]:
        """Merge a peer's ticket records, and fail the unacknowledged changes that they undo."""
        previous = self._cib.document
        effects = self.tickets.handle_report(sender, message)
        if self._cib.document is not previous:
            effects += self.commits.recheck(self._cib.document)
        return self.store_tickets() + effects

    def may_lead_alone(self) -> bool:
        """Return whether a partition without a majority may raise `admin_epoch` so that its CIB wins a later merge.

        This is done only to protect the state of geo cluster tickets, which a restarted node's CIB lacks. The local CIB
        must be up to date. No member may run Pacemaker, because such a member could never
        catch up with the new value.
        """
        has_tickets = self._cib.document.find("status/tickets/*") is not None
        return has_tickets and not self._cib.peer_versions.behind and self.knows_terms.issuperset(self._cib.members)

    def write(self) -> WriteDisk:
        serial = self.issuer.start_write()
        self._term_reports.start_write(serial, self._cib.document)
        return WriteDisk(self._cib.document, serial, self._is_provisional, self.tickets.start_write())

    def answer_change(
        self,
        element: etree._Element,
        request: CibRequest,
        outcome: CibOutcome,
        before: CibVersion,
        tickets: tuple[str, ...],
    ) -> list[Effect]:
        """Reply to a local client's CIB change.

        For a user's change to the configuration or to `tickets`, the reply waits until the change is safely replicated.
        """
        reply = messages.reply(element, outcome.rc, outcome.output)
        is_exempt = request.is_update or element.get("cib_host") or element.get("cib_clientname") in _FAILOVER_CLIENTS
        version = CibVersion.of(self._cib.document)
        needs_disk = outcome.patch is not None and (outcome.config_changed or version[:2] != before[:2])
        if (needs_disk or tickets) and not (is_exempt or outcome.rc or request.options & CallOption.DRYRUN):
            patch = etree.Element("diff") if outcome.patch is None else outcome.patch
            if outcome.patch is None:
                patch.extend(self.tickets.build_revocation_checks(tickets))
            is_automatic = element.get("cib_clientname") in _AUTOMATIC_CLIENTS
            return self.commits.hold(HeldChange(reply, patch, version.admin_epoch, needs_disk, tickets, is_automatic))
        return self._clients.send(element, reply)

    def _release(self, change: HeldChange) -> list[Effect]:
        effects: list[Effect] = []
        if change.patch is None:
            return self._clients.deliver(change.reply)
        if caveat := change.reply.get(messages.CAVEAT):
            effects.append(LogLine("warning", f"a CIB change is in effect but may be lost: {caveat}"))
        is_edit = change.needs_disk and not change.is_automatic
        if is_edit and not self._is_provisional and not self.commits.partition.has_majority:
            self._is_provisional = True  # it was applied before this node noticed that it was cut off
            effects.append(self.write())
        return effects + self._clients.deliver(change.reply)

    def handle_receipt(self, sender: str, label: str, element: etree._Element) -> list[Effect]:
        requester = element.get("cib_isreplyto")
        if requester is None:
            self.tickets.restamp(receipts.read_tickets(element))
            effects = self.store_tickets()  # The receipt must cover this write.
            return [*effects, self.issuer.issue(sender, label, self._cib.document, self.commits.partition.base_term)]
        return self.commits.receive(sender, label, receipts.read_receipt(element)) if self._cib.is_us(requester) else []

    def outrank_departed(self) -> list[Effect]:
        return self.commits.outrank_departed(self._cib.document) if self._cib.primary and not self._cib.stopping else []

    def _follow_term(self, element: etree._Element, before: CibVersion, after: CibVersion) -> list[Effect]:
        """Track a change of `admin_epoch`, which hashell raises automatically to make a CIB win partition merges.

        An automatic increment triggers a recheck of which peers have a newer CIB. Any other change sets the baseline
        for later increments. A value set by a user also becomes the minimum for uploaded CIBs.
        """
        if after.admin_epoch == before.admin_epoch:
            return []
        if admin_epoch.is_increment(element):
            self._cib.peer_versions.taken(after, before)  # otherwise a late greeting would set the version back
            return [
                LogLine(
                    "info",
                    f"the CIB's admin_epoch was automatically raised to {after.admin_epoch}, "
                    f"so that this partition's CIB takes precedence when partitions merge",
                )
            ]
        self.commits.partition.base_term = after.admin_epoch
        if element.get("cib_update") != "true":
            self.user_admin_epoch = after.admin_epoch
        return []

    def _finish_merge(self, previous: etree._Element, sender: str, *, is_replaced: bool) -> list[Effect]:
        """After a full CIB sync, check whether the client changes that still await a reply have survived.

        If the sync overwrote configuration changes made in a partition without a majority, also back up the old CIB,
        `previous`.
        """
        effects: list[Effect] = [KeepDiscarded(previous)] if is_replaced and self._is_provisional else []
        if self._is_provisional and not is_replaced and self._cib.is_us(sender):  # the peers may have rejected it
            self._adoption_digests = {}
            effects.append(SendPeer(messages.ping(ADOPTION_PING), None))
        elif is_replaced or self.commits.partition.has_majority:
            self._is_provisional = False
        if previous is not self._cib.document and receipts.compute_fingerprint(
            previous
        ) != receipts.compute_fingerprint(self._cib.document):
            self.commits.partition.base_term = CibVersion.of(self._cib.document).admin_epoch
            effects += self.commits.recheck(self._cib.document)
        return effects

    def confirm_adoption(self, sender: str, digest: str | None) -> list[Effect]:
        """Record a member's CIB digest, to confirm that all members have adopted the CIB that this node sent.

        Adoption is confirmed when all digests match and the partition has a majority. The local CIB is then saved
        without the marker of changes that a partition merge could undo.
        """
        digests = self._adoption_digests
        if digests is None:
            return []
        digests[sender] = digest
        if not self.commits.partition.has_majority or any(
            digests.get(name, "") != digest for name in self._cib.members
        ):
            return []
        self._is_provisional = False
        self._adoption_digests = None
        return [self.write()]
