"""The time and randomness passed with each input, which keep the fencer's core deterministic. Pure."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class InputContext:
    """The context of one input: monotonic seconds, epoch seconds, an unused id and a random number >= 0."""

    now: float
    wall: float
    fresh: str
    chance: int
