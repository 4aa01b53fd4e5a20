"""Fetches the daemons' state, once or continuously. It changes without a CIB notification."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import TYPE_CHECKING, Any

from hashell.client.dc_waits import read_waits
from hashell.client.sources import LiveSource, Source
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.faults import ATTRIBUTE, HANDLER_ATTRIBUTE, ActiveFault, parse_faults
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.replica_state import VERDICT_PREFIX, Replica, list_replicas
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import read_reports
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.hung_controller import AGAIN_SECONDS, ANSWER_SECONDS
from hashell.status.dc_waits import find_postponed_fencing
from hashell.status.membership.lease_view import lease_of
from hashell.status.membership.queries import RING_QUERY_TIMEOUT, read_members
from hashell.status.membership.status_collector import read_ring

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster import Cluster
    from hashell.client.fencing.history import FencingEvent
    from hashell.settings import NodeSettings

POLL_SECONDS = 3.0
# The polling interval for the DC's waits after a node loss. A fencing hold lasts only a few seconds.
HOLD_SECONDS = 0.3
# The longest time for which a slow daemon delays a watched status.
REFRESH_SECONDS = 1.0
_ATTRD_TIMEOUT = 2.0


def _list_queries(cluster: Cluster) -> dict[str, Callable[[], Awaitable[Any]]]:
    """Return the queries for a live cluster, by the field of `DaemonState` that each fills."""
    return {
        "fencing": lambda: _read_fencing(cluster),
        "ring": lambda: read_members(cluster.source),
        "lease": lambda: lease_of(cluster.source),
        "storage": cluster.storage_reports,
        "faults": lambda: read_faults(cluster.source),
        "unresponsive_controller": lambda: cluster.find_unresponsive_controller(ANSWER_SECONDS),
        "waits": lambda: read_waits(cluster.source),
    }


async def _read_fencing(cluster: Cluster) -> list[FencingEvent]:
    async with asyncio.timeout(RING_QUERY_TIMEOUT):
        return await cluster.fencing_history()


async def read_faults(source: Source) -> tuple[ActiveFault, ...]:
    """Return the active faults of all members, or () if the attribute manager does not answer.

    Nodes that run Pacemaker publish none, but relay those of the others.
    """
    if not isinstance(source, LiveSource):
        return ()
    client = AttrdClient(source.settings, "hashell")
    try:
        async with asyncio.timeout(_ATTRD_TIMEOUT):
            answers = [await client.query(name) or {} for name in (HANDLER_ATTRIBUTE, ATTRIBUTE)]
    except (Denied, IpcError, OSError):
        return ()
    finally:
        await client.close()
    values = [(node, answer[node] or "") for answer in answers for node in sorted(answer)]
    return tuple(fault for node, value in values for fault in parse_faults(node, value))


async def read_replicas(source: Source, cib: _Element) -> tuple[Replica, ...] | None:
    """Return the instances that have a report, () if the attribute manager does not answer, or None if no node asks."""
    names = {pair.get("name", "") for pair in cib.iterfind("status/node_state/transient_attributes/*/nvpair")}
    resources = sorted(name.removeprefix(VERDICT_PREFIX) for name in names if name.startswith(VERDICT_PREFIX))
    if not resources or not isinstance(source, LiveSource):
        return None
    client = AttrdClient(source.settings, "hashell")
    try:
        async with asyncio.timeout(_ATTRD_TIMEOUT):
            reports = {name: await read_reports(client, name) for name in resources}
    except (Denied, IpcError, OSError):
        return ()
    finally:
        await client.close()
    return tuple(replica for name in resources for replica in list_replicas(name, reports[name]))


def _store(state: DaemonState, name: str, value: Any) -> DaemonState:
    return state.with_ring(value) if name == "ring" else replace(state, **{name: value})


async def query_daemon_state(cluster: Cluster) -> tuple[DaemonState, _Element]:
    """Query the cluster daemons for status that is not in the CIB, then read the CIB, and return both.

    Daemons that do not answer in time are skipped. Raises HashellError.
    """
    if not cluster.live:
        return DaemonState(), await cluster.cib()
    state, queries = DaemonState(), _list_queries(cluster)

    async def ask(name: str) -> None:
        nonlocal state
        with contextlib.suppress(TimeoutError):
            value = await queries[name]()
            state = _store(state, name, value)

    await asyncio.gather(*(ask(name) for name in queries if name != "waits"))
    cib = await cluster.cib()
    if state.unresponsive_controller == "" and cib.find("status/node_state[@join='member']") is not None:
        # A DC may have been elected since the first query.
        state = replace(state, unresponsive_controller=await cluster.find_unresponsive_controller(AGAIN_SECONDS))
    if state.unresponsive_controller is None:
        await ask("waits")
    return replace(state, replicas=await read_replicas(cluster.source, cib)), cib


class DaemonWatch:
    """Polls the daemons, and calls back when their state changes. A hung daemon delays only its own part."""

    def __init__(self, cluster: Cluster, settings: NodeSettings, changed: Callable[[], None]) -> None:
        self._queries = _list_queries(cluster) | {"ring": lambda: read_ring(settings)}  # with links and statistics
        self._queries["replicas"] = lambda: read_replicas(cluster.source, self._cib)  # `read` stores that first
        self._changed = changed
        self._state = DaemonState()
        self._tasks: set[asyncio.Task[None]] = set()
        self._dc: str | None = None
        self._nodes: object = None

    async def read(self, cib: _Element) -> DaemonState:
        """Return the state that goes with a CIB. The first call starts the polling."""
        if cib.get("dc-uuid") != self._dc and self._state.unresponsive_controller == "":
            self._state = replace(self._state, unresponsive_controller=None)  # that was the previous DC
        self._dc = cib.get("dc-uuid")
        self._cib: _Element = cib
        states = cib.findall("status/node_state")
        before, self._nodes = self._nodes, [(is_member(each), each.get("expected"), len(each)) for each in states]
        if before == self._nodes:
            return self._state
        due = ["fencing", "ring", "lease"]  # otherwise a node's earlier fencing would be mistaken for this one
        if before is None:
            due = list(self._queries)
            for name in due:
                self.start(self._poll(name))
        if not all(map(is_member, states)):
            self.start(self._follow_hold())
        await asyncio.wait([self.start(self._ask(name)) for name in due], timeout=REFRESH_SECONDS)
        return self._state

    def start(self, work: Coroutine[None, None, None]) -> asyncio.Task[None]:
        """Run a coroutine until it ends or the watch is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        while self._tasks:  # a query that completes at this moment can swallow its cancellation
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks, timeout=HOLD_SECONDS)

    async def _poll(self, name: str) -> None:
        while True:
            await asyncio.sleep(POLL_SECONDS)
            await self._ask(name)

    async def _follow_hold(self) -> None:
        nodes, end = self._nodes, time.monotonic() + POLL_SECONDS
        while nodes == self._nodes and (time.monotonic() < end or find_postponed_fencing(self._state.waits)):
            await self._ask("waits")
            await asyncio.sleep(HOLD_SECONDS)

    async def _ask(self, name: str) -> None:
        asked, dc = int(time.time()), self._dc
        try:
            value = await self._queries[name]()
        except (HashellError, TimeoutError):  # the last answer stays; a lost connection is reported by its owner
            return
        before, state = self._state, _store(self._state, name, value)
        if state.unresponsive_controller != before.unresponsive_controller:
            if value == "" and dc != self._dc:
                return  # the timeout concerned the previous DC
            state = replace(state, unresponsive_since=asked)
        self._state = state
        if state.change_key() != before.change_key():
            self._changed()
