"""An archive restores what was saved, and a damaged or foreign one is refused."""

from __future__ import annotations

import random
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from lxml import etree

from hashell.client.host import Permissions
from hashell.deploy import backups
from hashell.deploy.archive import backup, restore
from hashell.deploy.node_files import NodeFile
from hashell.deploy.setup_plan import execute_plan
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.data_records import find_holders
from hashell.model.text.xml_format import parse
from hashell.shell.commands.cluster.backup import _with_current_records
from hashell.shell.session import Session
from hashell.stack.cib.storage import CibDirectory, CibStorage
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.deploy.archive.saved_node import CIB, FILES, Saved
from tests.deploy.hosts import NODES, DirectoryHost, Network, make_cluster, make_hosts, reason_of


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> Saved:
    return Saved(tmp_path_factory.mktemp("cluster"))


def rebuild(saved: backup.Backup, hosts: list[DirectoryHost]) -> None:
    restore.check_hosts(lambda _: None, saved, hosts, force=False)
    plan = restore.plan_rebuild(lambda _: None, saved, hosts, hosts)
    execute_plan(replace(plan, preparations=()), lambda _: None)


def save_and_lose(hosts: list[DirectoryHost], cib: str = CIB) -> backup.Backup:
    """Return a backup that was read from its archive, and empty the hosts."""
    path, settings = hosts[0].top.with_name("backup.tar.gz"), hosts[0].settings
    backup.save(backup.collect(hosts, parse(cib)), path, settings)
    for host in hosts:
        host.place(host.top).rename(host.top.with_name(f"lost-{host.name}"))
    return backup.load(path, settings)


def read(host: DirectoryHost, name: str) -> bytes:
    return host.place(host.top / name).read_bytes()


def test_the_archive_is_private_and_holds_each_nodes_files(saved: Saved) -> None:
    loaded, top = backup.load(saved.path, saved.settings), saved.hosts[0].top
    assert saved.path.stat().st_mode & 0o777 == 0o600 and loaded.files == saved.backup.files
    names = {str(file.path.relative_to(top)) for file in loaded.files["node3"]}
    assert names == {*FILES, "corosync/authkey", "corosync/corosync.conf"} and not len(loaded.cib.find("status"))


def test_no_truncation_or_flipped_bit_changes_what_is_loaded(saved: Saved) -> None:
    data, generator = saved.path.read_bytes(), random.Random(1)
    for at in [*generator.sample(range(10, len(data)), 30), len(data) - 1]:
        assert saved.refusal(data[:at]) == "invalid-file"
        assert saved.refusal(data[:at] + bytes([data[at] ^ 4]) + data[at + 1 :]) in ("invalid-file", "")
    assert saved.refusal(b"") == saved.refusal(b"node node1\n") == "invalid-file"


@pytest.mark.parametrize(
    "edit",
    [
        lambda members: members.pop("manifest.json"),
        lambda members: members.pop("cib.xml"),
        lambda members: members.update({"cib.xml": CIB.encode()}),
        lambda members: members.update({"manifest.json": [1]}),
        lambda members: members["manifest.json"].update(format=2),
        lambda members: members["manifest.json"].update(nodes={}),
        lambda members: members["manifest.json"]["nodes"].update(node2=[]),
        lambda members: members["manifest.json"]["nodes"].update(node2=[{}]),
    ],
)
def test_an_edited_archive_is_refused(saved: Saved, edit: Callable[[dict[str, Any]], object]) -> None:
    assert not saved.refusal(saved.repack(lambda _: None))
    assert saved.refusal(saved.repack(edit)) == "invalid-file"


@pytest.mark.parametrize(("name", "mode"), [("motd", 0o644), ("corosync/../motd", 0o644), ("corosync/x", 0o4755)])
def test_a_file_that_is_not_the_clusters_is_refused(saved: Saved, name: str, mode: int) -> None:
    files = [*saved.backup.files["node1"], NodeFile(saved.hosts[0].top / name, b"", Permissions(mode))]
    odd = replace(saved.backup, files={"node1": files})
    assert reason_of(lambda: backup.save(odd, saved.directory / "odd", saved.settings)) == "invalid-file"


@pytest.mark.parametrize(("name", "nodes"), [("shop", NODES), ("office", {"node1": "192.0.2.1"})])
def test_a_backup_of_another_cluster_is_refused(saved: Saved, name: str, nodes: dict[str, str]) -> None:
    conf = CorosyncText(generate_corosync_conf(name, nodes))
    assert reason_of(lambda: restore.check_same_cluster(saved.backup, "node1", conf)) == "different-cluster"


def test_a_running_cluster_keeps_its_key_and_tokens(tmp_path: Path) -> None:
    saved = Saved(tmp_path)
    host = saved.hosts[1]
    for name in (*FILES, "corosync/authkey"):
        host.write(host.top / name, b"newer")
    execute_plan(restore.plan_running(lambda _: None, saved.backup, saved.hosts), lambda _: None)
    assert read(host, "corosync/authkey") == read(host, FILES[0]) == b"newer"
    assert all(read(host, name) == f"{name} of node2".encode() for name in FILES[1:])
    assert not restore.plan_running(lambda _: None, saved.backup, saved.hosts).steps


def test_a_rebuild_gives_empty_hosts_their_files_and_a_cib_that_loads(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    saved = Saved(tmp_path)
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "top/bundle")
    for host in saved.hosts:
        host.place(host.top).rename(tmp_path / f"lost-{host.name}")
    hosts = make_hosts(tmp_path, Network())
    rebuild(saved.backup, hosts)
    assert backup.collect(hosts, parse(CIB)).files == saved.backup.files
    assert restore.is_rebuild_unfinished(saved.backup, hosts[0])
    assert CibStorage(CibDirectory(hosts[2].place(saved.settings.cib_dir))).load().document.get("epoch") == "7"


@pytest.mark.parametrize("odd", [0, 2])
@pytest.mark.parametrize("change", ["key", "no key", "transport"])
def test_a_rebuild_gives_all_nodes_one_key_and_conf_if_the_saved_ones_differ(
    change: str, odd: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "top/bundle")
    hosts = make_cluster(tmp_path, Network())
    settings = hosts[0].settings
    if change == "key":
        hosts[odd].write(settings.authkey, b"b" * 256, 0o400)
    elif change == "no key":
        hosts[odd].remove(settings.authkey)
    else:
        hosts[odd].write(settings.corosync_conf, generate_corosync_conf("office", NODES, "udpu").encode())
    rebuild(save_and_lose(hosts), hosts)
    assert len({(host.conf(), host.read(settings.authkey)) for host in hosts}) == 1


def test_a_backup_without_any_key_is_not_saved(tmp_path: Path) -> None:
    hosts = make_cluster(tmp_path, Network())
    for host in hosts:
        host.remove(host.settings.authkey)
    assert reason_of(lambda: save_and_lose(hosts)) == "secret-missing"


def test_a_node_list_without_names_is_restored_by_the_names_in_the_cib(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "top/bundle")
    monkeypatch.setattr(restore, "find_local_name", lambda _: NODES["node1"])
    named, conf = make_cluster(tmp_path, Network()), generate_corosync_conf("office", NODES)
    hosts = [replace(host, address=NODES[host.name]) for host in named]
    for host in hosts:
        host.write(host.settings.corosync_conf, re.sub(r"\n\s*name:.*", "", conf).encode())
        host.write(host.top / FILES[1], host.name.encode())
    nodes = "".join(f'<node id="{name[-1]}" uname="{name}"/>' for name in NODES)
    saved = save_and_lose(hosts, CIB.replace("<nodes/>", f"<nodes>{nodes}</nodes>"))
    found = restore.list_hosts(saved, hosts[0].settings)
    assert [(one.name, one.login.destination, one.local) for one in found] == [
        (one.name, one.address, one.local) for one in hosts
    ]

    hosts[0].network.renamed["node3"] = "localhost"  # it would start as a node that no fence device knows
    assert reason_of(lambda: rebuild(saved, hosts)) == "different-cluster"
    hosts[0].network.renamed.clear()
    rebuild(saved, hosts)
    assert [read(host, FILES[1]).decode() for host in hosts] == list(NODES)

    for host in named:  # the backup stays usable after the names were added
        host.write(host.settings.corosync_conf, conf.encode())
        host.remove(host.top / FILES[1])
    restore.check_same_cluster(saved, "node1", CorosyncText(conf))
    execute_plan(restore.plan_running(lambda _: None, saved, named), lambda _: None)
    assert [read(host, FILES[1]).decode() for host in named] == list(NODES)


def test_a_rebuild_restores_the_quorum_device_and_enables_sbd_where_it_ran(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """sbd was set up by crmsh, so none of hashell's drop-ins shows that it is used."""
    private = ("corosync/qdevice/net/nssdb/qdevice-net-node.p12", "default/sbd", "systemd/system/sbd.service.d/a.conf")
    monkeypatch.setattr(backups, "BUNDLE_PATH", tmp_path / "top" / private[0])
    enabled, installed = {"node1", "node2"}, {"node1"}

    def systemctl(name: str, command: str) -> bool:
        if "enable sbd" in command:
            enabled.add(name)
        return "sbd.service" in command and name in (installed if "systemctl cat" in command else enabled)

    hosts = make_cluster(tmp_path, Network(systemctl=systemctl))
    conf = CorosyncEditor(generate_corosync_conf("office", NODES))
    conf.add_device({"host": "127.0.0.9", "algorithm": "lms", "tls": "on"}, {})
    for host in hosts:
        host.write(host.settings.corosync_conf, str(conf).encode())
        for name in private:
            host.write(host.top / name, name.encode(), 0o600)
    saved = save_and_lose(hosts)
    enabled.clear()
    assert reason_of(lambda: rebuild(saved, hosts)) == "not-installed" and not hosts[0].place(hosts[0].top).exists()
    installed.add("node2")
    rebuild(saved, hosts)
    assert enabled == {"node1", "node2"}
    for host in hosts:
        assert host.conf() == str(conf) and [read(host, name).decode() for name in private] == list(private)
        assert host.place(host.top / private[0]).stat().st_mode & 0o777 == 0o600


def test_a_rebuild_gives_sbd_the_name_of_each_node(tmp_path: Path) -> None:
    """The backup lacks node2 and node3, which get the files of node1."""
    network = Network(renamed={"node1": "node1.example.org", "node2": "node2.example.org"})
    hosts = make_cluster(tmp_path, network)
    hosts[0].write(hosts[0].top / "default/sbd", b'SBD_DEVICE=/dev/sdb\nSBD_OPTS="-n node1"\n')
    rebuild(save_and_lose(hosts[:1]), hosts)
    options = [read(host, "default/sbd").decode().split("SBD_OPTS=")[1].strip('"\n') for host in hosts]
    assert options == ["-n node1", "-n node2", ""]


def with_status(epoch: int, *statuses: str) -> etree._Element:
    """Return a CIB with a pgsql resource, and the data status of each node."""
    cib = Cib(parse(CIB.replace('epoch="7"', f'epoch="{epoch}"')))
    etree.SubElement(cib.section("resources"), "primitive", {"id": "db", "class": "ocf", "type": "pgsql"})
    for number, status in enumerate(statuses, 1):
        etree.SubElement(cib.section("nodes"), "node", id=str(number), uname=f"node{number}")
        set_node_attribute(cib, f"node{number}", "db-data-status", status)
    return cib.root


@pytest.mark.parametrize("has_cibs", [True, False])
def test_a_rebuild_takes_the_data_records_from_the_newest_cib_on_the_hosts(tmp_path: Path, has_cibs: bool) -> None:
    old = Saved(tmp_path)
    found = replace(old.backup, cib=with_status(7, "LATEST", "STREAMING|SYNC"))
    stored = (with_status(8, "LATEST", "STREAMING|SYNC"), with_status(9, "DISCONNECT", "LATEST"))
    for host, cib in zip(old.hosts, stored if has_cibs else ()):
        host.place(host.settings.cib_dir).mkdir(parents=True, exist_ok=True)
        host.place(host.settings.cib_dir / "cib.xml").write_bytes(etree.tostring(cib))
    result = _with_current_records(Session(), found, old.hosts).cib
    assert (find_holders(result, "db"), result.get("epoch")) == ((["node2"], "9") if has_cibs else (["node1"], "7"))
