"""Snapshots of the configuration view, and its picture in the documentation."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from lxml import etree
from textual.pilot import Pilot

from hashell.client.sources import FileSource
from hashell.prediction.recorder import as_if_up
from hashell.prediction.simulator import Request, Simulation
from hashell.status.time_formats import host_now
from hashell.tui.app import Monitor
from hashell.tui.config_editor.screen import Studio
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.data_sources.feed import Feed
from tests.status.clusters import cluster
from tests.tui.config_editor.desk import cib_file, said, studio, write
from tests.tui.stage import drawn, until

_DOCS = Path(__file__).resolve().parents[3] / "docs"


def healthy() -> etree._Element:
    """Return an idle cluster in which all resources run."""
    cib = cluster()
    cib.remove(cib.find("status"))
    cib, _ = as_if_up(cib)
    for _ in range(3):
        simulation = Simulation(cib, Request(schedule=True, execute=True), host_now(), [].append)
        simulation.status()
        simulation.decide()
        simulation.execute()
        cib = simulation.cib
    return cib


async def draw(pilot: Pilot[int]) -> None:
    """Add an address to the draft and wait for its plan."""
    app = pilot.app
    assert isinstance(app, Monitor)
    await until(pilot, lambda: not app.views[0].trouble and len(app.board_grid().rows) > 1)
    screen = await studio(app, pilot)
    await write(app, pilot, "primitive vip IPaddr2 ip=192.0.2.9 op monitor interval=10s")
    await until(pilot, lambda: isinstance(app.screen, Studio) and "vip" in said(screen, "studio-title"))
    await until(pilot, lambda: "starts 1" in said(screen, "studio-plan") and "Manages" in said(screen, "studio-about"))
    await drawn(pilot)


@pytest.mark.parametrize("size", [(80, 24), (110, 30)])
def test_a_draft(snap_compare: Callable[..., bool], tmp_path: Path, size: tuple[int, int]) -> None:
    app = Monitor([target_for_source(FileSource(cib_file(tmp_path, healthy())))])
    assert snap_compare(app, terminal_size=size, run_before=draw)


def test_picture_in_the_docs_matches_the_snapshot() -> None:
    kept = Path(__file__).with_name("__snapshots__") / "test_pictures" / "test_a_draft[size1].svg"
    assert (_DOCS / "studio.svg").read_bytes() == kept.read_bytes()


@pytest.fixture(autouse=True)
def fresh(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Feed, "age", 0.0)
