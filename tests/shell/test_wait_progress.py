"""Long waits show their cause on a terminal only, and an interrupted restart reports the node's state."""

from __future__ import annotations

import asyncio
import io
import queue
from collections.abc import Iterator
from contextlib import closing
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from lxml import etree

from hashell.client.diagnostics import Progress
from hashell.client.sources import LiveSource
from hashell.operations.actions import Action
from hashell.settings import NodeSettings
from hashell.shell import wait_progress
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster import lifecycle
from hashell.shell.output import Output
from hashell.shell.session import Options, Session
from tests.operations.cibs import build_cib
from tests.stack.pengine import cibs

SOURCE = LiveSource(NodeSettings())
GROUP = cibs.group("g", cibs.primitive("first"), cibs.primitive("last"))
STOPPING = etree.fromstring(cibs.cib(GROUP, states=cibs.state(1, cibs.under_way("last", "stop")) + cibs.state(2)))
BLOCKED = Action("unmanage", "last").predict(build_cib(GROUP, "", "first", "last"))


@pytest.fixture
def session(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    monkeypatch.setattr(wait_progress, "_POLL_SECONDS", 0.001)
    with closing(Session(Options(yes=True), Output("plain", stdout=io.StringIO(), stderr=io.StringIO()))) as opened:
        yield opened


@pytest.mark.parametrize("is_terminal", [True, False])
def test_a_stalled_ring_is_reported_only_on_a_terminal(
    session: Any, monkeypatch: pytest.MonkeyPatch, is_terminal: bool
) -> None:
    monkeypatch.setattr("hashell.client.connection._DELAYED_SECONDS", 0)
    monkeypatch.setattr(wait_progress, "is_ring_stalled", AsyncMock(return_value=True))
    session.output.stderr.isatty = lambda: is_terminal
    session.connection.opened = SimpleNamespace(source=SOURCE, change_count=0, unrecorded="", live=False)

    async def wait() -> None:
        for _ in range(10):
            await asyncio.sleep(0)

    session.run(wait())
    assert ("membership" in session.output.stderr.getvalue()) is is_terminal
    session.tell(Progress(message="waiting"))
    assert bool(session.output.stderr.getvalue()) is is_terminal and not session.output.stdout.getvalue()


@pytest.mark.parametrize(
    ("cib", "is_stalled", "cause"),
    [(STOPPING, False, "stop of last on n1"), (BLOCKED, False, "resource manage last"), (STOPPING, True, "membership")],
    ids=["slow stop", "blocked stop", "stalled ring"],
)
def test_a_shutdown_names_what_it_waits_for(
    monkeypatch: pytest.MonkeyPatch, cib: etree._Element, is_stalled: bool, cause: str
) -> None:
    monkeypatch.setattr(wait_progress, "_POLL_SECONDS", 0.001)
    monkeypatch.setattr(wait_progress, "fetch_cib", AsyncMock(return_value=cib))
    monkeypatch.setattr(wait_progress, "is_ring_stalled", AsyncMock(return_value=is_stalled))
    reports: queue.Queue[Progress] = queue.Queue()
    with wait_progress.report_shutdown(reports.put, [SOURCE], ["n1"]):
        assert cause in reports.get(timeout=30).text()
    assert reports.empty()


@pytest.mark.parametrize(
    ("names", "pid", "remedy"),
    [([], 5, "`cluster restart`"), ([], 0, "`cluster start`"), ([], 6, "`cluster status`"), (["n2"], 5, "restart n2`")],
    ids=["stopping", "stopped", "starting", "another node"],
)
def test_an_interrupted_restart_names_the_command_that_fits_the_state(
    session: Any, monkeypatch: pytest.MonkeyPatch, names: list[str], pid: int, remedy: str
) -> None:
    for name in ("_find_running_embedded", "_check_restart", "_confirm_stop"):
        monkeypatch.setattr(lifecycle, name, Mock(return_value=None))
    monkeypatch.setattr(lifecycle, "_is_node", lambda: True)
    monkeypatch.setattr(lifecycle, "running_pid", Mock(side_effect=[5, pid]))
    monkeypatch.setattr(lifecycle, "_control_hosts", Mock(side_effect=KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt):
        lifecycle.restart(session, Arguments(names))
    assert remedy in session.output.stderr.getvalue()
