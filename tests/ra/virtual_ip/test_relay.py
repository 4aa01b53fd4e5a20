"""A connection that begins while its address runs nowhere reaches the new host without a retransmission."""

from __future__ import annotations

import asyncio
import ctypes
import os
import select
import shutil
import socket
import subprocess
from contextlib import ExitStack, contextmanager
from ipaddress import ip_address

import pytest

from hashell.ra.virtual_ip.announcer import frames
from hashell.ra.virtual_ip.relay import SynRelay
from tests.support.patience import until

_ADDRESS = ip_address("192.0.2.10")
_NEW_NETWORK = 0x40000000


def run_ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


@pytest.fixture
def enter():
    """Connect the hosts 1 to 3 with a bridge, and yield a context manager that moves this thread to one of them."""
    libc = ctypes.CDLL(None)
    with ExitStack() as stack:
        original, spaces = stack.enter_context(open("/proc/thread-self/ns/net")), []

        @contextmanager
        def enter_host(number):
            assert not libc.setns(spaces[number].fileno(), _NEW_NETWORK)
            try:
                yield
            finally:
                assert not libc.setns(original.fileno(), _NEW_NETWORK)

        for _ in range(4):
            if not shutil.which("ip") or libc.unshare(_NEW_NETWORK):
                pytest.skip("network namespaces need root and the program ip")
            spaces.append(stack.enter_context(open("/proc/thread-self/ns/net")))
        with enter_host(0):
            run_ip("link add switch up type bridge")
            for n in (1, 2, 3):
                peer = f"name eth0 address 02:00:00:00:00:0{n} netns /proc/{os.getpid()}/fd/{spaces[n].fileno()}"
                run_ip(f"link add port{n} master switch up type veth peer {peer}")
        for n in (1, 2, 3):
            with enter_host(n):
                run_ip("link set eth0 up", f"address add 192.0.2.{n}/24 dev eth0")
        yield enter_host


async def test_waiting_client_is_connected_once_the_new_host_announces_the_address(enter):
    with ExitStack() as stack:
        with enter(1):
            relay = SynRelay(_ADDRESS.packed, "eth0")
            running = asyncio.create_task(relay.run())
        with enter(3):
            run_ip(f"neighbour add {_ADDRESS} lladdr 02:00:00:00:00:01 dev eth0 nud permanent")
            client = stack.enter_context(socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK))
            client.connect_ex((str(_ADDRESS), 5432))
        await until(lambda: relay._packets, "the SYN on the old host")
        with enter(2):
            run_ip(f"address add {_ADDRESS}/24 dev eth0")
            stack.enter_context(socket.create_server(("", 5432)))
            raw = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0))
            protocol, frame = frames(_ADDRESS, bytes.fromhex("020000000002"))[0]
            raw.sendto(frame, ("eth0", protocol))
        await running
        # The client's own segments still go to the old host, so only the relay can have caused an answer.
        await until(lambda: select.select([], [client], [], 0)[1], "the connection")
        assert client.getpeername() == (str(_ADDRESS), 5432)
