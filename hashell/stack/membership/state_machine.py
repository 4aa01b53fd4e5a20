"""The I/O-free core of the membership daemon: Totem, message packing, synchronisation and services.

The daemon drives `RingNode` with real sockets, and simulations drive it in virtual time. Every input returns the
effects to execute, in order. The class docstring lists the inputs and effects.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

from hashell.model.events import EventId
from hashell.stack.effects import Effect, LogLine, SetTimer
from hashell.stack.membership import silence_watch, witness
from hashell.stack.membership.cfg.service import Cfg
from hashell.stack.membership.cmap.store import Cmap
from hashell.stack.membership.cpg.messages import Mcast
from hashell.stack.membership.cpg.state_machine import Cpg
from hashell.stack.membership.effects import Refused, SyncState
from hashell.stack.membership.quorum.service import Quorum
from hashell.stack.membership.survivor import TIMER_PREFIX as _TIMER_SURVIVOR
from hashell.stack.membership.survivor import Survivor, find_pair
from hashell.stack.membership.sync.state_machine import Sync, SyncService
from hashell.stack.membership.totem.config import TotemConfig
from hashell.stack.membership.totem.packer import (
    GROUP_SERVICES,
    GROUP_SYNC,
    MAX_MESSAGE,
    QUEUE_BYTES,
    Packer,
    unwrap_groups,
)
from hashell.stack.membership.totem.packets import NO_RING, RingId, read_sender
from hashell.stack.membership.totem.ring_state import State
from hashell.stack.membership.totem.state_machine import Totem
from hashell.stack.membership.votequorum.calculation import VoteConfig
from hashell.stack.membership.votequorum.state_machine import VoteQuorum
from hashell.stack.membership.witness import Witness
from hashell.stack.wire.corosync.binary_codec import HEADER, CodecError, CsError, Message

KNOWN_MESSAGES = 8  # upper bound on message types per service; higher ids are not counted
_TIMER_VOTES = "votequorum."
_TIMER_CFG = "cfg."
_TIMER_SILENCE = "silence"
# The members can agree to pause an idle ring's token after a few rotations instead of Corosync's 30.
#
# In an idle ring, the representative node holds the token, and a member that wants to send asks it to release the
# token. A member asks only if its own count of rotations shows that the ring is idle. If the token were held sooner
# than a member expects, that member's messages would have to wait for the hold timer. The token is therefore held early
# only after every member has announced that it supports this. Each member announces it once per membership.
#
# The announcement is a CPG message to this group, which has no members. Corosync drops it silently.
_EARLY_HOLD_GROUP = b"hashell-early-hold\0"
_MARGIN_SECONDS = 2.0
#: If no node qualifies, the voter changes sides at intervals that double this many times.
_DOUBLINGS = 3
#: Leaving one ring and forming another takes at most this many attempts.
_ATTEMPTS = 3


class NodeSearch:
    """Filters a voter's packets. It leaves a ring by ignoring its nodes, until it has joined another node.

    If only the link between the nodes has failed, Totem keeps whichever ring forms first. The voter could thus stay
    with an outdated node, while the current one lacks its vote. See docs/internals/commits.md.
    """

    def __init__(self, witness: Witness, totem: Totem, out: list[Effect]) -> None:
        self._witness, self._totem, self._out = witness, totem, out
        self._first_heard: float | None = None  #: when an absent node began to call during this abstention
        self._last_heard = 0.0
        self._searches = 0  #: since the vote last gave quorum
        self._ignored: frozenset[int] = frozenset()
        self._ignored_until = 0.0

    def admit(self, sender: int, now: float, *, is_quorate: bool) -> bool:
        """Return whether Totem may process a packet from `sender`."""
        present = frozenset(self._witness.nodes).intersection(self._totem.memb_list)
        if now < self._ignored_until and present <= self._ignored:
            return sender not in self._ignored
        self._ignored_until = 0.0
        if is_quorate:
            self._searches = 0
        if is_quorate or not present or present != self._witness.refused_nodes:
            self._first_heard = None
        elif sender in self._witness.nodes and sender not in present:
            self._handle_caller(sender, present, now)
        return True

    def _handle_caller(self, caller: int, present: frozenset[int], now: float) -> None:
        """Leave the ring once the absent node has called for longer than it takes to join."""
        config = self._totem.config
        join_seconds = config.token + config.consensus + _MARGIN_SECONDS
        if self._first_heard is None or now - self._last_heard > join_seconds:
            self._first_heard = now
        self._last_heard = now
        if now - self._first_heard < join_seconds * 2 ** min(self._searches, _DOUBLINGS):
            return
        self._first_heard = None
        self._searches += 1
        self._ignored, self._ignored_until = present, now + _ATTEMPTS * join_seconds
        text = f"the voter leaves its ring for node {caller}, which cannot join it: no member has the required CIB term"
        self._out.append(LogLine("notice", text))


class Listener(Protocol):
    """A service that receives the ring messages whose types are listed in `messages`."""

    service_id: int
    messages: tuple[type[Message], ...]

    def message(self, nodeid: int, message: Any) -> None: ...


@dataclass(frozen=True)
class RingConfig:
    """The Totem and quorum settings of one node. Without a quorum provider (`votes` is None) it is always quorate."""

    totem: TotemConfig
    votes: VoteConfig | None = None
    addresses: dict[int, tuple[str, ...]] = field(default_factory=dict)  #: by link, for runtime.members
    config_version: int = 0
    shutdown_timeout: float = 5.0
    voters: tuple[int, ...] = ()  #: the members that only vote


class RingNode:
    """The state machine of one ring member. It does no I/O.

    Inputs, each returning list[Effect]:
      start(now, survivor_record=None)  once, when packets can be sent and received
      packet(data, source, now)         a datagram; `source` is for logs only. Broken ones raise PacketError
      timer(name, now)                  a timer set by SetTimer has run out (names are unique in the node)
      leave(now)                        announce departure; send the returned packets, then stop
      cpg_join(client, group, pid, now, flags=0), cpg_leave(client, now), cpg_disconnect(client, now)
      cpg_mcast(client, data, now), cpg_partial(client, data, total, kind, now)
        `client` is any number the caller chose for a connection, `group` bytes of at most 128 (Pacemaker's names
        include the final NUL: b"cib\\0"). Refusals raise effects.Refused(code), code a cs_error_t: 6 = try again
        (see `has_room()`), 12 not joined, 14 joined already.
      call(function)                    run function() that works on a service (node.cmap, node.votes, node.cfg)
                                        and return the effects it caused

    Effects: SendPacket(dest, data) with dest 0 = every configured node (this one included), SetTimer, CancelTimer,
    StoreRingId(seq), FlushSockets, LogLine, SyncState, and towards clients DeliverCpg, CpgConfchg,
    CpgTotemConfchg, NodelistChanged, QuorumChanged, VotesNodelist, VotesChanged, ExpectedVotesChanged, KeyChanged,
    ReloadConfig, AskShutdown, ShutdownReply, Die (all in effects.py). In a two-node cluster, `survivor` adds
    StoreSurvivorRecord and StartAlone. On a voter, `witness` adds StoreWitnessTerm.

    A SendPacket to this node itself (dest == its id, or 0) must come back to it through packet(): no ring forms
    otherwise. After a crash build a new RingNode with the last StoreRingId's seq as `ring_seq`.

    While any member has a fencing lease, a lost node is not reported locally until `silence` seconds after the last
    token of the old ring, and the services of all members wait for each other until then. Without leases there is no
    delay. `told_silence` is the longest delay that another member has announced.

    Readable state: node_id, quorate, members, ring (RingId of the last completed synchronisation), synchronising,
    cpg.membership(group).
    """

    def __init__(self, config: RingConfig, ring_seq: int = 0) -> None:
        self.config = config
        self.node_id = config.totem.node_id
        self._out: list[Effect] = []
        self._held: list[bytes] = []
        self._held_bytes = 0
        self._in_sync_step = False
        self._trans: tuple[int, ...] = ()  # members carried over from the last ring reported to the services
        self.told_silence = 0.0
        self._brisk = False
        self._early_holders: set[int] = set()  # members that have announced support in the current ring
        self._token = 0.0
        self._now = 0.0  # arrival time of the last packet
        self._silent_until = 0.0  # when the leases of nodes that left this node's ring have expired
        self._absent_until = 0.0  # the same for nodes that were absent when minorities merged into a majority
        self.parted = 0.0  # arrival time of the previous ring's last token
        self._untold: tuple[tuple[int, ...], RingId] | None = None  # new ring not yet reported to the services
        self.sent: dict[int, int] = {}  #: service messages by id
        self.heard: dict[int, int] = {}
        self.totem = Totem(config.totem, self, ring_seq, self._out)
        self.packer = Packer(config.totem.net_mtu)
        self.cmap = Cmap(self.node_id, self._out, self._mcast, config.config_version)
        self.silence_watch = silence_watch.SilenceWatch(self.totem, self._out, self.cmap)
        self.cfg = Cfg(self.node_id, self._out, self._mcast, config.shutdown_timeout)
        self.cpg = Cpg(self.node_id, self._out, self._mcast)
        self.quorum = Quorum(self._out, config.votes is not None)
        self.witness = witness.Witness(self.node_id, self._out, self._mcast, self.cmap)
        self._search = NodeSearch(self.witness, self.totem, self._out)
        self.votes: VoteQuorum | None = None
        if config.votes:
            self.votes = VoteQuorum(config.votes, self._out, self._mcast, self._set_quorate, self.witness)
            self.witness.configure(config.totem.members, config.voters)
        pair = find_pair(config.totem.members, config.votes)
        self.survivor = Survivor(self.node_id, pair, ring_seq, self._out, self.cmap)
        services: list[SyncService] = [self.cmap, self.cpg, self.quorum, *([self.votes] if self.votes else [])]
        self.sync = Sync(services, self._sync_send, self._sync_finished)
        listeners: list[Listener] = [self.cmap, self.cfg, self.cpg]
        if self.votes:
            listeners.append(self.votes)
        self._listeners = {x.service_id: x for x in listeners}
        self._messages = {kind.ID: kind for x in listeners for kind in x.messages}

    # ----------------------------------------------------------------- inputs

    def start(self, now: float, survivor_record: bytes | None = None) -> list[Effect]:
        """Start discovering other nodes, given the stored survivor record, if any. The transport must be ready."""
        self.survivor.start(survivor_record, now)
        self.totem.start(now)
        self._in_sync_step = True
        if self.votes:
            if self.survivor.record.is_binding:
                self.votes.trust_cib()
            self.votes.start()
        self._in_sync_step = False
        return self._take()

    def packet(self, data: bytes, source: object, now: float) -> list[Effect]:
        """Process one datagram. A malformed one raises totem.packets.PacketError and changes nothing."""
        self._now = now
        if self._admit(data, now):
            self.totem.packet(data, now)
        return self._take()

    def refused(self, nodeid: int) -> list[Effect]:
        """Handle an ICMP port-unreachable error from a node, which means that its daemon is not running."""
        self.totem.refused(nodeid)
        return self._take()

    def timer(self, name: str, now: float) -> list[Effect]:
        if name.startswith(_TIMER_VOTES):
            if self.votes:
                self.votes.timer(name)
                self.sync.poke()
        elif name.startswith(_TIMER_CFG):
            self.cfg.timer(name)
        elif name.startswith(_TIMER_SURVIVOR):
            self.survivor.timer(name)
        elif name == witness.RETRY_TIMER:
            self.witness.store()
        elif name == silence_watch.TIMER:
            self.silence_watch.timer(now)
        elif name == _TIMER_SILENCE:
            # If the ring has dissolved in the meantime, skip it and report the next one.
            if self.totem.state is State.OPERATIONAL:
                self._report_new_ring()
        else:
            self.totem.timer(name, now)
        return self._take()

    def handle_ring_stored(self, seq: int) -> list[Effect]:
        """Handle a change of the ring sequence number on disk, which the survivor record must match."""
        self.survivor.handle_ring_stored(seq)
        return self._take()

    def leave(self, now: float) -> list[Effect]:
        """Announce that this node leaves the ring. No input is accepted afterwards."""
        self.totem.leave()
        return self._take()

    def cpg_join(self, client: int, group: bytes, pid: int, now: float, flags: int = 0) -> list[Effect]:
        self._require_room()
        self.cpg.join(client, group, pid, flags)
        return self._take()

    def cpg_leave(self, client: int, now: float) -> list[Effect]:
        self.cpg.leave(client)
        return self._take()

    def cpg_disconnect(self, client: int, now: float) -> list[Effect]:
        self.cpg.disconnect(client)
        return self._take()

    def cpg_mcast(self, client: int, data: bytes, now: float) -> list[Effect]:
        self._require_room()
        self.cpg.mcast(client, data)
        return self._take()

    def cpg_partial(self, client: int, data: bytes, total: int, kind: int, now: float) -> list[Effect]:
        self._require_room()
        self.cpg.partial_mcast(client, data, total, kind)
        return self._take()

    def reconfigure(self, config: RingConfig) -> None:
        """Apply changed Totem and quorum settings, except for the node id and MTU, which need a restart.

        The change may produce messages to send or timers to set. Invoke this method through `RingNode.call` to collect
        them.
        """
        self.config = config
        self._apply_timing()
        self.survivor.reconfigure(find_pair(config.totem.members, config.votes))
        if self.votes and config.votes:
            self.votes.reload(config.votes)
            self.witness.configure(config.totem.members, config.voters)

    def set_fast_timing(self, brisk: bool) -> None:
        """Switch to the faster Totem timers that fencing leases need, or back to the normal ones."""
        if brisk != self._brisk:
            self._brisk = brisk
            self._apply_timing()

    def choose_token(self, seconds: float) -> None:
        """Apply the token timeout that the members agreed on. 0 selects the value in corosync.conf."""
        self._token = seconds
        self._apply_timing()

    def _apply_timing(self) -> None:
        self.totem.reconfigure(self.timing.with_lease_timing() if self._brisk else self.timing)
        self.silence_watch.resume()

    # ------------------------------------------------------------------ state

    @property
    def timing(self) -> TotemConfig:
        """The current Totem timeouts, before they are shortened for use with fencing leases."""
        totem = self.config.totem
        return totem.with_token(self._token) if self._token else totem

    @property
    def quorate(self) -> bool:
        return self.quorum.quorate

    @property
    def members(self) -> tuple[int, ...]:
        """The node ids of the cluster members, in ascending order.

        The value is updated when the Corosync services synchronise after a membership change. It is empty before the
        first synchronisation.
        """
        return self.quorum.members

    @property
    def silence(self) -> float:
        """The delay in seconds before a node is reported as lost, which lets its fencing lease expire first.

        The delay is measured from the last token of the previous ring. It is 0 if fencing leases are not in use.
        """
        return max(self.totem.config.silence, self.told_silence) if self._brisk else 0.0

    @property
    def ring(self) -> RingId:
        return self.quorum.ring

    @property
    def synchronising(self) -> bool:
        """Whether Corosync services such as CPG and votequorum have yet to synchronise their state with peers.

        This is the case at startup and after each membership change.
        """
        return self.packer.synchronising

    def has_room(self) -> bool:
        """Return whether the send queue has room for another client message."""
        queued = len(self.totem.new_queue) * self.packer.net_mtu
        return queued + self.packer.waiting_bytes + self._held_bytes < QUEUE_BYTES - MAX_MESSAGE

    def check_invariants(self) -> None:
        """Raise AssertionError if the state of any component is inconsistent."""
        self.totem.check_invariants()
        self.cpg.check_invariants()
        if self.votes:
            self.votes.check_invariants()
        assert self.quorum.ring == NO_RING or self.node_id in self.quorum.members

    def call(self, function: Callable[[], Any]) -> list[Effect]:
        """Run a callback that changes a service such as cmap or votequorum, and return the resulting I/O requests."""
        function()
        self.sync.poke()
        return self._take()

    # ------------------------------------------------- the ring's deliveries

    def token_received(self) -> None:
        for frame in self.packer.frames():
            self.totem.queue_frame(frame)

    def deliver(self, nodeid: int, payload: bytes) -> None:
        messages = self.packer.receive(nodeid, payload)
        if messages is None:
            self._out.append(LogLine("warning", f"ignored a malformed Totem message from node {nodeid}"))
            return
        for data in messages:
            unwrapped = unwrap_groups(data)
            if unwrapped is None:
                continue
            names, body = unwrapped
            if GROUP_SERVICES in names:
                self._dispatch(nodeid, body)
            if GROUP_SYNC in names:
                self._sync_call(self.sync.message, nodeid, body)

    def transitional(self, members: tuple[int, ...], left: tuple[int, ...], ring: RingId) -> None:
        self.packer.forget(left)
        self.survivor.handle_departure(left, self.totem.leave_list)
        self.parted = self.totem.ring_seen
        if self._untold:
            # The services still have the previous membership. A node that was lost and has returned since then counts
            # as new, and losing it again does not extend the delay. Otherwise a flapping node would block all others.
            members, left = (tuple(x for x in nodes if x in self._trans) for nodes in (members, left))
        self._trans = members
        # A node that is off may still hold a lease, but nothing counts on its expiry before that time has passed.
        if any(x not in self.totem.leave_list and x not in self.silence_watch.powered_off for x in left):
            self._silent_until = max(self._silent_until, self.parted + self.silence)

    def regular(self, members: tuple[int, ...], joined: tuple[int, ...], ring: RingId) -> None:
        self.survivor.handle_ring(members, ring.seq)
        self.silence_watch.handle_ring([x for x in members if x not in joined])
        self.packer.synchronising = True  # holds back unsent client messages until the services have synchronised
        self._early_holders.clear()
        self.totem.is_early_hold_agreed = False
        self._out.append(SyncState(True))
        self._untold = members, ring
        if self._is_merged_majority(members):
            self._absent_until = max(self._absent_until, self._now + self.silence)
        is_complete = set(members) == set(self.config.totem.members)
        report_at = self._silent_until if is_complete else max(self._silent_until, self._absent_until)
        if self._now < report_at:
            self.sync.expect()
            self._out.append(SetTimer(_TIMER_SILENCE, report_at - self._now))
        else:
            self._report_new_ring()

    # -------------------------------------------------------------- internals

    def _admit(self, data: bytes, now: float) -> bool:
        """Return whether Totem may process a datagram."""
        if self.witness.is_voter and not self._search.admit(read_sender(data), now, is_quorate=self.quorate):
            return False
        survivor = self.survivor
        return not (survivor.may_bind or survivor.is_peer_calling) or survivor.admit(read_sender(data))

    def _set_quorate(self, is_quorate: bool) -> None:
        self.survivor.handle_quorum(is_quorate)
        self.quorum.verdict(is_quorate)

    def _is_merged_majority(self, members: tuple[int, ...]) -> bool:
        """Return whether a new membership has a majority of the nodes only because minority partitions merged.

        Its members must wait for absent nodes' fencing leases to expire, even if they saw no node leave. A member may
        have helped an absent node renew its lease, and then forgotten that by restarting.
        """
        configured = len(self.config.totem.members)
        rings = [ring for ring in self.totem.origins if ring != NO_RING]
        return 2 * len(members) > configured >= 2 * max(map(rings.count, rings), default=0)

    def _report_new_ring(self) -> None:
        """Notify the Corosync services of a membership change not yet reported, and start their synchronisation."""
        if self._untold is None:
            return
        (members, ring), self._untold = self._untold, None
        self.cmap.members_changed(members, self.config.addresses)
        self._sync_call(self.sync.begin, self._trans, members, ring)

    def _take(self) -> list[Effect]:
        effects = self._out[:]
        self._out.clear()
        return effects

    def _require_room(self) -> None:
        if not self.has_room():
            raise Refused(CsError.TRY_AGAIN)

    def _sync_call(self, function: Callable[..., Any], *args: Any) -> None:
        """Run a step of the service synchronisation that follows a membership change.

        Its messages are sent at once, whereas all others are held until synchronisation ends.
        """
        before, self._in_sync_step = self._in_sync_step, True
        function(*args)
        self._in_sync_step = before

    def _mcast(self, message: bytes) -> None:
        number = int.from_bytes(message[:4], "little")
        self.sent[number] = self.sent.get(number, 0) + 1
        if self.packer.synchronising and not self._in_sync_step:
            self._held.append(message)
            self._held_bytes += len(message)
            return
        self.packer.put(GROUP_SERVICES, message)
        self.totem.want_token()

    def _sync_send(self, message: bytes) -> None:
        self.packer.put(GROUP_SYNC, message)
        self.totem.want_token()

    def _sync_finished(self) -> None:
        self._out.append(
            LogLine(
                "notice", "Completed service synchronization, ready to provide service.", EventId.SYNCHRONIZED.create()
            )
        )
        self.packer.synchronising = False
        self.totem.waiting_trans_ack = False
        held, self._held = self._held, []
        self._held_bytes = 0
        for message in held:
            self.packer.put(GROUP_SERVICES, message)
        if self.config.totem.may_hold_early:
            self.packer.put(GROUP_SERVICES, Mcast(_EARLY_HOLD_GROUP, 0, self.node_id, b"", 0).encode())
        self._out.append(SyncState(False))
        self.totem.want_token()

    def _dispatch(self, nodeid: int, body: bytes) -> None:
        if len(body) < HEADER.size:
            return
        number, size = HEADER.unpack_from(body)
        service, fn = self._listeners.get(number >> 16), number & 0xFFFF
        if service is None or not HEADER.size <= size <= len(body):
            return
        if fn < KNOWN_MESSAGES:
            self.heard[number] = self.heard.get(number, 0) + 1
        kind = self._messages.get(number)
        if kind is None:
            last = len(service.messages) - 1
            text = f"discarded unknown message {fn} for service {service.service_id} (max id {last})"
            self._out.append(LogLine("warning", text))
            return
        try:
            message = kind.decode(body)
        except CodecError:
            return
        if isinstance(message, Mcast) and message.group == _EARLY_HOLD_GROUP:
            self._early_holders.add(nodeid)
            self.totem.is_early_hold_agreed = self._early_holders.issuperset(self.totem.memb_list)
        elif isinstance(message, Mcast) and message.group == witness.GROUP:
            self.witness.receive(nodeid, message.data)
        else:
            service.message(nodeid, message)
