"""Parses the state of a DRBD 9 resource, as `drbdsetup events2 --now` prints it."""

from __future__ import annotations

import re

#: A regular expression for the values of DRBD's `quorum` that one host cannot reach alone.
SAFE_QUORUM = "majority|all|[2-9]|[1-9][0-9]"


def list_objects(events: str, kind: str) -> list[dict[str, str]]:
    """Return the fields of each object of a kind: resource, device, connection, path or peer-device."""
    lines = re.findall(rf"^exists {re.escape(kind)} (.*)", events, re.MULTILINE)
    return [dict(re.findall(r"([\w-]+):(\S+)", line)) for line in lines]


def has_safe_quorum(settings: str) -> bool:
    """Return whether the output of `drbdsetup show` has a quorum that one replica cannot reach alone."""
    return bool(re.search(rf"^\s*quorum\s+({SAFE_QUORUM});", settings, re.MULTILINE))
