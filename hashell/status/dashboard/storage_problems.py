"""Status messages about nodes that cannot save the CIB to disk or have discarded their configuration."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.client.storage_errors import describe_storage_problems
from hashell.model.hints import Advice, Remedy
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem

#: The end of the advice, which `cluster health` omits from its own output.
RECHECK = "; check with `cluster health`"


def list_storage_problems(board: Board) -> Iterator[Problem]:
    """Yield a status problem for each node that cannot save the CIB to disk.

    Also yield a problem if a node has discarded its own configuration in favour of another node's.
    """
    for report in board.storage:
        for found in describe_storage_problems([report]):
            advice = Advice("{}; check with {}", Advice(found.remedy()), Remedy("cluster health"), lead=": ")
            yield Problem(found.text(), advice, node=report.node, severe=report.has_write_problem)
