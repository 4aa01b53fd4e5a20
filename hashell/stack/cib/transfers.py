"""Transfers of the whole CIB between peers, without losing changes made during the transfer. No I/O.

A copy of the CIB lacks the changes that are delivered while it is in transit. The sender therefore first broadcasts an
announcement, and copies its CIB when that announcement is delivered. The receiver records all changes from the same
point. It replays them on the copy before adopting it (docs/protocols/daemons.md 2.6). For a sender that makes no
announcements, the receiver's own request marks that point (`pacemaker_copies.py`).

No changes are replayed if the sender or the receiver knows that some node has a newer CIB than the copy. Replaying
raises the copy's version, which could make an outdated CIB look like the newest (`peer_versions.py`).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace

from lxml import etree

from hashell.model.cib.document import copy_tree, shallow_copy
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest, RequestContext
from hashell.model.cib_requests.status_updates import execute_request
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.wire.cib import messages

# Maximum changes and announcements buffered for a hung sender. Beyond that, its copy is used without replay.
_KEPT = 500
# Maximum full CIBs among them, because each is replayed on every later copy.
_KEPT_WHOLE = 4


@dataclass(frozen=True, slots=True)
class _ExpectedCopy:
    changes: int  # number of changes buffered before the announcement
    least: CibVersion  # a copy with a lower version is outdated


@dataclass(frozen=True, slots=True)
class _OutgoingCopy:
    request: etree._Element
    requester: str
    to: str | None


def read_copy_number(copy: etree._Element) -> str | None:
    """Return what links a copy to the point of the message order at which it was made, or None if that is unknown."""
    return copy.get(messages.COPY_NUMBER) or messages.read_repeat_label(copy)


class Transfers:
    """Tracks the complete CIB copies that this node is about to send to peers or to receive from them.

    Changes that arrive while a copy is in transit are recorded, so that they can be applied to that copy.
    """

    def __init__(self, node: str) -> None:
        self._node = node
        self._number = 0
        self._due: dict[str, _OutgoingCopy] = {}  #: our own by their numbers, until the announcement is back
        self._expected: dict[tuple[str | None, str | None], _ExpectedCopy] = {}  #: by sender and number
        self._changes: list[CibRequest] = []

    def begin(self, request: etree._Element, requester: str, to: str | None) -> SendPeer:
        """Return the broadcast that announces a transfer of this node's full CIB, in response to a sync request.

        The CIB itself follows later. `to` is the receiving node, or None for all nodes.
        """
        self._number += 1
        self._due[str(self._number)] = _OutgoingCopy(shallow_copy(request), requester, to)
        return SendPeer(messages.announcement(str(self._number), to), None)

    def handle_announcement(
        self, sender: str, announcement: etree._Element, cib: etree._Element, behind: bool
    ) -> list[Effect]:
        """Handle a node's announcement that it is about to send its whole CIB.

        If this node made the announcement, it now sends the CIB, flagged as outdated if `behind` is true. If this node
        is a recipient, it starts recording CIB changes, to replay them on the copy when that arrives.
        """
        to, number = announcement.get(messages.COPY_FOR), announcement.get(messages.COPY_NUMBER, "")
        if to is None or to.lower() == self._node.lower():
            self.expect(sender, number, CibVersion.of(cib))
        due = self._due.pop(number, None) if sender.lower() == self._node.lower() else None
        if due is None:
            return []
        copy = messages.sync_copy(due.request, due.requester, cib)
        copy.set(messages.COPY_NUMBER, number)
        if behind:
            copy.set(messages.COPY_OLD, "true")
        return [SendPeer(copy, due.to)]

    def expect(self, sender: str, number: str, least: CibVersion) -> None:
        """Start recording changes for the copy that `sender` makes at this point of the message order.

        They are replayed only on a copy that has at least the version `least`.
        """
        self._expected[sender, number] = _ExpectedCopy(len(self._changes), least)
        self._limit()

    def retain_senders(self, senders: Collection[str]) -> None:
        """Stop recording changes for the copies of the CIB in transit from nodes that are not in `senders`.

        Changes made while a copy is in transit are normally replayed on it when it arrives. That is unsafe if the
        sender has left the membership, because it may have seen different changes.
        """
        self._expected = {key: place for key, place in self._expected.items() if key[0] in senders}
        if not self._expected:
            self._changes.clear()

    def record_newer_version(self, version: CibVersion) -> None:
        """Record a peer's CIB version, so that older CIBs still in transit are treated as outdated."""
        least = version._replace(num_updates=0)
        self._expected = {key: replace(place, least=max(place.least, least)) for key, place in self._expected.items()}

    def heard(self, element: etree._Element, around: RequestContext) -> CibRequest:
        """Parse a peer's CIB change request, making sure that a full CIB sync does not undo concurrent changes.

        A peer announces a sync before it sends its CIB. Changes that arrive in between are recorded. When the CIB
        arrives, they are applied to it before the request is returned.
        """
        request = CibRequest.of(element)
        place = self._expected.pop((request.source, read_copy_number(element)), None)
        if place is not None and element.get(messages.COPY_OLD) is None:
            request = self._replay_changes(request, place, around)
        if self._expected:
            self._changes.append(replace(request, data=None if request.data is None else copy_tree(request.data)))
            self._limit()
        else:
            self._changes.clear()
        return request

    def _replay_changes(self, copy: CibRequest, place: _ExpectedCopy, around: RequestContext) -> CibRequest:
        changes = self._changes[place.changes :]
        if not changes or copy.data is None or not copy.is_full_replace or copy.has_digest_mismatch:
            return copy
        if CibVersion.of(copy.data) < place.least:
            return copy
        cib = copy_tree(copy.data)
        for change in changes:
            cib = execute_request(cib, change, around).document
        return replace(copy, data=cib, digest=None)

    def _limit(self) -> None:
        whole = sum(change.is_full_replace for change in self._changes)
        if len(self._expected) + len(self._changes) > _KEPT or whole > _KEPT_WHOLE:
            self.retain_senders(())

    def check_invariants(self) -> None:
        assert all(place.changes <= len(self._changes) for place in self._expected.values())
        assert self._expected or not self._changes
