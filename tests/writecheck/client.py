"""The client that writes through all nodes and records their answers."""

from __future__ import annotations

import secrets
import threading
import time
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from itertools import count

from tests.writecheck.history import Attempt
from tests.writecheck.store import Store


class Client:
    """A context manager that offers each node a new write every `interval` seconds.

    It ignores where the cluster placed the service, because it has to find writers that the cluster is unaware of.
    """

    def __init__(self, store: Store, nodes: Sequence[str], interval: float = 0.25) -> None:
        self._store = store
        self._nodes = nodes
        self._interval = interval
        self._history: list[Attempt] = []
        self._stopped = threading.Event()
        self._pool = ThreadPoolExecutor(len(nodes))
        self._writers: list[Future[None]] = []

    def __enter__(self) -> Client:
        self._writers = [self._pool.submit(self._keep_writing, node) for node in self._nodes]
        return self

    def __exit__(self, *_exception: object) -> None:
        self._stopped.set()
        self._pool.shutdown()
        for writer in self._writers:
            writer.result()  # A crashed thread must not pass for a node that stopped writing.

    @property
    def history(self) -> list[Attempt]:
        """The attempts answered so far."""
        return self._history.copy()

    def _keep_writing(self, node: str) -> None:
        for number in count():
            key, value, sent = f"{node}-{number:06}", secrets.token_hex(32), time.monotonic()
            with suppress(OSError):  # The store may keep or drop an unanswered write.
                acknowledged = self._store.write(node, key, value)
                self._history.append(Attempt(node, key, value, sent, time.monotonic(), acknowledged))
            if self._stopped.wait(self._interval):
                return
