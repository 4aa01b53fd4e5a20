"""Startup time of the tools that agents call in each action, compared with Pacemaker's.

The figures are medians of alternating runs. The lab's own startup time, measured with `true`, is subtracted from
Pacemaker's.
"""

from __future__ import annotations

import asyncio
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from hashell.ra.bundled_agents import TOOLS
from hashell.ra.environment import tools_socket
from hashell.settings import NodeSettings
from hashell.stack.lrmd.tool_activation import serve_tools
from tests.lab.harness.peerlab import PEERLAB, missing

_TOOL, _WORDS = "attrd_updater", ("--help",)
_RUNS = 20
_SERVED, _UNSERVED, _PEER, _OVERHEAD = "hashell", "hashell, no tool server", "Pacemaker", "overhead"


def main(_runs: int = 5) -> int:
    """Print the table and return 0."""
    with tempfile.TemporaryDirectory() as folder:
        seconds = asyncio.run(_measure(NodeSettings(run_dir=Path(folder))))
    print(f"{f'{_TOOL} --help, median of {_RUNS}':<36}{'ms':>7}{'ratio':>7}")
    for name, value in seconds.items():
        ratio = f"{value / seconds[_PEER]:7.1f}" if _PEER in seconds else ""
        print(f"{name:<36}{value * 1000:7.0f}{ratio}")
    return 0


async def _measure(settings: NodeSettings) -> dict[str, float]:
    serving = asyncio.create_task(serve_tools(settings))
    commands = dict.fromkeys((_SERVED, _UNSERVED), (str(TOOLS / _TOOL), *_WORDS))
    if not missing():
        commands |= {_PEER: (str(PEERLAB), "tool", _TOOL, *_WORDS), _OVERHEAD: (str(PEERLAB), "tool", "true")}
    times: dict[str, list[float]] = {name: [] for name in commands}
    for _ in range(_RUNS):
        for name, command in commands.items():
            served = {"HASHELL_TOOLS": str(tools_socket(settings))} if name == _SERVED else {}
            times[name].append(await _seconds(command, served))
    serving.cancel()
    await asyncio.gather(serving, return_exceptions=True)
    found = {name: statistics.median(values) for name, values in times.items()}
    if _OVERHEAD in found:
        found[_PEER] -= found.pop(_OVERHEAD)
    return found


async def _seconds(command: tuple[str, ...], served: dict[str, str]) -> float:
    environment = {**os.environ, "HASHELL_PYTHON": sys.executable, **served}
    began = time.perf_counter()
    quiet = asyncio.subprocess.DEVNULL
    process = await asyncio.create_subprocess_exec(*command, env=environment, stdout=quiet, stderr=quiet)
    if await process.wait():
        raise RuntimeError(f"{' '.join(command)} failed")
    return time.perf_counter() - began
