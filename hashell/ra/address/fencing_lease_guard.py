"""The interface that puts a virtual IP under the fencing lease, which blocks it if the node is isolated."""

from __future__ import annotations

from typing import Protocol

# Optional start parameter: when the start was requested, in nanoseconds of CLOCK_BOOTTIME.
ORDERED_AT = "CRM_meta_ordered_at"
# Exit reason of a monitor whose address is assigned but blocked. The controller compares this text, so keep it.
SILENCED = "silent since this node was out of the ring; it has to be started anew"


class NotCovered(Exception):
    """A virtual IP must not start on this node because the fencing lease refuses it; the message says why."""


class AddressGuard(Protocol):
    """Tracks virtual IPs for the fencing lease. All methods except `knows` and `is_silenced` may block."""

    def cover(self, address: str, card: str, ordered_at: int, resource: str) -> None:
        """Register a virtual IP with the fencing lease before each start, even if it is already assigned.

        `card` is the interface, or '' if no local network contains the address. `ordered_at` is when the start was
        requested, in nanoseconds of CLOCK_BOOTTIME, or 0. Raises NotCovered.
        """
        ...

    def found(self, address: str, card: str, resource: str) -> None:
        """Register an already active virtual IP with the fencing lease.

        Called when a probe finds the address, or a recurring monitor finds one that is not tracked.
        """
        ...

    def knows(self, address: str) -> bool:
        """Return whether a virtual IP is currently registered with the fencing lease."""
        ...

    def is_silenced(self, address: str) -> bool:
        """Return whether the fencing lease blocks a virtual IP's traffic until its resource restarts."""
        ...

    def uncover(self, address: str) -> None:
        """Unregister a virtual IP from the fencing lease after its resource stops."""
        ...
