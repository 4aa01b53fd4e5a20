"""The multipart format: layout, reassembly and its limits, and format detection by servers and clients."""

from __future__ import annotations

import asyncio
import struct
from dataclasses import replace

import pytest

from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.client import IpcClient, IpcError
from hashell.stack.wire.ipc.quotas import PRIVILEGED_LIMITS, UserQuotas
from hashell.stack.wire.ipc.server import Connection, IpcServer
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.frame import (
    CLIENT_RESPONSE,
    Format,
    Frame,
    FrameError,
    decode,
    encode,
    identify_format,
)
from hashell.stack.wire.pacemaker.ipc_server import PacemakerServer
from hashell.stack.wire.pacemaker.multipart import PART_SIZE, Reassembler, split
from tests.stack.wire.pacemaker.fake_daemon import Daemon
from tests.support.patience import DEADLINE, until

LONG = "".join(f"ä{number}" for number in range(200_000))
PARTS = split(7, CLIENT_RESPONSE, b"x" * 4 * PART_SIZE)


def test_header_has_the_expected_layout():
    assert split(5, 0x200, b"<a/>") == [struct.pack("=10I", 5, 0, 45, 0, 0, 0, 5, 0x200, 1, 0) + b"<a/>\0"]
    assert [struct.unpack_from("=IIBxH", part, 24) for part in split(5, 0x200, b"x" * 131_032)] == [
        (131_032, 0x80200, 1, 0),
        (2, 0x180200, 1, 1),
    ]


@pytest.mark.parametrize("size", [0, 1, PART_SIZE, PART_SIZE + 1, 2 * PART_SIZE, 2 * PART_SIZE + 1])
def test_round_trip_at_part_boundaries(size):
    text, reassembler = LONG.encode()[:size], Reassembler()
    *incomplete, complete = map(reassembler.feed, split(3, CLIENT_RESPONSE, text))
    assert not any(incomplete)
    assert complete == Frame(3, CLIENT_RESPONSE, text)
    assert reassembler.buffered == 0


@pytest.mark.parametrize(
    ("parts", "limit"),
    [
        pytest.param(PARTS[1:], PRIVILEGED_XML_LIMITS.size, id="no first part"),
        pytest.param([PARTS[0], *PARTS[2:]], PRIVILEGED_XML_LIMITS.size, id="gap"),
        pytest.param([*PARTS[:2], *PARTS[1:]], PRIVILEGED_XML_LIMITS.size, id="duplicate"),
        pytest.param([split(6, 0, LONG.encode())[0], *PARTS[1:]], PRIVILEGED_XML_LIMITS.size, id="other message"),
        pytest.param([PARTS[0], PARTS[1][:-1], *PARTS[2:]], PRIVILEGED_XML_LIMITS.size, id="truncated"),
        pytest.param(PARTS, PART_SIZE + 1, id="too long"),
    ],
)
def test_an_invalid_message_is_rejected_once(parts, limit):
    reassembler, errors = Reassembler(replace(PRIVILEGED_XML_LIMITS, size=limit)), []
    for part in parts:
        try:
            assert reassembler.feed(part) is None
        except FrameError as error:
            errors.append(error.ident)
    assert (errors, reassembler.buffered) == ([7], 0)
    assert reassembler.feed(*split(8, 0, b"<a/>")) == Frame(8, 0, b"<a/>")


def test_a_new_message_replaces_an_abandoned_one():
    *_, complete = map(Reassembler().feed, [*PARTS[:2], *split(8, 0, LONG.encode())])
    assert complete == Frame(8, 0, LONG.encode())


@pytest.fixture
async def daemon():
    daemon = Daemon("cib_ro")
    await daemon.server.start()
    yield daemon
    await daemon.server.close()


@pytest.mark.parametrize(("text", "reply"), [(b"<echo/>", b"<echo "), (b"<open>", b"<nack ")])
async def test_the_server_replies_in_the_format_of_the_request(daemon, text, reply):
    raw = IpcClient(daemon.settings.ipc_name("cib_ro"))
    await raw.connect()
    for request in (*split(1, CLIENT_RESPONSE, text), encode(2, CLIENT_RESPONSE, text)):
        response = await raw.request(request, DEADLINE)
        assert identify_format(response) is identify_format(request)
        assert decode(response).text.startswith(reply)
    await raw.close()


async def test_incomplete_requests_of_one_user_share_a_limit(daemon):
    guests = UserQuotas((), guest=replace(PRIVILEGED_LIMITS, waiting=4 * PART_SIZE))
    server = PacemakerServer(daemon.settings, "attrd", on_request=daemon.request, guests=guests)
    await server.start()
    first, second = (IpcClient(daemon.settings.ipc_name("attrd")) for _ in range(2))
    for client, count in ((first, 3), (second, 2)):
        await client.connect()
        for part in PARTS[:count]:
            client.send(part)
    await until(lambda: not first.connected)
    assert decode(await second.request(PARTS[2:], DEADLINE)).ident == 7
    await second.close()
    await server.close()


async def test_a_hashell_server_gets_the_legacy_format_without_a_probe(daemon):
    client = PacemakerClient(daemon.settings, "cib_ro")
    await client.connect()
    await client.request("<echo/>", DEADLINE)
    assert len(daemon.requests) == 1
    assert [peer._format for peer in daemon.server.clients.values()] == [Format.LEGACY]
    await client.close()


class SingleFormatServer:
    """Echoes requests in one format, and ignores the flags of the other, as a Pacemaker daemon does."""

    def __init__(self) -> None:
        self.settings = Daemon().settings
        self.format = Format.MULTIPART
        self.reply = self.echo
        self.services = [
            IpcServer(
                self.settings.ipc_name(name),
                on_connect=lambda connection: setattr(connection, "data", Reassembler()),
                on_message=lambda connection, message: self.reply(connection, message),
                on_close=lambda _connection: None,
                authorise=lambda _who: 0,
            )
            for name in ("cib_ro", "attrd")
        ]

    def echo(self, connection: Connection, message: bytes) -> None:
        if frame := connection.data.feed(message):
            responds = identify_format(message) is self.format and frame.flags & CLIENT_RESPONSE
            reply = frame.ident, 0, frame.text
            for part in split(*reply) if self.format is Format.MULTIPART else [encode(*reply)]:
                (connection.respond if responds else connection.event)(part)


@pytest.fixture
async def pacemaker(monkeypatch):
    # Like libqb, ignore the wish for sockets and send a pointer as the handle.
    open_connection = Connection._open
    monkeypatch.setattr(
        Connection,
        "_open",
        lambda self, name, _kind: replace(open_connection(self, name, qbframe.SHM), handle=id(self)),
    )
    server = SingleFormatServer()
    for service in server.services:
        await service.start()
    yield server
    for service in server.services:
        await service.close()


@pytest.mark.parametrize("service", ["cib_ro", "attrd"])
async def test_the_client_detects_the_format_at_each_connection(pacemaker, service):
    events, text = asyncio.Queue(), "größe" * 100_000
    client = PacemakerClient(pacemaker.settings, service, on_event=events.put_nowait)
    for pacemaker.format in Format:
        await client.connect()
        assert (await client.request(f"<a>{text}</a>", DEADLINE)).text == text
        client.send(f"<a>{text}</a>")
        assert (await asyncio.wait_for(events.get(), DEADLINE)).text == text
        await client.close()


@pytest.mark.parametrize(
    ("reply", "timeout", "error"),
    [(lambda *_: None, 0.2, TimeoutError), (lambda connection, _: connection.close(), DEADLINE, IpcError)],
)
async def test_a_failed_probe_leaves_no_connection(pacemaker, reply, timeout, error):
    pacemaker.reply = reply
    client = PacemakerClient(pacemaker.settings, "cib_ro")
    with pytest.raises(error):
        await client.connect(patience=timeout)
    assert not client.connected
    await until(lambda: not pacemaker.services[0].connections)


async def test_an_abandoned_response_does_not_block_the_server(pacemaker):
    client, waiting = PacemakerClient(pacemaker.settings, "cib_ro"), []
    await client.connect()
    pacemaker.reply = lambda connection, _message: waiting.append(connection)
    with pytest.raises(TimeoutError):
        await client.request("<a/>", 0.01)
    await until(lambda: waiting)
    for part in split(1, 0, LONG.encode()):
        waiting[0].respond(part)
    await until(lambda: not waiting[0]._end.responses.backlog)
    pacemaker.reply = pacemaker.echo
    assert (await client.request("<b/>", DEADLINE)).tag == "b"
    await client.close()
