"""Server-side iterators through which clients fetch cmap keys or CPG members one at a time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hashell.stack.membership.effects import Refused
from hashell.stack.wire.corosync.binary_codec import CsError, Response


class Iterators:
    """The iterators of one service, by client and handle."""

    def __init__(self) -> None:
        self._entries: dict[tuple[int, int], Iterator[Response]] = {}

    def begin(self, client: int, handle: int, entries: Iterable[Response]) -> None:
        self._entries[client, handle] = iter(entries)

    def next(self, client: int, handle: int) -> Response:
        """Return the next entry. Raises Refused at the end, or if the client does not own the handle."""
        entry = next(self._get(client, handle), None)
        if entry is None:
            raise Refused(CsError.NO_SECTIONS)
        return entry

    def end(self, client: int, handle: int) -> None:
        """Close an iterator. Raises Refused if the client does not own the handle."""
        self._get(client, handle)
        del self._entries[client, handle]

    def has(self, client: int) -> bool:
        return any(owner == client for owner, _ in self._entries)

    def forget(self, client: int) -> None:
        self._entries = {key: entries for key, entries in self._entries.items() if key[0] != client}

    def _get(self, client: int, handle: int) -> Iterator[Response]:
        entries = self._entries.get((client, handle))
        if entries is None:
            raise Refused(CsError.BAD_HANDLE)
        return entries
