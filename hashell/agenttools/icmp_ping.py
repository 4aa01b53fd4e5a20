"""`ping_hosts ATTEMPTS SECONDS HOST…`: an ICMP echo client for hosts without the ping program.

Prints the hosts that reply, one per line. Needs no privileges if the sysctl net.ipv4.ping_group_range allows it.
"""

from __future__ import annotations

import os
import socket
import struct
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from hashell.model.exit_codes import ExitCode

# ICMP types of the echo request and reply, by address family.
_TYPES: dict[int, tuple[int, int]] = {socket.AF_INET: (8, 0), socket.AF_INET6: (128, 129)}


def run(words: list[str]) -> int:
    """Ping the hosts named on the command line, print those that reply, and return the exit code.

    The code is INSUFFICIENT_PRIV if the user may not send pings at all.
    """
    try:
        attempts, seconds, hosts = int(words[0]), float(words[1]), words[2:]
    except (IndexError, ValueError):
        print("usage: ping_hosts ATTEMPTS SECONDS HOST…", file=sys.stderr)
        return ExitCode.USAGE
    try:
        with ThreadPoolExecutor(max_workers=len(hosts) or 1) as pool:
            found = list(pool.map(lambda host: is_pingable(host, attempts, seconds), hosts))
    except PermissionError:
        print("ping_hosts: not permitted to open an ICMP socket", file=sys.stderr)
        return ExitCode.INSUFFICIENT_PRIV
    print(*(host for host, there in zip(hosts, found) if there), sep="\n")
    return ExitCode.OK


def is_pingable(host: str, attempts: int, seconds: float) -> bool:
    """Return whether a host replies to one of `attempts` pings, each within `seconds`. Raises PermissionError."""
    try:
        family, _, _, _, address = socket.getaddrinfo(host, None)[0]
        link = _socket(family)
    except PermissionError:
        raise
    except OSError:
        return False
    with link:
        for sequence in range(1, attempts + 1):
            began = time.monotonic()
            try:
                link.sendto(_request(family, sequence), address)
                if _wait_for_reply(link, family, str(address[0]), sequence, seconds):
                    return True
            except OSError:  # no route at the moment
                time.sleep(max(0.0, min(1.0, seconds) - (time.monotonic() - began)))
    return False


def _socket(family: int) -> socket.socket:
    protocol = socket.IPPROTO_ICMP if family == socket.AF_INET else socket.IPPROTO_ICMPV6
    try:
        return socket.socket(family, socket.SOCK_DGRAM, protocol)
    except PermissionError:
        return socket.socket(family, socket.SOCK_RAW, protocol)


def _request(family: int, sequence: int) -> bytes:
    # The kernel overwrites the id on datagram sockets, and the checksum for IPv6.
    plain = struct.pack("!BBHHH", _TYPES[family][0], 0, 0, os.getpid() & 0xFFFF, sequence)
    total = sum(struct.unpack("!4H", plain))
    total = (total & 0xFFFF) + (total >> 16)
    return plain[:2] + struct.pack("!H", ~total & 0xFFFF) + plain[4:]


def _wait_for_reply(link: socket.socket, family: int, host: str, sequence: int, seconds: float) -> bool:
    raw = link.type == socket.SOCK_RAW
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        link.settimeout(left)
        try:
            packet, sender = link.recvfrom(2048)
        except TimeoutError:
            return False
        if raw and family == socket.AF_INET:
            packet = packet[(packet[0] & 15) * 4 :]
        if len(packet) < 8 or sender[0] != host:  # a raw socket receives all ICMP packets
            continue
        kind, _, _, ident, number = struct.unpack("!BBHHH", packet[:8])
        if kind == _TYPES[family][1] and number == sequence and (not raw or ident == os.getpid() & 0xFFFF):
            return True
    return False
