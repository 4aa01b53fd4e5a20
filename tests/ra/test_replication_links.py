"""Which DRBD connection is dropped after a fencing. drbdadm is a stand-in; the labs run DRBD and PostgreSQL."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from hashell.ra import replication_links
from hashell.ra.agent_types import AgentId
from hashell.ra.replication_links import ERRORS, end_link, has_links
from hashell.ra.server_queries import CommandError

DRBD = AgentId.parse("ocf:linbit:drbd")
CONNECTED = (
    "version: 8.4.11 (api:1/proto:86-101)\n 3: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n"
)
CONNECTION = "conn-name:node2.example.com connection:Connected"
HOST = '<host name="{}"><volume><device minor="3"/></volume><address family="ipv4" port="{}">127.0.0.1</address></host>'


class Drbd:
    """A resource whose peer is node2.example.com. The peer's port drops new connections, like a host that is off."""

    def __init__(self, directory: Path, sockets: ExitStack) -> None:
        self.proc, self._calls = directory / "proc", directory / "calls"
        self.proc.write_text(CONNECTED)
        self._calls.touch()
        self.peer = sockets.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        sockets.enter_context(socket.create_connection(self.peer.getsockname()))  # fills the backlog
        hosts = HOST.format(os.uname().nodename, 1) + HOST.format("node2.example.com", self.peer.getsockname()[1])
        self.program = directory / "drbdadm"
        self.program.write_text(
            f"#!/bin/sh\nshift 2\n[ $1 = dump-xml ] && echo '<resource>{hosts}</resource>' && exit\n"
            f'echo "$*" >>{self._calls}\n'
        )
        self.program.chmod(0o755)

    def use_version_9(self, *connections: str) -> None:
        """Report connections such as "conn-name:HOST connection:STATE", each with a path to the peer's port."""
        self.proc.write_text("version: 9.2.16 (api:2/proto:118-123)\n")
        path = f"local:ipv4:127.0.0.1:1 peer:ipv4:127.0.0.1:{self.peer.getsockname()[1]}"
        events = "".join(
            f"exists connection name:r0 peer-node-id:{number} {text}\nexists path name:r0 {path}\n"
            for number, text in enumerate(connections, 1)
        )
        program = self.program.with_name("drbdsetup")
        program.write_text(f"#!/bin/sh\n[ $1 = events2 ] && echo '{events}' && exit\necho \"$*\" >>{self._calls}\n")
        program.chmod(0o755)

    def fence(self, node: str) -> bool:
        return asyncio.run(end_link(DRBD, {"drbd_resource": "r0"}, node))

    def list_calls(self) -> list[str]:
        return self._calls.read_text().splitlines()


@pytest.fixture
def drbd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Drbd]:
    with ExitStack() as sockets:
        resource = Drbd(tmp_path, sockets)
        monkeypatch.setattr(replication_links, "PROC_DRBD", resource.proc)
        monkeypatch.setenv("PATH", str(tmp_path))
        yield resource


@pytest.mark.parametrize("node", ["node2", "NODE2", "node2.example.com"])
def test_silent_peer_is_dropped_and_awaited_again(drbd: Drbd, node: str) -> None:
    assert drbd.fence(node)
    assert drbd.list_calls() == ["disconnect --force r0", "connect r0"]


@pytest.mark.parametrize("node", ["node3", "node", "node2.example.org", os.uname().nodename])
def test_fencing_of_another_node_changes_nothing(drbd: Drbd, node: str) -> None:
    assert not drbd.fence(node)
    assert not drbd.list_calls()


@pytest.mark.parametrize(
    "state",
    [
        CONNECTED.replace("Connected ro:Secondary/Primary", "StandAlone ro:Secondary/Unknown"),
        CONNECTED.replace(" 3:", " 13:"),
    ],
    ids=["disconnected", "other-resource"],
)
def test_only_a_connected_resource_of_drbd_8_is_touched(drbd: Drbd, state: str) -> None:
    drbd.proc.write_text(state)
    assert not drbd.fence("node2")
    assert not drbd.list_calls()


def test_silent_peer_of_drbd_9_is_dropped_and_awaited_again(drbd: Drbd) -> None:
    drbd.use_version_9(CONNECTION)
    assert drbd.fence("node2")
    assert drbd.list_calls() == ["disconnect --force r0 1", "connect r0 1"]


@pytest.mark.parametrize(
    "connections",
    [
        [],
        [CONNECTION.replace("Connected", "StandAlone")],
        [CONNECTION.replace("node2", "node3")],
        [CONNECTION, CONNECTION.replace("node2", "node3")],
    ],
    ids=["down", "disconnected", "other-node", "third-host"],
)
def test_drbd_9_is_touched_only_if_the_node_is_its_one_connected_peer(drbd: Drbd, connections: list[str]) -> None:
    drbd.use_version_9(*connections)
    assert not drbd.fence("node2")
    assert not drbd.list_calls()


@pytest.mark.parametrize("version", [8, 9])
@pytest.mark.parametrize("accepts", [True, False])
def test_peer_that_answers_stays_connected(drbd: Drbd, accepts: bool, version: int) -> None:
    if version == 9:
        drbd.use_version_9(CONNECTION)
    if accepts:
        drbd.peer.listen(5)
    else:
        drbd.peer.close()
    with pytest.raises(CommandError):
        drbd.fence("node2")
    assert not drbd.list_calls()


def test_failed_disconnection_is_reported_and_still_followed_by_a_connection(drbd: Drbd) -> None:
    drbd.program.write_text(drbd.program.read_text() + "[ $1 = connect ]\n")
    with pytest.raises(CommandError):
        drbd.fence("node2")
    assert drbd.list_calls()[-1] == "connect r0"


@pytest.mark.parametrize("params", [{"system_user": "no such user"}, {"system_user": "root", "bindir": "/nowhere"}])
def test_psql_that_cannot_run_is_reported(params: dict[str, str]) -> None:
    with pytest.raises(ERRORS):
        asyncio.run(end_link(AgentId.parse("pgsqlms"), params, "node2"))


def test_pgsql_has_links_only_if_it_replicates() -> None:
    assert has_links(AgentId.parse("pgsql"), {"rep_mode": "sync"})
    assert not has_links(AgentId.parse("pgsql"), {})
