"""GnuTLS through ctypes: the TLS of Pacemaker Remote (remote.md 1.2) for asyncio, both ends, with a key of any length.

Needs libgnutls.so.30 (Debian: libgnutls30 / libgnutls30t64) and nothing from PyPI; ran on Python 3.11 and 3.13.
"""

from __future__ import annotations

import asyncio
import ctypes as c
import socket

IDENTITY = b"lrmd"
PRIORITY = b"NORMAL:+DHE-PSK:+PSK"  # PCMK_tls_priorities replaces the word NORMAL
_SERVER, _CLIENT, _NONBLOCK, _CRD_PSK, _KEY_RAW = 1, 2, 8, 4, 0
_AGAIN, _INTERRUPTED = -28, -52


class _Datum(c.Structure):
    _fields_ = [("data", c.c_void_p), ("size", c.c_uint)]


_g = c.CDLL("libgnutls.so.30")
_KEY_CALLBACK = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_char_p, c.POINTER(_Datum))
for _name, _result, _arguments in (
    ("gnutls_strerror", c.c_char_p, [c.c_int]),
    ("gnutls_init", c.c_int, [c.POINTER(c.c_void_p), c.c_uint]),
    ("gnutls_deinit", None, [c.c_void_p]),
    ("gnutls_priority_set_direct", c.c_int, [c.c_void_p, c.c_char_p, c.c_void_p]),
    ("gnutls_credentials_set", c.c_int, [c.c_void_p, c.c_int, c.c_void_p]),
    ("gnutls_psk_allocate_client_credentials", c.c_int, [c.POINTER(c.c_void_p)]),
    ("gnutls_psk_allocate_server_credentials", c.c_int, [c.POINTER(c.c_void_p)]),
    ("gnutls_psk_free_client_credentials", None, [c.c_void_p]),
    ("gnutls_psk_free_server_credentials", None, [c.c_void_p]),
    ("gnutls_psk_set_client_credentials", c.c_int, [c.c_void_p, c.c_char_p, c.POINTER(_Datum), c.c_int]),
    ("gnutls_psk_set_server_credentials_function", None, [c.c_void_p, _KEY_CALLBACK]),
    ("gnutls_transport_set_int2", None, [c.c_void_p, c.c_int, c.c_int]),
    ("gnutls_handshake", c.c_int, [c.c_void_p]),
    ("gnutls_record_send", c.c_ssize_t, [c.c_void_p, c.c_char_p, c.c_size_t]),
    ("gnutls_record_recv", c.c_ssize_t, [c.c_void_p, c.c_char_p, c.c_size_t]),
    ("gnutls_record_get_direction", c.c_int, [c.c_void_p]),
    ("gnutls_bye", c.c_int, [c.c_void_p, c.c_int]),
    ("gnutls_session_get_desc", c.c_void_p, [c.c_void_p]),
):
    _f = getattr(_g, _name)
    _f.restype, _f.argtypes = _result, _arguments
_allocate = c.CFUNCTYPE(c.c_void_p, c.c_size_t)(c.c_void_p.in_dll(_g, "gnutls_malloc").value)  # a variable there


class TlsError(OSError):
    """GnuTLS refused: code and text of the library."""


class PskStream:
    """One TLS connection on a connected, non-blocking socket."""

    def __init__(self, sock: socket.socket, key: bytes, *, server: bool = False) -> None:
        sock.setblocking(False)
        self._sock, self._key, self._server = sock, key, server
        self._session, self._credentials = c.c_void_p(), c.c_void_p()
        self._sending = asyncio.Lock()
        self._check(_g.gnutls_init(c.byref(self._session), (_SERVER if server else _CLIENT) | _NONBLOCK))
        self._check(_g.gnutls_priority_set_direct(self._session, PRIORITY, None))
        if server:
            self._check(_g.gnutls_psk_allocate_server_credentials(c.byref(self._credentials)))
            self._callback = _KEY_CALLBACK(self._give_key)  # must live as long as the session
            _g.gnutls_psk_set_server_credentials_function(self._credentials, self._callback)
        else:
            self._check(_g.gnutls_psk_allocate_client_credentials(c.byref(self._credentials)))
            text = c.create_string_buffer(key, len(key))
            self._check(
                _g.gnutls_psk_set_client_credentials(
                    self._credentials, IDENTITY, c.byref(_Datum(c.addressof(text), len(key))), _KEY_RAW
                )
            )
        self._check(_g.gnutls_credentials_set(self._session, _CRD_PSK, self._credentials))
        _g.gnutls_transport_set_int2(self._session, sock.fileno(), sock.fileno())

    def _give_key(self, _session: int, _identity: bytes, datum: c._Pointer[_Datum]) -> int:
        datum.contents.data = _allocate(len(self._key))  # GnuTLS frees it
        datum.contents.size = len(self._key)
        c.memmove(datum.contents.data, self._key, len(self._key))
        return 0

    @staticmethod
    def _check(code: int) -> int:
        if code < 0:
            raise TlsError(code, _g.gnutls_strerror(code).decode())
        return code

    async def _until_done(self, call, *arguments) -> int:
        while (code := call(self._session, *arguments)) in (_AGAIN, _INTERRUPTED):
            await self._ready(write=_g.gnutls_record_get_direction(self._session) == 1)
        return self._check(code)

    async def _ready(self, write: bool) -> None:
        loop, done = asyncio.get_running_loop(), asyncio.get_running_loop().create_future()
        add, remove = (loop.add_writer, loop.remove_writer) if write else (loop.add_reader, loop.remove_reader)
        add(self._sock, lambda: done.done() or done.set_result(None))
        try:
            await done
        finally:
            remove(self._sock)

    async def handshake(self) -> str:
        await self._until_done(_g.gnutls_handshake)
        return c.string_at(_g.gnutls_session_get_desc(self._session)).decode()

    async def send(self, data: bytes) -> None:
        """All of `data`; it begins a TLS record of its own (Pacemaker needs that, see the text)."""
        async with self._sending:
            while data:
                data = data[await self._until_done(_g.gnutls_record_send, data, len(data)) :]

    async def receive(self) -> bytes:
        """What one TLS record holds; b"" at the end."""
        room = c.create_string_buffer(16384)
        length = await self._until_done(_g.gnutls_record_recv, room, 16384)
        return room.raw[:length]

    def close(self) -> None:
        if self._session:
            _g.gnutls_bye(self._session, 1)  # GNUTLS_SHUT_WR: never waits for the peer
            _g.gnutls_deinit(self._session)
            free = _g.gnutls_psk_free_server_credentials if self._server else _g.gnutls_psk_free_client_credentials
            free(self._credentials)
            self._session = c.c_void_p()
            self._sock.close()
