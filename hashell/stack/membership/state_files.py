"""The files in which the membership daemon keeps its state across restarts.

They hold the Totem ring sequence number, the expected votes for `expected_votes_tracking`, the history used to tune
the token timeout, the survivor record, and a voter's CIB term. See docs/protocols/totem.md 1.3, 5.6.
"""

from __future__ import annotations

import errno
import os
import struct
from pathlib import Path

from hashell.model.quorum.witness import ANY_TERM
from hashell.stack.membership.totem.ring_state import RING_MASK, is_older_ring
from hashell.system.atomicfile import sync_directory, write_atomically

# Ring sequence numbers reserved per write, so that forming a ring after a node failure does not wait for a disk.
_AHEAD = 4096
_RING = struct.Struct("<Q")
_VOTES = struct.Struct("<I")
_TERM = struct.Struct("<q")
_MODE = 0o600


class RingStorage:
    """The files in which a node keeps its ring sequence number, expected votes and token timeout history."""

    def __init__(self, folder: Path, nodeid: int) -> None:
        self._ring = folder / f"ringid_{nodeid}"
        self._votes = folder / "ev_tracking"
        self._need = folder / f"token_{nodeid}"
        self._survivor = folder / f"survivor_{nodeid}"
        self._witness = folder / f"witness_{nodeid}"
        #: The number that was last written, or None before the first write. The next start continues after it.
        self.reserved_ring_seq: int | None = None
        folder.mkdir(parents=True, exist_ok=True)

    def ring_seq(self) -> int:
        """Return the stored ring sequence number. A missing or damaged file is reset to 0."""
        data = _read(self._ring)
        if len(data) != _RING.size:
            self.store_ring_seq(0)
            return 0
        return int(_RING.unpack(data)[0])

    def reserve_ring_seq(self, seq: int) -> None:
        """Reserve a ring sequence number on disk, so that this node never reuses it after a restart."""
        reserved = self.reserved_ring_seq
        if reserved is None or not (seq == reserved or is_older_ring(seq, reserved)):
            self.store_ring_seq((seq + _AHEAD) & RING_MASK)

    def store_ring_seq(self, seq: int) -> None:
        """Write the ring sequence number to disk."""
        _write_number(self._ring, _RING.pack(seq))
        self.reserved_ring_seq = seq

    def token_need(self) -> str:
        """Read this node's saved estimates of the Totem token timeout it needs. Return "" if there are none."""
        return _read(self._need).decode(errors="replace")

    def store_token_need(self, text: str) -> None:
        write_atomically(self._need, text.encode(), mode=_MODE)

    def survivor_record(self) -> bytes | None:
        """Return the contents of the survivor record's file: None if there is none, and b"" if it is unreadable."""
        try:
            return self._survivor.read_bytes()
        except FileNotFoundError:
            return None
        except OSError:
            return b""

    def store_survivor_record(self, data: bytes | None) -> None:
        """Durably replace the survivor record, or remove it if `data` is None. Raises OSError."""
        if data is not None:
            write_atomically(self._survivor, data, mode=_MODE)
            return
        if self.survivor_record() is not None:  # a read-only file system refuses to unlink even a missing file
            self._survivor.unlink()
        sync_directory(self._survivor.parent)

    def witness_term(self) -> int | None:
        """Return the CIB term that this voter has stored, or None if the file is missing or damaged."""
        data = _read(self._witness)
        term = int(_TERM.unpack(data)[0]) if len(data) == _TERM.size else None
        return term if term is not None and term >= ANY_TERM else None

    def store_witness_term(self, term: int) -> None:
        _write_number(self._witness, _TERM.pack(term))

    def expected_votes(self) -> int:
        data = _read(self._votes)
        return int(_VOTES.unpack(data)[0]) if len(data) == _VOTES.size else 0

    def store_expected_votes(self, votes: int) -> None:
        _write_number(self._votes, _VOTES.pack(votes))


def _write_number(path: Path, data: bytes) -> None:
    """Durably replace the few bytes of a file without which the node must leave the cluster, even on a full disk."""
    try:
        write_atomically(path, data, mode=_MODE)
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT) or len(_read(path)) != len(data):
            raise
        # Overwriting needs no free space, and is atomic because the bytes lie in one sector.
        with path.open("r+b", buffering=0) as file:
            file.write(data)
            os.fsync(file.fileno())


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""
