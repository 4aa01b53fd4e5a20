"""A test of an IPMI 2.0 login, for hosts that have no ipmitool yet. It opens no session and sends no password."""

from __future__ import annotations

import hmac
import secrets
import socket
import struct
from contextlib import suppress

_RMCP_PLUS = bytes.fromhex("0600ff0706")
#: Payload types. The type of a reply is that of its request plus one.
_OPEN_SESSION, _RAKP_1, _RAKP_3 = 0x10, 0x12, 0x14
#: The authentication, integrity and confidentiality algorithms of the cipher suites 17 and 3.
_SUITES = {"sha256": (3, 4, 1), "sha1": (1, 1, 1)}
_ADMINISTRATOR, _NAME_ONLY = 0x04, 0x10
_UNAUTHORIZED_NAME, _INVALID_INTEGRITY_CHECK = 0x0D, 0x0F
_SECONDS = 3.0


def is_accepted(address: str, port: int, user: str, password: str) -> bool | None:
    """Return whether a controller has this user and password, or None if its answers do not show that."""
    with suppress(OSError, struct.error):
        family, kind, _, _, target = socket.getaddrinfo(address, port, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as channel:
            channel.settimeout(_SECONDS)
            channel.connect(target)
            for digest, algorithms in _SUITES.items():
                own_id = secrets.token_bytes(4)
                proposal = b"".join(struct.pack("BxxBBxxx", *each) for each in zip(range(3), (8, 8, 8), algorithms))
                reply = _ask(channel, _OPEN_SESSION, struct.pack("xBxx4s", _ADMINISTRATOR, own_id) + proposal)
                if reply[1:2] == b"\0":
                    return _compare_keys(channel, own_id, reply[8:12], digest, user.encode(), password.encode())
    return None


def _compare_keys(
    channel: socket.socket, own_id: bytes, peer_id: bytes, digest: str, user: bytes, password: bytes
) -> bool | None:
    """Begin the key exchange, in which the controller is the first to prove that it knows the password."""
    nonce, role = secrets.token_bytes(16), _ADMINISTRATOR | _NAME_ONLY
    reply = _ask(channel, _RAKP_1, struct.pack("4x4s16sBxxB", peer_id, nonce, role, len(user)) + user)
    (status,) = struct.unpack_from("xB", reply)
    if status:
        return False if status == _UNAUTHORIZED_NAME else None
    # An error frees the pending session, of which a controller has few.
    _send(channel, _RAKP_3, struct.pack("xBxx4s", _INVALID_INTEGRITY_CHECK, peer_id))
    (peer_nonce_and_guid,) = struct.unpack_from("8x32s", reply)
    signed = own_id + peer_id + nonce + peer_nonce_and_guid + bytes([role, len(user)]) + user
    return reply[40:] == hmac.digest(password, signed, digest)


def _send(channel: socket.socket, kind: int, payload: bytes) -> None:
    channel.send(_RMCP_PLUS + struct.pack("<B8xH", kind, len(payload)) + payload)


def _ask(channel: socket.socket, kind: int, payload: bytes) -> bytes:
    """Send a request, and return the payload of its reply, or nothing if another packet arrives. Raises OSError."""
    _send(channel, kind, payload)
    packet = channel.recv(1024)
    reply_kind, length = struct.unpack_from("<5xB8xH", packet)
    return packet[16 : 16 + length] if reply_kind == kind + 1 else b""
