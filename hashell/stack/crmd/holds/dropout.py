"""Finds the actions that a DC without quorum holds back, so that resources survive a network dropout."""

from __future__ import annotations

from collections.abc import Collection

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.values.ids import base_name
from hashell.stack.crmd.graph.transition import Action, Transition


def find_postponable_actions(
    graph: Transition, tolerant: Collection[str], nodes: Collection[str], failed: Collection[tuple[str, str]]
) -> list[Action]:
    """Return the actions that would disturb one of the `tolerant` resources on one of the `nodes`.

    Monitors and probes are never included. Neither is any action of a resource that has to stop first so that another
    stop, a fencing or a shutdown can proceed. `failed` lists the (node, resource) pairs that need recovery now.
    """
    candidates: dict[str, list[Action]] = {}
    urgent: list[Action] = []
    for action in graph.actions.values():
        if action.kind == "pseudo_event" or action.task == "monitor":
            continue
        name = base_name(action.resource_id)
        is_healthy = (action.node, action.resource_id) not in failed
        if action.kind == "rsc_op" and name in tolerant and action.node in nodes and is_healthy:
            candidates.setdefault(name, []).append(action)
        elif action.task in ("stop", "demote", "stonith", "do_shutdown"):
            urgent.append(action)

    inputs = {action.id: synapse.inputs for synapse in graph.synapses for action in synapse.actions}
    while urgent:
        needed = find_reachable((action.id for action in urgent), inputs)
        released = [name for name, actions in candidates.items() if any(action.id in needed for action in actions)]
        urgent = [action for name in released for action in candidates.pop(name)]
    return [action for actions in candidates.values() for action in actions]
