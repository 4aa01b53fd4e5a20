"""`cluster backup` and `restore` on a running cluster, for which a CIB file and three directories stand in."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.deploy.archive import backup
from hashell.model.cib.revoked_tokens import read_revoked, write_revoked
from hashell.model.text.xml_format import parse, pretty
from hashell.shell.commands.cluster import backup as handlers
from tests.deploy.hosts import Network, make_cluster
from tests.support.hashellcommand import Hashell


def test_restore_asks_first_replaces_the_configuration_and_keeps_revocations(
    hashell: Hashell, cib_file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts, archive = make_cluster(tmp_path, Network()), tmp_path / "backup.tar.gz"
    monkeypatch.setattr(handlers, "require_real_host", lambda _: None)
    monkeypatch.setattr(handlers, "this_host", lambda: hosts[0])
    monkeypatch.setattr(handlers, "all_hosts", lambda _: hosts)
    monkeypatch.setattr(handlers.node_control, "is_cluster_running", lambda _: True)
    assert hashell("configure", "primitive", "saved", "ocf:pacemaker:Dummy").code == 0
    backup.save(backup.collect(hosts, parse(cib_file.read_text())), archive, hosts[0].settings)
    assert hashell("configure", "rename", "saved", "later").code == 0
    cib = parse(cib_file.read_text())
    write_revoked(cib, ["token"])
    cib_file.write_text(before := pretty(cib))

    assert hashell("cluster", "restore", str(archive)).code and cib_file.read_text() == before
    assert hashell("cluster", "restore", "-y", str(archive)).code == 0
    cib = parse(after := cib_file.read_text())
    assert [one.get("id") for one in cib.iter("primitive")] == ["saved"] and read_revoked(cib) == {"token"}
    assert hashell("cluster", "restore", str(archive)).code == 0 and cib_file.read_text() == after


def test_restore_into_an_empty_cluster_keeps_misread_values_and_accepted_risks(
    hashell: Hashell, cib_file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts, archive = make_cluster(tmp_path, Network()), tmp_path / "backup.tar.gz"
    monkeypatch.setattr(handlers, "require_real_host", lambda _: None)
    monkeypatch.setattr(handlers, "this_host", lambda: hosts[0])
    monkeypatch.setattr(handlers, "all_hosts", lambda _: hosts)
    monkeypatch.setattr(handlers.node_control, "is_cluster_running", lambda _: True)
    resources = """<resources><clone id="mounts"><primitive id="mount" class="ocf" provider="heartbeat"
      type="Filesystem"><meta_attributes id="meta"><nvpair id="role" name="target_role" value="Stopped"/>
      </meta_attributes><instance_attributes id="params"><nvpair id="type" name="fstype" value="ext4"/>
      </instance_attributes><operations><op id="check" name="monitor" interval="1m30s" timeout="0"/>
      <op id="again" name="monitor" interval="60s"/></operations></primitive></clone>
      <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="address-params">
      <nvpair id="ip" name="ip" value="192.0.2.300"/></instance_attributes></primitive></resources>"""
    saved = parse(cib_file.read_text().replace("<resources/>", resources))
    backup.save(backup.collect(hosts, saved), archive, hosts[0].settings)

    assert hashell("cluster", "restore", "-y", str(archive)).code == 11
    result = hashell("--accept-risk=unsafe-clone,unfenced-data", "cluster", "restore", "-y", str(archive))
    assert result.code == 0, result
    for path in ("//resources//op/@*", "//resources//nvpair/@*"):
        assert sorted(parse(cib_file.read_text()).xpath(path)) == sorted(saved.xpath(path))


def test_backup_refuses_an_unreachable_node_and_asks_before_overwriting(
    hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts, archive = make_cluster(tmp_path, Network()), tmp_path / "backup.tar.gz"
    monkeypatch.setattr(handlers, "require_real_host", lambda _: None)
    monkeypatch.setattr(handlers, "all_hosts", lambda _: hosts)
    hosts[0].network.down.add("node3")
    assert hashell("cluster", "backup", str(archive)).code and not archive.exists()
    assert hashell("-F", "cluster", "backup", str(archive)).code == 0
    hosts[0].network.down.clear()
    assert hashell("cluster", "backup", str(archive)).code
    assert list(backup.load(archive, hosts[0].settings).files) == ["node1", "node2"]
