"""A real HAProxy in front of several servers, and a record of which nodes claim the promoted role."""

from __future__ import annotations

import contextlib
import http.client
import itertools
import socket
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from tests.server.harness import Client
from tests.support.patience import wait_until

CHECK = "/resources/db/promoted"
_CONFIGURATION = """global
    maxconn 100
defaults
    mode http
    timeout connect 1s
    timeout check 1s
    timeout client 5s
    timeout server 5s
listen primary
    bind fd@0
    option httpchk GET {check}
    http-response set-header Node %s
    default-server check inter 500ms fall 1 rise 1
"""


class Balancer:
    """Polls each server directly, so that even a claim that HAProxy misses is recorded."""

    def __init__(self, url: str) -> None:
        self._proxy = Client(url)
        self._claims: list[tuple[float, str]] = []
        self.reasons: dict[str, str] = {}

    def poll(self, node: str, url: str, stop: threading.Event) -> None:
        while not stop.wait(0.1):
            with contextlib.suppress(OSError, http.client.HTTPException):
                # A claim is dated by its request, because a frozen server may send an earlier decision late.
                sent, reply = time.monotonic(), Client(url).request("GET", CHECK, timeout=1)
                self.reasons[node] = reply.headers.get("Hashell-Reason", "")
                if reply.status == 200:
                    self._claims.append((sent, node))

    def wait_for_primary(self, but: str = "") -> str:
        """Return the node that HAProxy routes to, once that is not `but`."""

        def find() -> str | None:
            reply = self._proxy.get(CHECK)
            node = reply.headers["Node"]
            return node if reply.status == 200 and node != but and self.list_claimants()[-1:] == [node] else None

        return wait_until(find, interval=0.1, timeout=90)

    def list_claimants(self) -> list[str]:
        """Return the nodes in the order of their claims. Two that claim the role at once alternate in the list."""
        return [node for node, _ in itertools.groupby(node for _, node in sorted(self._claims))]


@contextlib.contextmanager
def run_balancer(directory: Path, urls: Mapping[str, str]) -> Iterator[Balancer]:
    """Run HAProxy and the pollers for the duration of the block."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        servers = "".join(f"    server {node} {url.removeprefix('http://')}\n" for node, url in urls.items())
        path = directory / "haproxy.cfg"
        path.write_text(_CONFIGURATION.format(check=CHECK) + servers)
        # HAProxy rejects a descriptor number above its own socket limit, so the listener becomes descriptor 0.
        process = subprocess.Popen(["haproxy", "-db", "-f", path], stdin=listener)
        balancer, stop = Balancer(f"http://127.0.0.1:{listener.getsockname()[1]}"), threading.Event()
    pollers = [threading.Thread(target=balancer.poll, args=(*each, stop)) for each in urls.items()]
    for poller in pollers:
        poller.start()
    try:
        yield balancer
    finally:
        print("last answers:", balancer.reasons, "claimants:", balancer.list_claimants())
        stop.set()
        process.kill()
        process.wait()
        for poller in pollers:
            poller.join()
