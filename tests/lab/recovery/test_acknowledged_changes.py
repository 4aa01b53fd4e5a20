"""Acknowledged commits and tickets survive merges, power loss and full disks, also beside other releases."""

from __future__ import annotations

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.model.exit_codes import ExitCode
from hashell.model.release import OLDEST_PEER
from tests.lab.harness import peerlab
from tests.lab.harness.mixed_cluster import NEW, OURS, MixedCluster, ask
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.release import install_release

CIB_DIR = "/var/lib/pacemaker/cib"
CIB = """<cib crm_feature_set="3.20.0" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="o1" name="stonith-enabled" value="false"/><nvpair id="o2" name="dc-deadtime" value="5s"/>
</cluster_property_set></crm_config><nodes/>
<resources><primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/></resources>
<constraints/></configuration><status/></cib>"""


class Cluster(MixedCluster):
    """node3 can run the released hashell."""

    has_release = False

    def start(self, host: Host) -> None:
        if self.has_release and host.number == 3:
            install_release(host, OLDEST_PEER)
        super().start(host)

    def wait_until_merged(self) -> None:
        wait_for("all nodes online", self.online, 120, 1)
        wait_for("equal digests", lambda: len(set(self.digests().values())) == 1, 60, 1)


@pytest.fixture
def cluster(lab: None, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    third = getattr(request, "param", OURS)
    peerlab.down()
    with Cluster.up((OURS, OURS, NEW if third == NEW else OURS)) as found:
        found.has_release = third == "released"
        for host in found.hosts:
            found.boot(host, CIB)
        found.wait_until_merged()
        yield found


def read_cib(host: Host) -> etree._Element:
    return etree.fromstring(host.run("cibadmin", "--query", check=True).stdout)


def add_resource(host: Host, name: str) -> None:
    text = f'<primitive id="{name}" class="ocf" provider="pacemaker" type="Dummy"/>'
    host.run("cibadmin", "--create", "--scope", "resources", "--xml-text", text, check=True)


def isolate(host: Host) -> None:
    peerlab.peerlab("cut", str(host.number))
    wait_for("quorum is lost", lambda: read_cib(host).get("have-quorum") == "0", 60, 1)


def reconnect(cluster: Cluster, host: Host) -> None:
    peerlab.peerlab("heal", str(host.number))
    cluster.wait_until_merged()


def is_running(host: Host) -> bool:
    return "is running on" in ask(host, "crm_resource", "--locate", "-r", "db")


def fill_disk(host: Host) -> None:
    mount = f"cp -a {CIB_DIR} /root/cib && mount -t tmpfs -o size=1m none {CIB_DIR} && cp -a /root/cib/. {CIB_DIR}"
    drop_backups = f"rm -f {CIB_DIR}/cib-*.raw*"  # otherwise the next rotation could free space by deleting one
    host.run("sh", "-c", f"{mount} && {drop_backups} && ! cat /dev/zero >{CIB_DIR}/filler", check=True)


@pytest.mark.parametrize("cluster", [OURS, NEW, "released"], indirect=True)
def test_quorate_partition_wins_a_merge(cluster: Cluster) -> None:
    first, second, third = cluster.hosts
    first.run("hashell", "-F", "site", "ticket", "grant", "T", check=True)
    first.run("hashell", "configure", "property", "batch-limit=7", check=True)
    first.run("hashell", "cib", "new", "earlier", check=True)
    first.run("pcs", "cluster", "cib", "/root/saved.xml", check=True)
    first.run("pcs", "-f", "/root/saved.xml", "resource", "meta", "db", "priority=5", check=True)
    assert CibVersion.of(read_cib(first)).admin_epoch == 0, "a member did not answer for the commit"
    isolate(third)
    first.run("hashell", "-F", "site", "ticket", "revoke", "T", check=True)
    assert CibVersion.of(read_cib(first)).admin_epoch > 0
    first.run("pcs", "cluster", "cib-push", "/root/saved.xml", check=True)
    assert read_cib(second).xpath("//nvpair[@name='priority']")
    first.run("hashell", "-F", "site", "ticket", "revoke", "T", check=True)  # the file had it granted
    first.run("hashell", "-y", "configure", "rollback", check=True)
    assert not read_cib(second).xpath("//nvpair[@name='batch-limit']")
    first.run("hashell", "-y", "cib", "commit", "earlier", check=True)
    assert read_cib(second).xpath("//nvpair[@name='batch-limit']")
    add_resource(second, "kept")
    add_resource(third, "discarded")
    third.run("cibadmin", "--modify", "--xml-text", '<cib epoch="500"/>', check=True)
    runs_hashell = cluster.kinds[3] == OURS
    if runs_hashell and not cluster.has_release:
        assert third.run("hashell", "resource", "stop", "db").returncode == 11
        assert (
            "no quorum" in third.run("hashell", "--accept-risk=no-quorum", "resource", "stop", "db", check=True).stderr
        )
    reconnect(cluster, third)
    assert read_cib(third).xpath("//primitive/@id") == ["db", "kept"]
    assert read_cib(third).xpath("//ticket_state/@granted") == ["false"]
    if runs_hashell:
        (path,) = etree.fromstring(ask(third, "cibadmin", "-Q", "--xpath", "/storage-report")).xpath("//@path")
        assert 'id="discarded"' in third.read(path)
        assert path in first.run("hashell", "status").stdout
    else:
        check_pacemaker_member_follows_the_term(cluster)


def check_pacemaker_member_follows_the_term(cluster: Cluster) -> None:
    """Commit while node3 hangs, which raises the term. It must apply the increments when it continues."""
    first, _, third = cluster.hosts
    term = CibVersion.of(read_cib(third)).admin_epoch
    daemon = third.run("pgrep", "-x", "pacemaker-based|hashelld-cib", check=True).stdout.split()
    third.run("kill", "-STOP", *daemon, check=True)
    add_resource(first, "beside-hung-member")
    third.run("kill", "-CONT", *daemon, check=True)
    wait_for("the new term", lambda: CibVersion.of(read_cib(third)).admin_epoch > term, 4)
    cluster.wait_until_merged()


def test_commit_is_acknowledged_only_from_disk(cluster: Cluster) -> None:
    first = cluster.hosts[0]
    wait_for("db runs", lambda: is_running(first), 60, 1)
    pipes = [host.root / CIB_DIR.lstrip("/") / "cib.last" for host in cluster.hosts]
    for pipe in pipes:  # each save reads this file first, and now blocks there
        pipe.unlink()
        os.mkfifo(pipe)
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(first.run, "hashell", "resource", "stop", "db", check=True)
        wait_for("db stops", lambda: not is_running(first), 60, 1)
        assert not stop.done()
        for pipe in pipes:
            with pipe.open("w"):
                pipe.unlink()
        stop.result()
    for host in cluster.hosts:
        cluster.power_loss(host)
    for host in cluster.hosts:
        cluster.boot(host)
    cluster.wait_until_merged()
    assert read_cib(first).xpath("//nvpair[@name='target-role']/@value") == ["Stopped"]

    for host in cluster.hosts:
        fill_disk(host)
    start = first.run("hashell", "resource", "start", "db")
    assert start.returncode == ExitCode.CANTCREAT and "No space left" in start.stderr
    wait_for("db runs nevertheless", lambda: is_running(first), 60, 1)
    for host in cluster.hosts:
        report = f"{host.name} cannot store"
        wait_for(report, lambda report=report: report in first.run("hashell", "status").stdout, 30)
    assert "node2 cannot store" in cluster.hosts[2].run("hashell", "-y", "cluster", "stop", timeout=120).stderr
    first.run("rm", f"{CIB_DIR}/filler", check=True)
    wait_for("the retry", lambda: "Started" in first.read(f"{CIB_DIR}/cib.xml"), 30)
