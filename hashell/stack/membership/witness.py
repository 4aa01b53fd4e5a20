"""Makes the voter a witness for the CIB's term, so that an outdated node gains no quorum with its vote. No I/O.

Every member announces a term: a node the one on its disk, and the voter the highest that it has heard of. All members
receive the announcements in the same order, and so agree whether the vote counts. See docs/internals/commits.md.

An announcement is a CPG message to a group without members, which older releases drop silently.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import NamedTuple

from hashell.model.witness import ANY_TERM, WITNESS_KEY, WitnessState
from hashell.stack.effects import Effect, LogLine, SetTimer
from hashell.stack.membership.cmap.store import Cmap
from hashell.stack.membership.cpg.messages import Mcast
from hashell.stack.membership.effects import StoreWitnessTerm

GROUP = b"hashell-witness\0"
RETRY_TIMER = "witness.retry"
MAX_TERM = 2**63 - 1
_RETRY_SECONDS = 5.0
_MAX_ERROR = 200


class Announcement(NamedTuple):
    """What a member knows. A term is None before the CIB manager has reported it, and on a new voter."""

    serial: int = 0  #: a message that was queued before a membership change can be delivered after a newer one
    term: int | None = ANY_TERM
    stored_term: int | None = None
    error: str = ""

    @classmethod
    def decode(cls, data: bytes) -> Announcement | None:
        """Parse an announcement, ignoring the fields of later releases. Return None if it is malformed."""
        try:
            fields = json.loads(data)
        except (ValueError, RecursionError):
            return None
        match fields:
            case [int(serial), int() | None as term, int() | None as stored_term, str(error), *_]:
                if all(each is None or ANY_TERM <= each <= MAX_TERM for each in (term, stored_term)):
                    return cls(serial, term, stored_term, error[:_MAX_ERROR])
        return None


class Witness:
    """Decides whether the voter's vote counts and, on the voter, keeps its term. It needs exactly one voter.

    `send` multicasts a service message. At most one StoreWitnessTerm is outstanding, and `handle_stored` answers it.
    """

    def __init__(self, node_id: int, out: list[Effect], send: Callable[[bytes], None], cmap: Cmap) -> None:
        self.abstainer = 0  #: the id of the voter while its vote does not count
        self.on_change: Callable[[], None] = lambda: None  #: called when that changes within a membership
        self._node_id, self._out, self._send, self._cmap = node_id, out, send, cmap
        self._voter = 0
        self.nodes: tuple[int, ...] = ()  #: the configured nodes other than the voter
        self._members: tuple[int, ...] = ()
        self._ring = 0
        self._is_synchronizing = True
        self._own = Announcement(term=None)
        self._heard: dict[int, Announcement] = {}
        self._writing: StoreWitnessTerm | None = None

    # ----------------------------------------------------------------- inputs

    def configure(self, nodes: tuple[int, ...], voters: tuple[int, ...]) -> None:
        """Apply the node list of corosync.conf, in which `nodes` includes the voters."""
        before, self._voter = self._voter, voters[0] if len(voters) == 1 else 0
        self.nodes = tuple(node for node in nodes if node not in voters)
        if before != self._voter and self._members:
            self.announce()
        self._update()

    def load(self, term: int | None) -> None:
        """Take the term from the voter's disk, or None if it has none."""
        if self._node_id == self._voter:
            self._own = Announcement(term=term, stored_term=term)

    def report(self, term: int) -> None:
        """Take the term that the local CIB manager has stored."""
        if self._node_id != self._voter:
            self._change(self._own._replace(term=term))
            self._publish()

    def begin_membership(self, members: tuple[int, ...], ring: int) -> None:
        """Forget the announcements. The vote stays as it is until `activate`."""
        self._members, self._ring, self._is_synchronizing = members, ring, True
        self._heard.clear()

    def announce(self) -> None:
        """Send this member's announcement, as every membership needs."""
        if self._voter:
            data = json.dumps(self._own).encode()
            self._send(Mcast(GROUP, 0, self._node_id, data, 0).encode())

    def activate(self) -> None:
        """Decide on the vote. A member that has not announced itself by now runs an older release."""
        self._is_synchronizing = False
        self._decide()

    def receive(self, sender: int, data: bytes) -> None:
        """Handle a member's announcement."""
        announcement = Announcement.decode(data)
        if announcement is not None and announcement.serial >= self._get_announcement(sender).serial:
            self._heard[sender] = announcement
            self._update()

    def accept_members(self) -> None:
        """Let the voter take the term of the present members, because an operator has decided to start with them."""
        known = [term for term in self._list_terms() if term is not None]
        if self.abstainer == self._node_id and known:
            self._set_term(max(known))

    def handle_stored(self, error: str) -> None:
        """Handle the result of StoreWitnessTerm."""
        assert self._writing is not None
        written, self._writing = self._writing, None
        if not error:
            self._change(self._own._replace(stored_term=written.term, error=""))
            self.store()
            return
        if error != self._own.error:
            self._out.append(LogLine("warning", f"cannot store the CIB's term: {error}; retrying"))
        self._change(self._own._replace(stored_term=None, error=error))
        self._out.append(SetTimer(RETRY_TIMER, _RETRY_SECONDS))

    def store(self) -> None:
        """Start writing the voter's term, unless it is on disk or another write is in progress."""
        if self._writing is None and self._own.term is not None and self._own.term != self._own.stored_term:
            self._writing = StoreWitnessTerm(self._own.term)
            self._out.append(self._writing)

    # -------------------------------------------------------------- internals

    def _get_announcement(self, member: int) -> Announcement:
        return self._heard.get(member, Announcement())

    def _list_terms(self) -> list[int | None]:
        """Return the terms of the members that are full nodes."""
        return [self._get_announcement(node).term for node in self.nodes if node in self._members]

    def _change(self, own: Announcement) -> None:
        if own != self._own:
            self._own = own._replace(serial=own.serial + 1)
            self.announce()

    def _set_term(self, term: int) -> None:
        if term != self._own.term:
            self._change(self._own._replace(term=term))
            if not self._own.error:
                self.store()

    def _update(self) -> None:
        if self._is_synchronizing:
            self._publish()
            return
        before = self.abstainer
        self._decide()
        if self.abstainer != before:
            self.on_change()

    def _decide(self) -> None:
        terms = self._list_terms()
        known = [term for term in terms if term is not None]
        if self._node_id == self._voter and known:
            self._follow(known)
        required = self._get_announcement(self._voter).term
        is_waived = required == ANY_TERM or ANY_TERM in known
        is_current = required is not None and any(term >= required for term in known)
        needs_vote = 0 < 2 * len(terms) <= len(self.nodes)
        self.abstainer = self._voter if needs_vote and not (is_waived or is_current) else 0
        self._publish()

    def _follow(self, known: list[int]) -> None:
        """Update the voter's term from those of the members."""
        own = self._own.term
        if ANY_TERM in known:
            self._set_term(ANY_TERM)
        elif len(known) == len(self.nodes):  # This may lower it, as after a restore: no node is any newer.
            self._set_term(max(known))
        elif own is not None and own != ANY_TERM:
            self._set_term(max(own, *known))

    def _publish(self) -> None:
        if not self._voter:
            self._cmap.drop(WITNESS_KEY)
            return
        if self._is_synchronizing and self._members:
            return
        voter, known = self._get_announcement(self._voter), [term for term in self._list_terms() if term is not None]
        state = WitnessState(self._voter, self._ring, self._own.term, max(known, default=None))
        if voter.term != ANY_TERM and ANY_TERM not in known:
            state = state._replace(required_term=voter.term, stored_term=voter.stored_term)
        state = state._replace(is_abstaining=bool(self.abstainer), error=voter.error)
        self._cmap.put_text(WITNESS_KEY, json.dumps(state))
