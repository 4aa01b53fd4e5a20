"""How an ordering between two actions changes whether they are required, runnable or migratable.

See docs/reference/scheduler-actions.md 12.4.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.enums import Act, Rel, Role
from hashell.stack.pengine.resource_queries import role_of

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action
    from hashell.stack.pengine.decision_log import Ledger

FIRST = 1  #: result bit: the first action changed
THEN = 2  #: result bit: the then action changed

_LOST = {Act.RUNNABLE: "unrunnable", Act.OPTIONAL: "required", Act.MIGRATABLE: "unmigrateable"}


def apply_effect(ledger: Ledger | None, first: Action, then: Action, first_flags: int, kind: int) -> int:
    """Apply one ordering rule (`kind`) to two actions, and return which changed as a FIRST/THEN bit mask.

    For example, UNRUNNABLE_FIRST_BLOCKS makes `then` unrunnable if `first` is unrunnable. `first_flags` are the flags
    of `first` as evaluated for this ordering.
    """
    then_before, first_before = then.flags, first.flags
    if kind == Rel.UNRUNNABLE_FIRST_BLOCKS:
        if then.flags & Act.RUNNABLE and not first_flags & Act.RUNNABLE:
            _clear(ledger, then, Act.RUNNABLE, first)
            _clear(ledger, then, Act.MIGRATABLE, first)
    elif kind == Rel.FIRST_IMPLIES_THEN:
        if not first_flags & Act.OPTIONAL and not first.flags & Act.MIGRATABLE:
            _clear(ledger, then, Act.OPTIONAL, first)
    elif kind == Rel.FIRST_ELSE_THEN:
        if not first.flags & Act.RUNNABLE:
            _clear(ledger, then, Act.MIGRATABLE, first)
            then.flags &= ~Act.PSEUDO
    elif kind == Rel.ASYMMETRIC:
        _apply_asymmetric(ledger, first, then)
    elif kind == Rel.INTERMEDIATE_STOP:
        _apply_restart(ledger, first, then)
    else:
        _then_to_first(ledger, first, then, first_flags, kind)
    return (THEN if then.flags != then_before else 0) | (FIRST if first.flags != first_before else 0)


def _clear(ledger: Ledger | None, action: Action, flag: int, cause: Action) -> None:
    """Clear a flag, such as runnable or optional, on `action`, and record the action `cause` as the reason.

    The change goes into the scheduler's decision log `ledger`, if given. The first cause that belongs to another
    resource also becomes the reason shown to the user.
    """
    if action.flags & flag:
        action.flags &= ~flag
        if ledger is not None:
            ledger.lost(action, flag, cause)
        if action.rsc is not cause.rsc and action.reason is None:
            who = f" {cause.rsc.id}" if cause.rsc is not None else ""
            action.reason = f"{_LOST[flag]}{who} {cause.task}"


def _apply_asymmetric(ledger: Ledger | None, first: Action, then: Action) -> None:
    if then.rsc is None or first.flags & Act.RUNNABLE:
        return
    if then.flags & Act.OPTIONAL:
        role = role_of(then.rsc, True)
        if role == Role.STOPPED and then.task == "stop":
            return
        if role >= Role.STARTED and then.task == "start" and then.rsc.active_nodes == [then.node]:
            return
    _clear(ledger, then, Act.OPTIONAL, first)
    _clear(ledger, then, Act.RUNNABLE, first)


def _then_to_first(ledger: Ledger | None, first: Action, then: Action, first_flags: int, kind: int) -> None:
    then_required = not then.flags & Act.OPTIONAL
    if kind == Rel.THEN_IMPLIES_FIRST and then_required:
        if not first_flags & Act.OPTIONAL:
            _clear(ledger, first, Act.OPTIONAL, then)
        if first_flags & Act.MIGRATABLE and not then.flags & Act.MIGRATABLE:
            _clear(ledger, first, Act.MIGRATABLE, then)
    elif kind == Rel.PROMOTED_THEN_IMPLIES_FIRST and then_required:
        if then.rsc is not None and then.rsc.orig_role == Role.PROMOTED:
            _clear(ledger, first, Act.OPTIONAL, then)
            if not then.flags & Act.MIGRATABLE:
                _clear(ledger, first, Act.MIGRATABLE, then)
    elif kind == Rel.UNMIGRATABLE_THEN_BLOCKS:
        if then.flags & (Act.MIGRATABLE | Act.RUNNABLE) != Act.MIGRATABLE | Act.RUNNABLE:
            _clear(ledger, first, Act.RUNNABLE, then)
        if then_required:
            _clear(ledger, first, Act.OPTIONAL, then)


def _apply_restart(ledger: Ledger | None, first: Action, then: Action) -> None:
    restart = not then.flags & Act.OPTIONAL
    stop = not then.flags & Act.RUNNABLE and then.rsc is not None and then.rsc.managed and first.rsc is then.rsc
    if not restart and not stop:
        return
    if first.flags & Act.RUNNABLE or restart:
        _clear(ledger, first, Act.OPTIONAL, then)
    if not then.flags & Act.MIGRATABLE:
        _clear(ledger, first, Act.MIGRATABLE, then)
    if not first.flags & (Act.OPTIONAL | Act.RUNNABLE):
        _clear(ledger, then, Act.RUNNABLE, first)
