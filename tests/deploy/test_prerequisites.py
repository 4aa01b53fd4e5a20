"""The survey of the hosts that `cluster init` names. tests/lab/deploy and tests/lab/sites use real hosts."""

from __future__ import annotations

import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy import cluster_init, cluster_join, growth, prerequisites
from hashell.deploy.cluster_init import Survey
from hashell.deploy.corosync import token_timeout
from hashell.deploy.host_setup.latency import HostLatency
from hashell.deploy.peer_cib import PeerCib
from hashell.deploy.prerequisites import refuse, survey_new_cluster
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.setup import describe_init, parse_options
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from tests.support.hashellcommand import parse_words

ADDRESSES = {f"node{number}": f"192.0.2.{number}" for number in range(1, 6)}
CONF = cluster_init.conf_text([dict(list(ADDRESSES.items())[:3])], Options())


@dataclass
class Site:
    """The state of the hosts, by name. The local host is node1."""

    settings: NodeSettings
    down: set[str] = field(default_factory=set)
    bare: set[str] = field(default_factory=set)
    late: set[str] = field(default_factory=set)
    host_names: dict[str, str] = field(default_factory=dict)
    confs: dict[str, str] = field(default_factory=dict)
    unfinished: set[str] = field(default_factory=set)

    def reach(self, _progress: object, host: Host, *, terminal: bool, trusts: object) -> Host:
        if host.name in self.down:
            raise failed(f"{host.name} cannot be reached", reason="host-unreachable")
        return host

    def run(self, host: Host, command: str) -> subprocess.CompletedProcess[bytes]:
        output = {
            "hostname": self.host_names.get(host.name, host.name),
            "date": str(int(time.time()) - 100 * (host.name in self.late)),
            "cat": self.confs.get(host.name, "") if "corosync.conf" in command else "",
        }.get(command.split()[0], "")
        output = ADDRESSES[host.name] if "route get" in command else output
        code = int(command.startswith("command -v hashelld") and host.name in self.bare)
        code |= command.startswith("pgrep") or ("unfinished" in command and host.name not in self.unfinished)
        return subprocess.CompletedProcess(command, code, output.encode(), b"")

    def read_own_conf(self) -> CorosyncText | None:
        return CorosyncText(self.confs["node1"]) if "node1" in self.confs else None


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Site:
    site = Site(NodeSettings(corosync_conf=tmp_path / "corosync.conf", state_dir=tmp_path))
    for module in (prerequisites, cluster_init):
        monkeypatch.setattr(module, "local_hostname", lambda: "node1")
        monkeypatch.setattr(module, "this_host", lambda: Host("node1", site.settings, local=True))
    for module in (cluster_init, token_timeout):
        monkeypatch.setattr(module, "measure_latency", lambda _hosts: [HostLatency("node1", 2)])
    monkeypatch.setattr(Host, "run", lambda host, command, data=None: site.run(host, command))
    monkeypatch.setattr("socket.gethostbyname", ADDRESSES.get)
    monkeypatch.setattr(token_timeout, "find_cloud", lambda _hosts: None)
    monkeypatch.setattr(prerequisites, "is_local_address", lambda _name: False)
    monkeypatch.setattr(prerequisites, "address_in_same_subnet", lambda _own, host: ADDRESSES[host.name])
    monkeypatch.setattr(prerequisites, "check_port", lambda *_: [])
    monkeypatch.setattr(prerequisites.ssh_keys, "reach", site.reach)
    monkeypatch.setattr(prerequisites.ssh_keys, "need_exchange", lambda *_: False)
    monkeypatch.setattr(cluster_init, "NodeSettings", lambda: site.settings)
    monkeypatch.setattr(cluster_init, "resolve_address", ADDRESSES.get)
    monkeypatch.setattr(cluster_init, "own_addresses", lambda _options: [ADDRESSES["node1"]])
    monkeypatch.setattr(cluster_init, "read_existing_cluster", site.read_own_conf)
    for module in (prerequisites, cluster_init):
        monkeypatch.setattr(module, "is_cluster_running", lambda _settings: False)
    return site


def parse(words: str) -> Options:
    return parse_options(parse_words("cluster init", words.split()), "init")


def survey(words: str = "-N node2 -N node3") -> Survey:
    return survey_new_cluster(lambda _: None, parse(words))


def list_reasons(found: Survey) -> list[str]:
    return sorted(problem.stable_reason() for problem in found.problems)


def test_problems_of_all_hosts_are_raised_together(site: Site) -> None:
    site.down, site.bare, site.confs = {"node2"}, {"node3", "node4"}, {"node4": CONF}
    found = survey("-N node2 -N node3 --voter node4")
    assert list_reasons(found) == ["already-in-cluster", "host-unreachable", "not-installed", "not-installed"]
    assert (list(found.nodes), list(found.voters), found.is_complete) == (["node1", "node3"], ["node4"], False)
    with pytest.raises(HashellError) as error:
        refuse(found.problems)
    *problems, closing = error.value.diagnostics
    assert problems == found.problems and "nothing was changed" in closing.text()


def test_clock_skew_is_only_a_warning(site: Site) -> None:
    site.late = {"node3"}
    found = survey()
    refuse(found.problems)
    (warning,) = found.warnings
    assert "clock of node3" in warning.text() and found.is_complete


@pytest.mark.parametrize(("name", "first"), [("node1", "this host"), ("node2", "node2")])
def test_hosts_with_the_same_host_name_are_refused(site: Site, name: str, first: str) -> None:
    """Otherwise corosync.conf would have one node for all of them."""
    site.host_names = {"node3": name}
    (problem,) = survey().problems
    assert f"node3 has the same host name ({name}) as {first}" in problem.text()


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize("voter", ["node1", "admin@node2"])
def test_full_node_cannot_be_a_voter(voter: str) -> None:
    assert list_reasons(survey(f"-N node2 --voter {voter}")) == ["conflicting-arguments"]


@pytest.mark.usefixtures("site")
@pytest.mark.parametrize("nodes", ["", "-N node2", "-N node2 -N node3 -N node4"])
def test_voter_gets_the_same_conf_as_by_joining(nodes: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def create(words: str) -> CorosyncText:
        return cluster_init.new_conf(lambda _: None, parse(words), survey(words))

    monkeypatch.setattr(cluster_join, "local_hostname", lambda: "node5")
    contact, token = Host("node1", NodeSettings()), 300 if nodes == "-N node2" else 0
    joining = cluster_join.JoinTarget(contact, create(nodes), [ADDRESSES["node5"]], None, voter=True, token_ms=token)
    assert str(create(f"{nodes} --voter node5")) == joining.new_conf()


@pytest.mark.parametrize("written", ["node1", "node1 node2", "node2", "node1 node2 node3"])
def test_interrupted_init_is_continued_with_its_conf(site: Site, written: str) -> None:
    site.settings.corosync_conf.with_name("unfinished-init").write_text(CONF)
    site.confs = dict.fromkeys(written.split(), CONF)
    found = survey()
    assert str(found.unfinished) == CONF and not found.problems and not found.existing


def test_interrupted_init_does_not_take_a_host_from_another_cluster(site: Site) -> None:
    site.settings.corosync_conf.with_name("unfinished-init").write_text(CONF)
    site.confs = {"node1": CONF, "node2": CONF.replace("hacluster", "other")}
    assert list_reasons(survey()) == ["already-in-cluster"]


@pytest.mark.parametrize("was_interrupted", [False, True])
def test_cluster_that_has_run_is_not_created_again_for_a_reinstalled_host(site: Site, was_interrupted: bool) -> None:
    if was_interrupted:
        site.settings.corosync_conf.with_name("unfinished-init").write_text(CONF)
    site.settings.cib_dir.mkdir(parents=True)
    (site.settings.cib_dir / "cib.xml").touch()
    site.confs = {"node1": CONF, "node2": CONF}
    found = survey()
    assert found.existing and found.unfinished is None and not found.problems


def test_dry_run_names_the_installations_and_shows_the_conf(site: Site) -> None:
    words = "-N node2 --voter node3 --install"
    found = survey(words)
    site.bare = {"node3"}
    lines = [line.strip() for line in describe_init(parse(words), found)]
    assert [line.split()[-1] for line in lines if line.startswith("install")] == ["node3"]
    assert {"only_ring: yes", "ring0_addr: 192.0.2.3", "token: 300"} <= set(lines)


@pytest.fixture
def grow(site, monkeypatch):
    """Return a function that compares the cluster of node1 to node3 with a command. Nodes are offline by default."""
    site.confs = dict.fromkeys(("node1", "node2", "node3"), CONF)
    monkeypatch.setattr(growth, "fetch_peer_cib", lambda hosts: PeerCib(hosts[0], None) if hosts else None)
    monkeypatch.setattr(growth, "require_current_records", lambda *_: None)

    def compare(words="-N node1 -N node2 -N node3", state="offline"):
        return growth.survey_growth(lambda _: None, parse(words), survey(words), lambda cib, name: state)

    return compare


def list_commands(found):
    assert not found.problems
    return [line.split(maxsplit=2)[2] for line in found.describe(install=False) if line.startswith("  hashell")]


def test_complete_cluster_needs_nothing(grow):
    found = grow()
    assert not (list_commands(found) or found.warnings)


def test_replacement_precedes_the_hosts_that_add_votes(site, grow):
    del site.confs["node3"]
    found = grow("-N node4 -N node2 -N node3 --voter node5")
    assert list_commands(found) == [
        "replace -y -c node1 -i 192.0.2.3",
        "join -y -c node1 -i 192.0.2.4",
        "join --voter -y -c node1 -i 192.0.2.5",
    ]
    assert (found.count_votes(), found.voters) == (5, {"node5"})


def test_reinstalled_local_host_joins_through_a_member(site, grow):
    del site.confs["node1"]
    assert list_commands(grow()) == ["replace -y -c node2 -i 192.0.2.1"]


def test_interrupted_join_is_continued(site, grow):
    site.unfinished = {"node2"}
    assert list_commands(grow()) == ["replace -y -c node1 -i 192.0.2.2"]


@pytest.mark.parametrize(("state", "reason"), [("UNCLEAN", "node-unclean"), ("online", "node-active")])
def test_node_is_not_replaced_while_its_former_host_may_run(site, grow, state, reason):
    del site.confs["node3"]
    assert list_reasons(grow(state=state)) == [reason]


def test_node_that_is_not_named_is_reported_but_neither_removed_nor_replaced(site, grow):
    del site.confs["node3"]
    found = grow("-N node2")
    (warning,) = found.warnings
    assert not list_commands(found) and "cluster remove node3" in warning.remedy()


@pytest.mark.parametrize(
    ("words", "down", "reasons"),
    [
        ("-N node2 -N node3", "node2", []),
        ("-N node2 -N node3 -N node4", "node4", ["host-unreachable"]),
        ("-N node2 -N node3 -N node4", "node2", ["host-unreachable"]),
        ("-N node2 -N node4", "node3", ["host-unreachable"]),
        ("-N node2 --voter node3", "", ["wrong-node-type"]),
    ],
)
def test_hosts_join_only_a_complete_cluster_in_their_role(site, grow, words, down, reasons):
    site.down = {down}
    assert list_reasons(grow(words)) == reasons


@pytest.mark.parametrize("old", ["hacluster", "node"])
def test_host_of_another_cluster_is_not_taken(site, grow, old):
    site.confs["node4"] = CONF.replace(f": {old}", f": other{old}")
    assert list_reasons(grow("-N node2 -N node3 -N node4")) == ["already-in-cluster"]


def test_host_outside_the_cluster_does_not_join_by_running_the_command(site, grow):
    site.confs = dict.fromkeys(("node2", "node3"), CONF.replace("node1", "node9"))
    found = survey()
    assert not found.existing and list_reasons(found) == ["already-in-cluster"] * 2
