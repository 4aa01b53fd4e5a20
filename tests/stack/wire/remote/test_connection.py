"""Pacemaker Remote connections between two hashell ends over real sockets, with keys and with certificates."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import socket

import pytest
from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import compact
from hashell.stack.wire.remote import connection, frame, gnutls
from hashell.stack.wire.remote.connection import RemoteStream, RemoteUnreachable, make_server_factory
from hashell.stack.wire.remote.credentials import Certificates, Credentials
from hashell.stack.wire.remote.gnutls import Tls, TlsSession
from tests.stack.wire.remote.certificates import signed_by_own_authority
from tests.support.patience import DEADLINE

KEY = Credentials(b"k" * 4096)


class Remote:
    """A server that records the messages it receives and the connections that close."""

    def __init__(self) -> None:
        self.streams: list[RemoteStream] = []
        self.messages: asyncio.Queue[str] = asyncio.Queue()
        self.closed: asyncio.Queue[str] = asyncio.Queue()
        self.port = 0

    def accept(self, found: RemoteStream) -> None:
        found.on_message = lambda element: self.messages.put_nowait(compact(element))
        found.on_closed = self.closed.put_nowait
        self.streams.append(found)


@contextlib.asynccontextmanager
async def remote(credentials: Credentials = KEY):
    found = Remote()
    make = make_server_factory(Tls(credentials, server=True), found.accept)
    server = await asyncio.get_running_loop().create_server(make, "127.0.0.1", 0)
    found.port = server.sockets[0].getsockname()[1]
    try:
        yield found
    finally:
        server.close()
        for one in found.streams:
            one.close()


async def connect(port: int, credentials: Credentials = KEY, **options) -> RemoteStream:
    return await RemoteStream.connect("127.0.0.1", port, credentials, timeout=DEADLINE, **options)


async def soon(queue: asyncio.Queue[str]) -> str:
    async with asyncio.timeout(DEADLINE):
        return await queue.get()


async def test_messages_go_both_ways_in_their_order():
    answers: asyncio.Queue[str] = asyncio.Queue()
    async with remote() as server:
        host = await connect(server.port, on_message=lambda element: answers.put_nowait(compact(element)))
        for number in range(20):
            host.send(etree.Element("a", n=str(number), text="ä" * 3000 * number))
        for number in range(20):
            assert f'n="{number}"' in await soon(server.messages)
        assert server.streams[0].peer == "127.0.0.1"
        server.streams[0].send(etree.Element("b"))
        assert await soon(answers) == "<b/>"
        host.send(etree.Element("last"))
        host.close()
        host.close()
        host.send(etree.Element("nobody"))
        assert await soon(server.messages) == "<last/>"
        assert await soon(server.closed) == "the other end closed the connection"
        assert server.messages.empty()


async def test_header_and_payload_are_separate_tls_records():
    one, other = TlsSession(Tls(KEY)), TlsSession(Tls(KEY, server=True))
    assert not one.handshake()
    other.feed(one.take())
    assert not other.handshake()
    one.feed(other.take())
    assert one.handshake()
    other.feed(one.take())
    assert other.handshake()
    sent = RemoteStream(Tls(KEY))
    sent._session, sent.open = one, True
    sent.send(etree.Element("abc"))
    other.feed(one.take())
    assert [len(other.read()), other.read()] == [frame.SIZE, b"<abc/>\0"]
    one.close()
    other.close()


async def test_partial_message_is_awaited_until_a_timeout(monkeypatch):
    async with remote() as server:
        host = await connect(server.port)
        header, payload = frame.encode(1, b"<whole/>")
        for piece in (header[:10], header[10:] + payload[:3], payload[3:]):
            host._session.write(piece)
            host._flush()
        assert await soon(server.messages) == "<whole/>"
        monkeypatch.setattr(connection, "_HALF_MESSAGE_SECONDS", 0.0)
        host._session.write(header)
        host._flush()
        assert await soon(server.closed) == "the other end stopped in the middle of a message"
        host.close()


async def test_invalid_frame_ends_the_connection_but_bad_xml_does_not(caplog):
    ends: asyncio.Queue[str] = asyncio.Queue()
    async with remote() as server:
        host = await connect(server.port, on_closed=ends.put_nowait)
        for text in (b"<open>", b"<!DOCTYPE a><a/>", b"", b"<good/>"):
            for record in frame.encode(1, text):
                host._session.write(record)
        host._flush()
        assert await soon(server.messages) == "<good/>"
        assert caplog.text.count("cannot parse a Pacemaker Remote message from 127.0.0.1") == 3
        host._session.write(b"GET / HTTP/1.1\r\nHost: somebody-who-is-lost\r\n\r\n")
        host._flush()
        assert "bad magic number" in await soon(server.closed)
        assert await soon(ends) == "the other end closed the connection"


async def test_another_key_is_refused_at_both_ends(caplog):
    async with remote() as server:
        with pytest.raises(HashellError, match=r"TLS authentication .* failed.*same /etc/pacemaker/authkey"):
            await connect(server.port, Credentials(b"another"))
        assert not server.streams
    assert "rejected the Pacemaker Remote connection from 127.0.0.1" in caplog.text


async def test_certificates_of_one_authority_are_accepted_and_others_refused(tmp_path, caplog):
    caplog.set_level(logging.WARNING)
    ours, foreign = (signed_by_own_authority(tmp_path, name) for name in ("ours", "foreign"))
    async with remote(ours) as server:
        host = await connect(server.port, ours)
        host.send(etree.Element("hello"))
        assert await soon(server.messages) == "<hello/>"
        host.close()
        with pytest.raises(HashellError, match="TLS authentication .* failed"):
            await connect(server.port, foreign)
        with pytest.raises(HashellError, match="TLS authentication .* failed"):
            await connect(server.port, KEY)


async def test_certificate_refused_after_the_clients_handshake_is_reported(tmp_path):
    """With TLS 1.3 the client is done before the server has seen its certificate."""
    ours, foreign = (signed_by_own_authority(tmp_path, name) for name in ("ours", "foreign"))
    assert ours.certificates and foreign.certificates
    mixed = Certificates(ours.certificates.authority, foreign.certificates.own, foreign.certificates.key)
    ends: asyncio.Queue[str] = asyncio.Queue()
    async with remote(ours) as server:
        try:
            await connect(server.port, Credentials(certificates=mixed), on_closed=ends.put_nowait)
        except HashellError as error:
            ends.put_nowait(str(error))
        assert "TLS alert" in await soon(ends)
        assert not server.streams


async def test_silent_server_and_closed_port_give_different_errors():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        with pytest.raises(HashellError, match=rf"port {port}: timed out after 0.2 s.*firewall"):
            await RemoteStream.connect("127.0.0.1", port, KEY, timeout=0.2)
    with pytest.raises(HashellError, match=rf"at 127.0.0.1 port {port}: .*start hashell-remoted"):
        await connect(port)


async def test_immediate_disconnect_is_a_retryable_error():
    """A permanent error would not be retried, but a container's port is open before its daemon listens."""
    server = await asyncio.start_server(lambda _reader, writer: writer.close(), "127.0.0.1", 0)
    with pytest.raises(HashellError, match="does it have the same key") as refused:
        await connect(server.sockets[0].getsockname()[1])
    assert isinstance(refused.value.diagnostics[0], RemoteUnreachable)
    server.close()


async def test_client_that_does_not_complete_the_handshake_is_disconnected(monkeypatch, caplog):
    monkeypatch.setattr(connection, "_HANDSHAKE_SECONDS", 0.0)
    async with remote() as server:
        reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
        async with asyncio.timeout(DEADLINE):
            assert await reader.read() == b""
        writer.close()
    assert "handshake did not finish" in caplog.text


def test_without_the_library_the_package_is_named(monkeypatch):
    monkeypatch.setattr(gnutls, "_LIBRARY", "libgnutls.so.none")
    with pytest.raises(HashellError, match="is not installed .*libgnutls30"):
        Tls(KEY)


def test_unusable_files_and_ciphers_are_named(tmp_path):
    good = signed_by_own_authority(tmp_path, "good").certificates
    assert good is not None
    (tmp_path / "empty").touch()
    for files, setting in (
        (Certificates(str(tmp_path / "empty"), good.own, good.key), "PCMK_ca_file"),
        (Certificates(good.authority, good.own, good.authority), "PCMK_cert_file"),
    ):
        with pytest.raises(HashellError, match=setting):
            Tls(Credentials(certificates=files))
    with pytest.raises(HashellError, match="PCMK_tls_priorities is STRONG, which GnuTLS does not understand"):
        Tls(Credentials(b"key", priorities="STRONG"))


async def test_idle_connections_do_not_keep_others_out(monkeypatch, caplog):
    monkeypatch.setattr(connection, "_WAITING", 5)
    async with remote() as server:
        silent = [await asyncio.open_connection("127.0.0.1", server.port) for _ in range(20)]
        host = await connect(server.port)
        host.send(etree.Element("hello"))
        assert await soon(server.messages) == "<hello/>"
        async with asyncio.timeout(DEADLINE):
            assert await silent[0][0].read() == b""
        assert caplog.text.count("too many pending TLS handshakes") >= 15
        for _reader, writer in silent:
            writer.close()
        host.close()
