"""Resources on a real systemd that is re-executed, loses its bus, fails to stop a process, or shuts down."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from tests.lab.harness import admin, peerlab
from tests.lab.harness.peerlab import HOME, Host, wait_for

PYTHON = ("env", f"PYTHONPATH={peerlab.HOST_LIB}", "python3", "-P")
OPERATE = """import asyncio, sys
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.systemd import SystemdClass
print(int(asyncio.run(SystemdClass().run(AgentJob(AgentId.parse(sys.argv[1]), "r", sys.argv[2], 10))).rc))
"""
#: A container as podman runs it: in a scope.
PODMAN = """#!/bin/sh
scope=libpod-1f.scope
case $1 in
meta-data) echo '<resource-agent name="podman"><parameters/><actions/></resource-agent>';;
monitor) systemctl is-active -q $scope || exit 7;;
start) setsid systemd-run --scope --unit $scope sleep 1000 >/dev/null 2>&1 </dev/null &
    until systemctl is-active -q $scope; do sleep 0.1; done;;
stop) sleep 2; systemctl is-active $scope idle@app idle@storage libvirt-guests docker >/root/at-stop;;
esac
"""
CONFIG = """property stonith-enabled=false
primitive engine systemd:docker op start timeout=100s op stop timeout=100s
primitive app systemd:idle@app op start timeout=100s op stop timeout=100s
primitive box ocf:heartbeat:podman
group all engine app box
"""


@pytest.fixture(scope="module")
def host(lab: None) -> Host:
    host = Host(1)
    peerlab.make_ours_with_systemd(host, 1)
    host.write(
        "/etc/systemd/system/idle@.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=sleep 1000\n"
    )
    host.write("/root/client.py", Path(__file__).with_name("systemd_client.py").read_text())
    return host


def operate(host: Host, unit: str, *actions: str) -> list[int]:
    return [int(host.run(*PYTHON, "-c", OPERATE, f"systemd:{unit}", action, check=True).stdout) for action in actions]


@pytest.mark.parametrize(("verb", "times"), [("daemon-reexec", 8), ("daemon-reload", 3), ("restart dbus", 2)])
def test_no_operation_fails_during_a_systemd_reload_or_bus_restart(host: Host, verb: str, times: int) -> None:
    command = f"for i in $(seq {times}); do systemctl {verb} || exit; sleep 1; done"
    assert host.run(*PYTHON, "/root/client.py", command, timeout=240, check=True).stdout == ""


@pytest.mark.parametrize(
    ("unit", "settings", "script", "stop_and_probe"),
    [
        ("stubborn", "SendSIGKILL=no", "trap '' TERM; exec sleep 1000", [1, 1]),
        ("spared", "KillMode=none", "exec sleep 1000", [1, 1]),
        ("killed", "", "trap '' TERM; exec sleep 1000", [0, 7]),
        ("parent", "KillMode=process", "sleep 1000 & exec sleep 1000", [0, 7]),
    ],
)
def test_a_stop_succeeds_only_when_the_process_is_gone(
    host: Host, unit: str, settings: str, script: str, stop_and_probe: list[int]
) -> None:
    text = f'[Service]\nExecStart=sh -c "{script}"\nTimeoutStopSec=1\n{settings}\n'
    host.write(f"/etc/systemd/system/{unit}.service", text)
    assert operate(host, unit, "start", "stop", "monitor") == [0, *stop_and_probe]
    host.run("systemctl", "kill", "-s", "KILL", unit)
    wait_for("a clean probe", lambda: operate(host, unit, "monitor") == [7], 30)


def test_at_shutdown_the_cluster_stops_its_resources_itself(host: Host) -> None:
    host.write("/usr/lib/ocf/resource.d/heartbeat/podman", PODMAN)
    drop_ins = "/etc/systemd/system/resource-agents-deps.target.d"
    host.run("mkdir", "-p", drop_ins, check=True)
    host.write(f"{drop_ins}/storage.conf", "[Unit]\nWants=idle@storage.service\nAfter=idle@storage.service\n")
    # Three supporting units: an ordinary one, one that the cluster manages, and one that starts after the cluster.
    for unit, settings in {"libvirt-guests": "", "docker": "", "lxc": "After=hashelld.service"}.items():
        host.write(f"/etc/systemd/system/{unit}.service", f"[Unit]\n{settings}\n[Service]\nExecStart=sleep 1000\n")
    start = "systemctl daemon-reload && systemctl start hashelld libvirt-guests lxc"
    host.run("sh", "-c", start, timeout=180, check=True)
    wait_for("the node online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout)
    host.write("/root/config.crm", CONFIG)
    host.run("hashell", "-F", "configure", "load", "update", "/root/config.crm", check=True)
    wait_for("all started", lambda: host.run("crm_mon", "-1").stdout.count("Started node1") == 3)

    began = time.monotonic()
    admin.shut_down(host)
    assert time.monotonic() - began < 60, "a stop has waited for its timeout"
    assert (HOME / "nodes/1/upper/root/at-stop").read_text().split() == ["active"] * 5
    assert "ordering cycle" not in (HOME / "nodes/1/console.log").read_text()
