"""The I/O-free core of the knet transport: link monitoring, link selection, sending and receiving.

See docs/protocols/totem.md 4.

Every other node is a peer with up to eight links. Pings go over each link all the time; three answers bring a link
up, and a pong timeout takes it down. Data goes over the best link of a peer (passive), over all of them (active) or
over each in turn (rr), in fragments that fit the smallest path MTU of the links in use.

A link that is down carries nothing, and a ring that has no other one breaks. The timeout has room for two pings only,
which any lossy network loses now and then. So a ping that gets no answer is sent again at once, several times.
A flapping link answers often enough to stay up, but loses the token. A link that falls behind another is therefore
avoided ("shunned") for a while: it stays up, but carries data only as a last resort. Because pings take time to reveal
this, a repeated unicast packet (a retransmitted token) is sent over all links that are up.

A node that has lost the majority of its peers needs them back quickly and together. It sends the pings that bring
such a link up back to back, and the first ping from a lost peer makes it ping all lost peers.

    link     pong (3rd)     no pong for the timeout      data, after a first pong
    down     up, find MTU   -                            up at once
    up       measure        down, window forgotten       -
"""

from __future__ import annotations

from collections.abc import Callable

from hashell.stack.membership.transport.knet.compress import Compressor
from hashell.stack.membership.transport.knet.config import PASSIVE, ROUND_ROBIN, KnetConfig
from hashell.stack.membership.transport.knet.crypto import Crypto, KeyRing
from hashell.stack.membership.transport.knet.frames import (
    DATA,
    DATA_FIELDS,
    LARGEST_HEADER,
    MAX_FRAGMENTS,
    PING,
    PMTUD,
    PONG,
    VERSION,
    KnetError,
    Ping,
    Pmtud,
    decode,
    decompress_payload,
)
from hashell.stack.membership.transport.knet.link import TRIES, Link, time_bytes
from hashell.stack.membership.transport.knet.mtu import HEADERS
from hashell.stack.membership.transport.knet.receive_window import Window

TICK = 0.2  # maximum seconds between link checks
RESYNC = 8191  # data packets between two pings that announce the sequence number
_TARGET = slice(9, 13)
_BROADCAST_TARGET = bytes(4)


def crypto_of(config: KnetConfig) -> Crypto | None:
    """Return the object that encrypts and signs knet packets, or None if `crypto_hash` is `none`.

    Raises KnetError.
    """
    if config.digest == "none":
        return None
    return Crypto(config.cipher, config.digest, config.key)


class Peer:
    """The links to another node, and the receive window for its packets."""

    __slots__ = ("node", "links", "sources", "window", "active", "turn", "last")

    def __init__(self, node: int) -> None:
        self.node = node
        self.links: dict[int, Link] = {}
        self.sources: dict[tuple[str, int], Link] = {}
        self.window = Window()
        self.active: list[Link] = []  #: links that carry data now; empty = unreachable
        self.turn = 0
        self.last = b""  # the last unicast packet sent to this peer

    def has_spare(self, link: Link) -> bool:
        """Return whether the peer is reachable over a link other than the given one."""
        return any(other.connected and other is not link for other in self.links.values())


class KnetCore:
    """The knet state machine of one node. It uses these callbacks, which must not call back into it:

    transmit(link, packet) -> bool   send a datagram to link.target from our socket of that link; False: too large
    deliver(data, address)           a totem packet for this node
    log(level, text)                 a line for the log
    salt()                           16 random bytes
    link_changed(link)               a link went up or down
    """

    def __init__(
        self,
        config: KnetConfig,
        transmit: Callable[[Link, bytes], bool],
        deliver: Callable[[bytes, str], None],
        log: Callable[[str, str], None],
        salt: Callable[[], bytes],
        link_changed: Callable[[Link], None] = lambda link: None,
    ) -> None:
        self._transmit = transmit
        self._deliver = deliver
        self._log = log
        self._salt = salt
        self._link_changed = link_changed
        self.keys = KeyRing(crypto_of(config))
        self.peers: dict[int, Peer] = {}
        self.seq = 0
        self.data_mtu = 0
        self._since_resync = 0
        self._has_pinged_lost_peers = False  # since the last tick
        self.configure(config)

    def configure(self, config: KnetConfig) -> None:
        """Apply a new knet configuration, keeping the state of unchanged links.

        Encryption keys are rotated separately, through `keys`.
        """
        self.config = config
        self.me = config.node_id
        self.step = min([TICK, *(link.ping_interval for link in config.links)])  #: seconds between calls of `tick`
        # seconds between calls of `insist`; all retries fit into half a ping timeout
        self.short_step = min([self.step, *(link.ping_timeout / 2 / TRIES for link in config.links)])
        self.compressor = Compressor(config.compression, config.compression_threshold, config.compression_level)
        self._me_bytes = config.node_id.to_bytes(4, "little")
        wanted = {(n, link.number): (link, a) for link in config.links for n, a in link.peers.items()}
        for node, peer in list(self.peers.items()):
            for number, link in list(peer.links.items()):
                new = wanted.get((node, number))
                if new is None or link.target != (new[1], new[0].port):
                    del peer.links[number]
                else:
                    link.config = new[0]
                    link.path.fixed = config.mtu
            if not peer.links:
                del self.peers[node]
        for (node, number), (link_config, address) in sorted(wanted.items()):
            peer = self.peers.setdefault(node, Peer(node))
            if number not in peer.links:
                peer.links[number] = Link(node, link_config, (address, link_config.port), config.mtu)
        for peer in self.peers.values():
            peer.sources = {link.target: link for link in peer.links.values()}
            self._select_links(peer)

    # ---------------------------------------------------------------- sending

    def send(self, dest: int, data: bytes) -> None:
        """Send a Totem packet to node `dest`, or to all reachable peers for 0. The caller handles local delivery."""
        peers = [p for p in self.peers.values() if p.active] if dest == 0 else self._unicast_peers(dest)
        if not peers:
            return
        again = bool(dest) and data == peers[0].last
        if dest:
            peers[0].last = data
        model, body = self.compressor.compress(data)
        self.seq = seq = self.seq % 0xFFFF + 1
        size = self.data_mtu
        bcast = int(dest == 0)
        if len(body) <= size:
            head = DATA_FIELDS.pack(VERSION, DATA, self.me, seq, model, bcast, 1, 0, 0)
            self._emit(peers, self._seal(head + body), again)
        else:
            count = -(-len(body) // size)
            if count > MAX_FRAGMENTS:
                self._log(
                    "error", f"dropped a knet packet of {len(body)} bytes: it needs more than {MAX_FRAGMENTS} fragments"
                )
                return
            for number in range(count):
                head = DATA_FIELDS.pack(VERSION, DATA, self.me, seq, model, bcast, count, number + 1, 0)
                self._emit(peers, self._seal(head + body[number * size : (number + 1) * size]), again)
        self._since_resync += 1
        if self._since_resync >= RESYNC:
            self._since_resync = 0
            for peer in self.peers.values():  # Peers that get none of these packets need it most.
                for link in peer.active:
                    stamp = time_bytes(link.last_pong)
                    self._send(link, Ping(PING, self.me, link.number, stamp, self.seq, 0).encode())

    def _unicast_peers(self, dest: int) -> list[Peer]:
        peer = self.peers.get(dest)
        return [peer] if peer is not None and peer.active else []

    def _seal(self, clear: bytes) -> bytes:
        active = self.keys.active
        return active.seal(clear, self._salt()) if active else clear

    def _emit(self, peers: list[Peer], packet: bytes, over_all: bool) -> None:
        for peer in peers:
            if over_all:
                links = [link for link in peer.links.values() if link.connected]
            elif self.config.policy == ROUND_ROBIN:
                peer.turn = (peer.turn + 1) % len(peer.active)
                links = [peer.active[peer.turn]]
            else:
                links = peer.active
            for link in links:
                if not self._put(link, packet):
                    self._reset_mtu(link)

    def _reset_mtu(self, link: Link) -> None:
        """Fall back to the minimum MTU and restart discovery, because the local interface rejected a packet's size."""
        link.path.mtu = 0
        link.path.searching = False
        link.path.last_search = -self.config.pmtud_interval
        self._set_data_mtu()

    def _send(self, link: Link, clear: bytes) -> bool:
        return self._put(link, self._seal(clear))

    def _put(self, link: Link, packet: bytes) -> bool:
        link.counters.tx += 1
        link.counters.tx_bytes += len(packet)
        if self._transmit(link, packet):
            return True
        link.counters.errors += 1
        return False

    # -------------------------------------------------------------- receiving

    def received(self, number: int, data: bytes, source: tuple[str, int], now: float) -> None:
        """Decrypt and process a datagram from a knet link. An invalid one raises KnetError and has no effect."""
        clear = self.keys.open(data) if self.keys.active or self.keys.other else data
        if len(clear) >= DATA_FIELDS.size and clear[0] == VERSION and clear[1] == DATA:
            self._data(clear, len(data), source, now)
            return
        frame = decode(clear)
        peer = self._peer(frame.node, source)
        link = peer.links.get(frame.link if isinstance(frame, (Ping, Pmtud)) else number)
        if link is None or (self.config.block_unlisted and link.target[0] != source[0]):
            raise KnetError(
                "source",
                f"a knet packet from node {frame.node} has a source address or link that does not match corosync.conf",
            )
        link.counters.rx += 1
        link.counters.rx_bytes += len(data)
        if isinstance(frame, Pmtud):
            self._pmtud(link, frame, now)
        elif isinstance(frame, Ping) and frame.type == PING:
            peer.window.ping(frame.seq, bool(frame.timed))
            self._send(link, Ping(PONG, self.me, frame.link, frame.time, frame.seq, frame.timed).encode())
            if not peer.active and not link.pong_seen:
                self._ping_lost_peers(now)
        elif isinstance(frame, Ping):
            self._pong(peer, link, frame.time, now)

    def _peer(self, node: int, source: tuple[str, int]) -> Peer:
        peer = self.peers.get(node)
        if peer is not None:
            return peer
        if node == self.me:
            raise KnetError("duplicate-id", f"duplicate node id: {source[0]} uses this node's id {node}")
        raise KnetError("unknown-node", f"the sender, node {node}, is not in the local nodelist")

    def _data(self, clear: bytes, size: int, source: tuple[str, int], now: float) -> None:
        _, _, node, seq, model, _, frag_num, frag_seq, channel = DATA_FIELDS.unpack_from(clear)
        peer = self._peer(node, source)
        link = peer.sources.get(source)
        if link is None:
            raise KnetError(
                "source", f"knet data from node {node} has a source address or port that does not match corosync.conf"
            )
        if not frag_num or frag_seq > frag_num or (frag_num > 1 and not frag_seq) or channel:
            raise KnetError("knet-fragment", f"invalid knet fragment {frag_seq} of {frag_num} on channel {channel}")
        link.counters.rx += 1
        link.counters.rx_bytes += size
        if not link.connected and not peer.active:
            if not link.pong_seen:
                return
            self._up(peer, link, now)
        if not peer.window.is_new(seq, now):
            return
        body = clear[DATA_FIELDS.size :]
        if frag_num > 1:
            whole = peer.window.add_fragment(seq, frag_seq, frag_num, body)
            if whole is None:
                return
            body = whole
        peer.window.mark(seq)
        data = decompress_payload(model, body) if model else body
        target = data[_TARGET]
        if target != _BROADCAST_TARGET and target != self._me_bytes and len(data) >= _TARGET.stop:
            return
        self._deliver(data, source[0])

    def _pong(self, peer: Peer, link: Link, stamp: bytes, now: float) -> None:
        if not link.note_pong(stamp, now) or link.connected:
            return
        is_urgent = link.is_urgent and not peer.active
        if stamp == link.extra_ping and not is_urgent:  # it only lets data from the peer bring the link up
            return
        if link.pongs >= link.config.pong_count:
            self._up(peer, link, now)
            return
        link.pongs += 1
        if is_urgent:
            self._ping(link, now, repeated=True)

    def _ping_lost_peers(self, now: float) -> None:
        """Ping the peers whose links have all gone down, at most once per tick, because the network may be back."""
        if self._has_pinged_lost_peers:
            return
        self._has_pinged_lost_peers = True
        for link in self._find_lost_links():
            link.extra_ping = time_bytes(now)
            self._ping(link, now, repeated=True)

    def _find_lost_links(self) -> list[Link]:
        """Return the links that were up earlier and lead to peers that are now unreachable."""
        unreachable = (peer for peer in self.peers.values() if not peer.active)
        return [link for peer in unreachable for link in peer.links.values() if link.counters.downs]

    def _pmtud(self, link: Link, frame: Pmtud, now: float) -> None:
        if frame.type == PMTUD:
            # The reply is as short as it can be: it must come through where the probe did.
            self._send(link, Pmtud(0x84, self.me, frame.link, frame.size).encode())
        elif link.path.reply(frame.size):
            self._probe(link, now)

    # ------------------------------------------------------------------ links

    def tick(self, now: float) -> None:
        """Send the heartbeat pings that are due, and check the health of each knet link.

        Call this every `self.step` seconds. Shortly after each call, call `insist` to resend the pings that got no
        reply.
        """
        self._has_pinged_lost_peers = False
        for peer in self.peers.values():
            for link in peer.links.values():
                if now >= link.next_ping:
                    link.next_ping = now + link.config.ping_interval
                    self._ping(link, now)
                if link.connected:
                    self._watch(peer, link, now)

    def insist(self, now: float) -> bool:
        """Follow up on unanswered pings, to detect a failing knet link quickly.

        Each affected link that is still up may be pinged again, avoided in favour of other links, or marked down.
        Return True if there was such a link. The caller must then call again in `short_step` seconds.
        """
        links = (link for peer in self.peers.values() for link in peer.links.values())
        owing = [link for link in links if link.connected and link.unanswered]
        for link in owing:
            peer = self.peers[link.node]
            if link.has_timed_out(now, peer.has_spare(link)):  # a spare link must take over before the token times out
                self._down(peer, link)
            elif link.shun_if_behind(peer.links.values(), now):
                self._log(
                    "info", f"link: host: {peer.node} link: {link.number} loses packets; preferring other links for now"
                )
                self._select_links(peer)
            elif link.is_overdue(now):
                self._ping(link, now, repeated=True)
        return bool(owing)

    def _ping(self, link: Link, now: float, repeated: bool = False) -> None:
        link.note_ping(now, repeated)
        self._send(link, Ping(PING, self.me, link.number, time_bytes(now), self.seq, 1).encode())

    def _watch(self, peer: Peer, link: Link, now: float) -> None:
        if link.has_timed_out(now, peer.has_spare(link)):
            self._down(peer, link)
            return
        link.ease(now)
        if link.expire_penalty(now):
            self._select_links(peer)
        path = link.path
        if path.searching:
            if path.probe and now - path.sent_at > max(2 * TICK, 4 * link.counters.latency):
                if path.lost():
                    self._log(
                        "warning",
                        f"pmtud: no packet of a usable size reaches host {peer.node} by link {link.number}; "
                        "check the MTU of that network",
                    )
                self._probe(link, now)
        elif now - path.last_search >= self.config.pmtud_interval:
            self._search(link, now)

    def pause(self, seconds: float) -> None:
        """Extend the ping timeouts by the time this process was stalled, so that no link is wrongly marked down."""
        for peer in self.peers.values():
            for link in peer.links.values():
                link.last_pong += seconds

    def _up(self, peer: Peer, link: Link, now: float) -> None:
        link.up(now)
        self._log("info", f"rx: host: {peer.node} link: {link.number} is up")
        self._link_changed(link)
        self._select_links(peer)
        self._search(link, now)

    def _down(self, peer: Peer, link: Link) -> None:
        link.down()
        self._log("info", f"link: host: {peer.node} link: {link.number} is down")
        self._link_changed(link)
        self._select_links(peer)
        nodes = [self.me, *self.peers]
        if 2 * sum(map(self.reachable, nodes)) <= len(nodes):
            for lost in self._find_lost_links():
                lost.is_urgent = True

    def _select_links(self, peer: Peer) -> None:
        """Select the links that carry data to a peer, according to the link mode."""
        before = peer.active
        up = [link for _, link in sorted(peer.links.items()) if link.connected]
        if self.config.policy in (PASSIVE, ROUND_ROBIN):
            up = [link for link in up if link.shunned_until is None] or up
        if self.config.policy == PASSIVE and up:
            up = [max(up, key=lambda link: link.config.priority)]
        peer.active = up
        peer.turn = 0
        if up != before:
            if not up:
                self._log("warning", f"host: host: {peer.node} has no active links")
                peer.window.reset()
            elif self.config.policy == PASSIVE:
                self._log(
                    "info",
                    f"host: host: {peer.node} (passive) best link: {up[0].number} (pri: {up[0].config.priority})",
                )
        self._set_data_mtu()

    # -------------------------------------------------------------------- MTU

    def data_size(self, link: Link) -> int:
        """Return the maximum bytes of user data per packet on this link."""
        return self._clear_size(link.path.payload()) - LARGEST_HEADER

    def _clear_size(self, payload: int) -> int:
        """Return how many plaintext bytes fit in a UDP payload of the given size after encryption.

        During a key rotation, the result holds for both keys.
        """
        keys = [key for key in (self.keys.active, self.keys.other) if key]
        return min((key.clear_size(payload) for key in keys), default=payload)

    def _set_data_mtu(self) -> None:
        links = [link for peer in self.peers.values() for link in peer.links.values() if link.connected]
        links = links or [link for peer in self.peers.values() for link in peer.links.values()]
        size = min((self.data_size(link) for link in links), default=LARGEST_HEADER)
        if size != self.data_mtu:
            if self.data_mtu:
                self._log("info", f"pmtud: Global data MTU changed to: {size}")
            self.data_mtu = size

    def keys_changed(self) -> None:
        """Recompute the data MTU, because a key change can alter the encryption overhead."""
        self._set_data_mtu()

    def _search(self, link: Link, now: float) -> None:
        link.path.begin(now)
        self._probe(link, now)

    def _probe(self, link: Link, now: float) -> None:
        path = link.path
        while path.searching and path.probe:
            clear = self._clear_size(path.probe - HEADERS[path.family])
            path.sent_at = now
            if self._send(link, Pmtud(PMTUD, self.me, link.number, path.probe, max(0, clear - 9)).encode()):
                return
            path.refused()
        if not path.searching:
            self._set_data_mtu()

    # ------------------------------------------------------------- invariants

    def reachable(self, node: int) -> bool:
        peer = self.peers.get(node)
        return node == self.me or (peer is not None and bool(peer.active))

    def check_invariants(self) -> None:
        """Raise AssertionError if the link state is inconsistent."""
        assert 0 <= self.seq <= 0xFFFF
        for peer in self.peers.values():
            assert all(link.connected for link in peer.active)
            assert bool(peer.active) == any(link.connected for link in peer.links.values())
        assert self.data_mtu > 0
