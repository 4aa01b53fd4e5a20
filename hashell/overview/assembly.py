"""Assembles the cluster status that every front end shows, from a CIB and the daemons' state."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from hashell.lightclass import replace
from hashell.overview.diagnosis import with_diagnoses
from hashell.status.dashboard.board_builder import with_daemon_state
from hashell.status.dashboard.config_warnings import Warnings, find_config_warnings
from hashell.status.dashboard.hung_controller import with_hung_controller
from hashell.status.dashboard.pending_starts import with_pending_starts

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.dashboard.board import Board
    from hashell.status.dashboard.daemon_state import DaemonState

#: Where a CIB comes from. "stale" is the last known state of an unreachable cluster.
Origin = Literal["live", "file", "stale"]


def assemble_status(
    base: Board,
    cib: _Element,
    daemons: DaemonState,
    now: float,
    origin: Origin,
    *,
    warnings: Warnings | None = None,
    previous: Board | None = None,
    erased_at: float = 0.0,
) -> Board:
    """Return the complete status, given the `base` board that was built from the CIB alone.

    A caller that follows a cluster can save work. It passes the `warnings` of an unchanged configuration, and the
    `previous` status if only the operation history has changed since. `erased_at` is when it last saw history erased.
    """
    board = with_daemon_state(base, cib, daemons, now)
    if origin == "live":
        board = with_pending_starts(board, cib, now, erased_at)
        board = with_hung_controller(board, daemons.unresponsive_controller, daemons.unresponsive_since)
    if board.partial:  # the hidden parts would cause false warnings and diagnoses
        return board
    if origin == "file" and cib.find("status/node_state") is None:
        board = _mark_config_only(board)
    board = replace(board, warnings=find_config_warnings(cib) if warnings is None else warnings)
    if previous is not None and (previous.resources, previous.failures) == (board.resources, board.failures):
        return replace(board, diagnoses=previous.diagnoses)
    return with_diagnoses(board, cib, now)


def _mark_config_only(board: Board) -> Board:
    """Return the status of a CIB file that has no node state, and therefore no runtime problems."""
    configured = ("standby", "maintenance")
    nodes = (node if node.state in configured else replace(node, state="drawn", lost=False) for node in board.nodes)
    resources = (replace(view, inactive=False, lacks_promoted=False) for view in board.resources)
    return replace(board, config_only=True, nodes=tuple(nodes), resources=tuple(resources))
