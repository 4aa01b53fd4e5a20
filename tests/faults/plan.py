"""Faults, and the seeded plan of a round. No I/O."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from tests.faults.configuration import AGENT_TIMEOUT
from tests.faults.operations import CALM_VERBS, MEMBERSHIP_VERBS, VERBS, Operation, draw_operation
from tests.faults.topology import GUEST, REMOTE, Topology, draw_topology, list_topology_labels
from tests.support.combinations import leave_some_out

#: The choices that no seed draws, each with the reason.
EXCLUDED: Mapping[str, str] = {
    "operation:force-promote": "it needs the lasting loss of the only current replica, but every round ends its faults"
}

DAEMONS = ("membership", "cib", "crmd", "attrd", "stonithd", "lrmd", "schedulerd", "pacemakerd")
#: A fault in these daemons gives no reason to fence.
HARMLESS_DAEMONS = ("attrd", "stonithd", "schedulerd", "pacemakerd")
#: Faults name a node by its role at the start of the round, so that a replay hits the same role.
MEMBERS = ("dc", "other", "third")
ROLES = (*MEMBERS, "primary", "remote", "guest", "arbiter")  # The arbiter is the voter or the quorum server.
#: A fault can begin at the end of `migrate_to`, during a promotion, or while a fence agent runs.
EVENTS = ("migration", "promotion", "fencing")
#: The length of a stall that `Topology.tolerates_stall` refers to, in seconds.
SHORT_STALL = 2.0


@dataclass(frozen=True)
class Kind:
    """How often a kind of fault is drawn, what it affects, and the fields of `Fault` that it uses."""

    weight: int
    target: Literal["daemon", "network", "host", "disk", "agent", "service", "fencing", "load"]
    options: tuple[str, ...]


#: `Injector` has a method for each kind.
KINDS = {
    "kill": Kind(4, "daemon", ("node", "daemon")),
    "kill_twice": Kind(3, "daemon", ("node", "daemon", "gap")),
    "kill_in_start": Kind(1, "daemon", ("node", "daemon")),
    "kill_everywhere": Kind(1, "daemon", ("daemon",)),
    "crash_loop": Kind(2, "daemon", ("node", "daemon", "times")),
    "stop": Kind(3, "daemon", ("node", "daemon", "seconds")),
    "stop_starting": Kind(2, "daemon", ("node", "daemon", "seconds", "gap")),
    "no_descriptors": Kind(2, "daemon", ("node", "daemon", "seconds")),
    "one_way": Kind(1, "network", ("node", "peer", "seconds")),
    "partial": Kind(1, "network", ("node", "peer", "seconds")),
    "deaf": Kind(1, "network", ("node", "seconds")),
    "loss": Kind(1, "network", ("percent", "seconds")),
    "flap": Kind(2, "network", ("node", "seconds", "gap", "times")),
    "freeze": Kind(2, "host", ("node", "seconds")),
    "cut": Kind(2, "host", ("node", "seconds")),
    "reboot": Kind(1, "host", ("node",)),
    "restart": Kind(1, "host", ("node",)),
    "blackout": Kind(1, "host", ("node", "seconds")),
    "stuck_disk": Kind(2, "disk", ("node",)),
    "slow_disk": Kind(2, "disk", ("node", "seconds", "gap")),
    "full_disk": Kind(2, "disk", ("node", "seconds")),
    "hung_agent": Kind(2, "agent", ("node", "action", "seconds")),
    "kill_service": Kind(2, "service", ("node", "times")),
    "remove_address": Kind(2, "service", ()),
    "hung_fencing": Kind(1, "fencing", ("seconds",)),
    "failing_fencing": Kind(1, "fencing", ("seconds",)),
    "hung_clients": Kind(1, "load", ("node", "seconds")),
    "attribute_burst": Kind(0, "load", ("node", "seconds")),  # Too much CPU time to combine with other faults.
    # These wait for the cluster to react, which other faults may prevent. Only scripts use them.
    "cut_in_migration": Kind(0, "network", ("node", "seconds")),
    "hung_disk": Kind(0, "disk", ("node", "peer")),
    "return_in_fencing": Kind(0, "daemon", ("node", "daemon")),
    "fencing_outage": Kind(0, "host", ("node",)),
}
_STALLS = ("freeze", "cut")
_REMOTE_KINDS = ("kill", "kill_twice", "stop", "no_descriptors", "one_way", "partial", "deaf", "reboot", "restart",
                 "hung_agent", "kill_service", *_STALLS)  # fmt: skip
_ARBITER_KINDS = ("one_way", "partial", "deaf", "reboot", *_STALLS)


@dataclass(frozen=True)
class Fault:
    """One fault, which begins `at` seconds into the round or after the event `on`. As text: `kind:option=value,…`."""

    kind: str
    at: float = 0.0
    node: str = ""
    peer: str = ""
    daemon: str = ""
    action: str = ""
    seconds: float = 0.0
    gap: float = 0.0
    percent: float = 0.0
    times: float = 0
    on: str = ""

    def __str__(self) -> str:
        values = {name: getattr(self, name) for name in (*KINDS[self.kind].options, "at", *["on"] * bool(self.on))}
        words = (f"{name}={value if isinstance(value, str) else format(value, 'g')}" for name, value in values.items())
        return f"{self.kind}:{','.join(words)}"

    @property
    def target(self) -> str:
        return KINDS[self.kind].target


@dataclass(frozen=True)
class Round:
    """The operations and faults of one round, and what the cluster may do about them."""

    name: str
    topology: Topology
    faults: tuple[Fault, ...]
    fencing: Literal["forbidden", "allowed", "once"]
    replay: str  #: the driver's arguments that repeat this round
    seed: int = 0  #: of the workload
    is_still: bool = False  #: the workload moves no resource, and none may change its role
    has_clients: bool = True  #: the workload runs; its changes start transitions, which can hide a DC that is stuck
    before: tuple[Operation, ...] = ()  #: these run together, before the faults
    during: tuple[Operation, ...] = ()  #: these overlap with the faults
    is_drawn: bool = False

    def describe(self) -> str:
        """Return the round's choices, one kind on each line."""
        parts = {
            "cluster": " ".join(self.topology.list_labels()),
            "before": "; ".join(map(str, self.before)),
            "during": "; ".join(map(str, self.during)),
            f"faults (fencing {self.fencing})": format_faults(self.faults),
        }
        return "\n".join(f"{name}: {text}" for name, text in parts.items() if text)


_CHOICES = {
    "node": ROLES,
    "peer": ROLES,
    "on": EVENTS,
    "daemon": (*DAEMONS, "supervisor", "remoted"),
    "action": ("monitor", "start", "stop", "promote", "demote"),
}


def format_faults(faults: Sequence[Fault]) -> str:
    return ";".join(map(str, faults))


def parse_faults(text: str) -> tuple[Fault, ...]:
    """Parse the result of `format_faults`. Raises ValueError."""
    return tuple(_parse_fault(part.strip()) for part in text.split(";"))


def _parse_fault(text: str) -> Fault:
    kind, _, rest = text.partition(":")
    if kind not in KINDS:
        raise ValueError(f"unknown fault {kind!r}; choose from {', '.join(KINDS)}")
    given = {name: value for name, _, value in (option.partition("=") for option in rest.split(","))}
    if given.keys() - {"at", "on"} != set(KINDS[kind].options):
        raise ValueError(f"{kind} takes {', '.join(KINDS[kind].options)} and optionally at and on")
    for name in given.keys() & _CHOICES.keys():
        if given[name] not in _CHOICES[name]:
            raise ValueError(f"unknown {name} {given[name]!r}; choose from {', '.join(_CHOICES[name])}")
    return Fault(kind, **{name: value if name in _CHOICES else float(value) for name, value in given.items()})


def justifies_fencing(faults: Sequence[Fault], topology: Topology) -> bool:
    """Return whether a correct cluster may fence a node because of these faults.

    Absences add up, and a shutdown ends the fencing hold, so only a single stall or restart is harmless.
    """
    return sum(fault.target == "host" for fault in faults) > 1 or not all(_is_harmless(f, topology) for f in faults)


def _is_harmless(fault: Fault, topology: Topology) -> bool:
    if fault.target == "daemon":
        return fault.daemon in HARMLESS_DAEMONS
    if fault.target == "agent":
        is_fatal = fault.action in ("stop", "demote") or topology.options.get("op.on-fail") == "fence"
        return not is_fatal or fault.seconds < AGENT_TIMEOUT / 2
    if fault.kind == "kill_service":
        return topology.options.get("op.on-fail") != "fence"
    if fault.kind in _STALLS:
        return fault.seconds <= SHORT_STALL and topology.tolerates_stall
    if fault.kind == "restart":  # A guest node whose daemon stops is recovered.
        return fault.node != "guest"
    return fault.target != "network" and fault.kind not in ("reboot", "blackout", "hung_disk", "fencing_outage")


def list_labels() -> list[str]:
    """Return every label that a seed can draw."""
    labels = [
        *list_topology_labels(),
        *(f"operation:{verb}" for verb in VERBS),
        *(f"fault:{name}" for name, kind in KINDS.items() if kind.weight),
        *(f"event:{name}" for name in EVENTS),
    ]
    return [label for label in labels if label not in EXCLUDED]


def draw_round(seed: int) -> Round:
    """Draw a cluster, one or two operations that precede the faults, and up to two that overlap with them."""
    dice = random.Random(seed)
    topology = draw_topology(dice)
    verbs = [verb for verb in VERBS if f"operation:{verb}" not in EXCLUDED]
    # Only this phase can change the node list, and each such change has many variants.
    before = _draw_operations(dice, topology, [*verbs, *CALM_VERBS, "remove", "remove"], dice.randint(1, 2), 0.5)
    reshaped = topology
    for operation in before:
        reshaped = operation.reshape(reshaped)
        topology = replace(topology, spare=operation.nodes[0]) if operation.verb == "join" else topology
    during = _draw_operations(dice, reshaped, [verb for verb in verbs if verb not in CALM_VERBS], dice.randint(0, 2), 6)
    faults = _draw_faults(dice, reshaped)
    # With a new token timeout, or a node that leaves meanwhile, a stall has no fixed limit.
    has_stall = any(fault.target == "host" for fault in faults)
    is_exposed = any(each.verb in (*MEMBERSHIP_VERBS, "token") for each in during) and has_stall
    is_justified = is_exposed or justifies_fencing(faults, reshaped) or any(each.verb == "fence" for each in during)
    fencing = "allowed" if is_justified else "forbidden"
    options = {"has_clients": dice.random() < 0.5, "before": before, "during": during, "is_drawn": True}
    return Round(f"seed-{seed}", topology, faults, fencing, f"--seed {seed}", seed, **options)


def _draw_operations(
    dice: random.Random, topology: Topology, verbs: Sequence[str], count: int, seconds: float
) -> tuple[Operation, ...]:
    operations: list[Operation] = []
    while len(operations) < count:
        operation = draw_operation(dice, topology, dice.choice(verbs), round(dice.uniform(0, seconds), 1))
        if operation is not None and all(_can_overlap(operation, other) for other in operations):
            operations.append(operation)
    return tuple(operations)


def _can_overlap(first: Operation, second: Operation) -> bool:
    if first.verb in MEMBERSHIP_VERBS and second.verb in MEMBERSHIP_VERBS:
        return False
    is_orphaned = "remove" in (first.verb, second.verb) and set(first.nodes) & set(second.nodes)
    return first.verb != second.verb and not is_orphaned


def _draw_faults(dice: random.Random, topology: Topology) -> tuple[Fault, ...]:
    """Draw two to five faults, most of them on one node. In a quarter of the rounds, none justifies fencing."""
    is_harmless, count = dice.random() < 0.25, dice.randint(2, 5)
    roles = [*MEMBERS[: len(topology.members)], *["arbiter"] * bool(topology.third_vote)]
    roles += [role for role, node in (("remote", REMOTE), ("guest", GUEST)) if node in topology.remotes]
    drawable = [name for name, kind in KINDS.items() if kind.weight and f"fault:{name}" not in EXCLUDED]
    if topology.fencing == "watchdog":
        drawable = [name for name in drawable if KINDS[name].target != "fencing"]
    kinds = [*leave_some_out(dice, drawable, least=3), *["kill"] * is_harmless]
    possible = {
        "migration": "migration" in topology.workload,
        "promotion": "promotable" in topology.workload,
        "fencing": topology.fencing != "watchdog" and not is_harmless,
    }
    event, focus = dice.choice([name for name in EVENTS if possible[name]] or [""]), dice.choice(roles)
    faults: list[Fault] = []
    while len(faults) < count:
        node = focus if dice.random() < 0.5 else dice.choice(roles)
        fault = _draw_fault(dice, topology, kinds, node, dice.choice([role for role in roles if role != node]))
        if fault is None or (is_harmless and justifies_fencing([*faults, fault], topology)):
            continue
        if sum(other.kind == fault.kind for other in faults) > dice.randrange(2):  # One kind must not fill the round.
            count -= dice.random() < 0.2  # The other kinds may not apply.
            continue
        if event and dice.random() < 0.5:
            fault = replace(fault, on=event, at=dice.choice((0, 0, 0.2, 1)))
        faults.append(fault)
    if any(fault.on == "fencing" for fault in faults):  # This provokes the fencing.
        faults.append(Fault("cut", node=dice.choice(roles[:2]), seconds=round(topology.absence + 5, 1)))
    return tuple(sorted(faults, key=lambda fault: (fault.on, fault.at)))


def _draw_fault(dice: random.Random, topology: Topology, kinds: Sequence[str], node: str, peer: str) -> Fault | None:
    """Draw a fault of one of the kinds. Return None if that kind does not apply to the node."""
    (name,) = dice.choices(kinds, [KINDS[name].weight for name in kinds])
    if name not in {"remote": _REMOTE_KINDS, "guest": _REMOTE_KINDS, "arbiter": _ARBITER_KINDS}.get(node, KINDS):
        return None
    # The longest durations outlast the timeout that matters to the target.
    durations = {
        "daemon": (2, 5, 13),
        "network": (SHORT_STALL, topology.absence * 0.7, topology.absence + 3),
        "host": (SHORT_STALL, SHORT_STALL, topology.absence * 0.7, topology.absence + 3),
        "agent": (4, 7, AGENT_TIMEOUT + 3),
    }.get(KINDS[name].target, (6, 12))
    values = {
        "at": round(dice.uniform(0, 6), 1),
        "node": node,
        "peer": peer,
        "daemon": dice.choice(DAEMONS + DAEMONS[1:6]) if node in MEMBERS else "remoted",
        "action": dice.choice(_CHOICES["action"]),
        "seconds": round(dice.choice({"flap": (0.5, 1.5, 3), "blackout": (1, 25)}.get(name, durations)), 1),
        "gap": dice.choice({"slow_disk": (0.5, 2, 12), "flap": (0.5, 1.5, 3)}.get(name, (0, 0.1, 0.3, 1, 2))),
        "percent": dice.choice((10, 20, 30)),
        "times": dice.randint(3, 6),
    }
    return Fault(name, **{option: values[option] for option in ("at", *KINDS[name].options)})
