"""A controller that hangs: its node stays DC, and the CIB then shows a cluster in which all is well."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.silentdaemons import CONTROLLER

if TYPE_CHECKING:
    from hashell.status.board.views import Board

#: So long a controller may take to answer, in seconds.
ANSWER_SECONDS = 5.0
AGAIN_SECONDS = 1.0


def with_silent(board: Board, node: str | None, since: int = 0) -> Board:
    """The board with a controller that does not answer, named as by `Cluster.silent_controller`.

    since: epoch seconds, 0 = unknown. Under a DC that hangs nothing is about to start.
    """
    node = board.dc if node == "" else node
    told = any(name == node and daemon == CONTROLLER for name, daemon, _ in board.silent)
    if told or not any(each.name == node and each.state not in ("offline", "UNCLEAN") for each in board.nodes):
        return board
    resources = board.resources
    if node == board.dc:
        resources = tuple(replace(view, coming="") if view.coming else view for view in resources)
    return replace(board, silent=(*board.silent, (str(node), CONTROLLER, since)), resources=resources)
