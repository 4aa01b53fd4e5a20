"""Clients outside the cluster, which poll the service behind each virtual IP, and wait on open connections to it."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.faults.configuration import SERVICES
from tests.lab.harness import web_service
from tests.lab.harness.peerlab import HOME
from tests.lab.harness.waiting_clients import Wait, WaitingClients
from tests.lab.harness.web_service import Response

_INTERVAL, _TIMEOUT = 0.2, 1.0
#: A client counts as served if it got an answer within this time.
_RECENT_SECONDS = 1.0
_LATEST_BYTES = 256
#: How often a further waiting client connects, and how many of them an address has at most.
_WAIT_INTERVAL, _MOST_WAITS = 5.0, 100
_WEB_PORT = 80  # every host answers there, whatever its role


@contextlib.contextmanager
def polling(names: Sequence[str]) -> Iterator[None]:
    """Poll these virtual IPs for the duration of the block."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(web_service.create_client_host())
        for name in names:
            server = ":".join(map(str, SERVICES[name]))
            stack.enter_context(web_service.run_client(server, _locate_log(name), _INTERVAL, _TIMEOUT))
        yield


@contextlib.contextmanager
def waiting(waits: Mapping[str, list[Wait]]) -> Iterator[None]:
    """Keep adding silent connections to the list of each virtual IP. `polling` must be in effect."""
    closed = threading.Event()

    def connect(clients: WaitingClients, address: str, opened: list[Wait]) -> None:
        while not closed.wait(_INTERVAL):
            pending = [wait for wait in opened if wait.ended is None]
            if not pending or pending[-1].opened < time.monotonic() - _WAIT_INTERVAL:
                with contextlib.suppress(OSError):
                    opened.append(clients.connect(address, _WEB_PORT, _TIMEOUT))
            if len(pending) > _MOST_WAITS:
                opened.remove(pending[0])
                clients.close(pending[0])

    with WaitingClients() as clients, ThreadPoolExecutor() as pool:
        threads = [pool.submit(connect, clients, SERVICES[name][0], opened) for name, opened in waits.items()]
        try:
            yield
        finally:
            closed.set()
        for thread in threads:
            thread.result()


def find_server(name: str) -> int | None:
    """Return the node that answers at a virtual IP, or None if the client is not served."""
    answers = web_service.read_responses(_locate_log(name), _LATEST_BYTES)
    if answers and answers[-1].answered > time.monotonic() - _RECENT_SECONDS:
        return int(answers[-1].host.removeprefix("node"))
    return None


def read_answers(name: str, since: float) -> list[Response]:
    """Return the answers of a virtual IP from a time of `time.monotonic` on."""
    return [answer for answer in web_service.read_responses(_locate_log(name)) if answer.answered >= since]


def _locate_log(name: str) -> Path:
    return HOME / f"visits-{name}"
