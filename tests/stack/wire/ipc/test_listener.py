"""Numerous, idle or unauthorized clients cannot exhaust a daemon's file descriptors."""

from __future__ import annotations

import asyncio
import errno
import os
import resource
import socket
import uuid
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc import listener, quotas
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.quotas import UNPRIVILEGED_LIMITS, UserQuotas
from hashell.stack.wire.ipc.server import IpcServer
from tests.stack.wire.ipc.echo import answer, message
from tests.stack.wire.strangers import knock
from tests.support.patience import DEADLINE, until


class House:
    """A server that treats the current user as unprivileged."""

    def __init__(self, refuse: int = 0, allowance: quotas.QuotaLimits = UNPRIVILEGED_LIMITS) -> None:
        self.name = f"t-{uuid.uuid4().hex[:8]}"
        self.refuse = refuse
        self.guests = UserQuotas((), allowance)
        self.server = IpcServer(
            self.name,
            on_connect=lambda c: None,
            on_message=lambda c, data: c.respond(answer(qbframe.message_id(data))),
            on_close=lambda c: None,
            authorise=lambda who: self.refuse,
            guests=self.guests,
        )

    async def works(self) -> None:
        client = IpcClient(self.name)
        await client.connect()
        assert await client.request(message(1), DEADLINE) == answer(1)
        await client.close()

    @property
    def sockets(self) -> int:
        """Return the number of connections that this process has open at the server's end."""
        found = 0
        address = qbframe.abstract_address(self.name)
        for number in os.listdir("/proc/self/fd"):
            try:
                copy = os.dup(int(number))
            except OSError:  # that of the list itself
                continue
            try:
                with socket.socket(fileno=copy) as sock:
                    found += sock.family == socket.AF_UNIX and sock.getsockname() == address
            except OSError:  # no socket
                os.close(copy)
        return found - 1


@pytest.fixture
async def house() -> AsyncIterator[House]:
    house = House()
    await house.server.start()
    yield house
    await house.server.close()


@pytest.fixture
def files():
    """Provide the limit on open files, half of which is for clients, and restore it afterwards."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    yield before[0]
    resource.setrlimit(resource.RLIMIT_NOFILE, before)


@pytest.mark.parametrize("refuse", [0, errno.EACCES], ids=["guests", "strangers"])
async def test_idle_handshakes_are_limited_in_number(house: House, refuse: int) -> None:
    house.refuse = refuse
    held: list[socket.socket] = []
    for _ in range(20):
        knock(house.name, 15, held)
        await asyncio.sleep(0)
    most = listener._REFUSED if refuse else UNPRIVILEGED_LIMITS.greetings
    await until(lambda: house.sockets == most)
    house.refuse = 0
    house.server._listener._turned_away.clear()
    await house.works()
    for sock in held:
        sock.close()
    await until(lambda: house.sockets == 0)


async def test_burst_of_clients_that_send_at_once_is_served(house: House) -> None:
    held: list[socket.socket] = []
    for _ in range(80):
        knock(house.name, 1, held)
        held[-1].sendall(qbframe.encode_connect_request(0))
    await until(lambda: len(house.server.connections) == 80)
    for sock in held:
        sock.close()


async def test_refused_client_receives_the_reason(house: House) -> None:
    house.refuse = errno.EACCES
    for _ in range(3):
        with pytest.raises(IpcError) as caught:
            await IpcClient(house.name).connect()
        assert caught.value.errno == errno.EACCES


async def test_connections_per_user_are_limited() -> None:
    house = House(allowance=replace(UNPRIVILEGED_LIMITS, connections=5))
    await house.server.start()
    clients = [IpcClient(house.name) for _ in range(6)]
    for client in clients[:5]:
        await client.connect()
    with pytest.raises(IpcError) as caught:
        await clients[5].connect()
    assert caught.value.errno == errno.EMFILE
    await clients[0].close()
    await until(lambda: len(house.server.connections) == 4)
    await clients[5].connect()
    for client in clients:
        await client.close()
    await house.server.close()


async def test_file_descriptors_are_reserved_for_the_daemon(house: House, files: int) -> None:
    opened = max(int(number) for number in os.listdir("/proc/self/fd"))
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * opened + 60, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    clients = []
    with pytest.raises(IpcError) as caught:
        for _ in range(opened + 60):
            clients.append(IpcClient(house.name))
            await clients[-1].connect()
    assert caught.value.errno == errno.EMFILE
    spare = [os.open("/dev/null", os.O_RDONLY) for _ in range(opened // 2)]
    for number in spare:
        os.close(number)
    for client in clients:
        await client.close()


async def test_huge_buffer_requests_stay_within_the_users_quota() -> None:
    house = House(allowance=replace(UNPRIVILEGED_LIMITS, buffers=2 * 1024 * 1024))
    await house.server.start()
    clients = [IpcClient(house.name, max_message=2**32 - 1, wish=None) for _ in range(4)]
    for client in clients:
        await client.connect()
        assert await client.request(message(1), DEADLINE) == answer(1)
    folders = [Path(connection._folder) for connection in house.server.connections]
    size = sum(file.stat().st_size for folder in folders for file in folder.iterdir())
    assert size < 4 * 1024 * 1024
    for client in clients:
        await client.close()
    await house.server.close()


@pytest.mark.parametrize("wish", [qbframe.SOCKET, None], ids=["socket", "rings"])
async def test_requests_of_a_busy_user_wait_and_all_are_answered(house: House, wish: int | None) -> None:
    client = IpcClient(house.name, wish=wish)
    await client.connect()
    account = house.guests.account(os.geteuid())
    account.begin()
    waiting = asyncio.create_task(client.request(message(0), DEADLINE))
    plain, looks = account.pause, []
    account.pause = lambda now: looks.append(plain(now)) or looks[-1]  # type: ignore[method-assign,func-returns-value]
    await until(lambda: len(looks) > 5)
    assert all(looks) and not waiting.done()
    account.end()
    assert await waiting == answer(0)
    for number in range(30):
        assert await client.request(message(number), DEADLINE) == answer(number)
    await client.close()


@pytest.mark.parametrize("wish", [qbframe.SOCKET, None], ids=["socket", "rings"])
async def test_throttled_requests_are_processed_after_the_client_disconnects(house: House, wish: int | None) -> None:
    asked: list[int] = []
    house.server._on_message = lambda _connection, data: asked.append(qbframe.message_id(data))
    client = IpcClient(house.name, wish=wish)
    await client.connect()
    account = house.guests.account(os.geteuid())
    account.begin()
    for number in range(5):
        client.send(message(number))
    await client.close()
    assert not asked
    account.end()
    await until(lambda: not house.server.connections)
    assert asked == list(range(5)) and not account.connections
