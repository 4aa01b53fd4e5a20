"""The Python API's exceptions for changes that were refused or only partly applied."""

from __future__ import annotations

from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations.conversion import convert_diagnostics
from hashell.operations.results import Message, Plan, Result


class Refused(HashellError):
    """The error for a change that differs from its reviewed dry run, or has a disruption or risk that was not allowed.

    Nothing was changed. `plan` describes what the change would have done.
    """

    def __init__(self, cause: HashellError, plan: Plan) -> None:
        super().__init__(*cause.diagnostics, exit_code=ExitCode.REFUSED)
        self.plan = plan


class Incomplete(HashellError):
    """A request failed after it had changed the cluster. `result` shows how far it got."""

    def __init__(self, cause: HashellError, result: Result) -> None:
        # REFUSED promises that nothing was changed.
        super().__init__(
            *cause.diagnostics, exit_code=ExitCode.ERROR if cause.exit_code is ExitCode.REFUSED else cause.exit_code
        )
        self.result = result


def messages_of(error: HashellError) -> tuple[Message, ...]:
    """Return the messages of an error, with secrets masked."""
    return convert_diagnostics(error.diagnostics)


def with_exit_code(error: HashellError, code: ExitCode) -> HashellError:
    """Return an error with the same diagnostics and another exit code."""
    return HashellError(*error.diagnostics, exit_code=code)
