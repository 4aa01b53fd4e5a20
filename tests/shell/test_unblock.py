"""The result of `cluster unblock` when resources fail to start."""

from __future__ import annotations

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster import quorum
from tests.operations.cibs import board_of
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import without

DEVICE = '<primitive id="power" class="stonith" type="fence_redfish"/>'


def build_session(monkeypatch: pytest.MonkeyPatch, device: str, *failed: str) -> Mock:
    """Return a session in which the resources `failed` fail to start once the cluster is unblocked."""
    root = without(cluster(), *failed)
    root.find("configuration/resources").append(etree.fromstring(device))
    (failure,) = board_of(cluster(db_failed=True)).failures
    failures = tuple(replace(failure, resource=name, operation="start") for name in failed)
    session = Mock(is_file=False, run=asyncio.run, cib=lambda: Cib(root))
    session.cluster().newest = AsyncMock(return_value=root)
    session.board.return_value = board_of(root)

    async def carry_out(*_arguments: object) -> None:
        session.board.return_value = replace(board_of(root), failures=failures)

    monkeypatch.setattr(quorum, "plan_unblock", AsyncMock(return_value=Mock(nodes=())))
    monkeypatch.setattr(quorum, "carry_out", carry_out)
    monkeypatch.setattr("hashell.operations.wait.follow_transition", AsyncMock(return_value=True))
    return session


@pytest.mark.parametrize("parent", ["{}", '<group id="powers">{}</group>', '<clone id="powers">{}</clone>'])
def test_a_failed_fence_device_is_a_warning(monkeypatch: pytest.MonkeyPatch, parent: str) -> None:
    session = build_session(monkeypatch, parent.format(DEVICE), "power")
    assert quorum.unblock(session, Arguments()) == ExitCode.OK
    assert "power" in session.tell.call_args.args[0].text()


def test_a_failed_service_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(HashellError) as raised:
        quorum.unblock(build_session(monkeypatch, DEVICE, "power", "db"), Arguments())
    assert [each.text().split()[0] for each in raised.value.diagnostics] == ["db"]


@pytest.mark.parametrize("missing", [(), ("node2",)])
def test_check_warns_of_newer_data_only_if_a_full_node_is_missing(monkeypatch, missing):
    session = build_session(monkeypatch, DEVICE)
    monkeypatch.setattr(quorum, "plan_unblock", AsyncMock(return_value=Mock(nodes=missing, abstention=None)))
    monkeypatch.setattr(quorum, "read_start_alone", AsyncMock(return_value=None))
    assert quorum.unblock(session, Mock(has={"--check"}.__contains__)) == ExitCode.ERROR
    assert ("newer data" in session.out.call_args.args[0]) == bool(missing)
