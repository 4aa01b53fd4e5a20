"""Waiting for the cluster to apply a committed draft, and reporting the problems that it introduced."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.client.factory import connect
from hashell.client.transition_progress import Deadline, follow_transition
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.tui.key_bindings import key_for

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.sources import Source

_KEYS = "(These keys work in the main view: Esc Esc returns there.{})"
_UNDO = " z there rolls the change back."
# Timeout for applying a change, unless operations are still within their own timeouts.
_SECONDS = 600.0


async def wait_for_commit(source: Source, before: _Element, tell: Callable[[str], None]) -> list[str]:
    """Wait until the cluster is idle, and return the problems that are new since `before`. Raises HashellError.

    `tell` receives progress messages.
    """
    async with connect(source) as cluster:
        if not cluster.live:
            return []
        deadline = Deadline(_SECONDS)
        is_idle = await follow_transition(cluster, deadline, on_operations=tell)
        late = [] if is_idle else [f"the cluster is still busy after {deadline.seconds:.0f} s"]
        return late + await asyncio.to_thread(new_problems, before, await cluster.newest())


def new_problems(before: _Element, after: _Element, *, stands: bool = True) -> list[str]:
    """Compare the CIBs before and after a commit, and return a message for each new cluster problem.

    If any problem has a suggested remedy, a line of keyboard shortcuts is appended. Pass `stands=False` if the commit
    was already rolled back, to omit the undo shortcut.
    """
    known = {problem.what for problem in problems_of(build_board(before))}
    new = [problem for problem in problems_of(build_board(after)) if problem.what not in known]
    keys = _KEYS.format(_UNDO * stands)
    return [problem.render_message(key_for) for problem in new] + [keys] * any(problem.remedy for problem in new)
