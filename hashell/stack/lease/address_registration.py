"""The executor's side of the lease: virtual IPs are added to the filter before they start, and stay in it.

The filter is created only when the cluster uses leases, possibly long after an address has started. So each address has
a record file with its interface and resource, which a new filter reads (`adopt`). The executor writes the record and
then looks for the filter; the membership daemon creates the filter and then reads the records. One of them always sees
the other.
"""

from __future__ import annotations

import logging
import os
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from hashell.ra.address.fencing_lease_guard import NotCovered
from hashell.stack.lease.filter import OPEN, Filter, address_key, is_filter_pinned, pin_directory
from hashell.stack.lease.interfaces import list_addresses, list_interfaces

# Seconds to wait for the membership daemon to restore removed pins, and the polling interval.
_REPIN_TIMEOUT, _PAUSE = 2.0, 0.05

log = logging.getLogger(__name__)


class LeaseGuard:
    """Registers the executor's virtual IPs with the fencing lease filter of this network namespace.

    `notes` is the directory with one record file per address, which is cleared at boot.
    """

    def __init__(self, notes: Path) -> None:
        self._notes = notes
        self._covered = False  #: this node had a filter when the last address was started

    def cover(self, address: str, card: str, ordered_at: int, resource: str = "") -> None:
        """Add a virtual IP to the fencing lease's packet filter, and attach the filter to the interface `card`.

        `ordered_at` is the time at which the address's start was requested. If this node has been excluded from the
        cluster since then, the call succeeds but the address stays blocked. Another node may have the address by now,
        and the controller will stop it on this node. Raises NotCovered if a lease is enforced and the filter cannot be
        updated.
        """
        self._note(address, card, resource)
        end = time.monotonic() + _REPIN_TIMEOUT
        while self._covered and not is_filter_pinned(pin_directory()) and time.monotonic() < end:
            time.sleep(_PAUSE)
        with _filter() as found:
            self._covered = found is not None
            if found is None:
                return
            try:
                found.put_address(address, ordered_at)
                _ensure_attached(found, card)
            except (OSError, ValueError) as error:
                if found.deadline != OPEN:
                    raise NotCovered(f"{address} cannot be put under this node's lease: {error}") from None

    def found(self, address: str, card: str, resource: str = "") -> None:
        """Register a virtual IP that was found already active with the fencing lease filter.

        If the filter already lists it as started, its entry is not renewed, because another node may have taken the
        address over.
        """
        self._note(address, card, resource)
        with _filter() as found, suppress(OSError, ValueError):
            if found is not None and (found.is_blocked(address) or not found.knows(address)):
                found.put_address(address)
                _ensure_attached(found, card)

    def knows(self, address: str) -> bool:
        """Return whether the executor has recorded this virtual IP as active on this node."""
        return os.path.exists(self._notes / address)

    def is_silenced(self, address: str) -> bool:
        """Return whether a virtual IP is blocked because this node was excluded from the cluster since its start."""
        with _filter() as found, suppress(OSError, ValueError):
            return found is not None and found.is_stale(address)
        return False

    def uncover(self, address: str) -> None:
        """Block a stopped virtual IP in the lease filter, so that leftover packets from it are dropped.

        If the address is still assigned on this host, it is removed from the filter instead. An agent may leave the
        address on the loopback interface on purpose, because a server behind a load balancer must send its replies from
        that address.
        """
        with suppress(OSError):
            (self._notes / address).unlink()
        with _filter() as found, suppress(OSError, ValueError):
            if found is None or not found.knows(address):
                return
            if address_key(address) in map(address_key, list_addresses()):
                found.drop_address(address)
            else:
                found.block_address(address)

    def _note(self, address: str, card: str, resource: str) -> None:
        try:
            self._notes.mkdir(parents=True, exist_ok=True)
            (self._notes / address).write_text(f"{card}\n{resource}")
        except OSError as error:
            log.warning(
                "cannot record virtual IP %s: %s; if the fencing lease is enabled later, "
                "the address is not protected until its resource restarts",
                address,
                error,
            )


def read_note(note: Path) -> tuple[str, str]:
    """Read a virtual IP's record file, and return its interface name and resource id. Raises OSError.

    Each is '' if unknown.
    """
    card, _, resource = note.read_text().partition("\n")
    return card, resource


def adopt(found: Filter, notes: Path) -> None:
    """Add to a new lease filter the virtual IPs that were started before it existed. Raises OSError."""
    for note in sorted(notes.iterdir()) if notes.is_dir() else ():
        with suppress(FileNotFoundError, ValueError):  # stopped meanwhile, or not an address
            card, _ = read_note(note)
            if not found.knows(note.name):
                found.put_address(note.name)
                with suppress(OSError):  # a removed interface has no addresses
                    _ensure_attached(found, card)


@contextmanager
def _filter() -> Iterator[Filter | None]:
    """Open this node's fencing lease filter for the duration of a `with` block; yield None if there is none."""
    try:
        found = Filter.find(pin_directory())
    except OSError:
        found = None
    try:
        yield found
    finally:
        if found is not None:
            found.close()


def _ensure_attached(found: Filter, name: str) -> None:
    """Attach the lease filter to a network interface if it is not attached yet.

    The membership daemon normally does this, but may not have seen a newly created interface.
    """
    if name and not found.covers(socket.if_nametoindex(name)):
        for card in list_interfaces():
            if card.name == name and (card.speaks or card.bridged):
                found.attach_interface(card)
