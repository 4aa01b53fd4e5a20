"""A connection host returns unfenced after another node has taken over, and its CIB wins the merge."""

from __future__ import annotations

import pytest

from tests.lab.harness import peerlab, remotes
from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.remotes import STATE, RemoteLab, started

pytestmark = pytest.mark.timeout(900)
LOG = "/var/log/hashell/hashell.log"


def test_the_remote_node_is_not_fenced_and_stays_monitored(lab: None) -> None:
    with RemoteLab.up(3, (4,)) as cluster:
        former, *others = cluster.hosts
        remotes.boot_remote(cluster.remote)
        cluster.configure_remote()
        cluster.wait_job(cluster.remote)
        former.run("hashell", "-F", "-w", "resource", "stop", "power1", check=True)
        cluster.wait_idle()
        assert cluster.host() == former

        peerlab.peerlab("cut", str(former.number))
        takeover = f"result of {cluster.remote.name}_start_0"
        wait_for("the takeover", lambda: any(takeover in host.read(LOG) for host in others), 30, 0.05)
        # A real merge is won this way only in the second before the majority raises its term.
        former.run("cibadmin", "--modify", "--xml-text", '<cib admin_epoch="500"/>', check=True)
        peerlab.peerlab("heal", str(former.number))
        cluster.wait_online()
        cluster.wait_job(cluster.remote)
        cluster.wait_idle()
        assert 'admin_epoch="500"' in others[0].run("cibadmin", "--query").stdout
        assert cluster.fenced() == []

        cluster.remote.run("rm", STATE, check=True)
        wait_for("the recovery of the job", lambda: started(cluster.remote), 30)
