"""Restarts resources by stopping them, waiting, and restoring their target roles."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.deploy.interrupts import all_or_nothing, uninterrupted
from hashell.grammar.edit import meta_attributes, nvpairs
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.operations.context import Context
from hashell.operations.deletions import list_unprobed
from hashell.operations.goals import UnmetGoal, explain_unmet_goal
from hashell.operations.wait import Baseline, refuse_new_fencing, take_baseline, wait_for_transition
from hashell.status.dashboard.board_builder import build_board

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.dashboard.board import Board


class Restart:
    """A restart of resources in a running cluster. Those that are not running are only started."""

    def __init__(self, context: Context, names: Sequence[str]) -> None:
        cib, board = context.cib(), context.board()
        self._context = context
        self._places = {name: list(board.places(name)) for name in names}
        self._roles = {name: _read_target_roles(cib, name) for name in names if self._places[name]}
        self._idle = [name for name in names if name not in self._roles]
        self.baseline: Baseline | None = None  #: the status before the stop, and the CIB before the start

    def stop(self, cib: Cib) -> None:
        """Make the temporary edit that stops the running resources."""
        for name in self._roles:
            meta_attributes.set_target_role(cib, name, "Stopped")

    def start_idle(self, cib: Cib) -> None:
        """Make the only lasting edit, which starts the resources that were not running."""
        for name in self._idle:
            meta_attributes.set_target_role(cib, name, "Started", follow=False)

    def run(self, seconds: float | None) -> None:
        """Stop the resources, wait for that, and order their start. Raises HashellError.

        The target roles are restored even after a failure or an interrupt. The edits' notes are not reported, because
        they would describe the change as permanent.
        """
        context = self._context
        for name in self._idle:
            context.note(f"{name} is not running")
        baseline = take_baseline(context)
        if self._roles:
            self._stop_and_wait(baseline, seconds)
        for name in self._places:
            context.note(f"ordering {name} to start")

        def start(cib: Cib) -> None:
            self._restore(cib)
            self.start_idle(cib)

        if baseline is not None and (stopped := take_baseline(context)) is not None:
            self.baseline = baseline._replace(cib=stopped.cib)
        with uninterrupted():
            context.connection.change(start)

    def report_moved(self) -> None:
        """Report the resources that came back on other nodes, which happens because a stopped one has no stickiness."""
        board = self._context.board()
        for name, before in self._places.items():
            now = list(board.places(name))
            if before and now and {*now} != {*before}:
                self._context.note(f"{name} moved from {' '.join(before)} to {' '.join(now)} during the restart")

    def _stop_and_wait(self, baseline: Baseline | None, seconds: float | None) -> None:
        context = self._context
        for name in self._roles:
            stops = ", and with it all services on that node" if context.cib().remote_node(name) else ""
            context.note(f"ordering {name} to stop{stops}")
        with all_or_nothing(context.tell, lambda: context.connection.change(self._restore)):
            before, stopping = context.connection.change(self.stop)
            has_stopped = build_stop_check(before, stopping.root, self._roles)
            # Other resources may still be recovering, so only the wait for the start judges their failures.
            code = wait_for_transition(context, None, seconds, until=has_stopped)
            board = context.board()
            if code is ExitCode.OK and baseline is not None:
                refuse_new_fencing(context, baseline, board)
            left = [
                UnmetGoal(name, f"{name} is still running on {' '.join(nodes)}")
                for name in self._roles
                if (nodes := find_still_active(board, name, self._places[name]))
            ]
        if code is not ExitCode.OK or left:
            stuck, _ = context.connection.change(self._restore)
            causes = "; ".join(explain_unmet_goal(Cib(stuck), each) for each in left)
            raise failed(
                f"cannot restart, because the stop did not complete: {causes or ' '.join(self._roles)}",
                f"`why {left[0].name}` shows the reason" if left else "`status` shows failed actions",
                reason="resource-not-stopped",
            )

    def _restore(self, cib: Cib) -> None:
        for name, kept in self._roles.items():
            for ident in _read_target_roles(cib, name):
                if ident not in kept:
                    nvpairs.delete_parameter(cib, ident, "target-role", tag="meta_attributes", keep=False)
            for ident, role in kept.items():
                nvpairs.set_parameter(cib, ident, "target-role", role, tag="meta_attributes")


def build_stop_check(before: _Element, stopping: _Element, names: Collection[str]) -> Callable[[_Element], bool]:
    """Return a test of whether a CIB shows that the named resources, and all that stop with them, have stopped.

    `before` and `stopping` are the CIB before and after the stop request. Other resources do not count, because one
    that keeps failing would prolong the outage without end.
    """
    from hashell.status.simulation.resulting_cib import cib_after_transition

    try:
        kept, left = (_list_active(build_board(cib_after_transition(cib))) for cib in (before, stopping))
    except HashellError:  # without a prediction, only an idle DC ends the wait
        return lambda _cib: False
    dependents = kept - left

    def has_stopped(cib: _Element) -> bool:
        board = build_board(cib)
        if board.partial or any(board.places(name) for name in names):
            return False
        # A resource whose history has been erased may still be running.
        unprobed = list_unprobed(cib, [*names, *dependents])
        return not unprobed and dependents.isdisjoint(_list_active(board))

    return has_stopped


def _list_active(board: Board) -> set[str]:
    return {base_name(view.id) for view in board.resources if view.kind == "primitive" and view.nodes}


def find_still_active(board: Board, name: str, before: Sequence[str]) -> list[str]:
    """Return the nodes where a resource is still active after a stop request.

    Unreachable nodes are included only if the resource was running on no reachable node. `before` lists the nodes where
    it ran before the request.
    """
    others = board.lost() if set(before) - board.lost() else set()
    return [node for node in board.places(name) if node not in others]


def _read_target_roles(cib: Cib, name: str) -> dict[str, str]:
    """Return the explicit target-role of the resource (or its enclosing clone) and of its members, by id."""
    found = {}
    for element in meta_attributes.enclosing_clone(cib.resource(name)).iter(*RESOURCES):
        pair = nvpairs.find_pair(element, "meta_attributes", "target-role")
        if pair is not None:
            found[element.get("id", "")] = pair.get("value", "")
    return found
