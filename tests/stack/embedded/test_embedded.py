"""Embedded clusters: their files, and nodes that run as real processes with dummy daemons."""

from __future__ import annotations

import asyncio
import contextlib
import glob
import os
import socket
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.embedded import EmbeddedCluster, __main__
from hashell.stack.embedded.plan import Plan, corosync_conf, make_prefix, node_settings, remote_settings
from hashell.stack.supervisor.process_cleanup import marked_processes
from tests.support.patience import DEADLINE

REPO = Path(__file__).resolve().parents[3]
COMMAND = [
    sys.executable,
    "-c",
    textwrap.dedent("""
        import sys
        from hashell.stack import hashelld
        from hashell.stack.supervisor.state_machine import DaemonSpec
        specs = (
            DaemonSpec("membership", "tests.stack.supervisor.dummies.ring"),
            DaemonSpec("pacemakerd", "hashell.stack.supervisor.pacemakerd"),
            DaemonSpec("cib", "tests.stack.supervisor.dummies.idle", on_ring=True),
        )
        hashelld.choose_daemons = lambda **options: specs
        sys.exit(hashelld.main())
    """),
]


@pytest.fixture
async def cluster(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(str(REPO))
    cluster = EmbeddedCluster(tmp_path / "c", 2, command=COMMAND)
    yield cluster
    for name in cluster.names:
        await cluster.kill_node(name)


def test_corosync_conf_follows_the_plan():
    plan = Plan(2, 5415, "habc.")
    text = corosync_conf(plan, Path("/x/ring.log"))
    assert "mcastport: 5415" in text and "two_node: 1" in text and "transport: udpu" in text
    assert text.count("ring0_addr: 127.0.0.1") == 2 and "name: node2\n        nodeid: 2" in text
    assert "two_node" not in corosync_conf(Plan(3, 5415, "habc."), Path("/x"))
    assert text.count("{") == text.count("}")


def test_each_node_has_its_own_directories_and_ipc_names(tmp_path):
    plan = Plan(3, 5405, make_prefix(tmp_path, 1000))
    one, two = (node_settings(plan, tmp_path, name) for name in ("node1", "node2"))
    for path in (one.state_dir, one.run_dir, one.log_dir, one.agent_dir, one.ring_dir, one.corosync_conf):
        assert path.is_relative_to(tmp_path / "node1")
    assert one.ipc_prefix != two.ipc_prefix and one.user == "" and one.embedded
    assert NodeSettings.from_json(one.to_json()) == one
    assert make_prefix(tmp_path, 1000) != make_prefix(tmp_path, 1001)
    longest = f"/dev/shm/qb-4194304-4194304-1000-abcdefgh/qb-{one.ipc_name('votequorum')}-response"
    assert len(longest) < 100


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"nodes": 99, "port": 5405, "prefix": "x", "name": "y"}', "null"])
def test_damaged_cluster_file_gives_an_error(tmp_path, text):
    (tmp_path / "cluster.json").write_text(text)
    with pytest.raises(HashellError, match="no embedded cluster"):
        EmbeddedCluster(tmp_path)


def test_invalid_node_count_and_unknown_node_are_refused(tmp_path):
    for nodes in (0, 17):
        with pytest.raises(HashellError, match="cannot have"):
            EmbeddedCluster(tmp_path, nodes)
    with pytest.raises(HashellError, match="no node nodeX.*node1 node2"):
        EmbeddedCluster(tmp_path, 2).node_settings("nodeX")


def test_default_directory_follows_the_environment(monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "/var/tmp/x")
    monkeypatch.delenv("HASHELL_EMBEDDED_DIR", raising=False)
    assert EmbeddedCluster(nodes=1).base == Path("/var/tmp/x/hashell/embedded")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", "/var/tmp/y")
    assert EmbeddedCluster(nodes=1).base == Path("/var/tmp/y")


def test_port_in_use_is_skipped(tmp_path):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        cluster = EmbeddedCluster(tmp_path, 2)
        first = cluster._free_port()
        other.bind(("127.0.0.12", first))
        assert cluster._free_port() != first


def test_two_clusters_that_start_at_once_choose_two_ports(tmp_path: Path) -> None:
    cluster = EmbeddedCluster(tmp_path / "c", 1)
    with contextlib.ExitStack() as claims:
        assert cluster._free_port(claims) != cluster._free_port(claims)


def test_unwritable_directory_gives_an_error(tmp_path):
    (tmp_path / "file").write_text("")
    with pytest.raises(HashellError, match="cannot be written"):
        EmbeddedCluster(tmp_path / "file" / "c", 1)._write()


async def test_killed_node_restarts_without_affecting_the_other(cluster):
    await cluster.start()
    before = cluster.status()
    assert [s.running for s in before] == [True, True] and all(s.processes >= 4 for s in before)
    again = EmbeddedCluster(cluster.base)
    assert again.plan == cluster.plan
    with pytest.raises(HashellError, match="2 nodes runs"):
        EmbeddedCluster(cluster.base, 3)
    marker = cluster.plan.marker("node2")
    service = subprocess.Popen(["sleep", "1000"], env={**os.environ, "HASHELL_NODE": marker}, start_new_session=True)
    await cluster.kill_node("node2")
    assert service.wait(DEADLINE) == -9
    assert [s.running for s in cluster.status()] == [True, False]
    assert not marked_processes(marker)
    prefix = cluster.node_settings("node2").ipc_prefix
    # Path.glob fails if another cluster removes a directory meanwhile.
    assert not glob.glob(f"/dev/shm/qb-*/qb-control-{prefix}*")
    await cluster.start_node("node2")
    after = cluster.status()
    assert after[1].running and after[1].pid != before[1].pid and after[0].pid == before[0].pid
    await cluster.start_node("node2")
    await cluster.stop()
    assert [(s.running, s.processes) for s in cluster.status()] == [(False, 0)] * 2
    cluster.remove()
    assert not list(cluster.base.iterdir())


async def test_failed_start_reports_the_cause(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(str(REPO))
    command = [*COMMAND[:2], COMMAND[2].replace("dummies.ring", "dummies.refuses")]
    cluster = EmbeddedCluster(tmp_path / "c", 1, command=command)
    with pytest.raises(HashellError, match="node1 did not start: .*/nowhere cannot be read: a test"):
        await cluster.start()
    assert not cluster.node_running("node1")


async def test_fence_commands_list_query_and_kill_nodes(cluster, capsys):
    await cluster.start()

    async def call(*words: str) -> int:
        return await asyncio.to_thread(__main__.main, [*words, "--base", str(cluster.base)])

    assert await call("list") == 0
    assert capsys.readouterr().out == "node1\nnode2\n"
    assert await call("status", "node1") == 0
    assert await call("off", "node1") == 0
    assert await call("status", "node1") == 2
    assert await call("off", "node1") == 0
    assert await call("status", "node2") == 0
    assert await call("kill-node", "node2") == 0
    assert await call("status", "node2") == 2
    assert capsys.readouterr().out.splitlines()[-1] == "node2 is off"
    assert await call("off", "nodeX") == 105
    assert "has no node nodeX" in capsys.readouterr().err


def test_fence_command_without_a_cluster_gives_a_one_line_error(tmp_path, capsys):
    assert __main__.main(["status", "node1", "--base", str(tmp_path)]) == 6
    assert capsys.readouterr().err.count("\n") == 1


async def test_start_interrupted_by_fencing_is_retried(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashell.stack.embedded.cluster._FENCED_SECONDS", 0.0)
    nodes = EmbeddedCluster(tmp_path / "cluster", 1)
    begun = tmp_path / "begun"
    nodes.command = ["sh", "-c", f"echo >>{begun}; test $(wc -l <{begun}) -gt 1 || kill -9 $$"]
    await nodes.start_node("node1")
    assert begun.read_text() == "\n\n"


def test_remote_nodes_have_distinct_addresses_and_markers(tmp_path: Path) -> None:
    plan = Plan(3, 5415, "habc.", remotes=20)
    assert Plan.from_json(plan.to_json()) == plan
    places = {plan.address(name) for name in (*plan.names, *plan.remote_names)}
    marks = {plan.marker(name) for name in (*plan.names, *plan.remote_names)}
    assert len(places) == len(marks) == 23
    assert len({len(plan.marker(name)) for name in plan.remote_names}) == 1
    node, remote = node_settings(plan, tmp_path, "node1"), remote_settings(plan, tmp_path, "remote7")
    assert node.env["PCMK_authkey_location"] == remote.env["PCMK_authkey_location"]
    assert remote.env["PCMK_remote_address"] == plan.address("remote7")


def test_number_of_remote_nodes_can_grow_but_not_shrink(tmp_path: Path) -> None:
    (tmp_path / "cluster.json").write_text(Plan(3, 5415, "habc.", remotes=5).to_json())
    assert len(EmbeddedCluster(tmp_path, remotes=7).remotes.names) == 7
    with pytest.raises(HashellError, match="cannot have 4 remote nodes.*from 5"):
        EmbeddedCluster(tmp_path, remotes=4)
