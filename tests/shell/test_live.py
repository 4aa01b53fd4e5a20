"""The shell on a running cluster: one embedded node, real daemons."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell


@pytest.fixture
def live(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Hashell:
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    return hashell


def test_missing_cluster_gives_a_one_line_error(live: Hashell) -> None:
    result = live("status")
    assert result.code == 102 and "cluster start --embedded" in result.err and len(result.err.splitlines()) == 1


def test_embedded_cluster_is_started_used_and_destroyed(live: Hashell, tmp_path: Path) -> None:
    assert "examples/web-cluster.crm" in live("cluster", "start", "--embedded", "1").out
    try:
        _use(live, tmp_path)
        again = live("cluster", "start", "--embedded")
        assert again.code == 0 and not (tmp_path / "embedded" / "node2").exists(), "the cluster keeps its size"
        assert "next: hashell status" in again.out and "examples" not in again.out  # it might overwrite what is there
    finally:
        assert live("cluster", "destroy", "-y").code == 0
    assert live("cluster", "status").code == 7


def test_corosync_conf_cannot_make_watchdog_fencing_unsafe(live):
    assert live("cluster", "start", "--embedded", "2").code == 0
    try:
        assert live("-w", "cluster", "wait_for_startup", "60").code == 0
        for words in (("set", "quorum.two_node", "0"), ("reload",)):
            assert live("corosync", *words).code == 0
        assert live("-F", "configure", "property", "stonith-enabled=true", "stonith-watchdog-timeout=60s").code == 0
        change = ("corosync", "set", "quorum.two_node", "1")
        assert live("-F", *change).code == 11 and live("corosync", "get", "quorum.two_node").out.strip() == "0"
        assert live("--accept-risk=unsafe-timing", *change).code == 0
        assert live("-F", "corosync", "reload").code == 11
    finally:
        assert live("cluster", "destroy", "-y").code == 0


def test_commit_and_health_report_unsafe_timing(live):
    assert live("cluster", "start", "--embedded", "1").code == 0
    try:
        assert live("-w", "cluster", "wait_for_startup", "60").code == 0
        options = ("stonith-enabled=true", "stonith-watchdog-timeout=10s", "no-quorum-policy=ignore")
        remedy = "no-quorum-policy=stop"
        assert live("-F", "configure", "property", *options).code == 11
        committed = live("--accept-risk=unsafe-timing", "configure", "property", *options)
        assert committed.code == 0 and remedy in committed.err
        health = live("cluster", "health").out.splitlines()
        assert any(line.startswith("PROBLEM") and remedy in line for line in health)
        assert remedy not in live("configure", "property", "batch-limit=5").err
        assert live("configure", "property", remedy).code == 0
        assert remedy not in live("cluster", "health").out
    finally:
        assert live("cluster", "destroy", "-y").code == 0


def _use(live: Hashell, tmp_path: Path) -> None:
    script = tmp_path / "s.crm"
    script.write_text(
        "property stonith-enabled=false\nprimitive p ocf:pacemaker:Dummy op monitor interval=10s\n"
        "primitive s ocf:pacemaker:Stateful\nclone c s meta promotable=true\n"
    )
    assert live("-w", "cluster", "wait_for_startup", "60").code == 0
    loaded = live("-w", "configure", "load", "update", str(script))
    assert loaded.code == 0 and "settled" in loaded.out, loaded.err
    assert " on node1\n" in live("status").out
    board = json.loads(live("status", "json").out)
    assert {r["id"]: [n["name"] for n in r.get("nodes", ())] for r in board["resources"]}["p"] == ["node1"], board
    assert "running on: node1" in live("resource", "locate", "p").out
    refused = live("configure", "delete", "p")
    assert refused.code == 1 and "is running" in refused.err
    plan = live("configure", stdin="delete --force p\ncommit --plan\nrefresh force\n")
    assert "stops 1" in plan.out
    assert live("-w", "resource", "stop", "p").code == 0
    assert "NOT running" in live("resource", "locate", "p").out
    assert live("resource", "cleanup", "p").code == 0
    assert live("resource", "refresh", "p").code == 0
    assert live("node", "status-attr", "node1", "set", "rack", "7").code == 0
    assert "value=7" in live("node", "status-attr", "node1", "show", "rack").out
    mistyped = live("node", "status-attr", "nod1", "set", "standby", "on")
    assert mistyped.code != 0 and "node1" in mistyped.err
    assert "quorate:        yes" in live("corosync", "status", "quorum").out
    assert "nodelist.node.0.name = node1" in live("corosync", "get", "nodelist").out
    assert live("cluster", "start", "--embedded", "2").code == 108
    _forget_a_node(live)


def _forget_a_node(live: Hashell) -> None:
    """Assert that deleting a node clears its fence history, whose failures would otherwise be reported forever."""
    assert live("-w", "configure", "load", "update", "-", stdin="node 9: gone\n").code == 0
    assert live("-F", "node", "clearstate", "gone").code == 0
    assert "of gone" in live("status", "-m3").out
    assert live("-F", "node", "delete", "gone").code == 0
    assert "gone" not in live("status", "-m3").out
