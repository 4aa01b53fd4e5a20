"""The survivor record in a ring of two real cores, with a disk that the test controls."""

from __future__ import annotations

import pytest

from hashell.model.quorum.survivor_record import (
    STABLE_SECONDS,
    STATE_KEY,
    Evidence,
    Mode,
    PeerReport,
    SurvivorRecord,
    SurvivorState,
)
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import StartAlone, StoreSurvivorRecord
from hashell.stack.membership.state_files import RingStorage
from hashell.stack.membership.survivor import RETRY_SECONDS, decode_record, encode_record, find_pair
from hashell.stack.membership.votequorum.calculation import DeviceConfig, VoteConfig
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import build_ring_config

PAIR = (1, 2)
RECORD = SurvivorRecord(Evidence.FENCED, 1000, True, 0, 7)
DELAY = 3.0


class Pair:
    """Two nodes that have met. Node 1 is under test; its disk takes `disk_seconds` and fails with `disk_error`."""

    def __init__(self) -> None:
        self.net = RingNetwork(1, PAIR, lambda n: build_ring_config(n, PAIR, two_node=True), self._perform)
        self.disk_seconds, self.disk_error, self.attempts = 0.01, "", 0
        self.net.start(1)
        assert self.join()

    @property
    def survivor(self):
        return self.net.node(1).survivor

    @property
    def state(self) -> SurvivorState:
        return SurvivorState.decode(self.net.node(1).cmap.get(STATE_KEY).python())

    @property
    def stored(self) -> SurvivorRecord | None:
        host = self.net.hosts[1]
        return host.survivor_record and decode_record(host.survivor_record, 1, PAIR, host.ring_seq)

    def call(self, action) -> None:
        self.net.do(1, lambda node: node.call(action))

    def join(self) -> bool:
        """Start node 2, and return whether it joins."""
        self.net.start(2)
        is_joined = self.net.run_until(lambda: converged(self.net), 7.0)
        self.ring = self.net.node(1).ring.seq
        return is_joined

    def lose_peer(self, *, is_announced: bool = False) -> None:
        (self.net.leave if is_announced else self.net.crash)(2)
        assert self.net.run_until(lambda: converged(self.net), 7.0)

    def report(self, mode=Mode.LAST_SURVIVOR, evidence=Evidence.FENCED, ring=None, epoch=7) -> None:
        report = PeerReport(mode, DELAY, 0, epoch, evidence, ring or self.ring, 1000)
        self.call(lambda: self.survivor.handle_report(report, self.net.now))
        self.net.run(0.1)

    def restart(self) -> None:
        self.net.crash(1)
        self.net.start(1)
        self.net.run(1.0)

    def unblock(self) -> None:
        self.call(self.net.node(1).votes.cancel_wait_for_all)
        self.net.run(0.5)

    def _perform(self, _node_id: int, effect: Effect) -> None:
        self.attempts += isinstance(effect, StartAlone)
        if isinstance(effect, StoreSurvivorRecord):
            self.net.at(self.disk_seconds, lambda: self._store(effect.data))

    def _store(self, data: bytes | None) -> None:
        if not self.disk_error:
            self.net.hosts[1].survivor_record = data
        self.call(lambda: self.survivor.stored(self.disk_error))


@pytest.fixture
def pair() -> Pair:
    """Return a pair whose node 2 has lost power."""
    pair = Pair()
    pair.lose_peer()
    return pair


def test_record_outlives_restarts_and_ends_with_a_join(pair: Pair) -> None:
    pair.report()
    pair.restart()
    pair.restart()
    assert pair.stored == RECORD
    assert pair.join()
    assert pair.stored is None


@pytest.mark.parametrize("is_announced", [True, False])
def test_clean_stop_counts_only_with_a_leave_message(is_announced: bool) -> None:
    pair = Pair()
    pair.lose_peer(is_announced=is_announced)
    pair.report(evidence=Evidence.STOPPED)
    assert (pair.stored is not None) is is_announced


def test_report_from_before_the_last_join_is_dropped(pair: Pair) -> None:
    earlier = pair.ring
    assert pair.join()
    pair.lose_peer()
    pair.report(ring=earlier)
    assert pair.stored is None


def test_start_without_a_record_creates_none(pair: Pair) -> None:
    pair.restart()
    pair.unblock()
    pair.report()
    assert pair.stored is None


@pytest.mark.parametrize("fault", [{"disk_error": "Input/output error"}, {"disk_seconds": 9.0}])
@pytest.mark.parametrize("mode", Mode)
def test_failing_disk_delays_the_join_unless_the_mode_is_never(pair: Pair, mode: Mode, fault: dict) -> None:
    pair.report(mode)
    vars(pair).update(fault)

    assert pair.join() is (mode is Mode.NEVER)

    assert pair.net.node(2).quorate is (mode is Mode.NEVER)
    assert pair.state.blocks_peer is (mode is not Mode.NEVER)
    pair.disk_seconds, pair.disk_error = 0.01, ""
    assert pair.net.run_until(lambda: converged(pair.net) and pair.stored is None, 15.0)


def test_join_waits_for_a_write_in_progress(pair: Pair) -> None:
    pair.disk_seconds = 2.0
    pair.report()
    assert pair.join()
    pair.net.run(3.0)
    assert pair.stored is None


def test_record_returns_if_the_peer_falls_silent_without_joining(pair: Pair) -> None:
    pair.report()
    pair.net.deaf[1, 2] = None
    pair.net.start(2)
    assert pair.net.run_until(lambda: pair.stored is None, 2.0)
    pair.net.crash(2)
    assert pair.net.run_until(lambda: pair.stored == RECORD, 15.0)


def test_advisory_record_becomes_binding_only_before_a_restart(pair: Pair) -> None:
    pair.report(Mode.NEVER)
    pair.report(Mode.LAST_SURVIVOR)
    assert pair.stored.is_binding
    pair.report(Mode.NEVER)
    pair.restart()
    pair.report(Mode.LAST_SURVIVOR)
    pair.net.run(2 * DELAY)
    assert pair.stored.ran_last and not pair.stored.is_binding and not pair.attempts


def test_waiting_node_does_not_adopt_an_older_cib_version(pair: Pair) -> None:
    pair.report()
    pair.restart()
    pair.report(epoch=3)
    assert pair.stored.epoch == 7


def test_changed_node_list_removes_the_record(pair: Pair) -> None:
    pair.report()
    pair.call(lambda: pair.net.node(1).reconfigure(build_ring_config(1, (1, 2, 3))))
    pair.net.run(0.1)
    assert pair.stored is None and STATE_KEY not in pair.net.node(1).cmap.values


def test_attempts_follow_the_delay_and_are_counted_until_the_node_is_stable(pair: Pair) -> None:
    pair.report()
    pair.restart()
    pair.report()
    assert not pair.net.run_until(lambda: pair.attempts, DELAY - 1.5)
    assert pair.net.run_until(lambda: pair.attempts, 2.0)
    pair.call(lambda: pair.survivor.end_attempt(pair.net.now))
    assert pair.net.hosts[1].timers["survivor.attempt"] == pytest.approx(pair.net.now + RETRY_SECONDS)
    pair.net.do(1, lambda node: node.timer("survivor.attempt", pair.net.now))
    pair.unblock()
    assert (pair.attempts, pair.stored.starts) == (2, 1)
    assert pair.net.hosts[1].timers["survivor.stable"] == pytest.approx(pair.net.now + STABLE_SECONDS, abs=1)
    pair.net.do(1, lambda node: node.timer("survivor.stable", pair.net.now))
    pair.net.run(0.1)
    assert pair.stored == RECORD


def test_torn_altered_or_outdated_file_is_invalid() -> None:
    data = encode_record(RECORD, 1, PAIR, 4100)
    assert decode_record(data, 1, PAIR, 4100) == RECORD
    torn = [data[:size] for size in range(len(data))]
    altered = [data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :] for at in range(len(data))]
    found = {decode_record(each, 1, PAIR, 4100) for each in (*torn, *altered)}
    found |= {decode_record(data, *other) for other in ((2, PAIR, 4100), (1, (1, 3), 4100), (1, PAIR, 4104))}
    assert found == {SurvivorRecord(Evidence.INVALID)}


def test_unreadable_file_differs_from_a_missing_one(tmp_path) -> None:
    storage = RingStorage(tmp_path, 1)
    storage.store_survivor_record(b"record")
    assert storage.survivor_record() == b"record"
    for _ in range(2):
        storage.store_survivor_record(None)
    assert storage.survivor_record() is None
    (tmp_path / "survivor_1").mkdir()
    assert storage.survivor_record() == b""


@pytest.mark.parametrize(
    "change",
    [
        {"two_node": False},
        {"wait_for_all": False},
        {"expected": 1},
        {"auto_tie_breaker": True},
        {"device": DeviceConfig()},
    ],
)
def test_other_quorum_settings_keep_no_record(change: dict) -> None:
    settings = {"expected": 2, "two_node": True}
    assert find_pair(PAIR, VoteConfig(1, **settings)) == PAIR
    assert not find_pair(PAIR, VoteConfig(1, **settings | change))
    assert not find_pair((1, 2, 3), VoteConfig(1, **settings))
