"""Runs a replica query against prepared output or a real server."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Mapping

from hashell.model.replica_state import Answer, Command, Query


def drive(query: Query, params: Mapping[str, str], node: str, run: Callable[[Command], str]) -> Answer:
    steps = query(params, node)
    try:
        command = next(steps)
        while True:
            command = steps.send(run(command))
    except StopIteration as end:
        answer: Answer = end.value
        return answer


def replay(query: Query, params: Mapping[str, str], *outputs: str) -> tuple[Answer, list[Command]]:
    """Return node1's answer to prepared outputs, and the commands that the query asked for."""
    commands: list[Command] = []

    def run(command: Command) -> str:
        commands.append(command)
        return outputs[len(commands) - 1]

    return drive(query, params, "node1", run), commands


def execute(command: Command) -> str:
    env = {"PATH": os.environ["PATH"], **command.env}
    result = subprocess.run(
        command.argv, input=command.stdin or "", env=env, user=command.user, cwd="/", capture_output=True, text=True
    )
    assert result.returncode == 0, result.stderr
    return result.stdout
