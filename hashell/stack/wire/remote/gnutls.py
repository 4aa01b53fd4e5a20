"""A ctypes binding to GnuTLS, the library that Pacemaker uses. It works on buffers; the caller does the I/O.

Python's ssl module uses OpenSSL, which limits pre-shared keys to 512 bytes, whereas Pacemaker recommends 4096.
"""

from __future__ import annotations

import ctypes as c
import errno
import functools
from types import SimpleNamespace
from typing import Any, ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.stack.wire.remote.credentials import Certificates, CertificateUnusable, Credentials

_LIBRARY = "libgnutls.so.30"
_IDENTITY = b"lrmd"
_SERVER, _CLIENT, _NONBLOCK = 1, 2, 8
_BY_CERTIFICATE, _BY_KEY = 1, 4
_RAW_KEY, _PEM, _REQUIRED, _WRITING_ENDS = 0, 1, 2, 1
_AGAIN, _REHANDSHAKE = -28, -37
_ALERTS = (-12, -16)  # the peer sent a TLS alert
_RECORD = 16384


class GnutlsMissing(Diagnostic):
    code: ClassVar[str] = "H542"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_INSTALLED

    library: str = _LIBRARY
    says = "the TLS library {library}, which connections with remote nodes need, is not installed"
    helps = "install GnuTLS: the package libgnutls30 of Debian and Ubuntu, or gnutls"


class PrioritiesUnusable(Diagnostic):
    code: ClassVar[str] = "H543"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    priorities: str = ""
    says = "PCMK_tls_priorities is {priorities}, which GnuTLS does not understand"
    helps = "unset it, or see the priority strings of GnuTLS"


class TlsError(Exception):
    """GnuTLS reported an error, or the peer sent a TLS alert."""


class _Datum(c.Structure):
    _fields_ = [("data", c.c_void_p), ("size", c.c_uint)]


_Handle = c.POINTER(c.c_void_p)
_KeyFunction = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_char_p, c.POINTER(_Datum))
_Transport = c.CFUNCTYPE(c.c_ssize_t, c.c_void_p, c.c_void_p, c.c_size_t)
_FUNCTIONS: tuple[tuple[str, Any, list[Any]], ...] = (
    ("strerror", c.c_char_p, [c.c_int]),
    ("init", c.c_int, [_Handle, c.c_uint]),
    ("deinit", None, [c.c_void_p]),
    ("priority_init", c.c_int, [_Handle, c.c_char_p, c.c_void_p]),
    ("priority_deinit", None, [c.c_void_p]),
    ("priority_set_direct", c.c_int, [c.c_void_p, c.c_char_p, c.c_void_p]),
    ("credentials_set", c.c_int, [c.c_void_p, c.c_int, c.c_void_p]),
    ("psk_allocate_client_credentials", c.c_int, [_Handle]),
    ("psk_allocate_server_credentials", c.c_int, [_Handle]),
    ("psk_free_client_credentials", None, [c.c_void_p]),
    ("psk_free_server_credentials", None, [c.c_void_p]),
    ("psk_set_client_credentials", c.c_int, [c.c_void_p, c.c_char_p, c.POINTER(_Datum), c.c_int]),
    ("psk_set_server_credentials_function", None, [c.c_void_p, _KeyFunction]),
    ("certificate_allocate_credentials", c.c_int, [_Handle]),
    ("certificate_free_credentials", None, [c.c_void_p]),
    ("certificate_set_x509_trust_file", c.c_int, [c.c_void_p, c.c_char_p, c.c_int]),
    ("certificate_set_x509_crl_file", c.c_int, [c.c_void_p, c.c_char_p, c.c_int]),
    ("certificate_set_x509_key_file", c.c_int, [c.c_void_p, c.c_char_p, c.c_char_p, c.c_int]),
    ("certificate_server_set_request", None, [c.c_void_p, c.c_int]),
    ("session_set_verify_cert", None, [c.c_void_p, c.c_char_p, c.c_uint]),
    ("transport_set_push_function", None, [c.c_void_p, _Transport]),
    ("transport_set_pull_function", None, [c.c_void_p, _Transport]),
    ("transport_set_errno", None, [c.c_void_p, c.c_int]),
    ("handshake", c.c_int, [c.c_void_p]),
    ("record_send", c.c_ssize_t, [c.c_void_p, c.c_char_p, c.c_size_t]),
    ("record_recv", c.c_ssize_t, [c.c_void_p, c.c_char_p, c.c_size_t]),
    ("alert_get", c.c_int, [c.c_void_p]),
    ("alert_get_name", c.c_char_p, [c.c_int]),
    ("alert_send_appropriate", c.c_int, [c.c_void_p, c.c_int]),
    ("bye", c.c_int, [c.c_void_p, c.c_int]),
)


@functools.cache  # hundreds of connections need them
def _load_library(name: str) -> Any:
    """Load GnuTLS and return its functions without the `gnutls_` prefix. Raises HashellError if it is missing."""
    try:
        library = c.CDLL(name)
    except OSError:
        raise HashellError(GnutlsMissing()) from None
    functions = {}
    for function, result, arguments in _FUNCTIONS:
        functions[function] = library[f"gnutls_{function}"]
        functions[function].restype, functions[function].argtypes = result, arguments
    # gnutls_malloc is a function pointer variable. Memory that GnuTLS frees must be allocated through it.
    allocate = c.c_void_p.in_dll(library, "gnutls_malloc").value or 0
    return SimpleNamespace(**functions, allocate=c.CFUNCTYPE(c.c_void_p, c.c_size_t)(allocate))


def _error_text(library: Any, code: int) -> str:
    return str(library.strerror(code).decode().rstrip("."))


class Tls:
    """The GnuTLS credentials of a client or server, from which sessions are created. Raises HashellError."""

    def __init__(self, credentials: Credentials, *, server: bool = False) -> None:
        self.library = _load_library(_LIBRARY)
        self.server = server
        self.by_certificate = credentials.certificates is not None
        words = credentials.priorities if self.by_certificate else f"{credentials.priorities}:+DHE-PSK:+PSK"
        self.priorities = words.encode()
        self._check_priorities(credentials.priorities)
        self.handle = c.c_void_p()
        self._key = credentials.key
        self._give = _KeyFunction(self._give_key)  # must live as long as the credentials
        if credentials.certificates is not None:
            self._free = self.library.certificate_free_credentials
            self.library.certificate_allocate_credentials(c.byref(self.handle))
            self._load(credentials.certificates)
        elif server:
            self._free = self.library.psk_free_server_credentials
            self.library.psk_allocate_server_credentials(c.byref(self.handle))
            self.library.psk_set_server_credentials_function(self.handle, self._give)
        else:
            self._free = self.library.psk_free_client_credentials
            self.library.psk_allocate_client_credentials(c.byref(self.handle))
            text = c.create_string_buffer(self._key, len(self._key))
            datum = _Datum(c.addressof(text), len(self._key))
            self.library.psk_set_client_credentials(self.handle, _IDENTITY, c.byref(datum), _RAW_KEY)

    def _check_priorities(self, given: str) -> None:
        found = c.c_void_p()
        code = self.library.priority_init(c.byref(found), self.priorities, None)
        if code < 0:
            raise HashellError(PrioritiesUnusable(priorities=given))
        self.library.priority_deinit(found)

    def __del__(self) -> None:
        if getattr(self, "_free", None) and self.handle:
            self._free(self.handle)

    def _give_key(self, _session: int, _identity: bytes, datum: Any) -> int:
        datum.contents.data = self.library.allocate(len(self._key))
        datum.contents.size = len(self._key)
        c.memmove(datum.contents.data, self._key, len(self._key))
        return 0

    def _load(self, files: Certificates) -> None:
        library = self.library
        for setting, path, load in (
            ("PCMK_ca_file", files.authority, library.certificate_set_x509_trust_file),
            ("PCMK_crl_file", files.revoked, library.certificate_set_x509_crl_file),
        ):
            if path and (code := load(self.handle, path.encode(), _PEM)) <= 0:
                reason = _error_text(library, code) if code else "there is no certificate in it"
                raise HashellError(CertificateUnusable(path=path, setting=setting, reason=reason))
        code = library.certificate_set_x509_key_file(self.handle, files.own.encode(), files.key.encode(), _PEM)
        if code < 0:
            reason = _error_text(library, code)
            raise HashellError(CertificateUnusable(path=files.own, setting="PCMK_cert_file", reason=reason))


class TlsSession:
    """One TLS connection, without socket I/O.

    Pass received bytes to `feed`, call `handshake` until it completes and then `read`, and send the bytes that `take`
    returns. Always call `close` at the end.
    """

    def __init__(self, tls: Tls) -> None:
        self._tls, self._library = tls, tls.library
        self._incoming, self._outgoing = bytearray(), bytearray()
        self._session = c.c_void_p()
        library = self._library
        library.init(c.byref(self._session), (_SERVER if tls.server else _CLIENT) | _NONBLOCK)
        library.priority_set_direct(self._session, tls.priorities, None)
        library.credentials_set(self._session, _BY_CERTIFICATE if tls.by_certificate else _BY_KEY, tls.handle)
        if tls.by_certificate:
            library.session_set_verify_cert(self._session, None, 0)
            if tls.server:
                library.certificate_server_set_request(self._session, _REQUIRED)
        self._functions = _Transport(self._push), _Transport(self._pull)
        library.transport_set_push_function(self._session, self._functions[0])
        library.transport_set_pull_function(self._session, self._functions[1])

    def feed(self, data: bytes) -> None:
        """Buffer encrypted bytes received from the peer."""
        self._incoming += data

    def take(self) -> bytes:
        """Return and clear the encrypted bytes to send to the peer."""
        data = bytes(self._outgoing)
        self._outgoing.clear()
        return data

    def handshake(self) -> bool:
        """Advance the TLS handshake and return whether it is complete. Raises TlsError."""
        code = self._library.handshake(self._session)
        if code == _AGAIN:
            return False
        if code < 0 and code not in _ALERTS:
            self._library.alert_send_appropriate(self._session, code)  # else the peer would not know why
        self._check(code)
        return True

    def read(self) -> bytes | None:
        """Return the next record's plaintext, None if more input is needed, or b'' at EOF. Raises TlsError."""
        room = c.create_string_buffer(_RECORD)
        while True:
            length = self._library.record_recv(self._session, room, _RECORD)
            if length == _AGAIN:
                return None
            if length != _REHANDSHAKE:
                return c.string_at(room, self._check(length))

    def write(self, data: bytes) -> None:
        """Encrypt `data` for sending, as one or more TLS records that contain no other data. Raises TlsError."""
        while data:
            data = data[self._check(self._library.record_send(self._session, data, len(data))) :]

    def end(self) -> None:
        """Queue a TLS close_notify for the peer."""
        self._library.bye(self._session, _WRITING_ENDS)

    def close(self) -> None:
        """Free the GnuTLS session. No other method may be called afterwards."""
        if self._session:
            self._library.deinit(self._session)
            self._session = c.c_void_p()
            del self._functions

    def _check(self, code: int) -> int:
        if code in _ALERTS:
            name = self._library.alert_get_name(self._library.alert_get(self._session))
            raise TlsError(f"the peer sent a TLS alert: {name.decode() if name else 'unknown'}")
        if code < 0:
            raise TlsError(_error_text(self._library, code))
        return code

    def _push(self, _transport: int, data: int, length: int) -> int:
        self._outgoing += c.string_at(data, length)
        return length

    def _pull(self, _transport: int, room: int, length: int) -> int:
        if not self._incoming:
            self._library.transport_set_errno(self._session, errno.EAGAIN)
            return -1
        data = bytes(self._incoming[:length])
        del self._incoming[:length]
        c.memmove(room, data, len(data))
        return len(data)
