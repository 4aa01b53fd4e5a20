"""`cluster init qdevice` offers wait_for_all to a cluster with a replicated database."""

from __future__ import annotations

import pytest

from hashell.deploy import backups, nodelist_lock
from hashell.deploy.corosync import quorum_device
from hashell.deploy.corosync.stale_start import check_exposure
from hashell.deploy.setup_plan import Step
from hashell.shell.commands.cluster import setup
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from tests.deploy.test_interrupts import Disk


@pytest.mark.parametrize(
    ("agent", "options", "answer", "is_warned", "is_set"),
    [
        ("ocf:pacemaker:Stateful", [], True, True, True),
        ("ocf:pacemaker:Stateful", [], False, True, False),
        ("ocf:pacemaker:Stateful", [], None, True, False),
        ("ocf:pacemaker:Stateful", ["-y"], True, True, False),
        ("ocf:linbit:drbd", [], True, False, False),
    ],
)
def test_a_new_device_gets_the_option_only_if_a_user_accepts(
    hashell, tmp_path, monkeypatch, agent, options, answer, is_warned, is_set
):
    statements = f"primitive db {agent}\nclone dbs db meta promotable=true\n"
    assert hashell("-F", "configure", "load", "update", "-", stdin=statements).code == 0
    hosts = [Disk(tmp_path, "node1"), Disk(tmp_path, "node2")]
    monkeypatch.setattr(setup, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(nodelist_lock, "_LOCK", str(tmp_path / "lock"))
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "bundle")
    monkeypatch.setattr(quorum_device, "server_setup_step", lambda *given: Step("", lambda progress: None))
    monkeypatch.setattr(SessionCluster, "is_idle", lambda running: False)
    monkeypatch.setattr(Session, "is_typed", answer is not None)
    monkeypatch.setattr(Session, "ask", lambda session, question: answer)
    result = hashell("cluster", "init", "qdevice", "--qnetd-hostname", "192.0.2.14", *options)
    assert result.code == 0 and ("quorum.wait_for_all" in result.err) is is_warned, result
    for host in hosts:
        conf = CorosyncText(host.conf())
        assert conf.get("quorum.device.model") and conf.get("quorum.wait_for_all") == ["1"] * is_set


@pytest.mark.parametrize(
    ("voters", "quorum", "is_warned"), [(1, "", False), (3, "", True), (3, "wait_for_all: 0", False)]
)
def test_several_voters_draw_the_warning_unless_the_option_is_turned_off(voters, quorum, is_warned):
    roles = ["", "", *["only_ring: yes"] * voters]
    nodelist = "".join(f"node {{\nname: node{number}\n{role}\n}}\n" for number, role in enumerate(roles, 1))
    conf = CorosyncText(f"nodelist {{\n{nodelist}}}\nquorum {{\n{quorum}\n}}\n")
    assert (check_exposure(conf, ["db"]) is not None) is is_warned
