"""What is said where this node's membership daemon takes no connection, and where the node already running."""

from __future__ import annotations

import errno
from typing import Any

import pytest

from hashell.cli import main
from hashell.deploy import node_start_and_stop
from hashell.model.exit_codes import ExitCode
from hashell.stack.wire.corosync.ipc_clients import CmapClient
from hashell.stack.wire.ipc.client import IpcError


@pytest.mark.parametrize(
    ("number", "words", "code"),
    [
        (errno.EACCES, "permission denied", ExitCode.INSUFFICIENT_PRIV),
        (errno.ECONNREFUSED, "no cluster is running on this node", ExitCode.DISCONNECT),
    ],
)
def test_a_ring_that_refuses_is_not_taken_for_one_that_does_not_run(
    number: int, words: str, code: ExitCode, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def refuse(*_arguments: Any) -> None:
        raise IpcError(number, "told by the system")

    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", "/nonexistent")
    monkeypatch.setattr(CmapClient, "connect", refuse)
    assert main(["corosync", "status"]) == code
    assert words in capsys.readouterr().err


def test_a_node_that_runs_is_started_without_a_fault(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", "/nonexistent")
    monkeypatch.setattr(node_start_and_stop, "running_pid", lambda _settings: 5)
    assert main(["cluster", "start"]) == 0
    assert "already" in capsys.readouterr().out
