"""The administrator's guide, from two bare hosts to the web cluster: every command of it, in order, as it is printed.

Passes when each exits with 0 and prints what the guide shows. Bare means: Debian without Corosync, Pacemaker, crmsh and
pcs, no keys, no names, no hashell; what a reader brings along (an account, a checkout, package mirrors, a disk,
controllers) is prepared before the first command. sshd refuses root.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.guide import copy_checkout
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import Website, controllers, run, trust_controllers

DISK = "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4"
PASSWORD = "correct horse"
#: Answers what ssh asks at its terminal: the password, and whether the other's key is right.
ASKPASS = f'#!/bin/sh\ncase "$1" in *yes/no*) echo yes;; *) echo "{PASSWORD}";; esac\n'


@pytest.fixture(scope="module")
def hosts(lab: None) -> Iterator[dict[str, Host]]:
    made = [Host(1), Host(2), Host(3)]
    site = Website(made[:2])
    for host, name in zip(made, ("node1", "node2", "witness")):
        _prepare(host, name)
    switches = controllers(2, site.switch_on)
    try:
        with site.shared_disk(DISK, formatted=False):
            yield {"node1": made[0], "node2": made[1], "witness": made[2]}
            peerlab.down()
    finally:
        for switch in switches:
            switch.close()


def _prepare(host: Host, name: str) -> None:
    admin.switch_on(host)
    admin.copy_layer(extras.guide_layer(), host)
    host.write("/etc/hostname", f"{name}\n")
    host.run("hostname", name, check=True)
    host.write("/etc/hosts", "127.0.0.1 localhost\n")
    copy_checkout(host)
    trust_controllers(host)
    host.run("sh", "-c", "! command -v update-ca-certificates || update-ca-certificates", check=True)
    host.write("/root/askpass", ASKPASS)
    admin.forbid_root_login(host)
    # A package that is purged leaves its user behind.
    for command in (
        "userdel hacluster; groupdel haclient; rm -rf /var/lib/pacemaker",
        "chmod 700 /root/askpass",
        f"echo 'admin:{PASSWORD}' | chpasswd",
        "ssh-keygen -A",
        "systemctl start ssh",
    ):
        host.run("sh", "-c", command, check=True)


@pytest.mark.timeout(1800)
def test_documented_first_cluster_commands_work(hosts: dict[str, Host]) -> None:
    Walkthrough.FIRST_CLUSTER.run(hosts)


@pytest.mark.timeout(900)
def test_documented_quorum_device_can_replace_the_voter(hosts: dict[str, Host]) -> None:
    for command in ("corosync set totem.token 3650", "corosync push", "corosync reload", "cluster remove -y witness"):
        run(hosts["node1"], *command.split())
    Walkthrough.QUORUM_DEVICE.run(hosts)
    run(hosts["node1"], "cluster", "remove", "-y", "node2")
    fetch = ("curl", "-s", "-m", "5", "http://192.0.2.100/")
    peerlab.wait_for("the website", lambda: hosts["witness"].run(*fetch).stdout == "the page on the disk\n")
