"""Fencers that lose one of their nodes."""

from __future__ import annotations

from tests.stack.stonithd.bus import GOOD, Bus

ALL = ["n1", "n2", "n3"]
LEFT = ["n1", "n2"]


def cluster(*, seconds: float = 1.0, member: bool = True) -> Bus:
    """Return three fencers, of which n2 has the device."""
    bus = Bus(*ALL)
    for core in bus.cores.values():
        core.set_membership(ALL)
        core.nodes.by_name.update({name: name[1:] if member else name for name in ALL})
    bus.device("n2", "F")
    bus.behaviour = lambda node, options: (seconds, GOOD)
    return bus


def lose(bus: Bus, node: str = "n3") -> None:
    bus.kill(node)
    for name in bus.alive:
        bus.cores[name].set_membership(bus.alive)
