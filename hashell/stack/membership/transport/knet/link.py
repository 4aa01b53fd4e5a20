"""The state of one knet link to a peer: connectivity, latency, packet loss and MTU."""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Iterable
from itertools import groupby

from hashell.stack.membership.transport.knet.config import LinkConfig
from hashell.stack.membership.transport.knet.mtu import PathMtu
from hashell.stack.membership.transport.link_status import LinkCounters

_TIME = struct.Struct("<qq")
_BACKOFF = 10
_EASE = 0.2  # seconds per back-off step; libknet reaches its configured timeout 2 s after a link comes up
_HISTORY = 100
_SETTLED = 1.0
_ABSENCE = 10  # this many consecutive lost pings indicate an outage, not packet loss
TRIES = 10  #: pings in a row without an answer before a link is down
_SHUNNED = 10.0  # seconds that a lagging link must stay healthy before it carries data again


def time_bytes(now: float) -> bytes:
    seconds = int(now)
    return _TIME.pack(seconds, round((now - seconds) * 1e9))


def _find_unanswered(pings: deque[list[float]], stamp: bytes) -> list[float] | None:
    return next((entry for entry in reversed(pings) if not entry[1] and time_bytes(entry[0]) == stamp), None)


class Link:
    """The state of a link. `target` is the peer's (address, port); times are monotonic seconds."""

    __slots__ = (
        "node",
        "number",
        "target",
        "config",
        "connected",
        "is_urgent",
        "extra_ping",
        "pongs",
        "pong_seen",
        "last_pong",
        "next_ping",
        "unanswered",
        "asked_at",
        "backoff",
        "backoff_at",
        "shunned_until",
        "path",
        "counters",
        "_history",
        "_repeats",
        "_up_at",
    )

    def __init__(self, node: int, config: LinkConfig, target: tuple[str, int], mtu: int) -> None:
        self.node = node
        self.number = config.number
        self.config = config
        self.target = target
        self.connected = False
        self.is_urgent = False  #: down since a time at which this node reached no majority
        self.extra_ping = b""  #: the timestamp of the last ping that a lost peer's return prompted
        self.pongs = 0
        self.pong_seen = False
        self.last_pong = 0.0
        self.next_ping = 0.0
        self.unanswered = 0  #: pings since the last pong
        self.asked_at = 0.0  #: when the first of them was sent
        self.backoff = _BACKOFF
        self.backoff_at = 0.0
        self.shunned_until: float | None = None
        self.path = PathMtu(6 if ":" in target[0] else 4, fixed=mtu)
        self.counters = LinkCounters()
        self._history: deque[list[float]] = deque(maxlen=_HISTORY)
        # Retried pings. They cluster when a link is at its worst, so the statistics exclude them.
        self._repeats: deque[list[float]] = deque(maxlen=_HISTORY)
        self._up_at = 0.0

    @property
    def pong_timeout(self) -> float:
        return self._timeout(self.backoff)

    def _timeout(self, backoff: int) -> float:
        return self.config.ping_timeout * backoff + 2 * self.counters.latency

    def has_timed_out(self, now: float, spare: bool) -> bool:
        """Return whether the link should be marked down: its ping timed out and all retries went unanswered.

        A link that has just come up gets more time, unless another link could take over (`spare`).
        """
        timeout = self._timeout(1) if spare else self.pong_timeout
        return now - self.last_pong > timeout and self.unanswered >= TRIES

    def shun_if_behind(self, others: Iterable[Link], now: float) -> bool:
        """Mark this link as one to avoid if its pings go unanswered while another link to the same peer works.

        For a limited time, the link then carries data only as a last resort. Return True if this call marked a link
        that was not already being avoided.
        """
        if self.unanswered < TRIES // 2 or not any(o.connected and o.last_pong > self.asked_at for o in others):
            return False
        before, self.shunned_until = self.shunned_until, now + _SHUNNED
        return before is None

    def expire_penalty(self, now: float) -> bool:
        """Return this link to normal use if it was being avoided for losing pings and that period has ended.

        Return True if this call changed the link's state.
        """
        if self.shunned_until is None or now < self.shunned_until:
            return False
        self.shunned_until = None
        return True

    def is_overdue(self, now: float) -> bool:
        """Return whether a ping should be resent on this link, because its reply is late and retries remain."""
        return 0 < self.unanswered < TRIES and now - self.asked_at > 2 * self.counters.latency

    def note_ping(self, now: float, repeated: bool) -> None:
        self.counters.pings += 1
        (self._repeats if repeated else self._history).append([now, 0.0])
        if not self.unanswered:
            self.asked_at = now
        self.unanswered += 1

    def note_pong(self, stamp: bytes, now: float) -> bool:
        """Record the reply to a ping on this link. Return False if it is late, duplicated or unsolicited."""
        seconds, nanoseconds = _TIME.unpack(stamp)
        regular = _find_unanswered(self._history, stamp)
        entry = regular or _find_unanswered(self._repeats, stamp)
        if entry is None:
            return False
        took = max(0.0, now - (seconds + nanoseconds / 1e9))
        entry[1] = now
        self.counters.pongs += 1
        if took > self.pong_timeout:
            return False
        self.pong_seen = True
        self.last_pong = now
        self.unanswered = 0
        if regular:
            self._measure(took, now)
        return True

    def _measure(self, took: float, now: float) -> None:
        seen = self.counters
        seen.samples = min(seen.samples + 1, self.config.ping_precision)
        seen.latency += (took - seen.latency) / seen.samples
        seen.latency_max = max(seen.latency_max, took)
        seen.latency_min = min(seen.latency_min or took, took)
        seen.trips.note(took, now)

    def loss(self, now: float) -> float:
        """Return the fraction of recent pings that got no reply, excluding past outages of the peer."""
        settled = [entry for entry in self._history if now - entry[0] > max(_SETTLED, 4 * self.counters.latency)]
        if self.connected:  # A quick reboot costs fewer than _ABSENCE pings.
            settled = [entry for entry in settled if not self.counters.failed_at < entry[0] < self._up_at]
        runs = [(answered, len([*run])) for answered, run in groupby(bool(entry[1]) for entry in settled)]
        if self.connected:
            runs = [(ok, count) for place, (ok, count) in enumerate(runs) if ok or (place and count < _ABSENCE)]
        lost, every = sum(count for ok, count in runs if not ok), sum(count for _, count in runs)
        return lost / every if every else 0.0

    def up(self, now: float) -> None:
        self.connected = True
        self.is_urgent = False
        self.counters.ups += 1
        self.last_pong = self.backoff_at = self._up_at = now
        self.unanswered = 0
        if self.shunned_until is not None:
            self.shunned_until = now + _SHUNNED

    def down(self) -> None:
        self.connected = False
        self.counters.downs += 1
        self.counters.failed_at = self.last_pong
        self.pongs = 0
        self.pong_seen = False
        self.backoff = _BACKOFF

    def ease(self, now: float) -> None:
        """Lower the link's ping timeout step by step towards the configured value.

        A new link starts with a longer timeout, which shrinks for as long as the link stays up.
        """
        while self.backoff > 1 and now - self.backoff_at >= _EASE:
            self.backoff -= 1
            self.backoff_at += _EASE
