"""Starting, stopping and inspecting a node's systemd units."""

from __future__ import annotations

from tests.lab.harness.peerlab import wait_for

STATE_FILE = "/run/database.state"
UNITS = ("hashelld", "pacemaker", "corosync")


def run(host, command):
    return host.run("sh", "-c", command, timeout=120, check=True).stdout.strip()


def read_states(host):
    return set(host.run("systemctl", "is-active", *UNITS).stdout.split())


def read_pid(host):
    return run(host, "systemctl show -p MainPID --value hashelld")


def is_serving(host):
    return host.run("test", "-e", STATE_FILE).returncode == 0


def wait_running(host):
    wait_for("active units and a running resource", lambda: read_states(host) == {"active"} and is_serving(host), 60)
    assert not host.run("pgrep", "-x", "pacemakerd|corosync").stdout


def stop_and_start(host, stop, start):
    run(host, stop)
    assert read_pid(host) == "0" and not is_serving(host)
    wait_for("inactive units", lambda: read_states(host) == {"inactive"}, 10)
    run(host, start)
    wait_running(host)
