"""A listening port with a connection limit and a deadline for the first request, neither of which aiohttp offers."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import ssl
from collections.abc import AsyncIterator
from typing import cast

from aiohttp import web
from aiohttp.http import HttpProcessingError

from hashell.client.diagnostics import failed
from hashell.server import request_limits
from hashell.server.responses import Error, encode_json

_LINGER_SECONDS = 0.5
_SHUTDOWN_SECONDS = 10.0

log = logging.getLogger(__name__)


@contextlib.asynccontextmanager
async def listen(app: web.Application, host: str, port: int, tls: ssl.SSLContext | None = None) -> AsyncIterator[str]:
    """Serve `app` for the duration of the block, and provide its URL. Raises HashellError."""
    log.addFilter(_is_server_error)
    runner = web.AppRunner(
        app,
        logger=log,
        access_log=None,
        auto_decompress=False,
        keepalive_timeout=request_limits.CLIENT_SECONDS,
        shutdown_timeout=_SHUTDOWN_SECONDS,
    )
    await runner.setup()
    admitted: set[_Connection] = set()
    try:
        server = await asyncio.get_running_loop().create_server(
            lambda: _Connection(cast(web.Server, runner.server), admitted),
            host,
            port,
            ssl=tls,
            ssl_handshake_timeout=request_limits.CLIENT_SECONDS if tls else None,
        )
    except (OSError, UnicodeError) as error:
        number = getattr(error, "errno", None) or 0
        message = f"cannot listen on {host} port {port}: {os.strerror(number) if number > 0 else error}"
        raise failed(message, "choose another address or port", reason="port-unavailable") from None
    try:
        name = f"[{host}]" if ":" in host else host
        yield f"{'https' if tls else 'http'}://{name}:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
        await runner.cleanup()


def cancel_deadline(request: web.Request) -> None:
    """Cancel the timer that closes a new connection if it sends no request.

    From now on, aiohttp's keep-alive timeout applies.
    """
    transport = request.transport
    if transport is not None and isinstance(connection := transport.get_protocol(), _Connection):
        connection.deadline.cancel()


def _is_server_error(record: logging.LogRecord) -> bool:
    """Filter aiohttp's log records: return False to drop a traceback caused by a malformed request.

    Such tracebacks quote the request's headers, which may contain an access token.
    """
    return not (record.exc_info and isinstance(record.exc_info[1], HttpProcessingError))


class _Connection(asyncio.Protocol):
    """A client connection that is handed to aiohttp, or refused with HTTP 503 at the connection limit."""

    deadline: asyncio.TimerHandle

    def __init__(self, server: web.Server, admitted: set[_Connection]) -> None:
        self._server, self._admitted = server, admitted
        self._handler = asyncio.Protocol()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        stream, loop = cast(asyncio.Transport, transport), asyncio.get_running_loop()
        if len(self._admitted) < request_limits.CONNECTIONS:
            self._admitted.add(self)
            self.deadline = loop.call_later(request_limits.CLIENT_SECONDS, stream.abort)
            self._handler = self._server()
            self._handler.connection_made(stream)
            return
        body = encode_json(
            Error("busy", f"{request_limits.CONNECTIONS} connections are already open", "try again later")
        )
        stream.write(
            b"HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 5\r\n"
            b"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        )
        # Closing with the request unread would reset the connection, and the client would miss the answer.
        self.deadline = loop.call_later(_LINGER_SECONDS, stream.abort)

    def connection_lost(self, error: Exception | None) -> None:
        self.deadline.cancel()
        self._admitted.discard(self)
        self._handler.connection_lost(error)

    def data_received(self, data: bytes) -> None:
        self._handler.data_received(data)

    def eof_received(self) -> bool | None:
        return self._handler.eof_received()

    def pause_writing(self) -> None:
        self._handler.pause_writing()

    def resume_writing(self) -> None:
        self._handler.resume_writing()
