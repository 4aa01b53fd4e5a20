"""The tab of the graph: what runs together and in which order, whoever says so."""

from __future__ import annotations

from hashell.tui.table_rows.constraint_rows import constraint_rows
from tests.grammar.constraint_text.constraints import configured


def test_a_group_is_there_beside_the_constraints() -> None:
    text = "primitive ip Dummy\nprimitive web Dummy\nprimitive db Dummy\ngroup site ip web\ncolocation c inf: site db"
    rows = [row.cells[0][0] for row in constraint_rows(configured(text).root)]
    assert rows == ["site", "├─ ip", "├─ web", "└─ site runs with db"]
