"""`cluster copy` and the files that are specific to their node."""

from __future__ import annotations

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest

from hashell.client.host import Host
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


def test_file_is_copied_to_the_node_that_it_names(copy) -> None:
    assert copy(NAMED.format("node2"), "node2", node2=NAMED.format("node1")) == ["node2"]


def test_force_copies_a_file_with_a_name(copy) -> None:
    assert copy(NAMED.format("node1"), force=True) == ["node2", "node3"]
