"""`cluster unblock` after embedded nodes have lost power and only one has returned."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.health.embedded_cluster import cluster
from tests.operations.power_loss import cut_power
from tests.support.hashellcommand import Hashell
from tests.support.patience import wait_until

__all__ = ["cluster"]  # fixtures


def test_unblock_starts_resources_on_a_lone_node_only_after_confirmation(
    hashell: Hashell, cluster: EmbeddedCluster
) -> None:
    def run(command: str, *, fails: bool = False) -> str:
        result = hashell(*command.split())
        assert bool(result.code) is fails, result
        return result.out + result.err

    run("configure property dc-deadtime=1s")
    run("-w configure primitive web Dummy op monitor interval=10s")
    assert "fence devices answer" in run("cluster health")
    run("cluster unblock -y")
    assert cluster.node_running("node2")

    hashell("-F", "-w", "resource", "param", "fencing", "set", "pcmk_reboot_action", "unsupported")
    configuration = run("configure show")
    cut_power(hashell, cluster)
    assert "newer data" in run("cluster unblock", fails=True)
    assert "--confirm-down" in run("cluster unblock -y", fails=True)
    assert "wait_for_all" in run("corosync status quorum")
    assert "cluster unblock" in " ".join(run("why web").split())
    run("cluster unblock -y --confirm-down")
    assert "node1" in run("resource locate web")
    assert run("configure show") == configuration


def test_changes_of_an_unblocked_minority_outlast_the_return_of_a_newer_cib(
    hashell: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def run(command: str) -> str:
        result = hashell(*command.split())
        assert result.code == 0, result
        return result.out

    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    try:
        run("-w cluster start --embedded 3")
        run("configure property dc-deadtime=1s")
        run("-y cluster stop node1")
        for number in range(4):
            run(f"node attribute node2 set missed {number}")
        for name in ("node2", "node3"):
            asyncio.run(EmbeddedCluster().kill_node(name))
        run("cluster start node1")
        wait_until(lambda: hashell("cluster", "unblock", "-y", "--confirm-down").code == 0)
        run("node attribute node1 set acknowledged yes")
        run("cluster start node2")
        wait_until(lambda: "Online: [ node1 node2 ]" in run("status"))
        assert "acknowledged" in run("configure show")
    finally:
        hashell("cluster", "destroy", "-y")
