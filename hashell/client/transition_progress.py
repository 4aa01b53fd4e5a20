"""Waiting for the cluster to finish a transition, for both the shell and the monitor."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.client.pending_resource_operations import describe_pending_operations

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster_backend_interface import Cluster

DEFAULT_SECONDS = 300.0
POLL_SECONDS = 0.5


async def follow_transition(
    cluster: Cluster,
    seconds: float = DEFAULT_SECONDS,
    *,
    on_state: Callable[[str], None] | None = None,
    on_operations: Callable[[str], None] | None = None,
    until: Callable[[_Element], bool] | None = None,
) -> bool:
    """Wait until the DC is idle or `until(cib)` is true. Return False on timeout.

    Two callbacks report progress. `on_state` receives the DC's state while it is busy. `on_operations` receives a
    description of the pending operations, or "" if there are none. If `on_operations` or `until` is given, the CIB is
    polled, and a lost connection raises HashellError.
    """
    idle = asyncio.ensure_future(cluster.wait_idle(seconds, on_state))
    try:
        pause = POLL_SECONDS
        while (on_operations or until) and not idle.done():
            await asyncio.wait({idle}, timeout=pause)
            if idle.done() and until is None:
                break
            cib = await cluster.cib()
            if on_operations:
                on_operations(describe_pending_operations(cib))
            began = time.process_time()
            if until is not None and await asyncio.to_thread(until, cib):
                return True
            pause = max(POLL_SECONDS, 2 * (time.process_time() - began))  # a large CIB must not occupy a whole core
        return await idle
    finally:
        idle.cancel()
        await asyncio.gather(idle, return_exceptions=True)
