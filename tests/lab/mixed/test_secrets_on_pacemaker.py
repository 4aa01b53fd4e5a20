"""`resource secret` on a cluster of Corosync and Pacemaker, beside cibsecret."""

from __future__ import annotations

from tests.lab.harness import admin, peerlab
from tests.lab.harness.fencing import mon
from tests.lab.harness.peerlab import Host, wait_for

VALUE = "it's $ecret"


def run(host: Host, *words: str) -> str:
    return host.run(*words, check=True, timeout=120).stdout


def test_pacemaker_reads_the_files_and_obeys_the_ban(lab: None) -> None:
    first, second = hosts = admin.boot(2)
    for host in hosts:
        host.write("/etc/corosync/corosync.conf", peerlab.peerlab("conf", "2", "udpu", "3000"))
        run(host, "systemctl", "restart", "corosync", "pacemaker")
    wait_for("both nodes online", lambda: "Online: [ node1 node2 ]" in mon(first))
    run(first, "hashell", "-F", "configure", "property", "stonith-enabled=false")
    run(first, "hashell", "configure", "primitive", "db", "ocf:pacemaker:Dummy", "params", "envfile=/run/db.env")
    run(first, "hashell", "configure", "clone", "dbs", "db")
    secret = ("hashell", "resource", "secret", "db")
    run(first, *secret, "set", "passwd", "old")
    assert run(second, "cibsecret", "get", "db", "passwd") == "old\n"
    assert first.run(*secret, "set", "passwd", "trailing ").returncode == 1

    run(second, "systemctl", "stop", "pacemaker", "corosync", "ssh")
    wait_for("the change", lambda: first.run(*secret, "set", "passwd", VALUE, "--skip-unreachable").returncode == 0, 30)
    run(second, "rm", "-f", "/run/db.env")
    run(second, "systemctl", "start", "ssh", "pacemaker")
    wait_for("both nodes online", lambda: "Online: [ node1 node2 ]" in mon(first))
    run(first, "crm_resource", "--wait")
    assert not second.place("/run/db.env").exists()

    run(second, "hashell", "resource", "secret", "sync")
    wait_for("the agent has the value", lambda: f"OCF_RESKEY_passwd={VALUE}\n" in second.read("/run/db.env"), 60)
