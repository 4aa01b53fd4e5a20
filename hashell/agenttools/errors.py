"""Failures of the tools, and the exit codes for the CIB manager's result codes."""

from __future__ import annotations

import errno

from hashell.model.cib.document import Rc, rc_text
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.result_codes import describe_exit_code
from hashell.stack.wire.cib.client import CibError
from hashell.stack.wire.corosync.ipc_clients import CorosyncError
from hashell.stack.wire.crmd.client import CrmdError
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied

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
#: The values of the `message` attribute in XML results, for the exit codes that agents do not use.
_STATUS_NAMES: dict[int, str] = {
    ExitCode.USAGE: "Incorrect usage",
    ExitCode.DATAERR: "Invalid data given",
    ExitCode.NOINPUT: "Input file not available",
    ExitCode.NOUSER: "User does not exist",
    ExitCode.NOHOST: "Host does not exist",
    ExitCode.UNAVAILABLE: "Necessary service unavailable",
    ExitCode.SOFTWARE: "Internal software bug",
    ExitCode.OSERR: "Operating system error occurred",
    ExitCode.OSFILE: "System file not available",
    ExitCode.CANTCREAT: "Cannot create output file",
    ExitCode.IOERR: "I/O error occurred",
    ExitCode.TEMPFAIL: "Temporary failure, try again",
    ExitCode.PROTOCOL: "Protocol violated",
    ExitCode.NOPERM: "Insufficient privileges",
    ExitCode.CONFIG: "Invalid configuration",
    ExitCode.FATAL: "Fatal error occurred, will not respawn",
    ExitCode.PANIC: "System panic required",
    ExitCode.DISCONNECT: "Not connected",
    ExitCode.OLD: "Update was older than existing configuration",
    ExitCode.DIGEST: "Digest mismatch",
    ExitCode.NOSUCH: "No such object",
    ExitCode.QUORUM: "Quorum required",
    ExitCode.UNSAFE: "Operation not safe",
    ExitCode.EXISTS: "Requested item already exists",
    ExitCode.MULTIPLE: "Multiple items match request",
    ExitCode.EXPIRED: "Requested item has expired",
    ExitCode.NOT_YET_IN_EFFECT: "Requested item is not yet in effect",
    ExitCode.INDETERMINATE: "Could not determine status",
    ExitCode.UNSATISFIED: "Not applicable under current conditions",
    114: "DC is not yet elected",
    ExitCode.TIMEOUT: "Timeout occurred",
}


class ToolError(Exception):
    """Ends the tool with a message on standard error and an exit code."""

    def __init__(self, message: str, code: ExitCode = ExitCode.USAGE) -> None:
        super().__init__(message)
        self.code = code


#: The failures that a tool reports without a traceback.
EXPECTED_ERRORS = (ToolError, HashellError, CibError, CrmdError, CorosyncError, Denied, IpcError, OSError)


def explain_error(error: Exception) -> tuple[str, ExitCode]:
    """Convert an exception raised by a command-line tool to an error message and a Pacemaker exit code."""
    match error:
        case ToolError():
            return str(error), error.code
        case HashellError():
            return str(error), error.exit_code
        case CibError():
            caveat = f"; the change is in effect ({error.caveat})" if error.caveat else ""
            return f"Call failed: {rc_text(error.rc)}{caveat}", exit_code_for(error.rc)
        case Denied() | IpcError(errno=errno.EACCES | errno.EPERM):
            return "permission denied; run it as root", ExitCode.INSUFFICIENT_PRIV
        case IpcError():  # agents search the message for "not connected"
            return f"not connected to the cluster: {error}", ExitCode.DISCONNECT
        case TimeoutError():
            return "the cluster did not reply in time", ExitCode.TIMEOUT
    return str(error), ExitCode.ERROR


def describe_status(code: int) -> str:
    """Return the standard name of a tool's exit code, such as `No such object`."""
    return _STATUS_NAMES.get(code) or describe_exit_code(code)


def exit_code_for(rc: int) -> ExitCode:
    """Return the exit code for a failed CIB request."""
    return _EXIT_CODES.get(rc, ExitCode.ERROR)
