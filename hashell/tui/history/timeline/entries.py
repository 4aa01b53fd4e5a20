"""Timeline entries, merged from cluster logs and the events that the monitor observed. Does no I/O."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from enum import StrEnum

from hashell.history.cluster_events import merge_cluster_events
from hashell.history.log_parser import LogLine
from hashell.history.names import Names
from hashell.lightclass import dataclass
from hashell.model.events import Event, EventId

# Maximum difference in seconds between two sources' timestamps for the same event.
_CLOCK_TOLERANCE = 10.0
# Maximum number of log lines listed; the newest are kept.
LINES = 5_000


class Kind(StrEnum):
    """The category of a timeline entry."""

    CHANGE = "change"  #: of the configuration
    DECISION = "decision"
    FENCING = "fencing"
    NODE = "node"
    SERVICE = "service"
    CLUSTER = "cluster"
    LOG = "log"


#: The kind of moment for each category of event.
_KINDS = {"resource": Kind.SERVICE, "failure": Kind.SERVICE, "node": Kind.NODE, "fencing": Kind.FENCING}


@dataclass(frozen=True, slots=True)
class TimelineEntry:
    """One row of the history timeline: an event, a scheduler run or a log line. `when` is epoch seconds."""

    when: float
    kind: Kind
    text: str
    bad: bool = False
    place: str = ""  # identifies the scheduler input or change
    event: str = ""  #: the id of its event
    subject: str = ""

    @classmethod
    def of(cls, event: Event) -> TimelineEntry:
        kind = Kind.CHANGE if event.id is EventId.CONFIGURATION_CHANGED else _KINDS.get(event.kind, Kind.CLUSTER)
        return cls(event.when, kind, event.text, event.bad, event=event.id.value, subject=event.subject)

    @property
    def key(self) -> str:
        """An identifier for this timeline entry that stays the same when its details are loaded later."""
        return f"{self.kind}/{self.place or self.text}/{self.when:.3f}"


def from_logs(lines: list[LogLine], names: Names) -> list[TimelineEntry]:
    """Build history timeline entries from all nodes' logs: cluster events and the newest notable log lines."""
    notable = [line for line in lines if line.is_notable][-LINES:]
    rows = [TimelineEntry(line.when, Kind.LOG, f"{line.node} {line.text}", line.is_error) for line in notable]
    return [*map(TimelineEntry.of, merge_cluster_events(lines, names)), *rows]


def merge_timeline(read: Iterable[TimelineEntry], seen: Sequence[Event], until: float) -> list[TimelineEntry]:
    """Merge timeline entries from the logs with the events that the monitor observed live, newest first.

    `until` is the time at which the logs end. Live events up to that time are dropped, because the logs cover them.
    Fencing events are the exception: the live event is kept, and the matching log entry is dropped.
    """
    own = [TimelineEntry.of(event) for event in seen if event.when > until or event.kind == "fencing"]
    fenced = [(one.when, one.subject) for one in own if one.kind is Kind.FENCING]
    kept = [one for one in read if not (one.kind is Kind.FENCING and _is_in_fencing_history(one, fenced))]
    return sorted([*kept, *own], key=lambda one: one.when)[::-1]  # also reverses entries with equal times


def _is_in_fencing_history(one: TimelineEntry, fenced: Iterable[tuple[float, str]]) -> bool:
    """Return whether a fencing entry from the logs duplicates an event in the fencer's history."""
    if one.event in (EventId.FENCING_HELD, EventId.FENCING_HOLD_ENDED, EventId.FENCING_DELAY_ENDED):
        return False
    return any(abs(one.when - when) <= _CLOCK_TOLERANCE and node == one.subject for when, node in fenced)


def mention_pattern(names: Collection[str]) -> re.Pattern[str]:
    """Return a pattern that matches any of the resource or node names, also in operation keys such as web_start_0."""
    every = "|".join(re.escape(name) for name in sorted(names))
    return re.compile(
        rf"(?<![\w.-])(?:{every})(?=$|[^\w.-]|\.(?!\w)|_(?:start|stop|monitor|promote|demote|migrate|notify)_)"
    )


def age(when: float, now: float) -> str:
    """Format the time elapsed since `when`: `< 1 min`, `5 min`, `3 h` or `12 days`."""
    seconds = max(now - when, 0.0)
    for size, word in ((86400.0, "days"), (3600.0, "h"), (60.0, "min")):
        if seconds >= size * (2 if word == "days" else 1):
            return f"{seconds // size:.0f} {word}"
    return "< 1 min"
