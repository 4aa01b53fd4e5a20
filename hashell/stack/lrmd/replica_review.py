"""Judges from a primary's answers and its standbys' reports which of them are current. No I/O.

Only a primary that answers condemns a standby, so its own failure condemns none. See docs/internals/replicas.md.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from hashell.model.replica_state import Answer, Finding, Report, State, has_reached

#: Seconds between two queries, and therefore the age that a standby's report can have.
INTERVAL = 2.0
#: Seconds for which an instance may be in trouble, and may take to connect after its own start or a promotion.
_GRACE, _START_GRACE = 2 * INTERVAL, 15.0
_MOST_SAMPLES = 1000


@dataclass
class _Track:
    """What the primary has seen of one instance during one run."""

    run: str
    limit: float  #: the time from which trouble counts, unless the instance is current before that
    is_current: bool | None = None
    is_troubled: bool = True
    #: The primary's answers that the standby has not reached, with their times.
    missing: deque[tuple[float, Answer]] = field(default_factory=deque)
    has_caught_up: bool = False
    applied: int | None = None

    def follow(self, primary: Answer, standby: Answer, now: float) -> Finding:
        """Return a standby's state, without any grace."""
        if self.missing and not has_reached(self.missing[0][1], primary):  # the primary has begun a new history
            self.missing = deque([(self.missing[0][0], primary)])
        is_full = len(self.missing) >= _MOST_SAMPLES
        self.missing.append((self.missing.pop()[0] if is_full else now, primary))
        while self.missing and has_reached(self.missing[0][1], standby):
            self.missing.popleft()
            self.has_caught_up = True
        lag = int(max(0.0, now - self.missing[0][0] - INTERVAL)) if self.missing else 0
        known = None if primary.position is None or standby.state is State.UNKNOWN else lag
        is_stuck = standby.applied is not None and self.applied == standby.applied < (standby.position or 0)
        self.applied = standby.applied
        if standby.state is not State.CURRENT:
            return Finding(standby.state, standby.cause, known)
        if primary.lost:
            return Finding(State.DISCONNECTED, primary.lost, known)
        if lag or not self.has_caught_up:
            return Finding(State.BEHIND, "it lacks the latest writes", known)
        if is_stuck:
            return Finding(State.PAUSED, "it does not apply what it has received", known)
        return Finding(State.CURRENT, "", known)

    def allow_grace(self, found: Finding, now: float) -> Finding:
        """Return a finding as it is published, and update `is_current`."""
        if found.state is State.CURRENT:
            self.is_current, self.is_troubled = True, False
            return found
        if not self.is_troubled:
            self.limit, self.is_troubled = now + _GRACE, True
        if now < self.limit or found.state is State.CONNECTING:
            return Finding(State.CONNECTING, found.cause, found.lag)
        self.is_current = False
        return found


class ReplicaReview:
    """The judgements of the instance on one node, from its start, promotion or demotion until the next."""

    def __init__(self, node: str) -> None:
        self.node = node
        self._tracks: dict[str, _Track] = {}
        self.position, self.is_synchronous = 0, False  #: in the latest answer as a primary
        #: For each standby, whether it is current. One that is missing keeps its place in the list, or lack of one.
        self.verdict: dict[str, bool] = {}

    def judge(self, answer: Answer, reports: Mapping[str, Report], now: float) -> dict[str, Finding]:
        """Return the findings for this node's answer, which must be newer than the reports."""
        former, self.verdict = self.verdict, {}
        if not answer.is_primary:
            return {}
        self.position, self.is_synchronous = answer.position or 0, answer.is_synchronous
        standbys = {node: each for node, each in reports.items() if node != self.node and not each.answer.is_primary}
        runs = {self.node: ""} | {node: report.run for node, report in standbys.items()}
        kept = {node: track for node, track in self._tracks.items() if track.run == runs.get(node)}
        self._tracks = {node: kept.get(node) or _Track(run, now + _START_GRACE) for node, run in runs.items()}
        own = Finding(answer.state, answer.cause, defects=answer.defects)
        findings = {self.node: self._tracks[self.node].allow_grace(own, now)}
        is_waiting = answer.is_synchronous and answer.state is State.BLOCKED
        for node, report in standbys.items():
            track, defects = self._tracks[node], tuple(_list_defects(answer, report.answer))
            found = track.follow(answer, report.answer, now)._replace(defects=defects)
            findings[node] = track.allow_grace(found, now)
            # If the primary has lost its replication network, it acknowledges nothing, so no standby misses a commit.
            is_spared = is_waiting and found.state is not State.PAUSED and former.get(node) is not False
            if track.is_current or (track.is_current is False and not is_spared):
                self.verdict[node] = track.is_current
        return findings


def _list_defects(primary: Answer, standby: Answer) -> Iterator[str]:
    yield from standby.defects
    for name, least in primary.minimums.items():
        if (value := standby.minimums.get(name, least)) < least:
            yield f"{name} is {value}, but must be at least the primary's {least}"
    for name, wanted in primary.shared.items():
        if standby.shared.get(name, wanted) != wanted:
            yield f"{name} differs from the primary's"
