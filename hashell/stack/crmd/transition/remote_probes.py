"""Lets clones start without waiting for probes on remote nodes that are not connected yet.

The scheduler probes a clone on every node before starting any instance. One dead remote node would therefore delay all
instances until its connection times out.

The instance on the remote node itself still waits for the probe. Resources that depend on the whole clone still wait
for all instances.
"""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.values.scalars import integer, is_true
from hashell.stack.crmd.transition.graph import Action, Synapse, Transition

# Clones with notifications or unique instances still wait for all probes.
_PARTICULAR = ("CRM_meta_notify", "CRM_meta_globally_unique")


def relax_probe_ordering(graph: Transition, nodes: int) -> None:
    """Keep remote nodes that are still connecting from delaying the start of clones on other nodes.

    A clone's start normally waits for its probes on all nodes. It need not wait for a remote node on which a running
    instance would be acceptable. That is the case if the transition starts an instance there, or if `clone-max` is at
    least the node count `nodes`. Actions on the remote node itself still wait for the probe.
    """
    unreached = {action.resource_id.lower() for action in graph.actions.values() if action.connects}
    if not unreached:
        return
    begun = {(action.node.lower(), action.resource_id) for action in graph.actions.values() if action.task == "start"}
    events = {s.actions[0].id: s for s in graph.synapses if len(s.actions) == 1 and s.actions[0].kind == "pseudo_event"}
    following = _index_followers(graph)
    parted: dict[int, dict[str, list[int]]] = {}  # the removed probes, by pseudo-action and node
    for event, synapse in events.items():
        if not _begins_clone(synapse.actions[0]):
            continue
        clone, inputs = synapse.actions[0].key.removesuffix("_start_0"), list[int]()
        for number in synapse.inputs:
            before = events.get(number)
            if before is not None and before.actions[0].key == f"{clone}_stopped_0":
                inputs += before.inputs  # a restart, whose stop waits for the same probes
            elif before is None or not _is_interleaved(graph, before, event, following):
                inputs.append(number)
        room = integer(synapse.actions[0].attributes.get("CRM_meta_clone_max")) >= nodes
        needless = {}
        for number in inputs:
            probe = graph.actions.get(number)
            if probe is None or probe.task != "monitor" or "CRM_meta_clone" not in probe.attributes:
                continue
            node = probe.node.lower()
            # An instance found on a node where none is planned could exceed clone-max.
            if node in unreached and (room or (node, probe.resource_id) in begun):
                needless[number] = node
        for number, node in needless.items():
            parted.setdefault(event, {}).setdefault(node, []).append(number)
        if needless:
            synapse.inputs = tuple(dict.fromkeys(number for number in inputs if number not in needless))
    for synapse, before_it in list(_iter_descendants(graph, list(parted))) if parted else ():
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


def _is_interleaved(graph: Transition, before: Synapse, event: int, following: dict[int, list[int]]) -> bool:
    """Return whether, for clones ordered A then B, each start of B waits for A's instance on the same node.

    `before` is the synapse of A's "running" pseudo-action, and `event` is the id of B's "start" pseudo-action.
    `following` maps an action id to the indexes of the synapses that wait for it.
    """
    if before.actions[0].task != "running":
        return False
    first = {number: graph.actions[number].node for number in before.inputs if number in graph.actions}
    after = [graph.synapses[place] for place in following.get(event, ())]
    starts = [synapse for synapse in after if synapse.actions[0].task == "start"]
    return bool(starts) and all(
        any(first.get(number) == synapse.actions[0].node for number in synapse.inputs) for synapse in starts
    )


def _index_followers(graph: Transition) -> dict[int, list[int]]:
    """Map each action id to the indexes of the synapses that wait for it."""
    following: dict[int, list[int]] = {}
    for place, synapse in enumerate(graph.synapses):
        for number in synapse.inputs:
            following.setdefault(number, []).append(place)
    return following


def _iter_descendants(graph: Transition, events: list[int]) -> Iterator[tuple[Synapse, list[int]]]:
    """Yield each synapse that depends, directly or indirectly, on an action whose id is in `events`.

    Each synapse is paired with the ids from `events` that it depends on. The transition graph is traversed only once.
    """
    following = _index_followers(graph)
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
