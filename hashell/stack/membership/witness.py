"""Makes the voter a witness for the CIB's term, so that an outdated node gains no quorum with its vote. No I/O.

Every member announces a term: a node the one on its disk, and the voter the one that it requires. All members receive
the announcements in the same order, and so agree whether the vote counts. See docs/internals/commits.md.

An announcement is a CPG message to a group without members.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import NamedTuple

from hashell.model.quorum.witness import ANY_TERM, WITNESS_KEY, WitnessState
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
    """What a member knows. A term is None until it has been reported and announced, and on a new voter."""

    serial: int = 0  #: a message that was queued before a membership change can be delivered after a newer one
    term: int | None = None
    stored_term: int | None = None
    error: str = ""
    kept_term: int | None = None  #: see `ReportTerm`; None in release 1.5
    is_changing: bool = True  #: see `ReportTerm`; release 1.5 needs the voter to require each of its terms

    @classmethod
    def decode(cls, data: bytes) -> Announcement | None:
        """Parse an announcement, ignoring the fields of later releases. Return None if it is malformed."""
        try:
            fields = json.loads(data)
        except (ValueError, RecursionError):
            return None
        match fields:
            case [int(serial), int() | None as term, int() | None as stored_term, str(error), *rest]:
                found = cls(serial, term, stored_term, error[:_MAX_ERROR])
            case _:
                return None
        match rest:
            case [int() | None as kept_term, bool(is_changing), *_]:
                found = found._replace(kept_term=kept_term, is_changing=is_changing)
        terms = (found.term, found.stored_term, found.kept_term)
        return found if all(each is None or ANY_TERM <= each <= MAX_TERM for each in terms) else None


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
        self._refused: frozenset[int] = frozenset()  # by the last decision
        self._ring = 0
        self._is_synchronizing = True
        self._own = Announcement()
        self._heard: dict[int, Announcement] = {}
        self._writing: StoreWitnessTerm | None = None

    @property
    def is_voter(self) -> bool:
        return self._node_id == self._voter

    @property
    def refused_nodes(self) -> frozenset[int]:
        """On a voter that abstains but may vote with an absent node, the member nodes. A new voter needs all nodes."""
        return self._refused if self.is_voter and self._own.term is not None else frozenset()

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
        if self.is_voter:
            self._own = Announcement(term=term, stored_term=term)

    def report(self, term: int, kept_term: int | None = None, *, is_changing: bool = True) -> None:
        """Take the local CIB manager's `ReportTerm`."""
        if not self.is_voter:
            self._change(self._own._replace(term=term, kept_term=kept_term, is_changing=is_changing))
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
        """Decide on the vote, once the members' announcements have arrived."""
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

    def _list_announcements(self) -> list[Announcement]:
        """Return the announcements of the members that are full nodes."""
        return [self._get_announcement(node) for node in self.nodes if node in self._members]

    def _list_terms(self) -> list[int | None]:
        return [each.term for each in self._list_announcements()]

    def _list_qualifying_terms(self) -> list[int]:
        """Return the terms that count for the vote. Release 1.5 counts only stored ones, and all must agree."""
        reported = [each for each in self._list_announcements() if each.term is not None]
        kept = [each.kept_term for each in reported if each.kept_term is not None]
        return kept if len(kept) == len(reported) else [each.term for each in reported if each.term is not None]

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
        if self.is_voter and known:
            self._follow(known)
        required = self._get_announcement(self._voter).term
        is_waived = required == ANY_TERM or ANY_TERM in known
        is_current = required is not None and any(term >= required for term in self._list_qualifying_terms())
        needs_vote = self._voter in self._members and 0 < 2 * len(terms) <= len(self.nodes)
        self.abstainer = self._voter if needs_vote and not (is_waived or is_current) else 0
        self._refused = frozenset(self.nodes).intersection(self._members if self.abstainer else ())
        self._publish()

    def _follow(self, known: list[int]) -> None:
        """Update the voter's term from those on the members' disks.

        Unless a change needs it, the last increment may only mark a departure, and must not exclude the absent node.
        The term before it was stored by a majority, so a voter that has lost that term takes it again.
        """
        own, highest = self._own.term, max(known)
        is_changing = any(each.is_changing for each in self._list_announcements() if each.term is not None)
        least = highest if is_changing else highest - 1
        has_all_nodes = len(known) == len(self.nodes)
        if ANY_TERM in known:
            self._set_term(ANY_TERM)
        elif own is None or own == ANY_TERM:
            if has_all_nodes:
                self._set_term(highest)
        elif has_all_nodes:  # This may lower it, as after a restore: no node is any newer.
            self._set_term(min(highest, max(own, least, min(known))))
        else:
            self._set_term(max(own, least))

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
