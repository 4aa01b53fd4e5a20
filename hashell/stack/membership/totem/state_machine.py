"""The totem single ring protocol: membership by consensus, and the inputs of the whole state machine.

Theory of operation (docs/protocols/totem.md 1). A node that lost the token, or hears of a foreign ring, gathers: it
multicasts the nodes it sees (`proc_list`) and those it considers failed (`failed_list`) until all agree. The
lowest of them then sends a commit token round (COMMIT), old messages are recovered (RECOVERY) and the ring is
installed (OPERATIONAL). Any failure on the way leads back to GATHER.

    state        token lost   join              foreign frame   commit token        token
    OPERATIONAL  gather 2     process           gather 7        drop                order, deliver
    GATHER       gather 3     process           gather 8        commit if agreed    drop
    COMMIT       gather 4     gather 13         drop            recover if lap 2    drop
    RECOVERY     gather 5     gather 14         drop            rep: first token    recover, install
"""

from __future__ import annotations

from hashell.model.events import EventId
from hashell.stack.membership.effects import FlushSockets
from hashell.stack.membership.totem.packets import (
    COMMIT_TOKEN,
    JOIN,
    MCAST,
    MERGE_DETECT,
    ORF_TOKEN,
    Join,
    MergeDetect,
    decode_cancel,
    decode_commit,
    decode_join,
    decode_merge,
    decode_token,
    packet_type,
)
from hashell.stack.membership.totem.recovery import Recovery
from hashell.stack.membership.totem.ring_state import (
    GATHER_REASONS,
    MASK,
    State,
    is_older_ring,
    lt,
    lte,
    merge_into,
    minus,
)

_SMOOTHING = 0.05


class Totem(Recovery):
    """The Totem protocol state machine of one node.

    It does no I/O itself. It appends requests, such as sending a packet or setting a timer, to the list `out` for the
    caller to execute.
    """

    # ----------------------------------------------------------------- inputs

    def start(self, now: float) -> None:
        """Start discovering other nodes. The transport must be ready."""
        self.started = True
        self.pause_stamp = now
        self._set("pause")
        self.gather_enter(15)

    def packet(self, data: bytes, now: float) -> None:
        """Process one datagram. An invalid one raises PacketError and changes nothing."""
        kind = packet_type(data)
        if not self.started:
            return
        self.received[kind] += 1
        if kind == MCAST:
            self.receive_mcast(data)
        elif kind == ORF_TOKEN:
            before = self.rotations
            self.receive_token(decode_token(data))
            if self.rotations != before:
                self._measure(now)
        elif kind == JOIN:
            self.receive_join(decode_join(data), now)
        elif kind == COMMIT_TOKEN:
            self.receive_commit(decode_commit(data))
        elif kind == MERGE_DETECT:
            self.receive_merge(decode_merge(data))
        elif (cancel := decode_cancel(data)).ring.rep:
            self.receive_cancel(cancel)
        else:
            self.on_probe(cancel.nodeid, cancel.ring.seq, now)

    def _measure(self, now: float) -> None:
        self.stall = 0.0
        if self.token_seen:
            self.rotation_time += (now - self.token_seen - self.rotation_time) * _SMOOTHING
        self.token_seen = now
        if self.state is State.OPERATIONAL:
            self.ring_seen = now

    def record_stall(self, seconds: float) -> None:
        """Record a stall of this process, so that the log does not blame the next token loss on a peer."""
        self.stall += seconds

    def timer(self, name: str, now: float) -> None:
        """Handle the expiry of the named timer."""
        if not self._running.get(name):
            return
        self._running[name] = False
        late = self._was_late(now)
        if name == "pause":
            self.pause_stamp = now
            self._set("pause")
        elif name in ("token", "heartbeat"):
            self._token_lost()
        elif name == "retransmit":
            if self.state is not State.GATHER:
                # Packet loss comes in bursts, and re-forming the ring during one could exclude a healthy node.
                self._resend_token()
                self._set("commit" if self._is_successor_gathering() else "again")
        elif name == "hold":
            if self.state in (State.OPERATIONAL, State.RECOVERY):
                self._resend_token()
        elif name == "join":
            if self.state in (State.GATHER, State.COMMIT):
                self._send_join()
                self._set("hurried" if self.hurried else "join")
        elif name in ("send_join", "former_members"):  # receiving its own join makes this node check for consensus
            if self.state is State.GATHER:
                self._send_join()
        elif name in ("consensus", "patience"):
            if late and not self.doubted and not self._has_consensus():
                self.doubted = True
                self._cancel("consensus")
                self._set("patience")
            else:
                self._consensus_expired()
        elif name == "isolation":
            self.was_isolated = True
        elif name in ("standstill", "sync"):
            self._handle_no_progress(name)
        elif name == "merge":
            if self.state is State.OPERATIONAL and self._is_rep():
                self._multicast(MergeDetect(self.me, self.me, self.ring_id).encode())
        elif name == "warning":
            waited = round(self.config.token * self.config.token_warning * 10)
            self._log("notice", f"Token has not been received in {waited} ms ")

    def refused(self, nodeid: int) -> None:
        """Handle a "port unreachable" error from a node, whose membership daemon has probably exited.

        If the Totem timeouts allow early exclusion, a new membership is formed without that node at once. Otherwise the
        error is ignored, because a firewall can send the same error for a running node.
        """
        if self.config.allows_early_exclusion:
            self._exclude(nodeid, f"the Corosync UDP port of node {nodeid} is unreachable", 0.0)

    def exclude_powered_off(self, nodeid: int, now: float) -> None:
        """Form a new membership at once without a silent node that its fence devices report as off."""
        self._exclude(nodeid, f"node {nodeid} is powered off", now - self.token_seen)

    def _exclude(self, nodeid: int, reason: str, elapsed: float) -> None:
        if not self.started or nodeid in self.failed_list:
            return
        if self.state is State.OPERATIONAL and nodeid in self.memb_list:
            event = EventId.TOKEN_LOST.create(elapsed_ms=round(elapsed * 1000))
            self._log("notice", f"{reason}, forming new configuration", event)
            merge_into(self.failed_list, [nodeid])
            self.gather_enter(2)
        elif self.state is State.GATHER and nodeid in self.proc_list:
            merge_into(self.failed_list, [nodeid])
            self.gather_enter(0)

    def leave(self) -> None:
        """Announce to all nodes that this node is leaving voluntarily."""
        others = [x for x in self.proc_list if x != self.me]
        self._multicast(Join(0, self.me, others, [*self.failed_list, self.me], self.ring_id.seq).encode())
        self.started = False

    def force_gather(self) -> None:
        """Form a new membership as if the token had been lost (cmap key runtime.force_gather)."""
        self._token_lost()

    # ----------------------------------------------------------------- gather

    def _token_lost(self) -> None:
        self.counts[f"{self.state.name.lower()}_token_lost"] += 1
        if self.state is State.OPERATIONAL:
            cause = "a processor failed"
            if self.stall:
                cause = f"this node did not run for {self.stall:.1f} s"
            self._log(
                "notice",
                f"Token has not been received for {round(self.config.token * 1000)} ms, "
                f"{cause}, forming new configuration",
                EventId.TOKEN_LOST.create(elapsed_ms=round(self.config.token * 1000)),
            )
            self.gather_enter(2)
        elif self.state is State.GATHER:
            self._consensus_expired()
            self.gather_enter(3)
        elif self.state is State.COMMIT:
            self.gather_enter(4)
        else:
            self.restore_old_ring()
            self.gather_enter(5)
            self.token_discard = True

    def _handle_no_progress(self, what: str) -> None:
        """Form a new Totem ring because the current one is stuck, although its token still rotates.

        `what` names the timer that expired: the one for missing messages, or the one for service synchronisation. A
        ring gets stuck only after a fault, for example when no node can retransmit a lost message. If it is stuck twice
        in a row and this node is missing messages, this node forms a ring of its own.
        """
        if self.state not in (State.OPERATIONAL, State.RECOVERY):
            return
        if self._may_still_progress(what):
            self._set(what)
            return
        waited = "missing messages" if what == "standstill" else "service synchronisation"
        self._log("warning", f"waited {self._timers[what].seconds:.1f} s for {waited}, forming a new membership")
        self.standstills += 1
        if self.state is State.RECOVERY:
            self.restore_old_ring()
        if self.standstills > 1 and self.lagging and what == "standstill":
            self.give_up()
        else:
            self.gather_enter(5 if self.state is State.RECOVERY else 2)

    def gather_enter(self, reason: int) -> None:
        self.token_discard = True
        self.originated_token = False
        self.counts["gather_entered"] += 1
        self.consecutive_gathers += 1
        merge_into(self.proc_list, [self.me])
        if self.config.send_join:
            self._set("send_join")
        else:
            self._send_join()
        self._set("join")
        self._set("consensus")
        if self.state is not State.OPERATIONAL:
            self._cancel("isolation")
        elif self._has_majority():
            self._set("isolation")
        elif self.last_majority:
            self._set("former_members")
        self._cancel_token_timers()
        for name in ("merge", "hold", "standstill", "sync", "patience"):
            self._cancel(name)
        self.consensus = [self.me]
        self.hurried = self.was_isolated = False
        self.token_held = False
        self.state = State.GATHER
        self._log("debug", f"entering GATHER state from {reason}({GATHER_REASONS.get(reason, '?')})")

    def _has_consensus(self) -> bool:
        return not minus(minus(self.proc_list, self.failed_list), self.consensus)

    def _consensus_expired(self) -> None:
        if self._has_consensus():
            self.consensus = [self.me]
            self._set("token")
            return
        self.counts["consensus_timeouts"] += 1
        merge_into(self.failed_list, minus(self.proc_list, self.consensus))
        self.gather_enter(0)

    # ------------------------------------------------------------------ joins

    def receive_join(self, join: Join, now: float) -> None:
        if self._detect_pause(now):
            return
        sender = join.system_from
        if sender not in self.config.members:
            self._ignore("unknown-node")
            return
        self.told_rings[sender] = join.ring_seq
        old = is_older_ring(join.ring_seq, self.ring_id.seq)
        if self.state is State.OPERATIONAL:
            if self.me in join.failed or (sender in self.memb_list and old) or self._is_deferred(sender):
                return
            self._process_join(join)
        elif self.state is State.GATHER:
            self._process_join(join)
        elif sender in self.new_memb_list and not old:
            recovering = self.state is State.RECOVERY
            self._note_leave(join)
            if sender not in self.failed_list:
                self._merge_join(join)
            if recovering:
                self.restore_old_ring()
            self.gather_enter(14 if recovering else 13)

    def _detect_pause(self, now: float) -> bool:
        """Return whether this process was paused, and if so discard the packets that queued up meanwhile.

        See docs/protocols/totem.md 1.6.
        """
        late = now - self.pause_stamp
        if late <= self.config.token / 2:
            return False
        self._log("notice", f"Process pause detected for {round(late * 1000)} ms, flushing membership messages.")
        self._was_late(now)
        self.pause_stamp = now
        self._set("pause")
        self.out.append(FlushSockets())
        return True

    def _note_leave(self, join: Join) -> None:
        if not join.nodeid and join.failed:
            merge_into(self.leave_list, [join.failed[-1]])

    def _process_join(self, join: Join) -> None:
        """Merge a peer's join message into this node's lists of live and failed nodes.

        Unlike in Corosync, a join without new information does not restart gathering. Otherwise three nodes that
        permanently disagree on the failed list would answer each other's joins forever, restarting the consensus timer
        that should end the dispute. See docs/protocols/totem.md 1.7.
        """
        self._note_leave(join)
        sender = join.system_from
        news = False
        if not self._matches_view(join) and not self._subset(join) and sender not in self.failed_list:
            known = (len(self.proc_list), len(self.failed_list))
            self._merge_join(join)
            news = self.state is State.OPERATIONAL or known != (len(self.proc_list), len(self.failed_list))
        if news:
            self.gather_enter(11)
        elif self.state is State.OPERATIONAL:
            self.gather_enter(12)
        if self._matches_view(join):
            self._record_agreement(join)

    def _matches_view(self, join: Join) -> bool:
        return set(join.proc) == set(self.proc_list) and set(join.failed) == set(self.failed_list)

    def _record_agreement(self, join: Join) -> None:
        """Count a Totem join message towards consensus on the proposed membership; form the ring once all agree.

        Call this also for the join message that made this node enter the GATHER state. Otherwise consensus would wait a
        whole join timeout for the sender to repeat that message.
        """
        if join.nodeid:
            merge_into(self.consensus, [join.system_from])
        if self._has_consensus():
            self._commit_if_representative()
        else:
            self._start_grace_period()

    def _start_grace_period(self) -> None:
        """Start a short timer for excluding unresponsive nodes, once a majority agrees on the new membership.

        The agreeing nodes must be a majority of the old ring and also of the configured nodes. It is enough for one
        node to run this timer, because Corosync members adopt that node's list of failed nodes. A minority waits for
        the full consensus timeout instead, because it gains nothing from forming a ring sooner and may itself be at
        fault.

        If the majority itself was slow to answer, the network has dropped out and its links may return one by one. The
        remaining nodes then get a whole consensus timeout.
        """
        if self.state is not State.GATHER or self.hurried or not self.config.allows_early_exclusion:
            return
        here = sum(x in self.consensus for x in self.memb_list)
        if 2 * here > len(self.memb_list) and 2 * len(self.consensus) > len(self.config.members):
            self.hurried = True
            self._set("consensus" if self.was_isolated else "patience")
            self._set("hurried")

    def _commit_if_representative(self) -> None:
        if self.failed_to_recv:
            self.failed_to_recv = False
            self.proc_list = [self.me]
            self.failed_list = []
        elif self.me != min(minus(self.proc_list, self.failed_list), default=0) or self._awaits_former_members():
            return
        self.commit_enter(self.commit_create())

    def _awaits_former_members(self) -> bool:
        """Return whether to delay a merge briefly, because more members of the last majority may be about to answer.

        After a network dropout, all nodes return at once. A commit token for the first few would be dropped by those
        that have heard of more nodes, which costs a token timeout. A ring that excludes a node is never delayed.
        """
        waiting = self._running.get("former_members", False)
        return waiting and not self.failed_list and bool(minus(self.last_majority, self.proc_list))

    def _subset(self, join: Join) -> bool:
        if len(join.proc) > len(self.proc_list) or len(join.failed) > len(self.failed_list):
            return False
        return set(join.proc) <= set(self.proc_list) and set(join.failed) <= set(self.failed_list)

    def _merge_join(self, join: Join) -> None:
        if self.me in join.failed:
            self._merge_node_lists(join.proc, [join.system_from])
        else:
            self._merge_node_lists(join.proc, join.failed if join.system_from in self.memb_list else ())

    # ------------------------------------------------------------- invariants

    def check_invariants(self) -> None:
        """Raise AssertionError if the state violates a protocol invariant."""
        assert lte(self.high_delivered, self.high_seq_received) or self.state is not State.OPERATIONAL
        assert not lt(self.high_seq_received, self.aru), "all-received-up-to beyond the highest received"
        if self.state is State.OPERATIONAL and self.started and self.memb_list:
            assert self.me in self.memb_list
            assert self.ring_id.rep == min(self.memb_list)
            assert self.high_delivered == self.aru or lt(self.high_delivered, self.aru)
        if self.state is State.RECOVERY:
            assert self.saved
            assert set(self.trans_memb_list) <= set(self.new_memb_list)
        assert len(set(self.proc_list)) == len(self.proc_list)
        assert 0 <= self.this_seqno <= MASK
