"""Total order on one ring: the regular token, flow control, retransmission and delivery (docs/protocols/totem.md 1.10).

Every frame gets its sequence number from the token; a frame is delivered as soon as all before it are there.
The representative of an idle ring holds the token back for `hold` seconds, else it would spin.
"""

from __future__ import annotations

from hashell.stack.membership.effects import SendPacket
from hashell.stack.membership.totem.packets import (
    ENCAPSULATED,
    MAX_RTR,
    MCAST_FIELDS,
    MCAST_SIZE,
    NOT_ENCAPSULATED,
    HoldCancel,
    Mcast,
    MergeDetect,
    OrfToken,
    PacketError,
)
from hashell.stack.membership.totem.ring_state import MASK, QUEUE_SLOTS, RingState, State, lt, lte, merge_into

IDLE = 3  # rotations without a new message, after which no node can have sent in the last rotation
# Rotations for which a missing message is requested before concluding that no node has it. With 10% packet loss, each
# lost token costs a retransmit interval, so a timeout alone would dissolve rings that are merely slow.
RETRANSMIT_ROTATIONS = 15


class Ordering(RingState):
    """The part of the Totem protocol that uses the token to deliver messages in the same order on all nodes."""

    def queue_frame(self, payload: bytes) -> None:
        """Queue one totempg packet; it goes out when the token comes."""
        self._active_queue().append(payload)

    def want_token(self) -> None:
        """Ask the node that holds an idle ring's token to release it, so that this node can send a message.

        See token_hold_cancel in docs/protocols/totem.md 1.10.
        """
        if self.token_held:
            self.token_held = False
            self._multicast(HoldCancel(self.me, self.ring_id).encode())

    # ------------------------------------------------------------------ mcast

    def receive_mcast(self, data: bytes) -> None:
        if len(data) < MCAST_SIZE:
            raise PacketError("short", f"a Totem multicast message of {len(data)} bytes is too short")
        fields = MCAST_FIELDS.unpack_from(data)
        if fields[10] != self.ring_id.seq or fields[9] != self.ring_id.rep:
            self._handle_foreign_sender(fields[6])
            return
        if not self._is_peer(fields[4]) or not self._is_peer(fields[6]):
            return
        if fields[3] == ENCAPSULATED:
            if self.state is not State.RECOVERY:
                return
            queue = self.recovery
        else:
            if self.state is State.RECOVERY:
                return
            queue = self.regular
        seq: int = fields[7]
        if seq in queue or not self._in_window(seq):
            return
        queue[seq] = data
        if lt(self.high_seq_received, seq):
            self.high_seq_received = seq
        self._update_aru(queue)
        if self.state is State.OPERATIONAL:
            self._deliver(self.high_seq_received)

    def _in_window(self, seq: int) -> bool:
        return 0 < (seq - self.last_released) & MASK < QUEUE_SLOTS

    def _is_peer(self, sender: int) -> bool:
        """Return whether a packet's sender is another member of the current or forming ring.

        This node is excluded because it has already stored the packets that it sent.
        """
        return sender != self.me and (sender in self.memb_list or sender in self.new_memb_list)

    def _handle_foreign_sender(self, sender: int) -> None:
        if sender not in self.config.members:
            self._ignore("unknown-node")
            return
        if self._is_deferred(sender):
            return
        if self.state is State.OPERATIONAL:
            merge_into(self.proc_list, (sender,))
            self.gather_enter(7)
        elif self.state is State.GATHER and sender not in self.proc_list:
            merge_into(self.proc_list, (sender,))
            self.gather_enter(8)

    def receive_merge(self, message: MergeDetect) -> None:
        if message.ring == self.ring_id or self._is_deferred(message.system_from):
            return
        if message.system_from not in self.config.members:
            self._ignore("unknown-node")
            return
        if self.state is State.OPERATIONAL:
            merge_into(self.proc_list, (message.system_from,))
            self.gather_enter(9)
        elif self.state is State.GATHER and message.system_from not in self.proc_list:
            merge_into(self.proc_list, (message.system_from,))
            self.gather_enter(10)

    def receive_cancel(self, message: HoldCancel) -> None:
        if message.ring != self.ring_id:
            return
        self.seq_unchanged = 0
        if self._is_rep() and self.state is not State.GATHER:
            self._resend_token()
            self._set("retransmit")

    def _resend_token(self) -> None:
        if self.kept_token and self.token_target:
            self.out.append(SendPacket(self.token_target, self.kept_token))

    def _update_aru(self, queue: dict[int, bytes]) -> None:
        aru = self.aru
        nxt = (aru + 1) & MASK
        while nxt in queue and lte(nxt, self.high_seq_received):
            aru = nxt
            nxt = (nxt + 1) & MASK
        self.aru = aru

    # --------------------------------------------------------------- delivery

    def _deliver(self, end: int, skip: bool = False) -> None:
        """Deliver the received frames in order up to sequence number `end`, stopping at the first missing one.

        `skip` is used to finish an old ring after a membership change. Missing frames are then skipped, and so are
        frames from nodes that are not in `deliver_memb_list`, the senders whose messages may still be delivered. See
        docs/protocols/totem.md 1.9.
        """
        while lt(self.high_delivered, end):
            seq = (self.high_delivered + 1) & MASK
            data = self.regular.get(seq)
            if data is None:
                if not skip:
                    return
                self.high_delivered = seq
                continue
            fields = MCAST_FIELDS.unpack_from(data)
            self.high_delivered = seq
            if skip and fields[6] not in self.deliver_memb_list:
                continue
            self.upper.deliver(fields[4], data[MCAST_SIZE:])

    def _free(self, token_aru: int) -> None:
        """Free the delivered frames that every ring member has received (docs/protocols/totem.md 1.10, step 5)."""
        release = token_aru
        if lt(self.last_aru, release):
            release = self.last_aru
        if lt(self.high_delivered, release):
            release = self.high_delivered
        while lt(self.last_released, release):
            self.last_released = (self.last_released + 1) & MASK
            self.regular.pop(self.last_released, None)

    # ------------------------------------------------------------------ token

    def receive_token(self, token: OrfToken) -> None:
        """Process the regular Totem token, following the steps in docs/protocols/totem.md 1.10.

        The order differs from that description in one respect: duplicate tokens are discarded before delivered frames
        are freed. A retransmitted token carries an all-received-up-to value that not every member has confirmed, so it
        could free frames that are still needed.
        """
        if self.token_discard:
            return
        if token.nodeid != self.predecessor:
            self._ignore("astray-token")
            return
        self._note_idle(token)
        if self.state is State.COMMIT:
            return
        if token.ring != self.ring_id:
            self._ignore("foreign-token")
            return
        if lte(token.token_seq, self.last_token_seq):
            # Mostly the predecessor's copy of a token that got through; a replayed one looks the same.
            self._ignore("old-token")
            return
        if (token.seq - self.last_released) & MASK >= QUEUE_SLOTS:
            self._log(
                "warning",
                f"ignored a Totem token whose sequence number {token.seq} is outside this node's receive window",
            )
            self._ignore("impossible-token")
            return
        self.rotations += 1
        self._repair_token(token)
        if self.state is State.OPERATIONAL:
            self.is_installing = False
            self._free(token.aru)
            self.upper.token_received()
        last_aru = self.last_aru
        self.last_aru = token.aru
        allowed = self._flow_allowed(token)
        if token.rtr:
            self._log("notice", f"Retransmit List: {' '.join(f'{seq:x}' for _, seq in token.rtr)} ")
        resent = self._retransmit(token, allowed)
        allowed -= resent
        held = self.token_held
        if self.config.cancel_token_hold_on_retransmit and held and (token.rtr or resent):
            held = self.token_held = False
        sent = self._send_queued(token, allowed)
        if sent and self._holds_early():  # more frames may be queued, and no hold cancel would follow for them
            held = self.token_held = False
        token.fcc = (token.fcc + resent + sent - self.trc) & MASK
        token.backlog = (token.backlog + self.cbl - self.pbl) & MASK
        self.trc = resent + sent
        self.pbl = self.cbl
        if not self._account_aru(token, last_aru):
            return
        self._watch_progress(token)
        self._forward(token, held and self.seq_unchanged > 0)  # a ring that was installed just now is not idle

    def _repair_token(self, token: OrfToken) -> None:
        """Repair inconsistencies between the Totem token and this node's stored frames, caused by faulty packets.

        Only the token holder may send, so no frame should have a higher sequence number than the token. If such frames
        were already delivered, the token's sequence number is raised to include them. Any others are dropped. On an
        idle ring, the token's flow control counters are also reset.
        """
        if self.state is State.OPERATIONAL and lt(token.seq, self.high_seq_received):
            self._ignore("unsent-message")
            if lt(token.seq, self.aru):
                token.seq = self.aru
            for seq in [seq for seq in self.regular if lt(token.seq, seq)]:
                del self.regular[seq]
            self.high_seq_received = token.seq
        if self.seq_unchanged > IDLE and not token.rtr and not self.trc:
            token.fcc = token.backlog = 0

    def _watch_progress(self, token: OrfToken) -> None:
        """Update the timers that detect stuck retransmission, recovery or service synchronisation."""
        recovering = self.state is State.RECOVERY
        progress = (self.aru, len(self.retrans_queue))
        self.lagging = token.aru_addr == self.me
        for name, waiting in (
            ("standstill", recovering or self.aru != token.seq),
            ("sync", not recovering and self.waiting_trans_ack),
        ):
            if not waiting:
                self._cancel(name)
            elif progress != self.progress or not self._running.get(name):
                self._set(name)
                self.rotations_then[name] = self.rotations
        self.progress = progress
        if not self._running.get("standstill") and not self._running.get("sync"):
            self.standstills = 0

    def _may_still_progress(self, what: str) -> bool:
        """Return whether a stalled Totem ring should get more token rotations to retransmit missing messages.

        `what` names the timer that detected the stall: "standstill" or "sync".
        """
        return self.rotations - self.rotations_then[what] < self.config.miss_count_const + RETRANSMIT_ROTATIONS

    def _note_idle(self, token: OrfToken) -> None:
        if token.seq == self.last_seq:
            if not self._running.get("merge"):
                self._set("merge" if self._has_majority() else "minority_merge")
            self.seq_unchanged += 1
        else:
            self._cancel("merge")
            self._cancel("hold")
            self.seq_unchanged = 0
        self.last_seq = token.seq
        limit = self.config.seqno_unchanged_const
        if self._holds_early():
            if self._is_rep():
                self.token_held = self.seq_unchanged > (IDLE if token.aru == token.seq else limit)
            else:  # one rotation ahead, because a late hold cancel resets only this node's count
                self.token_held = self.seq_unchanged >= IDLE - 1
        elif self._is_rep():
            if token.aru != token.seq:  # a member lacks a message, and needs the token to request it
                limit = max(limit, self.config.miss_count_const + RETRANSMIT_ROTATIONS)
            self.token_held = self.seq_unchanged > limit
        else:
            self.token_held = self.seq_unchanged >= limit

    def _holds_early(self) -> bool:
        return self.is_early_hold_agreed and self.config.may_hold_early

    def _flow_allowed(self, token: OrfToken) -> int:
        window = self.config.window_size
        allowed = min(self.config.max_messages, (window - token.fcc) & MASK)
        queue = self.retrans_queue if self.state is State.RECOVERY else self._active_queue()
        self.cbl = len(queue)
        total = (token.backlog + self.cbl - self.pbl) & MASK
        if total:
            share = window * self.pbl // total
            if 0 < share < allowed:
                allowed = share
        return allowed

    def _retransmit(self, token: OrfToken, allowed: int) -> int:
        """Retransmit the requested frames, request those missing here, and return how many were sent."""
        queue = self.recovery if self.state is State.RECOVERY else self.regular
        count = 0
        if token.rtr:
            rest = []
            for ring, seq in token.rtr:
                data = queue.get(seq) if ring == self.ring_id and count < allowed else None
                if data is None:
                    rest.append((ring, seq))
                else:
                    self._multicast(data)
                    count += 1
            token.rtr = rest
            self.counts["mcast_retx"] += count
        if self.aru != token.seq:
            self._ask_missing(token, queue)
        return count

    def _ask_missing(self, token: OrfToken, queue: dict[int, bytes]) -> None:
        seq = self.aru
        while lt(seq, token.seq) and len(token.rtr) < MAX_RTR:
            seq = (seq + 1) & MASK
            if seq in queue:
                continue
            missed = self.miss_count.get(seq, 0) + 1
            self.miss_count[seq] = missed
            item = (self.ring_id, seq)
            if missed >= self.config.miss_count_const and item not in token.rtr:
                token.rtr.append(item)

    def _send_queued(self, token: OrfToken, allowed: int) -> int:
        recovering = self.state is State.RECOVERY
        queue = self.retrans_queue if recovering else self._active_queue()
        if not queue:
            return 0
        if lt((self.last_released + QUEUE_SLOTS - allowed - self.config.window_size) & MASK, token.seq):
            allowed = 0
        store = self.recovery if recovering else self.regular
        form = ENCAPSULATED if recovering else NOT_ENCAPSULATED
        sent = 0
        while queue and sent < allowed:
            token.seq = (token.seq + 1) & MASK
            data = Mcast(
                self.me,
                token.seq,
                self.ring_id,
                queue.popleft(),
                system_from=self.me,
                this_seqno=self.this_seqno,
                encapsulated=form,
            ).encode()
            self.this_seqno = (self.this_seqno + 1) & 0x7FFFFFFF
            store[token.seq] = data
            self._multicast(data)
            sent += 1
        if sent:
            self.high_seq_received = token.seq
            self._update_aru(store)
        return sent

    def _account_aru(self, token: OrfToken, last_aru: int) -> bool:
        """Update the token's all-received-up-to (aru) field. Return False if this node left the ring.

        See docs/protocols/totem.md 1.10, step 12.
        """
        if lt(self.aru, token.aru) or token.aru_addr in (self.me, 0):
            token.aru = self.aru
            token.aru_addr = 0 if token.aru == token.seq else self.me
        self.aru_count = self.aru_count + 1 if token.aru == last_aru and token.aru_addr else 0
        if self.miss_count and self.aru == token.seq:
            self.miss_count.clear()
        if self.aru_count > self.config.fail_recv_const and token.aru_addr == self.me:
            self.give_up()
            return False
        self.last_token_seq = token.token_seq
        token.token_seq = (token.token_seq + 1) & MASK
        if self.state is State.RECOVERY:
            self.recovery_token(token)
        return True

    def give_up(self) -> None:
        """Declare this node failed and form a ring of its own, because it cannot receive missing messages."""
        self._log("error", "FAILED TO RECEIVE")
        self.failed_to_recv = True
        if self.me not in self.failed_list:
            self.failed_list.append(self.me)
        self.gather_enter(6)

    def _forward(self, token: OrfToken, held: bool) -> None:
        token.nodeid = self.me
        token.target = self.token_target
        data = token.encode()
        self.kept_token = data
        holding = held and self._is_rep() and self.state is State.OPERATIONAL
        if not holding:
            self.out.append(SendPacket(self.token_target, data))
        if self.state is State.OPERATIONAL and self.high_delivered != self.high_seq_received:
            self._deliver(self.high_seq_received)
        self._start_token_timers()
        if holding:
            self._set("hold")

    def recovery_token(self, token: OrfToken) -> None:
        raise NotImplementedError
