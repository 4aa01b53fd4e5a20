"""Tracking of virtual IPs that are assigned without hashell's executor.

A lease-unaware manager, such as Pacemaker on hashell's membership, does not report starts, so the kernel's address
event counts as the start. The address is blocked until that event is processed, so safety does not depend on timing.

Any other stopped address stays blocked until the cluster starts it or an administrator assigns it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from hashell.stack.lease.filter import Filter, address_from_key, address_key
from hashell.stack.lease.interfaces import list_addresses


class AddressTracker:
    """Updates the fencing lease's packet filter as IP addresses are added to or removed from this host.

    `present` are the addresses that are assigned now. `news` are the (address, added) netlink events that `present`
    already reflects. The tracker starts from the state before those events, so the caller must still pass them to
    `heard`. All methods except `has` may raise OSError.
    """

    def __init__(self, found: Filter, present: Iterable[str], news: Sequence[tuple[str, bool]] = ()) -> None:
        self._filter = found
        self._listed: dict[bytes, str] = {}
        first = {address_key(address): came for address, came in reversed(news)}
        here = {address_key(address) for address in present} | first.keys()
        # Addresses that predate the events may have been taken over elsewhere, so they are never unblocked here.
        self._here = {key for key in here if not first.get(key, False)}

    def has(self, address: str) -> bool:
        """Return whether the address is assigned to an interface."""
        return address_key(address) in self._here

    def look(self) -> None:
        """Reread this host's IP addresses and update the lease filter, after netlink events were lost."""
        present = {address_key(address) for address in list_addresses()}
        self.heard([(address_from_key(key), key in present) for key in present ^ self._here])

    def follow(self, addresses: Collection[str]) -> None:
        """Set the virtual IPs to track, ignoring invalid entries."""
        listed = {}
        for address in addresses:
            try:
                listed[address_key(address)] = address
            except ValueError:
                continue
        if listed.keys() == self._listed.keys():
            return
        for key in self._listed.keys() - listed.keys():
            self._filter.drop_address(self._listed[key])
        for key in listed.keys() - self._listed.keys():
            if key not in self._here:
                self._filter.block_address(listed[key])
            elif not self._filter.knows(listed[key]):
                self._filter.put_address(listed[key])
        self._listed = listed

    def heard(self, news: Iterable[tuple[str, bool]]) -> None:
        """Update the lease filter for IP addresses that were added to or removed from this host's interfaces."""
        for address, came in news:
            key = address_key(address)
            if came == (key in self._here):
                continue
            self._here ^= {key}
            if key in self._listed:
                (self._filter.put_address if came else self._filter.block_address)(address)
            elif came and self._filter.is_blocked(address):
                self._filter.drop_address(address)
