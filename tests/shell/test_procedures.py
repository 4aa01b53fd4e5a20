"""Procedures on several hosts check them first, keep quorum, and exclude each other. Directories stand in for hosts."""

from __future__ import annotations

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy import backups, node_control, node_removal, nodelist_lock
from hashell.deploy.corosync import conf_updates
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.peer_cib import PeerCib
from hashell.deploy.setup_plan import execute_plan
from hashell.lightclass import replace
from hashell.model.text.xml_format import parse
from hashell.shell.commands import corosync
from hashell.shell.commands.cluster import backup, corosync_conf, lifecycle, remotes, sbd, session_cluster, setup
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.deploy.hosts import Network, make_cluster, make_hosts, reason_of
from tests.support.hashellcommand import Hashell


class Shrinking:
    """Five nodes that are reduced to node1 and node2. Each command checks that the services could keep running."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        addresses = {f"node{number}": f"127.0.0.{number}" for number in range(1, 6)}
        self.hosts = [replace(make_hosts(directory, Network())[1], name=name) for name in addresses]
        for host in self.hosts:
            host.write(host.settings.corosync_conf, generate_corosync_conf("office", addresses).encode())
        self.running, self.listed = set(addresses), set(addresses)
        self.standby: set[str] = set()
        self.stuck = ""  #: the node that fails to stop
        nodes = "".join(f'<node id="{name[-1]}" uname="{name}"/>' for name in addresses)
        cib = parse(f"<cib><configuration><nodes>{nodes}</nodes></configuration></cib>")
        monkeypatch.setattr(backups, "BUNDLE_PATH", directory / "bundle")
        monkeypatch.setattr(node_removal, "fetch_peer_cib", lambda _: PeerCib(self.hosts[0], cib))
        monkeypatch.setattr(node_removal, "run_hashell_on", self._run)
        monkeypatch.setattr(conf_updates, "reload", self._reload)

    def remove(self) -> None:
        cluster = cast(
            LocalCluster,
            SimpleNamespace(
                check_leaves_nothing=lambda *_: None, confirm_conf=lambda *_: None, review_deletion=lambda *_: None
            ),
        )
        plan = node_removal.plan(cluster, self.hosts[2:], self.hosts[:2])
        execute_plan(replace(plan, endings=()), lambda _: None)

    def _run(self, host: Host, command: str, *_: object) -> subprocess.CompletedProcess[bytes]:
        succeeds = True
        if command.startswith("cluster status"):
            succeeds = host.name in self.running
        elif "node standby" in command:
            self.standby.update(command.split()[3:])
        elif "node online" in command:
            self.standby.difference_update(command.split()[3:])
        elif command.endswith("cluster start"):
            self.running.add(host.name)
        elif host.name == self.stuck:
            succeeds = False
        elif host.name in self.running:
            assert self.running - self.standby == {"node1", "node2"}
            self.running.remove(host.name)
        assert 2 * len(self.running) > len(self.listed)
        return subprocess.CompletedProcess(command, int(not succeeds), b"", b"")

    def _reload(self, manager: Host) -> None:
        self.listed = set(CorosyncText(manager.conf()).names())
        assert all(host.conf() == manager.conf() for host in self.hosts if host.name in self.running)
        assert 2 * len(self.running) > len(self.listed)


@pytest.mark.parametrize("stopped", [(), ("node4", "node5")])
def test_removal_evacuates_all_nodes_first_and_keeps_quorum(
    stopped: tuple[str, ...], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = Shrinking(tmp_path, monkeypatch)
    cluster.running.difference_update(stopped)
    cluster.remove()
    assert cluster.running == cluster.listed == {"node1", "node2"}


def test_failed_removal_returns_the_rest_to_service_and_can_be_repeated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = Shrinking(tmp_path, monkeypatch)
    cluster.stuck = "node4"
    assert reason_of(cluster.remove) == "service-stop-failed"
    assert cluster.running - cluster.standby == cluster.listed == {"node1", "node2", "node4", "node5"}
    cluster.stuck = ""
    cluster.remove()
    assert cluster.running == cluster.listed == {"node1", "node2"}


@pytest.mark.parametrize("command", ["cluster remove -y node2", "-y cluster remove node2"])
def test_confirmed_removal_still_warns_of_an_outage(
    command: str, hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts = make_hosts(tmp_path, Network())
    monkeypatch.setattr(setup, "all_hosts", lambda _: hosts)
    monkeypatch.setattr(setup, "chosen_hosts", lambda *_: hosts[1:2])
    for name in ("check", "remove"):
        monkeypatch.setattr(node_removal, name, lambda *_, **__: None)
    assert hashell("configure", "node", "node2").code == 0
    result = hashell(*command.split())
    assert result.code == 0 and "warning" in result.err and "node2" in result.err


@pytest.mark.parametrize("verb", ["stop", "restart"])
@pytest.mark.parametrize("members, option, proceeds", [(3, "-y", False), (3, "-F", True), (2, "-y", True)])
def test_unreachable_node_prevents_the_stop_of_all_only_if_it_runs(
    verb: str,
    members: int,
    option: str,
    proceeds: bool,
    hashell: Hashell,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    hosts, stops = make_hosts(tmp_path, Network(down={"node3"})), []
    monkeypatch.setattr(lifecycle, "chosen_hosts", lambda *_: hosts)
    monkeypatch.setattr(lifecycle, "_check_restart", lambda *_: None)
    monkeypatch.setattr(corosync, "list_members", lambda _: hosts[:members])
    monkeypatch.setattr(node_control, "run_hashell_on", lambda host, *_: host.run("true"))
    monkeypatch.setattr(node_control, "_STOP_OBSTACLE", "true", raising=False)  # it would see this host's processes
    monkeypatch.setattr(node_control, "control_nodes", lambda *given, **_: stops.append(given))
    result = hashell(option, "cluster", verb, "--all")
    assert bool(stops) == (result.code == 0) == proceeds


@pytest.mark.parametrize(
    "command, module, first_step",
    [
        ("cluster backup {}/archive", backup, "_is_included"),
        ("cluster restore {}/archive", backup, "all_hosts"),
        ("cluster rotate-key", setup, "all_hosts"),
        ("cluster rename shop", setup, "all_hosts"),
        ("cluster add-remote node9", remotes, "all_hosts"),
        ("cluster remove-remote node9", remotes, "all_hosts"),
        ("corosync link update 0 node2=127.0.0.9", corosync_conf, "all_hosts"),
        ("corosync push", corosync_conf, "own_host"),
        ("sbd purge", sbd, "all_hosts"),
    ],
)
def test_procedure_holds_the_lock_before_it_reads_the_hosts(
    command: str, module: object, first_step: str, hashell: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts, lock, held = make_cluster(tmp_path, Network())[:1], tmp_path / "lock", []

    def probe(*_: object) -> None:
        held.append(subprocess.run(["flock", "-n", lock, "true"]).returncode == 1)
        raise failed("the test ends here")

    monkeypatch.setattr(nodelist_lock, "_LOCK", str(lock))
    for each in (session_cluster, backup):
        monkeypatch.setattr(each, "all_hosts", lambda _: hosts, raising=False)
    for each in (setup, backup):
        monkeypatch.setattr(each, "require_real_host", lambda _: None)
    monkeypatch.setattr(backup.archive, "load", lambda *_: None)
    monkeypatch.setattr(backup.plans, "is_rebuild_unfinished", lambda *_: False)
    monkeypatch.setattr(node_control, "is_cluster_running", lambda _: True)
    monkeypatch.setattr(module, first_step, probe)
    hashell(*command.format(tmp_path).split())
    assert held == [True]
