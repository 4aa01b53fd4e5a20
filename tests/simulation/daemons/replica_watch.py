"""The executor's real `ReplicaWatch` in virtual time, with the real query and the real client of the attribute manager.

Only the socket, the clock, the random tokens and the query's commands are simulated.
"""

from __future__ import annotations

import asyncio
import errno
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.operation import OperationResult
from hashell.ra import server_queries
from hashell.ra.agent_types import AgentJob
from hashell.settings import NodeSettings
from hashell.stack.lrmd import replica_watch
from hashell.stack.wire.attrd import replica_reports
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.ipc.client import IpcError
from tests.simulation.daemons.process import Connection, Process
from tests.simulation.programs import VirtualLoop

if TYPE_CHECKING:
    from tests.simulation.daemons.executor import ExecutorProcess


class ExecutorLoop(VirtualLoop):
    """An event loop that freezes and ends with its process.

    It replaces the product's globals only during a callback, because other tests in this process need the real ones.
    """

    def __init__(self, process: Process, replacements: Sequence[tuple[object, str, object]]) -> None:
        super().__init__(process.node)
        self._process, self._globals = process, replacements

    def _run(self, handle: asyncio.TimerHandle) -> None:
        if not handle.cancelled():
            self._process.take(partial(self._run_patched, handle))

    def _run_patched(self, handle: asyncio.TimerHandle) -> None:
        originals = [(module, name, getattr(module, name)) for module, name, _ in self._globals]
        for replacement in self._globals:
            setattr(*replacement)
        try:
            super()._run(handle)
        finally:
            for original in originals:
                setattr(*original)


class SimulatedAttrdClient(AttrdClient):
    """A client of the simulated attribute manager on the process's node."""

    def __init__(self, process: Process, timeout: float) -> None:
        super().__init__(NodeSettings(), process.name, timeout=timeout)
        self._process = process
        self._link: Connection | None = None
        self._replies: deque[asyncio.Future] = deque()

    async def _request(self, element: etree._Element) -> etree._Element:
        if self._link is None or not self._link.open:
            manager = self._process.node.processes.get("attrd")
            if manager is None or not manager.ready:
                raise IpcError(errno.ECONNREFUSED, "the attribute manager is not running")
            self._link = Connection(self._process, manager, self._receive, self._lose)
        self._link.send(element)
        reply = asyncio.get_running_loop().create_future()
        self._replies.append(reply)
        timer = reply.get_loop().call_later(self._timeout, _fail, reply, TimeoutError())
        answer = await reply
        timer.cancel()
        return answer

    def _receive(self, element: etree._Element) -> None:
        if not (reply := self._replies.popleft()).done():
            reply.set_result(element)

    def _lose(self) -> None:
        while self._replies:
            _fail(self._replies.popleft(), IpcError(errno.ENOTCONN, "lost the connection to the attribute manager"))


def _fail(reply: asyncio.Future, error: Exception) -> None:
    if not reply.done():
        reply.set_exception(error)


class WatchedAgents:
    """Runs the replica's agent through the watch, as `hashell.stack.lrmd.daemon` does."""

    def __init__(self, executor: ExecutorProcess) -> None:
        node, world = executor.node, executor.world
        tokens = SimpleNamespace(urandom=lambda size: world.number().to_bytes(size))
        log = SimpleNamespace(warning=lambda text, *values: world.note(f"{node.name} lrmd: {text % values}"))
        replacements = (
            (replica_watch, "time", SimpleNamespace(monotonic=lambda: node.monotonic)),
            (replica_watch, "log", log),
            (replica_watch, "os", tokens),
            (replica_reports, "os", tokens),
            (server_queries, "run_command", node.machine.replica.run_command),
        )
        self._machine, self._loop = node.machine, ExecutorLoop(executor, replacements)
        self._watch = replica_watch.ReplicaWatch(NodeSettings(), lambda name: name in executor.core.resources)
        self._watch._attrd = SimulatedAttrdClient(executor, self._watch._attrd._timeout)
        self._watch._tasks = SimpleNamespace(start=self._loop.spawn)
        self._action: asyncio.Task | None = None

    def run(self, job: AgentJob, done: Callable[[OperationResult], None]) -> None:
        async def run() -> None:
            result = await self._watch.run(job, self._run_agent)
            self._machine.replica.record_result(job.action)
            done(result)

        self._action = self._loop.spawn(run())

    def kill(self) -> None:
        if self._action is not None:
            self._action.cancel()

    async def _run_agent(self, job: AgentJob) -> OperationResult:
        ended = self._loop.create_future()
        self._machine.run(job, lambda result: ended.done() or ended.set_result(result))
        return await ended
