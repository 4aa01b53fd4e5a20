"""Runs a workload's query against the local server."""

from __future__ import annotations

import os
from pathlib import Path

from hashell.model.replica_state import Answer, Command, Query, State
from hashell.model.secrets import redact_configuration
from hashell.ra.agent_types import AgentJob
from hashell.ra.redaction import redact_values
from hashell.ra.registry import AGENT_WORKING_DIRECTORY
from hashell.ra.secrets import resolve
from hashell.ra.subprocess_runner import RunningProcess

_SECONDS = 3.0
_LONGEST_CAUSE = 200
_SYSTEM_PATH = "/usr/sbin:/sbin:/usr/local/sbin:/usr/bin:/bin"


class CommandError(Exception):
    """A command has failed or timed out, or it is not safe to run."""


async def ask_server(query: Query, job: AgentJob, node: str, secrets: Path) -> Answer:
    """Return the answer of the server that a job's resource manages. It is UNKNOWN after any error."""
    hidden: list[str] = []
    try:
        params = resolve(job.params, job.resource, secrets)
        hidden += (value for name, value in params.items() if value != job.params[name])
        steps = query(params, node)
        command = next(steps)
        while True:
            command = steps.send(await run_command(command, _SECONDS))
    except StopIteration as end:
        answer: Answer = end.value
        return answer
    except Exception as error:  # unexpected output must not end the executor
        cause = redact_configuration(redact_values(str(error), job.params, hidden))
        return Answer(State.UNKNOWN, f"its server gives no answer ({cause[:_LONGEST_CAUSE]})")


async def run_command(command: Command, seconds: float) -> str:
    """Run a command and return its output. Raises CommandError, OSError, or KeyError for an unknown user."""
    env = {"PATH": f"{os.environ.get('PATH') or _SYSTEM_PATH}:{_SYSTEM_PATH}", **command.env}
    options = {"user": command.user, "stdin": None if command.stdin is None else command.stdin.encode()}
    process = await RunningProcess.begin(command.argv, env=env, cwd=AGENT_WORKING_DIRECTORY, **options)
    result = await process.wait(seconds)
    if result.returncode != 0:
        cause = "it timed out" if result.timed_out else result.stderr.strip().partition("\n")[0]
        raise CommandError(f"{Path(command.argv[0]).name} failed: {cause}")
    return result.stdout
