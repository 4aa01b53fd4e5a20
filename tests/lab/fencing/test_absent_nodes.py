"""Absent nodes and failed fencing, with the same commands on Pacemaker and on hashell.

Two of the three nodes in corosync.conf are started. Both stacks must list the third, fence it exactly once before
resources start, accept a manual confirmation, and never count a failed fencing as successful. The tests also cover a
request without a node, and the retry rate of a resource that cannot start.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, Host, wait_for

pytestmark = pytest.mark.timeout(1200)

#: Notes what it is asked for; refuses while /etc/fence.broken exists.
FENCE = """#!/bin/sh
while read -r line; do case "$line" in action=*) action=${line#action=};; port=*) port=${line#port=};; esac; done
[ "$1" = -o ] && action=$2
case "$action" in
metadata) cat <<M
<?xml version="1.0"?><resource-agent name="fence_note" shortdesc="x"><longdesc>x</longdesc><parameters>
<parameter name="port"><content type="string"/></parameter><parameter name="action"><content type="string"/></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters><actions><action name="on" automatic="0"/><action name="off"/><action name="reboot"/>
<action name="monitor"/><action name="metadata"/></actions></resource-agent>
M
;;
off|reboot) echo "$action $port" >>/var/log/fence.log; [ ! -e /etc/fence.broken ];;
esac
"""
#: Never starts, and notes when it tried.
LAZY = """#!/bin/sh
case "$1" in
meta-data) cat <<M
<?xml version="1.0"?><resource-agent name="Lazy" version="1"><version>1.1</version><longdesc lang="en">x</longdesc>
<shortdesc lang="en">x</shortdesc><parameters/><actions><action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/>
<action name="meta-data" timeout="5s"/></actions></resource-agent>
M
;;
start) cut -d' ' -f1 /proc/uptime >>/var/log/lazy.log; exit 1;;
monitor) exit 7;;
esac
"""
RESOURCES = """<resources><primitive id="F" class="stonith" type="fence_note"><instance_attributes id="F-i">
<nvpair id="F-l" name="pcmk_host_list" value="node1 node2 node3"/></instance_attributes></primitive>
<primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/></resources>"""


@dataclass(frozen=True)
class Cluster:
    """Two started hosts of three."""

    ours: bool
    hosts: list[Host]

    @property
    def _conf(self) -> str:
        return peerlab.peerlab("conf", "3", "udpu", "1000")

    @property
    def reboot_action(self) -> str:
        """The action that the agent records for a reboot, which hashell splits into `off` and `on`."""
        return "off" if self.ours else "reboot"

    def boot(self) -> None:
        for host in self.hosts:
            if self.ours:
                peerlab.make_ours(host, 3)
            else:
                peerlab.peerlab("host", str(host.number), peerlab._image())
            host.write("/usr/sbin/fence_note", FENCE)
            host.write("/usr/lib/ocf/resource.d/lab/Lazy", LAZY)
            host.run("chmod", "755", "/usr/sbin/fence_note", "/usr/lib/ocf/resource.d/lab/Lazy", check=True)
        self.start()

    def start(self) -> None:
        conf = HOME / "corosync-absent.conf"
        conf.write_text(self._conf)
        for host in self.hosts:
            if self.ours:
                peerlab.start_ours(host)
            else:
                peerlab.peerlab("start", str(host.number), str(conf))
        wait_for("two nodes online", lambda: "Online: [ node1 node2 ]" in self.mon(), 240)

    def stop(self) -> None:
        """Stop all nodes cleanly, one after the other."""
        for host in self.hosts:
            for process in ("hashelld",) if self.ours else ("pacemakerd", "corosync"):
                command = "hashell.stack.hashelld" if self.ours else f"^{process}"
                pid = host.run("pgrep", "-o", "-f", command, check=True).stdout.strip()
                host.run("kill", "-TERM", pid, check=True)
                wait_for(f"{process} of {host.name} gone", lambda: not _alive(host, process), 180)  # noqa: B023

    def mon(self) -> str:
        return self.hosts[0].run("crm_mon", "-1").stdout

    def settle(self) -> None:
        """Wait until the DC is idle."""

        def idle() -> bool:
            dc = self.hosts[0].run("crmadmin", "-D").stdout.split()
            return bool(dc) and "S_IDLE" in self.hosts[0].run("crmadmin", "-S", dc[-1]).stdout

        wait_for("nothing to do", lambda: idle() and idle(), 120)

    def fenced(self) -> list[str]:
        return [line for host in self.hosts for line in host.read("/var/log/fence.log").splitlines()]

    def forget_fencing(self) -> None:
        for host in self.hosts:
            host.write("/var/log/fence.log", "")

    def break_fencing(self) -> None:
        for host in self.hosts:
            host.write("/etc/fence.broken", "")

    def probes(self, resource: str) -> set[str]:
        """Return the transition keys of the resource's last result on each node."""
        path = f"//lrm_resource[@id='{resource}']/lrm_rsc_op[@id='{resource}_last_0']"
        text = self.hosts[0].run("cibadmin", "-Q", "--xpath", path).stdout
        return set(re.findall(r' transition-key="([^"]*)"', text))

    def state(self, name: str) -> dict[str, str]:
        """Return the membership attributes of the node's state in the CIB."""
        text = self.hosts[0].run("cibadmin", "-Q", "--xpath", f"//node_state[@uname='{name}']").stdout
        return dict(re.findall(r' (in_ccm|crmd|join|expected)="([^"]*)"', text.partition(">")[0]))


def _alive(host: Host, process: str) -> bool:
    lines = host.run("sh", "-c", "cat /proc/[0-9]*/stat 2>/dev/null").stdout.splitlines()
    return any(f"({process}" in line for line in lines)


@pytest.fixture(scope="module", params=["original", "ours"])
def cluster(lab: None, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    made = Cluster(request.param == "ours", [Host(1), Host(2)])
    made.boot()
    yield made
    peerlab.down()


def test_node_that_never_joined_is_listed(cluster: Cluster) -> None:
    nodes = cluster.hosts[0].run("cibadmin", "-Q", "-o", "nodes").stdout
    assert re.findall(r'<node id="(\d)" uname="(\w+)"', nodes) == [("1", "node1"), ("2", "node2"), ("3", "node3")]
    assert "Node node3: UNCLEAN (offline)" in cluster.mon()
    assert cluster.hosts[0].run("crm_node", "-l").stdout.split("\n")[:-1] == [
        "1 node1 member",
        "2 node2 member",
        "3 node3 ",
    ]
    assert not cluster.fenced() and not cluster.state("node3")


def test_absent_node_is_fenced_once_before_resources_start(cluster: Cluster) -> None:
    cluster.hosts[0].run("cibadmin", "-M", "--allow-create", "-o", "resources", "-X", RESOURCES, check=True)
    wait_for("d started", lambda: re.search(r"\* d\s.*Started", cluster.mon()))
    for number in range(5):
        cluster.hosts[0].run("crm_attribute", "-n", f"x{number}", "-v", "1", check=True)
        cluster.settle()
    assert cluster.fenced() == [f"{cluster.reboot_action} node3"]
    assert "OFFLINE: [ node3 ]" in cluster.mon()
    assert cluster.state("node3") == {"in_ccm": "0", "crmd": "0", "join": "down", "expected": "down"}


def test_inputs_with_fencing_are_kept_as_warnings(cluster: Cluster) -> None:
    cluster.stop()
    for host in cluster.hosts:
        host.run("sh", "-c", "rm -f /var/lib/pacemaker/pengine/pe-*", check=True)
    cluster.forget_fencing()
    cluster.start()
    wait_for("node3 fenced", lambda: "OFFLINE: [ node3 ]" in cluster.mon())
    cluster.settle()
    kept = [path.name for host in cluster.hosts for path in host.place("/var/lib/pacemaker/pengine").glob("*.bz2")]
    assert "pe-warn-0.bz2" in kept and not [name for name in kept if "error" in name], kept
    assert cluster.fenced() == [f"{cluster.reboot_action} node3"]


def test_manual_confirmation_lets_resources_start(cluster: Cluster) -> None:
    """The confirmation is given on the node that is not the DC."""
    cluster.break_fencing()
    cluster.stop()
    cluster.forget_fencing()
    cluster.start()
    wait_for("fencing tried", cluster.fenced)
    assert "Node node3: UNCLEAN (offline)" in cluster.mon() and not re.search(r"\* d\s.*Started", cluster.mon())
    dc = cluster.hosts[0].run("crmadmin", "-D").stdout.split()[-1]
    other = next(host for host in cluster.hosts if host.name != dc)
    other.run("stonith_admin", "--confirm=node3", check=True)
    wait_for("d started", lambda: re.search(r"\* d\s.*Started", cluster.mon()))
    assert "OFFLINE: [ node3 ]" in cluster.mon()


def test_failed_fencing_leaves_the_node_online(cluster: Cluster) -> None:
    """The target keeps running, and its state is unchanged."""
    cluster.settle()
    before = cluster.state("node2")
    for node in ("node1", "node2"):
        done = cluster.hosts[0].run("stonith_admin", "--reboot", node, "--timeout", "20", timeout=120)
        assert done.returncode != 0
    cluster.settle()
    assert "Online: [ node1 node2 ]" in cluster.mon()
    assert cluster.state("node2") == before


def test_refresh_without_a_node_probes_all_nodes(cluster: Cluster) -> None:
    before = cluster.probes("d")
    assert len(before) == 2
    cluster.hosts[0].run("crm_resource", "--refresh", timeout=120, check=True)
    wait_for("d probed on both", lambda: len(now := cluster.probes("d")) == 2 and not now & before)
    cluster.settle()


def test_failing_start_is_retried_with_a_delay(cluster: Cluster) -> None:
    """With hashell, twenty attempts take at least ten seconds on any machine."""
    change = '<primitive id="lazy" class="ocf" provider="lab" type="Lazy"/>'
    cluster.hosts[0].run("crm_attribute", "-n", "start-failure-is-fatal", "-v", "false", check=True)
    cluster.hosts[0].run("cibadmin", "-C", "-o", "resources", "-X", change, check=True)

    def tried() -> list[float]:
        return sorted(float(at) for host in cluster.hosts for at in host.read("/var/log/lazy.log").split())

    times = wait_for("twenty attempts", lambda: found if len(found := tried()) >= 20 else None, 240)
    print(f"twenty attempts in {times[19] - times[0]:.1f} s")
    assert not cluster.ours or times[19] - times[0] > 10
