"""The events that can be injected before or during a simulation, and their command-line syntax."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hashell.lightclass import dataclass, field

_SPEC = re.compile(
    r"(?P<operation>(?P<rsc>.+?)_(?P<task>migrate_to|migrate_from|[^_]+)_(?P<interval>\d+))@(?P<node>.+)=(?P<rc>\d+)"
)


@dataclass(frozen=True)
class Injection:
    """A fake operation result: added to the CIB's history before a simulation, or returned by an action during it."""

    text: str
    operation: str  #: <rsc>_<op>_<interval>
    rsc: str
    task: str
    interval: str
    node: str
    rc: int


def parse_injection(text: str) -> Injection | None:
    """Parse `<rsc>_<op>_<interval ms>@<node>=<rc>` as an injected result, or return None if it is malformed."""
    match = _SPEC.fullmatch(text)
    if match is None:
        return None
    operation, rsc, task, interval, node, rc = match.groups()
    return Injection(text, operation, rsc, task, interval, node, int(rc))


@dataclass
class Injections:
    """The node, ticket, quorum and operation events to inject before a simulation, applied in field order."""

    quorum: str | None = None
    watchdog: str | None = None
    up: Sequence[str] = ()
    down: Sequence[str] = ()
    fail: Sequence[str] = ()
    grant: Sequence[str] = ()
    revoke: Sequence[str] = ()
    standby: Sequence[str] = ()
    activate: Sequence[str] = ()
    operations: Sequence[Injection] = field(default_factory=tuple)

    def __bool__(self) -> bool:
        return any(value for name, value in vars(self).items() if name != "quorum")  # quorum alone does not count
