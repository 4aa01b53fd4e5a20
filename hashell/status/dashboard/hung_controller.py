"""Reports a hung controller daemon in the cluster status.

The CIB does not reveal such a hang. If the DC's controller hangs, that node remains the DC and the CIB still shows a
healthy cluster.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.unresponsive_daemons import CONTROLLER, STALLED_RING

if TYPE_CHECKING:
    from hashell.status.dashboard.board import Board

# Timeout for a controller's reply, in seconds.
ANSWER_SECONDS = 5.0
AGAIN_SECONDS = 1.0


def with_hung_controller(board: Board, node: str | None, since: int = 0) -> Board:
    """Return the cluster status with a node's controller marked as unresponsive.

    `node` is the name of the affected node. Pass "" to mean the DC, or None if no controller is hung. `since` is the
    time at which the hang began, in epoch seconds, or 0 if unknown. If the DC's controller is hung, no resource is
    shown as about to start. `STALLED_RING` marks the ring instead of any node.
    """
    if node == STALLED_RING:
        return replace(board, stalled_since=since)
    node = board.dc if node == "" else node
    told = any(name == node and daemon == CONTROLLER for name, daemon, _ in board.unresponsive_daemons)
    if told or not any(each.name == node and each.state not in ("offline", "UNCLEAN") for each in board.nodes):
        return board
    resources = board.resources
    if node == board.dc:
        resources = tuple(replace(view, next_action="") if view.next_action else view for view in resources)
    return replace(
        board, unresponsive_daemons=(*board.unresponsive_daemons, (str(node), CONTROLLER, since)), resources=resources
    )
