"""Path MTU discovery by binary search (docs/protocols/totem.md 4.4).

A probe is a packet of the candidate size that must not be fragmented. The kernel immediately rejects one that is too
large for the local interface; a loss further along the path shows as a missing reply.
"""

from __future__ import annotations

from dataclasses import dataclass, field

MINIMUM = {4: 576, 6: 1280}
HEADERS = {4: 28, 6: 48}  #: IP and UDP
_GUESS_HEADERS = {4: 68, 6: 48}  # until the MTU is known, leave room for IPv4 options
LARGEST = 65535
TRIES = 2


@dataclass(slots=True)
class PathMtu:
    """The MTU search of one link. Sizes are bytes of whole IP packets; `mtu` is 0 until the first search ends."""

    family: int = 4
    fixed: int = 0  #: a configured MTU that needs no search
    mtu: int = 0
    searching: bool = False
    probe: int = 0  #: size that waits for its reply, 0 = none
    sent_at: float = 0.0
    last_search: float = field(default=-1e9)
    tries: int = 0
    _good: int = 0
    _bad: int = 0
    _first: int = 0

    def payload(self) -> int:
        """Return the largest UDP payload at the current MTU."""
        known = self.fixed or self.mtu
        return known - HEADERS[self.family] if known else MINIMUM[self.family] - _GUESS_HEADERS[self.family]

    def begin(self, now: float) -> None:
        """Start path MTU discovery, trying the previous result first. A configured MTU disables discovery."""
        if self.fixed:
            return
        self.searching = True
        self.last_search = now
        self._good, self._bad = 0, LARGEST + 1
        self._first = self.mtu or 1500
        self._choose()

    def refused(self) -> None:
        """Record that an MTU probe packet was too large for the local interface, and pick the next size to try."""
        self._bad = self.probe
        self._choose()

    def lost(self) -> bool:
        """Record that an MTU probe packet got no reply, and try a smaller size after repeated losses.

        Return True if even the minimum size gets no reply, which means that the path is unusable.
        """
        self.tries += 1
        if self.tries < TRIES:
            return False
        self._bad = self.probe
        if self.probe <= MINIMUM[self.family]:
            self.searching = False
            self.probe = 0
            return True
        self._choose()
        return False

    def reply(self, size: int) -> bool:
        """Record that a path MTU probe of `size` bytes reached the peer, and continue the MTU search.

        Return False if no probe of that size is outstanding.
        """
        if not self.searching or size != self.probe:
            return False
        self._good = size
        self._choose()
        return True

    def _choose(self) -> None:
        self.tries = 0
        if self._first:
            self.probe, self._first = self._first, 0
            return
        if not self._good:
            self.probe = MINIMUM[self.family]
            return
        if self._bad - self._good <= 1:
            self.searching = False
            self.probe = 0
            self.mtu = self._good
            return
        # One byte more first: most searches only confirm what is known.
        confirmed = self._good == self.mtu and self._bad == LARGEST + 1
        self.probe = self._good + 1 if confirmed else (self._good + self._bad) // 2
