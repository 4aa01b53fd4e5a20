"""Wrappers for shell commands that print errors, wait for the cluster (-w) and emit JSON or XML results."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext

from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.shell.session import Session

Work = Callable[[], ExitCode]


def report_errors(session: Session, work: Work) -> ExitCode:
    """Run a command's function, print any error, and return the exit code.

    An unexpected exception is written to a crash file.
    """
    try:
        with session.connection.deferring_caveats():
            return work()
    except HashellError as error:
        from hashell.shell.voters import explain_voter_errors

        session.tell(*explain_voter_errors(session, error.diagnostics))
        return error.exit_code if error.exit_code is not ExitCode.OK else ExitCode.ERROR
    except BrokenPipeError:
        return ExitCode.ERROR
    except Exception as error:  # noqa: BLE001
        from hashell.shell.crash_reports import report_crash

        session.tell(report_crash(error))
        return ExitCode.SOFTWARE


def run_and_wait(session: Session, work: Work, *, always: bool = False) -> ExitCode:
    """Run a command and, if the user gave -w, wait until the cluster reaches the requested state.

    The wait is skipped if the command failed or has waited itself. Unless `always` is true, it is also skipped if the
    command neither changed the cluster nor named a state to wait for.
    """
    session.goals, session.has_waited = [], False
    if not session.options.wait:
        return work()
    from hashell.operations.wait import take_baseline, wait_for_transition

    baseline, count = take_baseline(session), session.connection.change_count
    with _holding_results(session) as results:
        code = work()
        is_needed = always or session.goals or session.connection.change_count > count
        if code is not ExitCode.OK or not is_needed or session.has_waited:
            return code
        with _waiting_for_monitor(session) if session.options.is_from_monitor else nullcontext():
            step = "waiting for the cluster" if results else ""
            return wait_for_transition(session, baseline, goals=session.goals, step=step)


@contextmanager
def _holding_results(session: Session) -> Iterator[list[str]]:
    """Print the results of an action after the `with` block, even if its wait fails, because the change was made."""
    results: list[str] = []
    outer, session.results = session.results, results
    try:
        yield results
    finally:
        session.results = outer
        for message in results:
            session.note(message)


@contextmanager
def _waiting_for_monitor(session: Session) -> Iterator[None]:
    """Hide the progress of a wait, and end it without an error if a command that has no goals stopped this node."""
    session.hides_notes = True
    try:
        yield
    except HashellError as error:
        if session.goals or error.exit_code is not ExitCode.DISCONNECT:
            raise
    finally:
        session.hides_notes = False


def report_change(session: Session, command: str, work: Work) -> ExitCode:
    """Run a modifying command and, for JSON or XML output, print its result as one document.

    The document is printed on failure too, and states whether anything changed.
    """
    if session.output.form == "text":
        return work()
    count = session.connection.change_count
    code, lines = session.output.capture(lambda: report_errors(session, work))
    session.output.document(command, int(code), lines, changed=session.connection.change_count > count)
    return code
