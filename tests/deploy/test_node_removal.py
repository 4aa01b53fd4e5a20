"""Removal of a node, and what remains on its host."""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import cast

import pytest

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host
from hashell.client.undo.history_file import FORGET
from hashell.deploy import node_removal
from hashell.deploy.local_cluster import LocalCluster
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings


@dataclass(frozen=True)
class Machine(Host):
    """A fake host that only records commands."""

    commands: list[str] = field(default_factory=list)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        self.commands.append(command)
        return subprocess.CompletedProcess(command, 0, b"", b"")


def _seeing(state: str) -> LocalCluster:
    return cast(LocalCluster, SimpleNamespace(node_state=lambda _: state, confirm_conf=lambda *_: None))


def test_change_history_is_deleted_with_the_key() -> None:
    """It contains the passwords of the fence devices."""
    machine = Machine("node2", NodeSettings())
    node_removal._delete_files(machine, lambda _: None)
    assert FORGET in machine.commands and "/etc/corosync/authkey" in machine.commands[-1]


def test_leftovers_on_a_removed_host_are_reported_with_cleanup_commands() -> None:
    """Other nodes' ssh keys still give access, and old configurations contain passwords."""
    told: list[Diagnostic] = []
    node_removal._warn_about_leftovers(Machine("node3", NodeSettings()), ["node1", "node2"], told.append)
    passwords, keys = told
    assert passwords.text() == "node3 still has old configurations, which may contain passwords"
    assert 'echo "rm -rf /var/lib/pacemaker/cib-* /var/lib/pacemaker/pengine' in passwords.remedy()
    assert passwords.remedy().endswith('" | ssh node3 sh')
    assert keys.text() == "root on node1 node2 still has ssh access to node3, which has left the cluster"
    assert "sed -i -E '/ root@(node1|node2)$/d'" in keys.remedy()


def test_node_that_never_joined_is_removed_without_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its join was interrupted, so the cluster has no entry to delete."""

    def answer(_host: Host, words: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.CompletedProcess(words, int("node delete" in words), b"", b"")

    monkeypatch.setattr(node_removal, "run_hashell_on", answer)
    told: list[Diagnostic] = []
    node_removal._delete_node(Machine("node1", NodeSettings()), "node3", told.append)
    assert [one.text() for one in told] == ["node3 was removed from the cluster"]


@pytest.mark.parametrize("pgrep, passed_over", [(1, True), (0, False), (127, False)])
def test_host_without_hashell_is_skipped_only_if_no_node_runs_there(
    pgrep: int, passed_over: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its packages were purged before it was removed from the cluster."""

    def run(_host: Host, command: str) -> subprocess.CompletedProcess[bytes]:
        played = f"command() {{ return 1; }}; pgrep() {{ return {pgrep}; }}; {command}"
        return subprocess.run(["sh", "-c", played], capture_output=True)

    monkeypatch.setattr(Host, "run", run)
    gone = [Host("node3", NodeSettings())]
    assert (
        node_removal._find_absent_hosts(lambda _: None, _seeing("offline"), gone, [], force=True) == gone * passed_over
    )


@pytest.mark.parametrize("force", [False, True])
@pytest.mark.parametrize(
    ("state", "refusal"),
    [
        ("online", "the cluster still runs on node3"),
        ("maintenance", "the cluster still runs on node3"),
        ("UNCLEAN", "may still run there"),
    ],
)
def test_unreachable_node_is_not_removed_while_it_may_run_services(
    state: str, refusal: str, force: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """They would be started a second time, and the node could no longer be fenced."""

    def run(host: Host, _command: str) -> None:
        raise failed(f"{host.name} cannot be reached")

    monkeypatch.setattr(Host, "run", run)
    with pytest.raises(HashellError, match=refusal):
        node_removal._find_absent_hosts(
            lambda _: None, _seeing(state), [Host("node3", NodeSettings())], [], force=force
        )


def test_voter_does_not_assume_that_an_unreachable_node_is_stopped(monkeypatch: pytest.MonkeyPatch) -> None:
    def run(host: Host, command: str, _data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        if host.name == "node2":
            raise failed("node2 cannot be reached")
        return subprocess.CompletedProcess(command, 0, b"", b"")

    def node_state(_name: str) -> str:
        raise failed("this machine only votes")

    monkeypatch.setattr(Host, "run", run)
    running = cast(LocalCluster, SimpleNamespace(node_state=node_state, confirm_conf=lambda *_: None))
    one, two, voter = (Host(f"node{number}", NodeSettings(), local=number == 3) for number in (1, 2, 3))
    with pytest.raises(HashellError, match="whether resources are still running on node2"):
        node_removal._find_absent_hosts(lambda _: None, running, [two], [one, voter], force=True)


def test_removed_host_can_remove_only_itself(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the other nodes would get its outdated corosync.conf."""
    monkeypatch.setattr(
        node_removal, "detect_removal", lambda _: Warned(message="node3 was removed", hint="cluster stop")
    )
    hosts = [Host(f"node{number}", NodeSettings(), local=number == 3) for number in (1, 2, 3)]
    node_removal.check(hosts[2:], hosts, force=True)
    with pytest.raises(HashellError, match="node3 was removed"):
        node_removal.check(hosts[:1], hosts, force=True)
    with pytest.raises(HashellError, match="node3 was removed"):
        node_removal.check(hosts[1:], hosts, force=True)
