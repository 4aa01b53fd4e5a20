"""Execution statuses and OCF exit codes of agent operations, with their display names.

The CIB stores them as `op-status` and `rc-code` (docs/protocols/daemons.md 3.7 and 6.2).
"""

from __future__ import annotations

from enum import IntEnum


class ExecStatus(IntEnum):
    """The execution status of an action, independent of the agent's exit code."""

    UNKNOWN = -2
    PENDING = -1
    DONE = 0
    CANCELLED = 1
    TIMEOUT = 2
    NOT_SUPPORTED = 3
    ERROR = 4
    ERROR_HARD = 5
    ERROR_FATAL = 6
    NOT_INSTALLED = 7
    NOT_CONNECTED = 8
    INVALID = 9
    NO_FENCE_DEVICE = 10
    NO_SECRETS = 11


class OcfCode(IntEnum):
    """The exit codes of OCF agents, plus the codes that the cluster records when an agent gave no result."""

    OK = 0
    UNKNOWN_ERROR = 1
    INVALID_PARAM = 2
    UNIMPLEMENTED = 3
    INSUFFICIENT_PRIV = 4
    NOT_INSTALLED = 5
    NOT_CONFIGURED = 6
    NOT_RUNNING = 7
    PROMOTED = 8
    FAILED_PROMOTED = 9
    CONNECTION_DIED = 189
    DEGRADED = 190
    DEGRADED_PROMOTED = 191
    UNKNOWN = 193


# Exit codes that an agent may return.
OCF_CODES = frozenset(int(code) for code in OcfCode) - {int(OcfCode.CONNECTION_DIED)}

# Statuses for which the agent finished, so that its exit code is more informative.
_RETURNED = (ExecStatus.DONE, ExecStatus.ERROR, ExecStatus.ERROR_HARD, ExecStatus.ERROR_FATAL)
_ATTEMPT_WORDS = {
    -1: "Pending", 0: "Done", 1: "Cancelled", 2: "Timed out", 3: "Unsupported", 4: "Error", 5: "Hard error",
    6: "Fatal error", 7: "Not installed", 8: "Internal communication failure", 9: "Cannot execute now",
    10: "No fence device", 11: "CIB secrets unavailable",
}  # fmt: skip
_EXIT_WORDS = {
    0: "OK",
    1: "Error occurred",
    2: "Invalid parameter",
    3: "Unimplemented",
    4: "Insufficient privileges",
    5: "Not installed",
    6: "Not configured",
    7: "Not running",
    8: "Promoted",
    9: "Failed in promoted role",
    124: "Timeout occurred",
    190: "Service is active but might fail soon",
    191: "Service is promoted but might fail soon",
    193: "No exit status available",
}


def describe_exec_status(status: int) -> str:
    """Return the display name of an execution status, such as `Timed out`."""
    return _ATTEMPT_WORDS.get(status, "UNKNOWN!")


def describe_exit_code(rc: int) -> str:
    """Return the display name of an exit code, such as `Not running`."""
    text = _EXIT_WORDS.get(rc)
    if text is not None:
        return text
    return "Interrupted by signal" if 128 < rc < 256 else "Unknown exit status"


def describe_agent_result(rc: int, status: int) -> str:
    """Describe an operation's result: by exit code if the agent finished, else by execution status."""
    return describe_exit_code(rc) if status in _RETURNED else describe_exec_status(status)


def describe_failed_result(rc: int, status: int, expected: int | None) -> str:
    """Describe a failed operation's result. If the agent reported a healthy role, also name the expected one."""
    roles = {OcfCode.OK.value: "unpromoted", OcfCode.PROMOTED.value: "promoted", OcfCode.NOT_RUNNING.value: "stopped"}
    if status not in _RETURNED or rc not in (OcfCode.OK, OcfCode.PROMOTED) or expected not in roles or expected == rc:
        return describe_agent_result(rc, status)
    found = "running" if (rc, expected) == (OcfCode.OK, OcfCode.NOT_RUNNING) else roles[rc]
    return f"{found.capitalize()} instead of {roles[expected]}"
