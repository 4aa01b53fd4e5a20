"""How soon, and at what cost, connections in the real kernel reach the peers. The ticks take no real time."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from contextlib import closing

import pytest

from hashell.stack.effects import Effect
from hashell.stack.tickle import tracker
from hashell.stack.tickle.state_machine import Broadcast, TickleCore
from hashell.stack.tickle.tracker import RETRY_SECONDS, TICK_SECONDS, ConnectionTracker
from tests.stack.tickle.network import ADDRESSES, Network

#: A connection opens just after a tick at worst. The rest of the promised 2 s is left for the ring.
PROMISED_TICKS = int(1.5 / TICK_SECONDS)
RETRY_TICKS = int(RETRY_SECONDS / TICK_SECONDS) + PROMISED_TICKS
FLOOD = 150


class Holder:
    """A tracker and a core with both addresses. `shared` is what a peer knows."""

    def __init__(self, network: Network, connections: ConnectionTracker) -> None:
        self.network, self.listener = network, network.listen()
        self.tracker, self.core = connections, TickleCore()
        self.shared: set[bytes] = set()
        self.now, self.scans, self.messages = 0.0, 0, 0
        self.core.set_members((1, 9), [(1, 9), (2, 9)], 0)
        for address in ADDRESSES.values():
            self.tracker.add(address, 1)
            self._perform(self.core.start(address, 1, 0))

    def open(self, count: int, version: int = 4) -> set[bytes]:
        entries = set()
        for _ in range(count):
            entries.add(self.network.connect(self.listener, version)[1])
            self.network.accept(self.listener)
        return entries

    def tick(self, count: int = 1, *, is_urgent: bool = False) -> None:
        for _ in range(count):
            self.now += TICK_SECONDS
            self._perform(self.core.record_lasting(self.tracker.take_lasting(self.now), self.now))
            found = self.tracker.scan_if_due(self.now, is_urgent=is_urgent, is_forced=self.core.has_young_connections)
            if found is not None:
                self.scans += 1
                self._perform(self.core.record_scan(found, self.now))

    def _perform(self, effects: list[Effect]) -> None:
        for effect in (each for each in effects if isinstance(each, Broadcast)):
            self.messages += 1
            for update in effect.updates:
                self.shared = self.shared.union(update.added).difference(update.removed)
            self._perform(self.core.timer("", self.now))


@pytest.fixture
def holder(network: Network, monkeypatch: pytest.MonkeyPatch) -> Iterator[Holder]:
    monkeypatch.setattr(tracker.time, "thread_time", lambda: 0.0)
    with closing(ConnectionTracker()) as connections:
        yield Holder(network, connections)


@pytest.mark.parametrize("version", [4, 6])
def test_lasting_connection_is_shared_without_a_scan(holder: Holder, version: int) -> None:
    holder.tick(PROMISED_TICKS)
    scans, entries = holder.scans, holder.open(3, version)
    holder.tick(PROMISED_TICKS)
    assert holder.shared == entries and holder.scans == scans


def test_connection_from_before_the_start_is_shared(holder: Holder) -> None:
    entries = holder.open(3)
    holder.tick(PROMISED_TICKS)
    assert holder.shared == entries


@pytest.mark.parametrize("flood", [0, FLOOD])
def test_connections_are_shared_in_time_before_during_and_after_a_flood(holder: Holder, flood: int) -> None:
    opened = []
    for tick in range(2 * RETRY_TICKS):
        opened.append(holder.open(1 + flood * (tick == PROMISED_TICKS + 1)))
        holder.tick()
        assert holder.shared >= set().union(*opened[: max(0, len(opened) + 1 - PROMISED_TICKS)])
    scans = holder.scans
    for _ in range(3 * PROMISED_TICKS):
        holder.open(1)
        holder.tick()
    assert holder.scans <= scans + 1


def test_scans_take_over_if_handshakes_cannot_be_watched(holder: Holder, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_arguments: object) -> None:
        raise PermissionError

    monkeypatch.setattr(tracker, "HandshakeWatcher", refuse)
    holder.tick(RETRY_TICKS)
    entries = holder.open(3)
    holder.tick(PROMISED_TICKS)
    assert holder.shared == entries


@pytest.mark.parametrize("count", [5, FLOOD])
def test_short_connections_cause_no_message(holder: Holder, count: int) -> None:
    messages = holder.messages
    for _ in range(3 * PROMISED_TICKS):
        ends = [(holder.network.connect(holder.listener, 4)[0], holder.listener.accept()[0]) for _ in range(count)]
        holder.tick()
        for end in itertools.chain.from_iterable(ends):
            end.close()
    assert holder.messages == messages


@pytest.mark.parametrize(("is_urgent", "ticks"), [(False, RETRY_TICKS), (True, 2)])
def test_closed_connection_is_withdrawn(holder: Holder, is_urgent: bool, ticks: int) -> None:
    client, entry = holder.network.connect(holder.listener, 4)
    holder.tick(PROMISED_TICKS)
    assert holder.shared == {entry}
    client.close()
    holder.network.accept(holder.listener).close()
    holder.tick(ticks, is_urgent=is_urgent)
    assert not holder.shared


def test_unchanged_connections_are_not_scanned_again(holder: Holder) -> None:
    holder.open(3)
    holder.tick(PROMISED_TICKS)
    scans = holder.scans
    holder.tick(RETRY_TICKS)
    assert holder.scans == scans


def test_removed_address_is_no_longer_reported(holder: Holder) -> None:
    holder.tick(PROMISED_TICKS)
    holder.open(1)
    holder.tick()
    holder.tracker.remove(ADDRESSES[4])
    holder.tick(PROMISED_TICKS)
    assert not holder.shared


@pytest.mark.parametrize(("is_urgent", "share"), [(False, 0.01), (True, 0.07)])
def test_slow_scans_become_rarer(
    holder: Holder, is_urgent: bool, share: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    seconds = 0.1
    monkeypatch.setattr(tracker.time, "thread_time", itertools.count(0, seconds).__next__)
    for _ in range(200):
        holder.open(1)
        holder.tick(is_urgent=is_urgent)
    assert 0 < holder.scans * seconds <= share * holder.now
