"""Hosts with different releases of hashell."""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, field

import pytest

from hashell.client.host import Host
from hashell.deploy.host_setup import packages
from hashell.deploy.rolling_upgrade import version_skew
from hashell.deploy.rolling_upgrade.version_skew import Release, query_releases, version_skew_warnings
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.release import VERSION
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import upgrade
from hashell.shell.session import Session
from tests.support.hashellcommand import parse_words


@dataclass(frozen=True)
class Machine(Host):
    """A fake host that reports the release most recently installed on it."""

    settings: NodeSettings = field(default_factory=NodeSettings)
    has: list[str] = field(default_factory=list)
    is_off: bool = False

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        if self.is_off:
            raise HashellError(Diagnostic())
        return subprocess.CompletedProcess(command, 0, f"hashell {self.has[-1]} (CIB feature set 3.19)".encode(), b"")


def told(*machines: Release) -> list[str]:
    return [f"{one.text()}; {one.remedy()}" for one in version_skew_warnings(machines)]


def test_outdated_node_is_reported_with_the_upgrade_command() -> None:
    (text,) = told(Release("node1", "1.0.10"), Release("node2", "1.0.9"), Release("node3", "1.0.9"))
    assert text.startswith(
        "node1 has hashell 1.0.10, but versions differ across the cluster: node2 node3 still on 1.0.9; "
        "on node1, `cluster upgrade --install`"
    )
    (text,) = told(Release("node1", "1.1"), Release("node2", "1.1", behind=True))
    assert text.startswith("node2: the running hashell release differs") and "`cluster upgrade --restart`" in text
    assert not told(Release("node1", "1.1"), Release("node2", "1.1"), Release("node3", ""))


def test_a_machine_that_is_off_is_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(version_skew, "_is_behind", lambda host: False)
    assert query_releases([Machine("node1", has=["1.0.1"]), Machine("node2", is_off=True)]) == [
        Release("node1", "1.0.1")
    ]


def test_upgrade_installs_the_local_release_on_the_other_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each may have a stale copy of the repository, in which apt finds no update."""
    hosts = [Machine("node1", has=[VERSION]), Machine("node2", has=["0.9"]), Machine("node3", has=["0.9"])]
    monkeypatch.setattr(version_skew, "_is_behind", lambda host: False)
    monkeypatch.setattr(upgrade, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(upgrade, "member_hosts", lambda session: hosts)
    monkeypatch.setattr(packages, "upgrade_packages", lambda tell, host: host.has.append(VERSION))
    session = Session()
    session.options.yes = True
    upgrade.upgrade(session, parse_words("cluster upgrade", ["--install", "node2"]))
    assert [host.has[-1] for host in hosts] == [VERSION, VERSION, "0.9"]
    upgrade.upgrade(session, parse_words("cluster upgrade", ["--install"]))
    assert [len(host.has) for host in hosts] == [1, 2, 2]
    hosts[2].has.append("99.1")
    with pytest.raises(HashellError, match="node3 has hashell 99.1"):
        upgrade.upgrade(session, parse_words("cluster upgrade", ["--install"]))
