"""What each user has of one daemon, and how much he may have: connections, memory and the daemon's time.

Users who are not the cluster's own are its guests. What one of them takes is counted over all his connections, so that
many clients get him no more than one. Pure; times are seconds of any clock that goes forward.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Protocol

_MIB = 1024 * 1024
_JOB_SECONDS = 0.02  #: between looks whether one has ended
_TRIFLE_SECONDS = 0.001
#: Programs that wait for an answer must not take a daemon that holds them up for one that is dead.
_LONGEST_PAUSE_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class Allowance:
    """What one user may have of a daemon at a time; None is without a limit."""

    connections: int | None
    greetings: int  #: connections that have not said yet what they want
    buffers: int | None  #: bytes of the message buffers of all connections
    waiting: int  #: bytes of messages that the clients have not yet read, or have sent only in part
    share: float  #: part of the daemon's time that his requests may take in the long run
    credit: float  #: seconds that they may take at once
    patient: bool  #: his next request waits while a long job is done for him


GUEST = Allowance(
    connections=100, greetings=32, buffers=64 * _MIB, waiting=32 * _MIB, share=0.25, credit=1.0, patient=True
)
HOST = Allowance(
    connections=None, greetings=512, buffers=None, waiting=256 * _MIB, share=1.0, credit=float("inf"), patient=False
)


class Waiting(Protocol):
    """A queue of messages for one client."""

    def give_up(self, reason: str) -> None:
        """Disconnect the client."""


class Account:
    """What one user has."""

    def __init__(self, allowance: Allowance) -> None:
        self.allowance = allowance
        self.connections = 0
        self.buffers = 0
        self._jobs = 0  #: what is being done for him while others are served
        self._waiting: dict[Waiting, int] = {}
        self._total = 0
        self._used = self._since = 0.0

    def admits(self) -> bool:
        """Whether he may have one more connection."""
        return self.allowance.connections is None or self.connections < self.allowance.connections

    def buffer(self, wanted: int, least: int) -> int:
        """Bytes of the buffer that a new connection gets: what it wants as long as there is room, else the least."""
        if self.allowance.buffers is None or self.buffers + wanted <= self.allowance.buffers:
            return wanted
        return min(wanted, least)

    # -- messages that wait -------------------------------------------------------------------------------

    def waits(self, queue: Waiting, size: int) -> None:
        """`size` bytes more (or less) wait in `queue`. Whoever lets most wait is given up when it gets too much."""
        self._total += size
        left = self._waiting.get(queue, 0) + size
        if left:
            self._waiting[queue] = left
        else:
            self._waiting.pop(queue, None)
        if size > 0 and self._total > self.allowance.waiting:
            largest = max(self._waiting, key=lambda one: self._waiting[one])
            largest.give_up(f"{self._total} bytes are buffered for its user, and this client holds the largest share")

    # -- the daemon's time --------------------------------------------------------------------------------

    def begin(self) -> None:
        """A job for him begins that is done beside the daemon's loop."""
        self._jobs += 1

    def end(self) -> None:
        """Such a job has ended."""
        self._jobs -= 1

    def worked(self, seconds: float, now: float) -> None:
        """The daemon has worked for a request of his."""
        most = self.allowance.credit + _LONGEST_PAUSE_SECONDS * self.allowance.share
        self._used = min(self._owed(now) + seconds, most)
        self._since = now

    def pause(self, now: float) -> float:
        """Seconds until his next request may be looked at, 0 for now."""
        if self._jobs and self.allowance.patient:
            return _JOB_SECONDS
        over = self._owed(now) - self.allowance.credit
        return over / self.allowance.share if over > _TRIFLE_SECONDS else 0.0

    def _owed(self, now: float) -> float:
        return max(0.0, self._used - (now - self._since) * self.allowance.share)


class Guests:
    """The accounts of a daemon's users; `hosts` are the ids of those who are the cluster's own."""

    def __init__(self, hosts: Iterable[int], guest: Allowance = GUEST, host: Allowance = HOST) -> None:
        self._hosts = frozenset(hosts)
        self._guest, self._host = guest, host
        self._accounts: dict[int, Account] = {}

    def is_guest(self, uid: int) -> bool:
        return uid not in self._hosts

    def account(self, uid: int) -> Account:
        found = self._accounts.get(uid)
        if found is None:
            found = self._accounts[uid] = Account(self._guest if self.is_guest(uid) else self._host)
        return found
