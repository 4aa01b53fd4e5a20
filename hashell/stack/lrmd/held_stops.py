"""Counts a failed stop as successful if the workload's program has held the crashed instance.

See docs/internals/replicas.md.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Awaitable, Callable

from hashell.lightclass import replace
from hashell.model.operation import OperationResult
from hashell.model.replica_state import Command
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.model.workloads.holds import is_hold
from hashell.ra.agent_types import AgentJob
from hashell.ra.server_queries import CommandError, run_command
from hashell.system.launcher import python_command, with_hashell_pythonpath

log = logging.getLogger(__name__)

#: The limit for the program, and for the second stop. Both must fit into the default `cluster-delay`.
_SECONDS = 25.0


async def run_or_hold(job: AgentJob, run_agent: Callable[[AgentJob], Awaitable[OperationResult]]) -> OperationResult:
    """Run an action. The stop of a held instance succeeds with the agent's exit reason, which shows the DC the hold."""
    result = await run_agent(job)
    module = profile_of(job.agent).hold_module
    if job.action != "stop" or not module or (result.rc, result.status) == (OcfCode.OK, ExecStatus.DONE):
        return result
    argv = (*python_command(module), base_name(job.resource))
    try:
        await run_command(Command(argv, env=with_hashell_pythonpath({}), stdin=json.dumps(dict(job.params))), _SECONDS)
    except (CommandError, OSError) as error:
        log.info("%s is not held after its failed stop: %s", job.resource, error)
        return result
    # Only the agent can confirm that the hold keeps it from starting the instance.
    refusal = result if is_hold(result.reason) else await run_agent(replace(job, timeout=_SECONDS))
    if not is_hold(refusal.reason):
        return result
    log.info("%s counts as stopped: it has crashed, has no process left, and `resource guard` holds it", job.resource)
    return replace(refusal, rc=OcfCode.OK, status=ExecStatus.DONE)
