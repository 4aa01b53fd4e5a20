"""The interface that puts a virtual IP under the fencing lease, which blocks it if the node is isolated."""

from __future__ import annotations

from typing import Protocol

# Optional start parameter: when the start was requested, in nanoseconds of CLOCK_BOOTTIME.
ORDERED_AT = "CRM_meta_ordered_at"
# Exit reason of a monitor whose address is assigned but blocked. The controller compares this text, so keep it.
SILENCED = "silent since this node was out of the ring; it has to be started anew"


class NotCovered(Exception):
    """A virtual IP must not start because the fencing lease could not block it if this node were isolated.

    The message gives the cause.
    """


class AddressGuard(Protocol):
    """The interface for registering virtual IPs, so that their traffic stops when the fencing lease expires.

    All methods except `knows` and `is_silenced` may do blocking I/O.
    """

    def cover(self, address: str, interface: str, ordered_at: int, resource: str, releases_clients: bool) -> None:
        """Register a virtual IP with the fencing lease, so that its traffic is blocked if this node is isolated.

        Call this before every start, even if the address is already assigned. `interface` is the network interface, or
        '' if no local network contains the address. Raises NotCovered if registration fails.

        `ordered_at` is when the start was requested, in nanoseconds of CLOCK_BOOTTIME, or 0 if unknown. The address
        stays blocked if the node has been excluded from the cluster since then.

        `releases_clients` is recorded for the tickle daemon, which resets such an address's connections after a move.
        """
        ...

    def found(self, address: str, interface: str, resource: str, releases_clients: bool) -> None:
        """Register an already active virtual IP with the fencing lease.

        Called when a probe finds the address, or a recurring monitor finds one that is not tracked.
        """
        ...

    def knows(self, address: str) -> bool:
        """Return whether a virtual IP is registered with the packet filter that enforces the fencing lease."""
        ...

    def is_silenced(self, address: str) -> bool:
        """Return whether the fencing lease blocks a virtual IP's traffic until its resource restarts."""
        ...

    def uncover(self, address: str) -> None:
        """Unregister a virtual IP from the fencing lease after its resource stops."""
        ...
