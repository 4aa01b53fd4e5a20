"""The cfg service for local clients (docs/protocols/ipc.md 4.6)."""

from __future__ import annotations

import logging
from typing import Any

from hashell.stack.effects import Effect
from hashell.stack.log_file import LogFile
from hashell.stack.membership.effects import AskShutdown, Refused, ShutdownReply
from hashell.stack.membership.ipc.service_base import Service
from hashell.stack.wire.corosync import cfg
from hashell.stack.wire.corosync.binary_codec import CsError
from hashell.stack.wire.ipc.server import Connection


class CfgService(Service):
    codec = cfg.CODEC
    effects = (AskShutdown, ShutdownReply)

    def closed(self, client: int) -> None:
        self.host.perform(self.node.call(lambda: self.node.cfg.disconnect(client)))

    def handle(self, client: int, connection: Connection, request: Any) -> None:
        core = self.node.cfg
        host = self.host
        match request:
            case cfg.LocalGet():
                self.reply(connection, cfg.LocalReply(self.node.node_id))
            case cfg.RingStatusGet():
                self.reply(connection, self._rings())
            case cfg.RingReenable():
                raise Refused(CsError.NOT_SUPPORTED)
            case cfg.GetNodeAddrs():
                wanted = host.facts.config.addresses.get(request.nodeid or self.node.node_id)
                if wanted is None:
                    raise Refused(CsError.NOT_EXIST)
                self.reply(connection, cfg.NodeAddrsReply.of(wanted))
            case cfg.NodeStatusGet():
                self._status(connection, request)
            case cfg.TryShutdown():
                host.perform(self.node.call(lambda: core.try_shutdown(client, request.flags)))
            case _:
                self._handle_simple_request(client, request)
                connection.respond(request.ack())

    def _handle_simple_request(self, client: int, request: Any) -> None:
        core = self.node.cfg
        match request:
            case cfg.KillNode():
                if request.nodeid not in self.node.members:
                    raise Refused(CsError.NOT_EXIST)
                self.host.perform(self.node.call(lambda: core.kill(request.nodeid, request.reason)))
            case cfg.ReloadConfig():
                self.host.perform(self.node.call(lambda: core.reload(client)))
            case cfg.ReplyToShutdown():
                self.host.perform(self.node.call(lambda: core.reply_shutdown(client, bool(request.answer))))
            case cfg.TrackStart():
                core.track(client)
            case cfg.TrackStop():
                core.untrack(client)
            case cfg.ReopenLog():
                _reopen_log()

    def _rings(self) -> cfg.RingStatusReply:
        """Return the status of each local link, with one character per node: 3 = up, 1 = down, n = this node."""
        transport = self.host.transport
        own = transport.links(self.node.node_id)
        if not self.host.facts.knet:
            # With udpu, Corosync reports the last peer's address as its own, and tools expect that.
            others = [links[0] for node, links in self.host.facts.config.addresses.items() if node != self.node.node_id]
            shown = (others or [self.host.facts.config.addresses[self.node.node_id][0]])[-1]
            return cfg.RingStatusReply((f"0 {shown}",), ("OK",))
        names, every = [], []
        for link in own:
            states = ""
            for node in sorted(self.host.facts.config.addresses):
                found = [r for r in transport.links(node) if r.number == link.number]
                states += "n" if node == self.node.node_id else "3" if found and found[0].connected else "1"
            names.append(f"{link.number} {link.local}")
            every.append(states)
        return cfg.RingStatusReply(tuple(names), tuple(every))

    def _status(self, connection: Connection, request: cfg.NodeStatusGet) -> None:
        if request.version != cfg.NODE_STATUS_VERSION:
            self.reply(connection, cfg.NodeStatusRefusal(error=CsError.NOT_SUPPORTED))
            return
        node = request.nodeid
        if node not in self.host.facts.config.addresses:
            raise Refused(CsError.NOT_EXIST)
        member = node in self.node.members
        links = []
        for report in self.host.transport.links(node):
            connected = member if report.connected is None else report.connected
            mtu = report.mtu or self.node.config.totem.net_mtu
            # With udpu, Corosync reports the peer's address as the source, and no destination.
            ends = (report.local, report.remote) if self.host.facts.knet else (report.remote, "")
            links.append(cfg.LinkStatus(1, int(connected), 0, mtu, *ends))
        here = int(any(link.connected for link in links))
        self.reply(connection, cfg.NodeStatusReply(node, here, 0, 0, 0, 0, 0, tuple(links)))

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, AskShutdown):
            self.tell(effect.clients, cfg.TestShutdown(effect.flags))
        elif isinstance(effect, ShutdownReply):
            connection = self.connections.get(effect.client)
            if connection is not None:
                connection.respond(cfg.TryShutdown(0).ack(effect.code))


def _reopen_log() -> None:
    """Reopen the log files after log rotation."""
    for handler in logging.getLogger().handlers:
        if isinstance(handler, LogFile):
            handler.reopen()
