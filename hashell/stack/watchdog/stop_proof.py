"""The local files and requests with which a node proves that its peers will not count it as reset after its stop."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from hashell.model.operation.possibly_active import list_possibly_active
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, CpgClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.stonithd.client import FencerClient
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_text
from hashell.system.timeouts import running_timeout

REMEDY = "start the nodes that are down, or end the maintenance so that the cluster can stop the resources"
_CLIENT = "hashelld"
_FAILURES = (IpcError, CibError, CorosyncError, CodecError, TimeoutError)
_ANSWER_SECONDS = 10.0
_LAST_ANSWER_SECONDS = 60.0  # longer, because the host is reset without that answer
_RETRY_SECONDS = 0.1


class Informed(NamedTuple):
    """The nodes that have stored this node's withdrawal. `is_proved` means that every quorate partition has one."""

    nodes: tuple[str, ...] = ()
    is_proved: bool = False


def _find_record(settings: NodeSettings) -> Path:
    return settings.run_dir / "informed-nodes"


def read_informed(settings: NodeSettings) -> Informed:
    """Return what the fencer has saved since the host booted."""
    try:
        nodes, is_proved = json.loads(_find_record(settings).read_text())
        return Informed(tuple(nodes), is_proved is True)
    except (OSError, ValueError, TypeError):
        return Informed()


def save_informed(settings: NodeSettings, nodes: Sequence[str], *, is_proved: bool) -> None:
    """Save the informed nodes at once. If that fails, remove the record, which may claim too much."""
    try:
        write_atomically(_find_record(settings), json.dumps([nodes, is_proved]), durable=False)
    except OSError:
        _find_record(settings).unlink(missing_ok=True)


def read_votes(settings: NodeSettings) -> dict[str, int]:
    """Return the votes in corosync.conf by node id, or none if it is unreadable. All other votes have the id 0."""
    try:
        conf = CorosyncText(read_text(settings.corosync_conf))
    except OSError:
        return {}
    counted = conf.count_votes()
    votes = {number: counted.of[index] for index, node in enumerate(conf.nodes()) if (number := node.get("nodeid"))}
    return {**votes, "0": counted.expected - sum(votes.values())}


def find_waiver(settings: NodeSettings) -> Path:
    """Return the file that a rolling upgrade or migration creates before it stops this node. A start removes it."""
    return settings.run_dir / "rolling-stop"


async def is_host_stopping() -> bool:
    """Return whether systemd is shutting the host down."""
    with contextlib.suppress(OSError):
        systemctl = await asyncio.create_subprocess_exec(
            "systemctl", "is-system-running", stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.DEVNULL
        )
        state, _ = await systemctl.communicate()
        return state.strip() == b"stopping"
    return False


async def find_obstacle(settings: NodeSettings, *, is_complete: bool) -> str | None:
    """Return why this node must not begin its stop or, with `is_complete`, must not disarm its watchdog.

    The result is '' if nothing prevents that, and None if the fencer does not answer.
    """
    with contextlib.suppress(TimeoutError):
        async with running_timeout(_LAST_ANSWER_SECONDS if is_complete else _ANSWER_SECONDS):
            while True:
                with contextlib.suppress(*_FAILURES):
                    if await _is_idle(settings):
                        return ""
                with contextlib.suppress(*_FAILURES):
                    async with contextlib.AsyncExitStack() as stack:
                        fencer = FencerClient(settings, name=_CLIENT)
                        stack.push_async_callback(fencer.close)
                        await fencer.connect()
                        return await fencer.find_stop_obstacle(is_complete=is_complete)
                await asyncio.sleep(_RETRY_SECONDS)
    return None


async def _is_idle(settings: NodeSettings) -> bool:
    """Return whether the CIB shows no active resource on this node, whose stop then needs no working fencer."""
    groups = CpgClient(settings, on_deliver=lambda *_: None, on_confchg=lambda _: None)
    cib = CibClient(settings, _CLIENT, rw=False)
    try:
        await groups.connect()
        node_id = await groups.local_nodeid()
        await cib.connect()
        status = await cib.query("status")
    finally:
        await groups.close()
        await cib.close()
    return not any(map(list_possibly_active, status.iterfind(f"node_state[@id='{node_id}']")))
