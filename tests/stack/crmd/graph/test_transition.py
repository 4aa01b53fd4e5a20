"""The order in which a graph fires, and what a result costs when the graph is large."""

from __future__ import annotations

import random

import pytest
from lxml import etree

from hashell.model.values.scores import INFINITY
from hashell.stack.crmd.graph.transition import Action, Transition, unpack
from hashell.stack.crmd.transition.throttle import Mode, Throttle

NODES = 3


def probes(count: int) -> Transition:
    """Return a graph with `count` independent probes."""
    action = '<rsc_op id="{0}" operation="monitor" on_node="n{1}"/>'
    synapse = f'<synapse id="{{0}}"><action_set>{action}</action_set></synapse>'
    text = "".join(synapse.format(n, n % NODES) for n in range(count))
    return unpack(etree.fromstring(f'<transition_graph transition_id="1">{text}</transition_graph>'))


def random_graph(chance: random.Random) -> Transition:
    """Return an acyclic graph with actions of all kinds and random dependencies."""
    count = chance.randrange(5, 40)
    order = chance.sample(range(count), count)
    root = etree.Element("transition_graph", {"transition_id": "1", "batch-limit": chance.choice(["0", "0", "2", "5"])})
    for number in range(count):
        synapse = etree.SubElement(root, "synapse", id=str(number), priority=chance.choice(["0", "0", "5", "INFINITY"]))
        kind, task = chance.choice(
            [("rsc_op", "start"), ("rsc_op", "migrate_to"), ("pseudo_event", "x"), ("crm_event", "stonith")]
        )
        action = etree.SubElement(etree.SubElement(synapse, "action_set"), kind, id=str(number), operation=task)
        action.set("on_node", f"n{chance.randrange(NODES)}")
        if task == "start" and chance.random() < 0.2:
            etree.SubElement(action, "primitive", {"id": "power", "class": "stonith"})
        ends = {f"CRM_meta_migrate_{end}": f"n{chance.randrange(NODES)}" for end in ("source", "target")}
        etree.SubElement(action, "attributes", ends)
        inputs = etree.SubElement(synapse, "inputs")
        for other in chance.sample(order, min(count, chance.choice([0, 0, 1, 2, 4]))):
            if order.index(other) < order.index(number):
                etree.SubElement(etree.SubElement(inputs, "trigger"), kind, id=str(other))
    return unpack(root)


class Plain:
    """A reference implementation that walks the whole graph for each query."""

    def __init__(self, graph: Transition, throttle: Throttle) -> None:
        self.graph, self.throttle = graph, throttle
        self.fired: set[int] = set()

    def pending(self) -> list[Action]:
        return [a for a in self.graph.actions.values() if a.executed and not a.confirmed]

    def may_fire(self, number: int) -> bool:
        synapse, action = self.graph.synapses[number], self.graph.actions[number]
        if number in self.fired or action.confirmed or action.failed:
            return False
        inputs = [self.graph.actions[i] for i in synapse.inputs]
        if not all(i.confirmed and (not i.failed or synapse.priority >= INFINITY) for i in inputs):
            return False
        if action.kind == "pseudo_event":
            return True
        if synapse.priority < self.graph.abort_priority:
            return False
        fencing = action.task == "stonith" or action.is_fence_device
        burden = sum(a.task != "stonith" and not a.is_fence_device for a in self.pending())
        if not fencing and 0 < self.graph.batch_limit <= burden:
            return False
        return action.kind != "rsc_op" or all(self.has_room(node, action) for node in action.charged_nodes)

    def has_room(self, node: str, action: Action) -> bool:
        jobs = [a for a in self.pending() if a.kind == "rsc_op" and node in a.charged_nodes]
        return sum(a.counted_as == action.counted_as for a in jobs) < self.throttle.job_limit(node)

    def marks(self) -> set[int]:
        """Return the ready pseudo actions, which fire before all real actions."""
        actions = self.graph.actions
        return {n for n in actions if actions[n].kind == "pseudo_event" and self.may_fire(n)}


def fire(graph: Transition, action: Action) -> None:
    graph.execute(action)
    if action.kind == "pseudo_event":
        graph.confirm(action)


@pytest.mark.parametrize("seed", range(300))
def test_firing_order_matches_the_reference_implementation(seed: int) -> None:
    chance = random.Random(seed)
    graph, throttle = random_graph(chance), Throttle()
    plain = Plain(graph, throttle)
    while True:
        place, before = -1, len(plain.fired)
        for synapse in graph.ready(lambda action: throttle.allows(action, graph.charges, 0)):
            if marks := plain.marks():
                assert synapse.id in marks
            else:
                place = next(n for n in range(place + 1, len(graph.synapses)) if plain.may_fire(n))
                assert synapse.id == place
            plain.fired.add(synapse.id)
            fire(graph, synapse.actions[0])
        assert not any(plain.may_fire(n) for n in range(place + 1, len(graph.synapses)))
        graph.check_invariants()
        if len(plain.fired) > before:
            continue
        if not graph.pending():
            break
        action = chance.choice(graph.pending())
        graph.confirm(action)
        if chance.random() < 0.1:
            graph.fail(action)
        if chance.random() < 0.02:
            graph.abort(3, graph.completion, "")


def test_a_result_costs_the_same_in_a_large_graph() -> None:
    """Regression: after loading 4,000 resources the DC stalled for 17 s, scanning all actions per result."""
    asked = []
    for count in (30, 3000):
        graph, throttle, questions = probes(count), Throttle(), 0

        def allowed(action: Action, graph: Transition = graph, throttle: Throttle = throttle) -> bool:
            nonlocal questions
            questions += 1
            return throttle.allows(action, graph.charges, 0)

        for synapse in graph.ready(allowed):
            fire(graph, synapse.actions[0])
        questions = 0
        graph.confirm(graph.pending()[0])
        assert [fire(graph, s.actions[0]) for s in graph.ready(allowed)] == [None]
        asked.append(questions)
    assert asked[0] == asked[1] <= 2 * NODES


def test_starts_fire_before_recurring_monitors_and_fence_devices() -> None:
    actions = [("a", "monitor", "10000"), ("b", "start", "0"), ("power", "start", "0"), ("c", "monitor", "0"),
               ("d", "start", "0")]  # fmt: skip
    root = etree.Element("transition_graph", transition_id="1")
    for number, (name, task, interval) in enumerate(actions):
        synapse = etree.SubElement(root, "synapse", id=str(number))
        operation = etree.SubElement(etree.SubElement(synapse, "action_set"), "rsc_op", id=str(number), operation=task)
        etree.SubElement(operation, "primitive", {"id": name, "class": "stonith" if name == "power" else "ocf"})
        etree.SubElement(operation, "attributes", CRM_meta_interval=interval)
    graph = unpack(root)
    graph.prioritize({"b"})
    fired = [action.resource_id for synapse in graph.ready(lambda _: True) for action in synapse.actions]
    assert fired == ["c", "d", "a", "power", "b"]
    graph = unpack(root)
    graph.prioritize({"b"}, urgent={"a", "b", "d"})
    assert [synapse.actions[0].resource_id for synapse in graph.ready(lambda _: True)] == ["d", "c", "a", "power", "b"]


def test_fence_device_start_does_not_delay_a_service() -> None:
    """On a loaded machine one operation runs at a time, and some devices take a minute to start, or never do."""
    text = """<transition_graph transition_id="1" batch-limit="1">
      <synapse id="0"><action_set><rsc_op id="0" operation="start" on_node="n"><primitive id="power" class="stonith"/>
        </rsc_op></action_set></synapse>
      <synapse id="1"><action_set><pseudo_event id="1" operation="start"/></action_set></synapse>
      <synapse id="2"><action_set><rsc_op id="2" operation="start" on_node="n"><primitive id="web" class="ocf"/>
        </rsc_op></action_set><inputs><trigger><pseudo_event id="1"/></trigger></inputs></synapse></transition_graph>"""
    graph, throttle = unpack(etree.fromstring(text)), Throttle()
    throttle.said("n", str(int(Mode.EXTREME)), "4")
    graph.prioritize(())
    order = []
    for synapse in graph.ready(lambda action: throttle.allows(action, graph.charges, 0)):
        fire(graph, synapse.actions[0])
        order.append(synapse.id)
    assert order == [1, 2, 0]


def test_an_action_cannot_fire_before_an_input_from_the_scheduler() -> None:
    graph = random_graph(random.Random(1))
    synapse = next(each for each in graph.synapses if each.inputs)
    synapse.inputs = ()
    with pytest.raises(AssertionError):
        graph.execute(synapse.actions[0])
