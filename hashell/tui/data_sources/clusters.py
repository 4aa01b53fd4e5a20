"""The targets that can be monitored: a local or remote cluster, a CIB file, or saved scheduler inputs."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
import time
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.client.cluster import Cluster
from hashell.client.dc_waits import read_waits
from hashell.client.diagnostics import Refused
from hashell.client.factory import open_cluster
from hashell.client.faults import read_faults
from hashell.client.fencing.history import FencingEvent
from hashell.client.host import local_hostname, read_local_conf
from hashell.client.sources import FileSource, LiveSource, Source, embedded_nodes, find_source, is_crm_file
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.model.faults import ActiveFault
from hashell.model.wait_reasons import Wait
from hashell.operations.fencing import FencingReasons
from hashell.settings import NodeSettings, embedded_dir
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.config_warnings import with_warnings
from hashell.status.dashboard.offline_status import mark_config_only
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of
from hashell.status.dc_waits import find_postponed_fencing
from hashell.status.diagnosis import with_diagnoses
from hashell.status.failure_rate import FailureRateTracker
from hashell.status.history.replay import Replay, replay_in, replay_of
from hashell.status.live.controller_watch import ControllerWatch
from hashell.status.live.snapshot_reader import Reader
from hashell.status.membership.lease_view import LeaseView, lease_of
from hashell.status.membership.ring_status import RingView
from hashell.status.membership.status_collector import read_ring
from hashell.tui.cluster_changes.executor import ChangeExecutor, ClusterChangeExecutor
from hashell.tui.data_sources.feed import SnapshotSource
from hashell.tui.data_sources.health_watch import HealthWatch
from hashell.tui.data_sources.ssh import PREFIX, connect_by_ssh

if TYPE_CHECKING:
    from lxml import etree

# Minimum interval between fencer and membership queries, in seconds.
SIDE_SECONDS = 2.0
# Membership polling interval, in seconds. Losing a voter, a link or a lease does not change the CIB.
RING_SECONDS = 3.0
# Polling interval for the DC's waits after a node loss, in seconds. A fencing hold lasts only a few.
HOLD_SECONDS = 0.3
# Seconds that a snapshot waits for the fencer.
FENCER_TIMEOUT = 1.0


class LiveSnapshotSource:
    """Supplies the `hashell monitor` UI with a live cluster's status, and notifies it of changes."""

    def __init__(self, cluster: Cluster, source: LiveSource) -> None:
        self._cluster, self._source = cluster, source
        self._fencing: tuple[FencingEvent, ...] = ()
        self._ring: RingView | None = None
        self._lease: LeaseView | None = None
        self._waits: tuple[Wait, ...] = ()
        self._faults: tuple[ActiveFault, ...] = ()
        self._asked = 0.0
        self._offline: set[str] = set()
        self._unclean: set[str] = set()
        self._node_lost = asyncio.Event()
        self._reader, self._pace = Reader(), FailureRateTracker(source)
        self._callback: Callable[[], None] = lambda: None
        self._later: asyncio.TimerHandle | None = None
        self._reasons = FencingReasons(cluster)
        self._controllers = ControllerWatch(cluster.find_unresponsive_controller, lambda: self._callback())
        self._health = HealthWatch(lambda: self._callback())
        self._watching: list[asyncio.Task[None]] = []
        self.alive = cluster.alive
        self.wait_lost = cluster.wait_lost

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callback = callback
        self._cluster.on_change(callback)
        if not self._watching:
            self._watching = [
                asyncio.ensure_future(each)
                for each in (self._controllers.run(), self._watch_waits(), self._watch_ring(), self._watch_faults())
            ]
            if not self._source.settings.embedded and not os.geteuid():  # only root can inspect the hosts
                self._watching.append(asyncio.ensure_future(self._health.run()))

    async def _watch_waits(self) -> None:
        eager_until = 0.0
        while True:
            if self._node_lost.is_set():
                self._node_lost.clear()
                eager_until = time.monotonic() + RING_SECONDS
            before, self._waits = self._waits, await read_waits(self._source)
            if before != self._waits:
                self._callback()
            is_eager = time.monotonic() < eager_until or find_postponed_fencing(self._waits)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(HOLD_SECONDS if is_eager else RING_SECONDS):
                    await self._node_lost.wait()

    async def _watch_faults(self) -> None:
        while True:
            before, self._faults = self._faults, await read_faults(self._source)
            if before != self._faults:
                self._callback()
            await asyncio.sleep(RING_SECONDS)

    async def _watch_ring(self) -> None:
        while True:
            await asyncio.sleep(RING_SECONDS)
            ring, lease = await read_ring(self._source.settings), await lease_of(self._source)
            if _membership_fingerprint(ring, lease) != _membership_fingerprint(self._ring, self._lease):
                self._callback()

    async def close(self) -> None:
        for task in self._watching:
            task.cancel()
        await asyncio.gather(*self._watching, return_exceptions=True)
        if self._later is not None:
            self._later.cancel()
        await self._cluster.close()

    def _schedule_refresh(self) -> None:
        """Schedule a refresh of the monitor's cluster status, unless one is already scheduled.

        CIB notifications are not enough, because fencing and membership state can change without a CIB update.
        """
        if self._later is None:
            self._later = asyncio.get_running_loop().call_later(SIDE_SECONDS + 0.1, self._refresh_now)

    def _refresh_now(self) -> None:
        self._later = None
        self._callback()

    async def snapshot(self) -> Snapshot:
        if asked := time.monotonic() - self._asked > SIDE_SECONDS:
            await self._query_daemons()
        else:
            self._schedule_refresh()
        shot = await asyncio.to_thread(self._read, await self._cluster.cib())
        offline = {node.name for node in shot.board.nodes if node.state == "offline"}
        if offline - self._offline and not asked:
            await self._query_daemons()  # otherwise an earlier fencing event would be mistaken for this one
            shot = await asyncio.to_thread(self._read, await self._cluster.cib())
        unclean = {node.name for node in shot.board.nodes if node.state == "UNCLEAN"}
        if unclean - self._unclean:
            self._node_lost.set()
        self._offline, self._unclean = offline, unclean
        if _is_fencing(shot.board):
            self._schedule_refresh()
        return shot

    async def _query_daemons(self) -> None:
        """Refresh the monitor's copy of the fencing history, the membership and the fencing lease state.

        If the fencer does not reply in time, the previous fencing history is kept.
        """
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(FENCER_TIMEOUT):
                events = await self._cluster.fencing_history()
            self._fencing = await self._reasons.told(events)
        self._ring, self._lease = await read_ring(self._source.settings), await lease_of(self._source)
        self._asked = time.monotonic()

    def _read(self, cib: etree._Element) -> Snapshot:
        shot = self._reader.read(cib, self._fencing, self._ring, lease=self._lease)
        board = self._health.add_to(replace(shot.board, waits=self._waits, faults=self._faults))
        return replace(shot, board=self._pace.told(self._controllers.told(board), shot.when))


def _membership_fingerprint(ring: RingView | None, lease: LeaseView | None) -> object:
    return ring and ring.change_key(), lease and (lease.state, lease.reason, lease.stale)


def _is_fencing(board: Board) -> bool:
    """Return whether a node is unclean or a fencing action is pending.

    The caller must then poll the fencing history, because a failed attempt causes no CIB notification.
    """
    return any(node.state == "UNCLEAN" for node in board.nodes) or any(e.state == "pending" for e in board.fencing)


class FileSnapshotSource:
    """A snapshot source for a CIB file, which polls the modification time."""

    def __init__(self, cluster: Cluster, path: Path, poll_seconds: float = 1.0) -> None:
        self._cluster, self._path, self._poll_seconds = cluster, path, poll_seconds
        self._callback: Callable[[], None] = lambda: None
        self._seen = _modification_time(path)
        self.close = cluster.close
        self.alive = cluster.alive

    async def snapshot(self) -> Snapshot:
        cib = await self._cluster.cib()
        shot = await asyncio.to_thread(snapshot_of, cib)
        board = mark_config_only(with_warnings(shot.board, cib), cib)
        return replace(shot, board=await asyncio.to_thread(with_diagnoses, board, cib, time.time()))

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callback = callback

    async def wait_lost(self) -> str:
        while True:
            await asyncio.sleep(self._poll_seconds)
            try:
                now = _modification_time(self._path)
            except OSError as error:
                return f"{self._path}: {error.strerror}"
            if now != self._seen:
                self._seen = now
                self._callback()


def _modification_time(path: Path) -> int:
    """Return a file's mtime in nanoseconds, or 0 for an unsaved offline configuration. Raises OSError."""
    return path.stat().st_mtime_ns if path.exists() or not is_crm_file(path) else 0


class ReplaySnapshotSource:
    """A static snapshot source: the newest scheduler input in a directory."""

    def __init__(self, replay: Replay) -> None:
        self._replay = replay

    async def snapshot(self) -> Snapshot:
        return await asyncio.to_thread(self._replay.load, -1)

    def on_change(self, callback: Callable[[], None]) -> None:
        pass

    async def alive(self) -> None:
        pass

    async def wait_lost(self) -> str:
        await asyncio.Event().wait()
        return ""

    async def close(self) -> None:
        pass


def _no_others(_members: Sequence[str]) -> Sequence[MonitorTarget]:
    return ()


@dataclass(frozen=True)
class MonitorTarget:
    """A monitored cluster, with the means to connect to it, change it and replay its past states.

    `operator` applies the user's changes, and is None if the cluster is read-only.

    The callbacks `others` and `hosts` both take the names of the cluster's nodes. `others` returns fallback targets
    that reach the same cluster through other nodes. `hosts` returns the SSH destinations from which to fetch the
    cluster's history.
    """

    name: str
    connect: Callable[[], Awaitable[SnapshotSource]]
    operator: ChangeExecutor | None
    replay: Replay | None = None
    source: Source | None = None
    others: Callable[[Sequence[str]], Sequence[MonitorTarget]] = _no_others
    hosts: Callable[[Sequence[str]], Sequence[str]] = lambda _members: ()


def target_for_source(source: Source) -> MonitorTarget:
    async def connect() -> SnapshotSource:
        cluster = await open_cluster(source)
        if isinstance(source, FileSource):
            return FileSnapshotSource(cluster, source.path)
        assert isinstance(source, LiveSource)
        return LiveSnapshotSource(cluster, source)

    def others(_members: Sequence[str]) -> Sequence[MonitorTarget]:
        return _neighbours(source.settings) if isinstance(source, LiveSource) else ()

    return MonitorTarget(str(source), connect, ClusterChangeExecutor(source), replay_of(source), source, others)


def _neighbours(settings: NodeSettings) -> list[MonitorTarget]:
    """Return the other nodes that `hashell monitor` can connect to if this node stops answering.

    They are the nodes in corosync.conf that can run resources, reached over SSH, or the other nodes of an embedded
    cluster.
    """
    if settings.embedded:
        nodes = embedded_nodes(settings.state_dir.parent.parent)
        return [target_for_source(LiveSource(node)) for node in nodes if node.name != settings.name]
    with contextlib.suppress(HashellError):
        if (text := read_local_conf(settings)) is not None:
            here = (local_hostname(), socket.gethostname())
            return [target_for_host(name) for name in text.names() if name not in (*here, *text.voters())]
    return []


def target_for_directory(folder: Path) -> MonitorTarget:
    """Return a read-only data source with which the monitor replays the scheduler inputs in a directory.

    Raises HashellError if the directory contains no scheduler inputs.
    """
    replay = replay_in(folder)

    async def connect() -> SnapshotSource:
        return ReplaySnapshotSource(replay)

    return MonitorTarget(f"inputs of {folder}", connect, None, replay)


def target_for_host(host: str) -> MonitorTarget:
    """Return the connection details with which the terminal UI monitors a cluster over SSH to `[USER@]HOST`.

    Raises HashellError if `host` is empty or starts with a hyphen.
    """
    if not host or host.startswith("-"):
        raise HashellError(Refused(what=f"{PREFIX}{host}", reason=f"missing host: expected {PREFIX}[USER@]HOST"))

    async def connect() -> SnapshotSource:
        return await connect_by_ssh(host)

    def others(members: Sequence[str]) -> Sequence[MonitorTarget]:
        return [target_for_host(name) for name in hosts(members) if name != host]

    def hosts(members: Sequence[str]) -> Sequence[str]:
        user, at, _ = host.rpartition("@")
        return list(dict.fromkeys([host, *(f"{user}{at}{member}" for member in members)]))

    return MonitorTarget(host, connect, None, others=others, hosts=hosts)


def parse_target(word: str) -> MonitorTarget:
    """Resolve a --cluster value: ssh:HOST, a directory of inputs, a CIB file or a node name. Raises HashellError."""
    if word.startswith(PREFIX):
        return target_for_host(word.removeprefix(PREFIX))
    path = Path(word)
    if path.is_dir():
        return target_for_directory(path)
    if path.is_file():
        return target_for_source(FileSource(path))
    for settings in embedded_nodes(embedded_dir(os.environ)):
        if settings.name == word:
            return target_for_source(LiveSource(settings))
    return target_for_source(find_source(node=word))
