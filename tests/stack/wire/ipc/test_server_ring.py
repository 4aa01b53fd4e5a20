"""Shared-memory connections: ring wraparound, corruption by a client, and the backing files."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import random
import stat
import struct
import tempfile
import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.wire.ipc import client_ring
from hashell.stack.wire.ipc import connection_files as ipcplaces
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc import server as ipcserver
from hashell.stack.wire.ipc import server_ring as ringserver
from hashell.stack.wire.ipc.client import IpcClient
from hashell.stack.wire.ipc.client_ring import Ring, RingError
from hashell.stack.wire.ipc.server_ring import ServerRing
from tests.stack.wire.ipc.echo import EchoServer, answer, message
from tests.support.patience import DEADLINE, until

pytestmark = pytest.mark.skipif(not ringserver.usable(), reason="no shared memory rings here")


@pytest.fixture
def pair(tmp_path):
    server = ServerRing(str(tmp_path / "qb-request-x"), 4096, lambda fd: None)
    client = Ring(server.base, with_user_data=True)
    yield server, client
    client.close()
    server.close()


@pytest.fixture
async def echo():
    server = EchoServer(kind=qbframe.SHM)
    await server.server.start()
    yield server
    await server.server.close()


def folder_of(echo: EchoServer) -> Path:
    return Path(echo.server.connections[0]._folder)


@pytest.mark.parametrize("seed", range(4))
def test_messages_of_all_sizes_wrap_around_in_both_directions(pair, seed):
    server, client = pair
    chance = random.Random(seed)
    for write, read in ((server.write, client.read), (client.write, lambda: server.read(8192))):
        waiting: list[bytes] = []
        for _ in range(1500):
            data = chance.randbytes(chance.choice((1, 3, 16, 700, 4000)))
            if chance.random() < 0.55:
                if write(data):
                    waiting.append(data)
                else:
                    assert waiting, "an empty ring has room"
            else:
                assert read() == (waiting.pop(0) if waiting else None)
        for data in waiting:
            assert read() == data
        # Each direction goes on from where the other has left the ring.
        server._position = struct.unpack_from("=I", client._header, 0)[0]
        client._header[4:8] = client._header[0:4]


def test_ring_is_connected_when_both_ends_have_it_open(pair):
    server, client = pair
    assert server.connected and client.connected
    client.close()
    assert not server.connected


def test_header_is_laid_out_as_libqb_does(pair):
    server, _client = pair
    raw = Path(server.header_path).read_bytes()
    assert len(raw) == 8252
    write, read, words = struct.unpack_from("=III", raw)
    assert (write, read, words * 4) == (0, 0, os.path.getsize(server.data_path))
    assert words * 4 == 8192
    assert raw[12:4108].rstrip(b"\0").decode() == server.header_path
    assert raw[4108:8204].rstrip(b"\0").decode() == server.data_path
    assert struct.unpack_from("=III", raw, 8208) == (0, 0, 128)
    assert stat.S_IMODE(os.stat(server.header_path).st_mode) == 0o600


@pytest.mark.parametrize("which", ["header_path", "data_path"])
@pytest.mark.parametrize("size", [0, 100])
def test_truncated_ring_file_raises_an_error_instead_of_a_signal(pair, which, size):
    server, client = pair
    client.write(b"x" * 100)
    assert server.read(4096) == b"x" * 100
    client.write(b"x" * 100)
    os.truncate(getattr(server, which), size)
    with pytest.raises(OSError):
        for _ in range(100):
            server.read(4096)
            server.write(b"y" * 500)
    # The client maps its files, so it cannot even close them as they are.
    os.truncate(server.header_path, 8252)


def test_chunk_with_an_oversized_length_is_refused(pair):
    server, client = pair
    client.write(b"x")
    client._data[0:4] = struct.pack("=I", 2**32 - 1)
    with pytest.raises(RingError):
        server.read(4096)


async def test_garbage_in_the_rings_disconnects_only_that_client(echo):
    other = echo.client()
    await other.connect()
    chance = random.Random(1)
    for turn in range(60):
        victim = echo.client()
        await victim.connect()
        victim.send(message(1, b"first"))
        connection = echo.server.connections[-1]
        for file in sorted(Path(connection._folder).iterdir()):
            kind = chance.randrange(4)
            with open(file, "r+b") as ring:
                if kind == 0:
                    ring.truncate(chance.choice((0, 1, 4096, 8220)))
                elif kind == 1:
                    ring.write(chance.randbytes(12))
                elif kind == 2 and file.name.endswith("header"):
                    ring.seek(client_ring.SEMAPHORE)
                    ring.write(chance.randbytes(32))
                else:
                    ring.seek(chance.randrange(file.stat().st_size + 1))
                    ring.write(chance.randbytes(200))
        victim._setup.send(b"x" * chance.randrange(1, 100))
        connection.event(answer(3))
        connection.respond(answer(4))
        # A client of ours dies of its own shortened files when it looks into them.
        asyncio.get_running_loop().remove_reader(victim._setup)
        assert await other.request(message(turn % 7), DEADLINE) == answer(turn % 7)
        victim._setup.close()
        await until(lambda connection=connection: connection.closed)
        assert not os.path.exists(connection._folder)
    await other.close()


async def test_spurious_wakeup_bytes_are_ignored(echo):
    client = echo.client()
    await client.connect()
    client._setup.send(b"x" * 1000)
    assert await client.request(message(1), DEADLINE) == answer(1)
    await client.close()


async def test_server_without_room_for_rings_serves_by_sockets(echo, monkeypatch):
    def full(*_args: object) -> None:
        raise OSError(errno.ENOSPC, "no space left")

    monkeypatch.setattr(os, "posix_fallocate", full)
    client = echo.client()
    await client.connect()
    assert await client.request(message(2, b"body"), DEADLINE) == answer(2, b"body")
    assert [f.name for f in folder_of(echo).iterdir()] == [f"qb-control-{echo.name}"]
    await client.close()


async def test_client_chooses_between_sockets_and_shared_memory(echo):
    for wish, kind in ((qbframe.SOCKET, 1), (None, 6)):
        client = IpcClient(echo.name, wish=wish)
        await client.connect()
        assert len(list(folder_of(echo).iterdir())) == kind
        await client.close()
        await until(lambda: not echo.server.connections)


def test_offered_transport_follows_pcmk_ipc_type(monkeypatch):
    monkeypatch.delenv("PCMK_ipc_type", raising=False)
    assert ipcplaces.offered_kind(NodeSettings()) == qbframe.SHM
    assert ipcplaces.offered_kind(NodeSettings(env={"PCMK_ipc_type": "socket"})) == qbframe.SOCKET
    monkeypatch.setenv("PCMK_ipc_type", "socket")
    assert ipcplaces.offered_kind(NodeSettings()) == qbframe.SOCKET


_ROOT, _DAEMON, _CLIENT, _OTHER, _GROUP = 0, 61001, 61002, 61003, 61000


def _as_user(uid: int, work: Callable[[], None], gid: int = _GROUP) -> bool:
    """Return whether `work` succeeds as a user, by default in the shared group."""
    pid = os.fork()
    if pid == 0:
        code = 1
        with contextlib.suppress(OSError):
            if uid:
                os.setgroups([gid])
                os.setgid(gid)
                os.setuid(uid)
            work()
            code = 0
        os._exit(code)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root to be another user")
@pytest.mark.parametrize("server", [_ROOT, _DAEMON])
@pytest.mark.parametrize("client", [_ROOT, _DAEMON, _CLIENT])
def test_only_the_server_and_its_client_can_write_a_connections_files(server: int, client: int) -> None:
    """Another group member with access could impersonate the client, or block the daemons' own connections."""
    path = f"/dev/shm/t-{uuid.uuid4().hex}"

    def make() -> None:
        fd = os.open(path, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o600)
        ipcplaces.grant_file_access(fd, qbframe.Credentials(1, client, _GROUP), _GROUP)

    def use() -> None:
        os.close(os.open(path, os.O_RDWR))

    try:
        assert _as_user(server, make)
        assert _as_user(client, use), "the client"
        assert not _as_user(_OTHER, use), "another member of the group"
        assert not _as_user(_OTHER, use, _OTHER), "a stranger"
    finally:
        os.unlink(path)


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root to be another user")
def test_group_access_is_used_without_posix_acls(monkeypatch) -> None:
    def without(*_args: object) -> None:
        raise OSError(errno.ENOTSUP, "")

    path = f"/dev/shm/t-{uuid.uuid4().hex}"

    def make() -> None:
        monkeypatch.setattr(os, "setxattr", without)
        fd = os.open(path, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o600)
        ipcplaces.grant_file_access(fd, qbframe.Credentials(1, _CLIENT, _GROUP), _GROUP)

    try:
        assert _as_user(_DAEMON, make)
        assert _as_user(_CLIENT, lambda: os.close(os.open(path, os.O_RDWR)))
    finally:
        os.unlink(path)


@pytest.mark.parametrize("prefix", ["t-gone-", ""])
def test_directories_of_dead_servers_are_removed(prefix, tmp_path):
    pid = os.fork()
    if pid == 0:
        os._exit(0)
    os.waitpid(pid, 0)
    dead = Path(f"/dev/shm/qb-{pid}-1-5-tEsTsT")
    alive = Path(f"/dev/shm/qb-{os.getpid()}-1-5-tEsTsT")
    for folder in (dead, alive):
        folder.mkdir()
        (folder / f"qb-request-{prefix}cmap-header").touch()
    try:
        ipcplaces.remove_stale_dirs(NodeSettings(ipc_prefix=prefix, run_dir=tmp_path))
        assert not dead.exists()
        assert alive.exists() == (prefix == "")
    finally:
        for folder in (dead, alive):
            if folder.exists():
                (folder / f"qb-request-{prefix}cmap-header").unlink()
                folder.rmdir()


def test_stale_directory_cleanup_does_not_follow_links(tmp_path: Path) -> None:
    prefix = f"gone{uuid.uuid4().hex[:6]}-"
    precious = tmp_path / "precious"
    precious.mkdir()
    (precious / f"qb-request-{prefix}cmap-data").touch()
    link = Path("/dev/shm") / f"qb-1-2-3-{uuid.uuid4().hex[:6]}"
    link.symlink_to(precious)
    try:
        ipcplaces.remove_stale_dirs(NodeSettings(ipc_prefix=prefix, run_dir=tmp_path))
        assert len(list(precious.iterdir())) == 1
    finally:
        link.unlink()


async def test_full_shared_directory_does_not_keep_clients_out(monkeypatch) -> None:
    def full(parent: str, *numbers: int) -> str:
        if parent == ipcplaces.shared_ipc_dir():
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return ipcplaces.make_connection_dir(parent, *numbers)

    monkeypatch.setattr(ipcserver, "make_connection_dir", full)
    with tempfile.TemporaryDirectory(dir="/tmp", prefix="o") as place:  # short: names of sockets begin with it
        echo = EchoServer(kind=qbframe.SHM, own_place=place)
        await echo.server.start()
        client = IpcClient(echo.name)
        await client.connect()
        assert await client.request(message(1), DEADLINE) == answer(1) and os.listdir(place)
        await client.close()
        await until(lambda: not os.listdir(place))
        await echo.server.close()
