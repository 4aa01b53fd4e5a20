"""SIGSTOP to daemons while a web site is served: hung daemons are replaced, and a failed service is recovered."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.stack.supervisor.state_machine import DAEMONS, MEMBERSHIP
from hashell.status.dashboard.problem_detection import problems_of
from tests.stack.embedded.website import Stage, Watch, is_served, stage
from tests.support.patience import until

__all__ = ["stage"]


@pytest.fixture(scope="module", autouse=True)
def _without_fencing(stage: Stage) -> None:
    """Disable fencing, because a busy host may replace a controller too slowly to avoid it."""
    environment = dict(os.environ, HASHELL_EMBEDDED_DIR=str(stage.nodes.base))
    words = ["--force", "configure", "property", "stonith-enabled=false"]
    subprocess.run([sys.executable, "-m", "hashell.cli", *words], env=environment, check=True)


async def freeze(pids: Callable[[str], list[int]], *daemons: str) -> None:
    """Send SIGSTOP to these daemons and wait for their replacements. `pids(daemon)` returns a daemon's process ids."""
    frozen = {daemon: pids(daemon) for daemon in daemons}
    assert all(len(found) == 1 for found in frozen.values())
    for (pid,) in frozen.values():
        os.kill(pid, signal.SIGSTOP)

    async def replaced() -> bool:
        return all((now := pids(daemon)) and now != before for daemon, before in frozen.items())

    await until(replaced, f"{', '.join(daemons)} replaced", interval=0.2)


@pytest.mark.timeout(600)
async def test_a_service_that_dies_under_a_frozen_executor_is_served_again(stage: Stage) -> None:
    node = await stage.active()
    watch = Watch(stage.url)
    (executor,) = stage.pids(node, "lrmd")
    os.kill(executor, signal.SIGSTOP)
    for pid in stage.web_server(node):
        os.kill(pid, signal.SIGKILL)
    assert not await asyncio.to_thread(is_served, watch.url)

    async def told() -> bool:
        board = await stage.board()
        return board is not None and any("lrmd is not responding on" in problem.what for problem in problems_of(board))

    await until(told, "a problem on the board", interval=0.2)
    await until(lambda: asyncio.to_thread(is_served, watch.url), "the page served again", interval=0.2)
    await watch.stop()
    await until(stage.settled, "a settled cluster", interval=0.2)
    assert executor not in stage.pids(node, "lrmd")

    async def over() -> bool:
        return not await told()

    await until(over, "no such problem any more", interval=0.2)


@pytest.mark.timeout(600)
async def test_every_daemon_that_hangs_is_replaced(stage: Stage) -> None:
    """This uses the idle node, and omits the membership daemon, whose hang would remove the node from the ring."""
    active = await stage.active()
    (idle,) = (name for name in stage.nodes.names if name != active)
    daemons = [spec.name for spec in DAEMONS if spec.name != MEMBERSHIP]
    await freeze(lambda daemon: stage.pids(idle, daemon), *daemons)
    await until(stage.settled, "a settled cluster", interval=0.2)
    assert await stage.active() == active


@pytest.mark.timeout(600)
async def test_hung_membership_daemon_is_replaced(tmp_path: Path) -> None:
    """The cluster has one node, so no peer can detect the hang."""
    alone = Stage(tmp_path / "cluster", 0, count=1)
    (node,) = alone.nodes.names
    await alone.nodes.start()
    try:
        await freeze(lambda daemon: alone.pids(node, daemon), MEMBERSHIP)
    finally:
        await alone.nodes.kill_node(node)
