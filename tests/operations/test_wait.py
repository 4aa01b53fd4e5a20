"""Waiting fails when a change causes a failure or the requested state is not reached."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from copy import deepcopy
from types import SimpleNamespace
from typing import Any

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.operations.goals import Goal, State
from hashell.operations.wait import Baseline, wait_for_transition
from hashell.status.dashboard.board import Board
from tests.operations.cibs import NOW, board_of
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import without


def wait(
    before: Board,
    *after: Board,
    goals: list[Goal] | None = None,
    failures: Any = None,
    idle: bool = True,
    lag: int = 0,
    began: float = 0,
    is_changed_when_idle: bool = False,
    related: set[str] | None = None,
    **options: Any,
) -> int:
    """Wait for a cluster that shows the next of the boards `after` each time it becomes idle."""
    root, boards = cluster(), iter(after)
    root.find("configuration/crm_config//nvpair[@name='stonith-enabled']").set("value", "true")

    async def read() -> etree._Element:
        newest = deepcopy(root)
        newest.set("num_updates", str(int(root.get("num_updates")) + lag))
        return newest

    async def wait_idle(*_: object) -> bool:
        if is_changed_when_idle:
            root.set("epoch", "1000")
        return idle

    session: Any = SimpleNamespace(
        is_file=False,
        on_operations=None,
        board=lambda: next(boards),
        cib=lambda: Cib(root),
        cluster=lambda: SimpleNamespace(cib=read, newest=read, wait_idle=wait_idle, failures=failures or {}),
        run=lambda answer: asyncio.run(answer) if asyncio.iscoroutine(answer) else answer,
        note=print,
        show_progress=lambda _: None,
        tell=print,
    )
    return wait_for_transition(session, Baseline(Cib(root), before, began, related=related), goals=goals, **options)


def test_goal_is_not_missed_until_the_dc_has_been_idle_with_the_latest_configuration() -> None:
    fine, down = board_of(cluster()), board_of(without(cluster(), "db"))
    goals = [Goal("db", State.STARTED)]
    assert wait(down, down, fine, goals=goals, is_changed_when_idle=True) == ExitCode.OK
    with pytest.raises(HashellError):
        wait(down, down, down, goals=goals, is_changed_when_idle=True)


def test_an_earlier_failure_counts_only_for_the_requested_resource() -> None:
    fine, down = board_of(cluster()), board_of(without(cluster(), "db"))
    failed = board_of(without(cluster(db_failed=True), "db"))
    failed = replace(failed, failures=board_of(cluster(db_failed=True)).failures)
    assert wait(fine, fine) == wait(fine, down) == wait(failed, failed, goals=[]) == ExitCode.OK
    with pytest.raises(HashellError, match="db is not running"):
        wait(fine, failed)
    for state in (State.STARTED, State.CONFIGURED):
        with pytest.raises(HashellError, match="db is not running"):
            wait(failed, failed, goals=[Goal("db", state)])


@pytest.mark.parametrize("state", [State.STOPPED, State.PROMOTED, State.ON_NODE, State.OFF_NODE, State.STANDBY])
def test_a_request_without_effect_fails(state: State) -> None:
    fine = board_of(cluster())
    [node] = fine.places("db")
    goal = Goal(node if state is State.STANDBY else "db", state, "other" if state is State.ON_NODE else node)
    with pytest.raises(HashellError, match="db is"):
        wait(fine, fine, goals=[goal])


def test_a_lagging_subscription_does_not_fail_the_wait() -> None:
    running, stopped = board_of(cluster()), board_of(without(cluster(), "db"))
    assert wait(running, running, stopped, goals=[Goal("db", State.STOPPED)], lag=1) == ExitCode.OK


def test_an_expected_start_is_awaited() -> None:
    down = board_of(without(cluster(), "db"))
    starting = replace(down, resources=tuple(replace(view, next_action="start") for view in down.resources))
    assert wait(down, starting, board_of(cluster()), goals=[Goal("db", State.STARTED)]) == ExitCode.OK


def test_a_busy_cluster_times_out() -> None:
    assert wait(board_of(cluster()), idle=False) == ExitCode.TIMEOUT


@pytest.mark.parametrize(("state", "ended"), [("pending", 0), ("success", int(NOW) + 2)])
def test_fencing_caused_by_the_change_fails(state: str, ended: int) -> None:
    fine = board_of(cluster())
    after = replace(fine, fencing=(FencingEvent("node2", "reboot", state, "node1", "node1", "crmd", ended),))
    stop = '<lrm_rsc_op operation="stop" operation_key="db_stop_0" rc-code="1" op-status="0"/>'
    failures = {("node2", "db"): (NOW + 1, etree.fromstring(stop))}
    assert wait(fine, after) == ExitCode.OK, "nothing had failed there"
    assert wait(after, after, failures=failures) == ExitCode.OK, "an earlier command caused it"
    with pytest.raises(HashellError, match="stop of db failed on node2 .* fenced as a result"):
        wait(fine, after, failures=failures)


@pytest.mark.parametrize("attempt", ["pending", "failed"])
def test_fencing_that_was_due_before_the_command_is_not_its_error(attempt: str) -> None:
    fine = board_of(cluster())
    ended = FencingEvent("node2", "reboot", "success", "node1", "node1", "crmd", int(NOW) + 2)
    before = replace(fine, fencing=(replace(ended, state=attempt, when=0 if attempt == "pending" else int(NOW) - 5),))
    if attempt == "failed":
        nodes = tuple(replace(node, state="UNCLEAN") if node.name == "node2" else node for node in fine.nodes)
        before = replace(before, nodes=nodes)
    stop = f'<lrm_rsc_op operation="stop" rc-code="1" op-status="8" last-rc-change="{int(NOW) - 47}"/>'
    failures = {("node2", "db"): (NOW + 1, etree.fromstring(stop))}  # written to the CIB again during the command
    after = replace(fine, fencing=(ended,))
    assert wait(before, after, failures=failures) == ExitCode.OK
    with pytest.raises(HashellError, match="unexpected fencing: stop of db failed"):
        wait(fine, after, failures=failures)


def test_progress_names_a_fencing_hold_once_and_continues_after_it(monkeypatch: pytest.MonkeyPatch) -> None:
    remaining = [9, 8, 7]

    async def read_waits(_: object) -> list[Wait]:
        return [Wait(WaitReason.FENCING_HOLD, Expiry.FENCE, 1, remaining.pop(0), ("node3",))] if remaining else []

    async def wait_idle(_: float, on_wait: Callable[[str], None]) -> bool:
        for _ in range(20):
            on_wait("S_TRANSITION_ENGINE")
            await asyncio.sleep(0)
        return False

    monkeypatch.setattr("hashell.client.dc_waits.read_waits", read_waits)
    monkeypatch.setattr("hashell.operations.wait._HOLD_POLL_SECONDS", 0)
    notes: list[str] = []
    connection = SimpleNamespace(source=None, wait_idle=wait_idle)
    session: Any = SimpleNamespace(
        is_file=False,
        on_operations=None,
        cluster=lambda: connection,
        run=asyncio.run,
        show_progress=notes.append,
        tell=print,
    )
    assert wait_for_transition(session, None) == ExitCode.TIMEOUT
    assert ["node3" in note for note in notes[1:-1]] == [False, True, False]


def test_an_unanswered_ping_is_not_reported_as_an_election(monkeypatch: pytest.MonkeyPatch) -> None:
    """A joining node cannot reach the existing DC at first."""
    monkeypatch.setattr("hashell.client.dc_waits.read_waits", lambda _: asyncio.sleep(0, []))

    async def wait_idle(_: float, on_wait: Callable[[str], None]) -> bool:
        on_wait("no DC")
        on_wait("S_ELECTION")
        return False

    notes: list[str] = []
    connection = SimpleNamespace(source=None, wait_idle=wait_idle)
    session: Any = SimpleNamespace(
        is_file=False,
        on_operations=None,
        cluster=lambda: connection,
        run=asyncio.run,
        show_progress=notes.append,
        tell=print,
    )
    assert wait_for_transition(session, None) == ExitCode.TIMEOUT
    assert ["elect" in note for note in notes[1:-1]] == [False, True]


def test_events_before_the_command_do_not_count_although_the_baseline_lacks_them() -> None:
    """A node that has just joined receives the fencing history and the status only later."""
    fine = board_of(cluster())
    fenced = replace(
        fine, fencing=(FencingEvent("node2", "reboot", "success", "node1", "node1", "crmd", int(NOW), "stop failed"),)
    )
    failures = tuple(replace(each, when=int(NOW)) for each in board_of(cluster(db_failed=True)).failures)
    failed = replace(board_of(without(cluster(db_failed=True), "db")), failures=failures)
    for after in (fenced, failed):
        assert wait(fine, after, began=NOW + 30) == ExitCode.OK
        with pytest.raises(HashellError):
            wait(fine, after, began=NOW - 1)


@pytest.mark.parametrize(
    ("options", "has_result"),
    [({}, True), ({"until": lambda _: False}, True), ({"until": lambda _: True}, False), ({"step": "moving"}, False)],
)
def test_only_a_whole_wait_for_an_idle_dc_reports_a_settled_cluster(
    options: dict[str, Any], has_result: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    fine = board_of(cluster())
    assert wait(fine, fine, **options) == ExitCode.OK
    assert capsys.readouterr().out.splitlines() == ["the cluster has settled"] * has_result


def test_a_wait_that_ends_early_judges_only_the_related_resources() -> None:
    fine = board_of(cluster())
    failed = board_of(without(cluster(db_failed=True), "db"))
    failed = replace(failed, failures=board_of(cluster(db_failed=True)).failures)
    assert wait(fine, failed, related={"other"}, until=lambda _: True) == ExitCode.OK
    for related, is_early in (({"db"}, True), ({"other"}, False)):
        with pytest.raises(HashellError, match="db is not running"):
            wait(fine, failed, related=related, until=lambda _, answer=is_early: answer)
