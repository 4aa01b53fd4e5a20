"""What happened to a cluster, on one line of time: from its logs, and from what a monitor saw itself. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from enum import StrEnum

from hashell.lightclass import dataclass
from hashell.status.history.happened import happenings
from hashell.status.history.logtext import LogLine
from hashell.status.history.names import Names
from hashell.status.history.records import is_event
from hashell.status.live.events import Event

#: Seconds by which two sources may differ on when something happened.
_AGREED = 10.0
#: Lines of logs that are listed at most, the newest.
LINES = 5_000
_BAD = re.compile(
    r" FAILED on |\w was lost$|^no quorum| was fenced by | confirmed by hand |\b(?:error|ERROR|crit|CRITICAL)\b"
)


class Kind(StrEnum):
    """What a moment is about."""

    CHANGE = "change"  #: of the configuration
    DECISION = "decision"
    FENCING = "fencing"
    NODE = "node"
    SERVICE = "service"
    CLUSTER = "cluster"
    LOG = "log"


#: The kinds of what a monitor sees.
_SEEN = {"resource": Kind.SERVICE, "failure": Kind.SERVICE, "node": Kind.NODE, "fencing": Kind.FENCING}


@dataclass(frozen=True, slots=True)
class Moment:
    """One thing that happened. `when` is epoch seconds; `place` tells decisions and changes apart."""

    when: float
    kind: Kind
    text: str
    bad: bool = False
    place: str = ""

    @property
    def key(self) -> str:
        """What stays when more is known of it."""
        return f"{self.kind}/{self.place or self.text}/{self.when:.3f}"


def from_logs(lines: list[LogLine], names: Names) -> list[Moment]:
    """What the lines of all nodes come down to, and the newest of those that tell what happened."""
    happened = [
        Moment(one.when, Kind(one.kind), one.text, _BAD.search(one.text) is not None)
        for one in happenings(lines, names)
    ]
    told = [line for line in lines if is_event(line.text)][-LINES:]
    return happened + [
        Moment(line.when, Kind.LOG, f"{line.node} {line.text}", _BAD.search(line.text) is not None) for line in told
    ]


def one_line(read: Iterable[Moment], seen: Sequence[Event], until: float) -> list[Moment]:
    """All of it, newest first. seen: by the monitor itself; until: up to when the logs have told it already."""
    own = [
        Moment(event.when, _kind(event), event.text, event.bad)
        for event in seen
        if event.when > until or event.kind == "fencing"
    ]
    fenced = [(one.when, one.text) for one in own if one.kind is Kind.FENCING]
    kept = [one for one in read if not (one.kind is Kind.FENCING and _is_told(one, fenced))]
    return sorted([*kept, *own], key=lambda one: one.when)[::-1]  # of one second, too, the last comes first


def _kind(event: Event) -> Kind:
    return Kind.CHANGE if event.text.startswith("configuration changed") else _SEEN.get(event.kind, Kind.CLUSTER)


def _is_told(one: Moment, fenced: Iterable[tuple[float, str]]) -> bool:
    """Whether the fencer itself says the same, and more."""
    node = one.text.partition(" ")[0]
    return any(abs(one.when - when) <= _AGREED and f" of {node} " in text for when, text in fenced)


def about(names: Collection[str]) -> re.Pattern[str]:
    """What finds the texts that are about one of these resources or nodes. Operations are called web_start_0."""
    every = "|".join(re.escape(name) for name in sorted(names))
    return re.compile(
        rf"(?<![\w.-])(?:{every})(?=$|[^\w.-]|\.(?!\w)|_(?:start|stop|monitor|promote|demote|migrate|notify)_)"
    )


def age(when: float, now: float) -> str:
    """How long ago something was: `< 1 min`, `5 min`, `3 h`, `12 days`."""
    seconds = max(now - when, 0.0)
    for size, word in ((86400.0, "days"), (3600.0, "h"), (60.0, "min")):
        if seconds >= size * (2 if word == "days" else 1):
            return f"{seconds // size:.0f} {word}"
    return "< 1 min"
