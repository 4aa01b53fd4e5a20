"""The executor's side of the lease: floating addresses come under the filter before a start, and stay there.

A node gets its filter only when the cluster has a use for leases, and addresses may run long before. So each one has a
note, a file with the names of its card and its resource, and a new filter takes them from there (`adopt`). The executor
writes the note and then looks for the filter; the ring daemon makes the filter and then reads the notes: one of the two
sees the other.
"""

from __future__ import annotations

import logging
import os
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from hashell.ra.address.guard import NotCovered
from hashell.stack.lease.cards import list_addresses, list_cards
from hashell.stack.lease.filter import OPEN, Filter, is_there, key_of, own_folder

#: Seconds that the ring daemon has to give the filter its names anew, when somebody has taken them.
_PATIENCE, _PAUSE = 2.0, 0.05

log = logging.getLogger(__name__)


class LeaseGuard:
    """The guard of the addresses of this network namespace. `notes` is their folder, which ends with the machine."""

    def __init__(self, notes: Path) -> None:
        self._notes = notes
        self._covered = False  #: this node had a filter when the last address was started

    def cover(self, address: str, card: str, ordered_at: int, resource: str = "") -> None:
        """Put an address under the filter, and the filter on its card. Raises NotCovered.

        A start that waited here while this node was left out is carried out, and nobody hears the address: another
        node may have it by now, and the controller puts it down as soon as it knows.
        """
        self._note(address, card, resource)
        end = time.monotonic() + _PATIENCE
        while self._covered and not is_there(own_folder()) and time.monotonic() < end:
            time.sleep(_PAUSE)
        with _filter() as found:
            self._covered = found is not None
            if found is None:
                return
            try:
                found.put_address(address, ordered_at)
                _cover_card(found, card)
            except (OSError, ValueError) as error:
                if found.deadline != OPEN:
                    raise NotCovered(f"{address} cannot be put under this node's lease: {error}") from None

    def found(self, address: str, card: str, resource: str = "") -> None:
        """One that was started stays as it is: it may have been taken over elsewhere."""
        self._note(address, card, resource)
        with _filter() as found, suppress(OSError, ValueError):
            if found is not None and (found.is_blocked(address) or not found.knows(address)):
                found.put_address(address)
                _cover_card(found, card)

    def knows(self, address: str) -> bool:
        """Has it a note?"""
        return os.path.exists(self._notes / address)

    def is_silenced(self, address: str) -> bool:
        """Was this node left out since the address was started?"""
        with _filter() as found, suppress(OSError, ValueError):
            return found is not None and found.is_stale(address)
        return False

    def uncover(self, address: str) -> None:
        """It was stopped. This node may still have packets from it, which nobody is to hear. But one that the agent has
        left on the loopback card is that of a load balancer's real server, which answers for the others."""
        with suppress(OSError):
            (self._notes / address).unlink()
        with _filter() as found, suppress(OSError, ValueError):
            if found is None or not found.knows(address):
                return
            if key_of(address) in map(key_of, list_addresses()):
                found.drop_address(address)
            else:
                found.block_address(address)

    def _note(self, address: str, card: str, resource: str) -> None:
        try:
            self._notes.mkdir(parents=True, exist_ok=True)
            (self._notes / address).write_text(f"{card}\n{resource}")
        except OSError as error:
            log.warning("%s: a lease that begins later covers %s only after its next start", error, address)


def read_note(note: Path) -> tuple[str, str]:
    """The card and the resource of an address; '' for what is not known. Raises OSError."""
    card, _, resource = note.read_text().partition("\n")
    return card, resource


def adopt(found: Filter, notes: Path) -> None:
    """Put the addresses under a filter that were started before it was there. Raises OSError."""
    for note in sorted(notes.iterdir()) if notes.is_dir() else ():
        with suppress(FileNotFoundError, ValueError):  # stopped meanwhile, or no address
            card, _ = read_note(note)
            if not found.knows(note.name):
                found.put_address(note.name)
                with suppress(OSError):  # a card that has gone has no address any more
                    _cover_card(found, card)


@contextmanager
def _filter() -> Iterator[Filter | None]:
    """The filter while it is needed; None where this node has none."""
    try:
        found = Filter.find(own_folder())
    except OSError:
        found = None
    try:
        yield found
    finally:
        if found is not None:
            found.close()


def _cover_card(found: Filter, name: str) -> None:
    """The ring daemon sees to all cards; this one may have come just now."""
    if name and not found.covers(socket.if_nametoindex(name)):
        for card in list_cards():
            if card.name == name and (card.speaks or card.bridged):
                found.cover_card(card)
