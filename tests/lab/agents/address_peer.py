"""Runs on a lab host: plays each scenario with the `IPaddr2` agent alone, then with hashell's fast path.

Reads a JSON list of `[parameters, preparation, steps]` and prints, for each, `[[the agent's results], [hashell's
results], [steps that needed the agent]]`. A step is an action or, after `!`, a command. Each scenario has its own
network interfaces.
"""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from hashell.model.operation import OperationResult
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.environment import daemon_environment
from hashell.ra.ocf import OcfClass
from hashell.ra.virtual_ip.dispatcher import AddressDispatcher
from hashell.settings import NodeSettings

SETUP = """set -e
ip link set lo up
for n in 0 1 2; do ip link add eth$n address 02:00:00:00:00:0$n type veth peer name w$n address 02:00:00:00:01:0$n; done
for card in eth0 w0 eth1 w1; do ip link set $card up; done
ip addr add 10.9.9.1/24 brd + dev eth0; ip addr add 172.16.0.1/16 dev eth1
ip addr add 2001:db8::1/64 dev eth0 nodad; ip addr add fd00::1/48 dev eth1 nodad
ip route add default via 10.9.9.254
"""
SHOW = """ip -o addr show | grep -v fe80 | sed 's/preferred_lft [0-9]*sec/preferred_lft some/'
ip route; ip -6 route | grep -v fe80; ip addrlabel"""


class NoGuard:
    """Every address may be started."""

    def cover(self, address: str, card: str, ordered_at: int, resource: str, releases_clients: bool) -> None:
        pass

    def found(self, address: str, card: str, resource: str, releases_clients: bool) -> None:
        pass

    def knows(self, address: str) -> bool:
        return True

    def is_silenced(self, address: str) -> bool:
        return False

    def uncover(self, address: str) -> None:
        pass


class CountedOcf(OcfClass):
    """Counts the runs of the real agent."""

    runs = 0

    async def _run(self, path: Path, job: AgentJob) -> OperationResult:
        self.runs += 1
        return await super()._run(path, job)


def shell(text: str) -> str:
    done = subprocess.run(["sh", "-c", text], capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


async def play(
    parameters: dict[str, str], preparation: str, steps: list[str], *, ours: bool
) -> tuple[list[Any], list[str]]:
    os.unshare(os.CLONE_NEWNET)  # type: ignore[attr-defined, unused-ignore]
    trouble = shell(SETUP) + shell(preparation)
    with tempfile.TemporaryDirectory() as folder:
        settings = NodeSettings(agent_dir=Path(folder))
        agents = CountedOcf(
            settings, daemon_environment(settings, os.environ, sys.executable), sys.executable, Path("/")
        )
        agents.addresses = AddressDispatcher(NoGuard()) if ours else None
        found: list[Any] = [trouble]
        needed = []
        for number, step in enumerate(steps):
            before = agents.runs
            if step.startswith("!"):
                found.append(shell(step[1:]))
            else:
                job = AgentJob(AgentId("ocf", "heartbeat", "IPaddr2"), "ip", step, 30, params=parameters)
                result = await agents.run(job)
                found.append([step, result.rc, result.status, result.reason, shell(SHOW).splitlines()])
            if agents.runs > before:
                needed.append(f"{number + 1} {step}")
        if agents.addresses:
            await agents.addresses.close()
    return found, needed


async def main() -> None:
    answers = []
    for parameters, preparation, steps in json.load(sys.stdin):
        theirs, _ = await play(parameters, preparation, steps, ours=False)
        ours, needed = await play(parameters, preparation, steps, ours=True)
        answers.append([theirs, ours, needed])
    json.dump(answers, sys.stdout)


if __name__ == "__main__":
    asyncio.run(main())
