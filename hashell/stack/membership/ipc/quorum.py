"""The quorum service for local clients, event models v0 and v1 (docs/protocols/ipc.md 4.4)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hashell.stack.effects import Effect
from hashell.stack.membership.effects import NodelistChanged, QuorumChanged, Refused
from hashell.stack.membership.ipc.callers import Callers
from hashell.stack.membership.ipc.lockspace_gate import LockspaceGate
from hashell.stack.membership.ipc.service_base import Service
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.wire.corosync import quorum
from hashell.stack.wire.corosync.binary_codec import CsError, Message
from hashell.stack.wire.ipc.server import Connection


class QuorumService(Service):
    codec = quorum.CODEC
    effects = (NodelistChanged, QuorumChanged)

    def __init__(self, host: RingHost, callers: Callers, gate: LockspaceGate) -> None:
        super().__init__(host, callers)
        self._gate = gate
        self._models: dict[int, int] = {}
        self._tracks: dict[int, int] = {}

    def tell(self, clients: Sequence[int], event: Message) -> None:
        for connection in filter(None, map(self.connections.get, clients)):
            self._gate.send(connection, event.encode())

    def closed(self, client: int) -> None:
        self._models.pop(client, None)
        self._tracks.pop(client, None)

    def handle(self, client: int, connection: Connection, request: Any) -> None:
        core = self.node.quorum
        match request:
            case quorum.GetQuorate():
                self.reply(connection, quorum.QuorateReply(int(core.quorate)))
            case quorum.GetType():
                self.reply(connection, quorum.TypeReply(int(core.provider)))
            case quorum.ModelGetType():
                if request.model not in (quorum.MODEL_V0, quorum.MODEL_V1):
                    raise Refused(CsError.INVALID_PARAM)
                self._models[client] = request.model
                self.reply(connection, quorum.ModelTypeReply(int(core.provider)))
            case quorum.TrackStart():
                if client in self._tracks:
                    raise Refused(CsError.EXIST)
                self._tracks[client] = request.flags
                if request.flags & (quorum.TRACK_CURRENT | quorum.TRACK_CHANGES):
                    self._first(client)
                connection.respond(request.ack())
            case quorum.TrackStop():
                if self._tracks.pop(client, None) is None:
                    raise Refused(CsError.NOT_EXIST)
                connection.respond(request.ack())

    def _first(self, client: int) -> None:
        core = self.node.quorum
        if self._models.get(client) == quorum.MODEL_V1:
            self.tell((client,), quorum.NodelistEvent(core.ring[0], core.ring[1], core.members, (), ()))
        self._send_quorum_state((client,), QuorumChanged(core.quorate, core.ring, core.members))

    def _send_quorum_state(self, clients: tuple[int, ...], event: QuorumChanged) -> None:
        new = tuple(c for c in clients if self._models.get(c) == quorum.MODEL_V1)
        old = tuple(c for c in clients if c not in new)
        if old:
            self.tell(old, quorum.Notification(int(event.quorate), event.ring[1], event.members))
        if new:
            self.tell(new, quorum.QuorumEvent(int(event.quorate), *event.ring, event.members))

    def _list_subscribers(self) -> tuple[int, ...]:
        wanted = quorum.TRACK_CHANGES | quorum.TRACK_CHANGES_ONLY
        return tuple(c for c, flags in self._tracks.items() if flags & wanted)

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, QuorumChanged):
            self._send_quorum_state(self._list_subscribers(), effect)
        elif isinstance(effect, NodelistChanged):
            clients = tuple(c for c in self._list_subscribers() if self._models.get(c) == quorum.MODEL_V1)
            if clients:
                event = quorum.NodelistEvent(*effect.ring, effect.members, effect.joined, effect.left)
                self.tell(clients, event)
