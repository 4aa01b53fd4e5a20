"""Who has to know of a floating address before it is started, so that a node that is cut off falls silent."""

from __future__ import annotations

from typing import Protocol

#: Parameter of a start: when it was ordered, in nanoseconds of CLOCK_BOOTTIME. Not every client says it.
ORDERED_AT = "CRM_meta_ordered_at"
#: Why a monitor fails whose address is still on its card.
SILENCED = "silent since this node was out of the ring; it has to be started anew"


class NotCovered(Exception):
    """The address must not be started here; the text says why."""


class AddressGuard(Protocol):
    """Its methods may wait for the kernel, but for `knows` and `is_silenced`."""

    def cover(self, address: str, card: str, ordered_at: int, resource: str) -> None:
        """Called before each start of an address, also of one that is there already. `card` is '' when no network of
        this machine has the address; `ordered_at` is the parameter ORDERED_AT, 0 when nobody says it. Raises
        NotCovered."""
        ...

    def found(self, address: str, card: str, resource: str) -> None:
        """Called when a probe finds an address, which may have been started before the guard was there, and when a
        monitor finds one that the guard does not know."""
        ...

    def knows(self, address: str) -> bool:
        """Was it started or found, and neither stopped nor forgotten since?"""
        ...

    def is_silenced(self, address: str) -> bool:
        """Is an address that is here of no use until it is started anew?"""
        ...

    def uncover(self, address: str) -> None:
        """Called after each stop."""
        ...
