"""`hashell monitor --stream`: writes each cluster change to stdout as a frame, for a remote monitor."""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys

from hashell.client.sources import Source
from hashell.overview.live.frames import KEEPALIVE_FRAME, cib_frame, state_frame
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.data_sources.feed import COALESCE_SECONDS, PULSE_SECONDS, SnapshotSource, run_until_first_done


def stream(source: Source) -> int:
    """Stream the cluster status to stdout, and return the exit code.

    Return 0 when stdout is closed. If the cluster connection is lost, print the reason and return 1.
    """
    try:
        reason = asyncio.run(_stream(source))
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # avoids another error when flushing at exit
        return 0
    print(f"error: {reason or 'the connection to the cluster was lost'}", file=sys.stderr)
    return 1


async def _stream(source: Source) -> str:
    shots = await target_for_source(source).connect()
    try:
        return await run_until_first_done(shots.wait_lost(), _write_snapshots(shots), _write_heartbeats(shots))
    finally:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(1):
                await shots.close()


async def _write_snapshots(shots: SnapshotSource) -> str:
    changed = asyncio.Event()
    shots.on_change(changed.set)
    changed.set()
    while True:
        await changed.wait()
        changed.clear()
        shot = await shots.snapshot()
        assert shot.cib is not None
        _write(state_frame(shot) + cib_frame(shot.cib))  # a reader shows the CIB as soon as it arrives
        await asyncio.sleep(COALESCE_SECONDS)


async def _write_heartbeats(shots: SnapshotSource) -> str:
    """Write periodic keepalives to the output of `monitor --stream` for as long as the cluster responds."""
    while True:
        await shots.alive()
        _write(KEEPALIVE_FRAME)
        await asyncio.sleep(PULSE_SECONDS)


def _write(frame: bytes) -> None:
    sys.stdout.buffer.write(frame)
    sys.stdout.buffer.flush()
