"""What `why` reports beside its explanation: a cluster without a DC, and a node that cannot store the CIB."""

from __future__ import annotations

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client.storage_errors import NodeCannotStore
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.operations import explanations
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.membership.absent_nodes import Absence, Membership
from tests.status.clusters import cluster


@pytest.mark.parametrize("waits_for_all", [True, False])
def test_fencing_is_not_predicted_while_wait_for_all_withholds_quorum(
    monkeypatch: pytest.MonkeyPatch, waits_for_all: bool
) -> None:
    root = cluster()
    root.find("status").clear()
    membership = Membership((Absence("node2"),), waits_for_all)
    monkeypatch.setattr(explanations, "read_membership", AsyncMock(return_value=membership))
    with pytest.raises(HashellError) as raised:
        explanations.explain_state(Mock(is_file=False, run=asyncio.run, cib=lambda: Cib(root)), ["db"])
    (error,) = raised.value.diagnostics
    assert error.stable_reason() == "cluster-starting"
    assert ("wait_for_all blocks all resources until node2 has joined" in error.text()) == waits_for_all
    assert ("fence" in error.text()) != waits_for_all


@pytest.mark.parametrize(("node", "expected"), [("node1", []), ("node2", [NodeCannotStore])])
def test_why_warns_of_the_node_that_cannot_store_the_cib(
    monkeypatch: pytest.MonkeyPatch, node: str, expected: list[type]
) -> None:
    monkeypatch.setattr(explanations, "_warn_of_absences", Mock(return_value=set()))
    board = Mock(fencing=(), storage=[StorageReport(node="node1"), StorageReport(node="node2", error="No space left")])
    told: list[object] = []
    context = Mock(is_file=False, cib=lambda: Cib(cluster()), board=lambda: board, board_with_membership=lambda: board)
    context.tell = lambda *diagnostics: told.extend(diagnostics)
    monkeypatch.setattr(explanations, "_warn_of_timeouts", Mock())
    explanations.explain_state(context, [node])
    assert list(map(type, told)) == expected
