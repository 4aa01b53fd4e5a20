"""Which processes count as daemons, and to which resource they belong."""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path

import pytest

from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.daemon_search import MAX_DAEMONS, Daemon, DaemonRecords, Process, list_daemons, read_ticks

JOB = AgentJob(AgentId("ocf", "heartbeat", "VirtualDomain"), "vm", "monitor", params={"config": "/etc/qemu/mail.xml"})


def make_daemon(pid: int, started: int, command: str = "", resource: str = "") -> Daemon:
    return Daemon(Process(pid, 1, started, "name"), command or str(pid), frozenset(command.split()), resource)


def find(directory: Path, daemons: list[Daemon], *actions: range) -> list[int]:
    return [daemon.process.pid for daemon in DaemonRecords(directory).find(JOB, daemons, actions)]


def test_daemons_of_an_action_belong_to_its_resource_unless_they_name_another(tmp_path: Path) -> None:
    daemons = [make_daemon(1, 99), make_daemon(2, 100), make_daemon(3, 105, resource="db"), make_daemon(4, 110)]
    assert find(tmp_path, daemons, range(100, 110)) == [2]


def test_record_outlasts_the_executor_but_does_not_match_a_reused_pid(tmp_path: Path) -> None:
    find(tmp_path, [make_daemon(2, 100, "a")], range(100, 110))
    assert find(tmp_path, [make_daemon(2, 100, "a"), make_daemon(3, 200, "a")]) == [2]
    assert find(tmp_path, [make_daemon(2, 300, "b")]) == []


def test_newer_daemon_with_the_same_command_replaces_one_that_exited(tmp_path: Path) -> None:
    find(tmp_path, [make_daemon(2, 100, "a")], range(100, 110))
    assert find(tmp_path, [make_daemon(1, 50, "a"), make_daemon(3, 200, "a"), make_daemon(4, 200, "b")]) == [3]


@pytest.mark.parametrize("clue", [{"resource": "vm"}, {"command": "qemu mail"}, {"command": "x /etc/qemu/mail.xml"}])
def test_daemon_that_was_started_elsewhere_is_found_by_a_clue(tmp_path: Path, clue: dict[str, str]) -> None:
    assert find(tmp_path, [make_daemon(1, 50, "qemu news"), make_daemon(2, 50, **clue)]) == [2]


def test_limit_keeps_the_likeliest_daemons(tmp_path: Path) -> None:
    daemons = [*(make_daemon(pid, 100) for pid in range(100)), make_daemon(500, 100, "qemu mail")]
    found = find(tmp_path, daemons, range(100, 110))
    assert len(found) == MAX_DAEMONS and 500 in found


@pytest.mark.parametrize("content", ["", "[[1]]", "7"])
def test_damaged_record_is_ignored(tmp_path: Path, content: str) -> None:
    (tmp_path / "vm.json").write_text(content)
    assert find(tmp_path, [make_daemon(2, 100)], range(100, 110)) == [2]


@pytest.mark.parametrize(("interval", "is_listed"), [("0", True), ("10000", False)])
def test_only_the_top_of_an_orphaned_tree_is_listed_and_not_if_a_monitor_left_it(
    interval: str, is_listed: bool
) -> None:
    name, began = f"r{os.getpid()}", read_ticks()
    environment = {**os.environ, "OCF_RESOURCE_INSTANCE": name, "OCF_RESKEY_CRM_meta_interval": interval}
    script = "setsid sh -c 'sleep 60 >&- & echo $$; exec >&-; wait' &"
    top = int(subprocess.run(script, shell=True, env=environment, stdout=subprocess.PIPE, check=True).stdout)
    try:
        found = [daemon.process for daemon in list_daemons() if daemon.resource == name]
    finally:
        os.killpg(top, signal.SIGKILL)
    assert [process.pid for process in found] == [top] * is_listed
    assert all(began <= process.started <= read_ticks() for process in found)
