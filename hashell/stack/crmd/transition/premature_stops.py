"""Keeping a healthy resource in place while its start or promotion elsewhere is held back."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection

from lxml import etree

from hashell.model.coverage.chains import reached
from hashell.model.ids import base_name
from hashell.model.operation.history import has_failed
from hashell.stack.crmd.transition.graph import Action, Transition

_GIVES_BACK = {"stop": "start", "demote": "promote"}


def premature(graph: Transition, held: Collection[Action], failed: Collection[tuple[str, str]]) -> list[Action]:
    """Return the stops and demotions that only prepare held actions or other moves of healthy resources.

    Holding them delays no recovery and leaves no surplus instance active. `failed` is the result of `failures` for the
    graph's input.
    """
    late = reached((action.id for action in held), graph.followers())
    before = {action.id: synapse.inputs for synapse in graph.synapses for action in synapse.actions}
    changes = [action for action in graph.actions.values() if action.is_change]
    ends = [action for action in changes if action.task in _GIVES_BACK]
    moved = Counter(_opposite(end) for end in ends if (end.node, end.resource_id) not in failed)
    begun = Counter(map(_deed, changes))
    waiting = Counter(_deed(action) for action in changes if action.id in late)
    given_up = Counter(map(_opposite, ends))

    def is_urgent(action: Action) -> bool:
        if action.task in _GIVES_BACK:
            return (action.node, action.resource_id) in failed
        return action.task in _GIVES_BACK.values() and moved[_deed(action)] < begun[_deed(action)]

    needed = reached((action.id for action in changes if action.id not in late and is_urgent(action)), before)
    free = [end for end in ends if end.id not in late and end.id not in needed]
    return [end for end in free if given_up[_opposite(end)] <= waiting[_opposite(end)]]


def _deed(action: Action) -> tuple[str, str]:
    return base_name(action.resource_id), action.task


def _opposite(end: Action) -> tuple[str, str]:
    return base_name(end.resource_id), _GIVES_BACK[end.task]


def failures(cib: etree._Element) -> set[tuple[str, str]]:
    """Return the (node, resource) pairs that need recovery."""
    return {
        (state.get("uname", ""), history.get("id", ""))
        for state in cib.iterfind("status/node_state")
        for history in state.iterfind("lrm/lrm_resources/lrm_resource")
        if has_failed(history)
    }
