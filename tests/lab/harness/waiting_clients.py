"""Clients that await a reply on an open connection, with default socket options, and a server that never sends it."""

from __future__ import annotations

import ctypes
import os
import resource
import select
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from hashell.stack.fencing_lease.network_interfaces import read_address_events, watch_interfaces
from tests.lab.harness.peerlab import PREFIX, Host, wait_for
from tests.lab.harness.web_service import VISITOR_ADDRESS

#: The ports of `start_server`. Connections to the second stay in the accept queue.
PORT, QUEUE_PORT = 7100, 7101
#: The hosts' IPv6 addresses are this prefix and their number.
NET6 = "fd00:81::"
#: The client host's network namespace has this number.
CLIENT_HOST = Host(int(VISITOR_ADDRESS.rpartition(".")[2]))
#: A connection of this age is known to all nodes, with a margin for a busy host.
SHARED_SECONDS = 3.0
_REQUEST = b"GET / HTTP/1.1\r\nHost: lab\r\n\r\n"
_NEW_NETWORK = 0x40000000


@dataclass(eq=False)
class Wait:
    """One client's connection. Times are those of `time.monotonic`."""

    opened: float
    host: str  #: that has accepted it; "" in the accept queue
    ended: float | None = None  #: when the client got an error or the end of the stream
    connection: socket.socket | None = field(default=None, repr=False)


def run_in_network(host: Host, *words: str, text: str | None = None) -> str:
    """Run one of this machine's programs in a host's network namespace, and return its output."""
    command = ["ip", "netns", "exec", f"{PREFIX}{host.number}", *words]
    return subprocess.run(command, input=text, text=True, stdout=subprocess.PIPE, check=True).stdout


def add_ipv6(host: Host) -> None:
    run_in_network(host, "ip", "address", "replace", f"{NET6}{host.number}/64", "dev", "eth0", "nodad")


def start_server(host: Host) -> None:
    """Start silent_server.py on a host, unless it runs already."""

    def is_listening() -> bool:
        return bool(run_in_network(host, "ss", "-Htln", f"sport = {QUEUE_PORT}"))

    if not is_listening():
        host.write("/root/silent_server.py", Path(__file__).with_name("silent_server.py").read_text())
        host.run("sh", "-c", f"setsid python3 /root/silent_server.py {PORT} >/dev/null 2>&1 &", check=True)
        wait_for(f"the server on {host.name}", is_listening, 30)


class WaitingClients:
    """Opens connections, by default from the client host, and records when each ends. Use it as a context manager.

    `starts` has the time at which each address was last added on one of the `watched` hosts. The kernel reports an
    IPv6 address only after duplicate address detection, although it may be usable before.
    """

    def __init__(self, watched: Iterable[Host] = ()) -> None:
        self.starts: dict[str, float] = {}
        self._watched = watched
        self._polled = 0.0
        self._events = select.epoll()
        self._sockets: dict[int, tuple[socket.socket, Callable[[], None]]] = {}
        self._lock = threading.RLock()
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._watch)

    def __enter__(self) -> Self:
        most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        for host in self._watched:
            with _enter_network(host):
                events = watch_interfaces()
            self._register(events, select.EPOLLIN, lambda events=events: self._record_starts(events))
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._closed.set()
        self._thread.join()
        for connection, _ in self._sockets.values():
            connection.close()
        self._events.close()

    def connect(
        self, address: str, port: int = PORT, timeout: float = 10, source_port: int = 0, source: Host = CLIENT_HOST
    ) -> Wait:
        """Send a request, read the server's name, and leave the connection waiting for more. Raises OSError."""
        with _enter_network(source):
            connection = socket.create_connection((address, port), timeout, ("", source_port) if source_port else None)
        try:
            connection.sendall(_REQUEST)
            words = [b""] if port == QUEUE_PORT else connection.recv(4096).split()
            if not words:
                raise ConnectionResetError
        except OSError:
            connection.close()
            raise
        wait = Wait(time.monotonic(), words[-1].decode(), connection=connection)
        self._register(connection, select.EPOLLRDHUP, lambda: self._end(wait))
        return wait

    def close(self, wait: Wait) -> None:
        with self._lock:
            if wait.connection is not None:
                del self._sockets[wait.connection.fileno()]
                self._events.unregister(wait.connection)
                wait.connection.close()
                wait.connection = None

    def _end(self, wait: Wait) -> None:
        self.close(wait)
        wait.ended = self._polled

    def _record_starts(self, events: socket.socket) -> None:
        self.starts |= {address: self._polled for address, is_added in read_address_events(events) if is_added}

    def _register(self, connection: socket.socket, mask: int, handler: Callable[[], None]) -> None:
        with self._lock:
            self._sockets[connection.fileno()] = connection, handler
            self._events.register(connection, mask)

    def _watch(self) -> None:
        while not self._closed.is_set():
            self._events.poll(0.1, 1)
            with self._lock:  # a descriptor's number must not be reused between the poll and its handler
                events = self._events.poll(0, len(self._sockets) + 1)
                self._polled = time.monotonic()  # closing thousands of sockets takes longer than resetting them
                for number, _ in events:
                    self._sockets[number][1]()


@contextmanager
def _enter_network(host: Host) -> Iterator[None]:
    """Have this thread create its sockets in a host's network namespace."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as original, open(f"/run/netns/{PREFIX}{host.number}") as wanted:
        if libc.setns(wanted.fileno(), _NEW_NETWORK):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        try:
            yield
        finally:
            libc.setns(original.fileno(), _NEW_NETWORK)
