"""A libqb IPC server that echoes its requests."""

from __future__ import annotations

import struct
import uuid

from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.client import IpcClient
from hashell.stack.wire.ipc.server import Connection, IpcServer


def message(ident: int, body: bytes = b"") -> bytes:
    return qbframe.REQUEST_HEADER.pack(ident, 16 + len(body)) + body


def answer(ident: int, body: bytes = b"") -> bytes:
    return struct.pack("=i4xi4xi4x", ident, 24 + len(body), 1) + body


class EchoServer:
    """Answers request n with response n; request 7 makes as many events as its body says."""

    def __init__(self, refuse: int = 0, kind: int = qbframe.SOCKET, **options: str) -> None:
        self.kind = kind
        self.name = f"t-{uuid.uuid4().hex[:8]}"
        self.seen: list[bytes] = []
        self.closed: list[Connection] = []
        self.server = IpcServer(
            self.name,
            on_connect=lambda c: None,
            on_message=self.message,
            on_close=self.closed.append,
            authorise=lambda who: refuse,
            **options,
        )

    def client(self, **options) -> IpcClient:
        return IpcClient(self.name, wish=self.kind, **options)

    def message(self, connection: Connection, data: bytes) -> None:
        self.seen.append(data)
        ident = qbframe.message_id(data)
        if ident == 7:
            for number in range(struct.unpack_from("=I", data, 16)[0]):
                connection.event(answer(1000 + number, data[20:]))
        elif ident == 8:
            raise RuntimeError("a fault of the daemon")
        else:
            connection.respond(answer(ident, data[16:]))
