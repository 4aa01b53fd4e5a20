"""`cluster copy` and the files that are specific to their node."""

from __future__ import annotations

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from hashell.client.host import Host
from hashell.deploy.cluster_init import conf_text
from hashell.deploy.own_files import find_own_content
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster import all_nodes
from hashell.shell.session import Session

NAMED = "wal_keep_size = 1GB\nprimary_conninfo = 'host=192.0.2.104 application_name={} keepalives_idle=1'\n"
SHARED = "work_mem = 8MB\n"


@pytest.fixture
def copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Return a function that copies a file from node1 over those of the other nodes, and lists who received it."""
    path, received = tmp_path / "cluster.conf", []
    hosts = [Host(f"node{number}", NodeSettings(), local=number == 1) for number in (1, 2, 3)]
    run_locally = Host.run

    def run(host: Host, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        return run_locally(hosts[0], command if host.local else command.replace(path.name, host.name), data)

    monkeypatch.setattr(Host, "run", run)
    conf = conf_text([{f"node{number}": f"192.0.2.{number}" for number in (1, 2, 3)}], Options())
    monkeypatch.setattr(Host, "conf", lambda host: conf)
    monkeypatch.setattr(all_nodes, "this_host", lambda: hosts[0])
    monkeypatch.setattr(all_nodes, "chosen_hosts", lambda _, names: [h for h in hosts if h.name in names] or hosts)
    monkeypatch.setattr(all_nodes, "install_file", lambda _, host, file: received.append(host.name))

    def copy(text: str, *nodes: str, force: bool = False, **present: str) -> list[str]:
        path.write_text(text)
        for name, content in present.items():
            (tmp_path / name).write_text(content)
        session = SimpleNamespace(options=SimpleNamespace(force=force), note=print, tell=print, environ=dict)
        try:
            all_nodes.copy(cast(Session, session), [str(path), *nodes])
        except HashellError:
            assert not received
            raise
        return received

    return copy


@pytest.mark.parametrize(
    "text",
    [
        NAMED.format("node1") + SHARED,
        NAMED.format("node2"),  # right for the first target only
        NAMED.format("''Node1''"),
        NAMED.format("app") + NAMED.format("node1"),
        "  PRIMARY_CONNINFO 'postgresql://192.0.2.104?application_name=node1&sslmode=require'",
    ],
)
def test_file_with_the_name_of_another_node_reaches_no_node(copy, text: str) -> None:
    with pytest.raises(HashellError, match="has the name of node"):
        copy(text)


@pytest.mark.parametrize("text", [SHARED, NAMED.format("NODE")])
def test_file_that_would_remove_the_name_of_one_node_reaches_no_node(copy, text: str) -> None:
    with pytest.raises(HashellError, match="remove the name of node3"):
        copy(text, node2=SHARED, node3=NAMED.format("node3"))


@pytest.mark.parametrize(
    "text",
    [
        SHARED,
        NAMED.format("node10"),
        "#primary_conninfo = 'application_name=node1'\n",
        "primary_conninfo = '' # application_name=node1\n",
        "server_name node1;\n",
    ],
)
def test_shared_file_is_copied(copy, text: str) -> None:
    assert copy(text, node2=text) == ["node2", "node3"]


@pytest.mark.parametrize("text", ["server_name node{}.example.com;", "listen 192.0.2.{}:80;", "address: 192.0.2.{}/24"])
def test_file_in_which_each_node_has_its_own_name_or_address_reaches_no_node(copy, text):
    with pytest.raises(HashellError, match="node3"):
        copy(text.format(1), node3=text.format(3))


@pytest.mark.parametrize(
    ("text", "present"), [("servers node1 node2", "servers node2"), ("listen 192.0.2.100", "listen 192.0.2.2")]
)
def test_file_that_names_both_nodes_or_neither_is_copied(copy, text, present):
    assert copy(text, "node2", node2=present) == ["node2"]


def test_identity_of_a_host_is_not_copied():
    file = SimpleNamespace(path=Path("/etc/ssh/ssh_host_rsa_key"))
    assert find_own_content(file, None, [])


def test_file_is_copied_to_the_node_that_it_names(copy) -> None:
    assert copy(NAMED.format("node2"), "node2", node2=NAMED.format("node1")) == ["node2"]


def test_force_copies_a_file_with_a_name(copy) -> None:
    assert copy(NAMED.format("node1"), force=True) == ["node2", "node3"]
