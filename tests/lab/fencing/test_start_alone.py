"""After an outage, one node of two starts by itself only if that is safe."""

from __future__ import annotations

import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing

import pytest

from hashell.model.events import EventId
from hashell.model.quorum.survivor_record import MAX_STARTS
from tests.lab.harness import peerlab
from tests.lab.harness.fencing import add_controller_addresses, is_on, mon
from tests.lab.harness.peerlab import NET, PREFIX, Host, wait_for
from tests.lab.harness.web_service import ADDRESS, FENCE_AGENT, Power, Ring
from tests.writecheck.client import Client
from tests.writecheck.verdict import find_violations

NODE1, NODE2 = HOSTS = Host(1), Host(2)
TIMEOUT = 240
#: For how long a node is watched after it has become DC. One that may start alone does so at once.
WATCH_SECONDS = 15
_DEAD = "/etc/fence-device-is-dead"
_AGENT = FENCE_AGENT.replace(
    'case "$A" in\nmeta', f'[ "$A" != metadata ] && [ -e {_DEAD} ] && exit 1\ncase "$A" in\nmeta'
)
_CONFIGURATION = f"""property stonith-enabled=true dc-deadtime=5s start-alone=last-survivor start-alone-delay=5s
primitive power stonith:fence_lab params pcmk_host_list="node1 node2"
primitive ip ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0
location prefer-node2 ip 100: node2
"""


class Site:
    """Two hosts with a power switch, and a store that stands in for synchronous replication.

    A host accepts writes while it has the virtual IP. They reach its own replica, and its peer's if that is on.
    """

    def __init__(self) -> None:
        add_controller_addresses(f"{NET}.254")
        self.power = Power()
        self.replicas: dict[str, dict[str, str]] = {host.name: {} for host in HOSTS}
        self._key = os.urandom(256)

    def close(self) -> None:
        self.power.close()

    def boot(self, host: Host, *, is_cut: bool = False, conf: str = "") -> None:
        """Power a host on. Two hosts that are cut reach the power switch, but not each other."""
        with self.power.switch:
            peerlab.peerlab("host", str(host.number), f"{peerlab.library_layer()}:{peerlab.HOME / 'image-trixie'}")
            port = ["dev", f"{PREFIX}v{host.number}", "isolated", "on" if is_cut else "off"]
            subprocess.run(["bridge", "link", "set", *port], check=True)
            host.write("/usr/sbin/fence_lab", _AGENT)
            host.place("/usr/sbin/fence_lab").chmod(0o755)
            host.write("/etc/corosync/corosync.conf", conf or Ring("knet", 10000).conf(2))
            host.place("/etc/corosync/authkey").write_bytes(self._key)
            peerlab.start_ours(host)

    def power_off(self, *hosts: Host) -> None:
        with self.power.switch:
            for host in hosts:
                if (peerlab.HOME / "nodes" / str(host.number) / "init.pid").exists():
                    host.kill()

    def restore(self) -> None:
        """Restart both hosts with a working link, and wait until node2 serves."""
        self.power_off(*HOSTS)
        for host in HOSTS:
            self.boot(host)
        wait_for("both nodes online", lambda: "Online: [ node1 node2 ]" in mon(NODE1), TIMEOUT, 1)
        NODE1.write("/root/site.crm", _CONFIGURATION)
        NODE1.run("hashell", "-F", "configure", "load", "update", "/root/site.crm", timeout=TIMEOUT, check=True)
        self.wait_until_served(NODE2)
        self.power.asked.clear()

    def lose_node2(self) -> None:
        """Cut the power of node2, and wait until node1 has taken over and recorded that."""
        self.power_off(NODE2)
        self.wait_until_served(NODE1)
        wait_for("the survivor record", NODE1.place("/var/lib/corosync/survivor_1").exists, TIMEOUT)
        self.power.asked.clear()

    def serves(self, host: Host) -> bool:
        command = ["ip", "-n", f"{PREFIX}{host.number}", "-brief", "address", "show", "eth0"]
        return is_on(host.number) and ADDRESS in subprocess.run(command, capture_output=True, text=True).stdout

    def wait_until_served(self, host: Host) -> None:
        wait_for(f"the virtual IP on {host.name}", lambda: self.serves(host), TIMEOUT)

    def assert_waits(self, host: Host, seconds: float = WATCH_SECONDS) -> None:
        """Assert that a host that is alone becomes DC, and then neither fences nor serves."""
        wait_for("a DC", lambda: f"Current DC: {host.name}" in mon(host), TIMEOUT, 1)
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            assert not self.serves(host) and not self.power.asked
            time.sleep(1)

    def write(self, node: str, key: str, value: str) -> bool:
        if not self.serves(next(host for host in HOSTS if host.name == node)):
            return False
        for host in HOSTS:
            if host.name == node or is_on(host.number):
                self.replicas[host.name][key] = value
        return True


@pytest.fixture(scope="module")
def hosts(lab: None) -> Iterator[Site]:
    with closing(Site()) as site:
        yield site


@pytest.fixture
def site(hosts: Site) -> Site:
    hosts.restore()
    return hosts


def wait_for_writes(client: Client, host: Host) -> None:
    since = time.monotonic()

    def count() -> int:
        return sum(each.acknowledged and each.node == host.name and each.sent > since for each in client.history)

    wait_for(f"writes through {host.name}", lambda: count() >= 3, TIMEOUT)


def test_stale_node_waits_and_last_survivor_serves_every_write(site: Site) -> None:
    with Client(site, [host.name for host in HOSTS], interval=0.5) as client:
        wait_for_writes(client, NODE2)
        site.lose_node2()
        wait_for_writes(client, NODE1)
        site.power_off(NODE1)

        site.boot(NODE2)
        site.assert_waits(NODE2, 60)
        assert "newer data" in NODE2.run("hashell", "status").stdout
        site.power_off(NODE2)

        site.boot(NODE1)
        wait_for_writes(client, NODE1)
    assert site.power.asked == ["node2"]
    assert not find_violations(client.history, [], site.replicas["node1"], "")
    assert find_violations(client.history, [], site.replicas["node2"], "")


def test_after_losing_both_only_any_node_starts(site: Site) -> None:
    site.power_off(*HOSTS)
    site.boot(NODE1)
    site.assert_waits(NODE1)
    site.restore()
    NODE1.run("hashell", "configure", "property", "start-alone=any-node", check=True)

    site.power_off(*HOSTS)
    site.boot(NODE1)

    site.wait_until_served(NODE1)
    assert site.power.asked == ["node2"]


def test_only_the_holder_fences_across_a_cut_link(site: Site) -> None:
    site.lose_node2()
    for cycle in range(5):
        site.power_off(*HOSTS)
        site.boot(NODE2, is_cut=True)
        site.assert_waits(NODE2, 2)
        site.boot(NODE1, is_cut=True)
        if cycle == MAX_STARTS:  # by now the holder takes the power cycles for a crash loop
            site.assert_waits(NODE1)
            NODE1.run("hashell", "cluster", "unblock", "-y", timeout=TIMEOUT, check=True)
        site.wait_until_served(NODE1)
        assert site.power.asked == ["node2"] and not is_on(2)
        site.power.asked.clear()


def test_nothing_starts_until_the_fence_device_returns(site: Site) -> None:
    def count_failures() -> int:
        return NODE1.read("/var/log/hashell/hashell.log").count(f"event={EventId.FENCING_FAILED}")

    site.lose_node2()
    failures = count_failures()
    NODE1.write(_DEAD, "")
    site.power_off(NODE1)
    site.boot(NODE1)
    wait_for("a failed fencing", lambda: count_failures() > failures, TIMEOUT, 1)
    site.assert_waits(NODE1)

    NODE1.place(_DEAD).unlink()

    site.wait_until_served(NODE1)


def test_advice_for_a_dead_peer_and_fence_device_survives_another_outage(site: Site) -> None:
    def read_status() -> str:
        return " ".join(NODE1.run("hashell", "status", timeout=TIMEOUT).stdout.split())

    def count_starts() -> int:
        log = NODE1.read("/var/log/hashell/hashell.log")
        return len(re.findall(rf"event={EventId.OPERATION_RESULT} .*resource=ip .*action=start", log))

    def follow(command: str) -> None:
        result = NODE1.run("hashell", "-y", "-w", *command.split(), timeout=TIMEOUT)
        assert result.returncode == 0, result

    site.lose_node2()
    NODE1.write(_DEAD, "")
    try:
        site.power_off(NODE1)
        site.boot(NODE1)
        wait_for("the advice", lambda: "for a long repair" in read_status(), TIMEOUT, 1)
        advice = read_status().partition("if the fence device is dead too")[2]
        unblock, remove = re.findall("`hashell ([^`]+)`", advice)[:2]
        starts = count_starts()
        follow(unblock)
        wait_for("the start", lambda: count_starts() > starts, TIMEOUT)

        follow(remove)

        assert "node2" not in mon(NODE1).partition("Node List")[2].partition("Resources")[0]
        assert site.serves(NODE1) and count_starts() == starts + 1
        conf = NODE1.read("/etc/corosync/corosync.conf")
        site.power_off(NODE1)
        site.boot(NODE1, conf=conf)
        site.wait_until_served(NODE1)
        assert "for a long repair" not in read_status()
    finally:
        NODE1.place(_DEAD).unlink()
