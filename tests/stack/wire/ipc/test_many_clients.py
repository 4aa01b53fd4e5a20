"""Numerous or non-reading clients do not block others, and their cost is bounded."""

from __future__ import annotations

import asyncio
import logging
import resource
import subprocess
import sys
import threading
import uuid
from collections.abc import AsyncIterator, Iterator
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.text.xml_format import compact
from hashell.settings import NodeSettings
from hashell.stack.process_setup import allow_many_files
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc import send_queue
from hashell.stack.wire.ipc.client import IpcClient
from hashell.stack.wire.ipc.quotas import UNPRIVILEGED_LIMITS, UserQuotas
from hashell.stack.wire.pacemaker import frame as pcmkframe
from hashell.stack.wire.pacemaker import ipc_server as pacemaker
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from tests.stack.embedded.hostile import Mute
from tests.support.patience import DEADLINE


class News:
    """A server that forwards each request to the clients that sent `<follow/>`, as the CIB manager does."""

    def __init__(self) -> None:
        self.settings = NodeSettings(ipc_prefix=f"m{uuid.uuid4().hex[:6]}-", user="", embedded=True)
        self.followers: list[Client] = []
        self.server = PacemakerServer(self.settings, "cib_rw", on_request=self.request, on_close=self.closed)

    def request(self, client: Client, request: Request) -> None:
        if request.element.tag == "follow":
            self.followers.append(client)
        for follower in self.followers if request.element.tag == "say" else ():
            follower.event(request.element)
        client.respond(request, etree.Element("done"))

    def closed(self, client: Client) -> None:
        if client in self.followers:
            self.followers.remove(client)


@pytest.fixture
async def news() -> AsyncIterator[News]:
    news = News()
    await news.server.start()
    yield news
    await news.server.close()


@pytest.mark.parametrize("text", ["few", "x" * 60000], ids=["messages", "bytes"])
async def test_non_reading_client_is_disconnected_without_blocking_others(news, text, monkeypatch, caplog) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(send_queue, "_STALLED_SECONDS", 0.0 if text == "few" else 1000.0)
    monkeypatch.setattr(send_queue, "_BYTES_LIMIT", 4 * 1024 * 1024)
    heard: list[etree._Element] = []
    good = PacemakerClient(news.settings, "cib_rw", on_event=heard.append)
    await good.connect()
    await good.request("<follow/>")
    mute = await asyncio.to_thread(Mute, news.settings, "cib_rw")
    assert mute.ask("<follow/>")
    async with asyncio.timeout(DEADLINE):
        while len(news.followers) < 2:
            await asyncio.sleep(0.005)
        said = 0
        while len(news.followers) == 2:
            await good.request(etree.Element("say", text=text))
            said += 1
        while len(heard) < said:
            await asyncio.sleep(0.005)
    assert said >= 60, "no client is given up for a moment's pause"
    assert len([r for r in caplog.records if "is not reading" in r.getMessage()]) == 1
    mute.close()
    await good.close()


async def test_non_reading_clients_of_one_user_share_one_limit(news, monkeypatch) -> None:
    """The user is unprivileged. Their one client that does read loses nothing."""
    monkeypatch.setattr(
        pacemaker,
        "create_user_quotas",
        lambda _settings: UserQuotas((), replace(UNPRIVILEGED_LIMITS, waiting=4_000_000)),
    )
    crowd = News()
    await crowd.server.start()
    heard: list[etree._Element] = []
    good = PacemakerClient(crowd.settings, "cib_rw", on_event=heard.append)
    await good.connect()
    await good.request("<follow/>")
    mutes = [await asyncio.to_thread(Mute, crowd.settings, "cib_rw") for _ in range(20)]
    for mute in mutes:
        assert mute.ask("<follow/>")
    said = 0
    async with asyncio.timeout(DEADLINE):
        while len(crowd.followers) < 21:
            await asyncio.sleep(0.005)
        while len(crowd.followers) > 15:
            await good.request(etree.Element("say", text="x" * 60000))
            said += 1
            queues = [end for one in crowd.server._ipc.connections for end in (one._end.responses, one._end.events)]
            assert sum(queue._bytes for queue in queues) <= 4_000_000
        while len(heard) < said:
            await asyncio.sleep(0.005)
    for mute in mutes:
        mute.close()
    await good.close()
    await crowd.server.close()


async def test_long_reply_is_encoded_while_others_are_served(news, monkeypatch) -> None:
    begun, go_on = threading.Event(), threading.Event()

    def slow(*arguments: object) -> bytes:
        begun.set()
        assert go_on.wait(DEADLINE), "nobody else was served"
        return compress(*arguments)  # type: ignore[arg-type]

    compress = pcmkframe.bz2.compress
    heard: list[etree._Element] = []
    clients = [PacemakerClient(news.settings, "cib_rw", on_event=heard.append) for _ in range(2)]
    for client in clients:
        await client.connect()
    await clients[0].request("<follow/>")
    element = etree.Element("say", text="x" * 300_000)
    asked = pcmkframe.encode(1, 0, compact(element).encode())
    monkeypatch.setattr(pcmkframe.bz2, "compress", slow)
    clients[1]._ipc.send(asked)
    async with asyncio.timeout(DEADLINE):
        while not begun.is_set():
            await asyncio.sleep(0.005)
        assert (await clients[1].request("<anything/>")).tag == "done"
        clients[1].send("<say text='after'/>")
        await clients[1].request("<anything/>")
        assert not heard
        go_on.set()
        while len(heard) < 2:
            await asyncio.sleep(0.005)
    assert [len(element.get("text") or "") for element in heard] == [300_000, 5]
    for client in clients:
        await client.close()


_MANY = f"""
import asyncio, resource, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (200, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
from hashell.stack.process_setup import allow_many_files
from hashell.stack.wire.ipc.server import IpcServer
allow_many_files()

async def serve():
    nothing = lambda *_args: None
    server = IpcServer(sys.argv[1], on_connect=nothing, on_message=lambda c, data: c.respond(data),
                       on_close=nothing, authorise=lambda who: 0, kind={qbframe.SOCKET})
    await server.start()
    print("serving", flush=True)
    await asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)

asyncio.run(serve())
"""


@pytest.fixture
def many_files() -> Iterator[None]:
    """Raise the limit on open files, because this process's clients need as many as the server."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    allow_many_files()
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, before)


@pytest.mark.usefixtures("many_files")
@pytest.mark.parametrize("wish", [qbframe.SOCKET, qbframe.SHM], ids=["sockets", "rings"])
async def test_five_hundred_clients_are_served_at_once(wish: int) -> None:
    """The server starts with the usual low limit on open files, which would not suffice for a hundred."""
    name = f"t-{uuid.uuid4().hex[:8]}"
    server = subprocess.Popen([sys.executable, "-c", _MANY, name], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert server.stdin is not None and server.stdout is not None
    try:
        await asyncio.to_thread(server.stdout.readline)
        clients = [IpcClient(name, wish=wish) for _ in range(500 if wish == qbframe.SOCKET else 150)]
        async with asyncio.timeout(DEADLINE):
            for client in clients:
                await client.connect()
            message = qbframe.REQUEST_HEADER.pack(5, 24) + bytes(8)
            answers = await asyncio.gather(*(client.request(message, DEADLINE) for client in clients))
        assert {qbframe.message_id(answer) for answer in answers} == {5}
        for client in clients:
            await client.close()
    finally:
        server.stdin.close()
        server.wait(DEADLINE)
        server.stdout.close()
