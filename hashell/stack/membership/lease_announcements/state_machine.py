"""Updates this node's fencing lease from Totem events, and announces the lease to its peers. No I/O.

The lease state is published in cmap under `runtime.lease.`. If a lost node's lease has expired, cmap shows that before
any client is notified of the new membership.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Protocol

from hashell.model.events import EventId
from hashell.stack.effects import Effect, LogLine
from hashell.stack.fencing_lease.state_machine import Lease, Ring
from hashell.stack.membership.effects import (
    CpgConfchg,
    CpgTotemConfchg,
    DeliverCpg,
    NodelistChanged,
    QuorumChanged,
    SyncState,
    VotesChanged,
    VotesNodelist,
)
from hashell.stack.membership.lease_announcements.messages import GROUP, decode, encode
from hashell.stack.membership.state_machine import RingNode
from hashell.stack.membership.totem.ring_state import State, lte
from hashell.stack.wire.corosync.cmap import CmapType

CLIENT = 1 << 40  # internal CPG client id, far above any connection's id
EXCLUSION_CHECK_TIMEOUT = 3.0  # seconds that a node waits for the other members' terms to learn whether it was excluded
TERMS_TIMEOUT = 30.0  # seconds until a member without announced terms counts as having no lease; allows for startup
KEYS = "runtime.lease."


class Gate(Protocol):
    """The interface for allowing or blocking traffic from this node's virtual IPs under the fencing lease.

    It is implemented by the kernel packet filter and by simulations.
    """

    def until(self, end: float | None) -> None:
        """Allow traffic from this node's virtual IPs until the fencing lease expires at `end` (None: never).

        `end` uses the clock that timestamps Totem tokens. As a margin for clock adjustments, blocking may begin up to
        10% of the remaining time early. Calling this again later narrows the margin.
        """

    def left_out(self) -> None:
        """Block traffic from this node's virtual IPs after the node was excluded from the membership.

        Each address stays blocked until its resource is restarted.
        """


class RingLease:
    """Maintains this node's fencing lease, the time-limited permission to send from its virtual IPs.

    The lease is updated from Totem tokens, membership changes and peers' announcements. `gate` is the packet filter
    that enforces it. `node` is the membership state machine, and `perform` executes the I/O that `node` requests.

    Method arguments named `raw` are times on the monotonic clock that NTP does not adjust.
    """

    effects = (
        SyncState, DeliverCpg, CpgConfchg, CpgTotemConfchg, VotesNodelist, VotesChanged, NodelistChanged, QuorumChanged
    )  # fmt: skip

    def __init__(
        self, node: RingNode, lease: Lease, gate: Gate, perform: Callable[[list[Effect]], None], pid: int = 1
    ) -> None:
        self.node = node
        self.lease = lease
        self.gate = gate
        self.perform = perform
        self.pid = pid
        self.wanted = False  # the local resource manager requests leases; if none does, no terms are sent
        self.alone = False  # the resource manager continues without quorum
        self.refusal = ""  # a reason outside the protocol why this node cannot have a lease
        self.names: dict[int, str] = {}  # node names, for messages
        self.late = 0.0
        self.addresses: tuple[str, ...] = ()
        self.doubles: tuple[str, ...] = ()
        self._last_token = 0.0
        self._installed = 0.0
        self._fresh = False  # the token has not completed a rotation since this ring was installed
        self._begun = False  # service synchronisation of this ring has started locally
        self._rotations = 0
        self._overruled = False  #: at the last tick
        self._silent: tuple[int, ...] = ()  # lost nodes with expired leases, as published in cmap
        # own terms as delivered: ring, sequence number, terms number
        self._heard_here: tuple[Ring, int, int] | None = None
        self._confirmed = 0  # number of the last own terms that all members of this ring have received

    def name_of(self, nodeid: int) -> str:
        return self.names.get(nodeid) or f"node {nodeid}"

    # ----------------------------------------------------------------- inputs

    def effect(self, effect: Effect, raw: float) -> None:
        """Update the fencing lease from a membership or process group event, before clients receive the event."""
        if isinstance(effect, SyncState):
            if effect.running:
                self._install(raw)
            else:
                self._announce_terms()
        elif isinstance(effect, DeliverCpg):
            if CLIENT in effect.clients:
                self._deliver(effect, raw)
        else:
            self._publish_expired(raw)
            if isinstance(effect, CpgConfchg) and effect.group == GROUP and effect.joined:
                self.lease.repeat()

    def after_packet(self, arrival: float, raw: float) -> None:
        """Renew this node's fencing lease if the packet that was just processed was the Totem token.

        `arrival` is the arrival time on a clock that includes system suspend, and times the local lease. `raw` is the
        same moment on CLOCK_MONOTONIC_RAW, and times the leases of other nodes.

        Read both times before processing the packet. Otherwise a node could be reported lost before its lease is known
        to have expired.
        """
        totem = self.node.totem
        if totem.rotations == self._rotations:
            return
        self._rotations = totem.rotations
        if totem.state is not State.OPERATIONAL or totem.ring_id != self.lease.ring:
            return
        self._last_token = raw
        if not self._begun and self.node.sync.ring == totem.ring_id:
            self._begun = True
            self.lease.begun()
        closed = self.lease.closed
        # Synchronisation may still be waiting, for lost nodes' leases or for other members. Renewal is safe anyway
        # after one rotation: all members have then installed the ring and measure from its tokens.
        sound, self._fresh = not self._fresh, False
        self.lease.token(arrival, ready=self.node.quorate and sound)
        if self._heard_here:
            self._settle()
        self.gate.until(self.lease.until())
        if closed != self.lease.closed:
            self._update_timing()
            self._announce_terms()

    def beat(self) -> None:
        """Refresh the kernel packet filter's copy of the fencing lease deadline, without extending the lease.

        Call this often. Without refreshes, the filter blocks the virtual IPs slightly before the lease really expires.
        """
        if self.lease.closed:
            self.gate.until(self.lease.until())

    def tick(self, raw: float) -> None:
        """Recheck whether this node can hold a fencing lease, and announce any change to the other nodes.

        Call this several times a second, with the raw monotonic time.
        """
        lease = self.lease
        age = raw - self._installed
        mute = lease.missing() if age > TERMS_TIMEOUT else ()
        lease.obstacle = self.refusal or (f"{self.name_of(mute[0])} has no lease" if mute else "")
        if not (self.wanted or self.refusal or (mute and lease.others)):
            # Clients match the end of this text, and conclude that only the configuration prevents a lease.
            lease.obstacle = "fencing is off, something is in maintenance, or an option is against it"
        was_closed = lease.closed
        self._follow_quorum()
        if age > EXCLUSION_CHECK_TIMEOUT and lease.assume_excluded():
            self.gate.left_out()
        if lease.is_current(self._confirmed):  # it may have been confirmed in doubt, or without a majority
            lease.settled(self._confirmed)
        if was_closed != lease.closed:
            self.gate.until(lease.until())
        self._announce_terms()
        self._publish_expired(raw)
        self._update_timing()

    def end(self) -> None:
        """Give up this node's fencing lease, just before the node leaves the cluster membership."""
        self.lease.end()
        self.gate.until(self.lease.until())

    # -------------------------------------------------------------- internals

    def _follow_quorum(self) -> None:
        """Let a partition that runs resources send from its virtual IPs, even if it lacks a majority of the nodes.

        After a reload, quorum is outdated until the new votes are delivered. They precede the terms with the new node
        list, so those must be confirmed first. The second tick gives the other members time to announce their lists.
        """
        lease = self.lease
        goes_on = (self.node.quorate or self.alone) and self._is_ready()
        before, self._overruled = self._overruled, lease.overrules(quorate=goes_on)
        if not self._overruled:
            return
        if self.node.quorate and lease.is_minority():
            lease.obstacle = "the partition has quorum without a majority of the nodes"
        if before and lease.is_current(self._confirmed) and lease.overrule():
            self.gate.left_out()

    def _update_timing(self) -> None:
        lease = self.lease
        self.node.set_fast_timing(lease.closed or any(terms.lease for terms in lease.others.values()))

    def _is_ready(self) -> bool:
        totem = self.node.totem
        return totem.state is State.OPERATIONAL and not self.node.synchronising and totem.ring_id == self.lease.ring

    def _install(self, raw: float) -> None:
        totem = self.node.totem
        together = {*totem.trans_memb_list, totem.me}
        self.lease.installed(totem.ring_id, totem.memb_list, sorted(together), self._last_token)
        self._installed = raw
        for name in self.node.cmap.names(f"{KEYS}doubles."):
            self._put(partial(self.node.cmap.drop, name))
        self._heard_here = None
        self._confirmed = 0
        self._begun = False
        self._fresh = True

    def _announce_terms(self) -> None:
        """Multicast this node's fencing lease settings, such as the lease duration, if they have changed.

        A shorter duration is enforced locally first, because peers rely on it as soon as they receive it.
        """
        node = self.node
        if not node.has_room() or node.synchronising or not self._should_announce():
            return
        terms = self.lease.next_announcement(self.late, self.addresses, self.doubles)
        if terms is None:
            return
        self.gate.until(self.lease.until())
        if CLIENT not in node.cpg.clients:
            self.perform(node.call(lambda: node.cpg.join(CLIENT, GROUP, self.pid)))
        self.perform(node.call(lambda: node.cpg.mcast(CLIENT, encode(terms))))

    def _should_announce(self) -> bool:
        """Return whether this node should announce its fencing lease settings to its peers.

        The announcement is needed if this node wants or holds a lease. It is also needed once any node has joined the
        CPG group used for leases.
        """
        return self.wanted or self.lease.closed or bool(self.node.cpg.membership(GROUP))

    def _deliver(self, effect: DeliverCpg, raw: float) -> None:
        terms, totem = decode(effect.data), self.node.totem
        if terms is None or terms.ring != totem.ring_id:
            return
        self._put(partial(self.node.cmap.put_text, f"{KEYS}doubles.{effect.nodeid}", " ".join(terms.doubles)))
        if effect.nodeid == totem.me:
            self._heard_here = (totem.ring_id, totem.high_delivered, terms.number)
            return
        self.lease.heard(effect.nodeid, terms, raw)
        self.node.told_silence = max((other.silence for other in self.lease.others.values()), default=0.0)
        self._update_timing()
        cmap = self.node.cmap
        self._put(partial(cmap.put_text, f"{KEYS}addresses.{effect.nodeid}", " ".join(terms.addresses)))
        late = round(terms.late * 1000)
        self._put(partial(cmap.put_number, f"{KEYS}late.{effect.nodeid}", CmapType.U32, late))
        if self.lease.decide():
            self.gate.left_out()

    def _settle(self) -> None:
        """Confirm the fencing lease settings that this node last broadcast, if every member has now received them.

        Until then, this node must also obey its previous settings, such as a shorter lease duration.
        """
        assert self._heard_here is not None
        ring, place, number = self._heard_here
        totem = self.node.totem
        if ring == totem.ring_id and lte(place, totem.last_released):
            self._heard_here = None
            self._confirmed = number
            self.lease.settled(number)

    def _put(self, change: Callable[[], None]) -> None:
        self.perform(self.node.call(change))

    def _publish_expired(self, raw: float) -> None:
        silent = self.lease.silent(raw)
        if silent == self._silent:
            return
        cmap = self.node.cmap
        for node in set(self._silent).difference(silent):
            self._put(partial(cmap.drop, f"{KEYS}silent.{node}"))
        for node in silent:
            self._put(partial(cmap.put_number, f"{KEYS}silent.{node}", CmapType.U8, 1))
        if new := " ".join(map(str, sorted(set(silent).difference(self._silent)))):
            event = EventId.LEASE_EXPIRED.create(node_ids=new)
            self.perform([LogLine("notice", f"Fencing leases of lost nodes have expired: {new}", event)])
        self._silent = silent
