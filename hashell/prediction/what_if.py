"""What-if simulation of a single node loss or resource failure."""

from __future__ import annotations

from collections.abc import Iterator
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Refused
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.values.scalars import integer_of
from hashell.prediction.fault_tolerance import PROMOTED, FaultSimulator, Loss, Outcome, current_or_planned_node
from hashell.prediction.impact import describe_no_effects, effects, format_name_list
from hashell.prediction.simulator import simulate_transition
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of
from hashell.status.failover_summary import takeovers
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml import etree

    from hashell.status.membership.lease_view import LeaseView
    from hashell.status.membership.ring_status import RingView


@dataclass(frozen=True)
class WhatIfResult:
    """A what-if result: the simulated fault, its effects as sentences, and the resulting status."""

    question: str
    lines: tuple[str, ...]
    after: Snapshot


def lose_node(
    cib: etree._Element, node: str, lease: LeaseView | None = None, ring: RingView | None = None
) -> WhatIfResult:
    """Simulate the sudden loss of a node, and return its effects. `cib` is not modified.

    `lease` is the state of the fencing lease, or None if the cluster does not support leases. `ring` is the current
    membership. Its votes determine whether the cluster would keep quorum.
    """
    return _simulate(cib, Loss(nodes=(node,)), lease, ring)


def fail_resource(cib: etree._Element, resource: str, node: str) -> WhatIfResult:
    """Simulate a monitor failure of a primitive on `node` without modifying `cib`.

    Raises HashellError unless the resource is managed and runs or will start there.
    """
    return _simulate(cib, Loss(resource=resource, node=node))


def _simulate(
    cib: etree._Element, loss: Loss, lease: LeaseView | None = None, ring: RingView | None = None
) -> WhatIfResult:
    now = host_now()
    present = deepcopy(cib)
    present.attrib.pop("execution-date", "")
    survival = FaultSimulator(present, 0, now, ring)
    if loss.resource and loss not in survival.losses:
        raise HashellError(Refused(what=f"the {loss.text()}", reason="it does not run there, or is not managed"))
    lost = survival.with_loss(loss)
    silent = lease.silent_nodes(cib, loss.nodes) if lease is not None else ()
    ids = [integer_of(state, "id") for state in lost.iterfind("status/node_state") if state.get("uname") in silent]
    outcome = survival.outcome(loss)
    if outcome.unfenced:
        said = [f"{format_name_list(outcome.unfenced)} cannot be fenced: its resources do not fail over"]
    else:
        said = effects(present, lost, silent=ids, whole=True)
    said += _describe_down(survival, outcome)
    said = said or describe_no_effects(present)
    simulation = simulate_transition(lost, now, silent)
    if lease is not None and outcome.quorum:
        said += _takeovers(survival, outcome, lease.under(cib))
    return WhatIfResult(loss.text(), tuple(said), snapshot_of(simulation.cib, title=f"after the {loss.text()}"))


def _describe_down(survival: FaultSimulator, outcome: Outcome) -> Iterator[str]:
    """Describe the resources that a simulated fault leaves down although no stop is scheduled for them.

    These ran on a lost node or were about to start. Clones left without a promoted instance are included.
    """
    stopped = {
        name
        for top in survival.usual.resources
        for leaf in top.leaves()
        if any(node.online and node.name not in outcome.loss.nodes for node in leaf.active_nodes)
        for name in (top.id, leaf.display_id())
    }
    down = [unit for unit in outcome.down if not unit.endswith(PROMOTED) and unit not in stopped]
    if down:
        yield f"{format_name_list(down, whole=True)} {'stays' if len(down) == 1 else 'stay'} down"
    for unit in outcome.down:
        name = unit.removesuffix(PROMOTED)
        if name != unit and name not in outcome.down:
            yield f"{name} is left without a promoted instance"


def _takeovers(survival: FaultSimulator, outcome: Outcome, lease: LeaseView) -> Iterator[str]:
    """Describe whether each recoverable resource on the lost nodes fails over immediately or waits for fencing."""
    found = takeovers(survival.cib, lease.silent)
    for top in survival.usual.resources:
        struck = any(current_or_planned_node(leaf) in outcome.loss.nodes for leaf in top.leaves())
        if top.id in found and struck and not outcome.has_no_place_for(top):
            yield f"{top.id} {found[top.id].text(lease)}"
