"""Problems reported during and after a rolling migration or upgrade."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.rolling_upgrade_cib_markers import RollingMarker
from hashell.status.dashboard.problem_dataclass import Problem
from hashell.status.dashboard.status_model import Board


def describe_rolling_step(board: Board, turn: RollingMarker) -> Problem:
    """Return a status problem that reports an unfinished rolling migration or upgrade.

    It explains why a node is in standby or why resources are unmanaged. The problem is marked as severe only if the
    node that coordinates the procedure has been lost. That node does not count as lost while it is itself being
    migrated or upgraded.
    """
    work = "an upgrade" if turn.is_upgrade else "a migration"
    there = f" on {turn.by}" if turn.is_upgrade and turn.by else ""  # only that host knows what to install or run
    lost = any(node.name == turn.by and node.state in ("offline", "UNCLEAN") for node in board.nodes)
    if turn.node and turn.node != turn.by and lost:
        what = f"{turn.node} is left in standby: {turn.by} was lost while running {work}"
        return Problem(what, turn.command, f"; {{}}{there} resumes the procedure", "node", turn.node, turn.node)
    what = f"{work} of {turn.node} is in progress" if turn.node else f"resources are unmanaged during {work}"
    begun = f", started on {turn.by}" if turn.by else ""
    return Problem(
        what + begun, turn.command, f"; {{}}{there} resumes the procedure if it was interrupted", grave=False
    )


def find_mixed_cluster_problems(board: Board) -> Iterator[Problem]:
    """Yield minor status problems about a cluster whose migration or upgrade is not complete.

    One reports that the CRM feature set is pinned so that nodes with an older release can rejoin. The other reports
    that the DC runs Pacemaker rather than hashell.
    """
    if board.kept:
        what = f"the feature set is held at {board.kept} so that nodes with an older release can rejoin"
        yield Problem(
            what, "cluster migrate --finish", "; {} raises the feature set, which locks such nodes out", grave=False
        )
    if board.foreign_dc:
        remedy, advice = (
            "configure property dc-preference=hashell",
            "; {} makes the next election choose a hashell node",
        )
        yield Problem(
            f"the DC {board.dc} runs Pacemaker, so hashell does not schedule the resources", remedy, advice, grave=False
        )
