"""Connection failover: the monitor uses another node while the preferred one is unavailable."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import partial

from hashell.client.diagnostics import UNREACHABLE_CODES, Refused
from hashell.client.sources import LiveSource
from hashell.client.voters import nodes_to_ask
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.overview.live.event_log import is_settled
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.data_sources.feed import Feed, SnapshotSource

# Seconds before the next endpoint is tried in parallel.
HEAD_START = 1.5
# Seconds between checks whether the preferred endpoint is back.
RETURN_SECONDS = 3.0
# Seconds between rounds over the fallback endpoints, each of which may cost an SSH login.
ROUND_SECONDS = 15.0


class EndpointSelector:
    """Chooses the node through which the monitor connects to a cluster, and records it for display."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._usual = view.watched
        self._next_round = 0.0

    async def open(self) -> SnapshotSource:
        """Connect the terminal UI to the cluster, trying other nodes if its usual connection is unavailable.

        Raises HashellError if no connection succeeds.
        """
        failure: HashellError | None = None
        if self._view.live.cib is None:  # at startup, accept the preferred node even if it has only just joined
            try:
                return await self._connect_preferred()
            except HashellError as error:
                failure = error
        if others := self._others():
            try:
                self._view.watched, source = await _connect_best([self._usual, *others])
                return source
            except HashellError:
                self._next_round = time.monotonic() + ROUND_SECONDS
        if failure is not None:
            raise failure
        return await self._connect_preferred()

    async def _connect_preferred(self) -> SnapshotSource:
        source = await self._usual.connect()
        self._view.watched = self._usual
        return source

    async def wait_for_better_connection(self) -> SnapshotSource:
        """Wait until the monitor can connect through a better node, and return the new connection.

        That is the preferred node or, if the current node lacks quorum, a node that has it.
        """
        while True:
            await asyncio.sleep(RETURN_SECONDS)
            board = self._view.live.board
            usual = [] if self._view.watched is self._usual else [self._usual]
            others = self._others("has no quorum") if board.unseen and not board.have_quorum else []
            for ways, with_quorum in (([*usual, *others], True), ([] if board.have_quorum else usual, False)):
                try:
                    self._view.watched, source = await _connect_first(ways, with_quorum=with_quorum)
                    return source
                except HashellError:
                    continue
            if others:
                self._next_round = time.monotonic() + ROUND_SECONDS

    def _others(self, why: str = "does not answer") -> list[MonitorTarget]:
        """Return the other nodes through which the monitor can connect if its preferred node is unavailable.

        `why` describes the preferred node's problem for display. The list is empty until the next round of connection
        attempts is due.
        """
        if time.monotonic() < self._next_round:
            return []
        members = [node.name for node in self._view.live.board.nodes if node.kind == "member"]
        if isinstance(source := self._usual.source, LiveSource) and nodes_to_ask(source.settings):
            why = "is a voter"
        return [
            replace(other, name=f"{other.name}, as {self._usual.name} {why}", replay=other.replay or self._usual.replay)
            for other in self._usual.others(members)
        ]


async def check_reachable(watched: MonitorTarget) -> None:
    """Raise HashellError unless the monitor can connect to at least one node of the cluster.

    The error raised is the one from the first node tried.
    """
    try:
        await (await watched.connect()).close()
    except HashellError as error:
        others = watched.others(()) if error.exit_code in UNREACHABLE_CODES else ()
        if not others:
            raise
        try:
            _, source = await _connect_first(others, with_quorum=False)
        except HashellError:
            raise error from None
        await source.close()


async def _connect_to_member(way: MonitorTarget, *, with_quorum: bool) -> SnapshotSource:
    """Connect to an endpoint, and raise HashellError unless its node has joined the cluster.

    With `with_quorum`, the node must also be in the quorate partition.
    """
    source = await way.connect()
    try:
        board = (await source.snapshot()).board
        if is_settled(board) and (board.have_quorum or not with_quorum):
            return source
        raise HashellError(
            Refused(what=f"connecting through {way.name}", reason="the node has not joined the cluster yet")
        )
    except BaseException:
        await source.close()
        raise


async def _connect_best(ways: Sequence[MonitorTarget]) -> tuple[MonitorTarget, SnapshotSource]:
    """Connect to one of the candidate nodes in `ways` to read cluster status, preferring one with quorum.

    Return the chosen candidate and its connection. Raises HashellError if none can be reached.
    """
    try:
        return await _connect_first(ways, with_quorum=True)
    except HashellError:
        return await _connect_first(ways, with_quorum=False)


async def _connect_first(ways: Sequence[MonitorTarget], *, with_quorum: bool) -> tuple[MonitorTarget, SnapshotSource]:
    """Try the endpoints with staggered starts and return the first that connects. Raises HashellError if all fail."""
    waiting = list(ways)
    trying: dict[asyncio.Task[SnapshotSource], MonitorTarget] = {}
    try:
        while waiting or trying:
            if waiting:
                way = waiting.pop(0)
                trying[asyncio.ensure_future(_connect_to_member(way, with_quorum=with_quorum))] = way
            pause = HEAD_START if waiting else None
            done, _ = await asyncio.wait(trying, timeout=pause, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                way = trying.pop(task)
                try:
                    return way, task.result()
                except (HashellError, TimeoutError):
                    continue
        raise HashellError(Refused(what="connecting to the cluster", reason="no node is reachable"))
    finally:
        await _cancel_attempts(list(trying))


async def _cancel_attempts(tasks: Sequence[asyncio.Task[SnapshotSource]]) -> None:
    """Cancel connection attempts, and close any that have just succeeded."""
    for task in tasks:
        task.cancel()
    for source in await asyncio.gather(*tasks, return_exceptions=True):
        if not isinstance(source, BaseException):
            await source.close()


def build_feed(
    view: ClusterView, on_shot: Callable[[ClusterView, Snapshot], None], on_state: Callable[[ClusterView, str], None]
) -> Feed:
    """Return a feed for a cluster's view that connects through the best available node."""
    selector = EndpointSelector(view)
    return Feed(selector.open, partial(on_shot, view), partial(on_state, view), selector.wait_for_better_connection)
