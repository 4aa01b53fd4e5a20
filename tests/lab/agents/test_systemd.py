"""Services of a real systemd as resources of our cluster: started, watched, recovered and stopped through D-Bus."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HARNESS, Host, wait_for

CONFIG = """property stonith-enabled=false no-quorum-policy=ignore
primitive web systemd:nginx op monitor interval=2s timeout=60s op start timeout=60s op stop timeout=60s
primitive broken systemd:broken op start timeout=20s
primitive endless systemd:endless op start timeout=4s
primitive absent systemd:absent
primitive either service:thing op monitor interval=5s
primitive script lsb:thing2 op monitor interval=5s
"""
FENCED = """property stonith-enabled=true
primitive power stonith:fence_fake params dev=x pcmk_host_list=node1
primitive ticketed ocf:pacemaker:Dummy
rsc_ticket needed right: ticketed loss-policy=fence
"""
UNITS = {
    "broken": "[Service]\nType=oneshot\nExecStart=/bin/false\n",
    "endless": "[Service]\nType=notify\nExecStart=/bin/sleep 1000\nTimeoutStartSec=300\n",
    "thing": "[Unit]\nDescription=a thing\n[Service]\nExecStart=/bin/sleep 100000\n",
}
SCRIPT = """#!/bin/sh
case "$1" in
start) touch /run/thing2;;
stop) rm -f /run/thing2;;
status) test -e /run/thing2 || exit 3;;
*) exit 2;;
esac
"""


@pytest.fixture(scope="module")
def host(lab: None) -> Iterator[Host]:
    """Yield one node whose resources have all started or failed."""
    host = Host(1)
    peerlab.boot_ours_with_systemd(host, 1)
    for name, text in UNITS.items():
        host.write(f"/etc/systemd/system/{name}.service", text)
    host.write("/etc/init.d/thing2", SCRIPT)
    host.run("chmod", "755", "/etc/init.d/thing2", check=True)
    host.run("systemctl", "log-target", "journal", check=True)  # as on a real host
    host.run("systemctl", "log-level", "info", check=True)
    host.run("systemctl", "daemon-reload", check=True)
    wait_for("the node online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout, 180)
    host.write("/root/config.crm", CONFIG)
    loaded = host.run("hashell", "-F", "configure", "load", "update", "/root/config.crm")
    assert "Traceback" not in loaded.stderr and loaded.returncode == 0, loaded.stderr
    wait_for("every resource started or failed", lambda: _settled(host), 180)
    yield host


def _settled(host: Host) -> bool:
    text = host.run("crm_mon", "-1").stdout
    return text.count("Started node1") == 3 and all(
        re.search(rf"\* {name} start on node1", text) for name in ("broken", "endless", "absent")
    )


def _active(host: Host, unit: str) -> bool:
    return host.run("systemctl", "is-active", unit).stdout.strip() == "active"


def test_hashelld_sends_status_and_watchdog_notifications(host: Host) -> None:
    shown = host.run("systemctl", "show", "hashelld", "-p", "SubState,StatusText,WatchdogTimestampMonotonic").stdout
    values = dict(line.split("=", 1) for line in shown.splitlines())
    assert values["SubState"] == "running" and "membership is up" in values["StatusText"]
    assert int(values["WatchdogTimestampMonotonic"]) > 0


def test_the_unit_runs_under_the_cluster(host: Host) -> None:
    assert _active(host, "nginx") and _active(host, "thing")
    assert "Restart=no" in host.read("/run/systemd/system/nginx.service.d/50-pacemaker.conf")
    assert host.run("curl", "-s", "http://127.0.0.1/").returncode == 0


def test_failed_starts_show_systemds_reason(host: Host) -> None:
    text = host.run("crm_mon", "-1").stdout
    assert re.search(
        r"broken start on node1 returned 'Error occurred' \(failed: exit-code 1 in ExecStart=/bin/false", text
    )
    assert re.search(r"endless start on node1 could not be executed \(Timed out: systemd did not finish", text)
    assert re.search(r"absent start on node1 could not be executed \(Not installed: systemd unit absent", text)


@pytest.mark.smoke
@pytest.mark.full
def test_a_service_that_dies_is_started_again(host: Host) -> None:
    main = host.run("systemctl", "show", "-p", "MainPID", "--value", "nginx").stdout.strip()
    host.run("kill", "-9", main, check=True)
    host.run("systemctl", "stop", "nginx")

    def again() -> bool:
        pid = host.run("systemctl", "show", "-p", "MainPID", "--value", "nginx").stdout.strip()
        return _active(host, "nginx") and pid not in ("0", main)

    wait_for("nginx with another process", again)
    wait_for("the failure counted", lambda: "web" in host.run("crm_mon", "-1", "-f").stdout.partition("Failed")[2])


def test_bus_restart_fails_no_operation(host: Host) -> None:
    """Operations that run while the bus is down must succeed too."""
    before = host.run("crm_mon", "-1").stdout.partition("Failed Resource Actions")[2]
    host.run("systemctl", "restart", "dbus", check=True, timeout=120)
    epoch = host.run("date", "+%s").stdout.strip()
    wait_for("three more monitors", lambda: int(host.run("date", "+%s").stdout) > int(epoch) + 6)
    assert _active(host, "nginx")
    assert host.run("crm_mon", "-1").stdout.partition("Failed Resource Actions")[2] == before


@pytest.mark.parametrize(
    ("fault", "repair", "cause"),
    [
        ("echo 'servre_tokens off;' >/etc/nginx/conf.d/x.conf", "rm /etc/nginx/conf.d/x.conf", "servre_tokens"),
        ("mv /usr/sbin/nginx /root", "mv /root/nginx /usr/sbin", "/usr/sbin/nginx: No such file"),
        ("systemd-run -u squatter --socket-property=ListenStream=80 true", "systemctl stop squatter.socket", "in use"),
    ],
    ids=["typo", "missing-binary", "port-taken"],
)
def test_the_cause_of_a_failed_start_is_named(host: Host, fault: str, repair: str, cause: str) -> None:
    host.run("hashell", "-w", "resource", "stop", "web", check=True)
    host.run("sh", "-c", fault, check=True)
    try:
        host.run("hashell", "-w", "resource", "start", "web")
        why = host.run("hashell", "why", "web").stdout
        assert cause in why.splitlines()[0] and "=/usr/sbin/nginx" in why and "exit-code 0" not in why
        assert cause in host.run("hashell", "status").stdout
        assert cause in host.run("journalctl", "HASHELL_EVENT=operation.failed", "HASHELL_RESOURCE=web", "-n1").stdout
        history = host.run("hashell", "history", "events", "all").stdout
        assert sum(cause in line and "web FAILED" in line for line in history.splitlines()) == 1
    finally:
        host.run("sh", "-c", repair, check=True)
        host.run("hashell", "-w", "resource", "cleanup", "web")


def test_stop_stops_and_cleans_up(host: Host) -> None:
    for name in ("web", "either", "script"):
        host.run("hashell", "resource", "stop", name, check=True)
    wait_for("all stopped", lambda: "Started" not in host.run("crm_mon", "-1").stdout)
    assert not _active(host, "nginx") and not _active(host, "thing")
    assert host.read("/run/systemd/system/nginx.service.d/50-pacemaker.conf") == ""


def test_agents_of_all_classes_are_found(host: Host) -> None:
    assert host.run("hashell", "ra", "classes", check=True).stdout.split()[:3]
    assert "nginx" in host.run("hashell", "ra", "list", "systemd", check=True).stdout
    assert "thing2" in host.run("hashell", "ra", "list", "lsb", check=True).stdout
    assert "a thing" in host.run("hashell", "ra", "info", "systemd:thing", check=True).stdout


def test_node_shutdown_stops_the_units(host: Host) -> None:
    host.run("hashell", "resource", "start", "web", check=True)
    wait_for("web started", lambda: _active(host, "nginx"))
    host.run("systemctl", "stop", "hashelld", timeout=300, check=True)
    assert not _active(host, "nginx")
    assert host.run("systemctl", "is-failed", "hashelld").stdout.strip() == "inactive"


def test_node_that_survives_its_fencing_can_be_restarted(host: Host) -> None:
    """The node is fenced for a lost ticket, and the device reports success without acting."""
    host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
    host.run("chmod", "755", "/usr/sbin/fence_fake", check=True)
    host.write("/root/fenced.crm", FENCED)
    host.run("systemctl", "start", "hashelld", check=True, timeout=120)
    wait_for("the node online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout, 90)
    host.run("hashell", "-F", "configure", "load", "update", "/root/fenced.crm", check=True)
    host.run("crm_ticket", "-t", "right", "--grant", "--force", check=True)
    wait_for("the ticket's service", lambda: "Started node1" in _line(host, "ticketed"), 60)
    host.run("crm_ticket", "-t", "right", "--revoke", "--force", check=True)
    wait_for("the end of the node", lambda: not _active(host, "hashelld"), 60)
    assert "this node was fenced" in host.read("/var/log/hashell/hashell.log")
    host.run("systemctl", "restart", "hashelld", check=True, timeout=60)
    wait_for("the node online", lambda: "Online: [ node1 ]" in host.run("crm_mon", "-1").stdout, 90)


def _line(host: Host, name: str) -> str:
    """Return the status line of a resource."""
    return next((line for line in host.run("crm_mon", "-1").stdout.splitlines() if f"* {name}" in line), "")
