"""The interface that puts a virtual IP under the fencing lease, which blocks it if the node is isolated."""

from __future__ import annotations

from typing import Protocol

# Optional start parameter: when the start was requested, in nanoseconds of CLOCK_BOOTTIME.
ORDERED_AT = "CRM_meta_ordered_at"
# Exit reason of a monitor whose address is assigned but blocked. The controller compares this text, so keep it.
SILENCED = "silent since this node was out of the ring; it has to be started anew"


class NotCovered(Exception):
    """The address must not be started on this node; the message gives the reason."""


class AddressGuard(Protocol):
    """Tracks virtual IPs for the fencing lease. All methods except `knows` and `is_silenced` may block."""

    def cover(self, address: str, card: str, ordered_at: int, resource: str) -> None:
        """Put an address under the lease before each start, even if it is already assigned. Raises NotCovered.

        `card` is the interface, or '' if no local network contains the address. `ordered_at` is ORDERED_AT, or 0.
        """
        ...

    def found(self, address: str, card: str, resource: str) -> None:
        """Register an active address found by a probe, or an untracked one found by a recurring monitor."""
        ...

    def knows(self, address: str) -> bool:
        """Return whether the address was started or found, and has not been stopped or forgotten since."""
        ...

    def is_silenced(self, address: str) -> bool:
        """Return whether an assigned address is blocked until its resource restarts."""
        ...

    def uncover(self, address: str) -> None:
        """Release an address from the lease after each stop."""
        ...
