"""Who waits for the cluster is told what does not run then."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest
from lxml import etree

from hashell.client.fencing import FencingEvent
from hashell.lightclass import replace
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError
from hashell.shell.waiting import wait_for_transition
from hashell.status.board.snapshot import snapshot_of
from hashell.status.board.views import Board
from tests.status.board.test_wanted import without
from tests.status.clusters import cluster

NOW = 1_700_000_100.0


class Session:
    """Shows one board after the other."""

    is_file = False

    def __init__(self, *boards: Board) -> None:
        self._boards: Iterator[Board] = iter(boards)
        self.failures: dict[str, object] = {}

    def board(self) -> Board:
        return next(self._boards)

    def cluster(self) -> Session:
        return self

    def wait_idle(self, *_: object) -> bool:
        return True

    async def cib(self) -> etree._Element:
        root = cluster()
        root.find("configuration/crm_config//nvpair[@name='stonith-enabled']").set("value", "true")
        return root

    def run(self, answer: Any) -> Any:
        return asyncio.run(answer) if asyncio.iscoroutine(answer) else answer

    def note(self, _: str) -> None:
        pass


def test_a_service_that_has_failed_meanwhile_is_no_success() -> None:
    trees = cluster(), without(cluster(), "db"), without(cluster(db_failed=True), "db")
    fine, down, failed = (snapshot_of(cib, when=1_700_000_100.0).board for cib in trees)
    failed = replace(failed, failures=snapshot_of(cluster(db_failed=True), when=1_700_000_100.0).board.failures)
    for after, code in ((down, ExitCode.OK), (fine, ExitCode.OK)):
        on_purpose: Any = Session(fine, after)
        assert wait_for_transition(on_purpose, NOW) == code
    in_vain: Any = Session(fine, failed)
    with pytest.raises(HashellError, match="does not run|do not run"):
        wait_for_transition(in_vain, NOW)
    quick: Any = Session(*[failed] * 4)
    quick.failures = {(one.node, one.resource): (NOW + 1, None) for one in failed.failures}
    with pytest.raises(HashellError, match="db does not run"):
        wait_for_transition(quick, NOW)
    assert wait_for_transition(quick, NOW + 2) == ExitCode.OK, "that was the command before"


def test_a_node_that_was_fenced_for_what_was_asked_is_no_success() -> None:
    fine = snapshot_of(cluster(), when=1_700_000_100.0).board
    after = replace(fine, fencing=(FencingEvent("node2", "reboot", "success", "node1", "node1", "crmd", int(NOW)),))
    anyhow: Any = Session(fine, after)
    assert wait_for_transition(anyhow, NOW) == ExitCode.OK, "nothing had failed there"
    shot: Any = Session(fine, after)
    stop = '<lrm_rsc_op operation="stop" operation_key="db_stop_0" rc-code="1" op-status="0"/>'
    shot.failures = {("node2", "db"): (NOW, etree.fromstring(stop))}
    with pytest.raises(HashellError, match="stop of db failed on node2 .*, and node2 was fenced for that"):
        wait_for_transition(shot, NOW)


@pytest.mark.parametrize(("state", "ended"), [("pending", 0), ("success", 1_700_000_102)])
def test_so_it_is_when_the_cluster_was_quicker_than_the_shell(state: str, ended: int) -> None:
    fenced = FencingEvent("node2", "reboot", state, "node1", "node1", "crmd", ended)
    board = replace(snapshot_of(cluster(), when=1_700_000_100.0).board, fencing=(fenced,))
    stop = '<lrm_rsc_op operation="stop" operation_key="db_stop_0" rc-code="1" op-status="0"/>'
    session: Any = Session(*[board] * 4)
    session.failures = {("node2", "db"): (1_700_000_101.0, etree.fromstring(stop))}
    with pytest.raises(HashellError, match="stop of db failed on node2 .* fenced for that"):
        wait_for_transition(session, since=1_700_000_100.0)
    assert wait_for_transition(session, since=1_700_000_110.0) == ExitCode.OK, "that was the command before"
