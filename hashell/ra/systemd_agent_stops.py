"""Lets an OCF agent stop a systemd unit while the system shuts down.

systemd then holds the stop job of every unit that is ordered before the cluster until the cluster has stopped. An
agent that runs `systemctl stop`, as nfsserver does, would wait for that job until its timeout, and get the node fenced.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from hashell.ra.dbus_client import BusError, BusLost, SystemBus
from hashell.ra.systemd import unit_name
from hashell.ra.systemd_shutdown_order import waits_only_for_cluster

_SERVICE = "org.freedesktop.systemd1"
_MANAGER = (_SERVICE, "/org/freedesktop/systemd1", f"{_SERVICE}.Manager")
_LOOK_SECONDS = 0.5


@asynccontextmanager
async def releasing_stops(group: int) -> AsyncIterator[None]:
    """For the duration of the block, let the deadlocked stop jobs of the agent with this process group run."""
    watcher = asyncio.create_task(_watch(group))
    try:
        yield
    finally:
        watcher.cancel()


async def _watch(group: int) -> None:
    bus = SystemBus()
    try:
        while True:
            await asyncio.sleep(_LOOK_SECONDS)
            await release_stops(bus, group)
    finally:
        await bus.close()


async def release_stops(bus: SystemBus, group: int) -> None:
    """Run the stop jobs that a process group waits for, if only the cluster's own stop holds them up."""
    for unit in _list_stopping_units(group):
        with suppress(BusError, BusLost):  # An unknown unit has no job. Otherwise the next look tries again.
            (path,) = await bus.call(*_MANAGER, "GetUnit", "s", unit)
            (job,) = await bus.call(
                _SERVICE, path, "org.freedesktop.DBus.Properties", "Get", "ss", f"{_SERVICE}.Unit", "Job"
            )
            number, job_path = job.value
            if number and await waits_only_for_cluster(bus, job_path):
                await bus.call(*_MANAGER, "StopUnit", "ss", unit, "ignore-dependencies")  # merged into the waiting job


def _list_stopping_units(group: int) -> list[str]:
    """Return the units for which a process group is running `systemctl stop`."""
    units = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            # The name comes first: reading the arguments of a process on hung storage can block.
            if os.getpgid(int(pid)) != group or Path(f"/proc/{pid}/comm").read_bytes() != b"systemctl\n":
                continue
            words = os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes()).split("\0")
            if "stop" in words:
                arguments = words[words.index("stop") + 1 :]
                units += [unit_name(word) for word in arguments if word and not word.startswith("-")]
    return units
