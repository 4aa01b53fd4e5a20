"""The history view on a report: incremental loading, filtering, explanations and comparison."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path
from typing import Any

import pytest

from hashell.history.replay import replay_in
from hashell.tui.history.loader import HistoryLoader
from hashell.tui.history.screen import HistoryScreen
from hashell.tui.screens.pages import Page
from tests.tui.pastfolder import past_folder
from tests.tui.screen import lines
from tests.tui.stage import Stage, press, until


def shown(app: object) -> str:
    return "\n".join(lines(app))  # type: ignore[arg-type]


async def test_history_loads_while_it_is_shown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    seen, read = asyncio.Event(), HistoryLoader.run

    async def slowly(historian: HistoryLoader, *asked: Any) -> None:
        await seen.wait()
        await read(historian, *asked)

    monkeypatch.setattr(HistoryLoader, "run", slowly)
    stage = Stage(replay=replay_in(past_folder(tmp_path, time.time())))
    async with stage.open() as (app, pilot):
        await press(pilot, "H")
        await until(pilot, lambda: "reading …" in shown(app))
        seen.set()
        await press(pilot, "down", "up")
        await until(pilot, lambda: "db FAILED on node2" in shown(app) and "stonith-enabled=true" in shown(app))
        await until(pilot, lambda: "Enter reads more" in shown(app))
        assert "node3 was lost" in shown(app) and "50 min" in shown(app)

        await press(pilot, "slash", *"fencing", "enter")
        await until(pilot, lambda: "FILTER: fencing" in shown(app))
        assert "was fenced by node2" in shown(app) and "FAILED" not in shown(app)
        await press(pilot, "down", "enter")
        await until(pilot, lambda: isinstance(app.screen, Page) and "reboot of node3 by node2" in shown(app))
        await press(pilot, "escape", "escape")
        await until(pilot, lambda: "FAILED" in shown(app))

        await press(pilot, "d")
        assert "◆" in shown(app)
        await press(pilot, "home", "d")
        await until(pilot, lambda: isinstance(app.screen, Page) and "node3: offline → online" in shown(app))
        await press(pilot, "escape", "escape")
        await until(pilot, lambda: not isinstance(app.screen, HistoryScreen))


async def test_older_history_is_loaded_on_request(tmp_path: Path) -> None:
    stage = Stage(replay=replay_in(past_folder(tmp_path, time.time())))
    async with stage.open() as (app, pilot):
        await press(pilot, "H")
        await until(pilot, lambda: "Enter reads more" in shown(app))
        assert "25 h" not in shown(app)
        await press(pilot, "end", "enter")
        await until(pilot, lambda: "db started on node2" in shown(app) and "25 h" in shown(app))
