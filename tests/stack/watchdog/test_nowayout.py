"""A watchdog that cannot be stopped is fed through option changes and after a graceful stop."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.watchdog import manager, sbd, self_fencing
from tests.stack.watchdog.nowayout import nowayout_driver
from tests.stack.watchdog.surroundings import Surroundings, around

__all__ = ["around"]


async def test_nowayout_watchdog_is_fed_through_option_changes_and_after_a_stop(
    tmp_path: Path, around: Surroundings, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HASHELL_WATCHDOG", str(tmp_path / "device"))
    monkeypatch.setattr(sbd, "PROGRAM", tmp_path / "none")
    monkeypatch.setattr(manager, "_OPTION_SECONDS", 0.05)
    settings = NodeSettings(run_dir=tmp_path)
    kept = manager.WatchdogManager(settings)
    with nowayout_driver(tmp_path / "device") as driver:
        async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
            tasks.create_task(kept.follow())
            tasks.create_task(kept.feed())
            for option, timeout in (("6s", 3), ("4s", 2), ("0", 120), ("4s", 2)):
                around.waiting = option
                while driver.timeout != timeout:
                    await asyncio.sleep(0.02)
                await driver.wait_for_feeder()
                assert self_fencing.own_file(settings).exists() is (option != "0")
            kept.stand_down()
        await kept.close()
        await driver.wait_for_feeder()
