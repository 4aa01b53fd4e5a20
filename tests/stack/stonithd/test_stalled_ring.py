"""The coordinating fencer's wait for a peer's result while a membership change holds back all messages."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.timing.formulas import RingTiming
from hashell.stack.stonithd.topology import LevelKey
from tests.stack.stonithd.bus import GOOD, Bus, status

RING = RingTiming(30, 36)
PEER_TIMEOUT = 72 + RING.detection


class StallingBus(Bus):
    """A cluster with a long token timeout, in which n2 and n3 can fence n4."""

    def __init__(self, *, levels: bool) -> None:
        super().__init__("n1", "n2", "n3", "n4")
        self.stalled_until = 0.0
        self.behaviour = lambda node, options: (50, GOOD)
        self.cores["n1"].set_timing(RING, self.at())
        self.device("n2", "A")
        self.device("n3", "B")
        if levels:
            for number, device in enumerate("AB", 1):
                self.cores["n1"].topology.add(LevelKey("target", "n4"), number, [device])

    def _deliver(self, name: str, sender: str, element: etree._Element) -> None:
        if self.now < self.stalled_until:
            self.later(self.stalled_until - self.now, lambda: self._deliver(name, sender, element))
        else:
            super()._deliver(name, sender, element)

    def start_fencing(self) -> str:
        """Run a fencing of n4 until the first agent has started, and return the client."""
        client = self.client("n1")
        self.fence(client, "n4")
        self.run(1)
        return client


@pytest.mark.parametrize("levels", [False, True])
def test_result_delayed_by_a_membership_change_counts(levels: bool) -> None:
    bus = StallingBus(levels=levels)
    client = bus.start_fencing()
    bus.stalled_until = bus.now + 50 + RING.detection
    bus.run()
    assert bus.cuts() == ["n2"]
    assert status(bus.result(client)) == ("0", "0")


@pytest.mark.parametrize("levels", [False, True])
def test_hung_peer_times_out_and_leaves_the_next_one_its_time(levels: bool) -> None:
    bus = StallingBus(levels=levels)
    client = bus.start_fencing()
    bus.alive.remove("n2")  # it stays a member
    bus.run(PEER_TIMEOUT + 1)
    assert bus.cuts() == ["n2", "n3"]
    bus.stalled_until = bus.now + 50 + RING.detection
    bus.run()
    assert status(bus.result(client)) == ("0", "0")


def test_client_learns_the_longer_timeout_without_a_peer_message() -> None:
    bus = StallingBus(levels=False)
    client = bus.start_fencing()
    (update,) = [event for event in bus.events[client] if event.tag == "st-async-timeout-value"]
    assert update.get("st_timeout") == str(round(PEER_TIMEOUT))
    assert "st_timeout_update" not in [message.get("st_op") for message in bus.sent]
