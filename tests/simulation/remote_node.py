"""The remote node of a whole simulated cluster: its executor, its power, and the invariants of its resource.

Unlike the scripted remote nodes of `remotes.py`, it is reached over TCP connections that a partition can stall.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.stack.crmd import effects as fx
from tests.simulation.judge import Disruption
from tests.simulation.node import EPOCH
from tests.simulation.sites import JOB, REMOTE
from tests.simulation.waivers import Check

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster
    from tests.simulation.daemons.remote import RemoteSocket
    from tests.simulation.node import Node


class RemoteNode:
    name = REMOTE

    def __init__(self, world: Cluster) -> None:
        self._world = world
        self.up = True
        self.started = 0.0  #: when its executor started
        self.active: set[str] = set()  #: from the beginning of a start to the end of a stop
        self.dead: set[str] = set()  #: the resources that have died here, until their next start, stop or probe
        self.sockets: list[RemoteSocket] = []  #: oldest first
        self.recurring: dict[str, Operation] = {}  #: monitors by resource
        self.shares_network = True  #: only the largest partition reaches it; otherwise all do
        self._hosts: set[int] = set()  #: the connection hosts since the cluster was calm
        self._newest: RemoteSocket | None = None
        self._queue: deque[Operation] = deque()

    @property
    def host(self) -> str:
        """The member that runs the connection, or ''. A member that stops in maintenance keeps its resources."""
        socket = self._newest
        return socket.node.name if socket and (socket.is_open or socket.is_left_behind) else ""

    def is_reachable_from(self, node: Node) -> bool:
        cells = list(self._world.net.cells.values())
        return self.up and (not self.shares_network or self._world.net.cells[node.id] == max(cells, key=cells.count))

    # -- the executor ----------------------------------------------------------------------------------------

    def accept(self, socket: RemoteSocket) -> None:
        """Register a client, and notify the earlier ones."""
        self._world.note(f"{socket.node.name} connects to {self.name}")
        for other in self.sockets:
            other.reply(lambda core, now: core.remote_taken_over(self.name, now))
        self.sockets.append(socket)
        self._newest = socket
        self._hosts.add(socket.node.id)

    def disconnect(self, socket: RemoteSocket) -> None:
        self.sockets.remove(socket)
        if not self.sockets:
            self.recurring.clear()

    def execute(self, socket: RemoteSocket, order: fx.ExecutorEffect) -> None:
        """Perform a request, unless it comes from a displaced host, which the real executor refuses too."""
        if socket is not self._newest:
            self._world.note(f"{self.name} refuses a request of {socket.node.name}")
        elif isinstance(order, fx.CancelOperation):
            self.recurring.pop(order.resource, None)
            socket.reply(lambda core, now: core.operation_cancelled(order.token, 0, now))
        elif isinstance(order, fx.ExecuteOperation):
            op = replace(order.operation, call_id=self._world.number())
            self._world.note(f"{socket.node.name} orders {op.key} on {self.name}")
            if op.interval_ms:
                self.recurring[op.resource] = op
            self._enqueue(op)

    def _enqueue(self, op: Operation) -> None:
        self._queue.append(op)
        if len(self._queue) == 1:
            self._begin(op)

    def _begin(self, op: Operation) -> None:
        if not op.interval_ms:
            self.dead.discard(op.resource)
        if op.action == "start":
            self.active.add(op.resource)
            self.check_exclusive(op.resource)
        elif op.action == "stop" and op.resource in self.active:
            self._world.judge.disruptions.append(Disruption("stop", op.resource, self.name))
            if not self.is_disturbed and not self._world.judge.waivers.covers(
                Check.KEEPS_RUNNING, self.name, op.resource
            ):
                self._world.violated(f"{op.resource} is stopped on {self.name}, which has had no trouble")
        self._world.at(self._world.operation_time(op.action), lambda: self._finish(op))

    def _finish(self, op: Operation) -> None:
        if not self._queue or self._queue[0] is not op:
            return
        self._queue.popleft()
        if op.action == "stop":
            self.active.discard(op.resource)
        if not op.interval_ms or self.recurring.get(op.resource) is op:
            rc = OcfCode.NOT_RUNNING if op.action == "monitor" and op.resource not in self.active else OcfCode.OK
            epoch = int(EPOCH + self._world.now)
            result = OperationResult(rc, ExecStatus.DONE, run_time=epoch, change_time=epoch)
            for socket in self.sockets:
                socket.reply(lambda core, now: core.remote_result(self.name, replace(op, result=result), now))
        if self._queue:
            self._begin(self._queue[0])

    # -- faults ----------------------------------------------------------------------------------------------

    def crash_job(self) -> None:
        self._world.judge.waivers.grant(Check.KEEPS_RUNNING, f"{JOB} has crashed", resources=[JOB])
        self.dead |= self.active & {JOB}
        self.active.discard(JOB)
        if JOB in self.recurring:
            self._enqueue(self.recurring[JOB])

    def restart_executor(self) -> None:
        """Drop all connections and operations. Resources keep running."""
        self._world.judge.waivers.grant(Check.NOT_FENCED, "its executor has failed", nodes=[self.name])
        self.started = self._world.now
        self._queue.clear()
        self.recurring.clear()
        sockets, self.sockets = self.sockets, []
        for socket in sockets if self.up else ():
            socket.reset()

    def power_off(self) -> None:
        self._world.note(f"power off {self.name}")
        self.up = False
        self.restart_executor()
        self.dead |= self.active
        self.active.clear()

    def boot(self) -> None:
        if not self.up:
            self._world.note(f"boot {self.name}")
            self.up, self.started = True, self._world.now

    def boot_later(self, seconds: float) -> None:
        self._world.at(seconds, self.boot)

    # -- invariants ------------------------------------------------------------------------------------------

    @property
    def is_disturbed(self) -> bool:
        """Whether this node or a connection host has had a fault, so that the job may be restarted or moved."""
        judge = self._world.judge
        return judge.waivers.covers(Check.NOT_FENCED, self.name) or bool(self._hosts & judge.at_risk)

    def check_exclusive(self, resource: str) -> None:
        if resource in self.active and len(holders := self._world.holders(resource)) > 1:
            self._world.violated(f"{resource} is active on {holders}")

    def check_fencing(self) -> None:
        """Raise Violation if this node is healthy and an undisturbed majority could have reconnected to it."""
        judge = self._world.judge
        if not judge.waivers.covers(Check.NOT_FENCED, self.name) and not judge.at_risk >= self._world.nodes.keys():
            self._world.violated(f"{self.name} is fenced, which has had no trouble")

    def find_instability(self) -> str:
        """Return how this node differs from one in a calm cluster, or ''."""
        if len(hosts := [socket.node.name for socket in self.sockets if socket.is_open]) != 1:
            return f"{self.name} is connected to {hosts}"
        return "" if JOB in self.active and JOB in self.recurring else f"{self.name} does not run and monitor {JOB}"

    def calm(self) -> None:
        self._hosts = {socket.node.id for socket in self.sockets if socket.is_open}
