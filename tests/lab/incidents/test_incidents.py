"""Incidents on one two-node cluster with nginx, a shared ext4 and Redfish fencing; select one with `-k NAME`.

node1 must name each cause, health must fail, and it must pass again after the remedy.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.fencing import is_on
from tests.lab.harness.website import EXAMPLES, Website, controllers, run
from tests.lab.incidents.catalogue import DISK, INCIDENTS, KEY, Incident
from tests.lab.incidents.queries import NODE1, NODE2, ask, expect

FIRST_LINES = 4
CONFIGURATION = f"""
primitive web-ip IPaddr2 params ip=192.0.2.100 cidr_netmask=24 op monitor interval=30s
primitive web-server systemd:nginx op monitor interval=1s timeout=60s op start timeout=60s op stop timeout=12s
group web web-ip web-server
primitive data Filesystem params device={DISK} directory=/srv/data fstype=ext4 op monitor interval=4s timeout=60s
primitive docs systemd:docs op monitor interval=2s timeout=60s
clone all-docs docs
location web-home web 1000: node2
location data-home data 1000: node2
property stonith-action=off dc-deadtime=5s
"""


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Website]:
    site = Website(admin.boot(2, extras.disk_layer(), extras.fence_layer()))
    switches = controllers(2, site.switch_on)
    for host in site.hosts:
        host.write("/etc/nsswitch.conf", "hosts: files\n")
        host.write("/etc/systemd/system/nginx.service.d/restarts.conf", "[Unit]\nStartLimitIntervalSec=0\n")
        host.write(
            "/etc/systemd/system/docs.service", "[Service]\nExecStart=/usr/bin/python3 -m http.server -d /var/www\n"
        )
        host.write("/etc/systemd/system/vault.service", "[Service]\nType=oneshot\nExecStart=/bin/cat /vault.token\n")
        host.run("sh", "-c", "mkdir -p /srv/data; systemctl daemon-reload; systemctl log-target journal")
    try:
        with site.shared_disk(DISK):
            run(NODE1, "cluster", "init", "-y", "-n", "site", "-i", admin.addresses(1)[0])
            run(NODE1, "corosync", "set", "totem.token", "5000")
            run(NODE1, "corosync", "reload")
            run(NODE2, "cluster", "join", "-y", "-c", NODE1.name)
            for host in site.hosts:
                host.run("systemctl", "enable", "hashelld", check=True)
            fencing = (EXAMPLES / "fencing-redfish.crm").read_text().replace("lrm://", "secret ssl_insecure=1")
            NODE1.write("/root/site.crm", fencing + CONFIGURATION)
            run(NODE1, "-F", "configure", "load", "update", "/root/site.crm")
            wait_until_healthy()
            yield site
            peerlab.down()
    finally:
        for switch in switches:
            switch.close()


def read_diagnosis(cause: str, subject: str) -> str:
    """Return the first lines of `status`, and those of `why` if needed."""
    text = "\n".join(ask("status").splitlines()[:FIRST_LINES])
    return text if re.search(cause, text) else "\n".join([text, *ask("why", subject).splitlines()[:FIRST_LINES]])


def wait_until_healthy() -> None:
    serves = "systemctl is-active nginx && systemctl is-active docs && mountpoint /srv/data; echo exit $?"
    expect("exit 0", lambda: NODE2.run("sh", "-c", serves).stdout, 120)
    expect("exit 0\n$", lambda: ask("cluster", "health"))


@pytest.mark.parametrize("incident", INCIDENTS, ids=lambda incident: incident.name)
def test_cause_is_named_and_the_remedy_restores_health(site: Website, incident: Incident) -> None:
    try:
        print(NODE2.run("sh", "-c", incident.fault, timeout=200).stderr)
        if incident.name == "stop-timeout":  # the cause must outlive the node
            expect("OFFLINE", site.mon, 90)
        diagnosis = expect(incident.cause, lambda: read_diagnosis(incident.cause, incident.subject), incident.seconds)
        assert not re.search("exit-code 0|cable|internal error", diagnosis)
        problem = incident.cause if incident.is_latent else ""
        scope = () if incident.is_latent else ("--local", "--no-devices")
        health = expect(f"PROBLEM .*{problem}(?s:.*)exit 1\n$", lambda: ask("cluster", "health", *scope))
        assert incident.remedy in diagnosis + health
    finally:
        if not is_on(NODE2.number):
            site.switch_on(NODE2)
        print(NODE2.run("sh", "-c", incident.repair, timeout=200).stderr)
        if incident.remedy:
            run(NODE1, "-F", *incident.remedy.split())
        try:
            wait_until_healthy()
        except pytest.fail.Exception:
            print(ask("status"), ask("resource", "refresh"))  # so that the next incident starts clean
            raise


@pytest.mark.parametrize(
    ("fault", "cause"),
    [(f"head -c 256 /dev/urandom > {KEY}", "its authkey"), (f"rm {KEY}", "its cluster service has failed")],
    ids=["restart", "start"],
)
def test_advised_command_brings_an_absent_node_back(site: Website, fault: str, cause: str) -> None:
    def identify_runs() -> list[str]:
        units = NODE1.run("systemctl", "show", "-p", "InvocationID", "hashelld", "docs").stdout
        return [units, NODE2.run("systemctl", "show", "-p", "UserspaceTimestampMonotonic").stdout]

    runs = identify_runs()
    script = f"systemctl stop hashelld; cp -p {KEY} /root/saved; {fault}; systemctl start --no-block hashelld"
    NODE2.run("sh", "-c", script, timeout=200, check=True)
    pattern = f"{cause}.*?`hashell ([^`]+)`"
    try:
        status = expect(pattern, lambda: " ".join(ask("status").split()))
    finally:
        NODE2.run("cp", "-p", "/root/saved", KEY, check=True)

    run(NODE1, *re.search(pattern, status)[1].split())

    wait_until_healthy()
    assert identify_runs() == runs


def test_lone_node_after_a_power_loss_names_wait_for_all_and_can_be_unblocked(site: Website) -> None:
    for host in site.hosts:
        host.kill()
    site.switch_on(NODE1)
    try:
        expect("wait_for_all", lambda: read_diagnosis("wait_for_all", "web"), 90)
        expect("wait_for_all.*cluster unblock", lambda: ask("status"))
        expect("PROBLEM .*wait_for_all", lambda: ask("cluster", "health"))
        assert "newer data" in run(NODE1, "cluster", "unblock", "-y")
        NODE1.run("curl", "-sf", "http://192.0.2.100/", check=True)
    finally:
        site.switch_on(NODE2)
    wait_until_healthy()
