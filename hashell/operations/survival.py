"""The faults that a cluster is predicted to survive and those that need an operator, for a drill's summary. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.fencing.devices import NodeFencing, fencing_of_nodes
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.health.node_loss import find_late_scored_replicas
from hashell.lightclass import dataclass, field
from hashell.model.fencing_lease_policy import coverage_of
from hashell.model.fencing_lease_policy.elections import find_self_protecting
from hashell.model.fencing_lease_policy.required_settings import ignores_quorum
from hashell.model.fencing_lease_policy.unclean_nodes import any_failure_fences
from hashell.model.query.fencing import SBD_AGENTS
from hashell.model.quorum.start_alone import read_policy
from hashell.model.quorum.survivor_record import Mode
from hashell.model.values.ids import base_name
from hashell.prediction.fault_tolerance import FaultSimulator, Outcome
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem import abbreviate_names
from hashell.status.membership.lease_view import LeaseView

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime
    from hashell.status.membership.ring_status import RingView

_CONFIRM = "make sure that it is off, then run `node clearstate NODE`"
_OVERRIDE = "power off the missing hosts, then run `cluster unblock --confirm-down`"


@dataclass
class Survival:
    """What follows from a cluster's configuration, state and votes. None of it has been tried."""

    predicted: list[str] = field(default_factory=list)
    manual: list[str] = field(default_factory=list)  #: each fault that needs an operator, with the remedy


def predict_survival(root: _Element, ring: RingView | None, now: DateTime) -> Survival:
    """Return what the cluster survives in its present state. Without `ring`, nothing about votes is reported."""
    cib = Cib(deepcopy(root))
    for replica, node in find_late_scored_replicas(cib.query, build_board(root, now=now.epoch())):
        set_node_attribute(cib, node, f"master-{replica}", "1")
    simulator, found = FaultSimulator(cib.root, 1, now, ring), Survival()
    outcomes = [simulator.outcome(loss) for loss in simulator.losses if loss.nodes]
    fatal = [each.loss.nodes[0] for each in outcomes if each.down or each.unfenced or not each.quorum]
    if fatal:
        advice = "`simulate --survive 1` shows what stays down"
        found.manual.append(f"the loss of {abbreviate_names(fatal, separator=' or ')}: {advice}")
    if survived := [each for each in outcomes if each.loss.nodes[0] not in fatal]:
        nodes = abbreviate_names([each.loss.nodes[0] for each in survived], separator=" or ")
        found.predicted.append(f"the running services survive the loss of {nodes if fatal else 'any one node'}")
        if simulator.usual.fencing_enabled:
            _assess_dead_devices(simulator, survived, ring, found)
    if ring is not None and not ignores_quorum(root.find("configuration/crm_config")):
        found.manual += _list_quorum_faults(root, ring)
    return found


def _assess_dead_devices(
    simulator: FaultSimulator, survived: Sequence[Outcome], ring: RingView | None, found: Survival
) -> None:
    """Add what happens if a node dies together with its fence devices, as it does with its management controller."""
    cib, nodes = simulator.cib, [each.loss.nodes[0] for each in survived]
    # Watchdog fencing relies on the lost node's lack of quorum.
    has_majority = bool(ring and ring.votes and 2 * ring.votes.quorum > ring.votes.expected)
    lacks_watchdog = build_board(cib, now=simulator.now.epoch()).without_watchdog if has_majority else nodes
    fencings = (each for each in fencing_of_nodes(cib) if each.node in nodes)
    exposed = [each.node for each in fencings if not _resets_itself(each, has_watchdog=each.node not in lacks_watchdog)]
    if not exposed:
        found.predicted.append("SBD or a watchdog fences a node even if its controller is dead")
        return
    exempt = _find_exempt(cib, exposed, ring)
    early: list[str] = []
    waiting: list[str] = []
    for top in simulator.usual.resources:
        if ids := {base_name(leaf.id) for leaf in top.leaves() if leaf.active_nodes and not leaf.fence_device}:
            (early if ids <= exempt else waiting).append(top.id)
    if early:
        found.predicted.append(f"{abbreviate_names(early, separator=', ')} can fail over even if fencing fails")
    who = "a node" if exposed == nodes else abbreviate_names(exposed, separator=" or ")
    effect = f"can block {abbreviate_names(waiting, separator=', ')}" if waiting else "leaves it UNCLEAN"
    found.manual.append(f"{who} dies with its fence device (controller), which {effect}: {_CONFIRM}")


def _resets_itself(fencing: NodeFencing, *, has_watchdog: bool) -> bool:
    """Return whether a node can be fenced by its watchdog or an SBD disk, without any other device."""
    others = [device for device in fencing.devices if device.agent not in SBD_AGENTS]
    return NodeFencing(fencing.node, fencing.devices, watchdog=fencing.watchdog and has_watchdog).can_be_fenced(others)


def _find_exempt(cib: _Element, nodes: Sequence[str], ring: RingView | None) -> frozenset[str]:
    """Return the primitives that fail over from any of the nodes once its lease has expired, without fencing."""
    lease = LeaseView(ring.facts.get("runtime.lease.state", "") if ring else "")
    if any_failure_fences(cib) or not lease.silent_nodes(cib, nodes).issuperset(nodes):
        return frozenset()
    return find_self_protecting(cib).union(*coverage_of(cib).chains)


def _list_quorum_faults(cib: _Element, ring: RingView) -> Iterator[str]:
    """Yield the faults after which the remaining nodes wait for quorum, each with its remedy."""
    if (votes := ring.votes) is None:
        return
    policy = read_policy(cib)
    if votes.quorum > 1:
        has_device = votes.expected > sum(votes.of.values())  # `cluster unblock` cannot override its votes
        remedy = "see `help Quorum`" if has_device else _OVERRIDE
        remedy += "; `why RESOURCE` explains a missing primary" if policy.replicated else ""
        yield f"quorum ({votes.quorum} of {votes.expected} votes) is lost for good: {remedy}"
        if policy.replicated and len(ring.voters) == 1 and len(ring.names) == 3:
            yield f"only the outdated node returns after an outage: check its data, {_OVERRIDE}"
    elif ring.membership.survivor or ring.stalls is None:  # Corosync does not report wait_for_all, which is the default
        may_start = ring.membership.survivor and policy.mode is not Mode.NEVER and not policy.obstacle
        exception = ", unless it outlived its peer" if may_start else ""
        if may_start and policy.mode is Mode.ANY_NODE and not policy.replicated:
            exception += " or sees that the peer is off"
        yield f"only one node returns after an outage{exception}: check its data, then run `cluster unblock`"
