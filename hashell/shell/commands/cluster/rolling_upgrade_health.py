"""Cluster health and resource location checks used during a rolling upgrade or migration."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator, Sequence

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.query.agent_class_and_type import is_fence_agent
from hashell.shell.commands.cluster.local_cluster_access import SessionCluster
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.status_model import Board, ResourceView

_SETTLE_SECONDS = 120.0
_POLL_SECONDS = 0.5


class WatchedCluster(SessionCluster):
    """Gives a rolling upgrade or migration the cluster's health and resource states, through a shell session."""

    def settle(self) -> ExitCode:
        """Wait until the cluster is idle, without progress messages, because a rolling operation waits many times."""
        self._session.end_line()  # the node may have restarted, which breaks the connection
        deadline = time.monotonic() + _SETTLE_SECONDS
        while True:
            try:
                idle = self.ask(lambda cluster: cluster.wait_idle(max(1.0, deadline - time.monotonic())))
            except HashellError as error:
                if error.exit_code != ExitCode.DISCONNECT or time.monotonic() > deadline:
                    raise
                time.sleep(_POLL_SECONDS)
            else:
                return ExitCode.OK if idle else ExitCode.TIMEOUT

    def troubles(self) -> Sequence[str]:
        board = self._session.board()
        # Stopped resources are checked separately (`missing`). The node being worked on gets no exemption here.
        found = problems_of(replace(board, turns=()))
        grave = [problem.what for problem in found if problem.grave and not problem.down]
        return [*grave, *(f"{node.name} is joining" for node in board.nodes if node.state == "pending")]

    def services(self) -> frozenset[str]:
        return _names(self._session.board(), lambda resource: bool(resource.nodes) and resource.managed)

    def movable(self, node: str) -> frozenset[str]:
        return _names(self._session.board(), lambda resource: node in resource.nodes and resource.managed)

    def missing(self, names: Collection[str]) -> Sequence[str]:
        """Return the named resources that are not running, except those that were deleted or stopped on purpose."""
        board = self._session.board()
        wanted = _names(board, lambda resource: resource.target_role.lower() != "stopped")
        running = _names(board, lambda resource: bool(resource.nodes))
        return sorted(wanted.intersection(names) - running)


def _names(board: Board, wanted: Callable[[ResourceView], bool]) -> frozenset[str]:
    """Return the ids of the primitives that match a predicate, excluding fence devices.

    Clone instance numbers are removed.
    """

    def found() -> Iterator[str]:
        for resource in board.resources:
            if resource.kind == "primitive" and not is_fence_agent(resource.agent) and wanted(resource):
                yield resource.id.partition(":")[0]

    return frozenset(found())
