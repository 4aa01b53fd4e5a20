"""Validation of the fencing topology, which only the fencer uses (docs/protocols/scheduler-model.md 14.6)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scalars import scan_integer
from hashell.stack.pengine.diagnostics import config_error
from hashell.stack.pengine.unpack.cib_sections import find_unique_element, iter_children_with_id

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet

_MAX_INDEX = 9


def check_fencing_levels(ws: WorkingSet) -> None:
    """Report fencing levels whose index is missing or out of range."""
    for id, level in iter_children_with_id(ws, find_unique_element(ws.cib, "fencing-topology"), "fencing-level"):
        index, _ = scan_integer(level.get("index"))
        if index is None or not 1 <= index <= _MAX_INDEX:
            config_error(
                ws, "fencing-level", level, id=id, value=f"the level's index must be a number from 1 to {_MAX_INDEX}"
            )
