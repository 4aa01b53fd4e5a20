"""A new promotable clone in a cluster with a quorum device gets wait_for_all, or is refused."""

from __future__ import annotations

import asyncio
import os
import re
import shlex
import subprocess
import sys

import pytest

from hashell import api
from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations import wait_for_all
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.wire.corosync.ipc_clients import VotequorumClient
from hashell.stack.wire.corosync.votequorum import INFO_WAIT_FOR_ALL
from hashell.status.membership.queries import connected
from tests.support.patience import wait_until

DEVICE = "device {\nmodel: test\nvotes: 1\ntimeout: 60000\n}"
DATABASE = "primitive db ocf:pacemaker:Stateful\nclone db-clone db meta promotable=true\n"
CLONE = (
    '<clone id="db-clone"><meta_attributes id="meta"><nvpair id="role" name="promotable" value="true"/>'
    '</meta_attributes><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>'
)
CREATE = f"cibadmin --create -o resources -X '{CLONE}'"


class Site:
    """Embedded nodes that expect the vote of a quorum device."""

    def __init__(self, hashell, cluster: EmbeddedCluster) -> None:
        self.hashell, self.cluster = hashell, cluster

    def run(self, command: str) -> str:
        result = self.hashell(*command.split())
        assert result.code == 0, result
        return result.out + result.err

    def add_clone(self, name: str, options: str = "") -> str:
        self.run(f"-F configure primitive {name} ocf:pacemaker:Stateful meta target-role=Stopped")
        return self.run(f"{options} configure clone {name}-clone {name} meta promotable=true")

    def call(self, command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        """Run a bundled tool on node1."""
        environ = {**os.environ, "HASHELL_SETTINGS": self.cluster.node_settings("node1").to_json(), **variables}
        words = [sys.executable, "-m", "hashell.agenttools", *shlex.split(command)]
        return subprocess.run(words, env=environ, capture_output=True, text=True, timeout=120)

    def list_files(self) -> list[str]:
        """Return the nodes whose corosync.conf turns wait_for_all on."""
        paths = {name: self.cluster.node_settings(name).corosync_conf for name in self.cluster.names}
        return [name for name, path in paths.items() if "wait_for_all: 1" in path.read_text()]

    def list_waiting(self) -> list[str]:
        """Return the nodes whose membership daemon has wait_for_all in effect."""

        async def read_flags(name: str) -> int:
            async with connected(VotequorumClient(self.cluster.node_settings(name))) as client:
                return (await client.info(0)).flags

        return [name for name in self.cluster.names if asyncio.run(read_flags(name)) & INFO_WAIT_FOR_ALL]


@pytest.fixture
def site(hashell, monkeypatch, tmp_path, request):
    generate = embedded_plan.corosync_conf

    def add_device(*given):
        return generate(*given).replace("two_node: 1", "").replace("quorum {", f"quorum {{\n{DEVICE}")

    monkeypatch.setattr(embedded_plan, "corosync_conf", add_device)
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    site = Site(hashell, EmbeddedCluster(tmp_path / "embedded", getattr(request, "param", 2)))
    try:
        asyncio.run(site.cluster.start())
        site.run("cluster wait_for_startup 90")
        yield site
    finally:
        hashell("cluster", "destroy", "-y")


@pytest.mark.parametrize("front_end", ["script", "api"])
def test_the_first_replica_sets_the_option(site, front_end):
    with api.connect() as cluster:
        cluster.plan(DATABASE)
        assert site.list_waiting() == [] and site.list_files() == []
        if front_end == "api":
            cluster.apply(DATABASE)
        else:
            site.add_clone("db")
    wait_until(lambda: site.list_waiting() == ["node1", "node2"], timeout=20)
    assert site.list_files() == ["node1", "node2"] and "quorate:        yes" in site.run("corosync status quorum")
    assert "wait_for_all" not in site.add_clone("other")


@pytest.mark.parametrize("is_declined", [False, True])
def test_a_network_request_is_refused_with_remedies_that_work(site, is_declined):
    with api.connect(local=True) as cluster:
        with pytest.raises(HashellError) as refusal:
            cluster.apply(DATABASE)
        assert "db-clone" not in site.run("configure show")
        *setting, declining = re.findall(r"`(?:hashell )?(corosync [^`]+)`", refusal.value.diagnostics[0].remedy())
        for command in [declining] if is_declined else setting:
            site.run(command)
        cluster.apply(DATABASE)
    site.add_clone("other")
    wait_until(lambda: site.list_waiting() == ([] if is_declined else ["node1", "node2"]), timeout=20)


def test_a_failure_commits_nothing_and_a_repetition_finishes(site, monkeypatch):
    def fail_on_node2(owner, name, error):
        original = getattr(owner, name)

        def fail(host, *arguments, **options):
            if getattr(host, "name", "node2") == "node2":
                raise error
            return original(host, *arguments, **options)

        with monkeypatch.context() as broken, api.connect() as cluster:
            broken.setattr(owner, name, fail)
            with pytest.raises(type(error)):
                cluster.apply(DATABASE)
        assert "db-clone" not in site.run("configure show") and site.list_waiting() == []

    fail_on_node2(Host, "run", failed("node2 cannot be reached", reason="host-unreachable"))
    fail_on_node2(Host, "write", KeyboardInterrupt())
    assert site.list_files() == []
    fail_on_node2(wait_for_all, "_reload", KeyboardInterrupt())
    site.add_clone("db")
    wait_until(lambda: site.list_waiting() == ["node1", "node2"], timeout=20)


@pytest.mark.parametrize("site", [4], indirect=True)
def test_a_cluster_with_a_stopped_node_keeps_its_quorum(site):
    site.run("-y -w cluster stop node4")
    site.add_clone("db")
    assert site.list_files() == site.cluster.names
    assert "quorate:        yes" in site.run("corosync status quorum")
    site.run("-w cluster start node4")
    assert site.list_waiting() == site.cluster.names
    wait_until(lambda: "quorate:        yes" in site.run("-N node4 corosync status quorum"), timeout=20)


@pytest.mark.parametrize(
    "command",
    [
        CREATE,
        f"{CREATE} --force",
        "crm_resource -r web-clone --meta -p promotable -v true --force",
        "crm_attribute -t rsc_defaults -n promotable -v true --force",
    ],
    ids=["cibadmin", "forced", "crm_resource", "crm_attribute"],
)
def test_a_tool_sets_the_option(site, command):
    plain = CLONE.replace("db", "web").replace('"meta"', '"m"').replace('"role" name="promotable"', '"n" name="notify"')
    assert site.call(f"cibadmin --create -o resources -X '{plain}'").returncode == 0
    assert site.list_files() == []
    result = site.call(command)
    assert result.returncode == 0 and "wait_for_all" not in result.stdout, result
    assert site.list_files() == ["node1", "node2"] and "promotable=true" in site.run("configure show")
    wait_until(lambda: site.list_waiting() == ["node1", "node2"], timeout=20)


def test_a_shadow_cib_sets_the_option_only_when_its_commit_is_accepted(site, tmp_path, monkeypatch):
    monkeypatch.setenv("CIB_shadow_dir", str(tmp_path))
    monkeypatch.setenv("CIB_shadow", "draft")
    unfenced, commit = "crm_attribute -n stonith-enabled -v false --force", "crm_shadow --force --commit draft"
    for command in ("crm_shadow --batch --create draft", CREATE.replace("Stateful", "pgsql"), unfenced):
        assert site.call(command.replace("pacemaker", "heartbeat")).returncode == 0
    assert site.call(commit).returncode == ExitCode.UNSAFE
    assert site.list_files() == []
    assert site.call(f"{commit} --accept-risk unfenced-data").returncode == 0
    assert site.list_files() == ["node1", "node2"]


def test_an_agent_is_neither_refused_nor_changes_the_hosts(site):
    assert site.call(CREATE, OCF_RESOURCE_INSTANCE="web", CIB_user="root").returncode == 0
    assert site.list_files() == []


@pytest.mark.parametrize("cause", ["acl-user", "acl-user-who-reads-nothing", "other-cluster"])
def test_a_tool_that_may_not_set_the_option_is_refused_with_remedies_that_work(site, tmp_path, cause):
    is_blind = cause == "acl-user-who-reads-nothing"
    site.run("configure role writer write " + ("tag:clone" if is_blind else "xpath:/cib"))
    site.run("configure acl_target admin writer")
    site.run("configure property enable-acl=true")
    command, variables = f"{CREATE} --force --user admin", {}
    if cause == "other-cluster":
        other = tmp_path / "other" / "node1"
        other.mkdir(parents=True)
        settings = EmbeddedCluster(other.parent, 1).node_settings("node1")
        (other / "settings.json").write_text(settings.to_json())
        command, variables = CREATE, {"HASHELL_EMBEDDED_DIR": str(other.parent)}
    refusal = site.call(command, **variables)
    assert refusal.returncode == ExitCode.UNSAFE, refusal
    assert site.call("cibadmin --query --xpath //clone").returncode == ExitCode.NOSUCH and site.list_files() == []
    *setting, declining = re.findall(r"`hashell ([^`]+)`", refusal.stderr)
    for remedy in [declining] if is_blind else setting:
        site.run(remedy)
    result = site.call(command, **variables)
    assert result.returncode == 0, result
    assert site.list_files() == ([] if is_blind else ["node1", "node2"])
