"""Problems from the CIB managers' storage reports: failing disks and discarded configurations."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.client.durability_diagnostics import describe_storage_problems
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.status_model import Board


def list_storage_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem for each node that cannot save its CIB and each configuration discarded for a peer's."""
    for report in board.storage:
        for found in describe_storage_problems([report]):
            advice = f": {found.remedy()}; check with {{}}"
            yield Problem(found.text(), "cluster health", advice, node=report.node, grave=bool(report.error))
