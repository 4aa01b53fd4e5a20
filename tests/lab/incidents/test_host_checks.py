"""Faults that only an inspection of the hosts finds, on two nodes with nginx as a unit and under its OCF agent."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from tests.lab.harness import admin, extras
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import VISITOR, Website, run

ACTIVE, IDLE = Host(1), Host(2)
ADDRESS, CONF = "192.0.2.100", "/etc/nginx/shop.conf"
CONFIGURATION = f"""
primitive web-ip IPaddr2 params ip={ADDRESS} cidr_netmask=24 op monitor interval=30s
primitive web-server systemd:nginx op monitor interval=30s timeout=100s
group web web-ip web-server
primitive shop-ip IPaddr2 params ip=192.0.2.101 cidr_netmask=24 op monitor interval=30s
primitive shop-server nginx params configfile={CONF} status10url=http://localhost/ op monitor interval=30s timeout=60s
group shop shop-ip shop-server
primitive data Filesystem params device=tmpfs directory=/srv/data fstype=tmpfs
location web-home web 1000: node1
location shop-home shop 1000: node1
location data-home data 1000: node1
op_defaults timeout=100s
property stonith-enabled=false load-threshold=1000%
"""
_SHOP = "pid /run/shop.pid;\nerror_log /dev/null;\nevents {}\nhttp { server { listen 192.0.2.101:8080; } }\n"
_SITE = "/etc/nginx/sites-enabled/default"
_DROP, _ALLOW = (f"ip rule {verb} ipproto tcp sport 80 blackhole" for verb in ("add", "del"))
_LISTEN = "systemd-run -u rival python3 -m http.server 80; until ss -ltn | grep -q ':80 '; do sleep 1; done"
_LOCAL = f"sed -i.old 's/listen 80/listen 127.0.0.1:80/' {_SITE}; mv {_SITE}.old /root/site; systemctl restart nginx"
_PUBLIC = f"mv /root/site {_SITE}; systemctl restart nginx"
_STOP, _CONTINUE = (f"systemctl kill -s {signal} nginx" for signal in ("STOP", "CONT"))
_ADD, _DELETE = (f"ip address {verb} {ADDRESS}/24 dev eth0" for verb in ("add", "del"))
#: The host, the fault, its repair, and the id, node and resource of the expected problem.
FAULTS = {
    "enabled": (IDLE, "systemctl enable nginx", "systemctl disable nginx", ("boot", "node2", "web-server")),
    "started": (IDLE, "systemctl start nginx", "systemctl stop nginx", ("activity", "node2", "web-server")),
    "fstab": (IDLE, "echo 'tmpfs /srv/data tmpfs defaults' >/etc/fstab", ": >/etc/fstab", ("boot", "node2", "data")),
    "mounted": (IDLE, "mount -t tmpfs tmpfs /srv/data", "umount /srv/data", ("activity", "node2", "data")),
    "unmounted": (ACTIVE, "umount /srv/data", "mount -t tmpfs tmpfs /srv/data", ("activity", "node1", "data")),
    "address-on-peer": (IDLE, _ADD, _DELETE, ("activity", "node2", "web-ip")),
    "address-outside": (VISITOR, _ADD, _DELETE, ("addresses", "node1", "web-ip")),
    "hung": (ACTIVE, _STOP, _CONTINUE, ("services", "node1", "web-server")),
    "loopback": (ACTIVE, _LOCAL, _PUBLIC, ("services", "node1", "web-server")),
    "firewall": (ACTIVE, _DROP, _ALLOW, ("services", "node1", "web-server")),
    "firewall-on-target": (IDLE, _DROP, _ALLOW, ("target", "node2", "web-server")),
    "port-taken": (IDLE, _LISTEN, "systemctl stop rival", ("target", "node2", "web-server")),
    "invalid": (IDLE, f"echo 'typo;' >>{CONF}", f"sed -i /typo/d {CONF}", ("target", "node2", "shop-server")),
    "full": (IDLE, "mount -t tmpfs -o nr_inodes=1 none /var/log", "umount /var/log", ("distress", "node2", "")),
}  # fmt: skip
#: The further problems that a fault causes. nginx cannot create its log on a full file system.
CONSEQUENCES = {"hung": [("distress", "node1", "web-server")], "full": [("target", "node2", "shop-server")]}


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Website]:
    with Website.up(2) as made:
        for host in made.hosts:
            admin.copy_layer(extras.disk_layer(), host)
            host.write(CONF, _SHOP)
            host.run("mkdir", "-p", "/srv/data", check=True)
        ACTIVE.write("/root/site.crm", CONFIGURATION)
        run(ACTIVE, "-F", "-w", "configure", "load", "update", "/root/site.crm")
        yield made


def list_problems(host: Host = ACTIVE) -> set[tuple[str, str, str]]:
    """Return the failed checks, except those about the lab's lack of fencing."""
    report = json.loads(host.run("hashell", "--output-as=json", "cluster", "health", timeout=200).stdout)
    print(*(line for line in report["lines"] if not line.startswith("ok")), sep="\n")
    failed = (check for check in report["checks"] if check["state"] in ("problem", "unknown"))
    return {(c["id"], c["node"], c["resource"]) for c in failed if c["id"] not in ("fencing", "status-cluster")}


def test_healthy_cluster_raises_no_alarm(site: Website) -> None:
    assert not list_problems(ACTIVE) | list_problems(IDLE)


@pytest.mark.parametrize("name", FAULTS)
def test_fault_is_found(site: Website, name: str) -> None:
    host, fault, repair, expected = FAULTS[name]
    host.run("sh", "-ec", fault, check=True)
    try:
        found = list_problems()
    finally:
        host.run("sh", "-ec", repair, check=True)
    problems = {expected, *CONSEQUENCES.get(name, ())}
    assert {each for each in found if each[0] != "failover"} == problems
    assert (("failover", "node1") in {each[:2] for each in found}) == any(each[0] == "target" for each in problems)


def test_health_passes_after_the_repairs(site: Website) -> None:
    assert not list_problems()
