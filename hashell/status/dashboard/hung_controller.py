"""Reporting of a hung controller, whose node stays DC while the CIB still shows a healthy cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.unresponsive_daemons import CONTROLLER

if TYPE_CHECKING:
    from hashell.status.dashboard.status_model import Board

# Timeout for a controller's reply, in seconds.
ANSWER_SECONDS = 5.0
AGAIN_SECONDS = 1.0


def with_hung_controller(board: Board, node: str | None, since: int = 0) -> Board:
    """Return the cluster status with a node's controller marked as unresponsive.

    `node` is its name, "" for the DC, or None if no controller hangs. `since` is in epoch seconds, or 0 if unknown. If
    the DC hangs, no resource is shown as about to start.
    """
    node = board.dc if node == "" else node
    told = any(name == node and daemon == CONTROLLER for name, daemon, _ in board.silent)
    if told or not any(each.name == node and each.state not in ("offline", "UNCLEAN") for each in board.nodes):
        return board
    resources = board.resources
    if node == board.dc:
        resources = tuple(replace(view, coming="") if view.coming else view for view in resources)
    return replace(board, silent=(*board.silent, (str(node), CONTROLLER, since)), resources=resources)
