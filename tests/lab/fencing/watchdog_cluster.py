"""A lab cluster that fences itself through sbd or hashelld's watchdog."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.lab.harness import extras, peerlab, shareddisk
from tests.lab.harness.peerlab import HOME, Host, wait_for

RESET_SECONDS = 5
SBD = """set -a; . /etc/default/sbd; set +a
setsid sbd $SBD_OPTS -p /run/sbd.pid watch >/var/log/sbd.out 2>&1 </dev/null &
until [ -s /run/sbd.pid ]; do sleep 0.1; done"""
CONFIG = """property stonith-enabled=true stonith-watchdog-timeout=10s
primitive app ocf:pacemaker:Dummy op monitor interval=10s
location home app 100: node3
"""


@contextmanager
def cluster(image: str, *, sbd: bool, guarded: int = 3, started: int = 3) -> Iterator[list[Host]]:
    """Yield three hashell hosts, with the given numbers of watchdogs and started nodes."""
    hosts = [Host(number) for number in (1, 2, 3)]
    try:
        for host in hosts:
            peerlab.make_ours(host, 3, image=image)
        with shareddisk.watchdogs(hosts[:guarded], RESET_SECONDS):
            for host in hosts[:started]:
                start(host, sbd=sbd)
            online(hosts[0], " ".join(host.name for host in hosts[:started]))
            yield hosts
    finally:
        peerlab.down()


def start(host: Host, *, sbd: bool) -> None:
    if sbd:
        host.run("sh", "-c", SBD, check=True)
    peerlab.start_ours(host)


def online(host: Host, names: str) -> None:
    wait_for(f"{names} online", lambda: f"Online: [ {names} ]" in host.run("crm_mon", "-1").stdout, 120)


def configure(host: Host) -> None:
    host.write("/root/config.crm", CONFIG)
    host.run("hashell", "configure", "load", "update", "/root/config.crm", check=True)
    wait_for("the service at home", lambda: holder(host) == "node3", 60)


def holder(host: Host) -> str:
    said = host.run("crm_resource", "-r", "app", "-W").stdout.split()
    return said[-1] if "on:" in said else ""


def process(host: Host, name: str) -> str:
    """Return the oldest live process of that name."""
    return host.run("pgrep", "-o", "-r", "S,R,D,T", name).stdout.strip()


@contextmanager
def mixed(*, leading: bool) -> Iterator[list[Host]]:
    """Yield two nodes with Pacemaker and sbd, and a hashell node that is DC with a watchdog if `leading`."""
    conf = HOME / "corosync-watchdog.conf"
    conf.write_text(peerlab.peerlab("conf", "3", "udpu"))
    theirs, ours = [Host(1), Host(2)], Host(3)
    try:
        for host in theirs:
            peerlab.peerlab("host", str(host.number), f"{extras.sbd_layer()}:{peerlab._image()}")
        peerlab.make_ours(ours, 3)
        guarded = [*theirs, ours] if leading else theirs
        with shareddisk.watchdogs(guarded, RESET_SECONDS), pytest.MonkeyPatch.context() as environment:
            environment.setenv("SBD_WATCHDOG_TIMEOUT", str(RESET_SECONDS))  # Pacemaker's unit reads sbd's settings
            if leading:
                peerlab.start_ours(ours)
                wait_for("our DC", lambda: "node3" in ours.run("crmadmin", "-D").stdout, 90)
                ours.run("crm_attribute", "--name", "dc-preference", "--update", "hashell", check=True)
            for host in theirs:
                host.run("sh", "-c", SBD, check=True)
                peerlab.peerlab("start", str(host.number), str(conf))
            if not leading:
                peerlab.start_ours(ours)
            online(theirs[0], "node1 node2 node3")
            yield [*theirs, ours]
    finally:
        peerlab.down()
