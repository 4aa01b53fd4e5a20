"""Finding the actions that depend on a resource that is still stopping. No I/O.

The normal scheduler run treats such a resource as running until the result of its stop arrives. Scheduling the stop
instead would delay the starts of all other instances of its clone.

To find the dependent actions, the scheduler runs a second time. The input of that run shows the resource as permanently
stopped, and keeps all other resources where the first run placed them. An action that appears only in the first run's
graph depends on the resource through some constraint.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.fencing_lease_policy.early_failover import rewrite_as_succeeded
from hashell.model.fencing_lease_policy.pending_stops import add_location_constraint
from hashell.model.operation.history import was_active, was_promoted
from hashell.model.operation.unfinished import UnfinishedOperation, find_unfinished_operations
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import base_name
from hashell.stack.crmd.graph.transition import Action, Transition

Place = tuple[str, str]  # a node name and a resource's history id
_BEGINS = ("start", "migrate_from")
# Dependencies that chains do not show: remote nodes, guests, containers and constraints on clone instances.
_HIDDEN_TIES = etree.XPath(
    "boolean(resources//*[@type='remote' or self::nvpair[@name='remote-node' or @name='container']]"
    " | constraints/*[self::rsc_order or self::rsc_colocation]/descendant-or-self::*/@*[contains(., ':')])"
)


def find_possible_dependents(question: etree._Element, graph: Transition, going: Collection[Place]) -> list[Action]:
    """Return the actions of a transition that may have to wait for resources that are still stopping.

    `question` is the scheduler input, and `going` has the stopping (node, resource) pairs. The candidates are the
    actions that change another resource's location or role. A candidate is dropped if its resource is known to have no
    chain of constraints to a stopping one.

    The caller narrows the result down by comparing two scheduler runs. Unrelated resources must be dropped first,
    because load balancing alone could place them differently in the two runs.
    """
    changes = [a for a in graph.actions.values() if a.is_change and (a.node, a.resource_id) not in going]
    configuration = question.find("configuration")
    if configuration is None or not changes or _HIDDEN_TIES(configuration):
        return changes
    chains = Chains(configuration, loosely=True)
    grounds = [chains.named(base_name(resource)) for _, resource in going]
    tied = chains.find_connected(id for ids in grounds for id in ids)

    def is_free(action: Action) -> bool:
        ids = chains.named(base_name(action.resource_id))
        return bool(ids) and not action.router and tied.isdisjoint(ids)

    return [action for action in changes if not (all(grounds) and is_free(action))]


def build_input_without(question: etree._Element, graph: Transition, going: Collection[Place]) -> etree._Element:
    """Return a copy of the scheduler input in which the resources in `going` stay stopped or demoted.

    `going` holds (node, resource) pairs with an unfinished operation. Scheduling the copy reveals which actions of
    `graph` depend on those resources, because these actions disappear. A promotion or migration in progress is treated
    as never completing.
    """
    cib = copy_tree(question)
    over = [one for one in find_unfinished_operations(cib) if (one.node, one.resource) in going]
    for one in over:
        rewrite_as_succeeded(one.history, "demote" if one.is_role_change else "stop")
    nodes = [state.get("uname", "") for state in cib.iterfind("status/node_state")]
    for one in over:
        others = set(_iter_resource_nodes(cib, graph, one)) - {one.node}
        for node in (node for node in nodes if node not in others):
            _locate(cib, (node, one.resource), "-INFINITY", promoted=one.is_role_change)
    for action in graph.actions.values():
        if action.is_change and action.task in (*_BEGINS, "promote"):
            _locate(cib, (action.node, action.resource_id), "INFINITY", promoted=action.task == "promote")
    return cib


def find_missing_actions(second: Transition, changes: Iterable[Action]) -> list[Action]:
    """Return the actions in `changes` that have no equivalent in the transition `second`.

    The DC compares two scheduler runs in this way to find the actions that depend on operations still in progress.
    """
    sound = {_action_identity(action) for action in second.actions.values() if action.is_change}
    return [action for action in changes if _action_identity(action) not in sound]


def _action_identity(action: Action) -> tuple[str, str, str]:
    """Return a value that identifies the same action in different scheduler runs.

    The operation key is unsuitable, because anonymous clone instances are renumbered.
    """
    return action.node, action.resource_id, action.task


def _iter_resource_nodes(cib: etree._Element, graph: Transition, one: UnfinishedOperation) -> Iterator[str]:
    """Yield the nodes on which a resource is active, or on which the transition `graph` will start it.

    The resource is that of the still running operation `one`. If that operation is a promote or demote, yield instead
    the nodes on which the resource is or will be promoted.
    """
    has_role, gives_role = (was_promoted, ("promote",)) if one.is_role_change else (was_active, _BEGINS)
    for history in cib.iterfind(f"status/node_state/lrm/lrm_resources/lrm_resource[@id={xpath_literal(one.resource)}]"):
        if has_role(history):
            yield next(history.iterancestors("node_state")).get("uname", "")
    for action in graph.actions.values():
        if action.resource_id == one.resource and action.task in gives_role:
            yield action.node


def _locate(cib: etree._Element, place: Place, score: str, *, promoted: bool) -> None:
    for constraints in cib.iterfind("configuration/constraints"):
        add_location_constraint(
            constraints, f"cross-check.{len(constraints)}", place[1], place[0], score, promoted=promoted
        )
