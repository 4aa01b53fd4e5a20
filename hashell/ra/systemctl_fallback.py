"""Actions on systemd units while the D-Bus library cannot be imported.

Such a node cannot run a unit, but it can stop one and confirm that it is stopped. The cluster then starts the resource
elsewhere, whereas a failed stop would get the node fenced.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.ra.subprocess_runner import RunningProcess

_OUTPUT_LIMIT = 4096


async def run_without_bus(systemctl: str, unit: str, job: AgentJob, reason: str) -> OperationResult:
    """Perform a stop with `systemctl`, and fail any other action with `reason`.

    The result is "not installed", which the cluster takes as stopped, only if systemd confirms that.
    """
    is_stopped = False
    with contextlib.suppress(OSError, ValueError):
        if job.action == "stop":
            await _run([systemctl, "stop", "--", unit], job.timeout)
        show = [systemctl, "show", "--property=ActiveState,Job,TasksCurrent", "--", unit]
        is_stopped = _shows_stopped(await _run(show, job.timeout))
    if not is_stopped:
        return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, reason)
    if job.action == "stop":
        return OperationResult(OcfCode.OK, ExecStatus.DONE)
    return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, reason)


async def _run(argv: list[str], timeout: float) -> str:
    process = RunningProcess.start(argv, env={"PATH": os.defpath}, cwd=Path("/"), limit=_OUTPUT_LIMIT)
    return (await process.wait(timeout)).stdout


def _shows_stopped(output: str) -> bool:
    """Return whether the output of `systemctl show` describes a stopped unit without a job or processes."""
    values = dict(line.partition("=")[::2] for line in output.splitlines())
    has_processes = values.get("TasksCurrent", "0") not in ("0", "[not set]")
    return values.get("ActiveState") in ("inactive", "failed") and not values.get("Job") and not has_processes
