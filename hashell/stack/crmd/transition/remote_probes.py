"""Clones on other nodes do not wait for remote nodes that are still to be connected.

The scheduler has a clone looked for on every node before any instance is started. So one dead remote node would keep
all others idle until the attempt to connect to it is over. Among the actions on that node itself the order stays as it
is, and what needs a clone as a whole waits for all of it.
"""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.values import integer, is_true
from hashell.stack.crmd.transition.graph import Action, Synapse, Transition

#: Instances that know each other, or are no copies of one another, wait for each other.
_PARTICULAR = ("CRM_meta_notify", "CRM_meta_globally_unique")


def go_ahead(graph: Transition, nodes: int) -> None:
    """Have clones elsewhere not wait for nodes that the transition connects to; `nodes` are there with them."""
    unreached = {action.resource_id.lower() for action in graph.actions.values() if action.connects}
    if not unreached:
        return
    begun = {(action.node.lower(), action.resource_id) for action in graph.actions.values() if action.task == "start"}
    events = {s.actions[0].id: s for s in graph.synapses if len(s.actions) == 1 and s.actions[0].kind == "pseudo_event"}
    following = _following(graph)
    parted: dict[int, dict[str, list[int]]] = {}  #: by event and node the probes that it waits for no more
    for event, synapse in events.items():
        if not _begins_clone(synapse.actions[0]):
            continue
        clone, inputs = synapse.actions[0].key.removesuffix("_start_0"), list[int]()
        for number in synapse.inputs:
            before = events.get(number)
            if before is not None and before.actions[0].key == f"{clone}_stopped_0":
                inputs += before.inputs  # it is restarted, and the same nodes have to be asked for that
            elif before is None or not _goes_by_pairs(graph, before, event, following):
                inputs.append(number)
        room = integer(synapse.actions[0].attributes.get("CRM_meta_clone_max")) >= nodes
        needless = {}
        for number in inputs:
            probe = graph.actions.get(number)
            if probe is None or probe.task != "monitor" or "CRM_meta_clone" not in probe.attributes:
                continue
            node = probe.node.lower()
            # Where no instance is to run, one that is found may be one too many.
            if node in unreached and (room or (node, probe.resource_id) in begun):
                needless[number] = node
        for number, node in needless.items():
            parted.setdefault(event, {}).setdefault(node, []).append(number)
        if needless:
            synapse.inputs = tuple(dict.fromkeys(number for number in inputs if number not in needless))
    for synapse, before_it in list(_after(graph, list(parted))) if parted else ():
        node = synapse.actions[0].node.lower()
        if kept := [number for event in before_it for number in parted[event].get(node, ())]:
            synapse.inputs = tuple(dict.fromkeys([*synapse.inputs, *kept]))


def _begins_clone(event: Action) -> bool:
    return (
        event.task == "start"
        and "CRM_meta_clone_max" in event.attributes
        and "CRM_meta_promoted_max" not in event.attributes
        and not any(is_true(event.attributes.get(name)) for name in _PARTICULAR)
    )


def _goes_by_pairs(graph: Transition, before: Synapse, event: int, following: dict[int, list[int]]) -> bool:
    """Whether a clone is up by the event `before`, and each instance that is started after `event` waits for the one on
    its own node anyway, as with interleave=true."""
    if before.actions[0].task != "running":
        return False
    first = {number: graph.actions[number].node for number in before.inputs if number in graph.actions}
    after = [graph.synapses[place] for place in following.get(event, ())]
    starts = [synapse for synapse in after if synapse.actions[0].task == "start"]
    return bool(starts) and all(
        any(first.get(number) == synapse.actions[0].node for number in synapse.inputs) for synapse in starts
    )


def _following(graph: Transition) -> dict[int, list[int]]:
    """The places of the synapses that wait for each action."""
    following: dict[int, list[int]] = {}
    for place, synapse in enumerate(graph.synapses):
        for number in synapse.inputs:
            following.setdefault(number, []).append(place)
    return following


def _after(graph: Transition, events: list[int]) -> Iterator[tuple[Synapse, list[int]]]:
    """What comes after some of these events, by whatever way, and after which. One walk through the graph for all."""
    following = _following(graph)
    missing = [sum(number in graph.actions for number in synapse.inputs) for synapse in graph.synapses]
    marks = {event: 1 << bit for bit, event in enumerate(events)}
    seen = [0] * len(graph.synapses)  #: the events before each synapse, a bit for each
    ready = [place for place, count in enumerate(missing) if not count]
    while ready:
        place = ready.pop()
        synapse = graph.synapses[place]
        if seen[place] and synapse.actions:
            yield synapse, [event for event in events if seen[place] & marks[event]]
        for action in synapse.actions:
            for then in following.get(action.id, ()):
                seen[then] |= seen[place] | marks.get(action.id, 0)
                missing[then] -= 1
                if not missing[then]:
                    ready.append(then)
