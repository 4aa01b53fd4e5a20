"""Data classes for a past failover: its steps, and the downtime that follows from them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from enum import StrEnum

from hashell.lightclass import dataclass, field
from hashell.model.events import Event
from hashell.status.history.downtime import Change, sum_downtime

RING = "ring"  # the actor shown for cluster-wide steps
NAME_SEPARATOR = ", "  #: between the names of several nodes


class Stage(StrEnum):
    """The stages of a failover, as `history failover` names them."""

    LAST = "last-token"
    FOUND_OFF = "found-off"
    MISSED = "missed"
    FORMED = "new-ring"
    SILENT = "silent"
    TOLD = "told"
    NO_QUORUM = "quorum-lost"
    DC = "elected"
    ORDERED = "standing-orders"
    DECIDED = "decided"
    STARTED = "started"
    PROMOTED = "promoted"
    STOPPED = "stopped"
    FAILED = "failed"
    HELD = "fencing-held"
    HOLD_ENDED = "hold-ended"
    CONDEMNED = "fencing-asked"
    DELAY_ENDED = "delay-ended"
    FENCED = "fenced"
    NOT_FENCED = "fencing-failed"
    SPARED = "fencing-dropped"
    CONFIRMED = "confirmed-off"
    BACK = "back"
    RESUMED = "resumed"


UP_STAGES = (Stage.STARTED, Stage.PROMOTED)
FENCING_STAGES = frozenset({Stage.CONDEMNED, Stage.FENCED, Stage.CONFIRMED, Stage.NOT_FENCED})
_SERVING_STAGES = (*UP_STAGES, Stage.RESUMED)


@dataclass(frozen=True, slots=True)
class Step:
    """One event in a failover timeline.

    `after` is the seconds since the first lost node was last seen. `about` names the affected resources or nodes.
    """

    after: float
    who: str
    event: Stage
    about: str = ""
    is_outdated: bool = False  #: a fencing whose target booted and was lost again after the request
    reason: str = ""  #: why a fencing hold ended, normally a `HoldEnd`
    requester: str = ""  #: the program that requested a fencing, unless it was the DC


@dataclass(frozen=True, slots=True)
class Hold:
    """A period in which the DC held back the fencing of a lost node. Times are counted like those of steps."""

    node: str
    began: float
    ended: float | None = None  #: None if the logs show no end
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Loss:
    """An outage in which one or more nodes left the cluster uncleanly in quick succession.

    `when` is the time at which the first lost node was last seen, in epoch seconds. `unheard` lists the surviving or
    rejoined nodes whose logs were not available for the analysis.
    """

    nodes: tuple[str, ...]
    when: float
    steps: tuple[Step, ...]
    unheard: tuple[str, ...] = ()
    homes: Mapping[str, str] = field(default_factory=dict)  # the lost node that each resource ran on, if known
    cause: Event | None = None  #: the failed operation for which one of the nodes was fenced
    quorum_returned: float | None = None  #: seconds after `when`, if quorum was lost and has returned
    is_tolerated: bool = False  #: all nodes' logs show that they rejoined, and nothing was stopped, started or fenced
    interrupted: Mapping[str, Change] = field(default_factory=dict)  #: the resources that were down before `when`

    def find_last_seen_time(self, node: str) -> float:
        """Return when a lost node was last seen, in epoch seconds."""
        signs = (step for step in self.steps if step.event in (Stage.LAST, Stage.FORMED))
        return self.when + next((step.after for step in signs if node in step.about.split(NAME_SEPARATOR)), 0.0)

    def list_holds(self) -> list[Hold]:
        """Return the fencing holds in the order in which they began. One that a new DC continued counts once."""
        holds: list[Hold] = []
        unfinished: dict[str, int] = {}
        for step in self.steps:
            if step.event is Stage.HELD and step.about not in unfinished:
                unfinished[step.about] = len(holds)
                holds.append(Hold(step.about, step.after))
            elif step.event is Stage.HOLD_ENDED and step.about in unfinished:
                index = unfinished.pop(step.about)
                holds[index] = Hold(step.about, holds[index].began, step.after, step.reason)
        return holds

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

    def taken_over(self, resources: Collection[str] = ()) -> list[Step]:
        """Return the failover steps that started, promoted or resumed a resource, optionally only for `resources`.

        Steps on nodes that were themselves lost later are omitted.
        """
        gone = {
            name: step.after
            for step in self.steps
            if step.event is Stage.FORMED
            for name in step.about.split(NAME_SEPARATOR)
        }
        up = [step for step in self.steps if step.event in _SERVING_STAGES]
        up = [step for step in up if step.after > gone.get(step.who, 0.0) or step.who not in gone]
        return [step for step in up if not resources or step.about in resources]

    def downtime(self, resource: str) -> float:
        """Return the total downtime in seconds of a resource that failed over one or more times."""
        up = (s.who for s in self.steps if s.event in (*_SERVING_STAGES, Stage.STOPPED) and s.about == resource)
        # A resource that restarted on its original node was down since that node was lost.
        home = self.homes.get(resource) or next(up, "")
        changes = []
        if earlier := self.interrupted.get(resource):
            home, changes = earlier.node, [earlier]
        for step in self.steps:
            if step.event in (Stage.LAST, Stage.FORMED):
                changes += [Change(step.after, node, False) for node in step.about.split(NAME_SEPARATOR)]
            elif step.about == resource and step.event in (*_SERVING_STAGES, Stage.STOPPED):
                changes.append(Change(step.after, step.who, step.event is not Stage.STOPPED))
        return sum_downtime(changes, 0.0, home)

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
