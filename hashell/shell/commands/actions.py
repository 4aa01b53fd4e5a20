"""Runs the declared actions and other CIB edits for shell commands, and confirms their risks."""

from __future__ import annotations

import fnmatch
from collections.abc import Callable

from lxml.etree import _Element

from hashell.authoring.record_keeping import check_overrides
from hashell.client.diagnostics import failed
from hashell.grammar.edit.meta_attributes import find_overriding_members
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import RESOURCES
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, Severity
from hashell.operations.actions import DECLARATIONS, Action, Edit, edit_copy
from hashell.operations.commit import commit_edit, make_values_exact
from hashell.operations.harm import Risk
from hashell.operations.runner import Runner
from hashell.shell.session import Session

#: Judges an edit by the CIB before and after it, and raises HashellError to refuse it.
Check = Callable[[_Element, _Element], None]
_GUARD_SECONDS = 300.0


def run(verb: str, session: Session, words: list[str]) -> None:
    """Handle a command whose arguments are `SUBJECT [NODE]` or `SUBJECT…`. It is named as `actions:run VERB`."""
    if DECLARATIONS[verb].takes_node:
        run_actions(session, Action(verb, words[0], "".join(words[1:])))
    elif names := session.cib().expand_tags(words):
        run_actions(session, *(Action(verb, name) for name in names))


def force_promotion(session: Session, words: list[str]) -> None:
    """Promote an outdated replica, and wait for that, because its agent can still refuse."""
    from hashell.operations.wait import take_baseline, wait_for_goals

    action = Action("force-promote", words[0], words[1])
    risks = Runner(session, action).find_risks()
    baseline = take_baseline(session)
    runner = run_actions(session, action)
    clone = runner.before.top_of(runner.before.resource(action.subject))
    if any(runner.before.query.is_stopped(each) for each in clone.iter("primitive")):
        session.report_result(f"{action.argument} will be promoted after: resource start {clone.get('id')}")
        return
    if risks:
        session.note(
            f"{action.argument} now counts as the current replica of {action.subject}; "
            "rebuild the former primary before it rejoins"
        )
    if not session.is_file:
        _wait_for_guard(session, action.subject, action.argument)
        wait_for_goals(session, baseline, None, runner.goals)


def _wait_for_guard(session: Session, resource: str, node: str) -> None:
    """Wait until `resource guard` no longer holds a crashed instance of PAF. Raises HashellError."""
    from hashell.deploy.polling import attempts
    from hashell.model.workloads.holds import is_held

    names = [each.get("id", "") for each in session.cib().resource(resource).iter("primitive")]
    for _ in attempts(_GUARD_SECONDS, 1.0):
        if not any(is_held(session.cib().root, name, node) for name in names):
            return
        session.show_progress(f"waiting for `resource guard` to recover {resource} on {node}")
    message = f"{resource} is not promoted yet: its recovery on {node} has not ended after {_GUARD_SECONDS:.0f} s"
    raise failed(message, f"see `journalctl -u hashell-guard` on {node}", reason="timed-out")


def run_actions(session: Session, *actions: Action) -> Runner:
    """Confirm the risks of an action on one or more subjects, and run it. Raises HashellError.

    The option -w waits for its goals later. A move that removes its constraint always waits.
    """
    matched = dict.fromkeys(each for action in actions for each in _expand_pattern(session, action))
    runner = Runner(session, *(_ask_about_members(session, action) for action in matched))
    declaration = runner.declaration
    if declaration.may_delete:
        _validate_deletion(session, runner.edit)
    session.confirm_risks(runner.find_risks(), in_scripts=declaration.edit is not None or declaration.warns_of_outage)
    runner.run(None if runner.move else 0)
    session.goals += runner.goals
    if actions[0].verb == "delete" and not session.is_file:
        session.report_result(f"deleted {' '.join(each.subject for each in runner.actions)}")
    return runner


def _expand_pattern(session: Session, action: Action) -> list[Action]:
    """Return an action for each resource that a subject such as `web*` matches, if crmsh allows a pattern there."""
    if {*"*?["}.isdisjoint(action.subject) or not (action.declaration.meta or action.verb == "restart"):
        return [action]
    ids = [each.get("id", "") for each in session.cib().section("resources").iter(*RESOURCES)]
    return [replace(action, subject=name) for name in fnmatch.filter(ids, action.subject)] or [action]


def _validate_deletion(session: Session, edit: Edit) -> None:
    """Raise HashellError if a commit would reject the result, as without the last fence device. -F only warns."""
    from hashell.authoring.validation import downgrade_to_warning
    from hashell.authoring.workspace import Workspace

    space = Workspace(session.connection, session)
    space.config.root = edit_copy(space.original.root, edit)
    refused, found = space.faults()
    errors = [each for each in found if each.severity is Severity.ERROR]
    if refused or (errors and not session.options.force):
        raise HashellError(*refused, *errors)
    session.tell(*map(downgrade_to_warning, errors))


def _ask_about_members(session: Session, action: Action) -> Action:
    """Decide whether an action on a group or clone overrides the meta attributes of its members.

    The manage_children preference or a prompt decides. The default is no, because a member may have been stopped on
    purpose.
    """
    if not action.subject or not action.declaration.meta:
        return action
    if (wanted := session.preferences.get("core.manage_children")) != "ask":
        return replace(action, override=wanted == "always")
    cib, pairs = session.cib(), action.declaration.meta.items()
    against = {
        each.get("id", ""): None for pair in pairs for each in find_overriding_members(cib, action.subject, *pair)
    }
    question = f"{', '.join(against)}: conflicting setting. Override it with that of {action.subject}"
    return replace(action, override=not against or session.ask(question))


def apply_edit(session: Session, edit: Edit, *, outage: bool = False, check: Check | None = None) -> Cib:
    """Confirm the risks of a CIB edit, commit it, and return the new CIB. Raises HashellError."""
    confirm_edit(session, edit, outage=outage, check=check)
    return commit_edit(session, edit)


def confirm_edit(
    session: Session, edit: Edit, *, outage: bool = False, transient: bool = False, check: Check | None = None
) -> None:
    """Confirm the risks of a CIB edit. With `outage`, it is also a risk that a resource is left without a node.

    Set `transient` if the edit stands for a change of a status attribute, which may be a data record too. `check`
    is called first, with the CIB before and after the edit.
    """
    if not (session.checks_risks or check):
        return
    before = session.cib().root
    edited = Cib(edit_copy(before, edit))
    make_values_exact(session, before, edited)
    after = edited.root
    if check:
        check(before, after)
    if not transient:
        session.connection.approve_change()
    if session.checks_risks:
        from hashell.operations.risks import find_risks

        risks = find_risks(before, after, session.cluster().source, outage=outage)
        if transient:
            risks += map(Risk.of_data_loss, check_overrides(before, after, transient=True))
        session.confirm_risks(risks, in_scripts=True)
