"""How announcements from the ring affect a node's lease."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.stack.effects import Effect
from hashell.stack.fencing_lease.state_machine import Lease, Terms
from hashell.stack.membership.effects import DeliverCpg
from hashell.stack.membership.lease_announcements.messages import GROUP, encode
from hashell.stack.membership.lease_announcements.state_machine import CLIENT, RingLease
from hashell.stack.membership.state_machine import RingNode
from tests.support.ring_config import build_ring_config


class Gate:
    def until(self, deadline: float | None) -> None: ...

    def left_out(self) -> None: ...


def deliver(ring: RingLease, terms: Terms) -> None:
    ring.effect(DeliverCpg((CLIENT,), GROUP, 2, 7, encode(terms)), 1.0)


@pytest.fixture
def ring() -> RingLease:
    node = RingNode(build_ring_config(1, (1, 2, 3)))
    done: list[Effect] = []
    made = RingLease(node, Lease(1, (1, 2, 3), 0.35), Gate(), done.extend)
    made.lease.installed(node.totem.ring_id, (1, 2, 3), (1,), 0.0)
    return made


def test_announcement_from_an_earlier_ring_is_ignored(ring: RingLease) -> None:
    """A message may wait for the token while the ring breaks, and is then out of date."""
    now = Terms(ring=ring.node.totem.ring_id, silence=0.4, nodes=(1, 2, 3))
    deliver(ring, replace(now, ring=(1, 999)))
    assert ring.lease.missing() == (2, 3)
    deliver(ring, now)
    assert ring.lease.missing() == (3,)
    assert ring.node.told_silence == 0.4
