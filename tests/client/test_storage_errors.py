"""What the shell reports for changes that are in effect but may be lost, against a real CIB manager."""

from __future__ import annotations

import asyncio
import errno
import os
import threading
import time
from collections.abc import AsyncIterator
from types import SimpleNamespace

import pytest

from hashell.client.live_cluster import LiveCluster
from hashell.client.sources import LiveSource
from hashell.client.storage_errors import ChangeNotStored, find_storage_failure
from hashell.grammar.tokenizer import logical_lines
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.text.xml_format import parse
from hashell.shell.dispatch import run_line, run_reporting_errors
from hashell.shell.session import Options, Session
from hashell.stack.cib.storage import CibDirectory
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from tests.stack.cib.daemons import DUMMY, Stack, connected, stack  # noqa: F401
from tests.support.patience import DEADLINE


@pytest.fixture
async def cluster(stack: Stack, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[LiveCluster]:  # noqa: F811
    """A connection to a node without quorum."""
    monkeypatch.setattr("hashell.client.live_cluster._REPORT_SECONDS", DEADLINE)
    await (await connected(stack)).close()
    opened = await LiveCluster.open(LiveSource(stack.settings))
    stack.ring.quorum(0, 12, (stack.ring.nodeid,))
    while not await opened.lacks_quorum():
        await asyncio.sleep(0.01)
    yield opened
    await opened.close()


@pytest.fixture
def full_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_arguments: object) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(CibDirectory, "write_new", refuse)


def adding(name: str):
    return lambda cib: cib.root.find("configuration/resources").append(parse(DUMMY.format(name)))


async def run_two_steps(
    cluster: LiveCluster, *, terminal: bool = False, accepted=(Hazard.NO_QUORUM,)
) -> tuple[ExitCode, list[str]]:
    """Run a command that makes two changes. Return its exit code and the resources afterwards."""
    session = Session(Options(accepted=frozenset(accepted)), interactive=terminal)
    session.connection.place, session.connection.purpose = lambda: cluster.source, "test"

    def work() -> ExitCode:
        for name in "ab":
            session.connection.change(adding(name))
        return ExitCode.OK

    code = await asyncio.to_thread(run_reporting_errors, session, work)
    session.close()
    return code, (await cluster.newest()).xpath("//primitive/@id")


async def test_script_without_quorum_must_accept_that(cluster, capsys):
    assert await run_two_steps(cluster, accepted=()) == (ExitCode.REFUSED, [])
    capsys.readouterr()
    assert await run_two_steps(cluster) == (ExitCode.OK, ["a", "b"])
    assert capsys.readouterr().err.count("no quorum") == 1


@pytest.mark.parametrize(("answer", "resources"), [("y", ["a", "b"]), ("n", [])])
async def test_terminal_without_quorum_is_asked_once(cluster, monkeypatch, answer, resources):
    answers = [answer]
    monkeypatch.setattr("builtins.input", lambda _question: answers.pop())
    assert (await run_two_steps(cluster, terminal=True, accepted=()))[1] == resources and not answers


@pytest.mark.usefixtures("full_disk")
async def test_command_on_a_full_disk_runs_all_steps_and_then_fails(cluster):
    assert await run_two_steps(cluster) == (ExitCode.CANTCREAT, ["a", "b"])
    board = build_board(await cluster.cib(), DaemonState(storage=await cluster.storage_reports()))
    assert any(os.strerror(errno.ENOSPC) in problem.what for problem in problems_of(board))


@pytest.mark.usefixtures("full_disk")
async def test_unstored_change_raises_but_counts_as_made(cluster):
    with pytest.raises(HashellError) as raised:
        await cluster.change(adding("a"))
    assert isinstance(raised.value.diagnostics[0], ChangeNotStored) and cluster.change_count == 1


@pytest.mark.usefixtures("full_disk")
@pytest.mark.parametrize("line", ["resource stop a", "configure property stonith-enabled=false"])
async def test_repeating_an_unstored_change_fails_again(cluster, line):
    await run_two_steps(cluster)
    session = Session(Options(accepted=frozenset([Hazard.NO_QUORUM])))
    session.connection.place = lambda: cluster.source
    lines = logical_lines(f"{line}\n{line}\nconfigure commit\nconfigure show")
    codes = [await asyncio.to_thread(run_line, session, each) for each in lines]
    session.close()
    assert codes == [ExitCode.CANTCREAT] * 3 + [ExitCode.OK]


@pytest.mark.parametrize(
    ("working", "failing", "nodes", "is_stored"),
    [(2, 1, 3, True), (1, 2, 3, False), (1, 1, 2, False), (2, 1, 5, False), (1, 0, 3, True), (0, 0, 3, True)],
)
def test_a_majority_of_working_disks_is_enough(working, failing, nodes, is_stored):
    reports = [StorageReport("a")] * working + [StorageReport("b", "disk full")] * failing
    assert (find_storage_failure(reports, nodes) is None) == is_stored


async def test_a_stalled_write_is_reported_without_failing_the_commit(cluster, monkeypatch):
    now, entered, released, write = 0.0, threading.Event(), threading.Event(), CibDirectory.write_new

    def hang(*arguments):
        entered.set()
        released.wait()
        return write(*arguments)

    async def list_stalls():
        board = build_board(await cluster.cib(), DaemonState(storage=await cluster.storage_reports()))
        return [(problem.node, problem.severe) for problem in problems_of(board) if "writing" in problem.what]

    monkeypatch.setattr("hashell.stack.cib.disk_writer.time", SimpleNamespace(monotonic=lambda: now, ctime=time.ctime))
    await cluster.change(adding("a"))
    (healthy,) = await cluster.storage_reports()
    monkeypatch.setattr(CibDirectory, "write_new", hang)
    writer = await LiveCluster.open(cluster.source)
    commit = asyncio.create_task(writer.change(adding("b")))
    try:
        assert await asyncio.to_thread(entered.wait, DEADLINE)
        now = 9.0
        assert not await list_stalls()
        now = 10.0
        assert await list_stalls() == [(healthy.node, True)]
        await cluster.check_stored()
        assert not commit.done()
    finally:
        released.set()
        await commit
        await writer.close()
    assert not await list_stalls()
