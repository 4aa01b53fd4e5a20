"""Status of a CIB file that has no node state, and therefore no runtime problems."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace

if TYPE_CHECKING:
    from lxml import etree

    from hashell.status.dashboard.board import Board

# The node states that follow from the configuration alone.
_CONFIGURED = ("standby", "maintenance")


def mark_config_only(board: Board, cib: etree._Element) -> Board:
    """Return the cluster status marked as configuration-only if its CIB file has no runtime node state."""
    if board.partial or cib.find("status/node_state") is not None:
        return board
    nodes = (node if node.state in _CONFIGURED else replace(node, state="drawn", lost=False) for node in board.nodes)
    resources = (replace(view, inactive=False, lacks_promoted=False) for view in board.resources)
    return replace(board, config_only=True, nodes=tuple(nodes), resources=tuple(resources))
