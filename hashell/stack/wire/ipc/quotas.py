"""Per-user quotas on a daemon's connections, memory and CPU time (no I/O).

Unprivileged users get lower limits than root and the cluster user. Usage is summed over all of a user's connections, so
opening more gains nothing. Times are seconds on any monotonic clock.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Protocol

_MIB = 1024 * 1024
_JOB_SECONDS = 0.02  # polling interval while a background job runs
_NEGLIGIBLE_SECONDS = 0.001
# Throttling must not last so long that a waiting client considers the daemon dead.
_LONGEST_PAUSE_SECONDS = 5.0


@dataclass(frozen=True, slots=True)
class QuotaLimits:
    """Limits on one user's use of an IPC server, such as connections and buffer memory. None means unlimited."""

    connections: int | None
    greetings: int  # connections with an unfinished handshake
    buffers: int | None  #: bytes of the message buffers of all connections
    waiting: int  #: bytes of messages that the clients have not yet read, or have sent only in part
    share: float  # long-term fraction of the daemon's time
    credit: float  # seconds allowed in a burst
    patient: bool  # pause the user's requests while a background job runs for that user


UNPRIVILEGED_LIMITS = QuotaLimits(
    connections=100, greetings=32, buffers=64 * _MIB, waiting=32 * _MIB, share=0.25, credit=1.0, patient=True
)
PRIVILEGED_LIMITS = QuotaLimits(
    connections=None, greetings=512, buffers=None, waiting=256 * _MIB, share=1.0, credit=float("inf"), patient=False
)


class ClientQueue(Protocol):
    """A queue of messages for one client."""

    def give_up(self, reason: str) -> None:
        """Disconnect the IPC client that this queue belongs to."""


class Account:
    """The connections, memory and CPU time that one Unix user's IPC clients use in a daemon, to enforce quotas."""

    def __init__(self, allowance: QuotaLimits) -> None:
        self.allowance = allowance
        self.connections = 0
        self.buffers = 0
        self._jobs = 0  # running background jobs
        self._waiting: dict[ClientQueue, int] = {}
        self._total = 0
        self._used = self._since = 0.0

    def allows_connection(self) -> bool:
        """Return whether the user may open another connection."""
        return self.allowance.connections is None or self.connections < self.allowance.connections

    def buffer(self, wanted: int, least: int) -> int:
        """Return the buffer size, in bytes, to grant to a new IPC connection of this user.

        The requested size, `wanted`, is granted if it fits within the user's quota. Otherwise the connection gets at
        most `least`, the server's minimum buffer size.
        """
        if self.allowance.buffers is None or self.buffers + wanted <= self.allowance.buffers:
            return wanted
        return min(wanted, least)

    # -- messages that wait -------------------------------------------------------------------------------

    def record_queued_bytes(self, queue: ClientQueue, size: int) -> None:
        """Record a change in the number of bytes queued for one of the user's clients.

        If an increase exceeds the user's quota, disconnect the client with the largest backlog.
        """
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
        """Record that the daemon has started background work on behalf of this IPC user.

        Further requests from an unprivileged user are paused until the work ends.
        """
        self._jobs += 1

    def end(self) -> None:
        """Record that background work for this IPC user has ended, so that it no longer delays the user's requests."""
        self._jobs -= 1

    def charge_time(self, seconds: float, now: float) -> None:
        """Charge the user for the CPU time spent on a request."""
        most = self.allowance.credit + _LONGEST_PAUSE_SECONDS * self.allowance.share
        self._used = min(self._time_debt(now) + seconds, most)
        self._since = now

    def pause(self, now: float) -> float:
        """Return the seconds to delay a user's next IPC request to keep the user within quota, or 0."""
        if self._jobs and self.allowance.patient:
            return _JOB_SECONDS
        over = self._time_debt(now) - self.allowance.credit
        return over / self.allowance.share if over > _NEGLIGIBLE_SECONDS else 0.0

    def _time_debt(self, now: float) -> float:
        return max(0.0, self._used - (now - self._since) * self.allowance.share)


class UserQuotas:
    """Tracks each Unix user's connections, memory and CPU time in a daemon, so that quotas can be enforced.

    The constructor takes the uids of the privileged users (`hosts`), the limits for unprivileged users (`guest`) and
    the limits for privileged users (`host`).
    """

    def __init__(
        self, hosts: Iterable[int], guest: QuotaLimits = UNPRIVILEGED_LIMITS, host: QuotaLimits = PRIVILEGED_LIMITS
    ) -> None:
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
