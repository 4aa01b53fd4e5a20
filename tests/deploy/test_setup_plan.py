"""Setup plans list what will be done on each host, and are rolled back when a step fails."""

from __future__ import annotations

import subprocess
from contextlib import suppress
from pathlib import Path
from typing import cast
from unittest.mock import Mock

import pytest

from hashell.client.diagnostics import HostChanged, Note, failed
from hashell.client.host import Host
from hashell.deploy import cluster_init, node_removal
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf


def step(done: list[str], name: str, *, fails: bool = False, code: ExitCode = ExitCode.OK) -> Step:
    def do(tell: ProgressCallback) -> ExitCode:
        done.append(name)
        if fails:
            raise failed(f"{name} cannot be done")
        note(tell, name)
        return code

    return Step(name, do, lambda: done.append(f"no {name}"))


def test_begun_steps_are_rolled_back_in_reverse_order() -> None:
    done: list[str] = []
    steps = [step(done, "write"), step(done, "start", fails=True), step(done, "announce")]
    plan = Plan([], steps, "a cluster:", preparations=[step(done, "prepare")], endings=[step(done, "end")])
    assert plan.lines() == ["a cluster:", "  prepare", "  write", "  start", "  announce", "  end"]
    told: list[Diagnostic] = []
    with pytest.raises(HashellError, match="start cannot be done"):
        execute_plan(plan, told.append)
    assert done == ["prepare", "write", "start", "no start", "no write"]
    assert [*map(str, told)][-1] == str(Note(message="rolled back: all hosts were restored to their previous state"))


def test_plan_continues_after_a_soft_failure_and_returns_its_exit_code() -> None:
    done: list[str] = []
    steps = [step(done, "start", code=ExitCode.TIMEOUT), step(done, "announce")]
    assert execute_plan(Plan([], steps, endings=[step(done, "end")]), lambda _: None) == ExitCode.TIMEOUT
    assert done == ["start", "announce", "end"]


@pytest.mark.parametrize(
    ("prepares", "fails", "changed"), [(False, False, True), (False, True, False), (True, True, True)]
)
def test_only_lasting_changes_are_reported(prepares: bool, fails: bool, changed: bool) -> None:
    events: list[Diagnostic] = []
    plan = Plan([], [step([], "write"), step([], "start", fails=fails)], preparations=[step([], "prepare")] * prepares)
    with suppress(HashellError):
        execute_plan(plan, events.append)
    assert (HostChanged() in events) == changed


class Reached(Host):
    """A machine on which every command succeeds."""

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        return subprocess.CompletedProcess(command, 0, b"", b"")

    def read(self, path: Path) -> bytes:
        return path.read_bytes()


def test_removal_plan_lists_its_steps(tmp_path: Path) -> None:
    settings = NodeSettings(corosync_conf=tmp_path / "corosync.conf")
    settings.corosync_conf.write_text(generate_corosync_conf("office", {"node1": "192.0.2.11", "node2": "192.0.2.12"}))
    one, two = Reached("node1", settings, local=True), Reached("node2", settings)
    assert node_removal.plan(Mock(spec=LocalCluster), [two], [one]).lines() == [
        "remove node2 from the cluster:",
        "  stop the cluster on node2",
        f"  write {settings.corosync_conf} on node1",
        "  reload it on node1",
        "  delete the files of the cluster on node2",
        "  delete node node2 from the cluster",
    ]


def test_a_new_cluster_is_planned_without_a_shell(monkeypatch: pytest.MonkeyPatch) -> None:
    """For example, a script may print the plan before it executes it."""
    monkeypatch.setattr(cluster_init, "this_host", lambda: Reached("node1", NodeSettings(), local=True))
    monkeypatch.setattr(cluster_init, "local_hostname", lambda: "node1")
    monkeypatch.setattr(cluster_init.ssh_keys, "need_exchange", lambda *_: True)
    options = Options(name="office", addresses=["192.0.2.11"])
    text = CorosyncText(cluster_init.conf_text([{"node1": "192.0.2.11", "node2": "192.0.2.12"}], options))
    plan = cluster_init.plan(cast(LocalCluster, None), options, text, [Reached("node2", NodeSettings())], None)
    assert plan.lines() == [
        "cluster office of node1, node2:",
        "  exchange root's ssh keys between node1, node2",
        "  create the cluster user and systemd unit on node1, if missing",
        "  create the cluster user and systemd unit on node2, if missing",
        "  write /etc/corosync/authkey and /etc/corosync/corosync.conf here",
        "  write them on node2, and start its node",
        "  start the cluster here",
    ]
