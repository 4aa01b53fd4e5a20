"""Checks before a disk or host is changed for sbd. The lab tests run the setup on real hosts."""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, field
from typing import cast
from unittest.mock import Mock

import pytest

from hashell.client.host import Host
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.sbd import fence_resources, host_operations, rollout, setup
from hashell.deploy.sbd.settings import Timeouts
from hashell.deploy.sbd.setup import Setup
from hashell.deploy.setup_plan import execute_plan
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.sbd import confirm_overwrite
from hashell.shell.session import Options, Session
from tests.deploy.sbd.disk_header import DUMP

EMPTY = "number 8:10\nsize 8388608\nitself /dev/sdb \n"
HEADER = DUMP.replace("(watchdog) : 5", "(watchdog) : 20").replace("(msgwait)  : 10", "(msgwait)  : 40")


@dataclass(frozen=True)
class Machine(Host):
    """A fake host with one disk and all required programs except those in `missing`."""

    disk: str = EMPTY
    missing: str = ""
    asked: list[str] = field(default_factory=list)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        self.asked.append(command)
        said, code = "", 0
        if command.startswith("\ntest -b"):
            said, code = self.disk, 0 if self.disk else 9
        elif "command -v" in command:
            said = self.missing
        elif "test -e" in command or "modprobe" in command:
            code = int("watchdog" in self.missing)
        return subprocess.CompletedProcess(command, code, said.encode(), b"")


def machines(*disks: str, missing: str = "") -> list[Host]:
    return [Machine(f"node{n}", NodeSettings(), disk=disk, missing=missing) for n, disk in enumerate(disks, 1)]


def look(*disks: str, accepted: tuple[Hazard, ...] = (), **options: bool) -> tuple[Timeouts, tuple[str, ...]]:
    session = Session(Options(**options))
    with session.accepting(accepted):
        found = confirm_overwrite(
            session, setup.inspect_disks(quietly, machines(*disks), ["/dev/sdb"], Setup("", Timeouts()))
        )
    return found.timeouts, found.fresh


def quietly(_told: object) -> None:
    """Discard a message."""


def test_an_empty_disk_is_initialised() -> None:
    assert look(EMPTY, EMPTY) == (Timeouts(), ("/dev/sdb",))


@pytest.mark.parametrize(
    ("disks", "message"),
    [
        ((EMPTY, ""), "node2: /dev/sdb is not a block device"),
        ((EMPTY, EMPTY.replace("8388608", "99")), "not the same disk on node1 and node2"),
        ((EMPTY + HEADER, EMPTY + HEADER.replace("d70d03b4", "ffffffff")), "not the same disk on node1 and node2"),
        ((EMPTY, EMPTY.replace("/dev/sdb ", "/dev/sdb /srv")), "node2: /dev/sdb is in use by /srv"),
        ((EMPTY, EMPTY + "part /dev/sdb1 \n"), "node2: /dev/sdb is in use by /dev/sdb1"),
        ((EMPTY + "holds ext4\n",) * 2, "has data on it: ext4"),
    ],
)
def test_unsuitable_disk_is_refused(disks: tuple[str, str], message: str) -> None:
    """-F and -y do not override this, because scripts pass them routinely."""
    with pytest.raises(HashellError, match=message):
        look(*disks, yes=True, force=True)


def test_accepted_risk_overwrites_data_but_not_a_mounted_disk() -> None:
    assert look(EMPTY + "holds ext4\n", accepted=(Hazard.OVERWRITTEN_DISK,))[1] == ("/dev/sdb",)
    with pytest.raises(HashellError, match="in use"):
        look(EMPTY.replace("/dev/sdb ", "/dev/sdb /srv"), accepted=(Hazard.OVERWRITTEN_DISK,))


def test_a_disk_that_other_nodes_use_keeps_its_header() -> None:
    """A new header would take the disk away from those nodes."""
    assert look(EMPTY + HEADER + "slot 0\tother\tclear\t\n") == (Timeouts(20, 2, 1, 40), ())
    assert look(EMPTY + HEADER + "slot 0\tNode1\tclear\t\n") == (Timeouts(), ("/dev/sdb",))


def test_same_disk_under_two_names_is_refused() -> None:
    with pytest.raises(HashellError, match="are the same disk"):
        setup.inspect_disks(quietly, machines(EMPTY), ["/dev/sdb", "/dev/disk/by-id/x"], Setup("", Timeouts()))


@pytest.mark.parametrize(
    ("missing", "message"),
    [
        ("sbd\n", "sbd is not installed .*apt-get install sbd"),
        ("sbd\nfence-agents-sbd\n", "are not installed .*apt-get install sbd fence-agents-sbd; on Debian 12"),
    ],
)
def test_missing_packages_are_named(missing: str, message: str) -> None:
    with pytest.raises(HashellError, match=message):
        host_operations.check_programs(machines(EMPTY, missing=missing))


def test_host_without_a_watchdog_is_refused() -> None:
    with pytest.raises(HashellError, match="node1: there is no watchdog /dev/watchdog .*modprobe softdog"):
        host_operations.check_watchdog(machines(EMPTY, missing="watchdog")[0], "/dev/watchdog", "")
    with pytest.raises(HashellError, match="is not a watchdog"):
        host_operations.check_watchdog(machines(EMPTY)[0], "/dev/null", "")
    assert host_operations.check_watchdog(machines(EMPTY)[0], "/dev/watchdog", "") == ""


def test_inspection_changes_nothing() -> None:
    hosts = machines(EMPTY, EMPTY)
    setup.inspect_disks(quietly, hosts, ["/dev/sdb"], Setup("", Timeouts()))
    asked = [command for host in hosts for command in cast(Machine, host).asked]
    assert asked and not any(word in command for command in asked for word in (" create", "dd ", "mv ", "> /"))


@pytest.mark.parametrize(("lame", "released"), [([], [["stonith-sbd"]]), (["node2"], [])])
def test_fence_device_stays_stopped_if_sbd_did_not_restart(
    monkeypatch: pytest.MonkeyPatch, lame: list[str], released: list[list[str]]
) -> None:
    """The device is stopped while sbd restarts, so that no node is wrongly reported as fenced."""
    done: list[list[str]] = []

    def fail(*_: object) -> None:
        raise HashellError()

    monkeypatch.setattr(fence_resources, "devices_without_target_role", lambda _running: ["stonith-sbd"])
    monkeypatch.setattr(fence_resources, "hold", lambda *_: None)
    monkeypatch.setattr(fence_resources, "release", lambda _running, held: done.append(held))
    monkeypatch.setattr(rollout, "_restart_sbd", fail)
    monkeypatch.setattr(rollout, "_roll_back", lambda *_: lame)
    monkeypatch.setattr(rollout, "_fence_race_delay", lambda _hosts: 0)
    monkeypatch.setattr(rollout, "ring_seconds", lambda _host: 7)
    told: list[object] = []
    with pytest.raises(HashellError):
        setup_ = Setup("SBD_DEVICE=/dev/sdb\n", Timeouts())
        execute_plan(rollout.plan(cast(LocalCluster, Mock()), machines(EMPTY, EMPTY), setup_), told.append)
    assert done == released and len(told) == len(lame)
