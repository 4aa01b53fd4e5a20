"""The tickle daemon: connects `TickleCore` to this node's addresses and sockets, and to its process group.

It is a process of its own, and no other daemon waits for it. Its kernel calls may therefore block its event loop.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import time
from collections.abc import Collection
from contextlib import suppress

from hashell.model.faults import RECURRING
from hashell.settings import NodeSettings
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon
from hashell.stack.fencing_lease.network_interfaces import read_address_events, watch_interfaces
from hashell.stack.tickle import messages, sockets
from hashell.stack.tickle.addresses import LocalAddresses
from hashell.stack.tickle.messages import Address
from hashell.stack.tickle.sender import TickleSender
from hashell.stack.tickle.state_machine import AbortSockets, Broadcast, Tickle, TickleCore
from hashell.stack.tickle.tracker import TICK_SECONDS, ConnectionTracker
from hashell.stack.wire.corosync import cpg
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, CpgClient
from hashell.stack.wire.ipc.client import IpcError

_POLL_SECONDS = 1.0
_RECONNECT_SECONDS = 0.5

log = logging.getLogger("tickle")


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the tickle daemon until `stop` is set, and return the exit code."""
    return await TickleDaemon(settings, stop).run()


class TickleDaemon(Daemon[TickleCore]):
    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "tickle", time.monotonic)
        self._addresses = LocalAddresses(settings.address_dir)
        self._senders: dict[Address, TickleSender] = {}  # of the active addresses
        self._turn = asyncio.Lock()
        self._events: socket.socket | None = None
        self._group: CpgClient | None = None
        self._nodeid = 0
        self._tracker = ConnectionTracker()
        self._has_addresses = asyncio.Event()
        self.actions |= {Broadcast: self._broadcast, Tickle: self._tickle, AbortSockets: self._abort_sockets}

    async def start_core(self) -> Started[TickleCore]:
        return TickleCore(), []

    async def start_serving(self) -> None:
        self._events = watch_interfaces()
        asyncio.get_running_loop().add_reader(self._events, self._read_events, self._events)
        self.tasks.start(self._stay_in_group())
        self.tasks.start(self._poll())
        self.tasks.start(self._follow_connections())

    async def close(self) -> None:
        if self._events is not None:
            asyncio.get_running_loop().remove_reader(self._events)
            self._events.close()
        for sender in self._senders.values():
            sender.cancel()
        self._tracker.close()
        await super().close()

    # -- addresses and sockets -------------------------------------------------------------------------------

    def _read_events(self, events: socket.socket) -> None:
        try:
            changes = read_address_events(events)
        except OSError:  # some were lost
            self._follow_addresses()
            return
        if changes:
            self._follow_addresses(removed={address for address, is_added in changes if not is_added})

    def _follow_addresses(self, removed: Collection[str] = ()) -> None:
        """Report each start and stop to the core. The `removed` addresses have stopped, even if they are back."""
        try:
            active = self._addresses.list_active()
        except OSError as error:
            log.warning("cannot list this node's virtual IPs: %s", error.strerror, extra=RECURRING.extra)
            return
        for address in [each for each in self._senders if each not in active or str(each) in removed]:
            self._stop(address)
        for address, interface in active.items():
            if address not in self._senders:
                self._start(address, interface)

    def _start(self, address: Address, interface: int) -> None:
        self._senders[address] = TickleSender(address, interface, self._turn)
        self._tracker.add(address, interface)
        self._has_addresses.set()
        self.deliver(lambda core: core.start(address, int.from_bytes(os.urandom(8)), self.now()))

    def _stop(self, address: Address) -> None:
        self._senders.pop(address).cancel()
        self._tracker.remove(address)
        if not self._senders:
            self._has_addresses.clear()
        connections: Collection[bytes] = ()
        with suppress(OSError):  # the regular scans report this
            connections = sockets.list_connections([address])[address]
        self.deliver(lambda core: core.stop(address, connections, self.now()))

    async def _poll(self) -> None:
        while True:
            if self._addresses.may_have_changed():
                self._follow_addresses()
            self.deliver(lambda core: core.expire(self.now()))
            await asyncio.sleep(_POLL_SECONDS)

    async def _follow_connections(self) -> None:
        while await self._has_addresses.wait():
            began = self.now()
            self._record_lasting(began)
            self._scan(began)
            await asyncio.sleep(began + TICK_SECONDS - self.now())

    def _record_lasting(self, now: float) -> None:
        if found := self._tracker.take_lasting(now):
            self.deliver(lambda core: core.record_lasting(found, self.now()))

    def _scan(self, now: float) -> None:
        """Pass all connections of the active addresses to the core, if a scan is due."""
        is_crowded = bool(self.core and self.core.is_crowded)
        has_young = bool(self.core and self.core.has_young_connections)
        try:
            found = self._tracker.scan_if_due(now, is_urgent=is_crowded, is_forced=has_young)
        except OSError as error:
            log.warning(
                "cannot list TCP connections: %s; clients may hang when a virtual IP moves. "
                "Load the kernel module tcp_diag, or set HASHELL_RELEASE_CLIENTS=no in /etc/default/hashell",
                error.strerror,
                extra=RECURRING.extra,
            )
            return
        if found is not None:
            self.deliver(lambda core: core.record_scan(found, self.now()))

    def _tickle(self, effect: Tickle) -> None:
        self._senders[effect.address].begin(effect.connections)

    def _abort_sockets(self, effect: AbortSockets) -> None:
        address = effect.address
        try:
            # In this order, no socket can be from a new start that this daemon has not noticed yet.
            stale = sockets.list_sockets([address])
            if stale and self._addresses.is_unusable(address):
                sockets.abort_sockets(stale)
                log.info("aborted %d connections of %s, which is now active on another node", len(stale), address)
        except OSError as error:
            log.warning(
                "cannot abort the connections of %s, which is now active on another node: %s; "
                "this needs CAP_NET_ADMIN and a kernel with CONFIG_INET_DIAG_DESTROY",
                address,
                error.strerror,
            )

    # -- the group -------------------------------------------------------------------------------------------

    async def _stay_in_group(self) -> None:
        """Join the group again whenever the membership daemon restarts, so that the peers' lists survive that."""
        while True:
            lost = asyncio.Event()
            group = CpgClient(self.settings, on_deliver=self._receive, on_confchg=self._set_members, on_lost=lost.set)
            self._group = group
            try:
                await group.connect()
                self._nodeid = await group.local_nodeid()
                await group.join(cpg.group_name(messages.GROUP))
                await lost.wait()
            except (IpcError, CorosyncError, CodecError, TimeoutError) as error:
                log.debug("waiting for the membership daemon: %s", error)
            finally:
                self._group = None
                await group.close()
            self.deliver(lambda core: core.disconnect(self.now()))
            await asyncio.sleep(_RECONNECT_SECONDS)

    def _set_members(self, change: cpg.Confchg) -> None:
        if self._senders:  # after an exclusion, they are blocked and must not be reported as active
            self._follow_addresses()
        members = [(member.nodeid, member.pid) for member in change.members]
        self.deliver(lambda core: core.set_members((self._nodeid, os.getpid()), members, self.now()))

    def _receive(self, _group: bytes, nodeid: int, pid: int, data: bytes) -> None:
        try:
            updates = messages.decode(data)
        except ValueError as error:
            log.warning("ignored a connection list from node %d: %s", nodeid, error)
            updates = []
        self.deliver(lambda core: core.receive((nodeid, pid), updates, self.now()))

    def _broadcast(self, effect: Broadcast) -> None:
        if self._group is not None:
            with suppress(IpcError):  # the loss of the connection is handled separately
                self._group.mcast(messages.encode(effect.updates))
