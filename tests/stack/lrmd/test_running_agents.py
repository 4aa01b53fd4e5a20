"""Agent output reaches the log: redacted, bounded, and without the repetitions of monitors."""

from __future__ import annotations

import asyncio
import logging
from pathlib import Path

import pytest

from hashell.model.operation import OperationResult
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.registry import AgentRegistry
from hashell.ra.secrets import secrets_folder
from hashell.settings import NodeSettings
from hashell.stack.effects import RunAgent
from hashell.stack.lrmd.failure_watch import FailureWatch
from hashell.stack.lrmd.running_agents import MAX_LINE_LENGTH, MAX_LINES, PERIOD, AgentLog, AgentRuns
from tests.ra.secret_files import keep

AGENT = AgentId("ocf", "test", "noisy")
START, MONITOR = AgentJob(AGENT, "db", "start"), AgentJob(AGENT, "db", "monitor", interval=10)
SCRIPT = """#!/bin/sh
. "$OCF_FUNCTIONS_DIR/ocf-shellfuncs"
ocf_log err "login failed: mysql -p$OCF_RESKEY_passwd"
echo "tried pg://app:hunter3@db and PGPASSWORD=hunter4" >&2
ocf_exit_reason "%0120d %s is rejected" 0 "$OCF_RESKEY_licence"
exit 1
"""


def select(log: AgentLog, job: AgentJob, output: str, *, rc: int = 0, now: float = 0) -> list[str]:
    return [text.partition(": ")[2] for _, text in log.select(job, OperationResult(rc, 0, "", output), now)]


async def test_output_is_logged_without_secrets(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    script = tmp_path / "resource.d/test/noisy"
    script.parent.mkdir(parents=True)
    script.write_text(SCRIPT)
    script.chmod(0o755)
    settings = NodeSettings(ocf_root=tmp_path, state_dir=tmp_path, agent_dir=tmp_path, run_dir=tmp_path, embedded=True)
    keep(secrets_folder(tmp_path), "db", "licence", "hunter2-longer-than-an-exit-reason")
    job = AgentJob(AGENT, "db", "start", 60, params={"passwd": "hunter1", "licence": "lrm://"})
    results: asyncio.Queue[OperationResult] = asyncio.Queue()
    with caplog.at_level(logging.INFO):
        registry = AgentRegistry.of(settings)
        watch = FailureWatch(settings, registry, lambda _resource, _cause: None)
        runs = AgentRuns(settings, registry, watch, registry.run, lambda _, result: results.put_nowait(result))
        runs.start(RunAgent(run=1, job=job))
        result = await results.get()
        await watch.close()
    assert all(text in caplog.text for text in ("db_start_0", "login failed", "tried pg://app:", "is rejected"))
    assert "hunter" not in caplog.text + result.reason


def test_long_output_keeps_its_beginning_and_end() -> None:
    lines = select(AgentLog(), START, "first\n" + ("x" * 2000 + "\n") * 100 + "last")
    assert (lines[0], lines[-1], len(lines)) == ("first", "last", MAX_LINES)
    assert max(map(len, lines)) < MAX_LINE_LENGTH + 20


def test_monitor_repeats_a_message_only_after_a_change_or_a_period() -> None:
    log = AgentLog()
    assert select(log, MONITOR, "Jan 31 23:59:59 lag 5") == ["lag 5"]
    assert select(log, MONITOR, "Feb 01 00:00:09 lag 17\ndisk full") == ["disk full"]
    assert select(log, MONITOR, "lag 5", rc=1) == ["lag 5"]
    assert select(log, MONITOR, "lag 5", rc=1, now=PERIOD - 1) == []
    assert select(log, MONITOR, "lag 5", rc=1, now=PERIOD) == ["lag 5"]
    assert select(log, START, "again") == select(log, START, "again") == ["again"]


def test_monitor_with_ever_new_messages_is_capped_until_it_fails() -> None:
    log = AgentLog()
    assert sum(len(select(log, MONITOR, "x" * count)) for count in range(1, 300)) == MAX_LINES + 1
    assert select(log, MONITOR, "crashed", rc=7) == ["crashed"]
