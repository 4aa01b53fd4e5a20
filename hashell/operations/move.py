"""Moves a resource with a location constraint, and removes the constraint once it is no longer needed.

Whether the constraint is still needed depends on the cluster's state and its next transition.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import deepcopy
from functools import cached_property
from typing import TYPE_CHECKING

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Note, Warned, failed
from hashell.client.fencing.gaps import fencing_gap_warnings_for_edit
from hashell.deploy.interrupts import uninterrupted
from hashell.grammar.edit import relocation
from hashell.grammar.edit.meta_attributes import set_meta, set_target_role
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.values.ids import base_name
from hashell.operations.actions import MoveRequest, edit_copy
from hashell.operations.context import Context
from hashell.operations.goals import State
from hashell.operations.restart import predict_stops
from hashell.operations.wait import build_completion_check, has_actions_left, take_baseline, wait_for_transition
from hashell.prediction.plan import plan_of
from hashell.status.dashboard.board_builder import read_board

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.status.dashboard.board import Board

_STICKINESS = ("100", "1000", "10000", "100000")  # an infinite one would also resist later moves


class Move:
    """A move of one resource to another node in a running cluster.

    The callback `edit` adds the location constraints to a CIB. `node` is the target node. If it is "", the resource may
    move to any node that is not in `away_from`.

    Call `begin`, wait until the move has finished, and then call `end`. If a step raises HashellError, call `roll_back`
    to restore the previous constraints. To stop waiting and let the cluster finish the move on its own, call `leave`.
    """

    def __init__(
        self, cluster: Cluster, name: str, edit: Callable[[Cib], object], node: str = "", away_from: Sequence[str] = ()
    ) -> None:
        self._cluster, self._name, self._edit = cluster, name, edit
        self._node, self._away_from = node, list(away_from)
        self._origin: Cib | None = None
        self._begun = False
        self._is_led = False  # whether it has a promoted instance; if so, that role is moved
        self.holds = False  #: whether `end` left a constraint, as the resource would move again without it

    @property
    def goal(self) -> str:
        return f"to {self._node}" if self._node else f"away from {' '.join(self._away_from)}"

    @property
    def _before(self) -> dict[str, Element]:
        """The move and ban constraints that existed before this move."""
        return _constraints(self._origin) if self._origin is not None else {}

    @cached_property
    def related(self) -> set[str]:
        """The resource, its members, what depends on it, and what the move displaces. Call `begin` first."""
        assert self._origin is not None
        before = self._origin.root
        stopping = edit_copy(before, lambda cib: set_target_role(cib, self._name, "Stopped"))
        dependents = predict_stops(before, stopping)
        if dependents is None:  # without a prediction, any resource may depend on it
            return {each.get("id", "") for each in before.iter(*RESOURCES)}
        members = {each.get("id", "") for each in self._origin.resource(self._name).iter(*RESOURCES)}
        caused = {*plan_of(edit_copy(before, self._edit)).changes} - {*plan_of(before).changes}
        return members | dependents | {base_name(change.id) for change in caused}

    def has_arrived(self, board: Board) -> bool:
        """Return whether the resource is at its target, in the role that is moved."""
        nodes = self._locate(board)
        return self._node in nodes if self._node else bool(nodes) and not set(self._away_from) & set(nodes)

    async def begin(self) -> None:
        self._origin = Cib(await self._cluster.cib())
        self._is_led = bool((await read_board(self._cluster)).primaries(self._name))
        self._begun = True
        await self._cluster.change(self._edit)

    async def roll_back(self) -> None:
        """Remove a resource move's temporary location constraints, and restore those that existed before.

        This is safe even if the move was interrupted while being set up. Constraints that are meant to stay
        (`self.holds`) are not touched.
        """
        if self._begun and not self.holds and self._restore_constraints(Cib(await self._cluster.newest())):
            await self._cluster.change(self._restore_constraints)

    async def leave(self) -> list[Diagnostic]:
        """Stop waiting for a resource move, let the cluster finish it, and return messages for the user.

        The move's location constraint stays for now. Without it, a resource already stopped for the move would restart
        on its old node after a needless outage.
        """
        try:
            if not self._begun or not self._changed_constraints(Cib(await self._cluster.newest())):
                return []
            return await self.end(settled=False)
        except HashellError as error:
            return [Warned(message=each.text(), hint=each.remedy()) for each in error.diagnostics]

    def _restore_constraints(self, cib: Cib) -> bool:
        """Restore the location constraints that existed before the move, and return whether the CIB changed."""
        made = self._changed_constraints(cib)
        relocation.remove_constraints(cib, made)
        missing = self._before.keys() - _constraints(cib).keys()
        cib.section("constraints").extend(deepcopy(e) for name, e in self._before.items() if name in missing)
        return bool(made or missing)

    async def end(self, settled: bool) -> list[Diagnostic]:
        """Finish a resource move by removing its temporary constraints, and return messages for the user.

        The constraints stay if the resource would move again without them. `settled` is whether the wait for the
        move has succeeded. Raises HashellError if the resource has not reached its target, or if, without `settled`,
        an action is left for a related resource.
        """
        board = await read_board(self._cluster)
        nodes, has_arrived = self._locate(board), self.has_arrived(board)
        cib = Cib(await self._cluster.cib())
        made = self._changed_constraints(cib)
        if not settled and (not has_arrived or has_actions_left(cib.root, self.related)):
            self.holds = True
            raise failed(
                f"{self._name} is still moving {self.goal}, so {_describe_remaining(made)}",
                f"run `resource clear {self._name}` when the move has finished",
                reason="timed-out",
            )
        if not has_arrived:
            place = f"{'promoted on' if self._is_led else 'on'} {' '.join(nodes) or 'no node'}"
            goal = "there" if self._node else "elsewhere"
            raise failed(
                f"{self._name} did not move {goal}: it is {place}; the move constraint was removed",
                f"`why {self._name}{' ' + self._node if self._node else ''}` shows the reason",
                reason="resource-not-moved",
            )
        arrived = f"{self._name} {'is promoted' if self._is_led else 'runs'} on {' '.join(nodes)}"
        without = Cib(deepcopy(cib.root))
        relocation.remove_constraints(without, made)
        if plan_of(without.root) != plan_of(cib.root):
            stays = Warned(
                message=f"without its move constraint, {self._name} would move again, so {_describe_remaining(made)}",
                hint=self._advise_on_staying(cib, without),
            )
            self.holds = True
            return [
                Note(message=arrived),
                stays,
                *fencing_gap_warnings_for_edit(without if self._origin is None else self._origin, cib),
            ]
        await self._cluster.change(lambda cib: relocation.remove_constraints(cib, made))
        return [Note(message=f"{arrived}; {_describe_removed(made)}")]

    def _advise_on_staying(self, held: Cib, without: Cib) -> str:
        """Return how to do without the move's constraints. A stickiness is advised only if the scheduler honours it."""
        plan, clear = plan_of(held.root), f"`resource clear {self._name}`"
        for score in _STICKINESS:
            trial = Cib(deepcopy(without.root))
            set_meta(trial, self._name, "resource-stickiness", score)
            if plan_of(trial.root) == plan:
                command = f"resource meta {self._name} set resource-stickiness {score}"
                return f"to keep it in place without the constraint, run `{command}`, then {clear}"
        return f"{clear} lets it move"

    def _locate(self, board: Board) -> list[str]:
        return board.primaries(self._name) if self._is_led else list(board.places(self._name))

    def _changed_constraints(self, cib: Cib) -> list[str]:
        """Return the ids of the move and ban constraints added or changed since this resource move began."""
        before = self._before
        return [
            name
            for name, now in _constraints(cib).items()
            if name not in before or not are_elements_equal(now, before[name])
        ]


def _describe_remaining(made: Sequence[str]) -> str:
    return f"{made[0]} stays" if len(made) == 1 else f"{' and '.join(made)} stay"


def _describe_removed(made: Sequence[str]) -> str:
    if len(made) == 1:
        return f"removed the temporary constraint {made[0]}"
    return f"removed the temporary constraints {' and '.join(made)}"


def _constraints(cib: Cib) -> dict[str, Element]:
    """Return the constraints created by `resource move` and `resource ban`, by id."""
    found = {e.get("id", ""): e for e in cib.root.iterfind("configuration/constraints/rsc_location")}
    return {name: element for name, element in found.items() if name.startswith(("cli-prefer-", "cli-ban-"))}


def _warn_of_restart(before: Board, after: Board, move: Move) -> list[Diagnostic]:
    """Return a warning for each moved resource whose live migration has failed between two states."""
    known = {(failure.key, failure.when) for failure in before.failures}
    return [
        Warned(
            message=f"the live migration of {failure.resource} failed, so it was restarted",
            hint=f"`history resource {failure.resource}` shows what was logged",
        )
        for failure in after.failures
        if failure.operation in ("migrate_to", "migrate_from")
        if (failure.key, failure.when) not in known and failure.resource in move.related
    ]


def move_and_wait(context: Context, request: MoveRequest, seconds: float | None) -> bool:
    """Move a running resource by adding a location constraint, and wait until the move has finished.

    Return whether the constraint stays. If an error occurs, it is rolled back. Ctrl-C only ends the waiting, and the
    move continues. An unrelated resource that keeps failing does not prolong the wait.
    """
    context.connection.approve_change()
    move = Move(context.cluster(), request.action.subject, request.edit, request.action.argument, request.origins)
    baseline = take_baseline(context)
    try:
        context.run(move.begin())
        until = None
        if baseline is not None and baseline.board.failures:
            baseline = baseline._replace(related=move.related)
            until = build_completion_check(baseline.board, move.related, move.has_arrived)
        # `Move.end` checks the node, with an error that also says what became of the constraint.
        goals = [goal for goal in request.goals if goal.state is State.COMPLETE]
        code = wait_for_transition(
            context, baseline, seconds, goals, until=until, step=f"moving {request.action.subject} {move.goal}"
        )
        messages = context.run(move.end(settled=code is ExitCode.OK))
    except HashellError:
        with uninterrupted():
            context.run(move.roll_back())
        raise
    except KeyboardInterrupt:
        context.tell(*context.run(move.leave()))
        raise
    if baseline is not None:
        context.tell(*_warn_of_restart(baseline.board, context.run(read_board(context.cluster())), move))
    context.tell(*messages)
    context.has_waited = code is ExitCode.OK
    return move.holds
