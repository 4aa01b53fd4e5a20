"""The survivor record of a two-node cluster, and the timers for starting alone. No I/O.

The record states that the peer has run nothing since the two nodes last shared a membership. The peer gains quorum only
by joining this node, so its packets are dropped while a binding record may be on disk. Under `start-alone=never` the
record is only advisory: it never delays a join and never permits a start. See docs/internals/start-alone.md.
"""

from __future__ import annotations

import json
import zlib

from hashell.model.events import EventId
from hashell.model.quorum.survivor_record import (
    STABLE_SECONDS,
    STATE_KEY,
    Evidence,
    Mode,
    PeerReport,
    SurvivorRecord,
    SurvivorState,
)
from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from hashell.stack.membership.cmap.store import Cmap
from hashell.stack.membership.effects import StartAlone, StoreSurvivorRecord
from hashell.stack.membership.votequorum.calculation import VoteConfig

TIMER_PREFIX = "survivor."
_RECHECK, _ATTEMPT, _STABLE = (TIMER_PREFIX + name for name in ("recheck", "attempt", "stable"))
#: Seconds between attempts to start alone.
RETRY_SECONDS = 60.0
# Seconds before a failed write is repeated, and for which a peer that did not join must be silent to count as gone.
_RECHECK_SECONDS = 5.0
_EMPTY = SurvivorRecord()


def find_pair(members: tuple[int, ...], votes: VoteConfig | None) -> tuple[int, ...]:
    """Return the sorted node ids if there are two, and neither can gain quorum before it has seen the other."""
    if votes is None or len(members) != 2 or votes.device or votes.auto_tie_breaker or votes.allow_downscale:
        return ()
    is_even = (votes.votes, votes.expected) == (1, 2)
    return tuple(sorted(members)) if votes.two_node and votes.waits_for_all and is_even else ()


def encode_record(record: SurvivorRecord, owner: int, pair: tuple[int, ...], ring_seq: int) -> bytes:
    """Return the contents of the record's file: a checksum, and one line of JSON."""
    body = json.dumps([owner, pair, ring_seq, record]).encode()
    return b"%08x %s\n" % (zlib.crc32(body), body)


def decode_record(data: bytes, owner: int, pair: tuple[int, ...], ring_seq: int) -> SurvivorRecord:
    """Parse a record's file. The evidence is INVALID unless it is intact and was written for these nodes and number.

    Every start of a membership daemon, Corosync included, changes the stored ring sequence number. A record with
    another number has therefore missed a run in which the peer may have joined.
    """
    try:
        record = SurvivorRecord.from_list(json.loads(data.partition(b" ")[2])[3])
    except (ValueError, TypeError, LookupError, RecursionError):
        return SurvivorRecord(Evidence.INVALID)
    return record if encode_record(record, owner, pair, ring_seq) == data else SurvivorRecord(Evidence.INVALID)


class Survivor:
    """Keeps the survivor record, and requests attempts to start alone. It is inactive unless `pair` is set.

    At most one StoreSurvivorRecord is outstanding, and `stored` must answer it. `StartAlone` is answered through
    `end_attempt`.
    """

    def __init__(self, node_id: int, pair: tuple[int, ...], ring_seq: int, out: list[Effect], cmap: Cmap) -> None:
        self.pair = pair
        self.record = _EMPTY
        self.may_bind = False  #: a binding record may be on disk, or on its way there
        self.is_peer_calling = False  #: the peer has sent packets lately, so the record is kept off the disk
        self._node_id, self._ring_seq, self._out, self._cmap = node_id, ring_seq, out, cmap
        self._is_proven = False  # no membership with the peer can have been missed since the evidence
        self._stored: bytes | None = None  # the file's contents, or None if there is no file
        self._writing: StoreSurvivorRecord | None = None
        self._is_writing_binding = False
        self._error = ""
        self._was_heard = self._blocks_peer = False
        self._members: tuple[int, ...] = ()
        self._met: int | None = None  # the last ring with the peer
        self._has_peer_left = False  # it announced its departure from that ring
        self._is_quorate = self._is_attempting = False
        self._report: PeerReport | None = None
        self._began = self._retry_at = 0.0

    @property
    def has_record(self) -> bool:
        """Whether there is anything to remember across a restart."""
        return self.record != _EMPTY

    # ----------------------------------------------------------------- inputs

    def start(self, stored: bytes | None, now: float) -> None:
        """Load the contents of the record's file, or None if there is no file."""
        self._began = now
        if self.pair and stored is not None:
            self.record = decode_record(stored, self._node_id, self.pair, self._ring_seq)
            self._stored = stored
            self._is_proven = self.may_bind = self.record.is_binding
        self._update()

    def admit(self, sender: int) -> bool:
        """Return whether a Totem packet may be processed, and start removing the record if it is from another node."""
        if sender == self._node_id:
            return True
        self._was_heard = True
        if not self.is_peer_calling:
            self.is_peer_calling = True
            self._out.append(SetTimer(_RECHECK, _RECHECK_SECONDS))
            self._update()
        return not self.may_bind

    def handle_departure(self, left: tuple[int, ...], announced: list[int]) -> None:
        """Note whether the nodes that left the ring had announced it."""
        if left:
            self._has_peer_left = all(node in announced for node in left)

    def handle_ring(self, members: tuple[int, ...], seq: int) -> None:
        """Handle a new ring, before any service has learned of it. One with another node ends the record."""
        self._members = tuple(sorted(members))
        if len(members) > 1:
            self._met, self.record = seq, _EMPTY
            self._has_peer_left = self.is_peer_calling = False
            self._update()

    def handle_ring_stored(self, seq: int) -> None:
        """Refresh the record, because the ring sequence number on disk has changed."""
        self._ring_seq = seq
        self._update()

    def handle_quorum(self, is_quorate: bool) -> None:
        """Handle the quorum state. Gaining quorum alone is an automatic start or an operator's decision."""
        is_gained, self._is_quorate = is_quorate and not self._is_quorate, is_quorate
        if not (is_gained and self.pair and len(self._members) == 1):
            return
        record = _EMPTY if self.record.evidence is Evidence.INVALID else self.record
        self.record = record._replace(starts=record.starts + 1 if self._is_attempting else 0)
        if self._is_attempting:
            event = EventId.STARTED_ALONE.create(evidence=record.evidence if record.is_binding else Evidence.NONE)
            self._out.append(LogLine("notice", "this node has fenced its peer and starts alone (start-alone)", event))
            self._out.append(SetTimer(_STABLE, STABLE_SECONDS))
        self._update()

    def handle_report(self, report: PeerReport, now: float) -> None:
        """Create or update the record from the controller's report, and schedule an attempt to start alone."""
        if not self.pair or len(self._members) != 1:
            return
        self._report = report
        if self._is_conclusive(report) and not self.record.ran_last:
            self.record = self.record._replace(evidence=report.evidence, since=report.since)
            self._is_proven = True
        if self.record.ran_last:
            self.record = self.record._replace(is_binding=self._is_proven and report.mode is not Mode.NEVER)
            if self._is_quorate:  # a waiting node must keep noticing that its CIB is older than the record
                self.record = self.record._replace(admin_epoch=report.admin_epoch, epoch=report.epoch)
        self._update()
        self._schedule_attempt(now)

    def reconfigure(self, pair: tuple[int, ...]) -> None:
        """Handle a reload of corosync.conf. An absent peer may have had other quorum settings, so its end is void."""
        if pair != self.pair:
            self.pair, self.record, self._report = pair, _EMPTY, None
            self._met = self._met if self._members == pair else None
            self._update()

    def stored(self, error: str) -> None:
        """Handle the result of StoreSurvivorRecord. After an error, the file may have either contents."""
        assert self._writing is not None
        if error and error != self._error:
            verb = "remove" if self._writing.data is None else "write"
            self._out.append(LogLine("warning", f"cannot {verb} the survivor record: {error}; retrying"))
        if error:
            self._stored = b""
            self._out.append(SetTimer(_RECHECK, _RECHECK_SECONDS))
        else:
            self._stored, self.may_bind = self._writing.data, self._is_writing_binding
        failed, self._writing, self._error = self._writing if error else None, None, error
        self._update(failed)

    def end_attempt(self, now: float) -> None:
        """Handle the end of an attempt to start alone, and schedule another if there is still no quorum."""
        self._is_attempting, self._retry_at = False, now + RETRY_SECONDS
        self._schedule_attempt(now)

    def timer(self, name: str) -> None:
        if name == _ATTEMPT and not self._is_quorate and self.pair:
            self._is_attempting = True
            self._out.append(StartAlone())
        elif name == _STABLE:
            self.record = self.record._replace(starts=0)
        elif name == _RECHECK:
            self.is_peer_calling = self._was_heard and (self.may_bind or self.has_record)
            self._blocks_peer, self._was_heard = self.is_peer_calling, False
            if self.is_peer_calling:
                self._out.append(SetTimer(_RECHECK, _RECHECK_SECONDS))
        self._update()

    # -------------------------------------------------------------- internals

    def _is_conclusive(self, report: PeerReport) -> bool:
        """Return whether a report shows that the peer has lost the quorum that it last gained from this node."""
        if not self._is_quorate or report.ring != self._met:
            return False
        return report.evidence is Evidence.FENCED or (report.evidence is Evidence.STOPPED and self._has_peer_left)

    def _schedule_attempt(self, now: float) -> None:
        report = self._report
        if report is None or self._is_quorate or self._is_attempting:
            return
        # The attempt makes the decision. This only avoids a process per minute where the answer is obvious.
        if report.mode is Mode.ANY_NODE or self.record.is_binding:
            self._out.append(SetTimer(_ATTEMPT, max(0.0, self._began + report.delay - now, self._retry_at - now)))
        else:
            self._out.append(CancelTimer(_ATTEMPT))

    def _update(self, failed: StoreSurvivorRecord | None = None) -> None:
        """Bring the file and cmap up to date. The request that has just `failed` waits for the next recheck."""
        is_kept = self.has_record and not self.is_peer_calling
        request = StoreSurvivorRecord(
            encode_record(self.record, self._node_id, self.pair, self._ring_seq) if is_kept else None
        )
        if self._writing is None and request.data != self._stored and request != failed:
            self._writing, self._is_writing_binding = request, is_kept and self.record.is_binding
            self.may_bind |= self._is_writing_binding
            self._out.append(request)
        self._blocks_peer &= self.may_bind
        if not self.pair:
            self._cmap.drop(STATE_KEY)
            return
        peer_id = sum(self.pair) - self._node_id
        state = SurvivorState(self._node_id, peer_id, self.record, self._began, self._error, self._blocks_peer)
        self._cmap.put_text(STATE_KEY, json.dumps(state))
