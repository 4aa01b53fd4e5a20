"""Which standbys a primary calls current, given its answers and their reports over time."""

from __future__ import annotations

import pytest

from hashell.model.replica_state import Answer, Report, State
from hashell.stack.lrmd.replica_review import INTERVAL, ReplicaReview

PRIMARY = Answer(State.CURRENT, is_primary=True, position=10, history="a")
STANDBY = Answer(State.CURRENT, position=10, history="a")
CUT = STANDBY._replace(state=State.DISCONNECTED, cause="its link is down")


class Pair:
    def __init__(self, standby: Answer | None = STANDBY) -> None:
        self.review, self.now = ReplicaReview("node1"), 0.0
        if standby is not None:
            self.run(PRIMARY, standby, INTERVAL)

    def run(self, primary: Answer, standby: Answer, seconds: float, run: str = "1") -> bool | None:
        """Repeat the answers for some seconds, and return the verdict."""
        for _ in range(round(seconds / INTERVAL)):
            self.now += INTERVAL
            self.findings = self.review.judge(primary, {"node2": Report(standby, run)}, self.now)
        return self.review.verdict.get("node2")


@pytest.mark.parametrize(
    ("primary", "standby", "state"),
    [
        (PRIMARY, CUT, State.DISCONNECTED),
        (PRIMARY, Answer(State.UNKNOWN), State.UNKNOWN),
        (PRIMARY, STANDBY._replace(applied=5), State.PAUSED),
        (PRIMARY._replace(position=11), STANDBY, State.BEHIND),
        (PRIMARY._replace(history="b"), STANDBY, State.BEHIND),
        (PRIMARY._replace(lost="no peer"), STANDBY, State.DISCONNECTED),
    ],
)
def test_lasting_trouble_condemns_a_standby_until_it_has_recovered(primary, standby, state):
    pair = Pair()
    assert pair.run(primary, standby, 4) is True
    assert pair.run(primary, standby, 6) is False
    assert pair.findings["node2"].state is state
    primary = primary._replace(lost="")
    assert pair.run(primary, primary._replace(is_primary=False), 2) is True


@pytest.mark.parametrize("primary", [Answer(State.UNKNOWN), PRIMARY._replace(is_primary=False)])
def test_failed_or_demoted_primary_condemns_no_standby(primary):
    assert Pair().run(primary, CUT, 60) is None


def test_primary_that_acknowledges_nothing_spares_all_but_a_paused_standby():
    blocked = PRIMARY._replace(state=State.BLOCKED, is_synchronous=True)
    assert Pair().run(blocked, CUT, 60) is None
    assert Pair().run(blocked, STANDBY._replace(state=State.PAUSED), 60) is False
    assert Pair().run(blocked._replace(is_synchronous=False), CUT, 60) is False


def test_standby_whose_report_is_one_interval_old_has_no_lag():
    pair = Pair()
    for position in range(11, 100):
        assert pair.run(PRIMARY._replace(position=position), STANDBY._replace(position=position - 1), 2) is True
        assert pair.findings["node2"][:3] == (State.CURRENT, "", 0)


def test_lag_keeps_growing_after_more_answers_than_are_kept():
    pair = Pair()
    for position in range(11, 3011):
        pair.run(PRIMARY._replace(position=position), STANDBY, 2)
    assert pair.findings["node2"].lag == pytest.approx(6000, abs=5)
    assert pair.run(PRIMARY._replace(position=3010), STANDBY._replace(position=3009), 2) is False


def test_restarted_standby_is_undecided_until_it_has_caught_up_or_its_grace_has_ended():
    pair, empty = Pair(), STANDBY._replace(position=0)
    assert pair.run(PRIMARY, empty, 14, run="2") is None
    assert pair.findings["node2"].state is State.CONNECTING
    assert pair.run(PRIMARY, empty, 4, run="2") is False
    assert pair.run(PRIMARY, STANDBY, 2, run="2") is True


def test_different_settings_are_defects_of_a_standby_that_stays_current():
    pair = Pair()
    primary = PRIMARY._replace(minimums={"low": 2, "high": 2}, shared={"same": "x", "other": "x"})
    standby = STANDBY._replace(minimums={"low": 1, "high": 3}, shared={"same": "x", "other": "y"})
    assert pair.run(primary, standby, 20) is True
    assert [defect.split()[0] for defect in pair.findings["node2"].defects] == ["low", "other"]
