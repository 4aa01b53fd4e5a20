"""Preventing the promotion or start of a resource while it may still be promoted or active on another node.

As in Pacemaker, the scheduler delays only starts, not promotions, while a resource's state on some node is unknown. The
state is unknown if the node has not joined the DC, or if its controller lost the operation history in a restart.
Without these checks, a second instance could be promoted. See docs/protocols/daemons.md 3.9.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from lxml import etree

from hashell.model.fencing_lease_policy.chains import Chains, find_reachable
from hashell.model.fencing_lease_policy.required_settings import has_unmanaged_setting
from hashell.model.fencing_lease_policy.suspensions import find_unmanaged
from hashell.model.fencing_lease_policy.unclean_nodes import has_lost_controller, is_joining
from hashell.model.operation.history import may_be_promoted, was_active
from hashell.model.operation.possibly_active import list_hidden, list_unreported
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer, integer_of, is_true
from hashell.stack.crmd.executor.history import CONNECTION, CONTAINER, agent_of
from hashell.stack.crmd.graph.transition import Action, Synapse, Transition


@dataclass(frozen=True)
class PendingNode:
    """A cluster member that has not yet joined the DC, and so may run promoted instances unknown to the DC.

    `harmless` names the resources that are known not to be promoted on this node.
    """

    name: str
    harmless: frozenset[str]
    member_since: int  #: epoch seconds, from which the scheduler counts `node-pending-timeout`
    hidden: frozenset[str]  #: resources that may be active there, but that the scheduler does not count
    arriving: frozenset[str] = frozenset()  #: those among them that were migrating to it


def find_pending_nodes(cib: etree._Element, *, has_fencing: bool = True) -> list[PendingNode]:
    """Return the nodes that a scheduler input shows as cluster members that have not yet joined the DC.

    Without fencing, this includes members that have lost their controller, which the scheduler takes for empty.
    """
    found = []
    for state in cib.iterfind("status/node_state"):
        if not is_joining(state) and (has_fencing or not has_lost_controller(state)):
            continue
        hidden = list_hidden(cib, state, is_parsed=has_fencing)
        histories = state.findall("lrm/lrm_resources/lrm_resource")
        hosts = any(agent_of(each) == CONNECTION and was_active(each) for each in histories)
        known = {base_name(each.get("id", "")) for each in histories if not hosts}
        known -= {base_name(each.get("id", "")) for each in histories if may_be_promoted(each)}
        since = integer_of(state, "in_ccm")
        arriving = frozenset(list_unreported(state))
        found.append(PendingNode(state.get("uname", ""), frozenset(known), since, frozenset(hidden), arriving))
    return found


def find_unsafe_actions(graph: Transition, waiting: list[PendingNode], node_count: int) -> list[Action]:
    """Return the promotions and starts that must wait because they may duplicate an instance on an unjoined node.

    The stop on the source of a migration to such a node waits too: after it, the migration cannot be completed, and the
    guest would be restarted. Nodes that the transition fences first are ignored.
    """
    fenced = {action.node for action in graph.actions.values() if action.removes_node} if waiting else ()
    staying = [node for node in waiting if node.name not in fenced]

    def is_unsafe(action: Action) -> bool:
        if _promotes(action):
            return any(base_name(action.resource_id) not in node.harmless for node in staying)
        if action.task == "stop":
            return any(action.resource_id in node.arriving for node in staying)
        is_anonymous = not is_true(action.attributes.get("CRM_meta_globally_unique"))
        runs_everywhere = is_anonymous and integer(action.attributes.get("CRM_meta_clone_max")) >= node_count
        starts = action.is_change and action.task in ("start", "migrate_to")
        return starts and not runs_everywhere and any(action.resource_id in node.hidden for node in staying)

    return list(filter(is_unsafe, graph.actions.values())) if staying else []


def probe_first(graph: Transition) -> None:
    """Make each promotion in a transition wait for the probes of the same resource.

    A promotion does not wait for probes on a remote node that is not connected yet, because that node may never
    connect. It does wait for the probes of that node's connection resource and container.
    """
    promotions = [s for s in graph.synapses if any(map(_promotes, s.actions))]
    if not promotions:
        return
    connections = [action for action in graph.actions.values() if action.connects]
    unreached = {action.resource_id.lower() for action in connections}
    probes = [a for a in graph.actions.values() if a.is_probe and a.node.lower() not in unreached]
    carriers = {name for action in connections for name in (action.resource_id, action.attributes.get(CONTAINER))}
    followers = graph.followers() if probes else {}
    for synapse in promotions:
        promotion = synapse.actions[0]
        wanted = [probe.id for probe in probes if probe.resource_id in carriers or _may_find(probe, promotion)]
        add_inputs(synapse, wanted, followers)


def probe_before_stops(graph: Transition, erased: Collection[tuple[str, str]], configuration: etree._Element) -> None:
    """Order stops and demotions after the probes of tied resources that the scheduler may wrongly take for stopped.

    These are the (node, resource) pairs `erased`, and those whose history a refresh may have deleted: the resources of
    the stop's own node, and unmanaged ones, for which the scheduler plans no start.
    """
    probes = [a for a in graph.actions.values() if a.is_probe]
    stops = [s for s in graph.synapses if s.actions[0].task in ("stop", "demote")] if probes else []
    is_refreshed = not {a.node for a in probes}.isdisjoint(s.actions[0].node for s in stops)
    if not stops or not (erased or is_refreshed or has_unmanaged_setting(configuration)):
        return
    chains, followers = Chains(configuration), graph.followers()
    unmanaged = dict(find_unmanaged(chains))

    def is_misjudged(probe: Action, stop: Action) -> bool:
        may_be_refreshed = probe.node == stop.node or base_name(probe.resource_id) in unmanaged
        return (probe.node, probe.resource_id) in erased or (may_be_refreshed and not probe.router)

    tied: dict[str, set[str]] = {}
    for synapse in stops:
        stop, name = synapse.actions[0], base_name(synapse.actions[0].resource_id)
        if suspects := [probe for probe in probes if is_misjudged(probe, stop)]:
            if name not in tied:
                connected = chains.find_connected([name])
                tied |= dict.fromkeys(connected, connected)
            add_inputs(synapse, [a.id for a in suspects if base_name(a.resource_id) in tied[name]], followers)


def fence_first(graph: Transition, waiting: list[PendingNode]) -> None:
    """Order each promotion after the fencing of unjoined nodes on which the resource may still be promoted.

    The scheduler does so only for resources with `requires=fencing`.
    """
    fencings = {action.node: action.id for action in graph.actions.values() if action.removes_node} if waiting else {}
    if not fencings:
        return
    followers = graph.followers()
    for synapse in (s for s in graph.synapses if any(map(_promotes, s.actions))):
        resource = base_name(synapse.actions[0].resource_id)
        wanted = [fencings[node.name] for node in waiting if node.name in fencings and resource not in node.harmless]
        add_inputs(synapse, wanted, followers)


def add_inputs(synapse: Synapse, wanted: list[int], followers: dict[int, list[int]]) -> None:
    """Make an action of the transition graph wait for the actions with the ids in `wanted`.

    Dependencies that would create a cycle are skipped. `followers` maps each action id to the actions that wait for it,
    and is updated too.
    """
    own = synapse.actions[0].id
    later = find_reachable([own], followers) if wanted else set()
    for number in (number for number in wanted if number not in later and number not in synapse.inputs):
        synapse.inputs += (number,)
        followers.setdefault(number, []).append(own)


def _promotes(action: Action) -> bool:
    return action.is_change and action.task == "promote"


def _may_find(probe: Action, promotion: Action) -> bool:
    """Return whether a probe could reveal another promoted instance of the resource being promoted.

    Any probe of the same resource could. For a promotion on a remote, guest or bundle node, every probe on a cluster
    node counts too. Such a probe might find a container that runs another instance, and the transition graph does not
    show which resources are containers.
    """
    in_container = bool(promotion.router) and not probe.router
    return in_container or base_name(probe.resource_id) == base_name(promotion.resource_id)
