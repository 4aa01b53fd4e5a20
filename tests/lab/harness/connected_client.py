"""A web client that keeps its connection, sets no timeout, and reconnects after an error."""

from __future__ import annotations

import http.client
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.lab.harness.peerlab import NET, wait_for

#: The client's address on the lab's bridge, which the caller must have added.
CLIENT_ADDRESS = f"{NET}.254"
#: The seconds between two requests.
PAUSE = 0.01


@contextmanager
def connect(address: str, port: int = 80) -> Iterator[list[float]]:
    """Run the client, and yield the growing list of the times of its answers once it has one."""
    answers: list[float] = []
    ended = threading.Event()

    def ask() -> None:
        connection = http.client.HTTPConnection(address, port, source_address=(CLIENT_ADDRESS, 0))
        while not ended.wait(PAUSE):
            try:
                connection.request("GET", "/")
                connection.getresponse().read()
                answers.append(time.monotonic())
            except (OSError, http.client.HTTPException):
                connection.close()
        connection.close()

    threading.Thread(target=ask, daemon=True).start()
    try:
        wait_for("the first answer", lambda: answers, 60, 0.05)
        yield answers
    finally:
        ended.set()
