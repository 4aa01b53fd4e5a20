"""The port test, between loopback addresses."""

from __future__ import annotations

import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from hashell.client.host import Host
from hashell.deploy.host_setup.ports import check_port
from hashell.settings import NodeSettings
from tests.deploy.hosts import NODES

KINDS = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}


class Filtered(Host):
    """A host whose traffic to node3 goes to an address without a listener."""

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        return super().run(command.replace(NODES["node3"], "127.0.0.4"), data)


def make_hosts() -> dict[str, Host]:
    return {name: (Filtered if name == "node2" else Host)(name, NodeSettings(), local=True) for name in NODES}


@pytest.mark.parametrize("protocol", KINDS)
def test_only_the_blocked_direction_is_reported_unless_its_port_is_in_use(protocol: str) -> None:
    with socket.socket(type=KINDS[protocol]) as service:
        service.bind((NODES["node3"], 0))
        port = service.getsockname()[1]
        assert not check_port(make_hosts(), NODES, protocol, port, NODES)
    (problem,) = check_port(make_hosts(), NODES, protocol, port, NODES)
    assert problem.text().startswith("node3 ") and problem.text().endswith(f"{port} from node2")


def test_traffic_of_a_running_node_does_not_keep_a_listener_alive() -> None:
    finished = threading.Event()
    with socket.socket(type=socket.SOCK_DGRAM) as node, ThreadPoolExecutor() as pool:
        node.bind((NODES["node3"], 0))
        port = node.getsockname()[1]

        def ping() -> None:
            while not finished.wait(0.02):
                node.sendto(b"\xff\x00", (NODES["node1"], port))

        pool.submit(ping)
        try:
            assert not pool.submit(check_port, make_hosts(), NODES, "udp", port, NODES).result(timeout=60)
        finally:
            finished.set()
