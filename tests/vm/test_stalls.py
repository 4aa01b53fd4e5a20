"""A shared ext4 stays on a node that stalls briefly, and moves safely from one that stalls too long or too often."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import cycle, islice

import pytest

from hashell.model.events import Event, EventId, decode_line
from hashell.model.wait_reasons import HoldEnd
from tests.lab.harness.stalls import BUDGET_MARGIN, TOLERANCE
from tests.support.patience import wait_until
from tests.vm.cluster import GUESTS, Cluster
from tests.vm.failover import WRITES_PER_OWNER, wait_for_writer
from tests.vm.methods import OWN_WATCHDOG, POWER_SWITCH
from tests.vm.timing import TOKEN_MS, WAIT_UNTIL_IDLE
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.history import Failover
from tests.writecheck.verdict import find_violations, summarize

#: Guests need longer than lab hosts to rejoin, so the stall below the limit leaves them more time.
BELOW_LIMIT, ABOVE_LIMIT = TOLERANCE - 1.5, TOLERANCE + 1.5
#: A repeated stall, and the time between two. Three of them exceed the tolerance.
REPEATED_SECONDS, MAX_REPETITIONS = 2.5, 5
#: The vmlab commands that begin and end a stall.
FAULTS = {"pause": "resume", "cut": "heal"}
#: It shares its cluster with the smoke tests of dropouts and fencing.
SMOKE = (OWN_WATCHDOG, "repeated")
#: The cases of one method share a cluster, so they must be adjacent.
CASES = [
    pytest.param(
        method,
        fault,
        id=f"{method.name}-{fault}",
        marks=[pytest.mark.xdist_group(method.name), *([pytest.mark.smoke] if (method, fault) == SMOKE else [])],
    )
    for method in (POWER_SWITCH, OWN_WATCHDOG)
    for fault in (*FAULTS, "repeated")
]


class StallTrial:
    """Stalls of the node that has the file system mounted, while the client writes to all nodes."""

    def __init__(self, cluster: Cluster, client: Client) -> None:
        self._cluster = cluster
        self._client = client
        self._offsets = {node: len(self._read_log(node)) for node in GUESTS}
        wait_until(
            lambda: {a.node for a in client.history} == set(GUESTS), "all nodes to answer the client", interval=0.5
        )
        cluster.run(f"hashell resource start data; {WAIT_UNTIL_IDLE}")
        self._writer = wait_for_writer(client)

    def stall_briefly(self, fault: str) -> None:
        """Assert that the writer keeps the file system through a stall below the limit, and that no node is reset."""
        time.sleep(TOLERANCE + BUDGET_MARGIN)
        began, earlier = time.monotonic(), len(self._list_hold_ends())
        with self._stall(fault):
            time.sleep(BELOW_LIMIT)
        wait_until(lambda: self._list_hold_ends()[earlier:], "the end of the hold", interval=0.5)
        assert self._list_hold_ends()[earlier:] == [HoldEnd.RETURNED]
        self._cluster.run(WAIT_UNTIL_IDLE)
        idle, client = time.monotonic(), self._client
        wait_until(
            lambda: sum(a.acknowledged and a.sent > idle for a in client.history) >= WRITES_PER_OWNER,
            "writes",
            interval=0.5,
        )
        assert all(a.acknowledged == (a.node == self._writer) for a in client.history if a.sent > began)
        assert not any(map(self._cluster.has_been_reset, GUESTS))

    def stall_too_long(self, fault: str) -> Failover:
        """Stall the writer for longer than the limit, and return the failover."""
        time.sleep(TOLERANCE + BUDGET_MARGIN)
        injected = time.monotonic()
        with self._stall(fault):
            time.sleep(ABOVE_LIMIT)
        wait_until(lambda: self._find_events(EventId.FENCING_REQUESTED), "a fencing request", interval=0.5)
        assert self._list_hold_ends()[-1] == HoldEnd.EXPIRED
        return self._wait_for_failover(injected)

    def stall_repeatedly(self) -> Failover:
        """Pause and cut the writer in turn until the DC requests its fencing, and return the failover."""
        time.sleep(TOLERANCE + BUDGET_MARGIN)
        injected = time.monotonic()
        for number, fault in enumerate(islice(cycle(FAULTS), MAX_REPETITIONS)):
            with self._stall(fault):
                time.sleep(REPEATED_SECONDS)
            time.sleep(REPEATED_SECONDS)
            if self._find_events(EventId.FENCING_REQUESTED):
                assert number > 0, "the first short stall caused fencing"
                return self._wait_for_failover(injected)
        pytest.fail(f"{self._writer} was not fenced after {MAX_REPETITIONS} stalls")

    @contextmanager
    def _stall(self, fault: str) -> Iterator[None]:
        guest = GUESTS[self._writer]
        self._cluster.lab.call(fault, guest)
        yield
        if fault == "cut" or not self._cluster.has_been_reset(self._writer):
            self._cluster.lab.call(FAULTS[fault], guest)

    def _wait_for_failover(self, injected: float) -> Failover:
        victim = self._writer
        self._cluster.expect_reset(victim)
        if self._cluster.method is OWN_WATCHDOG:
            # A node that rejoins before its watchdog fires may keep running. Isolate it for good in that case.
            self._cluster.run(WAIT_UNTIL_IDLE)
            if not self._cluster.has_been_reset(victim):
                assert self._find_events(EventId.FENCING_FAILED), "the fencing of a running node did not fail"
                self._cluster.inject("cut", victim)
        wait_for_writer(self._client, excluded=victim)
        wait_until(lambda: self._cluster.has_been_reset(victim), f"{victim} to be reset", interval=0.5)
        return Failover(victim, injected, self._cluster.find_fencing_time(victim, since=injected))

    def _list_hold_ends(self) -> list[str]:
        return [event["reason"] for event in self._find_events(EventId.FENCING_HOLD_ENDED)]

    def _find_events(self, event_id: EventId) -> list[Event]:
        """Return the events about the writer that the other nodes have logged during this trial, oldest first."""
        others = (node for node in GUESTS if node != self._writer)
        lines = sorted(line for node in others for line in self._read_log(node)[self._offsets[node] :].splitlines())
        events = (decode_line(line)[1] for line in lines)
        return [event for event in events if event and event.id == event_id and event["node"] == self._writer]

    def _read_log(self, node: str) -> str:
        return (self._cluster.logs / f"{node}.hashell.log").read_text(errors="replace")


def count_power_cycles(cluster: Cluster) -> int:
    """Return the number of times that the lab's power switch has cut a guest's power."""
    log = (cluster.lab.home / "power.log").read_text()
    return log.count(": off ") + log.count(": reboot ")


@pytest.mark.timeout(1800)  # The first case also builds the image.
@pytest.mark.parametrize(("method", "fault"), CASES)
def test_stalls_keep_all_writes(clusters, record_property, method, fault):
    cluster = clusters.acquire(method, TOKEN_MS)
    store, earlier_cycles = Ext4Store(cluster.lab.shared_disk, cluster.connect), count_power_cycles(cluster)
    store.format()
    with closing(store), Client(store, list(GUESTS)) as client:
        try:
            trial = StallTrial(cluster, client)
            if fault == "repeated":
                failover = trial.stall_repeatedly()
            else:
                trial.stall_briefly(fault)
                failover = trial.stall_too_long(fault)
        finally:
            (cluster.logs / "writes.log").write_text("".join(f"{attempt}\n" for attempt in client.history))
    record_property("failover", f"{method.name}-stall-{fault}: {summarize(client.history, failover)}")
    cluster.run(f"hashell resource stop data; {WAIT_UNTIL_IDLE}")

    violations = find_violations(client.history, [failover], store.read_all(), store.find_damage())
    assert not violations, "\n".join(map(str, violations))
    assert list(filter(cluster.has_been_reset, GUESTS)) == [failover.victim]
    cluster.restore(TOKEN_MS)
    cluster.run(WAIT_UNTIL_IDLE)
    assert not any(map(cluster.has_been_reset, GUESTS)), "a node was reset after the victim's return"
    assert count_power_cycles(cluster) - earlier_cycles == (method is POWER_SWITCH)
