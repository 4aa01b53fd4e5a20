"""Assembles the cluster status that every front end shows, from a CIB and the daemons' state."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Literal

from lxml import etree

from hashell.lightclass import replace
from hashell.overview.diagnosis import with_diagnoses
from hashell.status.dashboard.board_builder import with_daemon_state
from hashell.status.dashboard.hung_controller import with_hung_controller
from hashell.status.dashboard.pending_starts import with_pending_starts

if TYPE_CHECKING:
    from hashell.status.dashboard.board import Board
    from hashell.status.dashboard.daemon_state import DaemonState

#: Where a CIB comes from. "stale" is the last known state of an unreachable cluster.
Origin = Literal["live", "file", "stale"]
Warnings = tuple[tuple[str, str, str], ...]  # object id, message and remedy


def assemble_status(
    base: Board,
    cib: etree._Element,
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


def find_config_warnings(cib: etree._Element) -> Warnings:
    """Return the `configure verify` warnings about mistakes that would not show up as an immediate failure."""
    if cib.find("configuration/resources//nvpair") is None:
        return ()
    from hashell.grammar.checks.addresses import check_required_addresses, check_server_reachability  # slow to import
    from hashell.grammar.checks.constraints import check_contradictions
    from hashell.grammar.checks.order_cycles import find_order_cycles
    from hashell.grammar.editable_cib import Cib

    root = etree.Element("cib")
    root.extend(deepcopy(each) for each in cib.iterfind("configuration"))  # Cib adds missing sections
    config = Cib(root)
    elements = config.objects()
    found = [
        check(config, elements)
        for check in (check_server_reachability, check_required_addresses, check_contradictions, find_order_cycles)
    ]
    return tuple((each.owner, each.message, each.hint) for warnings in found for each in warnings)
