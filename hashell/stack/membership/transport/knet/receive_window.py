"""Duplicate detection and fragment reassembly for one peer's packets (docs/protocols/totem.md 4.5)."""

from __future__ import annotations

WINDOW = 4096
_HALF = 0x8000
_BUFFERS = 33
#: The copies of a packet arrive within this time of each other, even over links of different speeds.
STALE_SECONDS = 1.0
MAX_MESSAGE_BYTES = 65536  #: bytes of a whole message


class Window:
    """Detects duplicate knet packets from one sender, and holds message fragments until all have arrived.

    It keeps a sliding window over the sender's 16-bit sequence numbers.
    """

    __slots__ = ("_seen", "_head", "_advanced", "_started", "_pieces", "_untimed", "_data_since_untimed")

    def __init__(self) -> None:
        self._seen = bytearray(WINDOW)
        self._head = 0
        self._advanced = 0.0  # when the head last moved
        self._started = False
        self._pieces: dict[int, dict[int, bytes]] = {}
        self._untimed: int | None = None
        self._data_since_untimed = False

    def reset(self, seq: int = 0) -> None:
        """Forget the sequence numbers and fragments received from a knet peer that restarted or lost all links."""
        self._seen = bytearray(WINDOW)
        self._head = seq
        self._started = False
        self._pieces.clear()

    def is_new(self, seq: int, now: float) -> bool:
        """Return whether a message's sequence number is not a duplicate, and advance the receive window to it.

        A window that has not advanced lately is forgotten. While this node was frozen, a busy sender's numbers may have
        wrapped around into it, and the next thousands of packets would count as duplicates.
        """
        self._data_since_untimed = True
        if self._started and (self._head - seq) & 0xFFFF < WINDOW:
            if now - self._advanced < STALE_SECONDS:
                return not self._seen[seq % WINDOW]
            self.reset()
        self._advanced = now
        if not self._started:
            self._started = True
            self._head = seq
            return True
        ahead = (seq - self._head) & 0xFFFF
        if ahead >= WINDOW:
            self._seen = bytearray(WINDOW)
            self._pieces.clear()
        else:
            for step in range(1, ahead + 1):
                self._seen[(self._head + step) % WINDOW] = 0
            if self._pieces:
                self._expire(seq)
        self._head = seq
        return True

    def mark(self, seq: int) -> None:
        """Mark a message as complete, so that further copies count as duplicates."""
        self._seen[seq % WINDOW] = 1

    def add_fragment(self, seq: int, number: int, total: int, data: bytes) -> bytes | None:
        """Store fragment `number` (from 1) of `total`, and return the whole message once it is complete."""
        pieces = self._pieces.setdefault(seq, {})
        pieces[number] = data
        if sum(map(len, pieces.values())) > MAX_MESSAGE_BYTES:
            del self._pieces[seq]
            return None
        if len(pieces) < total:
            if len(self._pieces) > _BUFFERS:
                del self._pieces[next(iter(self._pieces))]
            return None
        del self._pieces[seq]
        if any(n not in pieces for n in range(1, total + 1)):
            return None
        return b"".join(pieces[n] for n in range(1, total + 1))

    def ping(self, seq: int, timed: bool) -> None:
        """Reset duplicate detection if a ping shows that the peer's sequence numbers have restarted or jumped.

        In a periodic ping, sequence number 0 means that the peer restarted.
        """
        if timed:
            if seq == 0 and self._started:
                self.reset()
            return
        if self._untimed is not None and self._untimed != seq and not self._data_since_untimed:
            self.reset(seq)
        self._untimed = seq
        self._data_since_untimed = False

    def _expire(self, seq: int) -> None:
        old = [s for s in self._pieces if _BUFFERS <= (seq - s) & 0xFFFF < _HALF]
        for s in old:
            del self._pieces[s]
