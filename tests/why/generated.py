"""Seeded random clusters with groups, clones, constraints, rules, failures and unavailable nodes."""

from __future__ import annotations

from random import Random

from lxml import etree

from tests.stack.pengine.cibs import cib, clone, group, options, primitive, ran, state, table
from tests.why.situations import FENCE, colocation, failcount, failed, location, rule

_NODES = (1, 2, 3)


def generate_cluster(seed: int) -> etree._Element:
    """Return the CIB of three nodes on which several things may be wrong at once."""
    random = Random(seed)
    history: dict[int, list[str]] = {node: [] for node in _NODES}
    attributes: dict[int, dict[str, str]] = {node: {} for node in _NODES}

    def create(name: str, nodes: list[int], task: str = "start") -> str:
        for node in nodes:
            failure = random.choices(["", "start", "stop", "monitor"], [20, 1, 1, 1])[0]
            history[node].append(ran(name, task, more=failed(name, failure) if failure else ""))
            attributes[node] |= failcount(name, failure, "INFINITY") if failure else {}
            task = "start"
        meta = random.choices([{}, {"target_role": "Stopped"}, {"is_managed": "false"}], [12, 1, 1])[0]
        return primitive(name, utilization={"memory": random.choice("1125")}, **meta)

    def choose_place() -> list[int]:
        return random.sample(_NODES, random.choice([0, 1, 1]))

    place = choose_place()
    resources = [create("a", choose_place()), create("b", choose_place()), FENCE]
    resources.append(group("g", *(create(f"g{number}", place) for number in range(random.randint(2, 4)))))
    resources.append(clone("cl", create("c", random.sample(_NODES, random.randint(0, 3)))))
    replicas = random.sample(_NODES, random.randint(0, 3))
    resources.append(clone("ms", create("db", replicas, random.choice(["start", "promote"])), promotable="true"))
    for node in _NODES:
        attributes[node] |= (
            {"master-db": random.choice(["5", "10"])} if node in replicas and random.random() < 0.8 else {}
        )
        attributes[node] |= random.choices([{}, {"standby": "on"}, {"shutdown": "1700000000"}], [10, 2, 1])[0]
    lost = random.choice([0] * 12 + [2, 3])
    settings = options(
        stonith_enabled=random.choice(["true", "false"]),
        placement_strategy=random.choice(["default", "default", "utilization"]),
    )
    root = etree.fromstring(
        cib(
            "".join(resources),
            "".join(_list_constraints(random)),
            nodes=len(_NODES),
            states="".join(state(n, *history[n], online=n != lost, attrs=attributes[n]) for n in _NODES),
            config=settings,
            node_utilization={"memory": "8"},
            quorum=random.random() < 0.95,
        )
    )
    for node in root.iterfind("configuration/nodes/node"):
        zone = {"zone": random.choice(["dmz", "dzm", "lan"])}
        node.append(etree.fromstring(table("instance_attributes", f"n{node.get('id')}", zone)))
    return root


def _list_constraints(random: Random) -> list[str]:
    """Return constraints without loops: a resource depends only on those before it in a random order."""
    names = random.sample(["a", "b", "g", "cl", "ms"], 5)
    found = []
    for number in range(random.randint(1, 6)):
        id, (first, then) = f"k{number}", sorted(random.sample(names, 2), key=names.index)
        tie = colocation(id, then, first, random.choice(["INFINITY", "INFINITY", "-INFINITY", "100"]))
        test = f'<expression id="{id}-e" attribute="zone" operation="ne" value="dmz"/>'
        action = "promote" if first == "ms" else "start"
        choices = [
            location(id, then, random.choice(_NODES), random.choice(["-INFINITY", "-50", "100"])),
            location(f"cli-ban-{id}", then, random.choice(_NODES)),
            rule(id, then, "-INFINITY", test),
            tie.replace("/>", ' with-rsc-role="Promoted"/>') if first == "ms" else tie,
            f'<rsc_order id="{id}" first="{first}" first-action="{action}" then="{then}" then-action="start"/>',
        ]
        found += random.choices(choices, [2, 1, 1, 3, 3])
    return found
