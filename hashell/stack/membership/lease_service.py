"""Connects the fencing lease protocol to this host's kernel filter, network interfaces, clocks and cmap keys."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
from collections.abc import Callable
from pathlib import Path

from hashell.model.timing.formulas import compute_report_delay
from hashell.stack.corosyncconf.timing import MIN_LEASE_NODES
from hashell.stack.effects import Effect
from hashell.stack.fencing_lease.blocked_addresses import BlockedAddresses
from hashell.stack.fencing_lease.clocks import deadline_for, not_before_now, steady_time
from hashell.stack.fencing_lease.filter_removal import remove_if_unused
from hashell.stack.fencing_lease.interface_watcher import InterfaceWatcher
from hashell.stack.fencing_lease.packet_filter import OPEN, Filter, check_clock, pin_directory
from hashell.stack.fencing_lease.state_machine import Lease
from hashell.stack.membership.effects import KeyChanged
from hashell.stack.membership.lease_announcements.state_machine import CLIENT, KEYS, RingLease
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.membership.timers import LazyTimers
from hashell.stack.membership.votequorum.calculation import VoteConfig
from hashell.stack.wire.corosync.cmap import TRACK_ADD, TRACK_DELETE, TRACK_MODIFY, TRACK_PREFIX, CmapType

TICK = 0.1
_IDLE_TICK = 1.0  # replaces TICK while no member has a lease, this node wants none, and no event arrives
# The kernel's deadline is rewritten after this share of the remaining lease, but not within _MIN_REFRESH seconds.
_REFRESH_SHARE, _MIN_REFRESH = 0.25, 0.01
WANTED = "lease.wanted"  # cmap key: the resource manager requests leases
ALONE = "lease.alone"  # cmap key: the resource manager keeps running resources without quorum
LISTED = "lease.addresses"  # cmap key: the virtual IPs of a resource manager that does not report starting them
FENCED = "lease.fenced"  # cmap key: the other nodes consider this node fenced
RESUME = "lease.resume"  # cmap key: a time in nanoseconds, and the resources whose addresses were cleared as of then
_RELEASE_TIMEOUT = 0.5  # seconds allowed at shutdown for announcing that this node has no lease any more
_MOVING = 10.0  # seconds after which an unclaimed address no longer counts as moving to another node

log = logging.getLogger("membership")


def find_quorum_obstacle(votes: VoteConfig | None, nodes: int) -> str:
    """Return why the quorum settings rule out fencing leases, or "" if they allow them.

    Leases block every partition without a majority of the nodes, so such a partition must never be quorate.
    """
    if votes is None:
        return "the cluster has no quorum provider"
    if nodes < MIN_LEASE_NODES:
        return f"a lease needs {MIN_LEASE_NODES} nodes; add a small host as a voter with `cluster join -c NODE --voter`"
    for name in ("two_node", "auto_tie_breaker", "last_man_standing", "allow_downscale"):
        if getattr(votes, name):
            return f"with {name}, half of the nodes or fewer may have quorum"
    return "with a quorum device, half of the nodes or fewer may have quorum" if votes.device else ""


class LeaseHolder:
    """The part of the membership daemon that maintains this node's fencing lease and publishes it in cmap.

    It learns of membership changes before the services that notify IPC clients do.
    """

    effects: tuple[type[Effect], ...] = (*RingLease.effects, KeyChanged)

    def __init__(self, host: RingHost) -> None:
        self.host = host
        self._filter: Filter | None = None
        self._interfaces: InterfaceWatcher | None = None
        self._failure = ""  #: why there is no filter
        self._timers = LazyTimers(self._handle_timer)
        self._is_idle = False
        self._seen = (-1, -1)  # the filter's address change count and epoch at the last poll
        self._old: list[str] = []  # addresses started before this node was last excluded from the membership
        self._stale: list[str] = []  # the subset that is reported as blocked
        self._muteness = BlockedAddresses()
        self._elsewhere: dict[str, float] = {}  # when each address was last seen on another node
        config = host.node.config.totem
        self._timing = host.node.timing
        lease = Lease(
            host.node.node_id, config.members, compute_report_delay(self._timing.with_lease_timing().max_renewal_gap)
        )
        self.ring = RingLease(host.node, lease, self, host.perform, os.getpid())

    # -------------------------------------------------------------- lifecycle

    async def start(self) -> None:
        """Start maintaining this node's fencing lease, its time-limited permission to use its virtual IPs.

        A kernel packet filter enforces the lease. A filter left by a previous daemon is reused; otherwise none is
        created until the cluster enables leases.
        """
        if self.host.settings.embedded:
            self._failure = "an embedded node has no network interfaces of its own"
        else:
            self._open(Filter.find)
        self.host.after_token = self.ring.after_packet
        self.host.node.cmap.track(CLIENT, "", TRACK_PREFIX | TRACK_ADD | TRACK_MODIFY | TRACK_DELETE)
        self.host.before_goodbye = self._release
        self._tick()

    def _open(self, get: Callable[[Path], Filter | None]) -> None:
        """Open or create the kernel's lease filter, and record any error as the reason why this node has no lease."""
        try:
            check_clock()
            self._filter = found = get(pin_directory())
            if found is None:
                return
            if found.deadline != OPEN:
                # The previous daemon did not release its lease, so other nodes may rely on its addresses being blocked.
                self.ring.lease.closed = True
                found.next_epoch()
                found.deadline = 0
            self._interfaces = InterfaceWatcher(found, self.host.settings.address_dir)
        except OSError as error:
            self._failure = f"cannot set up the lease filter in this kernel: {error.strerror or error}"

    async def close(self) -> None:
        self._is_idle = False
        self._timers.cancel_all()
        if self._interfaces:
            await self._interfaces.close()
            self._interfaces = None
        found, self._filter = self._filter, None
        if found is not None:
            if found.deadline == OPEN:
                for address in filter(found.is_blocked, found.addresses()):
                    found.drop_address(address)  # nothing would unblock it if the user configured it manually
            with contextlib.suppress(OSError):
                await asyncio.to_thread(remove_if_unused, found)

    async def _release(self) -> None:
        """Release this node's fencing lease at shutdown, so that virtual IPs keep working in maintenance mode.

        The addresses are blocked if any member does not learn of the release in time.

        Outside maintenance mode, a virtual IP that was left running is always blocked, because another node may take it
        over. That happens, for example, when the resource manager exits because this node was fenced.
        """
        self._is_idle = False
        self._timers.cancel("tick")
        self.ring.refusal = "the membership daemon is stopping"
        end = self.host.now() + _RELEASE_TIMEOUT
        abandoned = self.ring.wanted and self._filter is not None and bool(self._filter.started())
        while not abandoned and self.ring.lease.closed and self.host.now() < end:
            self.ring.tick(steady_time())
            await asyncio.sleep(0.01)
        self.ring.end()

    # ------------------------------------------------------------------- gate

    def until(self, end: float | None) -> None:
        if self._filter is not None:
            self._filter.deadline = OPEN if end is None else max(0, int(deadline_for(end) * 1e9))
            if end is not None and (remaining := end - not_before_now()) > 0:
                self._timers.set("refresh", max(_MIN_REFRESH, remaining * _REFRESH_SHARE))

    def left_out(self) -> None:
        if self._filter is not None:
            self._filter.next_epoch()
            self._look()
            self._publish()

    # ------------------------------------------------------------------ inputs

    def effect(self, effect: Effect) -> None:
        if self._is_idle:
            self._is_idle = False
            self._timers.set("tick", TICK)
        if not isinstance(effect, KeyChanged):
            self.ring.effect(effect, steady_time())
        elif effect.name in (FENCED, RESUME):
            self._timers.set("request", 0)  # other subscribers must see the key before it is deleted

    def _handle_timer(self, name: str) -> None:
        node = self.host.node
        if request := node.cmap.values.get(RESUME):
            self._resume(str(request.python()).split())
            self.host.perform(node.call(lambda: node.cmap.drop(RESUME)))
        if FENCED in node.cmap.values:
            self.left_out()
            self.host.perform(node.call(lambda: node.cmap.drop(FENCED)))
        if name == "tick":
            self._tick()
        self.ring.beat()

    def _resume(self, words: list[str]) -> None:
        """Unblock the virtual IPs that the other nodes have cleared, given the words of the key `lease.resume`."""
        if self._interfaces is not None and words and words[0].isdecimal():
            self._interfaces.resume(words[1:], int(words[0]))
            self._look()
            self._publish()

    def _tick(self) -> None:
        node, ring = self.host.node, self.ring
        config = node.config
        ring.lease.nodes = tuple(sorted(config.totem.members))
        ring.names = {each.nodeid: each.name for each in self.host.facts.nodes}
        if (timing := node.timing) != self._timing:
            self._timing = timing
            ring.lease.silence = compute_report_delay(timing.with_lease_timing().max_renewal_gap)
        # A voter has no resource manager to request leases, but the other nodes get theirs only after it has announced
        # its report delay.
        voter = self.host.facts.local.only_ring
        ring.wanted = voter or bool(node.cmap.number_of(WANTED))
        ring.alone = bool(node.cmap.number_of(ALONE))
        unfit = "this node only votes" if voter else find_quorum_obstacle(config.votes, len(config.totem.members))
        if ring.wanted and not unfit and not self._failure and self._filter is None:
            self._open(Filter.make)
        if self._interfaces:
            self._interfaces.check()
        ring.refusal = unfit or self._failure or (self._interfaces.failure if self._interfaces else "")
        ring.late = round(self.host.stalls.lateness.worst(self.host.now()), 2)
        if self._interfaces and (listed := node.cmap.values.get(LISTED)):
            self._interfaces.follow(tuple(str(listed.python()).split()))
        if self._interfaces:
            self._interfaces.compare(self._collect_peer_addresses())
            ring.doubles = self._interfaces.doubles.addresses
        self._look()
        ring.tick(steady_time())
        self._publish()
        self._is_idle = not (ring.wanted or ring.lease.closed or any(each.lease for each in ring.lease.others.values()))
        self._timers.set("tick", _IDLE_TICK if self._is_idle else TICK)

    def _collect_peer_addresses(self) -> tuple[str, ...]:
        """Return the virtual IPs that other nodes hold or held recently."""
        now = self.host.now()
        for terms in self.ring.lease.others.values():
            self._elsewhere.update(dict.fromkeys(terms.addresses, now))
        self._elsewhere = {each: when for each, when in self._elsewhere.items() if now - when < _MOVING}
        return tuple(sorted(self._elsewhere))

    def _look(self) -> None:
        """Refresh which virtual IPs are started on this node, and which ones the fencing lease's filter blocks.

        Log a warning when addresses become blocked because this node was excluded from the membership.
        """
        found = self._filter
        if found is not None and self._seen != (found.changes, found.epoch):
            self._seen = found.changes, found.epoch
            self._old = found.stale()
            self.ring.addresses = tuple(found.started())
        known, until = bool(self._stale), self.ring.lease.until()
        leased, now = until is None or until > not_before_now(), self.host.now()
        self._stale = (
            self._muteness.addresses(self._old, self._interfaces.has, epoch=self._seen[1], leased=leased, now=now)
            if self._interfaces
            else []
        )
        if self._stale and not known:
            log.warning(
                "this node was excluded from the membership; "
                "traffic from %s stays blocked until the cluster clears or restarts each address",
                ", ".join(self._stale),
            )

    def _publish(self) -> None:
        """Publish the state of this node's fencing lease in cmap: `none`, `held` or `muted`.

        `muted` means that a virtual IP is blocked and its resource must be stopped. A node that only lacks a majority
        stays `held`, because its traffic resumes when the majority returns.
        """
        lease, cmap = self.ring.lease, self.host.node.cmap
        until = lease.until()
        if self._stale and (until is not None or self._muteness.is_recent(self.host.now())):
            state = "muted"
            reason = f"the node was excluded from the membership, and {self._stale[0]} has not been restarted since"
        elif until is None:
            state, reason = "none", lease.obstacle
        else:
            state, reason = "held", ""
            if until <= not_before_now():
                reason = "silent until there is a majority"  # clients compare this text
            elif mute := lease.missing():
                reason = f"{self.ring.name_of(mute[0])} has not announced its fencing lease settings yet"

        def tell() -> None:
            cmap.put_text(f"{KEYS}reason", reason)
            cmap.put_text(f"{KEYS}stale", " ".join(self._stale))
            cmap.put_number(f"{KEYS}ms", CmapType.U32, round(lease.length() * 1000))
            cmap.put_text(f"{KEYS}state", state)

        self.host.perform(self.host.node.call(tell))
