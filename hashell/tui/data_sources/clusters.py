"""The targets that can be monitored: a local or remote cluster, a CIB file, or saved scheduler inputs."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import Refused
from hashell.client.factory import open_cluster
from hashell.client.host import local_hostname, read_local_conf
from hashell.client.sources import FileSource, LiveSource, Source, embedded_nodes, find_source, is_crm_file
from hashell.history.replay import Replay, replay_in, replay_of
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.operations.fencing import FencingReasons
from hashell.overview.live.snapshot_reader import Reader
from hashell.settings import NodeSettings, embedded_dir
from hashell.status.daemon_queries import DaemonWatch
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.data_sources.feed import SnapshotSource
from hashell.tui.data_sources.health_watch import HealthWatch
from hashell.tui.data_sources.ssh import PREFIX, connect_by_ssh


class LiveSnapshotSource:
    """Supplies the `hashell monitor` UI with a live cluster's status, and notifies it of changes."""

    def __init__(self, cluster: Cluster, source: LiveSource) -> None:
        self._cluster, self._source = cluster, source
        self._reader = Reader(source)
        self._callback: Callable[[], None] = lambda: None
        self._reasons = FencingReasons(cluster)
        self._daemons = DaemonWatch(cluster, source.settings, lambda: self._callback())
        self._health = HealthWatch(lambda: self._callback())
        self.alive = cluster.alive
        self.wait_lost = cluster.wait_lost

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callback = callback
        self._cluster.on_change(callback)
        if not self._source.settings.embedded and not os.geteuid():  # only root can inspect the hosts
            self._daemons.start(self._health.run())

    async def close(self) -> None:
        await self._daemons.close()
        await self._cluster.close()

    async def snapshot(self) -> Snapshot:
        cib = await self._cluster.cib()
        daemons = await self._daemons.read(cib)
        fencing = await self._reasons.told(daemons.fencing)
        daemons = replace(daemons, fencing=fencing, failed_checks=self._health.problems)
        return await asyncio.to_thread(self._reader.read, cib, daemons)


class FileSnapshotSource:
    """A snapshot source for a CIB file, which polls the modification time."""

    def __init__(self, cluster: Cluster, path: Path, poll_seconds: float = 1.0) -> None:
        self._cluster, self._path, self._poll_seconds = cluster, path, poll_seconds
        self._callback: Callable[[], None] = lambda: None
        self._seen = _modification_time(path)
        self.close = cluster.close
        self.alive = cluster.alive

    async def snapshot(self) -> Snapshot:
        return await asyncio.to_thread(Reader(self._cluster.source).read, await self._cluster.cib())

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
    operator: ClusterChangeExecutor | None
    replay: Replay | None = None
    source: Source | None = None
    others: Callable[[Sequence[str]], Sequence[MonitorTarget]] = lambda _members: ()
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
