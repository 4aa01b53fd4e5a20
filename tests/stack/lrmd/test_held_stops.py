"""Which failed stops the executor counts as successful. The agent and the workload's program are stand-ins."""

from __future__ import annotations

import json

import pytest

from hashell.model.operation import OperationResult
from hashell.model.replica_state import Command
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.server_queries import CommandError
from hashell.stack.lrmd import held_stops
from tests.workloads.paf.crashes import REASON

STOPPED = OperationResult(0, ExecStatus.DONE)
FAILED = OperationResult(1, ExecStatus.DONE, 'Unexpected state for instance "db" (returned 1)')
TIMED_OUT = OperationResult(1, ExecStatus.TIMEOUT)
REFUSED = OperationResult(2, ExecStatus.DONE, REASON)


@pytest.fixture
def commands(monkeypatch: pytest.MonkeyPatch) -> list[Command]:
    """Return the list of the program's calls, which succeed."""
    calls: list[Command] = []

    async def record(command: Command, _seconds: float) -> str:
        calls.append(command)
        return ""

    monkeypatch.setattr(held_stops, "run_command", record)
    return calls


async def run(*results: OperationResult, agent: str = "pgsqlms", action: str = "stop") -> OperationResult:
    """Run an action of an agent that must be called once for each of these results."""
    left = list(results)

    async def run_agent(_job: AgentJob) -> OperationResult:
        return left.pop(0)

    job = AgentJob(AgentId.parse(agent), "db:1", action, params={"pgdata": "/old"})
    result = await held_stops.run_or_hold(job, run_agent)
    assert not left
    return result


@pytest.mark.parametrize("results", [(FAILED, REFUSED), (TIMED_OUT, REFUSED), (REFUSED,)])
async def test_stop_of_a_held_instance_succeeds_with_the_reason_of_the_hold(commands, results) -> None:
    assert await run(*results) == OperationResult(0, ExecStatus.DONE, REASON)
    (command,) = commands
    assert command.argv[-1] == "db" and json.loads(command.stdin) == {"pgdata": "/old"}


async def test_stop_fails_if_the_agent_ignores_the_hold(commands) -> None:
    assert await run(FAILED, FAILED) == FAILED


@pytest.mark.parametrize("result", [FAILED, REFUSED])
@pytest.mark.parametrize("error", [CommandError("its server is running"), OSError("cannot fork")])
async def test_stop_fails_if_the_program_does(monkeypatch, result, error) -> None:
    async def fail(_command: Command, _seconds: float) -> str:
        raise error

    monkeypatch.setattr(held_stops, "run_command", fail)
    assert await run(result) == result


async def test_other_results_actions_and_agents_are_unchanged(commands) -> None:
    assert await run(STOPPED) == STOPPED
    assert await run(REFUSED, action="start") == REFUSED
    assert await run(FAILED, action="demote") == FAILED
    assert await run(FAILED, agent="pgsql") == FAILED
    assert not commands
