"""Nodes that start at almost the same moment do not make the members of a ring lose each other."""

from __future__ import annotations

from hashell.stack.membership.effects import NodelistChanged
from tests.simulation.network import RingNetwork


def list_losses(delay: float) -> list[tuple[int, ...]]:
    """Start two nodes beside a ring of three, `delay` seconds apart, and return the losses that any node reports."""
    effects = []
    net = RingNetwork(1, (1, 2, 3, 4, 5), on_effect=lambda _, effect: effects.append(effect))
    for node in (3, 4, 5):
        net.start(node)
    net.run(0.5)
    effects.clear()
    net.start(1)
    net.run(delay)
    net.start(2)
    assert net.run_until(lambda: all(len(net.node(n).members) == 5 for n in net.members), 5.0)
    return [effect.left for effect in effects if isinstance(effect, NodelistChanged) and effect.left]


def test_a_node_that_starts_while_a_ring_is_installed_splits_no_member_off():
    assert [delay for delay in range(8, 24) if list_losses(delay / 1000)] == []
