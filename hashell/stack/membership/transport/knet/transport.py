"""Socket I/O for the knet transport, with one UDP socket per link for both sending and receiving."""

from __future__ import annotations

import asyncio
import errno
import logging
import os
import socket
from collections.abc import Callable

from hashell.model.diagnostics import HashellError
from hashell.stack.membership.totem.packets import MCAST
from hashell.stack.membership.transport.knet.config import KnetConfig, LinkConfig
from hashell.stack.membership.transport.knet.frames import KnetError
from hashell.stack.membership.transport.knet.link import Link
from hashell.stack.membership.transport.knet.state_machine import KnetCore, crypto_of
from hashell.stack.membership.transport.link_status import LinkReport
from hashell.stack.membership.transport.sockets import (
    SendErrorLog,
    bind_udp_socket,
    disable_fragmentation,
    drain,
    is_address_missing,
    read_datagrams,
)
from hashell.stack.process_setup import log_level

_LATE = 0.5

log = logging.getLogger(__name__)


class KnetTransport:
    """Sends and receives Totem packets with the knet protocol, using one UDP socket per link.

    The transport calls `deliver(data, address)` for each received Totem packet, and `garbage(kind, address, text)` for
    each rejected one. It calls `link_changed(node, link number, up)` from the event loop when a link goes up or down.
    """

    def __init__(
        self,
        config: KnetConfig,
        deliver: Callable[[bytes, str], None],
        garbage: Callable[[str, str, str], None],
        link_changed: Callable[[int, int, bool], None] = lambda node, number, up: None,
    ) -> None:
        self.local = config.node_id
        self._link_changed = link_changed
        self.core = KnetCore(config, self._transmit, deliver, self._log, lambda: os.urandom(16), self._changed)
        self._deliver = deliver
        self._garbage = garbage
        self._sockets: dict[int, socket.socket] = {}
        self._complaints = SendErrorLog()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._ticker: asyncio.TimerHandle | None = None
        self._last_tick = 0.0

    # -------------------------------------------------------------- lifecycle

    def open(self) -> None:
        """Bind every link and begin to ping, on the running loop. Raises HashellError(PortInUse).

        The address of one link is enough, because a host may not configure an interface that has no carrier.
        """
        self._loop = asyncio.get_running_loop()
        links = self.core.config.links
        missing = [link for link in links if is_address_missing(link.local)]
        try:
            for link in links:
                self._bind(link, may_be_missing=len(missing) < len(links))
        except HashellError:
            self.close()
            raise
        for link in missing:
            log.warning("link %d stays down until this host has the address %s", link.number, link.local)
        self._last_tick = self._loop.time()
        self._tick()

    def close(self) -> None:
        if self._ticker is not None:
            self._ticker.cancel()
            self._ticker = None
        for number in list(self._sockets):
            self._unbind(number)

    def _bind(self, link: LinkConfig, *, may_be_missing: bool = False) -> None:
        assert self._loop is not None
        sock = bind_udp_socket(link.local, link.port, may_be_missing=may_be_missing)
        disable_fragmentation(sock)
        self._sockets[link.number] = sock
        self._loop.add_reader(sock, self._readable, link.number, sock)

    def _unbind(self, number: int) -> None:
        sock = self._sockets.pop(number)
        if self._loop is not None:
            self._loop.remove_reader(sock)
        sock.close()

    def reconfigure(self, config: KnetConfig) -> bool:
        """Apply new links, peers and settings. Return True if the key changed; `switch_key` then activates it.

        Raises HashellError if a new link's address cannot be bound, leaving the changes made so far in place.
        """
        before = self.core.config
        self.core.configure(config)
        old = {link.number: (link.local, link.port) for link in before.links}
        new = {link.number: (link.local, link.port) for link in config.links}
        for number in list(self._sockets):
            if new.get(number) != old.get(number):
                self._unbind(number)
        for link in config.links:
            if link.number not in self._sockets:
                self._bind(link)
        if config.crypto() == before.crypto():
            return False
        self.core.keys.prepare(crypto_of(config))
        self.core.keys_changed()
        return True

    def switch_key(self) -> None:
        """During an authkey change, start sending with the new key while still accepting packets with the old one."""
        self.core.keys.switch()

    def forget_key(self) -> None:
        """Discard the previous knet encryption key. Call this once every node has switched to the new key."""
        self.core.keys.finish()
        self.core.keys_changed()

    # ---------------------------------------------------------------- packets

    def send(self, dest: int, data: bytes) -> None:
        """Send to node `dest`, or to all nodes for 0. Packets for the local node go through the event loop."""
        if self._loop is None or not self._sockets:
            return
        if dest != self.local:
            self.core.send(dest, data)
        if dest == self.local or (dest == 0 and data[3] != MCAST):
            self._loop.call_soon(self._loopback, data)

    def flush(self) -> int:
        """Discard all pending datagrams and return their number."""
        return sum(drain(sock) for sock in self._sockets.values())

    def _loopback(self, data: bytes) -> None:
        if self._sockets:
            self._deliver(data, "")

    def _transmit(self, link: Link, packet: bytes) -> bool:
        sock = self._sockets.get(link.number)
        if sock is None:
            return True
        try:
            sock.sendto(packet, link.target)
        except OSError as error:
            if error.errno == errno.EMSGSIZE:
                return False
            self._complaints.log_once(link.target, error)
        return True

    def _readable(self, number: int, sock: socket.socket) -> None:
        assert self._loop is not None
        now = self._loop.time()
        for data, source in read_datagrams(sock):
            try:
                self.core.received(number, data, source, now)
            except KnetError as error:
                self._garbage(error.kind, source[0], error.text)

    # ------------------------------------------------------------------ timer

    def _tick(self) -> None:
        assert self._loop is not None
        now = self._loop.time()
        late = now - self._last_tick - self.core.step
        if late > _LATE:
            self.core.pause(late)
        self._last_tick = now
        self.core.tick(now)
        self._ticker = self._loop.call_later(self.core.short_step, self._retry_pings)

    def _retry_pings(self) -> None:
        assert self._loop is not None
        now, due = self._loop.time(), self._last_tick + self.core.step
        if self.core.insist(now) and now + self.core.short_step < due:
            self._ticker = self._loop.call_later(self.core.short_step, self._retry_pings)
        else:
            self._ticker = self._loop.call_at(due, self._tick)

    def _changed(self, link: Link) -> None:
        # Deferred, because the callback may send and the core is not re-entrant.
        assert self._loop is not None
        self._loop.call_soon(self._link_changed, link.node, link.number, link.connected)

    def _log(self, level: str, text: str) -> None:
        log.log(log_level(level), "%s", text)

    # ---------------------------------------------------------------- reports

    def links(self, node: int) -> list[LinkReport]:
        """Return the status of each link to a node, which may be the local one, or [] if it is unknown."""
        assert self._loop is not None
        now = self._loop.time()
        if node == self.local:
            return [LinkReport(c.number, c.local, c.local, True, 0) for c in self.core.config.links]
        peer = self.core.peers.get(node)
        return [] if peer is None else [self._report(link, now) for _, link in sorted(peer.links.items())]

    def _report(self, link: Link, now: float) -> LinkReport:
        size, loss = self.core.data_size(link), link.loss(now)
        return LinkReport(link.number, link.config.local, link.target[0], link.connected, size, loss, link.counters)
