"""Which instances are held after PAF has failed to stop them. systemctl is a stand-in."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.stack.lrmd.held_stops import run_or_hold
from hashell.workloads.paf import failed_stop
from hashell.workloads.paf.failed_stop import hold_standby
from hashell.workloads.paf.guard import release_beside_primary
from hashell.workloads.paf.instance import Instance
from tests.support.patience import wait_until
from tests.workloads.paf.conftest import Site
from tests.workloads.paf.crashes import REASON, crash_standby, fill_disk, ignore

SYSTEMCTL = '#!/bin/sh\necho "$*" >>"$0.calls"\necho "ExecStartPre={ argv[]=hashell resource guard ; }"\n'


@pytest.fixture(autouse=True)
def systemctl(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    program = tmp_path / "systemctl"
    program.write_text(SYSTEMCTL)
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(failed_stop, "_EXIT_SECONDS", 1.0)
    return program


async def stop(instance: Instance) -> int:
    """Return the executor's result of a stop that PAF fails, with the real program."""

    async def run_agent(_job: AgentJob) -> OperationResult:
        is_held = instance.hold_file.exists()
        return OperationResult(2, ExecStatus.DONE, REASON) if is_held else OperationResult(1, ExecStatus.DONE)

    params = {"bindir": str(instance.bindir), "pgdata": str(instance.pgdata)}
    return (await run_or_hold(AgentJob(AgentId.parse("pgsqlms"), instance.id, "stop", params=params), run_agent)).rc


async def test_standby_that_crashes_on_a_full_disk_stops_and_catches_up(site: Site, systemctl: Path) -> None:
    node = site.clone(is_mounted=True)
    site.follow(node)
    site.query(site.primary, "INSERT INTO rows VALUES ('replicated')")
    wait_until(lambda: "replicated" in site.query(node, "TABLE rows"), "the row's replication")
    filler = fill_disk(node)
    site.query(site.primary, "CREATE TABLE large AS SELECT generate_series(1, 10000)")
    site.query(site.primary, "INSERT INTO rows VALUES ('later')")
    wait_until(lambda: not node.is_running(), "the standby's crash")
    assert await stop(node) == 0
    assert node.is_held() and "hashell-guard" in systemctl.with_suffix(".calls").read_text()

    filler.unlink()
    assert release_beside_primary(ignore, node)
    site.follow(node)
    wait_until(lambda: "later" in site.query(node, "TABLE rows"), "the standby's catching up")


async def test_stop_of_a_crashed_primary_fails(site: Site) -> None:
    node = site.crash_as_primary(site.clone())
    assert await stop(node) == 1
    assert not node.is_held()


def test_only_a_standby_that_is_already_held_stops_without_a_primary(site: Site) -> None:
    node = crash_standby(site)
    site.stop(site.primary)
    assert hold_standby(node) and not node.is_held()
    node.hold()
    assert not hold_standby(node)


def test_running_or_cleanly_stopped_standby_is_refused(site: Site) -> None:
    node = site.clone()
    site.follow(node)
    assert hold_standby(node) and not node.is_held()
    node.hold()
    assert hold_standby(node)
    node.release()
    site.stop(node)
    assert hold_standby(node) and not node.is_held()


def test_process_that_outlives_its_postmaster_prevents_the_hold(site: Site) -> None:
    node = site.clone()
    site.follow(node)
    (receiver,) = map(int, site.query(node, "SELECT pid FROM pg_stat_wal_receiver"))
    os.kill(receiver, signal.SIGSTOP)
    try:
        os.kill(int((node.datadir / "postmaster.pid").read_text().split()[0]), signal.SIGKILL)
        wait_until(lambda: not node.is_running(), "the postmaster's exit")
        assert hold_standby(node) and not node.is_held()
    finally:
        os.kill(receiver, signal.SIGKILL)
    wait_until(lambda: not node.has_processes(), "the exit of all processes")
    assert not hold_standby(node) and node.is_held()


def test_standby_is_not_held_without_the_guard(site: Site, systemctl: Path) -> None:
    systemctl.write_text("#!/bin/sh\necho ExecStartPre=\n")
    node = crash_standby(site)
    assert hold_standby(node) and not node.is_held()
