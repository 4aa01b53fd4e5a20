"""Restarts resources by stopping them, waiting, and restoring their target roles or lifting a ban."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING

from hashell.client.diagnostics import Warned, failed
from hashell.deploy.interrupts import all_or_nothing, uninterrupted
from hashell.grammar.edit import meta_attributes, nvpairs, relocation
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.operations.context import Context
from hashell.operations.deletions import list_unprobed
from hashell.operations.goals import Goal, UnmetGoal, explain_unmet_goal
from hashell.operations.wait import (
    Baseline,
    build_completion_check,
    refuse_new_fencing,
    take_baseline,
    wait_for_goals,
    wait_for_transition,
)
from hashell.status.dashboard.board_builder import build_board

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.dashboard.board import Board


class Restart:
    """A restart of resources in a running cluster. Those that are not running are only started.

    With `node`, only the instances on that node are restarted, and they must be running. Raises HashellError.
    """

    def __init__(self, context: Context, names: Sequence[str], node: str = "") -> None:
        cib, board = context.cib(), context.board()
        self._context, self._node = context, node
        self._places = {name: _list_places(board, name, node) for name in names}
        self._before = board
        self._roles = {name: _read_target_roles(cib, name) for name in names if self._places[name]}
        self._idle = [name for name in names if name not in self._roles]
        self._baseline: Baseline | None = None  # the status before the stop, and the CIB before the start
        self._related = {each.get("id", "") for name in names for each in cib.resource(name).iter(*RESOURCES)}
        if node and self._idle:
            message = f"cannot restart {self._idle[0]} on {node}: it is not running there"
            raise failed(message, f"`why {self._idle[0]} {node}` shows the reason", reason="resource-not-running")
        if node and context.is_file:
            raise failed("an instance cannot be restarted in a CIB file", reason="live-cluster-required")

    def stop(self, cib: Cib) -> None:
        """Make the temporary edit that stops the running resources."""
        for name in self._roles:
            if self._node:
                relocation.ban_for_restart(cib, name, self._node)
            else:
                meta_attributes.set_target_role(cib, name, "Stopped")

    def start_idle(self, cib: Cib) -> None:
        """Make the only lasting edit, which starts the resources that were not running."""
        for name in self._idle:
            meta_attributes.set_target_role(cib, name, "Started", follow=False)

    def run(self, seconds: float | None) -> None:
        """Stop the resources, wait for that, and order their start. Raises HashellError.

        The temporary edit is reverted even after a failure or an interrupt. The edits' notes are not reported, because
        they would describe the change as permanent.
        """
        context = self._context
        baseline = take_baseline(context)
        if self._roles:
            self._stop_and_wait(baseline, seconds)

        def start(cib: Cib) -> None:
            self._restore(cib)
            self.start_idle(cib)

        if baseline is not None and (stopped := take_baseline(context)) is not None:
            self._baseline = baseline._replace(cib=stopped.cib, related=self._related)
        with uninterrupted():
            context.connection.change(start)

    def wait(self, seconds: float | None, goals: Sequence[Goal] | None) -> None:
        """Wait for the start, as `wait_for_goals` does, but not for another resource that keeps failing."""
        baseline, until = self._baseline, None
        if baseline is not None:
            until = build_start_check(baseline.board, self._places, self._related, self._node)
        wait_for_goals(self._context, baseline, seconds, goals, until=until, step=f"starting {' '.join(self._places)}")

    def report(self) -> None:
        """Report where the resources run now. That may be elsewhere, because a stopped one has no stickiness."""
        board = self._context.board()
        for name, before in self._places.items():
            places = {each for each in board.places(name) if each in before or each not in self._before.places(name)}
            now = " ".join(sorted(places))
            if not now:
                if not board.partial:
                    message = f"{name} is not running{f' on {self._node}' if self._node else ''}"
                    self._context.tell(Warned(message=message, hint=f"`why {name}` shows the reason"))
            elif not before:
                self._context.note(f"started {name} on {now}; it was not running")
            elif places != {*before}:
                self._context.note(f"restarted {name} on {now}; it ran on {' '.join(sorted(before))} before")
            else:
                self._context.note(f"restarted {name} on {now}")
            if self._node and (promoted := {*board.primaries(name)} - {*self._before.primaries(name)}):
                self._context.note(f"{name} is now promoted on {' '.join(sorted(promoted))}")

    def _stop_and_wait(self, baseline: Baseline | None, seconds: float | None) -> None:
        context = self._context
        for name in filter(context.cib().remote_node, self._roles):
            context.note(f"stopping {name} also stops all services on that node")
        with all_or_nothing(context.tell, lambda: context.connection.change(self._restore)):
            before, stopping = context.connection.change(self.stop)
            dependents = predict_stops(before, stopping.root)
            self._related |= dependents or set()
            has_stopped = build_stop_check(self._roles, dependents, self._node)
            # Other resources may still be recovering, so only the wait for the start judges their failures.
            code = wait_for_transition(
                context, None, seconds, until=has_stopped, step=f"stopping {' '.join(self._roles)}"
            )
            board = context.board()
            if code is ExitCode.OK and baseline is not None:
                refuse_new_fencing(context, baseline, board)
            left = [
                UnmetGoal(name, f"{name} is still running on {' '.join(nodes)}")
                for name in self._roles
                if (nodes := find_still_active(board, name, self._places[name], self._node))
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
            if self._node:
                relocation.end_restart_ban(cib, name, self._node)
                continue
            for ident in _read_target_roles(cib, name):
                if ident not in kept:
                    nvpairs.delete_parameter(cib, ident, "target-role", tag="meta_attributes", keep=False)
            for ident, role in kept.items():
                nvpairs.set_parameter(cib, ident, "target-role", role, tag="meta_attributes")


def predict_stops(before: _Element, stopping: _Element) -> set[str] | None:
    """Return the primitives that stop because of a request, given the CIB before and after it, or None if unknown."""
    from hashell.prediction.resulting_cib import cib_after_transition

    try:
        kept, left = (_list_active(build_board(cib_after_transition(cib))) for cib in (before, stopping))
    except HashellError:
        return None
    return kept - left


def build_stop_check(names: Collection[str], dependents: set[str] | None, node: str = "") -> Callable[[_Element], bool]:
    """Return a test of whether a CIB shows that the named resources, and the `dependents`, have stopped.

    Other resources do not count, because one that keeps failing would prolong the outage without end.
    """
    if dependents is None:  # without a prediction, only an idle DC ends the wait
        return lambda _cib: False

    def has_stopped(cib: _Element) -> bool:
        board = build_board(cib)
        if board.partial or any(_list_places(board, name, node) for name in names):
            return False
        # A resource whose history has been erased may still be running.
        unprobed = list_unprobed(cib, [*names, *dependents])
        return not unprobed and dependents.isdisjoint(_list_active(board))

    return has_stopped


def build_start_check(
    before: Board, names: Collection[str], related: Collection[str], node: str = ""
) -> Callable[[_Element], bool]:
    """Return a test of whether a CIB shows a finished restart, as `build_completion_check` does.

    `related` has the named resources, their members, and what stopped with them.
    """

    def has_started(board: Board) -> bool:
        # No promotion is planned until the agent has set a score.
        return all(
            _list_places(board, name, node) and len(board.primaries(name)) >= len(before.primaries(name))
            for name in names
        )

    return build_completion_check(before, related, has_started)


def _list_places(board: Board, name: str, node: str) -> list[str]:
    """Return the nodes where a resource is active. If a node is given, the others do not count."""
    return [each for each in board.places(name) if node in ("", each)]


def _list_active(board: Board) -> set[str]:
    return {base_name(view.id) for view in board.resources if view.kind == "primitive" and view.nodes}


def find_still_active(board: Board, name: str, before: Sequence[str], node: str = "") -> list[str]:
    """Return the nodes where a resource is still active after a stop request.

    Unreachable nodes are included only if the resource was running on no reachable node. `before` lists the nodes where
    it ran before the request.
    """
    others = board.lost() if set(before) - board.lost() else set()
    return [each for each in _list_places(board, name, node) if each not in others]


def _read_target_roles(cib: Cib, name: str) -> dict[str, str]:
    """Return the explicit target-role of the resource (or its enclosing clone) and of its members, by id."""
    found = {}
    for element in meta_attributes.enclosing_clone(cib.resource(name)).iter(*RESOURCES):
        pair = nvpairs.find_pair(element, "meta_attributes", "target-role")
        if pair is not None:
            found[element.get("id", "")] = pair.get("value", "")
    return found
