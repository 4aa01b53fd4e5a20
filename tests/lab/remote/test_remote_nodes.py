"""hashell nodes and a remote node with Debian's pacemaker-remoted: how either joins and leaves.

In every test the resource `job` runs only once at a time, and no node is fenced needlessly.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.harness.fencing import mon
from tests.lab.harness.peerlab import peerlab, wait_for
from tests.lab.harness.remotes import STATE, RemoteLab, boot_remote, start_remoted, started, stop_remoted

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[RemoteLab]:
    with RemoteLab.up(3, (4,)) as found:
        boot_remote(found.remote)
        found.configure_remote()
        found.wait_job(found.remote)
        yield found


@pytest.fixture(autouse=True)
def settled(cluster: RemoteLab) -> None:
    """The job is at home, and nobody was fenced yet."""
    cluster.wait_job(cluster.remote)
    cluster.wait_idle()
    cluster.controller.seen.clear()


def test_a_failed_service_is_started_again(cluster: RemoteLab) -> None:
    cluster.remote.run("rm", STATE, check=True)
    wait_for("job started again", lambda: started(cluster.remote))
    wait_for("its failure counted", lambda: "fail-count=1" in cluster.ask("crm_mon", "-1f"))
    assert cluster.fenced() == []


def test_tools_on_the_remote_node_reach_the_cluster(cluster: RemoteLab) -> None:
    """Pass: they show what they show on a member, and an attribute that they set is one of the remote node."""
    remote = cluster.remote
    assert "RemoteOnline: [ node4 ]" in remote.run("crm_mon", "-1").stdout
    assert f"is: {cluster.dc().name}" in remote.run("crmadmin", "-D").stdout
    remote.run("attrd_updater", "-n", "colour", "-U", "red", check=True)
    remote.run("crm_attribute", "-t", "status", "-n", "size", "-v", "small", check=True)
    path = "//node_state[@uname='node4']/transient_attributes"
    wait_for(
        "both attributes in the CIB",
        lambda: all(value in cluster.ask("cibadmin", "-Q", "-A", path) for value in ('value="red"', 'value="small"')),
    )


def test_the_connection_moves_and_the_service_does_not_notice(cluster: RemoteLab) -> None:
    """Pass: the job was not started again, and its next failure is seen over the new connection."""
    since, host = started(cluster.remote), cluster.host()
    target = cluster.others(host)[0]
    cluster.ask("crm_resource", "--move", "-r", "node4", "-N", target.name)
    wait_for("the connection moved", lambda: cluster.host() == target)
    cluster.wait_idle()
    assert started(cluster.remote) == since
    cluster.remote.run("rm", STATE, check=True)
    wait_for("job started again", lambda: started(cluster.remote))
    cluster.ask("crm_resource", "--clear", "-r", "node4")
    assert cluster.fenced() == []


def test_power_loss_of_the_connection_host_leaves_the_job_running(cluster: RemoteLab) -> None:
    """Pass: only the host is fenced, and the remote node keeps its attributes."""
    cluster.ask("crm_attribute", "-t", "status", "-N", "node4", "-n", "shape", "-v", "round")
    # The connection would otherwise move back as soon as its preferred host returns, possibly before the test sees it.
    cluster.ask("crm_resource", "-r", "node4", "--meta", "-p", "resource-stickiness", "-v", "1000")
    cluster.wait_idle()
    since, host = started(cluster.remote), cluster.host()
    host.kill()
    wait_for("another host", lambda: cluster.host() not in (None, host))
    cluster.wait_job(cluster.remote)
    cluster.wait_online()
    assert started(cluster.remote) == since
    assert cluster.fenced() == [host.number]
    assert 'value="round"' in cluster.ask("attrd_updater", "-n", "shape", "-A")


@pytest.mark.smoke
@pytest.mark.full
def test_isolated_remote_node_is_fenced_before_recovery(cluster: RemoteLab) -> None:
    """Pass: it is fenced before the job is started anew, which is there again once the node can be reached."""
    peerlab("cut", "4")
    wait_for("the remote node fenced", lambda: cluster.fenced() == [4], 180)
    assert not any(started(host) for host in cluster.hosts)
    peerlab("heal", "4")
    wait_for("the remote node back", lambda: "RemoteOnline: [ node4 ]" in mon(cluster.alive()), 180)
    cluster.wait_job(cluster.remote)
    assert cluster.fenced() == [4]


def test_the_remote_node_stops_in_order(cluster: RemoteLab) -> None:
    """Pass: the job runs elsewhere, nobody was fenced, and the node is used again when it is back."""
    stop_remoted(cluster.remote)
    elsewhere = wait_for("job elsewhere", lambda: next((h for h in cluster.hosts if started(h)), None))
    assert not started(cluster.remote)
    start_remoted(cluster.remote)
    cluster.ask("crm_resource", "--cleanup")
    cluster.wait_job(cluster.remote)
    assert not started(elsewhere)
    assert cluster.fenced() == []


def test_logs_contain_no_internal_error(cluster: RemoteLab) -> None:
    for host in cluster.hosts:
        assert not re.findall(r".*(?:Traceback|internal error).*", host.read("/var/log/hashell/hashell.log"))
