"""Reads the local node's membership, sbd and booth timeouts, and checks a CIB against them."""

from __future__ import annotations

import asyncio
import re
import subprocess
from pathlib import Path

from hashell.lightclass import dataclass
from hashell.model.node_loss_timeouts import CMAP_KEYS, RingTiming
from hashell.model.split_brain_timeout_checks import NodeTiming, SbdDisk, TimingSettings, UnsafeTiming, find_hazards
from hashell.model.values.durations import milliseconds
from hashell.settings import NodeSettings
from hashell.stack.watchdog import sbd
from hashell.stack.watchdog.sbd_config_file import split_devices
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError

BOOTH = Path("/etc/booth")
_TWO_NODE = "quorum.two_node"
_TIMEOUT = 10.0


@dataclass(frozen=True)
class TimingReport:
    """The result of a timeout safety check: the unsafe settings, and the sources that could not be read.

    The timeouts are known to be safe only if both lists are empty.
    """

    hazards: list[UnsafeTiming]
    unreadable: list[str]  #: the sources of timeouts that could not be read


async def check_timing(node: NodeSettings, settings: TimingSettings) -> TimingReport:
    """Check the timeouts configured in the CIB against a running node's membership, sbd and booth timeouts."""
    unreadable: list[str] = []
    values = await _read_cmap(node, unreadable)
    ring = RingTiming.from_cmap(values)
    two_node = values.get(_TWO_NODE) == 1 and not ring.quorum_device
    if node.embedded:
        return TimingReport(find_hazards(settings, NodeTiming(ring, two_node)), unreadable)
    disks = {}
    for device in settings.sbd_devices:
        paths = device.disks or split_devices([sbd.read_variables().get("SBD_DEVICE", "")])
        if not paths:
            unreadable.append(f"the sbd disks of {device.id}")
        disks[device.id] = tuple([disk for path in paths if (disk := await _read_disk(path, unreadable))])
    state = sbd.read_state() if sbd.process() else None
    if state and state.problem and settings.watchdog_option:
        unreadable.append(f"the reset time of sbd: {state.problem}")
    watchdog = state.resets_in / 1000 if state else None
    tickets = _read_booth(unreadable) if settings.tickets else {}
    return TimingReport(find_hazards(settings, NodeTiming(ring, two_node, watchdog, disks, tickets)), unreadable)


async def _read_cmap(node: NodeSettings, unreadable: list[str]) -> dict[str, object]:
    cmap = CmapClient(node)
    try:
        async with asyncio.timeout(_TIMEOUT):
            await cmap.connect()
            return {key: await cmap.get(key) for key in (*CMAP_KEYS, _TWO_NODE)}
    except (IpcError, CorosyncError, TimeoutError):
        unreadable.append("the token timeout")
        return {}
    finally:
        await cmap.close()


async def _read_disk(path: str, unreadable: list[str]) -> SbdDisk | None:
    timeouts = dict(re.findall(r"^Timeout \((\w+)\) *: *(\d+)$", await asyncio.to_thread(_dump_header, path), re.M))
    if not timeouts.keys() >= {"watchdog", "msgwait"}:
        unreadable.append(f"the sbd header of {path}")
        return None
    return SbdDisk(path, int(timeouts["watchdog"]), int(timeouts["msgwait"]))


def _dump_header(path: str) -> str:
    """Return the output of `sbd dump`, or "" if it fails or hangs."""
    try:
        child = subprocess.Popen([sbd.PROGRAM, "-d", path, "dump"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    except OSError:
        return ""
    try:
        return child.communicate(timeout=_TIMEOUT)[0].decode(errors="replace")
    except subprocess.TimeoutExpired:
        child.kill()  # without waiting: a process that is blocked on a dead disk does not exit
        return ""


def _read_booth(unreadable: list[str]) -> dict[str, float]:
    found: dict[str, float] = {}
    for path in sorted(BOOTH.glob("*.conf")):
        try:
            found |= parse_acquire_after(path.read_text(encoding="utf-8-sig", errors="replace"))
        except OSError:
            unreadable.append(str(path))
    return found


def parse_acquire_after(conf: str) -> dict[str, float]:
    """Return `acquire-after` in seconds for each ticket of a booth configuration that is not in manual mode."""
    tickets: dict[str, dict[str, str]] = {}
    current: dict[str, str] = {}
    for key, value in re.findall(r'^\s*([\w-]+)\s*=\s*"?([^"\s#]+)', conf, re.M):
        if key == "ticket":
            current = tickets[value] = dict(tickets.get("__defaults__", {}))
        else:
            current[key] = value
    return {
        name: (milliseconds(options.get("acquire-after", "0")) or 0) / 1000
        for name, options in tickets.items()
        if name != "__defaults__" and options.get("mode", "").lower() != "manual"
    }
