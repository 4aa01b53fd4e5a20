"""libqb IPC, server and client end against each other over real sockets."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import socket
import struct
import uuid

import pytest

from hashell.model.diagnostics import HashellError
from hashell.stack.wire.ipc import client as ipcclient
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.server import Connection, IpcServer
from tests.stack.wire.ipc.echo import EchoServer, answer, message
from tests.support.patience import DEADLINE, until


@pytest.fixture(params=[qbframe.SOCKET, qbframe.SHM], ids=["socket", "shm"])
async def echo(request):
    server = EchoServer(kind=request.param)
    await server.server.start()
    yield server
    await server.server.close()


async def test_each_request_gets_its_response(echo):
    client = echo.client()
    await client.connect()
    assert client.server.pid == os.getpid()
    for number in range(50):
        data = await client.request(message(number % 7, b"x" * number), DEADLINE)
        assert data == answer(number % 7, b"x" * number)
    await client.close()
    await until(lambda: len(echo.closed) == 1)


async def test_events_wait_for_a_slow_client_and_keep_their_order(echo):
    got: list[bytes] = []
    client = echo.client(on_event=got.append, max_message=131072)
    await client.connect()
    client.send(message(7, struct.pack("=I", 400) + b"y" * 20000))
    await until(lambda: len(got) == 400)
    assert [qbframe.message_id(m) for m in got] == list(range(1000, 1400))
    await client.close()


async def test_many_requests_without_waiting_all_arrive_in_order(echo):
    client = echo.client()
    await client.connect()
    for number in range(300):
        client.send(message(2, struct.pack("=I", number)))
    await until(lambda: len(echo.seen) == 300)
    assert [struct.unpack_from("=I", m, 16)[0] for m in echo.seen] == list(range(300))
    await client.close()


async def test_name_in_use_gives_an_error_with_a_remedy(echo):
    second = IpcServer(
        echo.name,
        on_connect=lambda c: None,
        on_message=lambda c, m: None,
        on_close=lambda c: None,
        authorise=lambda who: 0,
    )
    with pytest.raises(HashellError, match="already served.*stop it first"):
        await second.start()


async def test_refused_client_gets_the_reason():
    server = EchoServer(refuse=errno.EACCES)
    await server.server.start()
    client = IpcClient(server.name)
    with pytest.raises(IpcError) as caught:
        await client.connect()
    assert caught.value.errno == errno.EACCES
    await server.server.close()


async def test_connect_without_a_server_is_refused():
    with pytest.raises(IpcError) as caught:
        await IpcClient("t-nobody-serves-this").connect()
    assert caught.value.errno == errno.ECONNREFUSED


async def test_connect_waits_for_the_server():
    server = EchoServer()
    client = IpcClient(server.name)
    task = asyncio.create_task(client.connect(DEADLINE))
    await asyncio.sleep(0.05)
    await server.server.start()
    await task
    assert (await client.request(message(1), DEADLINE)) == answer(1)
    await client.close()
    await server.server.close()


async def test_requests_sent_before_a_disconnect_arrive(echo):
    client = echo.client()
    await client.connect()
    for number in range(100, 700):
        client.send(message(number))
    await client.close()
    await until(lambda: echo.closed)
    assert [qbframe.message_id(data) for data in echo.seen] == list(range(100, 700))


async def test_close_waits_for_a_slow_server_that_keeps_reading(echo, monkeypatch):
    loop = asyncio.get_running_loop()
    clock = loop.time
    monkeypatch.setattr(loop, "time", lambda: clock() + 0.004 * len(echo.seen))  # each request takes 4 ms
    client = echo.client()
    await client.connect()
    requests = [message(number, bytes(4000)) for number in range(100, 700)]
    for request in requests:
        client.send(request)
    await client.close()
    await until(lambda: echo.closed)
    assert len(echo.seen) == len(requests)


async def test_close_logs_the_requests_that_a_hung_server_never_gets(echo, monkeypatch, caplog):
    monkeypatch.setattr(ipcclient, "_CLOSE_IDLE_POLLS", 2)
    monkeypatch.setattr(Connection, "_readable", lambda *_: None)
    client = echo.client()
    await client.connect()
    while client.backlog < 3:
        client.send(message(1, bytes(4000)))
    await client.close()
    assert not client.connected
    assert [record.args for record in caplog.records if record.name == ipcclient.__name__] == [(echo.name, 3)]


async def test_server_that_closes_is_noticed_and_waiting_requests_fail(echo):
    lost: list[bool] = []
    client = echo.client(on_lost=lambda: lost.append(True))
    await client.connect()
    waiting = asyncio.create_task(client.request(message(7, struct.pack("=I", 0)), DEADLINE))
    await until(lambda: echo.seen)
    await echo.server.close()
    with pytest.raises(IpcError):
        await waiting
    assert lost == [True]
    with pytest.raises(IpcError):
        client.send(message(1))


async def test_late_answer_is_not_taken_for_the_next(echo):
    client = echo.client()
    await client.connect()
    held: list[tuple[Connection, bytes]] = []
    original, echo.server._on_message = echo.server._on_message, lambda c, m: held.append((c, m))
    with pytest.raises(TimeoutError):
        await client.request(message(3), 0.02)
    await until(lambda: held)
    echo.server._on_message = original
    pending = asyncio.create_task(client.request(message(4), DEADLINE))
    await asyncio.sleep(0)
    held[0][0].respond(answer(3))
    assert qbframe.message_id(await pending) == 4
    await client.close()


@pytest.mark.parametrize("garbage", [b"", b"x", b"x" * 24, b"\xfe" * 12328])
async def test_garbage_on_the_setup_socket_does_not_affect_other_clients(echo, garbage):
    client = echo.client()
    await client.connect()
    raw = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    raw.connect(qbframe.abstract_address(echo.name))
    raw.sendall(garbage)
    if len(garbage) < 24:
        raw.close()
    assert await client.request(message(1), DEADLINE) == answer(1)
    if len(garbage) >= 24:
        raw.setblocking(False)
        with contextlib.suppress(ConnectionResetError):
            assert await asyncio.get_running_loop().sock_recv(raw, 10) == b""
        raw.close()
    await client.close()


@pytest.mark.parametrize("echo", [qbframe.SOCKET], indirect=True)
async def test_garbage_datagrams_are_dropped(echo):
    client = echo.client()
    await client.connect()
    good = client._transport.messages
    for junk in (b"", b"abc", b"\xff" * 40, struct.pack("=i4xi4x", 1, 9999)):
        good.send(junk)
    assert await client.request(message(1, b"ok"), DEADLINE) == answer(1, b"ok")
    assert len(echo.seen) == 1
    await client.close()


@pytest.mark.parametrize("echo", [qbframe.SOCKET], indirect=True)
async def test_other_process_cannot_send_to_an_established_connection(echo):
    client = echo.client()
    await client.connect()
    client.send(message(7, struct.pack("=I", 0)))
    await until(lambda: echo.seen)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other, pytest.raises(PermissionError):
        other.sendto(message(1), client._transport.messages.getpeername())
    assert await client.request(message(1), DEADLINE) == answer(1)
    await client.close()


async def test_handler_exception_disconnects_only_that_client(echo):
    lost: list[bool] = []
    victim, other = echo.client(on_lost=lambda: lost.append(True)), echo.client()
    await victim.connect()
    await other.connect()
    victim.send(message(8))
    await until(lambda: lost)
    assert await other.request(message(1), DEADLINE) == answer(1)
    await other.close()


async def test_files_of_a_connection_are_removed(echo):
    client = echo.client()
    await client.connect()
    folder = echo.server.connections[0]._folder
    assert os.path.isdir(folder)
    await client.close()
    await until(lambda: echo.closed)
    assert not os.path.exists(folder)


async def test_flow_control_holds_requests(echo):
    client = echo.client()
    await client.connect()
    echo.server.connections[0].set_flow_control(1)
    client.send(message(1))
    await asyncio.sleep(0.05)
    assert not echo.seen and client.backlog == 1
    echo.server.connections[0].set_flow_control(2)
    await until(lambda: echo.seen)
    await client.close()


async def test_disconnect_message_ends_the_connection(echo):
    lost: list[bool] = []
    client = echo.client(on_lost=lambda: lost.append(True))
    await client.connect()
    client.send(message(qbframe.DISCONNECT))
    await until(lambda: lost)


async def test_message_longer_than_the_buffer_is_refused_before_sending(echo):
    client = echo.client()
    await client.connect()
    with pytest.raises(IpcError) as caught:
        client.send(message(1, b"x" * 200000))
    assert caught.value.errno == errno.EMSGSIZE
    assert await client.request(message(1), DEADLINE) == answer(1)
    await client.close()


def test_long_names_are_refused():
    with pytest.raises(ValueError):
        qbframe.abstract_address("x" * 108)
    assert len(qbframe.abstract_address("cmap")) == 108


async def test_connect_to_a_frozen_server_times_out() -> None:
    """The kernel accepts connections for a stopped process, so only a timeout detects it."""
    name = f"t-{uuid.uuid4().hex[:8]}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as listener:
        listener.bind(qbframe.abstract_address(name))
        listener.listen(4)
        client = IpcClient(name)
        with pytest.raises(TimeoutError):
            await client.connect(patience=0.05)
        assert not client.connected
        accepted, _address = listener.accept()
        with accepted:
            assert len(accepted.recv(4096)) == qbframe.CONNECT_REQUEST.size
            assert accepted.recv(4096) == b"", "what was given up is hung up"


async def test_full_shared_memory_disconnects_only_that_client(monkeypatch: pytest.MonkeyPatch) -> None:
    echo = EchoServer()
    await echo.server.start()
    client, other = echo.client(), echo.client()
    await client.connect()
    await other.connect()
    held = echo.server.connections[0]

    def full(_value: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(held._end, "set_flow_control", full)
    held.set_flow_control(1)
    assert echo.closed == [held]
    assert await other.request(message(3, b"x"), DEADLINE) == answer(3, b"x")
    await client.close()
    await other.close()
    await echo.server.close()


async def test_event_from_an_untrusted_user_is_ignored(caplog) -> None:
    echo, events = EchoServer(), []
    await echo.server.start()
    client = echo.client(on_event=events.append)
    await client.connect()
    client._servers = frozenset((54321,))
    client.send(message(7, struct.pack("=I", 1)))
    await until(lambda: "it is from user id" in caplog.text)
    assert not events
    await client.close()
    await echo.server.close()


async def test_squatted_socket_names_do_not_keep_a_client_out(monkeypatch) -> None:
    echo, snatched = EchoServer(), []

    class Snatcher(ipcclient._SocketTransport):
        def __init__(self, handshake: qbframe.Handshake) -> None:
            if len(snatched) < 20:
                snatched.append(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
                snatched[-1].bind(qbframe.abstract_address(f"{handshake.response}-event"))
            super().__init__(handshake)

    monkeypatch.setattr(ipcclient, "_SocketTransport", Snatcher)
    await echo.server.start()
    client = echo.client()
    await client.connect()
    assert await client.request(message(1), DEADLINE) == answer(1) and len(snatched) == 20
    await client.close()
    await echo.server.close()
    for one in snatched:
        one.close()
