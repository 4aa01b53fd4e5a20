"""What other nodes know when the one that was asked is gone: mostly because it was fenced, as somebody wished."""

from __future__ import annotations

import asyncio
import contextlib
import os
import time

from hashell.client.diagnostics import failed
from hashell.client.fencing import FencingEvent
from hashell.client.source import LiveSource, embedded_nodes, is_running
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.stonithd.client import FencerClient

#: How often the others are asked, how long one may take to answer, and for how long nobody may know of it, in seconds.
_PAUSE, _PATIENCE, _UNHEARD = 0.5, 5.0, 10.0


def neighbours(settings: NodeSettings) -> list[LiveSource]:
    """The other nodes of an embedded node's cluster that run. Those of a machine's cluster are other machines."""
    return [LiveSource(node) for node in _others(settings) if is_running(node)]


def _others(settings: NodeSettings) -> list[NodeSettings]:
    nodes = embedded_nodes(settings.state_dir.parent.parent) if settings.embedded else []
    return [node for node in nodes if node.name != settings.name]


async def end_of_fencing(settings: NodeSettings, node: str, client: str, since: float) -> FencingEvent:
    """How the fencing of `node` ended that `client` has asked for since then (epoch seconds).

    Raises HashellError when nobody knows of it.
    """
    ours = f"{client}.{os.getpid()}"
    given_up = time.monotonic() + _UNHEARD
    while _others(settings) and time.monotonic() < given_up:
        for other in neighbours(settings):
            for event in await _events(other.settings, node):
                if event.client == ours and event.state == "pending":
                    given_up = time.monotonic() + _UNHEARD
                elif event.client == ours and event.when >= int(since):
                    return event
        await asyncio.sleep(_PAUSE)
    raise failed(
        f"nobody here knows how the fencing of {node} ended: the fencer that was asked for it is gone",
        "check on another node before fencing it again: hashell status",
        reason="fencing-result-unknown",
    )


async def _events(settings: NodeSettings, node: str) -> list[FencingEvent]:
    """What a node's fencer remembers, nothing if it does not answer."""
    fencer = FencerClient(settings, name="hashell")
    with contextlib.suppress(IpcError, TimeoutError, OSError):
        try:
            await fencer.connect(patience=_PATIENCE)
            async with asyncio.timeout(_PATIENCE):
                return [FencingEvent.of(record) for record in await fencer.history(node)]
        finally:
            await fencer.close()
    return []
