"""Finds the virtual IPs that are active on this node, from the executor's notes and the kernel's addresses."""

from __future__ import annotations

import os
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path

from hashell.ra.virtual_ip.netlink import DAD_FAILED, ETHERNET, LOOPBACK, OPTIMISTIC, TENTATIVE, Netlink
from hashell.stack.fencing_lease.lease_guard import LeaseGuard, read_note
from hashell.stack.fencing_lease.network_interfaces import list_addresses
from hashell.stack.tickle.messages import Address


class LocalAddresses:
    """This node's virtual IPs whose clients are to be released. `notes` is the executor's directory of addresses."""

    def __init__(self, notes: Path) -> None:
        self._notes = notes
        self._guard = LeaseGuard(notes)
        self._versions: dict[str, int] | None = None  # of the notes behind the last result, if that is final

    def may_have_changed(self) -> bool:
        """Return whether `list_active` may give another result, even without a netlink event."""
        return self._versions != self._read_versions()

    def list_active(self) -> dict[Address, int]:
        """Return the addresses from which this node can transmit, each with its interface index. Raises OSError."""
        self._versions, versions = None, self._read_versions()
        noted = set()
        for name in versions:
            with suppress(FileNotFoundError, ValueError):  # stopped meanwhile, or not an address
                if read_note(self._notes / name).releases_clients:
                    noted.add(ip_address(name.partition("%")[0]))
        assigned = _find_usable(noted) if noted else {}
        active = {address: index for address, index in assigned.items() if not self._guard.is_silenced(str(address))}
        if active == assigned:  # no event reports that an address is unblocked
            self._versions = versions
        return active

    def is_unusable(self, address: Address) -> bool:
        """Return whether an address is absent from this host or blocked by the fencing lease. Raises OSError."""
        return str(address) not in list_addresses() or self._guard.is_silenced(str(address))

    def _read_versions(self) -> dict[str, int]:
        """Return the inode of each note. A note is replaced whenever it is written."""
        try:
            with os.scandir(self._notes) as entries:
                return {entry.name: entry.inode() for entry in entries}
        except OSError:  # the directory appears with the first address
            return {}


def _find_usable(addresses: set[Address]) -> dict[Address, int]:
    """Return those addresses that are assigned and have passed duplicate address detection, with their interfaces.

    Loopback and dummy interfaces do not count, because the servers behind a load balancer share an address there.
    """
    usable = {}
    with Netlink() as kernel:
        for each in (each for version in (4, 6) for each in kernel.addresses(version) if each.address in addresses):
            is_pending = each.flags & DAD_FAILED or each.flags & (TENTATIVE | OPTIMISTIC) == TENTATIVE
            interface = kernel.get_interface(each.interface)
            is_shared = interface.kind in (LOOPBACK, ETHERNET) and not interface.answers
            if not is_pending and not is_shared:
                usable[each.address] = each.interface
    return usable
