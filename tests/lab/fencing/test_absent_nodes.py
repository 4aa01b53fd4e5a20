"""Absent nodes and failed fencing, with the same commands on Pacemaker and on hashell.

Two of the three nodes in corosync.conf are started. Both stacks must list the third, fence it exactly once before
resources start, accept a manual confirmation, and never count a failed fencing as successful. The tests also cover a
request without a node, and the retry rate of a resource that cannot start.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.fencing.absent_nodes import RESOURCES, Cluster
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(1200)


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
