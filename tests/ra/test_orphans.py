"""A restarted daemon kills the agents of its killed predecessor before it serves, and no other process."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
from pathlib import Path

from hashell.ra.orphans import AgentRecord
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.stack.lrmd.daemon import ExecutorDaemon
from tests.support.patience import DEADLINE, until

#: Leaves a service behind, as agents do, has a helper, and hangs. All outlast the deadline of a wait for their end.
SCRIPT = """setsid sh -c 'echo $$ >service; exec sleep 600' & sleep 600 & echo $! >helper
while [ ! -s service ]; do sleep 0.01; done; echo ready; sleep 600"""


def runs(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def leave_behind(folder: Path, record: AgentRecord) -> tuple[subprocess.Popen[bytes], int, int]:
    """Start an orphaned agent, and return it with the process ids of its helper and its service."""
    agent = subprocess.Popen(["sh", "-c", SCRIPT], cwd=folder, process_group=0, stdout=subprocess.PIPE)
    record.record_start(agent.pid)
    assert agent.stdout is not None and agent.stdout.readline() == b"ready\n"
    return agent, int((folder / "helper").read_text()), int((folder / "service").read_text())


async def test_orphaned_agent_is_killed_with_its_group_and_its_service_survives(tmp_path: Path) -> None:
    agent, helper, service = leave_behind(tmp_path, AgentRecord(tmp_path / "agents"))
    try:
        assert await AgentRecord(tmp_path / "agents").kill_orphans() == 1
        assert agent.wait(DEADLINE) == -signal.SIGKILL
        await until(lambda: not runs(helper), "the end of the helper")
        assert runs(service)
        assert await AgentRecord(tmp_path / "agents").kill_orphans() == 0
    finally:
        os.kill(service, signal.SIGKILL)
        assert agent.stdout is not None
        agent.stdout.close()


async def test_process_with_a_reused_pid_is_not_killed(tmp_path: Path) -> None:
    stranger = subprocess.Popen(["sleep", "600"], process_group=0)
    try:
        folder = tmp_path / "agents"
        AgentRecord(folder).record_start(stranger.pid)
        noted = folder / str(stranger.pid)
        noted.write_text(str(int(noted.read_text()) - 1))
        assert await AgentRecord(folder).kill_orphans() == 0
        assert runs(stranger.pid) and not list(folder.iterdir())
    finally:
        stranger.kill()
        stranger.wait()


async def test_finished_agent_is_removed_from_the_record(tmp_path: Path) -> None:
    record = AgentRecord(tmp_path / "agents")
    process = RunningProcess.start(["sleep", "0.2"], env={"PATH": os.environ["PATH"]}, cwd=tmp_path, record=record)
    assert [entry.name for entry in (tmp_path / "agents").iterdir()] == [str(process.pid)]
    await process.wait(30)
    assert not list((tmp_path / "agents").iterdir())


async def test_executor_kills_orphaned_agents_at_start(tmp_path: Path, settings: NodeSettings) -> None:
    agent, _, service = leave_behind(tmp_path, AgentRecord(settings.run_dir / "agents-lrmd"))
    daemon = ExecutorDaemon(settings, asyncio.Event())
    try:
        await daemon.start()
        assert agent.wait(30) == -signal.SIGKILL and runs(service)
    finally:
        await daemon.close()
        os.kill(service, signal.SIGKILL)
        assert agent.stdout is not None
        agent.stdout.close()
