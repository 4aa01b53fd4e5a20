"""Finds the stops and demotions to postpone because the matching start or promotion elsewhere must wait.

This keeps a healthy resource available on its old node until it can actually move.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection

from lxml import etree

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.operation.history import has_failed
from hashell.model.values.ids import base_name
from hashell.stack.crmd.graph.transition import Action, Transition

_OPPOSITE_TASKS = {"stop": "start", "demote": "promote"}


def find_premature_stops(
    graph: Transition, held: Collection[Action], failed: Collection[tuple[str, str]]
) -> list[Action]:
    """Return the stops and demotions to postpone because the matching start or promotion is on hold.

    For example, a healthy resource that is moving should keep running until its new node can start it. An action is
    left out if postponing it would delay a recovery or leave too many instances active.

    `held` lists the actions on hold. `failed` lists the (node, resource) pairs that need recovery.
    """
    late = find_reachable((action.id for action in held), graph.followers())
    before = {action.id: synapse.inputs for synapse in graph.synapses for action in synapse.actions}
    changes = [action for action in graph.actions.values() if action.is_change]
    ends = [action for action in changes if action.task in _OPPOSITE_TASKS]
    moved = Counter(_opposite(end) for end in ends if (end.node, end.resource_id) not in failed)
    begun = Counter(map(_action_identity, changes))
    waiting = Counter(_action_identity(action) for action in changes if action.id in late)
    given_up = Counter(map(_opposite, ends))

    def is_urgent(action: Action) -> bool:
        if action.task in _OPPOSITE_TASKS:
            return (action.node, action.resource_id) in failed
        return (
            action.task in _OPPOSITE_TASKS.values()
            and moved[_action_identity(action)] < begun[_action_identity(action)]
        )

    needed = find_reachable((action.id for action in changes if action.id not in late and is_urgent(action)), before)
    free = [end for end in ends if end.id not in late and end.id not in needed]
    return [end for end in free if given_up[_opposite(end)] <= waiting[_opposite(end)]]


def _action_identity(action: Action) -> tuple[str, str]:
    return base_name(action.resource_id), action.task


def _opposite(end: Action) -> tuple[str, str]:
    return base_name(end.resource_id), _OPPOSITE_TASKS[end.task]


def find_failed_resources(cib: etree._Element) -> set[tuple[str, str]]:
    """Return the (node, resource) pairs that need recovery."""
    return {
        (state.get("uname", ""), history.get("id", ""))
        for state in cib.iterfind("status/node_state")
        for history in state.iterfind("lrm/lrm_resources/lrm_resource")
        if has_failed(history)
    }
