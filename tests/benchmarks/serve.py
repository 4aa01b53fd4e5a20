"""The rate of health and role checks with 300 resources and 100 event subscribers, beside an empty aiohttp handler.

A resource is started or stopped at the beginning of every measurement, so the server also rebuilds its status and sends
it to each subscriber. Only answers with status 200 count.
"""

from __future__ import annotations

import asyncio
import itertools
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from tests.server.harness import CONFIGURATION, Server, served_cluster
from tests.support.patience import wait_until

RESOURCES, SUBSCRIBERS, CONNECTIONS, SECONDS = 300, 100, 16, 3.0
PLANS = 8
_PATHS = ("/health", "/resources/db/promoted")
_UNTHROTTLED = "property load-threshold=10000% node-action-limit=16\nop_defaults timeout=120s\n"
_BASELINE = "empty aiohttp handler"
_EMPTY_SERVER = """
import socket, sys
from aiohttp import web
async def answer(request):
    return web.Response()
app = web.Application()
app.router.add_get("/health", answer)
web.run_app(app, sock=socket.socket(fileno=int(sys.argv[1])), access_log=None, print=None)
"""


class _Requester(asyncio.Protocol):
    """Repeats a request without parsing the answers, so that the server and not the client limits the rate."""

    def __init__(self, path: str) -> None:
        self._request, self.passed = f"GET {path} HTTP/1.1\r\nHost: bench\r\n\r\n".encode(), 0

    def connection_made(self, transport):
        self._transport = transport
        transport.write(self._request)

    def data_received(self, data):
        self.passed += data.startswith(b"HTTP/1.1 200")
        self._transport.write(self._request)


async def _measure_rate(port: int, path: str) -> float:
    connect, began = asyncio.get_running_loop().create_connection, time.monotonic()
    connections = [await connect(lambda: _Requester(path), "127.0.0.1", port) for _ in range(CONNECTIONS)]
    await asyncio.sleep(SECONDS)
    for transport, _ in connections:
        transport.close()
    return sum(requester.passed for _, requester in connections) / (time.monotonic() - began)


async def _subscribe(port: int, token: str) -> None:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(
        f"GET /v1/events?status=true HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer {token}\r\n\r\n".encode()
    )
    assert b"200" in await reader.readline()
    while await reader.read(1 << 20):
        pass


async def _compare(server: Server, token: str, empty_port: int, runs: int) -> dict[str, list[float]]:
    port, actions = int(server.url.rpartition(":")[2]), itertools.cycle(("stop", "start"))
    subscribers = [asyncio.create_task(_subscribe(port, token)) for _ in range(SUBSCRIBERS)]
    targets = {_BASELINE: (empty_port, "/health"), **{path: (port, path) for path in _PATHS}}
    rates: dict[str, list[float]] = {name: [] for name in targets}
    for _, (name, target) in itertools.product(range(runs), targets.items()):
        body = {"action": next(actions), "target": "web"}
        reply = await asyncio.to_thread(server.request, "POST", "/v1/actions/apply", body, token)
        assert reply.status == 200, reply.text
        rates[name].append(await _measure_rate(*target))
    assert not any(task.done() for task in subscribers), "a subscriber was disconnected"
    return rates


def _check_during_plans(server: Server, token: str) -> list[int]:
    """Return the status codes of role checks while all workers compute plans."""
    body, codes = {"action": "standby", "target": "node1"}, []
    with ThreadPoolExecutor(PLANS) as pool:
        plans = [pool.submit(server.request, "POST", "/v1/actions/plan", body, token) for _ in range(PLANS)]
        while wait(plans, timeout=0.05).not_done:
            codes.append(server.get(_PATHS[1]).status)
    assert all(plan.result().status == 200 for plan in plans)
    return codes


def main(runs: int) -> int:
    """Print the table."""
    dummies = "".join(f"primitive r{n} ocf:pacemaker:Dummy\n" for n in range(RESOURCES))
    with (
        tempfile.TemporaryDirectory() as directory,
        served_cluster(Path(directory), 1, CONFIGURATION + _UNTHROTTLED) as site,
        socket.create_server(("127.0.0.1", 0)) as listener,
    ):
        site.load(dummies, wait=False)
        descriptor = listener.fileno()
        empty = subprocess.Popen([sys.executable, "-c", _EMPTY_SERVER, str(descriptor)], pass_fds=[descriptor])
        try:
            server = site.serve()
            paths = [*(f"/resources/r{n}/active" for n in reversed(range(RESOURCES))), *_PATHS]
            wait_until(lambda: all(server.get(path).status == 200 for path in paths), interval=0.1, timeout=900)
            rates = asyncio.run(_compare(server, site.admin_token, listener.getsockname()[1], runs))
            codes = _check_during_plans(server, site.admin_token)
        finally:
            empty.kill()
            empty.wait()
    medians = {name: statistics.median(values) for name, values in rates.items()}
    print(f"\nrequests per second with {RESOURCES} resources and {SUBSCRIBERS} event subscribers, {runs} runs")
    print(f"{'':<26} {'median':>8} {'worst':>8} {'ratio':>6}")
    for name, median in medians.items():
        print(f"{name:<26} {median:8.0f} {min(rates[name]):8.0f} {median / medians[_BASELINE]:6.2f}")
    print(f"role checks that passed during {PLANS} concurrent plans: {codes.count(200)} of {len(codes)}")
    return 0
