"""Health promises a failover only while no replica is in doubt, and passes the replication only on evidence."""

from __future__ import annotations

import pytest

from hashell.health import runner
from hashell.health.results import Check, State
from hashell.lightclass import replace
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from tests.health.conftest import Settle
from tests.status.replicated import CONNECTING, PAUSED, database, reports


@pytest.mark.parametrize(
    ("asking", "replicas", "expected"),
    [
        ("n1 n2 n3", reports(), State.OK),
        ("n1 n2 n3", reports(n2=PAUSED), State.PROBLEM),
        ("n1 n2 n3", reports(n2=CONNECTING), State.UNKNOWN),
        ("n1 n2 n3", reports(n2=None), State.PROBLEM),
        ("n1 n3", reports(n2=None), State.NOTE),
        ("n1 n2 n3", None, State.NOTE),
    ],
    ids=["well", "paused", "connecting", "silent", "node-does-not-ask", "file"],
)
def test_replication_passes_only_on_evidence(settle: Settle, asking: str, replicas, expected: State) -> None:
    context = settle("primitive web ocf:pacemaker:Dummy")
    status = build_board(database(asking=asking), DaemonState(replicas=replicas))
    resources = (*context.board.resources, *status.resources)
    context.board = replace(
        context.board, resources=resources, replicas=status.replicas, replica_problems=status.replica_problems
    )
    checks = list(runner.run_checks(context))
    assert [each.state for each in checks if each.id == "status-replicas"] == [expected]
    assert sum(PAUSED.cause in each.message for each in checks) == (replicas == reports(n2=PAUSED))
    is_promised = any(each.id == "failover" and each.state is State.OK for each in checks)
    assert is_promised is (expected in (State.OK, State.NOTE))


def test_server_that_is_not_ready_voids_the_promise_of_a_failover(settle: Settle) -> None:
    context = settle("primitive web ocf:pacemaker:Dummy")
    context.results.append(Check("promotion", State.PROBLEM, "a login fails"))
    assert not [each for each in runner.run_checks(context) if each.id == "failover" and each.state is State.OK]
