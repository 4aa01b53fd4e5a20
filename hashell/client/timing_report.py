"""Reads the local node's membership, sbd and booth timeouts, and checks a CIB against them."""

from __future__ import annotations

import asyncio
import re
import subprocess
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass, field
from hashell.model.timing.checks import NodeTiming, SbdDisk, TimingSettings, UnsafeTiming, find_hazards
from hashell.model.timing.formulas import CMAP_KEYS, TWO_NODE_KEY, RingTiming, is_two_node
from hashell.model.timing.token_checks import TokenMismatch, check_dlm, check_watchdog
from hashell.model.values.durations import milliseconds
from hashell.settings import NodeSettings
from hashell.stack.watchdog import sbd
from hashell.stack.watchdog.sbd_config import split_devices
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError
from hashell.system.limited_reads import read_text

BOOTH = Path("/etc/booth")
_ADAPTIVE = "totem.hashell_token"
_TIMEOUT = 10.0


@dataclass(frozen=True)
class TimingReport:
    """The result of a timeout safety check: the unsafe settings, and the sources that could not be read.

    The timeouts are known to be safe only if both lists are empty.
    """

    hazards: list[UnsafeTiming]
    unreadable: list[str]  #: the sources of timeouts that could not be read
    mismatches: list[TokenMismatch] = field(default_factory=list)  #: safe, but a brief stall resets a node


async def check_timing(node: NodeSettings, settings: TimingSettings) -> TimingReport:
    """Check the timeouts configured in the CIB against a running node's membership, sbd and booth timeouts."""
    timing, unreadable = await read_timing(node, settings)
    mismatches = [] if node.embedded else check_watchdog(settings, timing)
    return TimingReport(find_hazards(settings, timing), unreadable, mismatches)


async def read_timing(node: NodeSettings, settings: TimingSettings) -> tuple[NodeTiming, list[str]]:
    """Return the timeouts of a running node on which `settings` depend, and the sources that could not be read."""
    unreadable: list[str] = []
    values = await _read_cmap(node, unreadable)
    ring = RingTiming.from_cmap(values)
    two_node = is_two_node(values)
    if node.embedded:
        return NodeTiming(ring, two_node), unreadable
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
    return NodeTiming(ring, two_node, watchdog, disks, tickets), unreadable


async def read_node_timing(node: NodeSettings) -> NodeTiming:
    """Return a running node's membership timeouts and the timeout of its sbd. Raises HashellError."""
    values = await _read_cmap(node, [])
    ring = RingTiming.from_cmap(values)
    if not ring.token:
        raise failed("cannot read the token timeout", "run this as root on a cluster node", reason="cannot-read")
    has_sbd = not node.embedded and sbd.process()
    return NodeTiming(ring, is_two_node(values), sbd.read_state().resets_in / 1000 if has_sbd else None)


async def check_dlm_token(node: NodeSettings) -> list[TokenMismatch]:
    """Check a running node's token timeout against the needs of DLM. The result is empty if it cannot be read."""
    values = {} if node.embedded else await _read_cmap(node, [])
    token_ms = round(1000 * RingTiming.from_cmap(values).token)
    return check_dlm(token_ms, is_adaptive=values.get(_ADAPTIVE) == "auto") if token_ms else []


async def _read_cmap(node: NodeSettings, unreadable: list[str]) -> dict[str, object]:
    cmap = CmapClient(node)
    try:
        async with asyncio.timeout(_TIMEOUT):
            await cmap.connect()
            return {key: await cmap.get(key) for key in (*CMAP_KEYS, TWO_NODE_KEY, _ADAPTIVE)}
    except (IpcError, CorosyncError, TimeoutError):
        unreadable.append("the token timeout")
        return {}
    finally:
        await cmap.close()


async def _read_disk(path: str, unreadable: list[str]) -> SbdDisk | None:
    header = await asyncio.to_thread(_read_output, sbd.PROGRAM, "-d", path, "dump")
    timeouts = dict(re.findall(r"^Timeout \((\w+)\) *: *(\d+)$", header, re.M))
    if not timeouts.keys() >= {"watchdog", "msgwait"}:
        unreadable.append(f"the sbd header of {path}")
        return None
    return SbdDisk(path, int(timeouts["watchdog"]), int(timeouts["msgwait"]))


def _read_output(*command: str | Path) -> str:
    """Return the output of a command, or "" if it fails or hangs."""
    try:
        child = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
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
            found |= parse_acquire_after(read_text(path))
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
