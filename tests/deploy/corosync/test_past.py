"""No command overwrites a cluster's corosync.conf with that of a removed node."""

from __future__ import annotations

import subprocess
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast
from unittest.mock import Mock

import pytest

from hashell.client.host import Host
from hashell.deploy import cluster_join, geo, node_removal
from hashell.deploy.corosync import conf_updates, quorum_device
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import all_nodes, sbd
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf

RUNNING = cast(LocalCluster, SimpleNamespace(node_state=lambda _: "offline", review=Mock(), confirm_conf=Mock()))
HOSTS = [Host(f"node{number}", NodeSettings(), local=number == 1) for number in (1, 2, 3)]
OWN = HOSTS[0]
SITES = "paris=192.0.2.10 rome=192.0.2.20"


def conf(*numbers: int, cluster: str = "web") -> str:
    return generate_corosync_conf(cluster, {f"node{number}": f"192.0.2.{number}" for number in numbers})


def quiet(*_: object) -> None:
    pass


@pytest.fixture
def files(monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Provide each host's corosync.conf, and prevent commands from running on the hosts."""
    files = {host.name: conf(1, 2, 3) for host in HOSTS}

    def run(host: Host, command: str, _data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        name = host.name.replace("192.0.2.", "node")
        said = name if command.startswith("hostname") else files[name] if command.startswith("cat -- ") else ""
        return subprocess.CompletedProcess(command, 0, said.encode(), b"")

    monkeypatch.setattr(Host, "run", run)
    monkeypatch.setattr(conf_updates, "check_machines", quiet)
    for module in (cluster_join, node_removal):
        monkeypatch.setattr(module, "lock_node_list", lambda *_: nullcontext())
    return files


WAYS: dict[str, Callable[[], Plan]] = {
    "push": lambda: conf_updates.plan_copy(OWN.conf(), OWN, HOSTS[1:]),
    "rename": lambda: conf_updates.plan_name(quiet, RUNNING, HOSTS, OWN, "shop"),
    "link": lambda: conf_updates.plan_live_change(
        quiet, RUNNING, HOSTS, OWN, lambda text: text.update_link(0, {"node3": "192.0.2.33"}, {})
    ),
    "device": lambda: quorum_device.plan(RUNNING, HOSTS, quiet),
    "remove": lambda: node_removal.plan(RUNNING, HOSTS[2:], HOSTS[:2]),
    "geo": lambda: geo.plan_site(
        RUNNING, HOSTS, geo.new_booth(geo.parse_sites(SITES), ["t"], "192.0.2.30"), "192.0.2.10"
    ),
}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    ("theirs", "refusal"),
    [
        (conf(2, 3), "but node1 is not"),
        (conf(2, cluster="mail"), "cluster mail"),
        (conf(1, 2, 3, 4), "node list of node2: node4"),
    ],
    ids=["removed", "another cluster", "older"],
)
def test_outdated_file_is_refused_before_any_change(files: dict[str, str], way: str, theirs: str, refusal: str) -> None:
    assert WAYS[way]().steps
    files["node2"] = theirs
    with pytest.raises(HashellError, match=refusal):
        WAYS[way]()


@pytest.mark.parametrize("theirs", ["", conf(1, 2), conf(1, 2, 3, cluster="shop")], ids=["none", "older", "renamed"])
def test_host_with_a_missing_or_older_file_gets_the_push(files: dict[str, str], theirs: str) -> None:
    files["node2"] = theirs
    assert WAYS["push"]().steps


def test_join_through_a_removed_host_is_refused(files: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    files.update(node2=conf(2, 3), node3=conf(2, 3))
    monkeypatch.setattr(cluster_join, "local_hostname", lambda: "node4")
    monkeypatch.setattr(cluster_join, "execute_plan", quiet)
    found = cluster_join.JoinTarget(
        Host("192.0.2.1", NodeSettings()), CorosyncText(files["node1"]), ["192.0.2.4"], None
    )
    with pytest.raises(HashellError, match="but node1 is not"):
        cluster_join.join(quiet, RUNNING, Options(force=True), found)


def test_sbd_purge_on_a_removed_host_is_refused(files: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    files["node2"] = conf(2, 3)
    monkeypatch.setattr(sbd, "all_hosts", lambda _: HOSTS)
    with pytest.raises(HashellError, match="but node1 is not"):
        sbd.purge(cast(Session, SimpleNamespace(environ=dict, cluster=quiet)), [])


def test_key_of_a_removed_host_is_not_copied(
    files: dict[str, str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    files["node2"] = conf(2, 3)
    settings = replace(NodeSettings(), authkey=tmp_path / "authkey")
    settings.authkey.write_text("former")
    monkeypatch.setattr(all_nodes, "chosen_hosts", lambda *_: [OWN, Host("node2", settings)])
    session = cast(Session, SimpleNamespace(options=SimpleNamespace(force=False), note=quiet, environ=dict))
    with pytest.raises(HashellError, match="but node1 is not"):
        all_nodes.copy(session, [str(settings.authkey)])


@pytest.mark.parametrize(("theirs", "stopped"), [(conf(3), False), (conf(1, 2, 3), True)], ids=["left", "member"])
def test_removal_does_not_stop_a_host_that_now_has_another_cluster(
    files: dict[str, str], monkeypatch: pytest.MonkeyPatch, theirs: str, stopped: bool
) -> None:
    files["node3"] = theirs
    lines: list[str] = []
    monkeypatch.setattr(node_removal, "execute_plan", lambda plan, _: lines.extend(plan.lines()))
    node_removal.remove(quiet, RUNNING, HOSTS, ["node3"], force=False)
    assert "  delete node node3 from the cluster" in lines
    assert ("  stop the cluster on node3" in lines) == stopped
    assert ("  delete the files of the cluster on node3" in lines) == stopped
