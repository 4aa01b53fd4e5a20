"""The boot id that a starting hashelld chooses."""

from __future__ import annotations

import pytest

from hashell.settings import NodeSettings
from hashell.stack.boot_id import choose_boot_id
from hashell.stack.watchdog import sbd


@pytest.mark.parametrize(("node", "is_kept"), [("ordinary", True), ("embedded", False), ("sbd with a disk", False)])
def test_restart_keeps_the_id_only_if_it_cannot_undo_a_fencing(monkeypatch, node: str, is_kept: bool) -> None:
    monkeypatch.setattr(sbd, "read_state", lambda: sbd.SbdState(has_disk=node == "sbd with a disk"))
    settings = NodeSettings(embedded=node == "embedded")
    first, second = choose_boot_id(settings), choose_boot_id(settings)
    assert first and (first == second) is is_kept
