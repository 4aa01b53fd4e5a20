"""Predicts quorum and services after nodes have been stopped, removed or fenced, for every front end."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource
from hashell.grammar.edit.nodes import clear_node_attribute, enable_node_attribute, set_transient
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.cib.node_kinds import NodeKind
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_lease_policy.early_failover import running_histories
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_fencing_method
from hashell.model.result_codes import ExecStatus
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.operations.context import Context
from hashell.prediction.fault_tolerance import FaultSimulator
from hashell.prediction.outages import PredictedOutage, predict_stop_outage
from hashell.prediction.plan import schedule_cib
from hashell.prediction.recorder import as_if_down
from hashell.status.membership.ring_status import RingView
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.operations.harm import Risk
    from hashell.status.membership.queries import Quorum


def check_fence_target(cib: Cib, node: str, *, needs_device: bool) -> None:
    """Raise HashellError if a node cannot be fenced or, without `needs_device`, be confirmed as down."""
    remote = cib.remote_node(node)
    if remote is not None and remote.kind is not NodeKind.REMOTE:
        message = f"{node} is a {remote.words}, which is recovered through its resource, not by a fence device"
        raise failed(message, f"to restart the node: resource restart {remote.resource}", reason="wrong-node-type")
    if needs_device and not has_fencing_method(cib.query):
        message = f"there is no fencing device, so nothing can fence {node}"
        raise failed(message, "configure a fence device; see `help Fencing`", reason="no-fence-device")


def read_votes(context: Context) -> RingView | None:
    """Return the members and their votes, or None for a CIB file or if the membership daemon does not answer."""
    from hashell.status.membership.status_collector import read_ring

    source = context.cluster().source
    return context.run(read_ring(source.settings)) if isinstance(source, LiveSource) else None


def keeps_quorum(cib: _Element, names: Collection[str], ring: RingView | None) -> bool:
    """Return whether the cluster has quorum without the named nodes. Without `ring`, each node has one vote."""
    if ring is not None:
        # A node without a name in corosync.conf is known to the membership daemon only by its id.
        unames = {node.get("id"): node.get("uname") for node in cib.iterfind("configuration/nodes/node")}
        ring = replace(ring, names={id: unames.get(str(id)) or name for id, name in ring.names.items()})
        voting = [name for name in names if Cib(cib).remote_node(name) is None]
        if (counted := ring.is_quorate_without(voting)) is not None:
            return counted
    return FaultSimulator(cib, 0, host_now(), ring).has_quorum_without(names)


def predict_stop(cib: _Element, names: Sequence[str], ring: RingView | None) -> PredictedOutage:
    """Predict the loss of services and quorum if the named nodes were stopped."""
    return predict_stop_outage(cib, names, quorum_lost=not keeps_quorum(cib, names, ring))


def predict_removal(cib: _Element, names: Sequence[str], found: Quorum) -> PredictedOutage:
    """Predict the loss of services and quorum if the named nodes were removed, which lowers the expected votes."""
    listed = [node.nodeid for node in found.nodes]
    removed = [node.nodeid for node in found.nodes if node.name in names]
    is_kept = found.votes.survives_removal(found.members, listed, removed)
    return predict_stop_outage(cib, names, quorum_lost=found.quorate and not is_kept)


def without_nodes(cib: _Element, names: Sequence[str], ring: RingView | None, *, killed: bool) -> _Element:
    """Return a copy of the CIB that simulates stopping or fencing the named nodes.

    Nodes that are online are put in standby, so that the scheduler moves their resources, unless `shutdown-lock` keeps
    those in place. The quorum flag is cleared if the remaining nodes would lack quorum.

    Set `killed` if the nodes go down abruptly. Resources such as virtual machines then cannot live-migrate away first.
    """
    members = find_members(cib)
    working = tuple(name for name in names if name in members)
    voters = [name for name in names if ring is not None and name in ring.voters]
    away = [name for name in names if name not in members and name not in voters]
    wanted = Cib(as_if_down(cib, away) if away else deepcopy(cib))
    for name in working:
        enable_node_attribute(wanted, name, "standby")
        if killed:  # maintenance mode no longer holds resources on a dead node
            clear_node_attribute(wanted, name, "maintenance")
    if killed:
        _disable_migration(wanted, working)
    else:
        _complete_arrivals(wanted.root, working)
        if CibQuery(cib).is_enabled("shutdown-lock"):
            request_shutdown(wanted.root, working)
    if (working or voters) and not keeps_quorum(cib, names, ring):
        wanted.root.set("have-quorum", "0")
        if killed and CibQuery(cib).option("no-quorum-policy").lower() == "freeze":
            _prevent_recovery(wanted, working)
    return wanted.root


def request_shutdown(cib: _Element, names: Collection[str]) -> None:
    """Edit a CIB as if the named nodes had asked to shut down."""
    for name in names:
        set_transient(cib, name, "shutdown", str(host_now().epoch()))


def find_members(cib: _Element) -> set[str]:
    """Return the names of the nodes that are cluster members."""
    return {state.get("uname", "") for state in cib.iterfind("status/node_state") if is_member(state)}


def _complete_arrivals(cib: _Element, names: Collection[str]) -> None:
    """Record the running live migrations to these nodes as successful, because a node stops only after them."""
    path = f".//lrm_rsc_op[@operation='migrate_to'][@op-status='{ExecStatus.PENDING.value}']"
    for state in cib.iterfind("status/node_state"):
        for entry in (each for each in state.iterfind(path) if each.get("migrate_target") in names):
            call_id = max(integer_of(other, "call-id") for other in state.iter("lrm_rsc_op")) + 1
            entry.attrib.update({"op-status": "0", "rc-code": "0", "call-id": str(call_id)})


def _disable_migration(cib: Cib, names: Collection[str]) -> None:
    """Disable live migration for all resources running on these nodes."""
    states = [state for state in cib.root.iterfind("status/node_state") if state.get("uname") in names]
    if cib.configuration.find(".//nvpair[@name='allow-migrate']") is not None:
        for name in {base_name(each.get("id", "")): None for state in states for each in running_histories(state)}:
            if cib.find(name) is not None:
                set_parameter(cib, name, "allow-migrate", "false", tag="meta_attributes")


def _prevent_recovery(cib: Cib, names: Collection[str]) -> None:
    """Stop the primitives that run only on these nodes.

    A frozen partition moves a resource off a standby node, but does not recover one from a lost node.
    """
    leaves = [leaf for top in schedule_cib(cib.root).working_set.resources for leaf in top.leaves()]
    active = [(base_name(leaf.id), node.name) for leaf in leaves for node in leaf.active_nodes]
    surviving = {resource for resource, node in active if node not in names}
    for resource, _ in active:
        if resource not in surviving and cib.find(resource) is not None:
            set_parameter(cib, resource, "target-role", "Stopped", tag="meta_attributes")


def confirm_switchovers(context: Context, cib: _Element, names: Sequence[str]) -> None:
    """Raise HashellError if a primary on the nodes has no ready successor, unless the user accepts that."""
    from hashell.operations.switchover import find_unready_successors

    risks: list[Risk] = []
    with suppress(HashellError):  # a configuration that the scheduler rejects must not prevent a stop
        after = Cib(deepcopy(cib))
        for name in set(names).intersection(after.node_names()):
            enable_node_attribute(after, name, "standby")
        risks += find_unready_successors(cib, after.root, context.target)
    context.confirm_risks(risks)
