"""A private network namespace, in which the tests use the real kernel."""

from __future__ import annotations

import ctypes
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.stack.tickle.network import ADDRESSES, CLIENTS, Network
from tests.support.patience import wait_until

_NEW_NETWORK = 0x40000000


def _has_local_routes() -> bool:
    """The kernel adds an IPv6 address's local route from a work queue, which can be late on a busy host."""
    routes = subprocess.check_output(["ip", "-6", "route", "show", "table", "local"], text=True).split()
    return {str(ADDRESSES[6]), str(CLIENTS[6])} <= set(routes)


@pytest.fixture
def network() -> Iterator[Network]:
    """Move this thread into a new namespace, whose loopback interface has the virtual IPs and their clients."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as original, ExitStack() as sockets:
        if not shutil.which("ip") or libc.unshare(_NEW_NETWORK):
            pytest.skip("network namespaces need root and the program ip")
        try:
            addresses = [f"address add {each} dev lo nodad" for each in (ADDRESSES[6], CLIENTS[6])]
            addresses += [f"address add {each} dev lo" for each in (ADDRESSES[4], CLIENTS[4])]
            subprocess.run(
                ["ip", "-batch", "-"], input="\n".join(["link set lo up", *addresses]), text=True, check=True
            )
            wait_until(_has_local_routes, "the routes of the IPv6 addresses")
            yield Network(sockets)
        finally:
            assert not libc.setns(original.fileno(), _NEW_NETWORK)
