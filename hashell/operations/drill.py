"""Predicts each node's turn in a failover drill, and compares what happened with the prediction. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.fencing_lease_policy.agent_traits import Trait, trait_of
from hashell.model.fencing_proofs import read_proofs
from hashell.model.query import CibQuery
from hashell.model.query.agent import is_fence_agent
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.operations.actions import Action
from hashell.status.allowed_nodes import find_eligible_nodes
from hashell.status.dashboard.board_builder import build_board, read_full_status
from hashell.status.membership.ring_status import RingView
from hashell.status.simulation.fault_tolerance import PROMOTED, Loss, Outcome, Places, compare
from hashell.status.simulation.resulting_cib import cib_after_transition

if TYPE_CHECKING:
    from lxml.etree import _Element

# An outage is a surprise if it exceeds the prediction by this factor plus these seconds, which allow for a busy host.
_TOLERANCE_FACTOR, _TOLERANCE_SECONDS = 2.0, 10.0


@dataclass(frozen=True)
class Turn:
    """The predicted effect of fencing or evacuating one node."""

    node: str
    before: Places
    after: Places
    start_seconds: float  #: how long the last starts and promotions of the moving resources took
    stateful: tuple[str, ...] = ()  #: resources for whose sake the node is evacuated before it is fenced

    def compare(self, after: Places | None = None) -> Outcome:
        """Return the resources that move or stay down, by default as predicted."""
        outcome = Outcome(Loss((self.node,)))
        compare(self.before, self.after if after is None else after, outcome)
        return outcome

    def find_differences(self, actual: Places) -> list[str]:
        """Describe each resource that is not where it was predicted to be.

        Agents elect the new primary during the failover, so any replica may be promoted, and resources may follow it.
        """
        roles = [unit for unit in actual if unit.endswith(PROMOTED)]
        elected = {
            (self.after.get(u, ()), actual[u]) for u in roles if len(actual[u]) == (len(self.after.get(u, ())) or 1)
        }
        elected = {(predicted, found) for predicted, found in elected if self.node not in found}
        pairs = {unit: (self.after.get(unit, ()), actual.get(unit, ())) for unit in (*self.after, *actual)}
        return [
            f"{unit} runs on {' '.join(found) or 'no node'} instead of {' '.join(predicted) or 'no node'}"
            for unit, (predicted, found) in pairs.items()
            if predicted != found and (predicted, found) not in elected
        ]


def read_placement(cib: _Element) -> Places:
    """Return the nodes on which each primitive is running or promoted, leaving out fence devices."""
    found: Places = {}
    for view in build_board(cib).resources:
        if view.kind == "primitive" and view.serves and not is_fence_agent(view.agent):
            for unit in (view.id, view.id + PROMOTED) if view.role == "Promoted" else (view.id,):
                found[unit] = tuple(sorted({*found.get(unit, ()), *view.nodes}))
    return found


def predict_turns(cib: _Element, nodes: Sequence[str], ring: RingView | None = None, *, fences: bool) -> Iterator[Turn]:
    """Yield the prediction for each node, starting from the placement that the previous turn leaves."""
    query, history = CibQuery(cib), cib
    proofs = read_proofs(query)
    stateless = {p.get("id") for p in query.primitives() if trait_of(query.agent(p)) in (Trait.ADDRESS, Trait.HARMLESS)}
    for node in nodes:
        before = read_placement(cib)
        # A device that has never been proved may leave the node running, which two writers of one disk do not survive.
        held = [name_resource(unit) for unit, places in before.items() if node in places]
        stateful = [name for name in held if name not in stateless] if fences and not proofs.get(node) else []
        cib = cib_after_transition(Action("fence" if fences and not stateful else "standby", node).predict(cib, ring))
        after = read_placement(cib)
        moving = {name_resource(unit) for unit, places in after.items() if not {*places} <= {*before.get(unit, ())}}
        seconds = sum_durations(history, moving, ("start", "promote"))
        yield Turn(node, before, after, seconds, tuple(dict.fromkeys(stateful)))
        cib = cib_after_transition(Action("online", node).predict(cib))


def name_resource(unit: str) -> str:
    """Return the id of the primitive that a key of a placement refers to."""
    return base_name(unit.removesuffix(PROMOTED))


def sum_durations(cib: _Element, resources: Collection[str], operations: Collection[str]) -> float:
    """Return the total seconds of each resource's slowest recorded operation of the given kinds."""
    slowest: dict[str, int] = {}
    for history in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        if (name := base_name(history.get("id", ""))) in resources:
            times = (integer_of(entry, "exec-time") for entry in history if entry.get("operation") in operations)
            slowest[name] = max([slowest.get(name, 0), *times])
    return sum(slowest.values()) / 1000


def is_too_slow(seconds: float, predicted: float) -> bool:
    """Return whether an outage lasted so much longer than predicted that it needs an explanation."""
    return seconds > _TOLERANCE_FACTOR * predicted + _TOLERANCE_SECONDS


def find_wrong_reboots(before: Mapping[str, str], after: Mapping[str, str], target: str) -> list[str]:
    """Compare the hosts' boot ids, and describe what contradicts that only `target` was fenced.

    An empty id means that the host does not answer. An empty `target` means that no host should have gone down.
    """
    hit = [name for name in before if name != target and after[name] != before[name]]
    survived = [f"{target} kept running"] if target and after[target] == before[target] else []
    return [*survived, *(f"{name} {'rebooted' if after[name] else 'stopped answering'}" for name in hit)]


def find_untested(cib: _Element, now: float, placements: Iterable[Places]) -> dict[str, list[str]]:
    """Map each node to the running resources that it may take over, but did not run in any of the placements."""
    seen = {(name_resource(u), u.endswith(PROMOTED), node) for each in placements for u in each for node in each[u]}
    working_set = read_full_status(cib, now)
    eligible = find_eligible_nodes(working_set)
    tops = {base_name(leaf.id): top.id for top in working_set.resources for leaf in top.leaves()}
    untested: dict[str, list[str]] = {}
    for unit in read_placement(cib):
        for node in sorted(eligible.get(tops.get(name_resource(unit), ""), ())):
            if (name_resource(unit), unit.endswith(PROMOTED), node) not in seen:
                untested.setdefault(node, []).append(unit)
    return untested
