"""Sample frames that a node may send, and a veth link whose other end captures them."""

from __future__ import annotations

import json
import os
import shutil
import socket
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from tests.support.patience import wait_until

OWN, FLOATING = "10.9.9.1", "10.9.9.100"
OWN6, FLOATING6 = "fd00::1", "fd00::100"
MARK = b"\x02mark\0"  #: the sender's hardware address, which no other card of this machine has
_SO_RCVBUFFORCE = 33


def missing() -> str:
    """Return the reason why no test link can be created here, or ""."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    return "" if shutil.which("ip") else "ip is not installed"


def _ethernet(kind: int, packet: bytes, *tags: int) -> bytes:
    behind = b"".join(struct.pack("!HH", tag, 7) for tag in tags)
    return b"\xff" * 6 + MARK + behind + struct.pack("!H", kind) + packet


def ipv4(source: str, *tags: int, to: str = "255.255.255.255") -> bytes:
    there, here = socket.inet_aton(to), socket.inet_aton(source)
    header = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 28, 0, 0, 9, 17, 0, here, there)
    total = sum(struct.unpack("!10H", header))
    check = 0xFFFF ^ (total % 0xFFFF)
    return _ethernet(0x0800, header[:10] + struct.pack("!H", check) + header[12:] + bytes(8), *tags)


def arp(sender: str) -> bytes:
    packet = struct.pack("!HHBBH6s4s6s4s", 1, 0x0800, 6, 4, 2, MARK, socket.inet_aton(sender), bytes(6), bytes(4))
    return _ethernet(0x0806, packet)


def ipv6(source: str, payload: bytes = bytes(8), following: int = 17) -> bytes:
    there, here = (socket.inet_pton(socket.AF_INET6, address) for address in ("ff02::1", source))
    return _ethernet(0x86DD, struct.pack("!IHBB", 6 << 28, len(payload), following, 255) + here + there + payload)


def neighbour(kind: int, source: str, target: str) -> bytes:
    """Return an IPv6 neighbour solicitation (135) or advertisement (136) for the target."""
    packed = socket.inet_pton(socket.AF_INET6, target)
    return ipv6(source, struct.pack("!BBHI", kind, 0, 0, 0) + packed, 58)


FRAMES = {
    "own": ipv4(OWN),
    "own arp": arp(OWN),
    "own ipv6": ipv6(OWN6),
    "own neighbour": neighbour(136, OWN6, OWN6),
    "own question": neighbour(135, OWN6, FLOATING6),
    "short": _ethernet(0x0800, b"\x45"),
    "other": _ethernet(0x88CC, bytes(46)),
    "floating": ipv4(FLOATING),
    "floating tagged": ipv4(FLOATING, 0x8100),
    "floating tagged twice": ipv4(FLOATING, 0x88A8, 0x8100),
    "floating arp": arp(FLOATING),
    "floating ipv6": ipv6(FLOATING6),
    "floating advertised": neighbour(136, OWN6, FLOATING6),
    "floating claimed": neighbour(135, "::", FLOATING6),
}

STATE = 255


def marked(number: int, frame: bytes) -> bytes:
    """Return the frame with a number in its destination address, which survives any handling of VLAN tags."""
    return frame[:5] + bytes([number]) + frame[6:]


def state_frame(state: str) -> bytes:
    return _ethernet(0x88B5, state.encode().ljust(46, b"\0"))


def wait_for_links() -> None:
    """Wait until every enabled link in this network namespace is operational.

    The kernel activates a link's queue and bridge port asynchronously after a carrier change. Earlier frames are lost.
    """

    def are_operational() -> bool:
        links = json.loads(subprocess.check_output(["ip", "-json", "link", "show"]))
        return all(link["operstate"] in ("UP", "UNKNOWN") for link in links if "UP" in link["flags"])

    wait_until(are_operational, "operational links", interval=0.05)


@dataclass
class Wire:
    """A link to a node's network namespace. `inside` is the command prefix for it, and its interface is wire0."""

    inside: list[str]
    listener: socket.socket

    def heard(self) -> Iterator[bytes]:
        """Yield the node's frames until there are no more for 0.3 s."""
        self.listener.settimeout(0.3)
        while True:
            try:
                yield self.listener.recv(2048)
            except TimeoutError:
                return


@contextmanager
def wire(name: str) -> Iterator[Wire]:
    """Create a node's namespace, connected to this one by a veth link."""

    def ip(*words: str) -> None:
        subprocess.run(["ip", *words], check=True)

    ip("netns", "add", name)
    try:
        ip("link", "add", name, "type", "veth", "peer", "name", "wire0", "netns", name)
        ip("link", "set", name, "up")
        ip("-n", name, "link", "set", "wire0", "up")
        for address in (OWN, FLOATING):
            ip("-n", name, "addr", "add", f"{address}/24", "dev", "wire0")
        for address in (OWN6, FLOATING6):
            ip("-n", name, "addr", "add", f"{address}/64", "dev", "wire0", "nodad")
        listener = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
        with listener:
            listener.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 1 << 27)  # an overflow would hide late frames
            listener.bind((name, 3))
            yield Wire(["ip", "netns", "exec", name], listener)
    finally:
        ip("netns", "del", name)
