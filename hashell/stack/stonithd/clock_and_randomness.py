"""The time and random values passed to the fencer's state machine with each event, for determinism."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class InputContext:
    """The clock readings and random values that the fencer's state machine receives with each event.

    They are monotonic seconds, epoch seconds, an unused id and a non-negative random number.
    """

    now: float
    wall: float
    fresh: str
    chance: int
