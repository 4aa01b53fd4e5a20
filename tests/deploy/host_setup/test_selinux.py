"""The SELinux label of the daemons and its health check, with stand-ins for SELinux's programs."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.client.host import this_host
from hashell.deploy.host_setup.system import label_daemon
from hashell.health.host_checks import evaluate
from hashell.health.requirements import list_daemon_requirements

Install = Callable[..., None]


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Install:
    """Return a function that creates programs from shell commands. They log their calls to the file `calls`."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    (tmp_path / "calls").touch()

    def create(**programs: str) -> None:
        for name, command in programs.items():
            (tmp_path / name).write_text(f"#!/bin/sh\nprintf '%s\\n' \"{name} $*\" >>{tmp_path}/calls\n{command}\n")
            (tmp_path / name).chmod(0o755)

    create(selinuxenabled="true", matchpathcon="echo u:r:bin_t:s0", semanage="true", restorecon="true", chcon="true")
    return create


def read_changes(tmp_path: Path) -> list[str]:
    return [line for line in (tmp_path / "calls").read_text().splitlines() if not line.startswith(("sel", "match"))]


def test_the_target_of_a_link_gets_a_permanent_label(install: Install, tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "hashelld.1")
    assert label_daemon(this_host(), str(tmp_path / "link")) == ""
    rule, relabel = read_changes(tmp_path)
    assert rule.startswith("semanage fcontext -a -t cluster_exec_t /") and rule.endswith("/hashelld\\.1")
    assert relabel == f"restorecon {tmp_path}/hashelld.1"


def test_without_semanage_the_label_is_set_and_reported_as_temporary(install: Install, tmp_path: Path) -> None:
    install(semanage="exit 127")
    assert "semanage" in label_daemon(this_host(), str(tmp_path / "hashelld"))
    assert read_changes(tmp_path)[-1] == f"chcon -t cluster_exec_t {tmp_path}/hashelld"


def test_nothing_is_labelled_without_selinux(install: Install, tmp_path: Path) -> None:
    install(selinuxenabled="false")
    assert label_daemon(this_host(), str(tmp_path / "hashelld")) == "" and read_changes(tmp_path) == []


@pytest.mark.parametrize(
    ("programs", "failed"),
    [
        ({}, ["selinux"]),
        ({"ps": "echo system_u:system_r:cluster_t:s0"}, []),
        ({"getenforce": "echo Permissive"}, []),
        ({"matchpathcon": "echo u:r:bin_t:s0"}, []),
        ({"pgrep": "false", "hashelld": "exit 4"}, []),
        ({"getenforce": "exit 127", "hashelld": "echo /opt/hashell; exit 4"}, ["installation"]),
        ({"getenforce": "exit 127", "hashelld": "exit 64"}, []),
    ],
)
def test_health_reports_an_isolated_or_unreadable_daemon(
    install: Install, programs: dict[str, str], failed: list[str]
) -> None:
    install(getenforce="echo Enforcing", matchpathcon="echo u:r:cluster_exec_t:s0", pgrep="echo 7", hashelld="true")
    install(**{"ps": "echo system_u:system_r:unconfined_service_t:s0", **programs})
    results = evaluate(this_host(), list(list_daemon_requirements("n1", "hashelld")))
    assert [check.id for check in results if check.state != "ok"] == failed
