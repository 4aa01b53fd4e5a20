"""Real `hashell serve` processes on an embedded cluster, and a small HTTP client for them."""

from __future__ import annotations

import asyncio
import contextlib
import http.client
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from hashell.server.access_tokens import TokenStore, default_token_file
from hashell.stack.embedded import EmbeddedCluster
from tests.support.forkserver import SHELL, command_for
from tests.support.patience import wait_until

HASHELL = (sys.executable, "-m", "hashell.cli")
CONFIGURATION = """
primitive web ocf:pacemaker:Dummy op monitor interval=10s
primitive db ocf:pacemaker:Stateful op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone db-clone db meta promotable=true
"""
_TIMEOUT = 90.0


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self) -> Any:
        return json.loads(self.text)


@dataclass
class Client:
    url: str

    @contextlib.contextmanager
    def open(self, method, path, body=None, token="", headers=(), timeout=_TIMEOUT):
        """Send a request and provide the unread response. A body that is not bytes is encoded as JSON."""
        sent = {"Authorization": f"Bearer {token}"} if token else {}
        if body is not None:
            sent["Content-Type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        with contextlib.closing(http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=timeout)) as connection:
            connection.request(method, path, body, sent | dict(headers))
            yield connection.getresponse()

    def request(self, method, path, body=None, token="", headers=(), timeout=_TIMEOUT) -> Reply:
        with self.open(method, path, body, token, headers, timeout) as response:
            return Reply(response.status, response.headers, response.read().decode())

    def get(self, path: str, token: str = "") -> Reply:
        return self.request("GET", path, token=token)

    @contextlib.contextmanager
    def events(self, token: str, query: str = "", headers=()) -> Iterator[Iterator[dict[str, Any]]]:
        """Provide the messages of the event stream, each with the keys event, data and perhaps id."""
        with self.open("GET", f"/v1/events{query}", token=token, headers=headers) as response:
            assert response.status == 200, response.read()
            yield _parse_events(response)


def _parse_events(response: http.client.HTTPResponse) -> Iterator[dict[str, Any]]:
    message, deadline = {}, time.monotonic() + _TIMEOUT
    for line in response:
        assert time.monotonic() < deadline, "timed out"
        name, _, value = line.decode().rstrip("\n").partition(": ")
        if name:
            message[name] = json.loads(value) if name == "data" else value
        else:
            yield message
            message = {}


@dataclass
class Server(Client):
    process: subprocess.Popen[str]
    log: Path


@contextlib.contextmanager
def temporary_console(directory: Path, words: list[str], environment: dict[str, str]) -> Iterator[tuple[Server, str]]:
    """Run a `monitor --web` command line on a free port, and provide its server and the token that it prints."""
    log, command = directory / "console.log", [*HASHELL, *words, "--port", "0"]
    with (
        log.open("w") as file,
        subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=file, text=True) as process,
    ):
        try:
            url, token = (process.stdout.readline().strip().rpartition(" ")[2] for _ in range(2))
            assert token, log.read_text()
            server = Server(url, process, log)
            wait_until(lambda: server.get("/v1/status", token).status == 200, interval=0.1, timeout=_TIMEOUT)
            yield server, token
        finally:
            process.kill()
    assert "Traceback" not in log.read_text(), log.read_text()


class Site:
    """An embedded cluster with its tokens and servers."""

    def __init__(self, directory: Path, nodes: int) -> None:
        self.directory = directory
        self.cluster = EmbeddedCluster(directory / "cluster", nodes)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("CIB_", "HASHELL_"))}
        self.environment = inherited | {"HASHELL_EMBEDDED_DIR": str(self.cluster.base), "HOME": str(directory)}
        self.tokens = TokenStore(default_token_file(self.cluster.node_settings("node1")))
        self.admin_token = self.tokens.create("admin", write=True)
        self.fence_token = self.tokens.create("oncall", fence=True)
        self.reader_token = self.tokens.create("reader")
        self.servers: dict[tuple[str, ...], Server] = {}

    def serve(self, node: str = "node1", *flags: str, program=(*HASHELL, "serve")) -> Server:
        """Return a node's server, starting it on first use."""
        key = (node, *flags)
        if key not in self.servers or self.servers[key].process.poll() is not None:
            command = [*program, "-N", node, "--port", "0", "--allow-changes", *flags]
            log = self.directory / f"serve-{len(self.servers)}.log"
            with log.open("a") as file:
                process = subprocess.Popen(
                    command, env=self.environment, stdout=subprocess.PIPE, stderr=file, text=True
                )
            server = self.servers[key] = Server(process.stdout.readline().strip().rpartition(" ")[2], process, log)
            assert server.url, log.read_text()
            wait_until(lambda: server.get("/v1/status", self.admin_token).status == 200, interval=0.1, timeout=90)
        return self.servers[key]

    def shell(self, *words: str) -> str:
        """Run a hashell command, which must succeed, and return its output."""
        command = [*command_for(SHELL), *words]
        done = subprocess.run(command, env=self.environment, input="", capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def load(self, configuration: str, wait: bool = True) -> None:
        """Add statements to the configuration, and by default wait for the cluster to settle."""
        path = self.directory / "site.crm"
        path.write_text(configuration)
        self.shell("-F", *(["-w"] if wait else []), "configure", "load", "update", str(path))

    def wait_until_idle(self) -> None:
        """Wait for the running transition, which could otherwise change a plan between its review and its use."""
        self.shell("cluster", "wait_for_startup", f"{_TIMEOUT:.0f}")

    def kill_node(self, name: str) -> None:
        with ThreadPoolExecutor() as pool:  # Playwright may occupy this thread's event loop
            pool.submit(asyncio.run, self.cluster.kill_node(name)).result()


@contextlib.contextmanager
def served_cluster(directory: Path, nodes: int = 3, configuration: str = CONFIGURATION) -> Iterator[Site]:
    """Run an embedded cluster for the duration of the block. No server may have logged a traceback by its end."""
    site = Site(directory, nodes)
    try:
        site.shell("-w", "cluster", "start", "--embedded", str(nodes))
        if configuration:
            site.load(configuration)
        yield site
    finally:
        for server in site.servers.values():
            server.process.kill()
            server.process.communicate()
        for name in site.cluster.names * 2:  # a surviving node may fence, and so restart, one that was killed
            site.kill_node(name)
    for server in site.servers.values():
        assert "Traceback" not in server.log.read_text(), server.log.read_text()
