"""The transition to a new ring: the commit token, recovery of old messages, and installation.

See docs/protocols/totem.md 1.8, 1.9.

The commit token makes two rotations: the first collects each member's state in its old ring, and the second distributes
it. Members of the same old ring then exchange, encapsulated, the old messages that some of them lack. They install the
new ring together once two more rotations show that none is missing.
"""

from __future__ import annotations

from hashell.model.events import EventId
from hashell.stack.membership.effects import SendPacket, StoreRingId
from hashell.stack.membership.totem.ordering import Ordering
from hashell.stack.membership.totem.packets import (
    ENCAPSULATED,
    MCAST_FIELDS,
    MCAST_SIZE,
    CommitEntry,
    CommitToken,
    OrfToken,
    RingId,
)
from hashell.stack.membership.totem.ring_state import MASK, QUEUE_SLOTS, State, is_older_ring, lt, lte, minus, next_ring


class Recovery(Ordering):
    """Totem's COMMIT and RECOVERY states, and the transition to OPERATIONAL."""

    # ----------------------------------------------------------------- commit

    def commit_create(self) -> CommitToken:
        """Create the commit token for the agreed membership, with this node as the representative."""
        members = sorted(minus(self.proc_list, self.failed_list))
        told = [self.told_rings[x] for x in members if x in self.told_rings]
        ring = RingId(self.me, next_ring([self.token_ring_id_seq, *told]))
        return CommitToken(self.me, ring, members, [CommitEntry() for _ in members])

    def commit_enter(self, token: CommitToken) -> None:
        self.counts["commit_entered"] += 1
        if not self.saved:
            self.old_ring_id = self.ring_id
            self.old_aru = self.aru
            self.old_high = self.high_seq_received
            self.saved = True
        self.predecessor = token.addr[token.memb_index - 1]
        self._fill_entry(token)
        self.token_target = token.addr[token.memb_index % len(token.addr)]
        self._send_commit(token)
        for name in ("join", "send_join", "consensus", "patience", "former_members", "isolation"):
            self._cancel(name)
        self.ring_id = token.ring
        self.out.append(StoreRingId(token.ring.seq))
        self.token_ring_id_seq = token.ring.seq
        self.state = State.COMMIT
        self._start_token_timers()
        if self._is_successor_gathering():
            self._set("commit")
        self.trc = self.pbl = self.cbl = 0

    def _is_successor_gathering(self) -> bool:
        """Return whether the next node to receive the commit token is still in Totem's GATHER state.

        If so, a lost commit token must be resent quickly. This node no longer sends join messages. If the next node
        missed the earlier ones, it will soon exclude this node as unresponsive.
        """
        return self.state is State.COMMIT and self.token_target != self.ring_id.rep

    def _fill_entry(self, token: CommitToken) -> None:
        self.new_memb_list = list(token.addr)
        entry = token.entries[token.memb_index]
        entry.ring = self.old_ring_id
        entry.aru = self.old_aru
        entry.received_flg = int(self.old_aru == self.old_high)
        entry.high_delivered = self.high_delivered
        mine = [e for e in token.entries[: token.memb_index + 1] if e.ring == self.old_ring_id]
        high = entry.aru
        for other in mine:
            if lt(high, other.aru):
                high = other.aru
        for other in mine:
            if lt(other.aru, high):
                other.received_flg = 0
        self.received_flg = entry.received_flg
        token.memb_index += 1

    def _send_commit(self, token: CommitToken) -> None:
        token.token_seq = (token.token_seq + 1) & MASK
        token.nodeid = self.me
        token.target = self.token_target
        self.kept_token = token.encode()
        if self.token_target in self.config.members:
            self.out.append(SendPacket(self.token_target, self.kept_token))
        self._set("retransmit")

    def receive_commit(self, token: CommitToken) -> None:
        if self.me not in token.addr or len(set(token.addr)) != len(token.addr):
            return
        if token.nodeid != token.addr[token.addr.index(self.me) - 1]:
            self._ignore("astray-token")
            return
        if self.state is State.GATHER:
            agreed = set(token.addr) == set(minus(self.proc_list, self.failed_list))
            mine = token.memb_index < len(token.addr) and token.addr[token.memb_index] == self.me
            old = token.ring.seq == self.ring_id.seq or is_older_ring(token.ring.seq, self.ring_id.seq)
            if agreed and mine and not old:
                self.commit_enter(token)
        elif self.state is State.COMMIT:
            complete = token.memb_index == len(token.addr) and token.addr == self.new_memb_list
            mine = complete and token.entries[token.addr.index(self.me)].ring == self.old_ring_id
            if token.ring == self.ring_id and mine:
                self.recovery_enter(token)
        elif self.state is State.RECOVERY and token.ring == self.ring_id and self._is_rep():
            if self.originated_token:
                return
            self._originate_token()

    # --------------------------------------------------------------- recovery

    def recovery_enter(self, token: CommitToken) -> None:
        self.counts["recovery_entered"] += 1
        self.token_discard = False
        self.recovery = {}
        self.retrans_queue.clear()
        self.miss_count.clear()
        self.last_seq = 0
        self._send_commit(token)
        self.last_token_seq = MASK
        of_old = {a: e for a, e in zip(token.addr, token.entries) if e.ring == self.old_ring_id}
        self.trans_memb_list = [x for x in self.memb_list if x in of_old]
        self.origins = [e.ring for e in token.entries]
        self.received_flg = of_old[self.me].received_flg if self.me in of_old else 1
        self._queue_missing(of_old)
        self.aru = self.aru_count = self.seq_unchanged = self.high_seq_received = 0
        self.install_seq = self.last_released = 0
        self.retrans_flg_count = self.rotation_counter = 0
        self.last_aru = 0
        self._start_token_timers()
        self.state = State.RECOVERY

    def _queue_missing(self, of_old: dict[int, CommitEntry]) -> None:
        """Queue for retransmission the previous ring's messages that some surviving member has not received."""
        if all(of_old[x].received_flg for x in self.trans_memb_list):
            return
        self.deliver_memb_list = list(self.trans_memb_list)
        low = self.old_high
        for x in self.deliver_memb_list:
            if lt(of_old[x].aru, low):
                low = of_old[x].aru
        count = (self.old_high - low) & MASK
        if count > QUEUE_SLOTS:
            return
        for step in range(1, count + 1):
            data = self.regular.get((low + step) & MASK)
            if data is not None:
                self.retrans_queue.append(data)

    def _originate_token(self) -> None:
        self.originated_token = True
        self.set_retrans_flg = bool(self.retrans_queue)
        token = OrfToken(
            self.me, self.ring_id, 0, 0, MASK, self.me, retrans_flg=int(self.set_retrans_flg), target=self.token_target
        )
        self.kept_token = token.encode()
        self.out.append(SendPacket(self.token_target, self.kept_token))
        self._start_token_timers()

    def recovery_token(self, token: OrfToken) -> None:
        """Process a token in the RECOVERY state, and install the new ring once recovery is complete."""
        if self.retrans_queue:
            if not token.retrans_flg:
                token.retrans_flg = 1
                self.set_retrans_flg = True
        elif token.retrans_flg and self.set_retrans_flg:
            token.retrans_flg = 0
            self.set_retrans_flg = False
        self.retrans_flg_count = 0 if token.retrans_flg else self.retrans_flg_count + 1
        count = self.retrans_flg_count
        if count == 2:
            self.install_seq = token.seq
        if count >= 2 and not self.received_flg and lte(self.install_seq, self.aru):
            self.received_flg = 1
            self.deliver_memb_list = list(self.trans_memb_list)
        if count >= 3 and lte(self.install_seq, token.aru):
            self.rotation_counter += 1
        else:
            self.rotation_counter = 0
        if self.rotation_counter == 2:
            self.operational_enter()
            self.rotation_counter = self.retrans_flg_count = 0

    def restore_old_ring(self) -> None:
        """Restore the state of the last installed ring after a failed recovery."""
        self.ring_id = self.old_ring_id
        self.aru = self.old_aru
        self.high_seq_received = self.old_high
        self.recovery = {}
        self.retrans_queue.clear()
        self.miss_count.clear()

    # ------------------------------------------------------------ operational

    def operational_enter(self) -> None:
        self.counts["operational_entered"] += 1
        self.consecutive_gathers = 0
        self.doubted = False
        self.originated_token = False
        self.consensus = []
        self.saved = False
        new_aru = self.aru
        new_high = self.high_seq_received
        self._unwrap(new_aru)
        self.aru = self.old_aru
        self._deliver(self.old_high)
        left = minus(self.memb_list, self.trans_memb_list)
        joined = minus(self.new_memb_list, self.trans_memb_list)
        self.memb_list = list(self.new_memb_list)
        if self._has_majority():
            self.last_majority = list(self.memb_list)
        self.last_released = 0
        self.set_retrans_flg = False
        self.upper.transitional(tuple(self.trans_memb_list), tuple(left), self.ring_id)
        self.waiting_trans_ack = True
        self._deliver(self.old_high, skip=True)
        self.aru = new_aru
        self.high_seq_received = new_high
        self.upper.regular(tuple(self.new_memb_list), tuple(joined), self.ring_id)
        self._install_queue()
        self._count_exclusions()
        self.proc_list = list(self.new_memb_list)
        self.failed_list = []
        self._log_membership(joined, left)
        self.state = State.OPERATIONAL
        self.is_installing = len(self.memb_list) > 1
        self.received_flg = 1
        self.deliver_memb_list = []
        self.old_ring_id = self.ring_id
        self.seq_unchanged = 0  # a new ring must not start idle: leases are renewed by its first tokens

    def _unwrap(self, new_aru: int) -> None:
        """Extract the previous ring's messages from the recovery packets, and queue them for ordered delivery."""
        for seq in range(1, new_aru + 1):
            data = self.recovery.get(seq)
            if data is None:
                continue
            inner = data[MCAST_SIZE:]
            if len(inner) < MCAST_SIZE:
                continue
            fields = MCAST_FIELDS.unpack_from(inner)
            if fields[3] == ENCAPSULATED or (fields[9], fields[10]) != self.old_ring_id:
                continue
            old_seq = fields[7]
            if (old_seq - self.high_delivered) & MASK >= QUEUE_SLOTS:
                continue
            if lt(self.high_delivered, old_seq) and old_seq not in self.regular:
                self.regular[old_seq] = inner
            if lt(self.old_high, old_seq):
                self.old_high = old_seq

    def _install_queue(self) -> None:
        self.regular = self.recovery
        self.recovery = {}
        self.miss_count.clear()
        self.last_aru = 0
        high = 0
        for seq in range(1, self.high_seq_received + 1):
            if seq in self.regular:
                high = seq
        self.high_delivered = high
        for seq in range(1, high + 1):
            self.regular.pop(seq, None)
        self.last_released = high

    def _log_membership(self, joined: list[int], left: list[int]) -> None:
        parts = [f"A new membership ({self.ring_id}) was formed. Members"]
        if joined:
            parts.append(f" joined: {' '.join(map(str, joined))}")
        if left:
            parts.append(f" left: {' '.join(map(str, left))}")
        event = EventId.MEMBERSHIP_FORMED.create(
            ring=self.ring_id, joined=" ".join(map(str, joined)), left=" ".join(map(str, left))
        )
        self._log("notice", "".join(parts), event)
        if failed := " ".join(str(x) for x in left if x not in self.leave_list):
            event = EventId.MEMBERS_FAILED.create(node_ids=failed)
            self._log("notice", f"Failed to receive the leave message. failed: {failed}", event)
        self.leave_list = []
