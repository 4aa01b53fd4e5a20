"""The lease of a ring daemon: the filter in this machine's kernel, its cards, the clocks, and the keys about it."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
from collections.abc import Callable
from pathlib import Path

from hashell.model.timing import compute_report_delay
from hashell.stack.effects import Effect
from hashell.stack.lease.clocks import deadline_for, not_before_now, steady_time
from hashell.stack.lease.core import Lease
from hashell.stack.lease.filter import OPEN, Filter, check_clock, own_folder
from hashell.stack.lease.keeper import CardKeeper
from hashell.stack.lease.leftover import put_away
from hashell.stack.lease.muteness import Muteness
from hashell.stack.membership.host import RingHost
from hashell.stack.membership.terms.core import KEYS, RingLease
from hashell.stack.membership.votequorum.arithmetic import VoteConfig
from hashell.stack.wire.corosync.cmap import CmapType

TICK = 0.1
WANTED = "lease.wanted"  #: key by which the cluster's manager asks for leases
ALONE = "lease.alone"  #: key by which it says that it goes on without quorum
LISTED = "lease.addresses"  #: key with the floating addresses of a manager that does not tell when it starts them
FENCED = "lease.fenced"  #: key by which the manager says that the others take this node for fenced
_GOODBYE = 0.5  #: seconds that the others have to hear that nothing silences this node any more
_FEWEST = 3
_MOVING = 10.0  #: seconds after which an address that nobody has is not on its way to another node

log = logging.getLogger("membership")


def unsuited(votes: VoteConfig | None, nodes: int) -> str:
    """Why a ring with this quorum can have no leases: they silence whoever is no majority. "" when it can."""
    if votes is None:
        return "the ring has no quorum provider"
    if nodes < _FEWEST:
        return (
            f"a lease needs {_FEWEST} nodes, and `cluster join -c NODE --voter` on a small machine makes it the third"
        )
    for name in ("two_node", "auto_tie_breaker", "last_man_standing", "allow_downscale"):
        if getattr(votes, name):
            return f"with {name}, half of the nodes or fewer may have quorum"
    return "with a quorum device, half of the nodes or fewer may have quorum" if votes.device else ""


class LeaseHolder:
    """A service of the ring's host, the first that hears of effects. It has no clients: what it knows is in cmap."""

    effects: tuple[type[Effect], ...] = RingLease.effects

    def __init__(self, host: RingHost) -> None:
        self.host = host
        self._filter: Filter | None = None
        self._cards: CardKeeper | None = None
        self._failure = ""  #: why there is no filter
        self._timer: asyncio.TimerHandle | None = None
        self._seen = (-1, -1)  #: changes of the addresses, and the epoch
        self._old: list[str] = []  #: addresses started before this node was left out last
        self._stale: list[str] = []  #: those of them for which it is mute
        self._muteness = Muteness()
        self._elsewhere: dict[str, float] = {}  #: addresses, and when another node had them last
        config = host.node.config.totem
        self._timing = host.node.timing
        lease = Lease(host.node.node_id, config.members, compute_report_delay(self._timing.brisk().bridge))
        self.ring = RingLease(host.node, lease, self, host.perform, os.getpid())

    # ------------------------------------------------------------------- life

    async def start(self) -> None:
        """Take over the filter that a former ring daemon has left. A new one is made when the cluster wants leases."""
        if self.host.settings.embedded:
            self._failure = "an embedded node has no cards of its own"
        else:
            self._open(Filter.find)
        self.host.after_token = self.ring.after_packet
        self.host.every_beat = self._beat
        self.host.before_goodbye = self._release
        self._tick()

    def _open(self, get: Callable[[Path], Filter | None]) -> None:
        """Whatever is in the way of it is the reason for having no lease."""
        try:
            check_clock()
            self._filter = found = get(own_folder())
            if found is None:
                return
            if found.deadline != OPEN:
                # The daemon before us ended without a word: the others may count on the silence of what it left.
                self.ring.lease.closed = True
                found.next_epoch()
                found.deadline = 0
            self._cards = CardKeeper(found, self.host.settings.address_dir)
        except OSError as error:
            self._failure = f"this kernel keeps no lease for us: {error.strerror or error}"

    async def close(self) -> None:
        if self._timer:
            self._timer.cancel()
        if self._cards:
            await self._cards.close()
            self._cards = None
        found, self._filter = self._filter, None
        if found is not None:
            if found.deadline == OPEN:
                for address in filter(found.is_blocked, found.addresses()):
                    found.drop_address(address)  # nobody would notice that a person puts it on a card
            with contextlib.suppress(OSError):
                await asyncio.to_thread(put_away, found)

    async def _release(self) -> None:
        """Before the goodbye: once all have heard that nothing silences this node, its addresses may speak on, as they
        do while the cluster is stopped in maintenance. If that takes too long, they fall silent. So do those that are
        still here without maintenance: their manager has ended early, as it does when it is told that this node was
        fenced, and the others believe that."""
        if self._timer:
            self._timer.cancel()
        self.ring.refusal = "the ring daemon ends"
        end = self.host.now() + _GOODBYE
        abandoned = self.ring.wanted and self._filter is not None and bool(self._filter.started())
        while not abandoned and self.ring.lease.closed and self.host.now() < end:
            self.ring.tick(steady_time())
            await asyncio.sleep(0.01)
        self.ring.end()

    # ------------------------------------------------------------------- gate

    def until(self, end: float | None) -> None:
        if self._filter is not None:
            self._filter.deadline = OPEN if end is None else max(0, int(deadline_for(end) * 1e9))

    def left_out(self) -> None:
        if self._filter is not None:
            self._filter.next_epoch()
            self._look()
            self._publish()

    # ------------------------------------------------------------------ inputs

    def effect(self, effect: Effect) -> None:
        self.ring.effect(effect, steady_time())

    def _beat(self) -> None:
        node = self.host.node
        if FENCED in node.cmap.values:
            self.left_out()
            self.host.perform(node.call(lambda: node.cmap.drop(FENCED)))
        self.ring.beat()

    def _tick(self) -> None:
        self._timer = self.host.loop.call_later(TICK, self._tick)
        node, ring = self.host.node, self.ring
        config = node.config
        ring.lease.nodes = tuple(sorted(config.totem.members))
        ring.names = {each.nodeid: each.name for each in self.host.facts.nodes}
        if (timing := node.timing) != self._timing:
            self._timing = timing
            ring.lease.silence = compute_report_delay(timing.brisk().bridge)
        # A voter has no manager that could ask, and the others have leases only once it has told them how it waits.
        voter = self.host.facts.local.only_ring
        ring.wanted = voter or bool(node.cmap.number_of(WANTED))
        ring.alone = bool(node.cmap.number_of(ALONE))
        unfit = "this node only votes" if voter else unsuited(config.votes, len(config.totem.members))
        if ring.wanted and not unfit and not self._failure and self._filter is None:
            self._open(Filter.make)
        if self._cards:
            self._cards.check()
        ring.refusal = unfit or self._failure or (self._cards.failure if self._cards else "")
        ring.late = round(self.host.stalls.lateness.worst(self.host.now()), 2)
        if self._cards and (listed := node.cmap.values.get(LISTED)):
            self._cards.follow(tuple(str(listed.python()).split()))
        if self._cards:
            self._cards.compare(self._had_elsewhere())
            ring.doubles = self._cards.doubles.addresses
        self._look()
        ring.tick(steady_time())
        self._publish()

    def _had_elsewhere(self) -> tuple[str, ...]:
        """The addresses that other nodes have, or have had until just now."""
        now = self.host.now()
        for terms in self.ring.lease.others.values():
            self._elsewhere.update(dict.fromkeys(terms.addresses, now))
        self._elsewhere = {each: when for each, when in self._elsewhere.items() if now - when < _MOVING}
        return tuple(sorted(self._elsewhere))

    def _look(self) -> None:
        """Which addresses does the executor have under the filter now?"""
        found = self._filter
        if found is not None and self._seen != (found.changes, found.epoch):
            self._seen = found.changes, found.epoch
            self._old = found.stale()
            self.ring.addresses = tuple(found.started())
        known, until = bool(self._stale), self.ring.lease.until()
        leased, now = until is None or until > not_before_now(), self.host.now()
        self._stale = (
            self._muteness.addresses(self._old, self._cards.has, epoch=self._seen[1], leased=leased, now=now)
            if self._cards
            else []
        )
        if self._stale and not known:
            log.warning("this node was left out: %s silent here until started anew", ", ".join(self._stale))

    def _publish(self) -> None:
        """`muted` is only who has something to put down; who is without a majority speaks again once there is one."""
        lease, cmap = self.ring.lease, self.host.node.cmap
        until = lease.until()
        if until is None:
            state, reason = "none", lease.obstacle
        elif self._stale:
            state, reason = "muted", f"it was left out, and {self._stale[0]} was not started anew since"
        else:
            state, reason = "held", ""
            if until <= not_before_now():
                reason = "silent until there is a majority"
            elif mute := lease.missing():
                reason = f"{self.ring.name_of(mute[0])} has said nothing of one yet"

        def tell() -> None:
            cmap.put_text(f"{KEYS}reason", reason)
            cmap.put_text(f"{KEYS}stale", " ".join(self._stale))
            cmap.put_number(f"{KEYS}ms", CmapType.U32, round(lease.length() * 1000))
            cmap.put_text(f"{KEYS}state", state)

        self.host.perform(self.host.node.call(tell))
