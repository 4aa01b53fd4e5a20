"""What a user of two embedded nodes sees and can do when the only current replica is lost."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path

import pytest

from hashell import ra
from hashell.client.factory import fetch_cib
from hashell.client.sources import LiveSource
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.membership.state_files import RingStorage
from tests.operations.database import DATABASE, load_database, run
from tests.support.patience import wait_until

__all__ = ["run"]  # fixtures

STATEFUL = Path(ra.__file__).parent / "agents/ocf/Stateful"
REFUSING_AGENT = """#!/bin/sh
[ "$1" = promote ] && [ -e {broken} ] && exit 1
exec {real} "$@"
"""


def remove_dc_version(run):
    """Remove the property on which the lists depend."""
    run("-F -w configure filter 'sed s/dc-version=[^[:space:]]*//'")


def test_an_outdated_replica_is_promoted_only_by_force(run, tmp_path):
    run("-w cluster start --embedded 2")
    load_database(run, tmp_path)
    run("-y resource force-promote db node2", fails=True)
    run("-w node standby node2")
    run("-y -w node standby node1")
    run("-w node online node2")
    for command in ("status", "why db"):
        assert "node1 has the current data" in run(command)
    assert "node1 has the current data" in run("-w resource promote db-clone", fails=True)
    assert "force-promote" not in run("why db")

    export = tmp_path / "export.crm"
    export.write_text(run("configure show").replace("current-replicas-db=node1", "current-replicas-db=node2"))
    run("resource force-promote db node2", fails=True)
    run("-w resource meta db-clone set track-replicas flase", fails=True)
    run("-F -w configure rename db-clone renamed")
    run(f"-F -w configure load replace {export}")
    run("-y -w maintenance on")
    run("-y resource force-promote db node2", fails=True)
    assert "current-replicas-db=node1\n" in run("configure show")


def test_a_forced_promotion_says_what_is_lost(run, tmp_path):
    run("-w cluster start --embedded 2")
    remove_dc_version(run)
    load_database(run, tmp_path)
    run("-w node standby node2")
    run("-y -w node standby node1")
    run("-w node online node2")
    assert "node1 has the current data" in run("-y resource force-promote db node2")
    assert "node2" in run("resource locate db-clone") and "current-replicas-db=node2" in run("configure show").split()


def test_why_leads_out_of_a_failed_promotion(run, hashell, tmp_path):
    def list_remedies():
        return re.findall(r'"remedy": ?"([^"]+)"', run("why db-clone --output-as=json"))

    run("-w cluster start --embedded 2")
    agent, broken = tmp_path / "embedded/resource.d/mock/Db", tmp_path / "broken"
    agent.parent.mkdir(parents=True)
    agent.write_text(REFUSING_AGENT.format(broken=broken, real=STATEFUL))
    agent.chmod(0o755)
    (tmp_path / "db.crm").write_text(DATABASE.replace("pacemaker:Stateful", "mock:Db meta migration-threshold=1"))
    load_database(run, tmp_path)
    broken.touch()
    hashell("-y", "-w", "node", "standby", "node1")
    hashell("-w", "node", "online", "node1")
    assert {"resource cleanup db node2", "resource force-promote db-clone node1"} <= set(list_remedies())

    run("-y resource force-promote db-clone node1", fails=True)
    broken.unlink()
    assert "resource cleanup db node1" in list_remedies()
    run("-w resource cleanup db node1")
    assert "node1" in run("resource locate db-clone") and "is promoted on node1" in run("why db-clone")


@pytest.fixture
def cluster(run, tmp_path, monkeypatch):
    """Two nodes and a voter, with the primary on node1."""
    generate = embedded_plan.corosync_conf

    def add_voter(plan, log):
        return generate(plan, log).replace("name: node3", "name: node3\nonly_ring: yes")

    monkeypatch.setattr(embedded_plan, "corosync_conf", add_voter)
    cluster = EmbeddedCluster(tmp_path / "embedded", 3)
    asyncio.run(cluster.start())
    run("cluster wait_for_startup 90")
    load_database(run, tmp_path)
    return cluster


def test_a_primary_whose_disk_failed_is_unblocked_if_its_standby_is_lost_for_good(run, hashell, cluster):
    directory = cluster.node_settings("node1").cib_dir
    intact = directory.rename(directory.with_name("intact"))
    directory.touch()
    voter = RingStorage(cluster.node_settings("node3").ring_dir, 3)
    stored_term = int(asyncio.run(fetch_cib(LiveSource(cluster.node_settings("node1")))).get("admin_epoch"))
    asyncio.run(cluster.kill_node("node2"))
    wait_until(lambda: voter.witness_term() > stored_term, timeout=60)
    asyncio.run(cluster.kill_node("node1"))
    directory.unlink()
    intact.rename(directory)

    asyncio.run(cluster.start_node("node2"))
    wait_until(lambda: "waits for node1" in hashell("-N", "node2", "status").out, timeout=60)
    assert "db ran on node1" in run("-N node2 cluster unblock --check", fails=True)
    asyncio.run(cluster.kill_node("node2"))

    asyncio.run(cluster.start_node("node1"))
    wait_until(lambda: "waits for node2" in hashell("-N", "node1", "status").out, timeout=60)
    run("-N node1 cluster unblock -y --confirm-down")
    assert "is promoted on node1" in run("-N node1 why db-clone")


def test_an_outdated_node_waits_for_its_peer_until_it_is_unblocked(run, hashell, cluster):
    def read_term():
        return int(asyncio.run(fetch_cib(LiveSource(cluster.node_settings(survivor)))).get("admin_epoch"))

    survivor = "node1"
    run("-y -w cluster stop node2")
    run("configure property cluster-delay=61s")
    lost_term = read_term()
    asyncio.run(cluster.kill_node("node1"))
    asyncio.run(cluster.start_node("node2"))
    wait_until(lambda: "waits for node1" in hashell("status").out, timeout=60)
    run("cluster unblock --check", fails=True)

    survivor = "node2"
    assert "newer data" in hashell("cluster", "unblock", "-y", "--confirm-down").err
    assert "quorate:        yes" in run("corosync status quorum")
    assert read_term() > lost_term
