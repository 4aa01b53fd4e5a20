"""A stop job that an agent waits for runs if only the cluster holds it up. tests/vm reboots a real NFS server."""

from __future__ import annotations

import os
import subprocess
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from hashell.ra.dbus_client import BusError
from hashell.ra.systemd_agent_stops import release_stops
from hashell.ra.systemd_shutdown_order import TARGET

#: The units with a job at shutdown, and the units whose jobs each waits for.
JOBS = {
    "hashelld.service": [],
    TARGET: ["hashelld.service"],
    "nfs-server.service": [TARGET],
    "iscsid.service": [TARGET],
    "backup.service": [],
    "database.service": [TARGET, "backup.service"],
}


class Systemd:
    """Answers like systemd's bus with `JOBS` queued. A unit's name serves as its path and as that of its job."""

    def __init__(self):
        self.stopped = []

    async def call(self, _destination, path, _interface, member, _signature="", *body):
        if member == "GetUnit":
            if body[0] not in JOBS:
                raise BusError("org.freedesktop.systemd1.NoSuchUnit", "Unit not loaded.")
            return [body[0]]
        if member == "Get":
            return [SimpleNamespace(value=[1, path])]
        if member == "GetBefore":
            return [[(1, unit, "stop", "waiting", unit, unit) for unit in JOBS[path]]]
        self.stopped.append(body)
        return [body[0]]


@contextmanager
def run_systemctl(directory, arguments):
    """Yield the process group of a stand-in for systemctl that waits."""
    (directory / "systemctl").symlink_to("/bin/sh")
    command = [directory / "systemctl", "-c", "echo; read line", *arguments.split()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as process:
        process.stdout.readline()
        yield process.pid


@pytest.mark.parametrize(
    ("arguments", "released"),
    [
        ("-n0 stop nfs-server.service", ["nfs-server.service"]),
        ("stop --quiet unknown nfs-server", ["nfs-server.service"]),
        ("status nfs-server", []),
        ("stop database", []),
        ("stop backup", []),
    ],
)
async def test_only_a_deadlocked_stop_of_the_agent_is_released(tmp_path, arguments, released):
    systemd = Systemd()
    with run_systemctl(tmp_path, arguments) as group:
        await release_stops(systemd, group)
    assert systemd.stopped == [(unit, "ignore-dependencies") for unit in released]


async def test_stop_by_another_process_keeps_waiting(tmp_path):
    systemd = Systemd()
    with run_systemctl(tmp_path, "stop nfs-server"):
        await release_stops(systemd, os.getpgrp())
    assert not systemd.stopped
