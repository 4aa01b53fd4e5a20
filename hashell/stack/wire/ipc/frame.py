"""The libqb IPC wire: headers, handshake messages and abstract socket addresses (pure).

Layouts and numbers are those of docs/protocols/ipc.md 1.1 to 1.5. Sizes are in bytes, integers native little endian.
"""

from __future__ import annotations

import struct
import sys

from hashell.lightclass import dataclass

AUTHENTICATE = -1
DISCONNECT = -3
SOCKET = 0
SHM = 1

REQUEST_HEADER = struct.Struct("=i4xi4x")
CONNECT_REQUEST = struct.Struct("=i4xi4xI4x")
CONNECT_RESPONSE = struct.Struct("=i4xi4xi4xiIQ4096s4096s4096s")
UCRED = struct.Struct("=iII")

CONTROL_FILE_SIZE = 24
FLOW_CONTROL_OFFSET = 4  #: of the request record, in the control file

#: Largest message buffer granted to a client, whatever it asks for.
BUFFER_LIMIT = 16 * 1024 * 1024

_SUN_PATH = 108
# A hashell client puts its preferred connection type in the request's trailing padding, which libqb ignores.
_PADDING = 20
_WISH = 0x68615100
#: Above any file descriptor of a daemon and below any heap address.
_DESCRIPTOR_LIMIT = 1 << 20


@dataclass(frozen=True, slots=True)
class Credentials:
    """The pid, uid and gid of a socket's peer, as reported by the kernel."""

    pid: int
    uid: int
    gid: int


@dataclass(frozen=True, slots=True)
class Handshake:
    """The server's answer to a connection request. `error` is 0 or a negative errno."""

    error: int
    kind: int = SOCKET
    max_message: int = 0
    handle: int = 0
    request: str = ""
    response: str = ""
    event: str = ""

    @property
    def is_from_hashell(self) -> bool:
        """Return whether this IPC handshake came from a hashell server rather than from libqb.

        hashell uses a file descriptor as the connection handle, whereas libqb uses a pointer.
        """
        return 0 < self.handle < _DESCRIPTOR_LIMIT


def abstract_address(name: str) -> bytes:
    """Return the abstract socket address for a name, padded to full length as libqb does.

    The padding is part of the address (docs/protocols/ipc.md 1.1). Raises ValueError if the name exceeds 107 bytes.
    """
    raw = name.encode()
    if len(raw) > _SUN_PATH - 1:
        raise ValueError(f"the IPC socket name of {len(raw)} bytes is longer than {_SUN_PATH - 1}: {name}")
    return b"\0" + raw.ljust(_SUN_PATH - 1, b"\0")


def encode_connect_request(max_message: int, wish: int | None = SOCKET) -> bytes:
    """Encode a client's libqb connection request, including its preferred connection type.

    See docs/protocols/ipc.md 1.3, step 1.
    """
    request = CONNECT_REQUEST.pack(AUTHENTICATE, CONNECT_REQUEST.size, max_message)
    return request if wish is None else request[:_PADDING] + (_WISH | wish).to_bytes(4, sys.byteorder)


def decode_connect_request(data: bytes) -> tuple[int, int | None]:
    """Return a connection request's buffer size and preferred connection type. Raises ValueError if invalid."""
    if len(data) != CONNECT_REQUEST.size:
        raise ValueError(f"the IPC connection request has an invalid size: {len(data)} bytes")
    ident, _size, max_message = CONNECT_REQUEST.unpack(data)
    if ident != AUTHENTICATE:
        raise ValueError(f"the IPC connection request has an unexpected message id {ident}")
    wishes_socket = int.from_bytes(data[_PADDING:], sys.byteorder) == _WISH | SOCKET
    return int(max_message), SOCKET if wishes_socket else None


def encode_handshake(answer: Handshake) -> bytes:
    """Encode the server's 12328-byte reply to a connection request (docs/protocols/ipc.md 1.3, step 4)."""
    return CONNECT_RESPONSE.pack(
        AUTHENTICATE,
        CONNECT_RESPONSE.size,
        answer.error,
        answer.kind,
        answer.max_message,
        answer.handle,
        answer.request.encode(),
        answer.response.encode(),
        answer.event.encode(),
    )


def decode_handshake(data: bytes) -> Handshake:
    """Decode the server's reply to a connection request. Raises ValueError if it is invalid."""
    if len(data) != CONNECT_RESPONSE.size:
        raise ValueError(f"the IPC handshake has {len(data)} bytes instead of {CONNECT_RESPONSE.size}")
    ident, _size, error, kind, max_message, handle, *names = CONNECT_RESPONSE.unpack(data)
    if ident != AUTHENTICATE:
        raise ValueError(f"the IPC handshake has an unexpected message id {ident}")
    request, response, event = (raw.split(b"\0", 1)[0].decode(errors="replace") for raw in names)
    return Handshake(error, kind, max_message, handle, request, response, event)


def message_id(data: bytes) -> int:
    """Return the id in the header of a message, which must have at least 16 bytes."""
    return int(REQUEST_HEADER.unpack_from(data)[0])


def check_size(data: bytes) -> str:
    """Return an error text if a message's length does not match its header, otherwise ''."""
    if len(data) < REQUEST_HEADER.size:
        return f"message of {len(data)} bytes is shorter than its header"
    size = REQUEST_HEADER.unpack_from(data)[1]
    if size != len(data):
        return f"message of {len(data)} bytes declares a size of {size}"
    return ""
