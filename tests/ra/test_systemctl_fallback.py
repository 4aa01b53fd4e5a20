"""systemd resources on a node whose D-Bus library cannot be imported."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.dbus_client import SystemBus
from hashell.ra.systemd import SystemdClass
from hashell.ra.systemd_shutdown_order import reload_drop_ins

STOPPED = "ActiveState=inactive\nJob=\nTasksCurrent=[not set]\n"
RUNNING = "ActiveState=active\nJob=\nTasksCurrent=3\n"
UNAVAILABLE = OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED
FAILED, DONE = (OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR), (OcfCode.OK, ExecStatus.DONE)


@pytest.fixture(autouse=True)
def broken_library(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "hashell.ra.dbus_library", None)


@pytest.mark.parametrize(
    ("action", "before", "after_stop", "expected"),
    [
        ("monitor", STOPPED, "", UNAVAILABLE),
        ("start", STOPPED, "", UNAVAILABLE),
        ("stop", STOPPED, STOPPED, DONE),
        ("stop", RUNNING, STOPPED, DONE),
        ("monitor", RUNNING, STOPPED, FAILED),
        ("monitor", "ActiveState=inactive\nJob=17\n", STOPPED, FAILED),
        ("stop", RUNNING, RUNNING, FAILED),
        ("stop", RUNNING, "ActiveState=failed\nJob=\nTasksCurrent=1\n", FAILED),
        ("stop", "", "", FAILED),
    ],
)
async def test_unit_counts_as_stopped_only_if_systemctl_confirms_it(
    action: str, before: str, after_stop: str, expected: tuple[int, int], tmp_path: Path
) -> None:
    (tmp_path / "state").write_text(before)
    (tmp_path / "next").write_text(after_stop)
    systemctl = tmp_path / "systemctl"
    systemctl.write_text(f"#!/bin/sh\ncd {tmp_path}\ncase $1 in stop) cp next state;; show) cat state;; esac\n")
    systemctl.chmod(0o755)
    agents = SystemdClass(override_folder=tmp_path, systemctl=str(systemctl))
    result = await agents.run(AgentJob(AgentId("systemd", "", "app"), "app", action, 60))
    assert (result.rc, result.status) == expected
    assert expected == DONE or "D-Bus library" in result.reason


async def test_reload_after_a_containers_start_does_not_fail_it(caplog: pytest.LogCaptureFixture) -> None:
    await reload_drop_ins(SystemBus())
    assert any(record.levelname == "WARNING" and "daemon-reload" in record.message for record in caplog.records)
