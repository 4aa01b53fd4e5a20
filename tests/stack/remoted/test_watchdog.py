"""A remote node needs a sufficient watchdog if the cluster relies on watchdog fencing."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import parse
from hashell.stack.remoted import daemon


@pytest.mark.parametrize(
    ("told", "process", "timeout", "good"),
    [
        ("", "", "", True),
        ("0", "", "", True),
        ("10s", "", "", False),
        ("10s", "bash", "", False),
        ("10s", "sbd: inquisitor", "", True),
        ("10s", "sbd: inquisitor", "10", False),
        ("10s", "sbd: inquisitor", "8", True),
    ],
)
def test_watchdog_must_run_and_expire_before_the_clusters_timeout(tmp_path, monkeypatch, told, process, timeout, good):
    pid_file = tmp_path / "sbd.pid"
    if process:
        pid_file.write_text("77\n")
        monkeypatch.setattr(daemon, "process_facts", lambda pid: (process, 1) if pid == 77 else ("", 0))
    request = parse(f'<lrmd_command><lrmd_calldata><lrmd_op lrmd_watchdog="{told}"/></lrmd_calldata></lrmd_command>')
    assert daemon.is_watchdog_sufficient(request, {"SBD_WATCHDOG_TIMEOUT": timeout}, pid_file) is good


@pytest.mark.parametrize("environment", [{}, {"SBD_OPTS": "-1 30"}, {"SBD_WATCHDOG_DEV": "/dev/null"}])
def test_the_default_timeout_is_not_assumed(tmp_path, monkeypatch, environment):
    (tmp_path / "sbd.pid").write_text("77\n")
    monkeypatch.setattr(daemon, "process_facts", lambda pid: ("sbd", 1))
    monkeypatch.setattr("hashell.system.sysconfig_files.DIRECTORIES", (tmp_path,))
    assert not daemon.is_watchdog_sufficient(parse('<lrmd_op lrmd_watchdog="10s"/>'), environment, tmp_path / "sbd.pid")
