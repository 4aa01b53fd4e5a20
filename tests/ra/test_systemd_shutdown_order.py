"""The ordering of a system shutdown. tests/lab/agents/test_systemd_faults.py runs it on a real systemd."""

from __future__ import annotations

import logging
from configparser import ConfigParser
from pathlib import Path

import pytest

from hashell.ra.dbus_client import BusError
from hashell.ra.systemd_shutdown_order import TARGET, order_shutdown, waits_only_for_cluster

#: A systemctl on which docker.service starts after app.service, and that after hashelld.service.
SYSTEMCTL = """#!/bin/sh
echo "$*" >>"$0.calls"
case $* in
show*hashelld.service*) echo app.service shutdown.target;;
show*app.service*) echo docker.service shutdown.target;;
esac
"""


def write_program(path: Path, text: str) -> str:
    path.write_text(text)
    path.chmod(0o755)
    return str(path)


def read_units(path: Path, setting: str) -> set[str]:
    parser = ConfigParser()
    parser.read(path)
    return set(parser["Unit"][setting].split())


async def test_supporting_units_outlast_both_kinds_of_node_without_a_cycle(tmp_path: Path) -> None:
    await order_shutdown(tmp_path, write_program(tmp_path / "systemctl", SYSTEMCTL))
    assert read_units(tmp_path / TARGET, "Before") == {"hashelld.service", "hashell-remoted.service"}
    earlier = read_units(tmp_path / TARGET, "After")
    assert {"libvirt-guests.service", "blk-availability.service", "network.target"} <= earlier
    assert "docker.service" not in earlier
    assert read_units(tmp_path / "libpod-.scope.d/50-hashell.conf", "Before") == {TARGET}
    calls = (tmp_path / "systemctl.calls").read_text().splitlines()
    assert calls[-2:] == ["daemon-reload", f"start --no-block {TARGET}"]


async def test_a_failing_systemctl_is_a_warning(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    await order_shutdown(tmp_path, write_program(tmp_path / "systemctl", "#!/bin/sh\necho Access denied >&2; exit 1"))
    assert [record.levelno for record in caplog.records] == [logging.WARNING] and "Access denied" in caplog.text


class Jobs:
    """A bus on which each unit's job has the unit's name as its path, and waits for the given others."""

    def __init__(self, blockers: dict[str, str]) -> None:
        self._blockers = blockers

    async def call(self, _service: str, job: str, *_method: str) -> list:
        if job not in self._blockers:
            raise BusError("org.freedesktop.DBus.Error.UnknownObject", job)
        return [[[1, unit, "stop", "waiting", unit, "/"] for unit in self._blockers[job].split()]]


@pytest.mark.parametrize(
    ("blockers", "is_deadlock"),
    [
        ({}, False),
        ({"docker": ""}, False),
        ({"docker": "hashelld.service"}, True),
        ({"docker": TARGET, TARGET: "hashell-remoted.service"}, True),
        ({"docker": f"{TARGET} app", TARGET: "hashelld.service", "app": ""}, False),
        ({"docker": "app", "app": "web", "web": "app"}, False),
    ],
)
async def test_a_stop_skips_its_ordering_only_in_a_deadlock(blockers: dict[str, str], is_deadlock: bool) -> None:
    assert await waits_only_for_cluster(Jobs(blockers), "docker") == is_deadlock
