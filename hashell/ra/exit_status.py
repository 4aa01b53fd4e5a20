"""Conversion of an agent process's exit into an operation result and exit reason."""

from __future__ import annotations

import signal
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.model.operation import OperationResult
from hashell.model.result_codes import OCF_CODES, ExecStatus, OcfCode
from hashell.model.values.durations import readable_interval
from hashell.ra.agent_types import AgentId
from hashell.ra.exec_errors import explain_exec_error

if TYPE_CHECKING:
    from hashell.ra.subprocess_runner import ProcessResult

EXIT_REASON_PREFIX = "ocf-exit-reason:"
_EXIT_REASON_LIMIT = 128


def signal_text(number: int) -> str:
    return signal.strsignal(number) or f"number {number}"


def process_outcome(result: ProcessResult, timeout: float) -> OperationResult:
    """Map an agent's exit to a status, return code and exit reason (docs/protocols/daemons.md 6.1, 6.2)."""
    output = result.stderr or result.stdout
    if result.timed_out or result.returncode is None:
        reason = f"Resource agent did not complete within {readable_interval(round(timeout * 1000))}"
        return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason, output)
    if result.returncode < 0:
        reason = f"Resource agent was interrupted by {signal_text(-result.returncode)} signal"
        return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, reason, output)
    reason = exit_reason(result.stderr)
    if result.returncode not in OCF_CODES:
        reason = reason or f"Resource agent returned {result.returncode}, which is not an OCF return code"
        return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, reason, output)
    return OperationResult(result.returncode, ExecStatus.DONE, reason, output)


def start_failure(error: OSError, agent: AgentId, path: Path) -> OperationResult:
    """Return the result for an agent that exists but could not be executed."""
    problem, remedy = explain_exec_error(path, error)
    why = f"{problem} ({remedy})" if remedy else problem
    if isinstance(error, FileNotFoundError):
        return not_installed(agent, why)
    code = OcfCode.INSUFFICIENT_PRIV if isinstance(error, PermissionError) else OcfCode.UNKNOWN_ERROR
    return OperationResult(code, ExecStatus.ERROR, f"Agent {agent}: {why}")


def not_installed(agent: AgentId, why: str = "") -> OperationResult:
    text = f"Agent {agent} is not installed" + (f": {why}" if why else "")
    return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, text)


def exit_reason(stderr: str) -> str:
    """Return the last OCF exit reason in `stderr`, cut to 128 characters, or ''."""
    at = stderr.rfind(EXIT_REASON_PREFIX)
    if at < 0:
        return ""
    line = stderr[at + len(EXIT_REASON_PREFIX) :].split("\n", 1)[0]
    return line.strip()[:_EXIT_REASON_LIMIT]
