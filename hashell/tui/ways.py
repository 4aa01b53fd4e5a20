"""The ways to one cluster: by the node that is meant, and by another one for as long as that is away."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence

from hashell.client.diagnostics import AWAY, Refused
from hashell.client.source import LiveSource
from hashell.client.voter import nodes_to_ask
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.status.live.chronicle import is_settled
from hashell.tui.feed import ShotSource
from hashell.tui.sources import Watched
from hashell.tui.view import ClusterView

#: Seconds that each way has for itself, before the next one is tried as well.
HEAD_START = 1.5
#: Seconds between two looks at whether the usual way is open again.
RETURN_SECONDS = 3.0
#: Seconds between two rounds over the other ways: each may be a login on another machine.
ROUND_SECONDS = 15.0


class Ways:
    """Opens the cluster of a view, and tells the view by which way it is looked at."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._usual = view.watched
        self._next_round = 0.0

    async def open(self) -> ShotSource:
        """The usual way, or another one when that does not lead to the cluster. Raises HashellError."""
        failure: HashellError | None = None
        if self._view.live.cib is None:  # whoever is meant has the say, however new it is to its cluster
            try:
                return await self._by_usual()
            except HashellError as error:
                failure = error
        if others := self._others():
            try:
                self._view.watched, source = await _best_open([self._usual, *others])
                return source
            except HashellError:
                self._next_round = time.monotonic() + ROUND_SECONDS
        if failure is not None:
            raise failure
        return await self._by_usual()

    async def _by_usual(self) -> ShotSource:
        source = await self._usual.connect()
        self._view.watched = self._usual
        return source

    async def better(self) -> ShotSource:
        """Return with the usual way when its node is back, or with one to the quorum when the one in use has none."""
        while True:
            await asyncio.sleep(RETURN_SECONDS)
            board = self._view.live.board
            usual = [] if self._view.watched is self._usual else [self._usual]
            others = self._others("has no quorum") if board.unseen and not board.have_quorum else []
            for ways, with_quorum in (([*usual, *others], True), ([] if board.have_quorum else usual, False)):
                try:
                    self._view.watched, source = await _first_open(ways, with_quorum=with_quorum)
                    return source
                except HashellError:
                    continue
            if others:
                self._next_round = time.monotonic() + ROUND_SECONDS

    def _others(self, why: str = "does not answer") -> list[Watched]:
        """In the usual one's place: what was kept of the past stays at hand."""
        if time.monotonic() < self._next_round:
            return []
        members = [node.name for node in self._view.live.board.nodes if node.kind == "member"]
        if isinstance(source := self._usual.source, LiveSource) and nodes_to_ask(source.settings):
            why = "only votes"
        return [
            replace(other, name=f"{other.name}, as {self._usual.name} {why}", replay=other.replay or self._usual.replay)
            for other in self._usual.others(members)
        ]


async def reach(watched: Watched) -> None:
    """Whether a cluster answers, by whichever node. Raises the HashellError of the one that is meant when none does."""
    try:
        await (await watched.connect()).close()
    except HashellError as error:
        others = watched.others(()) if error.exit_code in AWAY else ()
        if not others:
            raise
        try:
            _, source = await _first_open(others, with_quorum=False)
        except HashellError:
            raise error from None
        await source.close()


async def _settled(way: Watched, *, with_quorum: bool) -> ShotSource:
    """Open a way that leads to a node which knows how its cluster is. Raises HashellError for any other.

    with_quorum: not one that is cut off from the part that has the quorum, and serves.
    """
    source = await way.connect()
    try:
        board = (await source.snapshot()).board
        if is_settled(board) and (board.have_quorum or not with_quorum):
            return source
        raise HashellError(Refused(what=f"looking by {way.name}", reason="it is not in the cluster yet"))
    except BaseException:
        await source.close()
        raise


async def _best_open(ways: Sequence[Watched]) -> tuple[Watched, ShotSource]:
    """The first that leads to the part with quorum, else any. Raises HashellError when none opens."""
    try:
        return await _first_open(ways, with_quorum=True)
    except HashellError:
        return await _first_open(ways, with_quorum=False)


async def _first_open(ways: Sequence[Watched], *, with_quorum: bool) -> tuple[Watched, ShotSource]:
    """Try them in their order, each a little after the one before it. Raises HashellError when none opens."""
    waiting = list(ways)
    trying: dict[asyncio.Task[ShotSource], Watched] = {}
    try:
        while waiting or trying:
            if waiting:
                way = waiting.pop(0)
                trying[asyncio.ensure_future(_settled(way, with_quorum=with_quorum))] = way
            pause = HEAD_START if waiting else None
            done, _ = await asyncio.wait(trying, timeout=pause, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                way = trying.pop(task)
                try:
                    return way, task.result()
                except (HashellError, TimeoutError):
                    continue
        raise HashellError(Refused(what="looking at the cluster", reason="no way is open"))
    finally:
        await _abandon(list(trying))


async def _abandon(tasks: Sequence[asyncio.Task[ShotSource]]) -> None:
    """Break off attempts; one that has just succeeded is closed."""
    for task in tasks:
        task.cancel()
    for source in await asyncio.gather(*tasks, return_exceptions=True):
        if not isinstance(source, BaseException):
            await source.close()
