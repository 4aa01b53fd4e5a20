"""On each host: sends from a floating address every 3 ms, for as long as the host has it. beacon.py ADDRESS TARGET

An IPv6 socket speaks on when its address has gone from the host, as that of any server does.
"""

import socket
import sys
import time

_IP_FREEBIND = 15
_PORT = 7002  #: nobody listens there
_SPEAKING, _SILENT = 0.003, 0.01  #: seconds between two tries


def bound(address):
    if ":" in address:
        sock = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_IF, socket.if_nametoindex("eth0"))
    else:
        sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        sock.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
    sock.bind((address, 0))
    return sock


def main(address, target):
    sock = None
    while True:
        try:
            sock = sock or bound(address)
            sock.sendto(b"here", (target, _PORT))
            time.sleep(_SPEAKING)
        except OSError:
            time.sleep(_SILENT)  # the address is elsewhere, or muted


if __name__ == "__main__":
    main(*sys.argv[1:])
