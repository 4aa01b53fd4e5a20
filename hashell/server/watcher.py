"""Keeps the HTTP server's cluster status up to date, filtered for each user according to the ACLs."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Iterator

from hashell.client.cluster import Cluster
from hashell.client.factory import connect
from hashell.client.reconnection import running_peers
from hashell.client.sources import FileSource, LiveSource, Source, is_running
from hashell.model.cib.revoked_tokens import read_revoked
from hashell.server.monotonic_clock import read_clock
from hashell.server.responses import HttpError
from hashell.server.role_polling import DAEMON_ERRORS
from hashell.server.views import ClusterState, View, ViewBuilder, find_restriction
from hashell.stack.wire.corosync.ipc_clients import VotequorumClient
from hashell.status.daemon_queries import query_daemon_state
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.membership.queries import connected

#: The status is stale if the CIB manager or the membership daemon has not answered for this many seconds.
STALE_SECONDS = 5.0
_PULSE_SECONDS = 1.0
_COALESCE_SECONDS = 0.25
# Seconds between queries for state that is not in the CIB, in a healthy cluster and in any other.
_CALM_SECONDS, _ALERT_SECONDS = 10.0, 2.0


class Watcher:
    """The status of a live cluster or a CIB file, kept current while `run` is active."""

    def __init__(self, source: Source) -> None:
        #: The node that is being followed. Only on an embedded cluster can it differ from the server's own.
        self.source = source
        self._state: ClusterState | None = None
        self._daemons = DaemonState()
        self._error = "the server is connecting to the cluster"
        self._answered = 0.0
        self._outdated = asyncio.Event()
        self._subscribers: set[asyncio.Event] = set()
        self._unrestricted = ViewBuilder(None, source)
        self._builders: dict[str, tuple[ClusterState, ViewBuilder]] = {}
        self._lock = asyncio.Lock()
        self.is_healthy = False
        #: The ids of all tokens that the CIB has listed as revoked. Loading an older configuration removes none.
        self.revoked_tokens: set[str] = set()

    def find_staleness(self) -> str:
        """Return why the server's cached cluster status may be out of date, or "" if it is current."""
        is_silent = read_clock() - self._answered > STALE_SECONDS
        return self._error or ("the cluster daemons on this node do not answer" if is_silent else "")

    async def view(self, user: str) -> View:
        """Return the cluster status and events, filtered by a user's ACLs. Raises HttpError.

        An empty user name gives the unfiltered status.
        """
        if (cause := self.find_staleness()) or self._state is None:
            raise HttpError(503, "unavailable", f"the cluster's state is unknown: {cause}", "try another node")
        if not user:
            return self._unrestricted.latest
        async with self._lock:
            state = self._state
            built_from, builder = self._builders.get(user, (None, self._unrestricted))
            if built_from is not state:
                restriction = await asyncio.to_thread(find_restriction, state.cib, user)
                if restriction is None:
                    builder = self._unrestricted
                else:
                    if builder.restriction != restriction:  # earlier events may concern objects that are now hidden
                        builder = ViewBuilder(restriction)
                    await asyncio.to_thread(builder.update, state)
                self._builders[user] = state, builder
            return builder.latest

    @contextlib.contextmanager
    def subscribe(self) -> Iterator[asyncio.Event]:
        """Yield an asyncio event that is set whenever the cluster status changes."""
        changed = asyncio.Event()
        self._subscribers.add(changed)
        try:
            yield changed
        finally:
            self._subscribers.remove(changed)

    @property
    def subscriber_count(self) -> int:
        return len(self._subscribers)

    async def run(self) -> None:
        """Follow the cluster until cancelled, reconnecting as needed."""
        while True:
            try:
                await self._follow()
            except* DAEMON_ERRORS as errors:
                error = errors.exceptions[0]
                diagnostics = getattr(error, "diagnostics", ())
                self._error = diagnostics[0].text() if diagnostics else str(error) or "a cluster daemon timed out"
            survivor = await asyncio.to_thread(self._find_survivor)
            if survivor is None:
                await asyncio.sleep(_PULSE_SECONDS)
            else:
                self.source = survivor

    def _find_survivor(self) -> LiveSource | None:
        """Return another running node if the followed one is down and belongs to an embedded cluster."""
        if isinstance(self.source, FileSource):
            return None
        settings = self.source.settings
        return None if is_running(settings) else next(iter(running_peers(settings)), None)

    async def _follow(self) -> None:
        async with connect(self.source) as cluster:
            self.revoked_tokens.update(read_revoked(await cluster.cib()))  # a slow daemon must not delay this
            self._daemons, _ = await query_daemon_state(cluster)  # the CIB alone would hide some problems
            cluster.on_change(self._outdated.set)
            async with asyncio.TaskGroup() as tasks:
                if isinstance(self.source, FileSource):
                    tasks.create_task(self._poll_file(cluster))
                else:
                    tasks.create_task(self._check_liveness(cluster, self.source))
                tasks.create_task(self._poll_daemons(cluster))
                tasks.create_task(self._publish_changes(cluster))

    async def _poll_file(self, cluster: Cluster) -> None:
        while True:
            self._answered = read_clock()
            await asyncio.sleep(_PULSE_SECONDS)
            if self._state is None or not cluster.is_newest(self._state.cib):
                self._outdated.set()

    async def _check_liveness(self, cluster: Cluster, source: LiveSource) -> None:
        async with connected(VotequorumClient(source.settings)) as votes:
            while True:
                started = read_clock()
                await votes.info(0)
                await cluster.alive()
                self._answered = started
                await asyncio.sleep(_PULSE_SECONDS)

    async def _poll_daemons(self, cluster: Cluster) -> None:
        while True:
            due = read_clock() + _CALM_SECONDS
            await asyncio.sleep(_ALERT_SECONDS)
            while self.is_healthy and read_clock() < due:
                await asyncio.sleep(_ALERT_SECONDS)
            with contextlib.suppress(*DAEMON_ERRORS):  # a restarting fencer does not make the CIB stale
                self._daemons, _ = await query_daemon_state(cluster)
            self._outdated.set()  # even without a change, since some problems depend on the time

    async def _publish_changes(self, cluster: Cluster) -> None:
        while True:
            self._outdated.clear()
            started = read_clock()
            state = ClusterState(await cluster.cib(), self._daemons, time.time(), follows_gap=bool(self._error))
            self.revoked_tokens.update(read_revoked(state.cib))
            await asyncio.to_thread(self._unrestricted.update, state)
            self._state, self._error = state, ""
            self.is_healthy = all(each.severity != "error" for each in self._unrestricted.latest.status.problems)
            for subscriber in self._subscribers:
                subscriber.set()
            # Resting as long as the update took leaves processor time for role checks.
            await asyncio.sleep(max(_COALESCE_SECONDS, min(read_clock() - started, STALE_SECONDS)))
            await self._outdated.wait()
