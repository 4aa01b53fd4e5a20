"""What the monitor's details add to the information from the cluster."""

from __future__ import annotations

from copy import deepcopy

import pytest

from hashell.client.undo.change import change_between
from hashell.status.dashboard.board_builder import build_board
from hashell.tui.table_rows.details import failed_since_change
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import with_meta

FAILED = 1_700_000_020  #: when the database did


@pytest.mark.parametrize(
    ("changed", "when", "wanted"), [("db", FAILED - 5, True), ("db", FAILED + 5, False), ("web", FAILED - 5, False)]
)
def test_change_is_blamed_if_its_resource_failed_afterwards(changed: str, when: int, wanted: bool) -> None:
    old = cluster(db_failed=True)
    change = change_between(old, with_meta(deepcopy(old), changed, "priority", "5"), "1", when, "resource meta")
    assert failed_since_change(change, "db", build_board(old, now=FAILED + 60)) is wanted
