"""Topologies, faults and the seeded plan of a round. No I/O."""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from tests.lab.harness.web_service import Ring

DAEMONS = ("membership", "cib", "crmd", "attrd", "stonithd", "lrmd", "schedulerd", "pacemakerd")
#: A fault in these daemons gives no reason to fence.
HARMLESS_DAEMONS = ("attrd", "stonithd", "schedulerd", "pacemakerd")
#: Faults name a node by its role at the start of the round, so that a replay hits the same role.
MEMBERS = ("dc", "other", "third")
ROLES = (*MEMBERS, "primary", "remote")
#: Every topology must tolerate one stall of this length, in seconds.
SHORT_STALL = 2.0
#: The operation timeout of the recorded resources, in seconds.
AGENT_TIMEOUT = 15


@dataclass(frozen=True)
class Topology:
    """Three cluster nodes with power fencing, a promotable clone, a group, an anonymous clone and a guest."""

    name: str
    ring: Ring
    absence: float  #: seconds for which a node can be silent before it is fenced
    has_address: bool = False  #: whether there is a virtual IP, which the fencing lease covers
    has_remote: bool = False


_COROSYNC_COEFFICIENT = 650
TOPOLOGIES = {
    topology.name: topology
    for topology in (
        Topology("udpu", Ring("udpu", 5000, coefficient=_COROSYNC_COEFFICIENT), absence=12.5),
        # The default token timeouts of `cluster init` and of Corosync.
        Topology("lease", Ring("knet", 300), absence=6, has_address=True),
        Topology("remote", Ring("knet", 3000, coefficient=_COROSYNC_COEFFICIENT), 8, has_address=True, has_remote=True),
    )
}


@dataclass(frozen=True)
class Kind:
    """How often a kind of fault is drawn, what it affects, and the fields of `Fault` that it uses."""

    weight: int
    target: Literal["daemon", "network", "host", "disk", "agent", "fencing", "load"]
    options: tuple[str, ...]


#: `Injector` has a method for each kind.
KINDS = {
    "kill": Kind(4, "daemon", ("node", "daemon")),
    "kill_twice": Kind(3, "daemon", ("node", "daemon", "gap")),
    "kill_in_start": Kind(1, "daemon", ("node", "daemon")),
    "kill_everywhere": Kind(1, "daemon", ("daemon",)),
    "stop": Kind(3, "daemon", ("node", "daemon", "seconds")),
    "stop_starting": Kind(2, "daemon", ("node", "daemon", "seconds", "gap")),
    "no_descriptors": Kind(2, "daemon", ("node", "daemon", "seconds")),
    "one_way": Kind(1, "network", ("node", "peer", "seconds")),
    "partial": Kind(1, "network", ("node", "peer", "seconds")),
    "deaf": Kind(1, "network", ("node", "seconds")),
    "loss": Kind(1, "network", ("percent", "seconds")),
    "freeze": Kind(2, "host", ("node", "seconds")),
    "cut": Kind(2, "host", ("node", "seconds")),
    "reboot": Kind(1, "host", ("node",)),
    "restart": Kind(1, "host", ("node",)),
    "slow_disk": Kind(2, "disk", ("node", "seconds", "gap")),
    "full_disk": Kind(2, "disk", ("node", "seconds")),
    "hung_agent": Kind(2, "agent", ("node", "action", "seconds")),
    "hung_fencing": Kind(1, "fencing", ("seconds",)),
    "failing_fencing": Kind(1, "fencing", ("seconds",)),
    "hung_clients": Kind(1, "load", ("node", "seconds")),
    "attribute_burst": Kind(0, "load", ("node", "seconds")),  # Too much CPU time to combine with other faults.
    # These wait for the cluster to react, which other faults may prevent. Only scripts use them.
    "cut_in_migration": Kind(0, "network", ("node", "seconds")),
    "flap": Kind(0, "network", ("node", "seconds", "gap")),
    "hung_disk": Kind(0, "disk", ("node", "peer")),
    "return_in_fencing": Kind(0, "daemon", ("node", "daemon")),
    "fencing_outage": Kind(0, "host", ("node",)),
}
_STALLS = ("freeze", "cut")
_REMOTE_KINDS = ("kill", "kill_twice", "stop", "no_descriptors", "one_way", "partial", "deaf", "reboot", "restart",
                 "hung_agent", *_STALLS)  # fmt: skip


@dataclass(frozen=True)
class Fault:
    """One fault, which begins `at` seconds into the round. Its text form is `kind:option=value,…`."""

    kind: str
    at: float = 0.0
    node: str = ""
    peer: str = ""
    daemon: str = ""
    action: str = ""
    seconds: float = 0.0
    gap: float = 0.0
    percent: float = 0.0

    def __str__(self) -> str:
        values = {name: getattr(self, name) for name in (*KINDS[self.kind].options, "at")}
        words = (f"{name}={value if isinstance(value, str) else format(value, 'g')}" for name, value in values.items())
        return f"{self.kind}:{','.join(words)}"

    @property
    def target(self) -> str:
        return KINDS[self.kind].target


@dataclass(frozen=True)
class Round:
    """The faults of one round, and what the cluster may do about them."""

    name: str
    topology: Topology
    faults: tuple[Fault, ...]
    fencing: Literal["forbidden", "allowed", "once"]
    replay: str  #: the driver's arguments that repeat this round
    seed: int = 0  #: of the workload
    is_still: bool = False  #: the workload moves no resource, and none may change its role
    has_clients: bool = True  #: the workload runs; its changes start transitions, which can hide a DC that is stuck


_CHOICES = {
    "node": ROLES,
    "peer": ROLES,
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
    if given.keys() - {"at"} != set(KINDS[kind].options):
        raise ValueError(f"{kind} takes {', '.join(KINDS[kind].options)} and optionally at")
    for name in given.keys() & _CHOICES.keys():
        if given[name] not in _CHOICES[name]:
            raise ValueError(f"unknown {name} {given[name]!r}; choose from {', '.join(_CHOICES[name])}")
    return Fault(kind, **{name: value if name in _CHOICES else float(value) for name, value in given.items()})


def justifies_fencing(faults: Sequence[Fault]) -> bool:
    """Return whether a correct cluster may fence a node because of these faults.

    Absences add up, and a shutdown ends the fencing hold, so only a single stall or restart is harmless.
    """
    return sum(fault.target == "host" for fault in faults) > 1 or not all(map(_is_harmless, faults))


def _is_harmless(fault: Fault) -> bool:
    if fault.target == "daemon":
        return fault.daemon in HARMLESS_DAEMONS
    if fault.target == "agent":
        return fault.action not in ("stop", "demote") or fault.seconds < AGENT_TIMEOUT / 2
    if fault.kind in _STALLS:
        return fault.seconds <= SHORT_STALL
    return fault.target != "network" and fault.kind not in ("reboot", "hung_disk", "fencing_outage")


def draw_round(seed: int) -> Round:
    """Draw three to six faults that begin within six seconds, most of them on one node.

    Consecutive seeds take the topologies in turn. In a quarter of the rounds, nothing justifies fencing.
    """
    topology = list(TOPOLOGIES.values())[seed % len(TOPOLOGIES)]
    dice = random.Random(seed)
    is_harmless, count = dice.random() < 0.25, dice.randint(3, 6)
    roles = (*MEMBERS, "remote") if topology.has_remote else MEMBERS
    focus = dice.choice(roles)
    faults: list[Fault] = []
    while len(faults) < count:
        node = focus if dice.random() < 0.5 else dice.choice(roles)
        fault = _draw_fault(dice, topology, node, dice.choice([role for role in roles if role != node]))
        if not (is_harmless and justifies_fencing([*faults, fault])):
            faults.append(fault)
    faults.sort(key=lambda fault: fault.at)
    fencing = "allowed" if justifies_fencing(faults) else "forbidden"
    return Round(f"seed-{seed}", topology, tuple(faults), fencing, f"--seed {seed}", seed)


def _draw_fault(dice: random.Random, topology: Topology, node: str, peer: str) -> Fault:
    names = _REMOTE_KINDS if node == "remote" else tuple(KINDS)
    (name,) = dice.choices(names, [KINDS[name].weight for name in names])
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
        "daemon": "remoted" if node == "remote" else dice.choice(DAEMONS + DAEMONS[1:6]),
        "action": dice.choice(_CHOICES["action"]),
        "seconds": round(dice.choice(durations), 1),
        "gap": dice.choice((0.5, 2, 12) if name == "slow_disk" else (0, 0.1, 0.3, 1, 2)),
        "percent": dice.choice((10, 20, 30)),
    }
    return Fault(name, **{option: values[option] for option in ("at", *KINDS[name].options)})
