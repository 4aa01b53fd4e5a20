"""Decides whether a fencing has ended a node's current boot, for the controller and the fencer. No I/O.

A fence device acts after the request, so it ends the boot that was known at the request, with all its processes. It
proves nothing about a later boot. See rule R3 in docs/internals/controller.md. Both daemons use these terms:

- A *boot* is one run of a host, which has an id. The counterpart of a remote node is its connection.
- A process *appears* when it enters its CPG group. Until it announces its boot's id, it may belong to a new boot.
- A node *joins* when it enters the membership, with a new boot or after a partition.
- A fencing *ends* a boot that appeared before the fencing was *requested*.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import NamedTuple

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.stack.wire.stonithd.messages import BOOT, FOR_EARLIER_BOOT, FOR_THIS_BOOT, MUST_RESET, NEW_BOOT_SINCE
from hashell.stack.wire.stonithd.operation import A_HUMAN


@dataclass(slots=True)
class Boot:
    """A peer's current boot, as one daemon has observed it. Times are on any clock that never goes back.

    A new process counts as a new boot until it announces the known id. Older releases announce the id of the process
    instead, and Pacemaker announces none.
    """

    id: str = ""  #: empty until the latest process has announced it
    since: float = 0.0  #: when it first appeared
    _known: tuple[str, float] = ("", 0.0)  # `id` and `since` at the last announcement

    def appear(self, now: float) -> None:
        """Record that a process has appeared which may be a new one."""
        self.id, self.since = "", now

    def identify(self, id: str, now: float) -> bool:
        """Record an announced id, and return whether it reveals a reboot that the membership did not."""
        is_unnoticed = self.id not in ("", id)
        known_id, known_since = self._known
        if is_unnoticed:
            self.since = now
        elif id and id == known_id:
            self.since = known_since
        self.id = id
        self._known = (id, self.since)
        return is_unnoticed

    def identify_fenced(self, id: str, requested_at: float) -> None:
        """Assign processes that ended unannounced to the boot `id`, for which the fencer reports no successor.

        `requested_at` is when that boot's fencing was requested. A later announcement or unfencing takes precedence.
        """
        known_id, known_since = self._known
        if self.id or known_since >= requested_at:
            return
        self.since = known_since if id == known_id else min(self.since, math.nextafter(requested_at, -math.inf))
        self.id, self._known = id, (id, self.since)

    def unfence(self, now: float) -> None:
        """Record an unfencing, which undoes earlier fabric fencing as a new boot undoes power fencing."""
        self.since = now
        self._known = (self._known[0], now)

    def predates(self, requested_at: float) -> bool:
        """Return whether a fencing that was requested at the given time ends this boot."""
        return self.since < requested_at


class FencingTiming(NamedTuple):
    """The evidence in a fencer's notification about which boot of the target was fenced."""

    is_for_earlier_boot: bool = False  #: this node is the target and joined after the request
    new_boot_since: float | None = None  #: another node is the target, and may have booted since this time
    is_for_this_boot: bool = False  #: this node is the target, and the request was for its current boot
    boot: str = ""  #: the id of the boot that was ended, if the fencer knows it and has seen no later one
    is_manual: bool = False  #: a user has confirmed that the target was down
    must_reset: bool = False  #: this node is the target, and has rejoined with the boot that was to be ended

    @classmethod
    def of(cls, notification: etree._Element, fencers: int) -> FencingTiming:
        """Parse a notification. `fencers` counts the client's connections to the fencer so far.

        A restarted fencer has forgotten when this node joined, so only the first can report `is_for_earlier_boot`.
        """
        return cls(
            is_for_earlier_boot=FOR_EARLIER_BOOT in notification.attrib and fencers <= 1,
            new_boot_since=integer_of(notification, NEW_BOOT_SINCE) if NEW_BOOT_SINCE in notification.attrib else None,
            is_for_this_boot=FOR_THIS_BOOT in notification.attrib,
            boot=notification.get(BOOT, ""),
            is_manual=notification.get("st_delegate") == A_HUMAN,
            must_reset=MUST_RESET in notification.attrib,
        )

    def may_precede(self, appeared_at: float) -> bool:
        """Return whether the fencer suspects a new boot, and the request is no later than `appeared_at`."""
        return self.new_boot_since is not None and self.new_boot_since <= appeared_at
