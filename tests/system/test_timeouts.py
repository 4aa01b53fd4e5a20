"""Timeouts that leave out pauses of the host."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.ra.subprocess_runner import RunningProcess
from hashell.system.timeouts import running_timeout

Pause = Callable[[float], None]


@pytest.fixture
async def pause(monkeypatch: pytest.MonkeyPatch) -> Pause:
    """Provide a function that advances the event loop's clock, as a pause of the host does."""
    loop = asyncio.get_running_loop()

    def advance(seconds: float) -> None:
        clock = loop.time
        monkeypatch.setattr(loop, "time", lambda: clock() + seconds)

    return advance


@pytest.mark.parametrize("seconds", [20.0, None])
async def test_work_may_finish_after_a_pause_beyond_the_timeout(pause: Pause, seconds: float | None) -> None:
    loop = asyncio.get_running_loop()
    began = loop.time()
    async with running_timeout(seconds):
        pause(29)
        await asyncio.sleep(0.05)
    assert loop.time() - began > 29


@pytest.mark.parametrize(("seconds", "paused"), [(0, 0), (0.05, 0), (0.05, 29), (20, 81)])
async def test_hung_work_times_out(pause: Pause, seconds: float, paused: float) -> None:
    with pytest.raises(TimeoutError):
        async with running_timeout(seconds):
            pause(paused)
            await asyncio.Event().wait()


async def test_agent_is_not_killed_for_a_pause(pause: Pause, tmp_path: Path) -> None:
    agent = RunningProcess.start(["/bin/sleep", "0.2"], env={}, cwd=tmp_path)
    asyncio.get_running_loop().call_soon(pause, 29)
    assert (await agent.wait(20)).returncode == 0
