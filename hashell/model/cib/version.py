"""Version arithmetic of a CIB: the three counters, and feature sets (docs/protocols/daemons.md 1.4, 2.4 and 2.7)."""

from __future__ import annotations

from functools import lru_cache
from typing import NamedTuple

from lxml import etree

from hashell.model.release import FEATURE_SET as FEATURE_SET
from hashell.model.values.scalars import integer

COUNTERS = ("admin_epoch", "epoch", "num_updates")


class CibVersion(NamedTuple):
    """The CIB's version counters, most significant first, so that tuple comparison orders versions."""

    admin_epoch: int
    epoch: int
    num_updates: int

    def __str__(self) -> str:
        return f"{self.admin_epoch}.{self.epoch}.{self.num_updates}"

    @classmethod
    def of(cls, element: etree._Element) -> CibVersion:
        """Read the version of a `<cib>`, `<source>` or `<target>` element. A missing or invalid counter is 0."""
        return cls(counter(element, "admin_epoch"), counter(element, "epoch"), counter(element, "num_updates"))


def counter(element: etree._Element, name: str, default: int = 0) -> int:
    """Return a non-negative integer attribute, or `default` if it is missing or invalid."""
    text = element.get(name, "")
    return int(text) if text.isascii() and text.isdigit() and len(text) < 19 else default


def compare_feature_sets(left: str, right: str) -> int:
    """Compare two feature sets numerically and return -1, 0 or 1. A missing component sorts lower."""
    a, b = _parts(left), _parts(right)
    return (a > b) - (a < b)


def feature_set_compatible(dc: str, joiner: str) -> bool:
    """Return whether a joining node's CRM feature set is compatible with the DC's.

    The major versions must be equal, and the node's minor version must be at least as high as the DC's.
    """
    a, b = _parts(dc), _parts(joiner)
    return len(a) > 1 and len(b) > 1 and a[0] == b[0] and b[1] >= a[1]


@lru_cache(maxsize=64)  # called for every CIB change, with few distinct values
def _parts(version: str) -> tuple[int, ...]:
    parts: list[int] = []
    for text in version.split("."):
        digits = "".join(c for c in text if c in "0123456789")
        if not digits:
            break
        parts.append(integer(digits))
    return tuple(parts)
