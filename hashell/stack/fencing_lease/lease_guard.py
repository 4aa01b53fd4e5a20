"""Registers virtual IPs with the fencing lease's packet filter before the executor starts them.

The filter is created only when the cluster uses leases, possibly long after an address has started. The executor
therefore also saves each address's interface and resource in a file, which a new filter reads. The tickle daemon
reads these files too.

The executor writes the file and then looks for the filter. The membership daemon creates the filter and then reads the
files. This order ensures that no address is missed if both act at once.
"""

from __future__ import annotations

import logging
import os
import socket
import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from hashell.ra.virtual_ip.address_guard import NotCovered
from hashell.stack.fencing_lease.network_interfaces import list_addresses, list_interfaces
from hashell.stack.fencing_lease.packet_filter import OPEN, Filter, address_key, is_filter_pinned, pin_directory
from hashell.system.atomicfile import write_atomically

# Seconds to wait for the membership daemon to restore removed pins, and the polling interval.
_REPIN_TIMEOUT, _PAUSE = 2.0, 0.05
_RELEASES_CLIENTS = "release-clients"

log = logging.getLogger(__name__)


class Note(NamedTuple):
    """What the executor records about a started virtual IP. A name is '' if it is unknown."""

    interface: str
    resource: str
    releases_clients: bool


class LeaseGuard:
    """Registers the executor's virtual IPs with the fencing lease filter of this network namespace.

    `notes` is the directory with one record file per address, which is cleared at boot.
    """

    def __init__(self, notes: Path) -> None:
        self._notes = notes
        self._covered = False  #: this node had a filter when the last address was started

    def cover(
        self, address: str, interface: str, ordered_at: int, resource: str = "", releases_clients: bool = False
    ) -> None:
        """Register a virtual IP with the packet filter that blocks it when this node's fencing lease expires.

        `interface` is the address's network interface. `ordered_at` is the time at which the resource's start was
        requested.

        If this node has been excluded from the cluster since that time, another node may have taken the address over.
        The call then succeeds, but the address stays blocked. Raises NotCovered if a lease is enforced and the filter
        cannot be updated.
        """
        self._note(address, Note(interface, resource, releases_clients))
        end = time.monotonic() + _REPIN_TIMEOUT
        while self._covered and not is_filter_pinned(pin_directory()) and time.monotonic() < end:
            time.sleep(_PAUSE)
        with _filter() as found:
            self._covered = found is not None
            if found is None:
                return
            try:
                found.put_address(address, ordered_at)
                _ensure_attached(found, interface)
            except (OSError, ValueError) as error:
                if found.deadline != OPEN:
                    raise NotCovered(f"{address} cannot be put under this node's lease: {error}") from None

    def found(self, address: str, interface: str, resource: str = "", releases_clients: bool = False) -> None:
        """Put a virtual IP that is already active on the network interface `interface` under the fencing lease.

        If the lease's packet filter already lists the address as started, the entry is left unchanged. Renewing it
        could unblock an address that another node has taken over.
        """
        self._note(address, Note(interface, resource, releases_clients))
        with _filter() as found, suppress(OSError, ValueError):
            if found is not None and (found.is_blocked(address) or not found.knows(address)):
                found.put_address(address)
                _ensure_attached(found, interface)

    def knows(self, address: str) -> bool:
        """Return whether the executor has recorded this virtual IP as active on this node."""
        return os.path.exists(self._notes / address)

    def is_silenced(self, address: str) -> bool:
        """Return whether a virtual IP is blocked because this node was excluded from the cluster since its start."""
        with _filter() as found, suppress(OSError, ValueError):
            return found is not None and found.is_stale(address)
        return False

    def uncover(self, address: str) -> None:
        """Update the fencing lease's packet filter after a virtual IP has stopped.

        An address that is gone from this host is blocked, so that leftover packets are dropped. An address that is
        still assigned is no longer filtered. An agent may leave it on the loopback interface on purpose, so that a
        server behind a load balancer can reply from it.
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

    def _note(self, address: str, note: Note) -> None:
        lines = [note.interface, note.resource, *([_RELEASES_CLIENTS] if note.releases_clients else [])]
        try:
            self._notes.mkdir(parents=True, exist_ok=True)
            write_atomically(self._notes / address, "\n".join(lines), mode=0o644, durable=False)
        except OSError as error:
            log.warning(
                "cannot record virtual IP %s: %s; if the fencing lease is enabled later, "
                "the address is not protected until its resource restarts",
                address,
                error,
            )


def read_note(note: Path) -> Note:
    """Read the file that the executor keeps for a started virtual IP. Raises OSError."""
    interface, resource, *flags = f"{note.read_text()}\n".split("\n")
    return Note(interface, resource, _RELEASES_CLIENTS in flags)


def adopt(found: Filter, notes: Path) -> None:
    """Add to a new lease filter the virtual IPs that were started before it existed. Raises OSError."""
    for note in sorted(notes.iterdir()) if notes.is_dir() else ():
        with suppress(FileNotFoundError, ValueError):  # stopped meanwhile, or not an address
            interface = read_note(note).interface
            if not found.knows(note.name):
                found.put_address(note.name)
                with suppress(OSError):  # a removed interface has no addresses
                    _ensure_attached(found, interface)


def unblock(found: Filter, notes: Path, resources: Collection[str], cleared_at: int) -> dict[str, str]:
    """Let the blocked virtual IPs of these resources transmit again, and map each to its network interface.

    They stay blocked if this node has been excluded since `cleared_at`, in nanoseconds of CLOCK_BOOTTIME. Raises
    OSError.
    """
    unblocked = {}
    for note in sorted(notes.iterdir()) if cleared_at >= found.epoch else ():
        with suppress(FileNotFoundError, ValueError):  # stopped meanwhile, or not an address
            interface, resource, _ = read_note(note)
            if resource in resources and found.is_stale(note.name):
                found.put_address(note.name, cleared_at)
                unblocked[note.name] = interface
    return unblocked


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
    """Attach the fencing lease's packet filter to the named network interface, unless already attached.

    The membership daemon normally does this, but may not have seen a newly created interface.
    """
    if name and not found.covers(socket.if_nametoindex(name)):
        for interface in list_interfaces():
            if interface.name == name and (interface.speaks or interface.bridged):
                found.attach_interface(interface)
