"""The cpg service for local clients (docs/protocols/ipc.md 4.3)."""

from __future__ import annotations

from typing import Any

from hashell.stack.effects import Effect
from hashell.stack.membership.effects import CpgConfchg, CpgTotemConfchg, DeliverCpg, Refused, SyncState
from hashell.stack.membership.ipc.callers import Callers
from hashell.stack.membership.ipc.iterators import Iterators
from hashell.stack.membership.ipc.service_base import Service
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.wire.corosync import cpg
from hashell.stack.wire.corosync.binary_codec import CsError, Request
from hashell.stack.wire.ipc.server import Connection

HOLD = 2
# The daemons trust every message in these groups to come from a peer daemon.
DAEMONS_GROUPS = ("cib", "crmd", "attrd", "stonith-ng", "hashell-tickle")


class CpgService(Service):
    """The CPG IPC service. Clients that send faster than the ring are throttled; no message is dropped."""

    codec = cpg.CODEC
    effects = (DeliverCpg, CpgConfchg, CpgTotemConfchg, SyncState)

    def __init__(self, host: RingHost, callers: Callers) -> None:
        super().__init__(host, callers)
        self._iterators = Iterators()
        self.held = False

    def opened(self, client: int) -> None:
        self.node.cpg.connect(client)
        if self.held:
            self.connections[client].set_flow_control(HOLD)

    def closed(self, client: int) -> None:
        self._iterators.forget(client)
        self.host.perform(self.node.cpg_disconnect(client, self.host.now()))

    def named(self, request: Any) -> str:
        """Return the name under which a CPG request is looked up in the table of client permissions.

        This is normally the request's class name. A request to join a cluster daemon's process group gets a name of its
        own, because it needs more privileges than other joins.
        """
        if isinstance(request, cpg.Join) and request.group.rstrip(b"\0").decode(errors="replace") in DAEMONS_GROUPS:
            return "Join a daemon's group"
        return super().named(request)

    def handle(self, client: int, connection: Connection, request: Any) -> None:
        node = self.node
        now = self.host.now()
        match request:
            case cpg.Mcast():
                self.host.perform(node.call(lambda: node.cpg.mcast(client, request.data)))
                self.update_flow_control()
            case cpg.PartialMcast():
                effects = node.cpg_partial(client, request.data, request.total, request.kind, now)
                self._confirm(connection, request, effects)
                self.update_flow_control()
            case cpg.Join():
                effects = node.cpg_join(client, request.group, request.pid, now, request.flags)
                self._confirm(connection, request, effects)
            case cpg.Leave():
                self._confirm(connection, request, node.cpg_leave(client, now))
            case cpg.Membership():
                members = node.cpg.membership(request.group)
                self.reply(connection, cpg.MembershipReply(members))
            case cpg.LocalGet():
                self.reply(connection, cpg.LocalReply(node.node_id))
            case cpg.Finalize():
                connection.respond(request.ack())
            case _:
                self._iterate(client, connection, request)

    def _confirm(self, connection: Connection, request: Request, effects: list[Effect]) -> None:
        """Acknowledge a CPG client's request before sending the events it caused, so that the reply arrives first."""
        connection.respond(request.ack())
        self.host.perform(effects)

    def refuse(self, connection: Connection, request: Any, code: int) -> None:
        if not isinstance(request, cpg.Mcast):
            super().refuse(connection, request, code)

    def update_flow_control(self) -> None:
        """Enable flow control while the ring's send queue is full, and disable it when there is room."""
        held = not self.node.has_room()
        if held != self.held:
            self.held = held
            self.host.after_packet = self.update_flow_control if held else None
            for connection in list(self.connections.values()):
                connection.set_flow_control(HOLD if held else 0)

    def _iterate(self, client: int, connection: Connection, request: Any) -> None:
        if isinstance(request, cpg.IterInit):
            handle = self.callers.number()
            self._iterators.begin(client, handle, self._entries(request))
            self.reply(connection, cpg.IterHandle(handle))
        elif isinstance(request, cpg.IterNext):
            self.reply(connection, self._iterators.next(client, request.handle))
        elif isinstance(request, cpg.IterFinalize):
            self._iterators.end(client, request.handle)
            connection.respond(request.ack())

    def _entries(self, request: cpg.IterInit) -> list[cpg.IterEntry]:
        core = self.node.cpg
        if request.kind == cpg.ITER_NAME_ONLY:
            return [cpg.IterEntry(group, 0, 0) for group in core.groups()]
        if request.kind not in (cpg.ITER_ONE_GROUP, cpg.ITER_ALL):
            raise Refused(CsError.INVALID_PARAM)
        return [
            cpg.IterEntry(p.group, p.nodeid, p.pid)
            for p in core.processes
            if request.kind == cpg.ITER_ALL or p.group == request.group
        ]

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, DeliverCpg):
            group, nodeid, pid, data = effect.group, effect.nodeid, effect.pid, effect.data
            if effect.fragment:
                self.tell(effect.clients, cpg.PartialDeliver(group, nodeid, pid, effect.total, effect.fragment, data))
            else:
                self.tell(effect.clients, cpg.Deliver(group, nodeid, pid, data))
        elif isinstance(effect, CpgConfchg):
            self.tell(effect.clients, cpg.Confchg(effect.group, effect.members, effect.left, effect.joined))
        elif isinstance(effect, CpgTotemConfchg):
            self.tell(effect.clients, cpg.TotemConfchg(*effect.ring, effect.members))
        elif isinstance(effect, SyncState):
            self.update_flow_control()
