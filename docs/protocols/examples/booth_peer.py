"""booth's wire format (booth.md 2): a client, and an arbitrator that real boothd accept.

    booth_peer.py KEYFILE list|peers SITE
    booth_peer.py KEYFILE grant|revoke SITE TICKET
    booth_peer.py KEYFILE arbitrate OWN_ADDRESS PEER_ADDRESS…

The arbitrator says what it does until it is ended.
"""

from __future__ import annotations

import hashlib
import hmac
import ipaddress
import socket
import struct
import sys
import time
import zlib
from pathlib import Path
from typing import Any

PORT, MAGIC, VERSION, NO_ONE = 9929, 0x5F1BA08C, 0x00010003, 0xFFFFFFFF
HEADER = struct.Struct(">12I")  # opts secs usecs magic version from length cmd request options reason result
TICKET = struct.Struct(">64s3I")  # name leader term valid_for
MAC = 28


def code(letters: str) -> int:
    return int.from_bytes(letters.encode(), "big")


def word(number: int) -> str:
    return number.to_bytes(4, "big").decode("latin1") if number else ""


def site_id(address: str) -> int:
    return zlib.crc32(ipaddress.ip_address(address).packed) & 0x7FFFFFFF


def seal(key: bytes, body: bytes) -> bytes:
    return body + struct.pack(">I20s4x", 2, hmac.digest(key, body, hashlib.sha1)) if key else body


def message(
    key: bytes,
    sender: int,
    cmd: str,
    request: str = "",
    options: int = 0,
    reason: str = "",
    result: str = "",
    ticket: tuple[bytes, int, int, int] = (b"", 0, 0, 0),
) -> bytes:
    now = time.time()
    length = HEADER.size + TICKET.size + (MAC if key else 0)
    stamp = (1, int(now), int(now % 1 * 1e6)) if key else (0, 0, 0)
    head = HEADER.pack(
        *stamp, MAGIC, VERSION, sender, length, code(cmd), code(request), options, code(reason), code(result)
    )
    return seal(key, head + TICKET.pack(*ticket))


def opened(key: bytes, data: bytes) -> tuple[dict[str, int], tuple[Any, ...] | None]:
    """Header by names and the ticket part. Raises ValueError."""
    names = "opts secs usecs magic version sender length cmd request options reason result".split()  # noqa: SIM905
    head = dict(zip(names, HEADER.unpack_from(data)))
    if head["magic"] != MAGIC or head["version"] != VERSION or head["length"] != len(data):
        raise ValueError("not booth's")
    if key and not hmac.compare_digest(seal(key, data[:-MAC]), data):
        raise ValueError("wrong key")
    body = data[HEADER.size : len(data) - (MAC if key else 0)]
    return head, TICKET.unpack(body) if len(body) == TICKET.size else None


def client(key: bytes, verb: str, site: str, name: str = "") -> int:
    cmd = {"list": "CLst", "peers": "Peer", "grant": "CGnt", "revoke": "CRvk"}[verb]
    with socket.create_connection((site, PORT), 10) as connection:
        # The sender must not be 0 and is not looked at; a server checks key and time only.
        connection.sendall(message(key, 1, cmd, ticket=(name.encode(), 0, 0, 0)))
        stream = connection.makefile("rb")
        while head := stream.read(HEADER.size):
            length, result = struct.unpack_from(">I", head, 24)[0], word(struct.unpack_from(">I", head, 44)[0])
            if verb in ("list", "peers"):  # only header and MAC are covered by the MAC; text follows
                opened_head = head + stream.read(MAC if key else 0)
                assert not key or hmac.compare_digest(seal(key, head), opened_head)
                sys.stdout.write(stream.read(length - len(opened_head)).decode())
                return 0
            _, ticket = opened(key, head + stream.read(length - HEADER.size))
            print(f"result {result or 'success'}, leader {ticket[1]:08x}, term {ticket[2]}, valid {ticket[3]}")
            if result not in ("More", "Pend"):
                return result not in ("", "Sccs", "Tidl", "Asyn")
    return 1


def arbitrate(key: bytes, own: str, peers: list[str]) -> None:
    me, where = site_id(own), {site_id(peer): peer for peer in peers}
    tickets: dict[bytes, dict[str, Any]] = {}
    sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sock.bind((own, PORT))
    while True:
        data, _ = sock.recvfrom(1024)
        try:
            head, (name, leader, term, valid) = opened(key, data)
        except (ValueError, TypeError) as problem:
            print("dropped:", problem, flush=True)
            continue
        sender, cmd = head["sender"], word(head["cmd"])
        ours = tickets.setdefault(name, {"leader": NO_ONE, "term": 0, "until": 0.0, "vote": 0})
        left = max(0, int(ours["until"] - time.monotonic()))
        answer = result = ""
        told = ours["leader"]
        if cmd == "Stat":
            answer = "MIdx"
        elif cmd == "RVot":
            if left and sender != ours["leader"] and word(head["reason"]) != "Spdn":
                answer, result = "RJC!", "TVld"
            elif term < ours["term"]:
                answer, result = "RJC!", "TOdt"
            else:
                if term > ours["term"] or not ours["vote"]:
                    ours["vote"], ours["term"] = sender, term
                answer, told = "VtFr", ours["vote"]
                if not left:
                    ours["leader"] = NO_ONE
        elif cmd in ("HrtB", "UpdE"):
            ours.update(leader=leader, term=term, until=time.monotonic() + valid, vote=0)
            answer, told, left = "Ack.", leader, max(0, valid - 1)
        elif cmd == "Revk" or cmd == "VtFr" and leader == NO_ONE:
            ours.update(leader=NO_ONE, until=0.0, vote=0)
            answer, told, left = ("Ack." if cmd == "Revk" else ""), NO_ONE, 0
        print(
            f"{name.rstrip(bytes(1)).decode()}: {cmd} of {where.get(sender, sender)} term {term} valid {valid}"
            f" -> {answer} {result}",
            flush=True,
        )
        if answer and sender in where:
            reply = message(key, me, answer, cmd, result=result, ticket=(name, told, ours["term"], left))
            sock.sendto(reply, (where[sender], PORT))


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    secret = Path(sys.argv[1]).read_bytes()[:64]
    if secret.isascii():
        secret = secret.strip(b" \t\n\v\f\r")
    if sys.argv[2] == "arbitrate":
        arbitrate(secret, sys.argv[3], sys.argv[4:])
    sys.exit(client(secret, *sys.argv[2:]))
