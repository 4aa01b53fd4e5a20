"""Failures of the tools, and the exit codes for the CIB manager's result codes."""

from __future__ import annotations

from hashell.model.cib.document import Rc
from hashell.model.exit_codes import ExitCode

_EXIT_CODES: dict[int, ExitCode] = {
    Rc.EACCES: ExitCode.INSUFFICIENT_PRIV,
    Rc.EEXIST: ExitCode.EXISTS,
    Rc.EINVAL: ExitCode.SOFTWARE,
    Rc.ENOTCONN: ExitCode.DISCONNECT,
    Rc.ENXIO: ExitCode.NOSUCH,
    Rc.EOPNOTSUPP: ExitCode.UNIMPLEMENT_FEATURE,
    Rc.EPROTO: ExitCode.PROTOCOL,
    Rc.EPROTONOSUPPORT: ExitCode.PROTOCOL,
    Rc.ETIMEDOUT: ExitCode.TIMEOUT,
    Rc.NO_QUORUM: ExitCode.QUORUM,
    Rc.OLD_DATA: ExitCode.OLD,
    Rc.SCHEMA_VALIDATION: ExitCode.CONFIG,
    Rc.TRANSFORM_FAILED: ExitCode.CONFIG,
    Rc.UNKNOWN_FORMAT: ExitCode.NOSUCH,
}


class ToolError(Exception):
    """Ends the tool with a message on standard error and an exit code."""

    def __init__(self, message: str, code: ExitCode = ExitCode.USAGE) -> None:
        super().__init__(message)
        self.code = code


def exit_code_for(rc: int) -> ExitCode:
    """Return the exit code for a failed CIB request."""
    return _EXIT_CODES.get(rc, ExitCode.ERROR)
