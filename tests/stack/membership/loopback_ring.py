"""Ring daemons on loopback sockets in one event loop."""

from __future__ import annotations

import os
import socket
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.membership.daemon import ring_host
from hashell.stack.membership.ring_host import RingHost
from tests.support.patience import until


def free_port() -> int:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Lab:
    """Up to three hosts of one ring. Addresses and names include the process id to keep parallel runs apart."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.port = free_port()
        self.net = f"127.{os.getpid() % 200 + 20}.{os.getpid() // 200 % 250}"
        self.hosts: dict[int, RingHost] = {}
        self.closing: list[Callable[[], object]] = []
        self.write()

    def write(self, token: int = 400, extra: str = "", listed: tuple[int, ...] = (1, 2, 3)) -> None:
        nodes = "".join(
            f"  node {{\n    ring0_addr: {self.net}.{n}\n    name: n{n}\n    nodeid: {n}\n  }}\n" for n in listed
        )
        (self.folder / "corosync.conf").write_text(
            f"totem {{\n  version: 2\n  cluster_name: lab\n  transport: udpu\n  token: {token}\n{extra}"
            f"  interface {{\n    linknumber: 0\n    mcastport: {self.port}\n  }}\n}}\n"
            f"nodelist {{\n{nodes}}}\nquorum {{\n  provider: corosync_votequorum\n}}\n"
        )

    def settings(self, n: int) -> NodeSettings:
        return NodeSettings(
            name=f"n{n}",
            corosync_conf=self.folder / "corosync.conf",
            ring_dir=self.folder / f"ring{n}",
            log_dir=self.folder,
            ipc_prefix=f"mtest{os.getpid()}-{self.port}-{n}-",
            user="",
            group="",
            embedded=True,
        )

    async def start(self, n: int) -> RingHost:
        settings = self.settings(n)
        host = ring_host(settings)
        await host.start()
        self.hosts[n] = host
        return host

    async def ring(self, *nodes: int) -> None:
        """Start these nodes and wait for their ring."""
        for n in nodes:
            await self.start(n)
        await self.settled(*nodes)

    async def settled(self, *nodes: int) -> None:
        await until(
            lambda: all(self.hosts[n].node.members == nodes and not self.hosts[n].node.synchronising for n in nodes)
        )

    async def close(self) -> None:
        for host in self.hosts.values():
            await host.close()


@pytest.fixture
async def lab(tmp_path: Path) -> AsyncIterator[Lab]:
    value = Lab(tmp_path)
    yield value
    await value.close()
