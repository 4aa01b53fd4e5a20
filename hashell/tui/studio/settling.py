"""Follows a committed draft until the cluster has done it, and says what went wrong on the way."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.client.connect import open_cluster
from hashell.client.underway import under_way
from hashell.status.board.build import build_board
from hashell.status.board.problems import problems_of
from hashell.tui.keys import key_for

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.source import Source

_KEYS = "(These are keys of the board: Esc Esc leads there.{})"
_UNDO = " z there takes the change back."
#: How long a change may take, and how often one looks how far it is, in seconds.
_SECONDS, _LOOK_SECONDS = 600.0, 0.5


async def settled(source: Source, before: _Element, tell: Callable[[str], None]) -> list[str]:
    """Return when the cluster is at rest: the problems that it did not have before. Raises HashellError.

    tell: takes what the cluster is doing right now.
    """
    cluster = await open_cluster(source)
    try:
        if not cluster.live:
            return []
        idle = asyncio.ensure_future(cluster.wait_idle(_SECONDS))
        try:
            while not (await asyncio.wait({idle}, timeout=_LOOK_SECONDS))[0]:
                tell(under_way(await cluster.cib()))
        finally:
            idle.cancel()
        late = [] if await idle else [f"the cluster is still at it after {_SECONDS:.0f} s"]
        return late + await asyncio.to_thread(new_problems, before, await cluster.newest())
    finally:
        await cluster.close()


def new_problems(before: _Element, after: _Element, *, stands: bool = True) -> list[str]:
    """The problems that a cluster has with the later of two CIBs only. stands: the change can still be taken back."""
    known = {problem.what for problem in problems_of(build_board(before))}
    new = [problem for problem in problems_of(build_board(after)) if problem.what not in known]
    keys = _KEYS.format(_UNDO * stands)
    return [problem.worded(key_for) for problem in new] + [keys] * any(problem.remedy for problem in new)
