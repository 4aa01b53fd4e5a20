"""The handler of `configure rollback`, which reverts committed changes with a new commit.

The changes are reverted in the working copy, which then goes through the usual checks and merge.
"""

from __future__ import annotations

from hashell.authoring.record_keeping import advise_restoring
from hashell.client.diagnostics import Note, Warned, failed
from hashell.client.undo.change import Change, revert_changes
from hashell.client.user_identity import describe_user
from hashell.model.diagnostics import HashellError
from hashell.model.values.dates import format_local_time
from hashell.operations.commit import commit_workspace
from hashell.shell.command_options import Arguments
from hashell.shell.commands.configure.working_copy import diff
from hashell.shell.commit_preview import show_plan, warn_of_risks
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_OPTIONS = ("force", "plan")


def rollback(session: Session, words: Arguments) -> None:
    """List the recorded changes, or revert the last N: `rollback [N|list] [force] [--plan]`."""
    numbers = [word for word in words if word not in _OPTIONS]
    if len(numbers) > 1 or (numbers and numbers[0] != "list" and not numbers[0].isdecimal()):
        raise usage_error(
            "configure", "rollback [N|list] [force] [--plan]", f"'{numbers[-1]}' is neither a number nor 'list'"
        )
    changes = read_recorded_changes(session)
    if numbers == ["list"]:
        _list(session, changes)
        return
    count = int(numbers[0]) if numbers else 1
    if not changes:
        raise failed(
            "there is nothing to roll back", "only changes made on this host are recorded", reason="nothing-to-undo"
        )
    if not 0 < count <= len(changes):
        raise failed(
            f"rollback takes a number from 1 to {len(changes)}, or 'list'",
            "`configure rollback list` shows the numbered changes",
            reason="invalid-value",
        )
    if session.pending:
        raise failed(
            "cannot roll back: there are uncommitted changes",
            "apply them with `commit`, discard them with `refresh`, or revert them one by one with `undo`",
            reason="uncommitted-changes",
        )
    _revert(session, changes[:count], plan_only=words.has("--plan") or "plan" in words, force="force" in words)


def read_recorded_changes(session: Session) -> list[Change]:
    """Return this user's recorded changes to the configuration, newest first. Raises HashellError."""
    cluster = session.cluster()
    try:
        return cluster.record.changes(session.cib().root)
    except OSError as error:
        raise failed(f"cannot read {cluster.record.path}: {error.strerror}", reason="cannot-read") from None


def describe_change(change: Change) -> str:
    """Describe a change in one line: `2026-03-01 14:05:12 resource stop web: web target-role=Stopped`."""
    return f"{format_local_time(change.when)}  {change.command or 'a change'}: {change.words()}"


def _describe_with_author(change: Change) -> str:
    """Describe a change in one line, with its author if that is another person."""
    stranger = change.other_author(describe_user())
    return f"{describe_change(change)} (by {stranger})" if stranger else describe_change(change)


def _list(session: Session, changes: list[Change]) -> None:
    for number, change in enumerate(changes, 1):
        session.out(f"{number:>3}  {_describe_with_author(change)}")
    session.note("`rollback N` reverts changes 1 to N" if changes else "nothing was changed yet")


def _revert(session: Session, changes: list[Change], *, plan_only: bool, force: bool) -> None:
    space = session.workspace
    space.reload()  # others may have changed it since the level was entered
    before = revert_changes(changes, space.config.root)
    for change in changes:
        session.out(f"rolling back: {_describe_with_author(change)}")
    for failure in changes[-1].failed:
        session.tell(
            Warned(
                message="a resource had already failed before the changes being rolled back, so the rollback may not "
                f"fix this failure: {failure}"
            )
        )
    if changes[0].takes_back:
        session.note(
            "the last change was a rollback, so rolling it back reapplies the original change; to go further back give "
            "a higher number, see `rollback list`"
        )
    _, known = space.findings(everything=True)
    advice = advise_restoring(space.config.root, before)
    space.config.root, space.is_restoring = before, True
    is_in_effect = space.pending
    space.keep_records()
    committed = False
    try:
        if is_in_effect and not space.pending:
            message = "nothing was rolled back: these changes concern only records about the data"
            session.tell(Warned(message=message, hint=advice))
            return
        if not space.pending:
            session.note(
                "nothing to roll back: these changes are no longer in effect, so the configuration stays as it is"
            )
            return
        diff(session, [])
        show_plan(session)
        if plan_only:
            warn_of_risks(session)
            return
        if not session.ask("Do you want to commit this?", default=True):
            session.note("rollback cancelled; nothing was done")
            return
        reverted = [change.ident for change in changes]
        committed = commit_workspace(session, space, force=force, known=known, takes_back=reverted)
    except HashellError as error:
        more = Note(message="`configure rollback list` shows earlier changes, which `rollback N` also reverts")
        raise HashellError(*error.diagnostics, more, exit_code=error.exit_code) from None
    finally:
        if not committed:
            space.reload()
