"""Keeps the fencing lease's packet filter attached as network interfaces come and go.

It also watches the interfaces for virtual IPs if the resource manager, such as Pacemaker, does not report starting
them.

The work runs in a thread, because the kernel's RTNL lock can block for a second and the membership daemon must not miss
a token.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from pathlib import Path

from hashell.ra.virtual_ip.announcer import Announcer
from hashell.ra.virtual_ip.netlink import Netlink, NetworkInterface
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.fencing_lease.lease_guard import adopt, unblock
from hashell.stack.fencing_lease.network_interfaces import (
    EgressInterface,
    list_addresses,
    list_answering,
    list_interfaces,
    read_address_events,
    watch_interfaces,
    watch_queues,
)
from hashell.stack.fencing_lease.packet_filter import HOME, Filter, address_from_key, address_key

# Seconds until a failed attachment is retried. Meanwhile the node has no lease.
RETRY_SECONDS = 1.0


log = logging.getLogger(__name__)


class InterfaceWatcher:
    """Keeps the fencing lease's packet filter attached to all network interfaces as they change.

    `failure` explains why it is not attached, or is "". `notes` is the directory where the executor records started
    virtual IPs.
    """

    def __init__(self, found: Filter, notes: Path) -> None:
        self._notes = notes
        self._has_adopted = False
        self._down: set[int] = set()  # interfaces without a carrier
        self._announcer = Announcer()
        self.failure = "the lease filter is not attached to its interfaces yet"
        self._filter = found
        self._news: socket.socket | None = None
        self._listed: AddressTracker | None = None
        self._wanted: tuple[str, ...] = ()
        self._elsewhere: tuple[str, ...] = ()
        self.doubles = DuplicateAddresses(found)
        self._moves: list[tuple[str, bool]] = []  # unprocessed address events
        self._lost = False  # some events were lost
        self._watches_queues = False
        self._again = False
        self._tasks = BackgroundTasks(vital=True)
        self._work: asyncio.Task[None] | None = None
        self._loop = asyncio.get_running_loop()
        self._retry: asyncio.TimerHandle | None = None
        self._begin()

    def follow(self, addresses: tuple[str, ...]) -> None:
        """Set the virtual IPs that count as started as soon as they appear on a network interface.

        This is needed under Pacemaker, which does not report resource starts to the fencing lease.
        """
        if addresses != self._wanted:
            self._wanted = addresses
            self._begin()

    def compare(self, elsewhere: tuple[str, ...]) -> None:
        """Watch the local interfaces for duplicates of `elsewhere`, the virtual IPs active on other nodes."""
        if elsewhere != self._elsewhere:
            self._elsewhere = elsewhere
            self._begin()

    def has(self, address: str) -> bool:
        """Return whether the address is known to be assigned on this host."""
        return self._listed is not None and self._listed.has(address)

    def resume(self, resources: Collection[str], cleared_at: int) -> None:
        """Unblock the virtual IPs of these resources, unless this node has been excluded since `cleared_at`.

        They are announced too, because clients whose ARP requests went unanswered retry only once a second.
        """
        try:
            self._tasks.start(self._announce(unblock(self._filter, self._notes, resources, cleared_at)))
        except OSError as error:
            log.error("cannot unblock %s: %s; restart the resource", ", ".join(resources), error.strerror or error)

    async def _announce(self, interfaces: dict[str, str]) -> None:
        with suppress(OSError):  # clients find the address anyway, only later
            self._announcer.prepare()
            for interface in await asyncio.to_thread(_prepare_interfaces, list(interfaces.values())):
                for address in (
                    address for address, name in interfaces.items() if name == interface.name and interface.answers
                ):
                    self._announcer.begin(ip_address(address), interface, partial(self._is_assigned, address))

    async def _is_assigned(self, address: str) -> bool:
        return self.has(address)

    def check(self) -> None:
        """Pin the lease filter in the BPF file system again if its pins were removed.

        Otherwise the executor would not find the filter, and would assume that there is no lease.
        """
        if self._retry is None and not self._filter.is_pinned():
            self._begin()

    async def close(self) -> None:
        """Stop watching network interfaces, and wait until the worker thread has finished with the lease filter."""
        self._again = False
        if self._news is not None:
            self._loop.remove_reader(self._news.fileno())
        if self._work is not None:
            await self._work
        await self._tasks.cancel()
        self._announcer.close()
        if self._retry is not None:
            self._retry.cancel()
        if self._news is not None:
            self._loop.remove_reader(self._news.fileno())
            self._news.close()
        with suppress(OSError):
            await asyncio.to_thread(self.doubles.look, ())

    def _listen(self) -> socket.socket:
        if self._news is None:
            self._news = watch_interfaces()
            self._loop.add_reader(self._news.fileno(), self._handle_events)
        return self._news

    def _handle_events(self) -> None:
        self._read()
        self._begin()

    def _read(self) -> None:
        assert self._news
        try:
            self._moves += read_address_events(self._news)
        except OSError as error:
            log.warning("cannot read netlink interface events: %s", error.strerror)
            self._lost = True

    def _begin(self) -> None:
        self._again = True
        if self._work is None or self._work.done():
            self._work = self._tasks.start(self._cover())

    def _try_again(self) -> None:
        self._retry = None
        self._begin()

    async def _cover(self) -> None:
        while self._again:
            self._again = False
            try:
                news = self._listen()
                if self._listed is None:
                    present = await asyncio.to_thread(list_addresses)
                    self._read()
                    self._listed = AddressTracker(self._filter, present, self._moves)
                moves, self._moves = self._moves, []
                lost, self._lost = self._lost, False
                await asyncio.to_thread(self._do, self._listed, self._wanted, moves, lost)
                if self._filter.needs_queues and not self._watches_queues:
                    self._watches_queues = True
                    watch_queues(news)
                    self._again = True  # catch changes made before the subscription
                self.failure = ""
            except OSError as error:
                self._lost = True
                self.failure = f"cannot attach the lease filter: {error.strerror or error}"
                self._retry = self._retry or self._loop.call_later(RETRY_SECONDS, self._try_again)

    def _do(self, listed: AddressTracker, wanted: tuple[str, ...], moves: list[tuple[str, bool]], lost: bool) -> None:
        if not self._filter.is_pinned():
            log.warning("the fencing lease's pinned eBPF objects were removed from %s; restoring them", HOME)
            self._filter.pin_again()
        if not self._has_adopted:
            adopt(self._filter, self._notes)
            self._has_adopted = True
        listed.heard(moves)
        if lost:
            listed.look()
        listed.follow(wanted)
        try:
            interfaces = list_interfaces()
            self._filter.attach_interfaces(interfaces)
            self._hasten_recovered_links(interfaces)
        finally:  # an interface may refuse the filter for good
            self.doubles.look(self._elsewhere)

    def _hasten_recovered_links(self, interfaces: list[EgressInterface]) -> None:
        """Resolve neighbours at once where the carrier has returned, which shortens a link flap by up to 1 s."""
        recovered = [interface.index for interface in interfaces if interface.ready and interface.index in self._down]
        self._down = {interface.index for interface in interfaces if not interface.ready}
        if recovered:
            with suppress(OSError), Netlink() as netlink:
                netlink.drop_unresolved_neighbours(recovered)


def _prepare_interfaces(names: Collection[str]) -> list[NetworkInterface]:
    """Return the named interfaces, after dropping the neighbour entries whose requests the filter has blocked."""
    with Netlink() as netlink:
        interfaces = [interface for interface in netlink.list_interfaces() if interface.name in names]
        netlink.drop_unresolved_neighbours([interface.index for interface in interfaces])
        return interfaces


# Handling of virtual IPs that were assigned manually on this host while another node runs them.
#
# This host stops answering ARP and neighbour solicitations for them. Other traffic passes, because a load balancer may
# send to several hosts that share one address.


class DuplicateAddresses:
    """Detects local IP addresses that also run on another node, and suppresses ARP and NDP replies for them.

    `addresses` is the result of the last check.
    """

    def __init__(self, found: Filter) -> None:
        self.addresses: tuple[str, ...] = ()
        self._filter = found

    def look(self, elsewhere: Collection[str]) -> None:
        """Suppress ARP and neighbour replies for local addresses that are also active on other nodes.

        Replies resume for addresses that are no longer duplicates. Raises OSError.
        """
        here = {address_key(address) for address in list_answering()} if elsewhere else set()
        both = [address for address in elsewhere if address_key(address) in here]
        for address in self._filter.hidden():
            if address not in both:
                self._filter.drop_address(address)
        self.addresses = tuple(address for address in both if self._filter.hide_address(address))


class AddressTracker:
    """Updates the fencing lease's packet filter as IP addresses are added to or removed from this host.

    Pacemaker running on hashell's membership daemon does not report that it has started a virtual IP. The kernel's
    netlink event for the new address therefore counts as the start. The address is blocked until that event is
    processed, so a late event is safe. Other stopped addresses stay blocked until the cluster starts them or an
    administrator assigns them.

    `present` lists the host's current addresses. `news` lists unprocessed netlink events, as (address, was added),
    whose effects are already included in `present`. The tracker starts from the state before those events, so pass them
    to its `heard` method afterwards.

    All methods except `has` may raise OSError.
    """

    def __init__(self, found: Filter, present: Iterable[str], news: Sequence[tuple[str, bool]] = ()) -> None:
        self._filter = found
        self._listed: dict[bytes, str] = {}
        first = {address_key(address): came for address, came in reversed(news)}
        here = {address_key(address) for address in present} | first.keys()
        # Addresses that predate the events may have been taken over elsewhere, so they are never unblocked here.
        self._here = {key for key in here if not first.get(key, False)}

    def has(self, address: str) -> bool:
        """Return whether the address is assigned to an interface."""
        return address_key(address) in self._here

    def look(self) -> None:
        """Resynchronize the fencing lease's packet filter with this host's IP addresses after lost netlink events."""
        present = {address_key(address) for address in list_addresses()}
        self.heard([(address_from_key(key), key in present) for key in present ^ self._here])

    def follow(self, addresses: Collection[str]) -> None:
        """Set the virtual IPs that the fencing lease must protect although hashell's executor does not start them.

        A newly listed address is blocked until it appears on a local interface. Invalid addresses are ignored.
        """
        listed = {}
        for address in addresses:
            try:
                listed[address_key(address)] = address
            except ValueError:
                continue
        if listed.keys() == self._listed.keys():
            return
        for key in self._listed.keys() - listed.keys():
            self._filter.drop_address(self._listed[key])
        for key in listed.keys() - self._listed.keys():
            if key not in self._here:
                self._filter.block_address(listed[key])
            elif not self._filter.knows(listed[key]):
                self._filter.put_address(listed[key])
        self._listed = listed

    def heard(self, news: Iterable[tuple[str, bool]]) -> None:
        """Update the lease filter for IP addresses that were added to or removed from this host's interfaces."""
        for address, came in news:
            key = address_key(address)
            if came == (key in self._here):
                continue
            self._here ^= {key}
            if key in self._listed:
                (self._filter.put_address if came else self._filter.block_address)(address)
            elif came and self._filter.is_blocked(address):
                self._filter.drop_address(address)
