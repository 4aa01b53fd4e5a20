"""Follows the connections of this node's active addresses, by their handshakes or, if that is cheaper, by scans.

Either way, a connection that lasts is reported within four ticks. A short one is never reported.
"""

from __future__ import annotations

import logging
import math
import time
from collections import deque
from collections.abc import Collection

from hashell.stack.tickle import sockets
from hashell.stack.tickle.handshakes import HandshakeWatcher
from hashell.stack.tickle.messages import Address, Connection

TICK_SECONDS = 0.375
# Three ticks and two ticks. The half allows for a timer's jitter.
_LASTING_SECONDS, _SCAN_SECONDS = 2.5 * TICK_SECONDS, 1.5 * TICK_SECONDS
#: How long scans replace the handshakes once some of those were missed.
RETRY_SECONDS = 10.0
# While no handshake is missed, scans only remove closed connections. They get this share of a CPU.
_CLEANUP_SECONDS, _CLEANUP_SHARE = 5.0, 0.003
# All scans together get this share of a CPU, and may be ahead of it by this many seconds.
_SCAN_SHARE, _SCAN_CREDIT_SECONDS = 0.05, 10.0
# Scans are cheaper than the handshakes of one tick if those exceed this number plus this share of the connections.
_FEW_HANDSHAKES, _HANDSHAKES_PER_CONNECTION = 100, 0.25
# The kernel compares every incoming segment with each watcher's address.
_MOST_WATCHERS = 32

log = logging.getLogger("tickle")

Found = dict[Address, dict[Connection, None]]


class ConnectionTracker:
    """Call `take_lasting` and then `scan_if_due` every `TICK_SECONDS`. Times are monotonic seconds."""

    def __init__(self) -> None:
        self._interfaces: dict[Address, int] = {}
        self._watchers: dict[Address, HandshakeWatcher] = {}
        self._opened: deque[tuple[float, Address, Collection[Connection]]] = deque()  # oldest first
        self._next_watch = -math.inf
        self._owed_scans = 0  # until the connections whose handshakes were missed have been found twice
        self._counters: tuple[bytes, ...] = ()  # at the last scan
        self._scanned_connections = 0
        self._next_scan = self._next_cleanup = self._scans_paid = -math.inf

    def add(self, address: Address, interface: int) -> None:
        self._interfaces[address] = interface
        self._counters = ()

    def remove(self, address: Address) -> None:
        del self._interfaces[address]
        self._opened = deque(each for each in self._opened if each[1] != address)
        if address in self._watchers:
            self._watchers.pop(address).close()

    def close(self) -> None:
        """Stop watching the handshakes."""
        while self._watchers:
            self._watchers.popitem()[1].close()

    def take_lasting(self, now: float) -> Found:
        """Return the connections whose handshake was three ticks ago, and that are still open."""
        if len(self._watchers) < len(self._interfaces):
            self._owed_scans = 2
        found: Found = {}
        try:
            self._read_handshakes(now)
            while self._opened and self._opened[0][0] <= now - _LASTING_SECONDS:
                _, address, opened = self._opened.popleft()
                lasting = sockets.find_connections(address, self._interfaces[address], opened)
                found.setdefault(address, {}).update(lasting)
        except OSError as error:
            log.debug("following the connections by scans for %.0f s: %s", RETRY_SECONDS, error.strerror)
            self.close()
            self._next_watch, self._owed_scans = now + RETRY_SECONDS, 2
        return found

    def scan_if_due(self, now: float, *, is_urgent: bool, is_forced: bool) -> Found | None:
        """Return all connections, or None if no scan is due. Raises OSError.

        With `is_urgent`, closed connections must be noticed soon. With `is_forced`, a scan that is due takes place even
        if no connection has opened or closed.
        """
        if now < self._next_scan or not (self._owed_scans or is_urgent or now >= self._next_cleanup):
            return None
        self._next_scan, self._next_cleanup = now + _SCAN_SECONDS, now + _CLEANUP_SECONDS
        began, counters, found = time.thread_time(), sockets.read_counters(), None
        if is_forced or counters != self._counters:
            found = sockets.list_connections(self._interfaces)
            self._counters, self._scanned_connections = counters, sum(map(len, found.values()))
            self._delay_scans(now, time.thread_time() - began)
        self._owed_scans = max(0, self._owed_scans - 1)
        return found

    def _read_handshakes(self, now: float) -> None:
        if now >= self._next_watch and len(self._interfaces) <= _MOST_WATCHERS:
            for address, interface in self._interfaces.items():
                if address not in self._watchers:
                    self._watchers[address] = HandshakeWatcher(address, interface)
        room = _FEW_HANDSHAKES + int(_HANDSHAKES_PER_CONNECTION * self._scanned_connections)
        for address, watcher in self._watchers.items():
            if opened := watcher.read(room):
                self._opened.append((now, address, opened))
                room -= len(opened)

    def _delay_scans(self, now: float, cpu_seconds: float) -> None:
        """Keep the scans within their shares of a CPU, after one that took `cpu_seconds`."""
        self._scans_paid = max(self._scans_paid, now) + cpu_seconds / _SCAN_SHARE
        self._next_scan = max(self._next_scan, self._scans_paid - _SCAN_CREDIT_SECONDS)
        self._next_cleanup = max(self._next_cleanup, now + cpu_seconds / _CLEANUP_SHARE)
