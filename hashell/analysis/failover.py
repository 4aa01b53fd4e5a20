"""An incident in which nodes were lost, as the steps that `history failover` and the drill show. Does no I/O."""

from __future__ import annotations

import math
import time
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from hashell.analysis.incidents import Incident, Kind, Outage, find_incidents
from hashell.analysis.timeline import Excerpt, Timeline
from hashell.history.failover_steps import (
    FENCING_STAGES,
    NAME_SEPARATOR,
    SERVING_STAGES,
    UP_STAGES,
    Stage,
    Step,
    read_steps,
)
from hashell.history.history_files import Records
from hashell.history.log_parser import LogLine, SampledClock
from hashell.history.membership_changes import LONGEST_FAILOVER, Ring, find_rings, read_fenced, read_joined, slice_lines
from hashell.history.names import Names
from hashell.history.report_layout import Report
from hashell.model.events import Event, EventId

_REACTION = 20.0  # seconds from a failure to the fencing request that it causes


@dataclass(frozen=True)
class Failover:
    """The steps of an incident in which nodes were lost. Their times count from the start of the incident."""

    incident: Incident
    nodes: tuple[str, ...]
    steps: tuple[Step, ...]
    outages: tuple[Outage, ...]  #: those of the incident that the loss caused or prolonged, and that have ended
    clock: SampledClock
    unheard: tuple[str, ...]  #: the surviving or rejoined nodes whose logs are missing
    cause: Event | None  #: the failed operation for which one of the nodes was fenced
    quorum_returned: float | None  #: seconds after `when`, if quorum was lost and has returned
    is_tolerated: bool  #: all nodes' logs show that they rejoined, and nothing was stopped, started or fenced

    @property
    def when(self) -> float:
        return self.incident.start

    def taken_over(self, resources: Collection[str] = ()) -> list[Outage]:
        """Return the outages of all resources, or of `resources`, in the order in which they ended."""
        return [each for each in self.outages if not resources or each.resource in resources]

    def find_unfenced_return(self, node: str) -> float | None:
        """Return the seconds after `when` at which a node returned from a fencing hold, unless it was fenced."""
        if self._find_last_step(node, {Stage.HELD}) is None or self._find_last_step(node, FENCING_STAGES):
            return None
        return self.find_return(node)

    def find_return(self, node: str) -> float | None:
        """Return the seconds after `when` at which a node returned from its last loss, or None if it did not."""
        last = self._find_last_step(node, {Stage.FORMED, Stage.BACK})
        return last.after if last is not None and last.event is Stage.BACK else None

    def find_fencing_state(self, node: str) -> Stage | None:
        """Return the state in which the timeline leaves a node's fencing, or None if it was not held or requested.

        The result is `HELD` during a hold, and otherwise one of `FENCING_STAGES`. A failed fencing remains
        `NOT_FENCED` while it is retried.
        """
        last = self._find_last_step(node, {Stage.HELD, Stage.HOLD_ENDED, *FENCING_STAGES})
        if last is not None and last.event is Stage.HELD and self.find_return(node) is None:
            return Stage.HELD
        last = self._find_last_step(node, FENCING_STAGES - {Stage.CONDEMNED})
        last = last or self._find_last_step(node, {Stage.CONDEMNED})
        return last.event if last else None

    def _find_last_step(self, node: str, stages: Collection[Stage]) -> Step | None:
        own = (step for step in reversed(self.steps) if node in step.about.split(NAME_SEPARATOR))
        return next((step for step in own if step.event in stages), None)

    def find_stops_after_dropout(self) -> list[Step]:
        """Return the stops of resources that stayed on a lost but unfenced node until after quorum was lost.

        Their downtime still counts from the loss of the node: the logs do not show whether clients could reach them.
        """
        isolated: set[str] = set()
        seen: set[str] = set()
        stops, was_quorum_lost = [], False
        for step in self.steps:
            was_quorum_lost |= step.event is Stage.NO_QUORUM
            if step.event is Stage.FORMED:
                isolated.update(step.about.split(NAME_SEPARATOR))
            elif step.event in (Stage.FENCED, Stage.CONFIRMED):
                isolated.discard(step.about)
            elif step.event in (*UP_STAGES, Stage.STOPPED) and step.about not in seen:
                seen.add(step.about)
                if step.event is Stage.STOPPED and was_quorum_lost and step.who in isolated:
                    stops.append(step)
        return stops

    def find_quorum_loss(self) -> Step | None:
        """Return the failover timeline step at which the cluster lost quorum.

        Return None if quorum was never lost, or if a resource was started or promoted afterwards.
        """
        last = next((step for step in reversed(self.steps) if step.event in (*UP_STAGES, Stage.NO_QUORUM)), None)
        return last if last is not None and last.event is Stage.NO_QUORUM else None

    def list_confirmation_methods(self) -> list[str]:
        """Return how the cluster made sure that the lost nodes had stopped serving: "lease", "fencing" or both.

        "lease" means that the fencing leases of all lost nodes expired, and "fencing" that all were fenced. The list is
        empty if neither is true.
        """
        silent = {
            name for step in self.steps if step.event is Stage.SILENT for name in step.about.split(NAME_SEPARATOR)
        }
        fenced = {step.about for step in self.steps if step.event is Stage.FENCED and not step.is_outdated}
        found = {"lease": silent, "fencing": fenced}
        return [name for name, nodes in found.items() if set(self.nodes) <= nodes]


def read_failovers(records: Records, names: Names) -> Iterator[Failover]:
    """Yield the incidents in a cluster's history in which nodes were lost, newest first."""
    clock = next((each for each in records.clocks.values() if isinstance(each, SampledClock)), None)
    return find_failovers(records.lines(), names, clock, [each.node for each in records.inputs()])


def find_failovers(
    lines: list[LogLine], names: Names, clock: SampledClock | None = None, dcs: Collection[str] = ()
) -> Iterator[Failover]:
    """Yield the incidents in which nodes were lost, newest first. `clock` defaults to this host's time zone.

    Losses that are far apart get a timeline each, because a live cluster's logs are long and its clocks drift.
    """
    times, until = [ring.when for ring in find_rings(lines, names)], math.inf
    logged = {line.node for line in lines}
    while times:
        first = times.pop()
        while times and first - times[-1] < 2 * LONGEST_FAILOVER:
            first = times.pop()
        zone = clock or SampledClock([(first, time.localtime(first).tm_gmtoff)])
        excerpt = Excerpt(slice_lines(lines, first - LONGEST_FAILOVER, until), names, zone, dcs)
        timeline = Timeline(Report("", []), excerpt=excerpt)
        following = math.inf
        for incident in reversed(find_incidents(timeline, only_losses=True)):
            if rings := list({each.ring.name: each.ring for each in incident.triggers if each.ring}.values()):
                yield _build_failover(timeline, incident, rings, following, logged)
                following = incident.start
        until = first - LONGEST_FAILOVER


def _build_failover(
    timeline: Timeline, incident: Incident, rings: list[Ring], following: float, logged: Collection[str]
) -> Failover:
    names, begin = timeline.names, incident.start
    nodes = tuple(dict.fromkeys(node for ring in rings for node in names.of_ids(ring.ids)))
    outages = _select_outages(incident, nodes)
    end = max((incident.end, *(each.end for each in outages if each.end)))
    lines = timeline.lines_between(begin - 1, min(following, max(end, rings[-1].when + LONGEST_FAILOVER)))
    down = {each.resource for each in outages}
    steps = read_steps(lines, rings, names, begin, end)
    steps = [step for step in steps if step.event not in (*SERVING_STAGES, Stage.STOPPED) or step.about in down]
    returns = [(index, step) for index, step in enumerate(steps, 1) if step.event is Stage.BACK]
    back = {name: index for index, step in reversed(returns) for name in step.about.split(NAME_SEPARATOR)}
    absent = {node for node in nodes if back.get(node, len(steps)) == len(steps)}  # the others may have run resources
    unheard = tuple(node for node in names.nodes.values() if node not in logged and node not in absent)
    during = slice_lines(lines, begin, end)
    later = slice_lines(lines, rings[0].when, math.inf)
    joined = {node for line in later for node in names.of_ids(read_joined(line)) if node != line.node}
    is_tolerated = (
        {*names.nodes.values(), *nodes}.difference(names.voters.values()) <= {line.node for line in during}
        and joined >= set(nodes)
        and not any(map(_is_intervention, during))
    )
    cause = _find_cause(incident, slice_lines(lines, begin - 1, rings[0].when), names.of_ids(rings[0].ids))
    quorum = _find_quorum_return(lines, begin, end)
    return Failover(incident, nodes, tuple(steps), outages, timeline.clock, unheard, cause, quorum, is_tolerated)


def _select_outages(incident: Incident, lost: Collection[str]) -> tuple[Outage, ...]:
    """Return the outages that ended after the first loss, except those that began with a failure on another node."""
    since = incident.select(Kind.LOST)[0].since
    unrelated = {(each.resource, each.when) for each in incident.failures if each.node not in lost}
    ended = (each for each in incident.outages if each.end is not None and each.end >= since)
    return tuple(sorted((e for e in ended if (e.resource, e.start) not in unrelated), key=lambda each: each.end or 0.0))


def _find_quorum_return(lines: list[LogLine], begin: float, end: float) -> float | None:
    """Return the seconds after `begin` at which quorum returned from its last loss before `end`, or None."""
    lost = max((line.when for line in lines if line.when <= end and line.match(EventId.QUORUM_LOST)), default=math.inf)
    return next((line.when - begin for line in lines if line.when > lost and line.match(EventId.QUORUM_GAINED)), None)


def _is_intervention(line: LogLine) -> bool:
    """Return whether a log line reports fencing, or a resource operation other than a monitor."""
    action = line.field(EventId.OPERATION_RESULT, "action")
    return action not in ("", "monitor") or bool(line.match(EventId.FENCING_REQUESTED) or read_fenced(line))


def _find_cause(incident: Incident, before: list[LogLine], lost: Collection[str]) -> Event | None:
    """Return the failed operation in the lines `before` a loss for which a node was fenced, or None."""
    fenced = {each.node for each in incident.select(Kind.FENCED) if each.node in lost}
    failures = [(line.when, failure) for line in before if (failure := line.failure) and failure["node"] in fenced]
    # The request may be missing, because a DC that requests its own fencing loses its log.
    if stops := [failure for _, failure in failures if failure["action"] == "stop"]:
        return stops[-1]
    asked = [each.when for each in incident.select(Kind.REQUESTED) if each.node in fenced]
    asked = [when for when in asked[:1] if before and when <= before[-1].when]
    return next((failure for when, failure in failures[::-1] if asked and 0 <= asked[0] - when < _REACTION), None)
