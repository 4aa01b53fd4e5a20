"""Runs a node's programs, such as agents, handlers and shell commands, in virtual time."""

from __future__ import annotations

import asyncio
import errno
from collections import deque
from collections.abc import Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.stack.wire.cib.client import CibClient
from hashell.stack.wire.ipc.client import IpcError
from tests.simulation.daemons.process import Connection, Process

if TYPE_CHECKING:
    from tests.simulation.node import Node


class VirtualLoop(asyncio.AbstractEventLoop):
    """An event loop whose callbacks are events of the simulation. They wait while the node is frozen."""

    def __init__(self, node: Node) -> None:
        self._node, self._net = node, node.world.net

    def spawn(self, work: Coroutine) -> asyncio.Task:
        """Start a coroutine in the background. An exception in it ends the run."""
        task = self.create_task(work)
        task.add_done_callback(lambda _: task.cancelled() or task.result())
        return task

    def time(self) -> float:
        return self._net.now

    def call_at(self, when, callback, *args, context=None):
        handle = asyncio.TimerHandle(when, callback, args, self, context)
        self._net.when(max(when, self.time()), partial(self._run, handle))
        return handle

    def call_later(self, delay, callback, *args, context=None):
        return self.call_at(self.time() + delay, callback, *args, context=context)

    def call_soon(self, callback, *args, context=None):
        return self.call_later(0.0, callback, *args, context=context)

    def create_future(self):
        return asyncio.Future(loop=self)

    def create_task(self, coro, **options):
        return asyncio.Task(coro, loop=self, **options)

    async def run_in_executor(self, executor, func, *args):
        return func(*args)

    def get_debug(self) -> bool:
        return False

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if "handle" in context:  # The others are reports of the garbage collector.
            raise context["exception"]

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """Leave the handle in the queue, where `_run` skips it."""

    def _run(self, handle: asyncio.TimerHandle) -> None:
        if handle.cancelled():
            return
        if self.time() < self._node.frozen_until:
            self._net.when(self._node.frozen_until, partial(self._run, handle))
            return
        asyncio._set_running_loop(self)
        try:
            handle._run()
        finally:
            asyncio._set_running_loop(None)


class _CibSocket:
    """Stands in for the IPC connection of a `CibClient`."""

    def __init__(self, client: CibClient, node: Node, process: Process | None, loop: VirtualLoop) -> None:
        self._node, self._on_event, self._on_lost = node, client._event, client._lost
        self._process, self._loop = process, loop
        self._link: Connection | None = None
        self._requests: deque[asyncio.Future] = deque()

    @property
    def connected(self) -> bool:
        return self._link is not None and self._link.open and self._link.server.alive

    async def connect(self, *_timeouts: object) -> None:
        manager = self._node.processes.get("cib")
        if manager is None or not manager.ready:
            raise IpcError(errno.ECONNREFUSED, "the CIB manager is not running")
        self._requests.clear()
        self._link = Connection(self._process or Process(self._node), manager, self._receive, self._lose)

    def send(self, element: etree._Element) -> None:
        if not self.connected:
            raise IpcError(errno.ENOTCONN, "not connected to the CIB manager")
        self._link.send(element)

    async def request(self, element: etree._Element) -> etree._Element:
        self.send(element)
        self._requests.append(asyncio.get_running_loop().create_future())
        return await self._requests[-1]

    async def close(self) -> None:
        if self.connected:
            self._link.client_gone()

    def _receive(self, element: etree._Element) -> None:
        if element.tag != "ack" and element.get("cib_op") != "register":
            self._loop.call_soon(self._on_event, copy_tree(element))
        elif self._requests and not (reply := self._requests.popleft()).done():
            reply.set_result(element)

    def _lose(self) -> None:
        for reply in self._requests:
            if not reply.done():
                reply.set_exception(IpcError(errno.ENOTCONN, "lost the connection to the CIB manager"))
        self._on_lost()


def attach_client(
    client: CibClient, node: Node, process: Process | None = None, loop: VirtualLoop | None = None
) -> CibClient:
    """Make a real client use the CIB manager of a simulated node, and return it. A daemon passes its own loop."""
    client._ipc = _CibSocket(client, node, process, loop or node.machine.loop)
    return client
