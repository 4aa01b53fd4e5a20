"""The columns of a table are as wide as their current cells."""

from __future__ import annotations

from textual.app import App

from hashell.tui.widgets.grid import Grid, Row


def make_row(*texts):
    return Row(texts[0], tuple((text, "") for text in texts))


async def test_columns_grow_and_shrink_with_their_cells():
    grid = Grid("grid", ("id", "a", "b"))
    kept, short = make_row("web", "on", "x"), make_row("ip")
    async with App().run_test() as pilot:
        await pilot.app.mount(grid)
        for rows, line in (
            ([kept, short], " web  on  x"),
            ([kept, short, make_row("database", "停止中", "y")], " web       on      x"),
            ([kept, short], " web  on  x"),
        ):
            grid.show(rows)
            await pilot.pause()
            assert grid.render_line(1).text.rstrip() == line
