"""Hosts with different releases of hashell."""

from __future__ import annotations

import subprocess
from dataclasses import dataclass, field

import pytest
from lxml import etree

from hashell.client.host import Host
from hashell.client.ssh import SshUsers
from hashell.deploy import cluster_join
from hashell.deploy.host_setup import packages, ssh_keys
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.version_skew import Release, find_unsupported, query_releases, version_skew_warnings
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.release import OLDEST_PEER
from hashell.model.rolling_markers import INSTALL
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import upgrade
from hashell.shell.session import Session
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.support.hashellcommand import parse_words

VERSION = "9.0.0"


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


def test_a_machine_that_is_off_is_left_out() -> None:
    assert query_releases([Machine("node1", has=["1.0.1"]), Machine("node2", is_off=True)]) == [
        Release("node1", "1.0.1")
    ]


def test_upgrade_installs_the_local_release_on_the_other_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each may have a stale copy of the repository, in which apt finds no update."""
    monkeypatch.setattr(upgrade, "VERSION", VERSION)
    hosts = [Machine("node1", has=[VERSION]), Machine("node2", has=[OLDEST_PEER]), Machine("node3", has=[OLDEST_PEER])]
    monkeypatch.setattr(upgrade, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(upgrade, "member_hosts", lambda session: hosts)
    monkeypatch.setattr(packages, "upgrade_packages", lambda tell, host: host.has.append(VERSION))
    session = Session()
    session.options.yes = True
    upgrade.upgrade(session, parse_words("cluster upgrade", ["--install", "node2"]))
    assert [host.has[-1] for host in hosts] == [VERSION, VERSION, OLDEST_PEER]
    upgrade.upgrade(session, parse_words("cluster upgrade", ["--install"]))
    assert [len(host.has) for host in hosts] == [1, 2, 2]
    hosts[2].has.append("99.1")
    with pytest.raises(HashellError, match="node3 has hashell 99.1"):
        upgrade.upgrade(session, parse_words("cluster upgrade", ["--install"]))


def build_cib(attributes: dict[str, str]) -> etree._Element:
    pairs = "".join(f'<nvpair name="{name}" value="{value}"/>' for name, value in attributes.items())
    state = f"<transient_attributes><instance_attributes>{pairs}</instance_attributes></transient_attributes>"
    return etree.fromstring(f'<cib><status><node_state uname="node1">{state}</node_state></status></cib>')


JOINED = {"#feature-set": "3.20.0"}


@pytest.mark.parametrize(
    ("release", "attributes", "is_unsupported"),
    [
        pytest.param(Release("node1", "1.4.1"), {}, True, id="installed"),
        pytest.param(Release("node1", "1.5.0"), JOINED, False, id="oldest peer"),
        pytest.param(Release("node1", "1.10.0"), JOINED, False, id="two digits"),
        pytest.param(Release("node1", ""), JOINED, False, id="not installed"),
        pytest.param(Release("node1", "1.4.1", is_client=True), JOINED, False, id="client of Pacemaker"),
        pytest.param(Release("node1", VERSION, True), JOINED | {"#hashell-version": "1.4.1"}, True, id="runs 1.4.1"),
        pytest.param(Release("node1", VERSION, True), JOINED, True, id="runs 1.4.0"),
        pytest.param(Release("node1", VERSION, True), JOINED | {"#hashell-version": "1.5.0"}, False, id="runs 1.5.0"),
        pytest.param(Release("node1", VERSION, True), {}, False, id="joining"),
    ],
)
def test_a_node_before_1_5_is_unsupported(release: Release, attributes: dict[str, str], is_unsupported: bool) -> None:
    assert list(find_unsupported([release], lambda: build_cib(attributes))) == ["node1"] * is_unsupported


def check_refusal(error: HashellError, node: str) -> None:
    (found,) = error.diagnostics
    assert found.reason == "unsupported-version" and found.text().startswith(node) and OLDEST_PEER in found.remedy()


@pytest.fixture
def changes(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """Give `cluster upgrade` two nodes and a voter with release 1.4.1, and return the changes that it starts."""
    hosts = [Machine("node1", has=[VERSION]), Machine("node2", has=[OLDEST_PEER]), Machine("voter", has=["1.4.1"])]
    started: list[object] = []
    monkeypatch.setattr(upgrade, "VERSION", VERSION)
    monkeypatch.setattr(upgrade, "all_hosts", lambda environ: hosts)
    monkeypatch.setattr(upgrade, "member_hosts", lambda session: hosts[:2])
    monkeypatch.setattr(upgrade, "run_job", lambda session, hosts, job, dialog, begun: started.append(job.ordered))
    monkeypatch.setattr(packages, "upgrade_packages", lambda tell, host: started.append(host))
    return started


@pytest.mark.parametrize("words", ["--install node2", "--restart node1", "--run true", "--restart --check"])
def test_upgrade_is_refused_beside_a_release_before_1_5(changes: list[object], words: str) -> None:
    session = Session()
    session.options.yes = True
    with pytest.raises(HashellError) as refused:
        upgrade.upgrade(session, parse_words("cluster upgrade", words.split()))
    check_refusal(refused.value, "voter")
    assert changes == []


def test_an_unfinished_upgrade_is_resumed_beside_any_release(
    changes: list[object], monkeypatch: pytest.MonkeyPatch
) -> None:
    begun = RollingJob(INSTALL, ["node1"], True)
    monkeypatch.setattr(upgrade.resume_state, "read", lambda settings: begun)
    upgrade.upgrade(Session(), parse_words("cluster upgrade", []))
    assert changes == [begun]


@pytest.mark.parametrize(("old", "needs_keys"), [("peer1", False), ("peer1", True), ("peer2", False), ("peer2", True)])
def test_join_is_refused_by_a_release_before_1_5(monkeypatch: pytest.MonkeyPatch, old: str, needs_keys: bool) -> None:
    """Only a node that this host cannot ask before has the SSH keys exchanged first."""
    addresses = {"peer1": "127.0.0.2", "peer2": "127.0.0.3"}
    hosts = {name: Machine(name, has=["1.4.1" if name == old else OLDEST_PEER]) for name in addresses}
    exchanges = []
    for name, stand_in in {
        "Host": lambda name, *_, **__: hosts[name],
        "_cluster_of": lambda *_: CorosyncText(generate_corosync_conf("office", addresses)),
        "_check_own_state": lambda *_: None,
        "_own_addresses": lambda *_: ["127.0.0.1"],
        "setup_for_joining_host": lambda *_: None,
        "inspect_records": lambda target: target,
        "read_files": lambda *_: {},
        "_exchange_ssh_keys": lambda *_: exchanges.append(True),
        "_check_reachable": lambda *_: pytest.fail("the join has continued"),
    }.items():
        monkeypatch.setattr(cluster_join, name, stand_in)
    monkeypatch.setattr(cluster_join.conf_updates, "check_writable", lambda _: None)
    monkeypatch.setattr(ssh_keys, "reach", lambda *_, **__: hosts["peer1"])
    monkeypatch.setattr(ssh_keys, "fetch_users", lambda _: SshUsers())
    monkeypatch.setattr(ssh_keys, "choose_users", lambda _: SshUsers())
    monkeypatch.setattr(ssh_keys, "need_exchange", lambda *_: needs_keys)
    options = Options(contact="peer1")
    with pytest.raises(HashellError) as refused:
        cluster_join.join(print, None, options, cluster_join.inspect_target(print, options))
    check_refusal(refused.value, old)
    assert bool(exchanges) == (needs_keys and old == "peer2")


def test_voter_is_refused_if_any_reachable_node_runs_pacemaker() -> None:
    hosts = [Machine("peer1", is_off=True), Machine("peer2", has=[OLDEST_PEER])]  # on which every command succeeds
    cluster_join._check_peers(hosts, hosts[1], Options())
    with pytest.raises(HashellError) as refused:
        cluster_join._check_peers(hosts, hosts[1], Options(voter=True))
    assert refused.value.diagnostics[0].reason == "unsupported-on-pacemaker"
