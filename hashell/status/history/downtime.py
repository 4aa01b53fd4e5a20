"""The calculation of a service's downtime, for `history` and `analyze`. Does no I/O."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class Change(NamedTuple):
    """A service came up on a node, or else it stopped or failed there, or the node was lost."""

    when: float
    node: str
    is_up: bool


def sum_downtime(changes: Iterable[Change], since: float, home: str = "") -> float:
    """Return the seconds for which a service was down before its last start.

    Only a change on its current node, at first `home`, takes it down. If none did, it counts as down from `since`.
    """
    total = 0.0
    for when, node, is_up in changes:
        if is_up:
            total += when - since
            since, home = when, node
        elif node == home:
            since, home = when, ""
    return total
