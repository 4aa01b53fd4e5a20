"""Runs actions. Every front end calls `find_risks`, confirms the risks in its own way, and then calls `run`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property, reduce
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import require_visible
from hashell.operations.actions import Action, MoveRequest, prepare_move
from hashell.operations.commit import commit_edit
from hashell.operations.context import Context
from hashell.operations.goals import Goal, State

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.sources import Source
    from hashell.operations.harm import Risk
    from hashell.operations.restart import Restart
    from hashell.status.membership.ring_status import RingView

#: The goals that cannot appear to be met while the cluster is still working on them.
_FINAL_STATES = (State.STOPPED, State.PROMOTED, State.UNPROMOTED, State.OFF_NODE, State.STANDBY)


class Runner:
    """Runs one action on one or more subjects, with a single commit. Everything here may raise HashellError."""

    def __init__(self, context: Context, *actions: Action) -> None:
        self._context, self.before = context, context.cib()
        first = actions[0]
        self.declaration = first.declaration
        # These act on what runs or has failed, so they would silently do nothing about what is hidden.
        if first.verb in ("restart", "cleanup", "refresh") or (first.verb in ("move", "ban") and not first.argument):
            require_visible(self.before.root, f"the state of {first.subject or 'the resources'}")
        self.actions = [each for action in actions for each in self._expand(action)]
        state = self.declaration.goal
        self.goals = [Goal(each.subject, state, each.argument) for each in self.actions] if state else []
        self.move: MoveRequest | None = None  #: a move whose constraint `run` removes, if it waits
        if first.verb == "move":
            move = prepare_move(self.before, first)
            self.goals, self.move = move.goals, move if move.is_temporary and not context.is_file else None
        self.restart: Restart | None = None
        if first.verb == "restart" and (first.argument or not context.is_file):
            from hashell.operations import restart

            self.restart = restart.Restart(context, [each.subject for each in self.actions], first.argument)

    def _expand(self, action: Action) -> list[Action]:
        """Return the actions that a request stands for: one for each resource of a tag, and a ban with its node."""
        if action.verb == "ban" and not action.argument:
            self.before.resource(action.subject)
            has_status = self.before.root.find("status/node_state") is not None
            current = list(self._context.board().places(action.subject)) if has_status else []
            if len(current) != 1:
                message, hint = f"{action.subject} runs on {len(current)} nodes", f"ban {action.subject} NODE"
                raise failed(message, f"name the node: {hint}", reason="ambiguous-target")
            return [replace(action, argument=current[0])]
        if self.declaration.edit is None or self.declaration.on_node or action.verb in ("move", "rollback"):
            return [action]
        return [replace(action, subject=name) for name in self.before.expand_tags([action.subject])]

    def edit(self, cib: Cib) -> None:
        """Make the change to the configuration."""
        if self.restart is not None:
            self.restart.start_idle(cib)
            return
        for action in self.actions:
            action.edit(cib)

    @cached_property
    def _ring(self) -> RingView | None:
        """The current votes, if the action can cost quorum."""
        if self.actions[0].verb != "fence":
            return None
        from hashell.operations.node_loss import read_votes

        return read_votes(self._context)

    def predict(self) -> _Element:
        """Return the CIB as it would be afterwards."""
        return reduce(lambda cib, action: action.predict(cib, self._ring), self.actions, self.before.root)

    def find_risks(self) -> list[Risk]:
        """Return the risks that the user must see first. Changing a CIB file has none."""
        if not self._context.checks_risks or not self.actions:
            return []
        from hashell.operations.harm import Harm, Risk

        risks = find_action_risks(self.actions, self.before.root, self.predict(), self._context.cluster().source)
        if self.actions[0].verb == "fence" and (self._ring is None or self._ring.votes is None):
            risks.append(Risk(Harm.OUTAGE, "the votes cannot be read, so the other nodes may lose quorum"))
        return risks

    def run(self, seconds: float | None, *, is_edit_needed: bool = True, until_idle: bool = True) -> bool:
        """Make the change and wait for its goals. Return whether an edit of the configuration remains.

        `seconds` is as for `wait_for_goals`. Without `until_idle`, the wait need not last for unrelated actions.
        """
        context = self._context
        if self.restart is not None:
            self._run_restart(self.restart, seconds)
            return False
        if seconds == 0 or context.is_file:
            return self._execute(is_edit_needed, seconds)
        from hashell.operations.move import move_and_wait
        from hashell.operations.wait import take_baseline, wait_for_goals

        if self.move is not None:
            stays = move_and_wait(context, self.move, seconds)
            context.is_committed = True
            return stays
        baseline = take_baseline(context)
        if baseline is not None:
            baseline = baseline._replace(targets=tuple(each.subject for each in self.actions if each.verb == "fence"))
        is_edited = self._execute(is_edit_needed, seconds)
        wait_for_goals(
            context, baseline, seconds, self.goals, until=None if until_idle else self._build_arrival_check()
        )
        return is_edited

    def _run_restart(self, restart: Restart, seconds: float | None) -> None:
        """Restart resources. The stop is awaited even if `seconds` is 0, because the start must follow it."""
        restart.run(seconds or None)
        self._context.is_committed = True
        restart.wait(seconds, self.goals)

    def _execute(self, is_edit_needed: bool, seconds: float | None) -> bool:
        context, request = self._context, self.declaration.request
        is_edited = self.declaration.edit is not None and is_edit_needed
        if is_edited:
            reverted = [each.change.ident for each in self.actions if each.change]
            must_stop = self.declaration.may_delete
            with context.accepting(self.declaration.overrides):
                commit_edit(context, self.edit, must_stop=must_stop, seconds=seconds, takes_back=reverted)
        elif self.declaration.edit is not None:
            context.connection.check_stored()
        if self.declaration.on_ticket:
            context.connection.approve_change()
        if request is not None:
            for action in self.actions:
                context.connection.result_of(request(context.cluster(), action))
        context.is_committed = True
        return is_edited

    def _build_arrival_check(self) -> Callable[[_Element], bool] | None:
        if not self.goals or any(goal.state not in _FINAL_STATES for goal in self.goals):
            return None
        from hashell.operations.wait import build_arrival_check

        return build_arrival_check(self._context.run(self._context.cluster().newest()), self.goals)


def find_action_risks(
    actions: Sequence[Action], before: _Element, after: _Element, source: Source | None
) -> list[Risk]:
    """Return the risks of one action on several subjects, given the CIB before it and its predicted result."""
    from hashell.operations.harm import Harm
    from hashell.operations.risks import find_fencing_risks, find_missed_goals, find_risks
    from hashell.status.dashboard.board_builder import build_board

    first, subjects = actions[0], {action.subject for action in actions}
    if first.declaration.may_delete:
        return _find_deletion_risks(before, after, source)
    # A user who names every node intends to stop the whole cluster.
    is_total = first.declaration.on_node and set(Cib(before).member_names()) <= subjects
    outage = first.declaration.warns_of_outage and not first.force and not is_total
    named = subjects if first.verb in ("stop", "restart") else ()
    risks = find_risks(before, after, source, named=named, outage=outage, is_recovery=first.declaration.is_fencing)
    if first.declaration.is_fencing:
        risks = [*find_fencing_risks(first.verb, first.subject, before, after), *risks]
    if first.verb == "move" and not any(risk.harm is Harm.OUTAGE for risk in risks):
        risks += find_missed_goals(f"move of {first.subject}", after, prepare_move(Cib(before), first).goals)
    # A restart does not wait for instances on lost nodes, so they would make this prediction too pessimistic.
    if first.verb == "restart" and not build_board(before).lost():
        state = State.OFF_NODE if first.argument else State.STOPPED
        stops = [Goal(action.subject, state, action.argument) for action in actions]
        risks += find_missed_goals(f"restart of {' '.join(goal.name for goal in stops)}", after, stops)
    return [risk._replace(hazard=None) if risk.hazard in first.declaration.overrides else risk for risk in risks]


def _find_deletion_risks(before: _Element, after: _Element, source: Source | None) -> list[Risk]:
    """Return the risks of stopping resources and of then deleting them. Raises HashellError."""
    from hashell.authoring.deletion_checks import deleted_resources
    from hashell.operations.deletions import (
        build_stopping_cib,
        list_deleted_services,
        list_unprobed,
        require_stops,
        select_active,
    )
    from hashell.operations.harm import Harm, Risk
    from hashell.operations.risks import find_risks
    from hashell.status.dashboard.board_builder import build_board

    stopping = build_stopping_cib(before, require_stops(before, after))
    running = select_active(build_board(before), deleted_resources(before, after))
    risks = [risk for cib in (stopping, after) for risk in find_risks(before, cib, source, named=running)]
    if running:
        risks.append(Risk(Harm.OUTAGE, f"{', '.join(running)} will be stopped and then deleted"))
    if unprobed := [
        name for name in list_unprobed(before, list_deleted_services(before, after)) if name not in running
    ]:
        risks.append(Risk(Harm.OUTAGE, f"{', '.join(unprobed)} may be running, and will be stopped and then deleted"))
    return list(dict.fromkeys(risks))
