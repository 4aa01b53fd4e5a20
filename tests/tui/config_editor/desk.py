"""A monitor over a CIB file of its own, for tests that draw in it."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from lxml import etree
from textual.pilot import Pilot
from textual.widgets import Static

from hashell.client.cluster_selection import FileSource
from hashell.model.text.xml_format import pretty
from hashell.tui.app import Monitor
from hashell.tui.config_editor.add_dialog import AddBox
from hashell.tui.config_editor.screen import Studio
from hashell.tui.config_editor.text_view import TextView
from hashell.tui.data_sources.monitored_clusters import target_for_source
from tests.status.clusters import cluster
from tests.tui.stage import press, until


def cib_file(folder: Path, cib: etree._Element | None = None) -> Path:
    path = folder / "cib.xml"
    path.write_text(pretty(cluster() if cib is None else cib))
    return path


@contextlib.asynccontextmanager
async def monitor(
    path: Path, size: tuple[int, int] = (100, 30), **options: bool
) -> AsyncIterator[tuple[Monitor, Pilot[int]]]:
    """The board of a file, once it is read."""
    app = Monitor([target_for_source(FileSource(path))], **options)
    async with app.run_test(size=size, notifications=True) as pilot:
        await until(pilot, lambda: not app.views[0].trouble and len(app.board_grid().rows) > 1)
        yield app, pilot


async def studio(app: Monitor, pilot: Pilot[int], key: str = "0") -> Studio:
    """The configuration view, opened by a key and read."""
    await press(pilot, key)
    await until(pilot, lambda: isinstance(app.screen, Studio) and bool(app.screen.desk.picture.entries))
    assert isinstance(app.screen, Studio)
    return app.screen


async def begin_text(app: Monitor, pilot: Pilot[int]) -> None:
    """An empty text for a new statement, by the box that asks what to add."""
    await press(pilot, "a")
    await until(pilot, lambda: isinstance(app.screen, AddBox))
    await press(pilot, *"as text", "enter")
    await until(pilot, lambda: isinstance(app.screen, Studio) and app.screen.editor is not None)


async def write(app: Monitor, pilot: Pilot[int], text: str) -> None:
    """A new statement, put into the draft at once: not every test has to press each key."""
    await begin_text(app, pilot)
    assert isinstance(app.screen, Studio) and isinstance(app.screen.editor, TextView)
    app.screen.editor.area.load_text(text)
    await press(pilot, "enter")


def said(screen: object, part: str) -> str:
    """What stands in one of the lines of a screen."""
    assert hasattr(screen, "query_one")
    return str(screen.query_one(f"#{part}", Static).render())


def shown(app: Monitor) -> str:
    """The whole screen as text."""
    return "\n".join(strip.text for strip in app.screen._compositor.render_strips())
