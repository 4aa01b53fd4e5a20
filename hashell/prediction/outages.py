"""Prediction of outages and risks from stopping nodes, putting them in standby or changing the configuration."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import deepcopy

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Warned, failed
from hashell.client.fencing.gaps import fencing_gap_warnings
from hashell.client.resource_history import check_nothing_left, find_histories
from hashell.grammar.edit.nodes import enable_node_attribute, node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, replace
from hashell.model.cib.node_kinds import NodeKind, has_remote_node_in_maintenance, remote_nodes
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.values.scalars import is_true
from hashell.prediction.fault_tolerance import PROMOTED, Loss, Outcome, compare, place, places
from hashell.prediction.plan import plan_of, schedule_cib
from hashell.prediction.recorder import as_if_down
from hashell.stack.pengine import QuorumPolicy
from hashell.status.dashboard.problem import abbreviate_names

_SHOWN = 6  # maximum number of resources named


@dataclass(frozen=True)
class PredictedOutage:
    """The nodes taken out of service, and the resources that no remaining node would run."""

    nodes: Sequence[str]
    services: Sequence[str]
    quorum_lost: bool = False  # the remaining nodes lose quorum
    is_fatal: bool = False  # they then fence themselves
    moving: Sequence[str] = ()  #: those of the services that survive if they move before quorum is lost

    def words(self) -> str:
        """Return a warning about the predicted loss of services or quorum, or "" if there is none.

        The text has no final period.
        """
        named = abbreviate_names([name for name in self.services if name not in self.moving], _SHOWN, ", ")
        if self.quorum_lost:
            lost = f"without {', '.join(self.nodes)} the other nodes have no quorum"
            lost += " and fence themselves (no-quorum-policy=fence)" * self.is_fatal
            effects = [f"{named} would stop"] if named else []
            if self.moving:
                moving = abbreviate_names(self.moving, _SHOWN, ", ")
                effects.append(f"{moving} may stay stopped unless moved first with `node standby`")
            return f"{lost}: {'; '.join(effects)}" if effects else lost
        return f"no other node is left for {named}" if named else ""


def predict_stop_outage(cib: Element, nodes: Sequence[str], *, quorum_lost: bool) -> PredictedOutage:
    """Predict which resources would go down if the given nodes were stopped.

    Resources begin to move while there is still quorum, but a node's shutdown waits only for their stops. With
    no-quorum-policy=freeze, they therefore survive only if they start elsewhere before the node has left.
    """
    after = as_if_down(cib, nodes)
    if quorum_lost:
        after.set("have-quorum", "0")
    outage = predict_outage(cib, after, nodes)
    query = Cib(cib).query
    is_frozen = outage.quorum_lost and query.option("no-quorum-policy").lower() == "freeze"
    if not is_frozen or query.is_enabled("shutdown-lock"):
        return outage
    stranded = _find_stopped_resources(cib, as_if_down(cib, nodes))
    return replace(outage, moving=[name for name in outage.services if name not in stranded])


def fences_without_quorum(cib: Element) -> bool:
    """Return whether the nodes of a quorate cluster would fence themselves if they lost quorum."""
    return schedule_cib(cib).working_set.no_quorum_policy == QuorumPolicy.FENCE


def find_unmanaged_on(cib: Element, nodes: Collection[str]) -> list[str]:
    """Return the unmanaged resources that would keep running on `nodes` after the cluster stops there."""
    leaves = (leaf for top in schedule_cib(cib).working_set.resources for leaf in top.leaves())
    kept = (leaf for leaf in leaves if not leaf.managed and not leaf.fence_device)
    return list(dict.fromkeys(leaf.display_id() for leaf in kept if any(n.name in nodes for n in leaf.active_nodes)))


def find_duplicated_by_stop(cib: Element, nodes: Collection[str]) -> list[str]:
    """Return the resources that would run twice if `nodes` stopped while in maintenance with fencing disabled."""
    present = schedule_cib(cib).working_set
    if present.fencing_enabled or present.in_maintenance:
        return []
    return find_unmanaged_on(cib, [node.name for node in present.nodes if node.name in nodes and node.maintenance])


def find_fenced_by_stop(cib: Element, nodes: Collection[str]) -> list[str]:
    """Return those of `nodes` that would be fenced if cluster services were stopped on them.

    This affects a node that runs resources and is in maintenance only through a transient attribute. The resources keep
    running when the node leaves, but the attribute is cleared. The cluster then sees active resources on an offline
    node, and fences it.
    """
    if schedule_cib(cib).working_set.in_maintenance:
        return []
    pairs = cib.iterfind("status/node_state/transient_attributes/*/nvpair[@name='maintenance']")
    resting = (next(pair.iterancestors("node_state")).get("uname", "") for pair in pairs if is_true(pair.get("value")))
    return [
        name
        for name in resting
        if name in nodes and not _has_permanent_maintenance(Cib(cib), name) and find_unmanaged_on(cib, [name])
    ]


def _has_permanent_maintenance(cib: Cib, node: str) -> bool:
    """Return whether a permanent node attribute puts the node in maintenance.

    Return False if the node is not in the configuration, as with a remote node that was deleted.
    """
    return cib.find_node(node) is not None and is_true(node_attribute(cib, node, "maintenance"))


def describe_left_running(cib: Element, nodes: Collection[str]) -> str:
    """Return a warning about resources that would keep running on nodes after their cluster services stop.

    The text has no final period, and is "" if there is no risk.
    """
    if doubled := find_duplicated_by_stop(cib, nodes):
        return f"{' '.join(doubled)} would keep running in maintenance and, without fencing, also be started elsewhere"
    if fenced := find_fenced_by_stop(cib, nodes):
        return (
            f"{fenced[0]} would be fenced: stopping it ends its transient maintenance while resources still run "
            f"there; `node maintenance {fenced[0]}` makes it permanent"
        )
    return ""


def describe_disconnect_risk(cib: Element, after: Element) -> str:
    """Return a warning if a change would disconnect remote nodes while their resources keep running, else ""."""
    if not has_remote_node_in_maintenance(after):
        return ""
    ending = {*plan_of(after).stopped} - {*plan_of(cib).stopped}
    remote = (node for node in remote_nodes(Cib(cib).configuration) if node.kind is NodeKind.REMOTE)
    names = [node.name for node in remote if node.resource in ending]
    return describe_left_running(after, names) if names else ""


def describe_stop_risk(cib: Element, nodes: Collection[str]) -> str:
    """Return a warning if stopping cluster services on `nodes` would leave resources running, or else "".

    This covers resources on those nodes, and resources on remote nodes that would lose their connection to the cluster.
    """
    if (harm := describe_left_running(cib, nodes)) or not has_remote_node_in_maintenance(cib):
        return harm
    return describe_disconnect_risk(
        cib, _with_standby(cib, [name for name in nodes if Cib(cib).find_node(name) is not None])
    )


def fencing_warnings_for_stop(cib: Element, nodes: Collection[str]) -> list[Warned]:
    """Return a warning for each node that becomes unfenceable when `nodes` stop."""
    hint = f"that lasts until {' '.join(nodes)} {'is' if len(nodes) == 1 else 'are'} back"
    return [Warned(message=each.message, hint=hint) for each in fencing_gap_warnings(cib, as_if_down(cib, nodes))]


def check_leaves_nothing(cib: Element, node: str) -> None:
    """Raise HashellError if resources would keep running on a node that is about to be stopped and removed."""
    check_nothing_left(cib, node)
    if kept := find_unmanaged_on(cib, [node]):
        raise failed(
            f"{' '.join(kept)} would keep running on {node} and also be started elsewhere",
            "let the cluster manage these resources first: `status` shows how",
            reason="resource-unmanaged",
        )


def describe_partition_risk(cib: Element, nodes: Sequence[str], then: str = "those resources will stop") -> str:
    """Return a warning that nodes outside this inquorate partition may be running resources.

    `then` ends the warning with the consequence of going ahead, such as "those resources will stop". The result is ""
    if the partition has quorum or contains all of `nodes`.
    """
    heard = {state.get("uname") for state in cib.iterfind("status/node_state") if is_member(state)}
    away = [name for name in nodes if name not in heard]
    if not away or (heard and is_true(cib.get("have-quorum"))):
        return ""
    return f"{' '.join(away)} may be running resources, as this partition has no quorum: check there first, or {then}"


def predict_standby_outage(cib: Element, nodes: Sequence[str]) -> PredictedOutage:
    """Predict which resources would go down if the given nodes were put in standby."""
    return PredictedOutage(nodes, _find_stopped_resources(cib, _with_standby(cib, nodes)))


def _with_standby(cib: Element, nodes: Collection[str]) -> Element:
    after = Cib(deepcopy(cib))
    for name in nodes:
        enable_node_attribute(after, name, "standby")
    return after.root


def predict_outage(before: Element, after: Element, nodes: Sequence[str] = ()) -> PredictedOutage:
    """Predict which resources would go down if the CIB changed from `before` to `after`, as `nodes` leave."""
    quorum_lost = is_true(before.get("have-quorum")) and not is_true(after.get("have-quorum"))
    is_fatal = quorum_lost and fences_without_quorum(before)
    return PredictedOutage(nodes, _find_stopped_resources(before, after), quorum_lost, is_fatal)


def _find_stopped_resources(before: Element, after: Element) -> list[str]:
    """Return the resources that run (or will start) with the CIB `before` and nowhere with `after`.

    Fence devices are excluded, as are unmanaged resources, which keep running.
    """
    present, outcome = schedule_cib(before).working_set, Outcome(Loss())
    compare(places(present), places(schedule_cib(after).working_set), outcome)
    services = {
        name
        for top in present.resources
        for leaf in top.leaves()
        if leaf.managed and not leaf.fence_device and place(leaf)
        for name in (top.id, leaf.display_id())
    }
    return [unit for unit in outcome.down if unit.removesuffix(PROMOTED) in services]


@dataclass(frozen=True)
class DeferredActions:
    """The disruptive actions that follow when maintenance ends."""

    fenced: Sequence[str]  #: nodes
    stopped: Sequence[str]
    doubled: Sequence[str]  # resources that start although an unfenced offline node may still run them


def predict_maintenance_end(cib: Element, after: Element) -> DeferredActions:
    """Predict the fencing and other disruptions that follow when a CIB change ends maintenance mode.

    Without quorum, only resource stops happen immediately; the rest follows when quorum returns.
    """
    if _find_unmanaged(cib) <= _find_unmanaged(after):
        return DeferredActions((), (), ())
    now, then = plan_of(cib), plan_of(after)
    stopped = [name for name in then.stopped if name not in now.stopped]
    if cib.get("have-quorum") == "0":
        now, then = plan_of(_with_quorum(cib)), plan_of(_with_quorum(after))
    left = {each.agent.id for each in find_histories(cib, "", "") if each.left and each.node not in then.fencing}
    started = (each.id for each in then.possible if each.kind in ("Start", "Move") and each not in now.changes)
    return DeferredActions(
        [node for node in then.fencing if node not in now.fencing], stopped, [id for id in started if id in left]
    )


def _find_unmanaged(cib: Element) -> set[tuple[str, str]]:
    """Return (kind, name) for the cluster, nodes and resources that are effectively unmanaged or in maintenance."""
    present = schedule_cib(cib).working_set
    leaves = (leaf for top in present.resources for leaf in top.leaves())
    found = {("resource", leaf.display_id()) for leaf in leaves if not leaf.managed or leaf.maintenance}
    found |= {("node", node.name) for node in present.nodes if node.maintenance}
    return found | ({("cluster", "")} if present.in_maintenance else set())


def _with_quorum(cib: Element) -> Element:
    quorate = deepcopy(cib)
    quorate.set("have-quorum", "1")
    return quorate
