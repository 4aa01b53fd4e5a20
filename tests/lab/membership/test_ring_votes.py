"""Votequorum scenarios, each run on Corosync nodes, hashell nodes and a mixture.

After each step, corosync-quorumtool on every running node must show the same votes, quorum, flags and members in all
three variants.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.ring import Ring, RingConf, RingHost, up
from tests.lab.membership.vote_states import State, settled, state


@dataclass(frozen=True)
class Play:
    """A scenario. Its `steps` are start, kill, stop or boot N; expected, votes or cancel; or lms (window ends)."""

    count: int
    quorum: tuple[str, ...]
    steps: tuple[str, ...]
    votes: tuple[tuple[int, int], ...] = ()


#: Long enough for the state before its end to be seen as a lasting one, on a busy machine too.
LMS_WINDOW = 12
LMS = ("last_man_standing: 1", f"last_man_standing_window: {LMS_WINDOW}000", "wait_for_all: 1")
PLAYS = {
    "two_node": Play(2, ("two_node: 1",), ("start 1", "start 2", "kill 1", "boot 1", "kill 2")),
    "two_node without waiting": Play(2, ("two_node: 1", "wait_for_all: 0"), ("start 1", "start 2", "stop 1")),
    "wait_for_all": Play(3, ("wait_for_all: 1",), ("start 1", "start 2", "start 3", "kill 3", "kill 2", "boot 2")),
    "waiting cancelled": Play(3, ("wait_for_all: 1",), ("start 1", "start 2", "cancel 1", "start 3")),
    "last_man_standing": Play(4, LMS, ("all", "kill 4", "lms", "kill 3", "lms", "kill 2", "lms", "boot 2")),
    "last man with tie-breaker": Play(
        4, (*LMS, "auto_tie_breaker: 1"), ("all", "kill 4", "lms", "kill 3", "lms", "kill 2", "lms")
    ),
    "auto_tie_breaker": Play(4, ("auto_tie_breaker: 1",), ("all", "cut 3 4", "heal", "cut 1 2", "heal")),
    "tie-breaker highest": Play(
        4, ("auto_tie_breaker: 1", "auto_tie_breaker_node: highest"), ("all", "cut 3 4", "heal")
    ),
    "tie-breaker list": Play(4, ("auto_tie_breaker: 1", "auto_tie_breaker_node: 3 1"), ("all", "cut 3 4", "heal")),
    "allow_downscale": Play(4, ("allow_downscale: 1",), ("all", "stop 4", "stop 3", "kill 2", "boot 2")),
    "expected votes": Play(3, (), ("all", "expected 1 5", "kill 3", "expected 1 2", "expected 1 1", "boot 3")),
    "votes of a node": Play(3, (), ("all", "votes 1 2 2", "kill 3"), ((1, 2),)),
    "unequal votes": Play(3, (), ("all", "kill 1", "boot 1", "kill 2"), ((1, 3),)),
    "expected votes given": Play(3, ("expected_votes: 5",), ("start 1", "start 2", "start 3", "expected 2 3")),
}


@pytest.fixture(autouse=True)
def _clean(lab: None) -> Iterator[None]:
    yield
    peerlab.down()


class Stage:
    def __init__(self, ours: str, play: Play) -> None:
        self.ring: Ring = up(ours, RingConf(play.count, quorum=play.quorum, votes=dict(play.votes)), start=False)
        self.running: list[RingHost] = []
        self.cells: list[list[RingHost]] = []

    def step(self, words: str) -> State:
        verb, *numbers = words.split()
        hosts = [self.ring[int(n)] for n in numbers[:1]]
        getattr(self, f"_{verb}")(*numbers)
        if verb in ("kill", "stop"):
            self.running.remove(hosts[0])
        for cell in self.cells or [self.running]:
            self.ring.whole(cell, 90)
        return settled(self.running)

    def _start(self, number: str) -> None:
        self.ring[int(number)].start()
        self.running = sorted([*self.running, self.ring[int(number)]], key=lambda h: h.number)

    def _all(self) -> None:
        for host in self.ring.hosts:
            self._start(str(host.number))

    def _boot(self, number: str) -> None:
        self.ring[int(number)].boot(self.ring.conf.text())
        self._start(number)

    def _kill(self, number: str) -> None:
        self.ring[int(number)].kill()

    def _stop(self, number: str) -> None:
        self.ring[int(number)].stop()

    def _cut(self, *numbers: str) -> None:
        """Move these hosts to a separate network."""
        cell = [self.ring[int(n)] for n in numbers]
        for host in cell:
            host.rebridge(peerlab.PARTITION_BRIDGE)
        self.cells = [cell, [h for h in self.running if h not in cell]]

    def _heal(self) -> None:
        for host in self.ring.hosts:
            host.rebridge(peerlab.BRIDGE)
        self.cells = []

    def _lms(self) -> None:
        """Wait for the last_man_standing window to pass, after which the state is stable again."""
        before = state(self.running)
        try:
            wait_for("another state", lambda: state(self.running) != before, LMS_WINDOW + 4)
        except peerlab.LabError:
            pass

    def _expected(self, number: str, value: str) -> None:
        self.ring[int(number)].run("corosync-quorumtool", "-e", value)

    def _votes(self, number: str, node: str, value: str) -> None:
        self.ring[int(number)].run("corosync-quorumtool", "-n", node, "-v", value)

    def _cancel(self, number: str) -> None:
        self.ring[int(number)].run("corosync-cmapctl", "-s", "quorum.cancel_wait_for_all", "u8", "1", check=True)


def perform(ours: str, play: Play) -> list[State]:
    stage = Stage(ours, play)
    try:
        return [stage.step(words) for words in play.steps]
    finally:
        peerlab.down()


@cache
def original(name: str) -> list[State]:
    return perform("r" * PLAYS[name].count, PLAYS[name])


@pytest.mark.parametrize("cast", ["ours", "mixed"])
@pytest.mark.parametrize("name", PLAYS)
def test_votes_and_quorum_match_corosync(name: str, cast: str) -> None:
    play = PLAYS[name]
    ours = perform({"ours": "oooo", "mixed": "roro"}[cast][: play.count], play)
    for words, theirs, mine in zip(play.steps, original(name), ours):
        assert mine == theirs, f"after {words!r}"
