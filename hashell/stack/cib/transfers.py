"""Whole CIBs on their way to a peer, and the changes that overtake them. Pure.

A copy is made at one place in the group's order and arrives at a later one. Whoever took it as it is would lose the
changes between the two, which all others have. So its sender marks the first place: it announces the copy, and makes
it when the announcement comes back. Who is to get it keeps the changes from there on, and carries them out on the copy
before he takes it (docs/reference/daemons.md 2.6).

Not so with a copy that is older than the receiver's CIB, or than one that either knows of: changes that are news to it
alone would have it pass for the newer one (`meetings.py`).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace

from lxml import etree

from hashell.model.document import copy_tree, shallow
from hashell.model.request.apply import CibRequest, Surroundings
from hashell.model.request.status import carry_out
from hashell.model.version import CibVersion
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.wire.cib import messages

#: Changes and announcements that are kept for a sender that hangs. Then its copy is taken as it comes.
_KEPT = 500
#: Whole CIBs among these: each is carried out on every later copy.
_KEPT_WHOLE = 4


@dataclass(frozen=True, slots=True)
class _Place:
    changes: int  #: how many were kept before the announcement
    least: CibVersion  #: a copy that has less is an old one


@dataclass(frozen=True, slots=True)
class _Due:
    request: etree._Element
    requester: str
    to: str | None


class Transfers:
    """The copies that `node` sends, and those that it expects."""

    def __init__(self, node: str) -> None:
        self._node = node
        self._number = 0
        self._due: dict[str, _Due] = {}  #: our own by their numbers, until the announcement is back
        self._expected: dict[tuple[str | None, str | None], _Place] = {}  #: by sender and number
        self._changes: list[CibRequest] = []

    def begin(self, request: etree._Element, requester: str, to: str | None) -> SendPeer:
        """Our CIB is to go `to` one peer, or to all, as the answer to a request of `requester`."""
        self._number += 1
        self._due[str(self._number)] = _Due(shallow(request), requester, to)
        return SendPeer(messages.announcement(str(self._number), to), None)

    def announced(self, sender: str, announcement: etree._Element, cib: etree._Element, behind: bool) -> list[Effect]:
        """Here, in the order of the group, `sender` makes a copy. behind: we know of a newer CIB than ours, `cib`."""
        to, number = announcement.get(messages.COPY_FOR), announcement.get(messages.COPY_NUMBER, "")
        if to is None or to.lower() == self._node.lower():
            self._expected[sender, number] = _Place(len(self._changes), CibVersion.of(cib))
            self._limit()
        due = self._due.pop(number, None) if sender.lower() == self._node.lower() else None
        if due is None:
            return []
        copy = messages.sync_copy(due.request, due.requester, cib)
        copy.set(messages.COPY_NUMBER, number)
        if behind:
            copy.set(messages.COPY_OLD, "true")
        return [SendPeer(copy, due.to)]

    def keep_of(self, senders: Collection[str]) -> None:
        """Only these have surely heard the same changes as we have: the copies of others are taken as they come."""
        self._expected = {key: place for key, place in self._expected.items() if key[0] in senders}
        if not self._expected:
            self._changes.clear()

    def newer_known(self, version: CibVersion) -> None:
        """A peer has a CIB of this epoch, which the senders of the copies under way may not know yet."""
        least = version._replace(num_updates=0)
        self._expected = {key: replace(place, least=max(place.least, least)) for key, place in self._expected.items()}

    def heard(self, element: etree._Element, around: Surroundings) -> CibRequest:
        """A change of the group as it is to be carried out: a copy with all that has overtaken it."""
        request = CibRequest.of(element)
        place = self._expected.pop((request.source, element.get(messages.COPY_NUMBER)), None)
        if place is not None and element.get(messages.COPY_OLD) is None:
            request = self._caught_up(request, place, around)
        if self._expected:
            self._changes.append(replace(request, data=None if request.data is None else copy_tree(request.data)))
            self._limit()
        else:
            self._changes.clear()
        return request

    def _caught_up(self, copy: CibRequest, place: _Place, around: Surroundings) -> CibRequest:
        changes = self._changes[place.changes :]
        if not changes or copy.data is None or not copy.brings_whole or copy.damaged:
            return copy
        if CibVersion.of(copy.data) < place.least:
            return copy
        cib = copy_tree(copy.data)
        for change in changes:
            cib = carry_out(cib, change, around).document
        return replace(copy, data=cib, digest=None)

    def _limit(self) -> None:
        whole = sum(change.brings_whole for change in self._changes)
        if len(self._expected) + len(self._changes) > _KEPT or whole > _KEPT_WHOLE:
            self.keep_of(())

    def check_invariants(self) -> None:
        assert all(place.changes <= len(self._changes) for place in self._expected.values())
        assert self._expected or not self._changes
