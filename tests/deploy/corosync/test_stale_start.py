"""A change of the votes sets wait_for_all if the cluster's replicated database then needs it."""

from __future__ import annotations

import os
import subprocess
import threading
from types import SimpleNamespace

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy import backups, cluster_join, node_removal, nodelist_lock
from hashell.deploy.corosync import conf_updates, quorum_device
from hashell.deploy.corosync.stale_start import WAIT_FOR_ALL, require_reloadable
from hashell.deploy.setup_plan import Step
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import setup
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.deploy.host_files import Disk
from tests.deploy.hosts import reason_of
from tests.support.patience import wait_until


def build_conf(nodes: int, voters: int = 0, *, has_device: bool = False, option: str = "") -> CorosyncEditor:
    conf = CorosyncEditor(generate_corosync_conf("office", {f"node{n}": f"127.0.0.{n}" for n in range(1, nodes + 1)}))
    for number in range(voters):
        conf.add_node(f"voter{number}", f"127.0.1.{number + 1}", only_ring=True)
    if has_device:
        conf.add_device({"host": "127.0.2.1", "algorithm": "ffsplit"})
    if option:
        conf.set(WAIT_FOR_ALL, option)
    return conf


@pytest.mark.parametrize(
    ("agent", "option", "is_running", "wanted"),
    [
        ("ocf:pacemaker:Stateful", "", True, "1"),
        ("ocf:pacemaker:Stateful", "", False, "1"),
        ("ocf:pacemaker:Stateful", "0", True, "0"),
        ("ocf:linbit:drbd", "", True, ""),
    ],
)
def test_a_new_device_comes_with_the_option(hashell, tmp_path, monkeypatch, agent, option, is_running, wanted):
    def refuse(*_arguments):
        raise failed("the cluster is stopped", reason="cluster-not-running")

    statements = f"primitive db {agent}\nclone dbs db meta promotable=true\n"
    assert hashell("-F", "--accept-risk=unfenced-data", "configure", "load", "update", "-", stdin=statements).code == 0
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    for host in hosts:
        host.settings.corosync_conf.write_text(str(build_conf(2, option=option)))
    if not is_running:
        hosts[1].settings.cib_dir.mkdir()
        (hosts[1].settings.cib_dir / "cib.xml").write_text(hashell("configure", "show", "xml").out)
        monkeypatch.setattr(SessionCluster, "ask", refuse)
    monkeypatch.setattr(setup, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(tmp_path / "lock"))
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "bundle")
    monkeypatch.setattr(quorum_device, "server_setup_step", lambda *given: Step("", lambda progress: None))
    monkeypatch.setattr(SessionCluster, "is_idle", lambda running: False)
    result = hashell("cluster", "init", "qdevice", "--qnetd-hostname", "192.0.2.14", "-y")
    assert result.code == 0 and ("wait_for_all" in result.out + result.err) is (wanted == "1"), result
    for host in hosts:
        conf = CorosyncText(host.conf())
        assert conf.get("quorum.device.model") and conf.value(WAIT_FOR_ALL) == wanted


@pytest.mark.parametrize(
    ("conf", "is_voter", "replicas", "wanted"),
    [
        (build_conf(2), True, ["db"], ""),
        (build_conf(2, 1), True, ["db"], "1"),
        (build_conf(2, 1), True, [], ""),
        (build_conf(2, 1, option="0"), True, ["db"], "0"),
        (build_conf(3, has_device=True), False, ["db"], "1"),
        (build_conf(2), False, ["db"], ""),
    ],
)
def test_a_join_sets_the_option_if_its_vote_exposes_a_replica(monkeypatch, conf, is_voter, replicas, wanted):
    monkeypatch.setattr(cluster_join, "local_hostname", lambda: "new")
    contact = Host("node1", NodeSettings())
    target = cluster_join.JoinTarget(contact, conf, ["127.0.0.9"], None, voter=is_voter, replicas=replicas)
    assert CorosyncText(target.new_conf()).value(WAIT_FOR_ALL) == wanted
    assert target.sets_wait_for_all() is (wanted == "1")


@pytest.mark.parametrize(("has_device", "wanted"), [(True, "1"), (False, "")])
def test_a_removal_sets_the_option_if_the_remaining_votes_expose_a_replica(monkeypatch, has_device, wanted):
    written, gone = [], [Host("node3", NodeSettings())]
    manager = SimpleNamespace(name="node1", conf=lambda: str(build_conf(3, has_device=has_device)))
    monkeypatch.setattr(conf_updates, "write_step", lambda text, *rest: written.append(text))
    node_removal._plan_turns(manager, gone, [manager], there=gone, active=gone, drained=[], replicas=["db"])
    assert [CorosyncText(text).value(WAIT_FOR_ALL) for text in written] == [wanted]


@pytest.mark.parametrize(
    ("pgrep", "flags", "reason"), [(1, "", ""), (0, "Quorate", "wait-for-all-required"), (0, "WaitForAll", "")]
)
def test_corosync_must_have_started_with_the_option(tmp_path, monkeypatch, pgrep, flags, reason):
    for name, body in (("pgrep", f"exit {pgrep}"), ("corosync-quorumtool", f"echo Flags: {flags}")):
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    assert reason_of(lambda: require_reloadable([Host("node1", NodeSettings(), local=True)])) == reason


def test_a_commit_inside_a_procedure_shares_its_lock_and_another_waits(tmp_path, monkeypatch):
    path, hosts, told, entered = tmp_path / "lock", [Host("node1", NodeSettings(), local=True)], [], []
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(path))

    def commit():
        with nodelist_lock.lock_node_list(told.append, hosts, may_nest=True):
            entered.append(subprocess.run(["flock", "-n", path, "true"]).returncode)

    other = threading.Thread(target=commit)
    with nodelist_lock.lock_node_list(print, hosts):
        commit()
        told.clear()
        other.start()
        wait_until(lambda: told, timeout=20)
        assert entered == [1]
    other.join()
    assert entered == [1, 1]
