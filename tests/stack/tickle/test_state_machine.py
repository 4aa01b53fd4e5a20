"""The sharing of connection lists between several cores, and the tickles and aborts that follow from it."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Iterable
from ipaddress import ip_address
from random import Random

import pytest

from hashell.stack.effects import Effect, LogLine, SetTimer
from hashell.stack.tickle import state_machine
from hashell.stack.tickle.messages import Address, Update, decode, encode
from hashell.stack.tickle.state_machine import (
    CHANGES_PER_SECOND,
    KEEP_SECONDS,
    LINGER_SECONDS,
    LIST_CONNECTIONS,
    AbortSockets,
    Broadcast,
    Tickle,
    TickleCore,
)

IP, OTHER_IP = ip_address("192.0.2.10"), ip_address("192.0.2.11")


def clients(count: int, first: int = 0) -> list[bytes]:
    return [b"\0\x50\x9c\x40\x0a" + number.to_bytes(3) for number in range(first, first + count)]


FEW = clients(3)


class Cluster:
    """Cores in virtual time. A message is encoded, and delivered at once to the sender's partition."""

    def __init__(self, size: int = 3) -> None:
        self.now = 0.0
        self.cores = {node: TickleCore() for node in range(1, size + 1)}
        self.tickled: dict[int, set[bytes]] = defaultdict(set)
        self.aborted: list[int] = []
        self.warnings = self.sent_bytes = 0
        self.senders: set[int] = set()
        self._ids = itertools.count()
        self._timers: dict[int, float] = {}
        self._partitions: dict[int, tuple[int, ...]] = {}
        self.split(tuple(self.cores))

    def split(self, *partitions: tuple[int, ...]) -> None:
        self._partitions = {node: partition for partition in partitions for node in partition}
        changes = [
            (node, self.cores[node].set_members((node, 9), [(member, 9) for member in partition], self.now))
            for node, partition in self._partitions.items()
        ]
        for node, effects in changes:
            self._perform(node, effects)

    def reboot(self, node: int) -> None:
        everyone = tuple(self.cores)
        self.split(tuple(other for other in everyone if other != node))
        self.cores[node] = TickleCore()
        self._timers.pop(node, None)
        self.split(everyone)

    def start(self, node: int, address: Address = IP) -> None:
        self._perform(node, self.cores[node].start(address, next(self._ids), self.now))

    def scan(self, node: int, connections: Iterable[bytes], address: Address = IP) -> None:
        self._perform(node, self.cores[node].record_scan({address: dict.fromkeys(connections)}, self.now))
        self.wait(1)

    def report(self, node: int, connections: list[bytes]) -> None:
        self._perform(node, self.cores[node].record_lasting({IP: connections}, self.now))

    def serve(self, node: int, connections: list[bytes]) -> None:
        self.start(node)
        self.scan(node, connections)
        self.scan(node, connections)

    def stop(self, node: int, connections: Iterable[bytes] = ()) -> None:
        self._perform(node, self.cores[node].stop(IP, connections, self.now))

    def wait(self, seconds: float) -> None:
        end = self.now + seconds
        while self._timers and min(self._timers.values()) <= end:
            node = min(self._timers, key=self._timers.__getitem__)
            self.now = self._timers.pop(node)
            self._perform(node, self.cores[node].timer("", self.now))
        self.now = end
        for core in self.cores.values():
            core.expire(end)

    def _perform(self, node: int, effects: list[Effect]) -> None:
        for effect in effects:
            match effect:
                case Broadcast(updates):
                    self._deliver(node, encode(updates))
                case Tickle(_, connections):
                    self.tickled[node].update(connections)
                case AbortSockets():
                    self.aborted.append(node)
                case SetTimer(_, seconds):
                    self._timers[node] = self.now + seconds
                case LogLine():
                    self.warnings += 1

    def _deliver(self, sender: int, data: bytes) -> None:
        self.sent_bytes += len(data)
        self.senders.add(sender)
        members = self._partitions[sender]
        for node, effects in [(n, self.cores[n].receive((sender, 9), decode(data), self.now)) for n in members]:
            self._perform(node, effects)


def test_new_holder_tickles_the_open_connections_of_a_lost_node() -> None:
    cluster = Cluster()
    cluster.serve(1, FEW)
    cluster.scan(1, FEW[1:] + clients(1, first=50))
    cluster.split((2, 3))
    cluster.start(2)
    assert cluster.tickled == {2: set(FEW[1:])}


def test_whole_list_of_lasting_connections_reaches_the_peers_in_half_a_second() -> None:
    cluster = Cluster()
    cluster.start(1)
    cluster.report(1, clients(LIST_CONNECTIONS))
    cluster.wait(0.5)
    cluster.split((2, 3))
    cluster.start(2)
    assert cluster.tickled == {2: set(clients(LIST_CONNECTIONS))}


def test_scan_removes_the_closed_connections_from_a_crowded_list() -> None:
    cluster = Cluster()
    cluster.start(1)
    cluster.report(1, clients(LIST_CONNECTIONS))
    assert cluster.cores[1].is_crowded
    cluster.scan(1, FEW)
    assert not cluster.cores[1].is_crowded and not cluster.warnings
    cluster.start(2)
    assert cluster.tickled == {2: set(FEW)}


def test_long_list_that_hardly_grows_is_not_crowded() -> None:
    cluster = Cluster(1)
    cluster.serve(1, clients(LIST_CONNECTIONS - 100))
    cluster.report(1, clients(10, first=LIST_CONNECTIONS))
    assert not cluster.cores[1].is_crowded


@pytest.mark.parametrize("seconds", [0, 5])
def test_clients_of_the_last_holder_are_tickled_first(seconds: float) -> None:
    cluster, latest = Cluster(), clients(3, first=50)
    cluster.serve(1, FEW)
    cluster.stop(1)
    cluster.serve(2, latest)
    cluster.split((1, 3))
    cluster.wait(seconds)
    assert cluster.cores[3].start(IP, 99, cluster.now)[0] == Tickle(IP, (*latest, *FEW))


@pytest.mark.parametrize("is_stop_late", [False, True])
def test_move_releases_even_the_newest_connections_and_aborts_the_old_sockets(is_stop_late: bool) -> None:
    cluster = Cluster()
    cluster.serve(1, FEW[:1])
    steps = [lambda: cluster.stop(1, FEW[1:]), lambda: cluster.start(2)]
    for step in reversed(steps) if is_stop_late else steps:
        assert not cluster.aborted
        step()
    cluster.wait(1)
    assert cluster.tickled == {2: set(FEW)} and cluster.aborted == [1]


def test_restart_in_place_aborts_nothing_even_after_earlier_moves() -> None:
    cluster = Cluster()
    cluster.serve(2, FEW)
    cluster.stop(2)
    cluster.serve(1, FEW)
    cluster.stop(1, FEW)
    cluster.wait(5)
    cluster.serve(1, FEW)
    assert cluster.aborted == [2]


def test_peer_that_never_reports_its_stop_does_not_cause_an_abort() -> None:
    cluster = Cluster()
    cluster.serve(2, FEW)
    cluster.serve(1, FEW)
    cluster.stop(1, FEW)
    assert not cluster.aborted


def test_dropout_changes_nothing_and_the_peers_catch_up() -> None:
    cluster = Cluster()
    cluster.serve(1, FEW)
    cluster.split((1,), (2,), (3,))
    later = FEW[1:] + clients(2, first=50)
    cluster.scan(1, later)
    cluster.scan(1, later)
    cluster.split((1, 2, 3))
    cluster.wait(1)
    assert not cluster.tickled and not cluster.aborted and cluster.senders == {1}
    cluster.split((2, 3))
    cluster.start(3)
    assert cluster.tickled == {3: set(later)}


def test_stalled_node_aborts_its_sockets_on_its_return_and_reports_its_newest_clients() -> None:
    cluster = Cluster()
    cluster.serve(1, FEW[:1])
    cluster.split((1,), (2, 3))
    cluster.serve(2, clients(1, first=50))
    cluster.stop(1, FEW)
    assert not cluster.aborted
    cluster.split((1, 2, 3))
    cluster.wait(1)
    assert cluster.aborted == [1] and cluster.tickled == {2: set(FEW)}
    cluster.stop(2)
    cluster.start(1)
    assert cluster.tickled[1] >= set(clients(1, first=50))


def test_rebooted_node_gets_its_own_old_list_from_one_peer() -> None:
    cluster = Cluster()
    cluster.serve(1, FEW)
    cluster.reboot(1)
    cluster.wait(600)
    cluster.start(1)
    cluster.wait(1)
    assert cluster.tickled == {1: set(FEW)} and cluster.senders == {1, 2}


def test_lists_survive_a_restart_of_the_membership_daemon() -> None:
    cluster = Cluster(2)
    cluster.serve(1, FEW)
    cluster.cores[2].disconnect(cluster.now)
    cluster.split((2,))
    cluster.start(2)
    assert cluster.tickled == {2: set(FEW)}


def test_unchanged_and_short_lived_connections_cause_no_message() -> None:
    cluster = Cluster()
    cluster.serve(1, FEW)
    assert not cluster.cores[1].has_young_connections
    before = cluster.sent_bytes
    for second in range(1, 20):
        cluster.scan(1, FEW + clients(500, first=500 * second))
    assert cluster.sent_bytes == before


def test_node_without_a_peer_in_the_group_sends_nothing() -> None:
    cluster = Cluster(1)
    cluster.serve(1, FEW)
    cluster.stop(1, FEW)
    assert not cluster.senders


def test_next_message_waits_for_the_delivery_of_the_last() -> None:
    core = TickleCore()
    core.set_members((1, 9), [(1, 9), (2, 9)], 0)
    assert [type(effect) for effect in core.start(IP, 1, 0)] == [Broadcast]
    assert not [effect for second in range(9) for effect in core.record_scan({IP: FEW}, second)]


def test_churn_is_shared_at_a_limited_rate_and_does_not_crowd_out_another_address() -> None:
    cluster = Cluster(2)
    core, seconds = cluster.cores[1], 12
    cluster.start(1)
    cluster.start(1, OTHER_IP)
    for second in range(seconds):
        found = {IP: dict.fromkeys(clients(6000, first=3000 * second)), OTHER_IP: FEW if second > 8 else []}
        cluster._perform(1, core.record_scan(found, cluster.now))
        cluster.wait(1)
    assert cluster.sent_bytes < 1.05 * len(FEW[0]) * (LIST_CONNECTIONS + seconds * CHANGES_PER_SECOND)
    cluster.start(2, OTHER_IP)
    assert cluster.tickled == {2: set(FEW)}


def test_full_list_keeps_its_oldest_connections_and_warns_once() -> None:
    cluster = Cluster(2)
    old, new = clients(100, first=10**6), clients(LIST_CONNECTIONS)
    cluster.serve(1, old)
    for _ in range(5):
        cluster.scan(1, new + old)
    cluster.start(2)
    assert len(cluster.tickled[2]) == LIST_CONNECTIONS and cluster.tickled[2] >= set(old)
    assert cluster.warnings == 1


@pytest.mark.parametrize("is_held", [False, True])
@pytest.mark.parametrize(("lists", "size"), [(100, 1), (10, 1000)])
def test_peer_cannot_fill_the_memory(is_held: bool, lists: int, size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_machine, "STORED_LISTS", 50)
    monkeypatch.setattr(state_machine, "STORED_CONNECTIONS", 5000)
    core = TickleCore()
    for number in range(lists):
        core.receive((2, 9), [Update(IP, number, is_held, tuple(clients(size, first=number * size)))], 0)
    (tickle,) = core.start(IP, -1, 0)
    assert len(tickle.connections) == min(5000, 50 * size)


@pytest.mark.parametrize(
    ("is_running", "seconds", "is_kept"),
    [(False, 3600, True), (False, KEEP_SECONDS, False), (True, 10, True), (True, LINGER_SECONDS, False)],
)
def test_ended_list_is_kept_until_the_address_has_run_for_a_while(
    is_running: bool, seconds: float, is_kept: bool
) -> None:
    cluster = Cluster()
    cluster.serve(1, FEW)
    cluster.stop(1)
    if is_running:
        cluster.start(2)
    cluster.wait(1)
    cluster.wait(seconds)
    cluster.start(3)
    assert bool(cluster.tickled[3]) == is_kept


@pytest.mark.parametrize("seed", range(20))
def test_peers_end_up_with_the_holders_list_after_random_splits(seed: int) -> None:
    random, cluster = Random(seed), Cluster()
    cluster.start(1)
    current = clients(1500)
    for step in range(1, 8):
        current = random.sample(current, len(current) // 2) + clients(random.randrange(1500), first=2000 * step)
        cluster._perform(1, cluster.cores[1].record_scan({IP: dict.fromkeys(current)}, cluster.now))
        cluster.wait(random.choice((0, 0.1, 1)))
        cluster.split(*random.choice(([(1, 2, 3)], [(1, 2), (3,)], [(1,), (2, 3)])))
    cluster.split((1, 2, 3))
    for _ in range(3):
        cluster.scan(1, current)
    cluster.split((2,), (3,))
    cluster.start(2)
    cluster.start(3)
    assert cluster.tickled == {2: set(current), 3: set(current)}
