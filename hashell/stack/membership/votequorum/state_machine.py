"""The votequorum service, which decides whether a partition is quorate (docs/protocols/totem.md 5.5 and 5.6).

Every node announces its votes and expected votes in nodeinfo messages, so all nodes compute the same result from the
same table. Supported options: two_node, wait_for_all, auto_tie_breaker, last_man_standing, expected_votes_tracking,
allow_downscale and a quorum device. The witness can withhold a voter's vote.

Between two nodes, wait_for_all exists to give a starting node the CIB of its peer. Unlike in Corosync, the wait
therefore resumes if the peer leaves before the CIB manager has caught up with it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from hashell.stack.membership.effects import (
    ExpectedVotesChanged,
    Refused,
    StoreExpectedVotes,
    VotesChanged,
    VotesNodelist,
)
from hashell.stack.membership.totem.packets import NO_RING, RingId
from hashell.stack.membership.votequorum import messages as m
from hashell.stack.membership.votequorum.calculation import (
    MAX_PLAUSIBLE_VOTES,
    NodeState,
    VoteConfig,
    VoteNode,
    calculate_quorum,
)
from hashell.stack.membership.votequorum.messages import Flag, Param
from hashell.stack.membership.witness import Witness
from hashell.stack.wire.corosync.binary_codec import CsError, Message

_ATB_TYPES = {"lowest": 1, "highest": 2}
_LMS = "votequorum.lms"
_DEVICE = "votequorum.device"
_DEVICE_SYNC = "votequorum.device_sync"


class VoteQuorum:
    """Tracks every node's votes, and decides whether this node's partition has quorum.

    The `verdict` callback notifies the quorum service, and `publish` writes the runtime.votequorum cmap keys.
    """

    service_id = 5
    messages = m.MESSAGES

    def __init__(
        self,
        config: VoteConfig,
        out: list[Effect],
        send: Callable[[bytes], None],
        verdict: Callable[[bool], None],
        witness: Witness,
    ) -> None:
        self.out = out
        self.send = send
        self.verdict = verdict
        self._witness = witness
        witness.on_change = lambda: self._recalculate(False, False)
        self.publish: Callable[[str, int], None] = lambda key, value: None
        self.config = config
        self.us = VoteNode(config.node_id, config.votes, config.expected, Flag.FIRST)
        self.nodes: dict[int, VoteNode] = {config.node_id: self.us}
        self.quorum = 0
        self.quorate = False
        self.two_node = config.two_node and not config.auto_tie_breaker
        self.wfa_status = config.waits_for_all
        self.lms = config.last_man_standing
        self.barrier = config.expected
        self.tracking_barrier = config.tracking_barrier
        odd = config.node_count % 2 == 1 and not config.waits_for_all
        self.atb = config.auto_tie_breaker and not odd
        self.device_votes = 0
        self.device_name = ""
        self.device_ring = NO_RING
        self.members: tuple[int, ...] = ()
        self.previous: tuple[int, ...] = ()
        self.ring = NO_RING
        self.lowest = self.highest = config.node_id
        self._in_sync = True
        self._device_waited = False
        self._lacks_peer_cib = False  # as hashell's CIB manager has reported; Pacemaker's reports nothing
        self._is_cib_trusted = False  # the CIB has caught up once, or needs no peer
        if self.tracks and self.tracking_barrier:
            self.us.expected = max(self.us.expected, self.tracking_barrier)

    # ------------------------------------------------------------------ table

    @property
    def tracks(self) -> bool:
        return self.config.expected_votes_tracking or self.config.allow_downscale

    def _members(self) -> list[VoteNode]:
        return [n for _, n in sorted(self.nodes.items()) if n.state is NodeState.MEMBER]

    def total_votes(self) -> int:
        return self._calculate(True, 0)[1]

    def find_rival_members(self, listed: Collection[int]) -> list[int]:
        """Return the members that a new node list omits, if they would have quorum without the others."""
        omitted = [node for node in self._members() if node.nodeid not in listed]
        return [node.nodeid for node in omitted] if sum(node.votes for node in omitted) >= self.quorum else []

    def highest_expected(self) -> int:
        return max((n.expected for n in self._members()), default=0)

    def _calculate(self, allow_decrease: bool, max_expected: int) -> tuple[int, int]:
        members = self._members()
        quorum, total = calculate_quorum(
            members,
            self.us,
            device_votes=self.device_votes,
            current=self.quorum,
            two_node=self.two_node,
            allow_decrease=allow_decrease,
            max_expected=max_expected,
            downscale_barrier=self.barrier if self.config.allow_downscale else 0,
        )
        return quorum, total - sum(node.votes for node in members if node.nodeid == self._witness.abstainer)

    def _recalculate(self, allow_decrease: bool, by_current_nodes: bool) -> None:
        members = self._members()
        total = sum(n.votes for n in members) + self.device_votes
        count = len(members) + (1 if self.device_votes else 0) if by_current_nodes else 0
        if total > self.us.expected:
            self.us.expected = total
            self.out.append(ExpectedVotesChanged(total))
        if self.tracks and self.us.expected > self.tracking_barrier:
            self.tracking_barrier = self.us.expected
            self.out.append(StoreExpectedVotes(self.tracking_barrier))
        self.quorum, total = self._calculate(allow_decrease, count)
        if count:
            for node in members:
                node.expected = count
        self._update_quorate(total)

    def _update_quorate(self, total: int) -> None:
        """Decide whether the partition's votes give quorum, and notify clients if that changed.

        This corresponds to Corosync's `are_we_quorate`.
        """
        if self.config.waits_for_all and self.wfa_status:
            if total != self.us.expected:
                text = f"Waiting for all cluster members. Current votes: {total} expected_votes: {self.us.expected}"
                self.out.append(LogLine("notice", text))
                self._publish()
                return
            self.wfa_status = False
        quorate = self.quorum <= total
        if quorate:
            ids = [n.nodeid for n in self._members()]
            self.lowest, self.highest = ids[0], ids[-1]
        elif self.atb and total == self.us.expected // 2:
            lost = len(self.previous) - len(self.members)
            quorate = lost < self.quorum and self._tie_break()
        if not quorate and self.config.device and self.config.device.master_wins:
            both = Flag.MASTER_WINS | Flag.CAST_VOTE
            quorate = any(n.flags & both == both for n in self._members())
        if quorate and self._lacks_peer_cib and not self._is_cib_trusted and self._is_without_peer():
            quorate = False
            if self.quorate:
                self.out.append(LogLine("notice", "the peer left before this node had its CIB; waiting for it again"))
        changed = quorate != self.quorate
        self.quorate = quorate
        self._flag(Flag.QUORATE, quorate)
        if self.config.waits_for_all:
            self.wfa_status = not quorate
        self._flag(Flag.WFASTATUS, self.wfa_status)
        self._publish()
        if changed and not self._in_sync:
            self._announce()

    def _waits_for_peer(self) -> bool:
        """Return whether wait_for_all applies to exactly two nodes, apart from voters."""
        return self.config.waits_for_all and len(self._witness.nodes) == 2

    def _is_without_peer(self) -> bool:
        """Return whether this is one of two nodes under wait_for_all, and the other is absent."""
        present = [node.nodeid for node in self._members() if node.nodeid in self._witness.nodes]
        return self._waits_for_peer() and present == [self.us.nodeid]

    def _tie_break(self) -> bool:
        current = [n.nodeid for n in self._members()]
        rule = self.config.tie_breaker_node.strip() or "lowest"
        if rule == "lowest":
            return self.lowest in current
        if rule == "highest":
            return self.highest in current
        for word in rule.split():
            if word.isdigit() and int(word) in current:
                return True
            if word.isdigit() and int(word) in self.previous:
                return False
        return False

    def _flag(self, flag: Flag, on: bool) -> None:
        self.us.flags = self.us.flags | flag if on else self.us.flags & ~flag

    def _announce(self) -> None:
        self.verdict(self.quorate)
        self.out.append(self.votes_event())

    def votes_event(self) -> VotesChanged:
        """Return a client notification with the current quorum state."""
        return VotesChanged(self.quorate, tuple((i, int(n.state)) for i, n in sorted(self.nodes.items())))

    def _publish(self) -> None:
        self.publish("this_node_id", self.us.nodeid)
        if self.atb:
            self.publish("atb_type", _ATB_TYPES.get(self.config.tie_breaker_node, 3))
        if self.config.waits_for_all:
            self.publish("wait_for_all_status", int(self.wfa_status))
        self.publish("lowest_node_id", self.lowest)
        self.publish("highest_node_id", self.highest)
        self.publish("ev_barrier", self.barrier)
        if self.tracks:
            self.publish("ev_tracking_barrier", self.tracking_barrier)
        self.publish("two_node", int(self.two_node))

    # ----------------------------------------------------------------- inputs

    def start(self) -> None:
        """Compute the initial quorum and announce this node's votes, before the first ring forms."""
        self._recalculate(False, False)
        self._flag(Flag.QUORATE, False)
        self._send_info(self.us)

    def report_cib(self, *, has_caught_up: bool) -> None:
        """Record whether the local CIB has been at least as new as a peer's since the CIB manager started."""
        self._lacks_peer_cib = not has_caught_up
        self._is_cib_trusted |= has_caught_up
        if self.quorate and self._is_without_peer():
            self._recalculate(False, False)

    def trust_cib(self) -> None:
        """Let the local CIB count as current without a peer's, because this node ran last."""
        self._is_cib_trusted = True

    def timer(self, name: str) -> None:
        if name == _LMS:
            if self.quorate:
                self._recalculate(True, True)
        elif name == _DEVICE:
            self.out.append(LogLine("warning", "lost contact with quorum device"))
            self._flag(Flag.QDEVICE_ALIVE, False)
            self._flag(Flag.CAST_VOTE, False)
            self._recalculate(False, False)
            self._send_info(self.us)
        elif name == _DEVICE_SYNC:
            self._device_waited = True

    def message(self, nodeid: int, message: Message) -> None:
        """Handle a votequorum message from `nodeid`, delivered in total order."""
        match message:
            case m.NodeInfo(nodeid=0):
                self._device_info(nodeid, message)
            case m.NodeInfo():
                if message.nodeid == nodeid and self._is_plausible(nodeid, message.votes, message.expected):
                    self._node_info(message)
            case m.Reconfigure():
                if self._is_plausible(nodeid, message.value):
                    self._apply_reconfigure(message)
            case m.QdeviceRegistration():
                if message.registered and not self.device_name and self.config.device:
                    self.device_name = message.name
            case m.QdeviceRename():
                if self.device_name == message.old:
                    self.device_name = message.new

    def _is_plausible(self, sender: int, *votes: int) -> bool:
        """Return whether the vote counts in a peer's message are within a sanity limit; log a warning if not."""
        good = max(votes) <= max(MAX_PLAUSIBLE_VOTES, self.config.expected)
        if not good:
            self.out.append(
                LogLine(
                    "warning", f"ignored a votequorum message from node {sender}: {max(votes)} votes is implausible"
                )
            )
        return good

    def _device_info(self, sender: int, info: m.NodeInfo) -> None:
        device = self.config.device
        if info.votes > (device.votes if device else 0):
            return
        node = self.nodes.get(sender)
        trusted = not self.quorate and node is not None and node.flags & Flag.QUORATE
        votes = info.votes if trusted else max(self.device_votes, info.votes)
        if votes != self.device_votes:
            self.device_votes = votes
            self._recalculate(False, False)

    def _node_info(self, info: m.NodeInfo) -> None:
        node = self.nodes.get(info.nodeid)
        new = node is None
        if node is None:
            node = self.nodes[info.nodeid] = VoteNode(info.nodeid)
        before = (node.votes, node.expected, node.flags, node.state)
        allow_decrease = by_nodes = False
        if node is not self.us:
            node.flags = info.flags
        node.votes = info.votes
        node.state = NodeState.MEMBER
        quorate = bool(info.flags & Flag.QUORATE)
        if info.flags & Flag.LEAVING:
            node.state = NodeState.LEAVING
            allow_decrease = by_nodes = True
        if not self.quorate and quorate:
            allow_decrease = True
            self.us.expected = info.expected
        node.expected = info.expected if quorate or self.tracks else self.us.expected
        if self.lms and info.votes > 1:
            self.lms = False
            self.out.append(LogLine("warning", "last_man_standing is disabled: a node has more than one vote"))
        after = (node.votes, node.expected, node.flags, node.state)
        if new or node is self.us or info.flags & Flag.FIRST or before != after:
            self._recalculate(allow_decrease, by_nodes)
        if self.config.waits_for_all and quorate and not info.flags & Flag.WFASTATUS:
            self.wfa_status = False

    def _apply_reconfigure(self, change: m.Reconfigure) -> None:
        self._is_cib_trusted |= self._is_without_peer()  # an operator has decided to start this node alone
        if change.param == Param.EXPECTED_VOTES:
            for node in self._members():
                node.expected = change.value
            self.out.append(ExpectedVotesChanged(change.value))
            self.barrier = change.value
            if self.tracks:
                self.us.expected = max(self.us.expected, self.tracking_barrier)
            self._recalculate(True, False)
        elif change.param == Param.NODE_VOTES:
            changed = self.nodes.get(change.nodeid)
            if changed:
                changed.votes = change.value
                self._recalculate(True, False)
        elif change.param == Param.CANCEL_WFA:
            self.wfa_status = False
            self._witness.accept_members()
            self._recalculate(False, False)

    def _send_info(self, node: VoteNode) -> None:
        self.send(m.NodeInfo(node.nodeid, node.votes, node.expected, int(node.flags)).encode())

    def _send_device_info(self) -> None:
        self.send(m.NodeInfo(0, self.device_votes, 0, 0).encode())

    # -------------------------------------------------------- synchronisation

    def sync_init(self, trans: tuple[int, ...], members: tuple[int, ...], ring: RingId) -> None:
        self._in_sync = True
        if len(members) > 1:
            self._flag(Flag.FIRST, False)
        left = [x for x in self.members if x not in members]
        for x in left:
            if x in self.nodes:
                self.nodes[x].state = NodeState.DEAD
        if self.lms and (
            (len(members) >= self.quorum and left)
            or (len(members) <= self.quorum and self.atb and self.lowest in members)
        ):
            self.out.append(SetTimer(_LMS, self.config.last_man_standing_window))
        self.previous, self.members = self.members, members
        self.ring = ring
        self._device_waited = False
        self._witness.begin_membership(members, ring.seq)

    def sync_process(self) -> bool:
        alive = Flag.QDEVICE_REGISTERED | Flag.QDEVICE_ALIVE
        if self.us.flags & alive == alive and self.device_ring != self.ring and not self._device_waited:
            timeout = self.config.device.sync_timeout if self.config.device else 0.0
            self.out.append(SetTimer(_DEVICE_SYNC, timeout))
            self.out.append(VotesNodelist(self.ring, self.members))
            return False
        self.out.append(VotesNodelist(self.ring, self.members))
        self._witness.announce()
        self._send_info(self.us)
        self._send_device_info()
        if self.device_name:
            self.send(m.QdeviceRegistration(1, self.device_name).encode())
        return True

    def sync_activate(self) -> None:
        self._witness.activate()
        self._recalculate(False, False)
        self._in_sync = False
        self._announce()

    def sync_abort(self) -> None:
        """Ignore an aborted membership synchronisation, because the next one starts from scratch."""

    # --------------------------------------------------------------- requests

    def set_expected(self, value: int) -> None:
        """Set the expected votes to `value` on all nodes.

        Raises Refused if `value` is less than 1 or less than the current members' total votes, or if the partition
        would lose quorum.
        """
        quorum, total = self._calculate(True, value)
        if value < 1 or value < total or (self.quorate and quorum > total):
            raise Refused(CsError.INVALID_PARAM)
        self.send(m.Reconfigure(self.us.nodeid, value, Param.EXPECTED_VOTES).encode())

    def set_votes(self, nodeid: int, votes: int) -> None:
        """Set a node's votes. Raises Refused if the node is unknown or the change would break quorum."""
        node = self.nodes.get(nodeid or self.us.nodeid)
        if node is None:
            raise Refused(CsError.NAME_NOT_FOUND)
        old, node.votes = node.votes, votes
        quorum, total = self._calculate(True, 0)
        node.votes = old
        if quorum < total // 2 or quorum > total:
            raise Refused(CsError.INVALID_PARAM)
        self.send(m.Reconfigure(node.nodeid, votes, Param.NODE_VOTES).encode())

    def cancel_wait_for_all(self) -> None:
        self.send(m.Reconfigure(self.us.nodeid, 0, Param.CANCEL_WFA).encode())

    def announce_leaving(self) -> None:
        """With allow_downscale, announce this node's shutdown so that the others lower their expected votes."""
        if self.config.allow_downscale:
            self.us.flags |= Flag.LEAVING
            self._send_info(self.us)

    def reload(self, config: VoteConfig) -> None:
        """Apply the settings that can change at runtime: votes, expected votes, two_node and the quorum device."""
        if config.device is None and self.us.flags & Flag.QDEVICE_REGISTERED:
            self.device_unregister(self.device_name)
        self._is_cib_trusted |= not self._waits_for_peer()  # a running node must not wait for one that is being added
        votes, expected = config.votes != self.us.votes, config.expected != self.config.expected
        # Unlike in Corosync, removing a node never raises expected votes that were lowered, which would cost quorum.
        is_shrinking = config.expected < self.config.expected
        wanted = min(config.expected, self.highest_expected()) if is_shrinking else config.expected
        self.config = config
        self.two_node = config.two_node and not config.auto_tie_breaker
        self.wfa_status &= config.waits_for_all  # A stale wait would freeze the verdict once the option is set again.
        self._send_info(self.us)
        self._send_device_info()
        if votes:
            self.send(m.Reconfigure(self.us.nodeid, config.votes, Param.NODE_VOTES).encode())
        if expected:
            self.send(m.Reconfigure(self.us.nodeid, wanted, Param.EXPECTED_VOTES).encode())
        self._publish()

    # ----------------------------------------------------------------- device

    def device_register(self, name: str) -> None:
        """Register the quorum device. Raises Refused if none is configured or a different one is registered."""
        taken = any(node.flags & Flag.QDEVICE_REGISTERED for node in self._members())
        if self.config.device is None or (taken and self.device_name and name != self.device_name):
            raise Refused(CsError.INVALID_PARAM)
        self.device_name = name
        self._flag(Flag.QDEVICE_REGISTERED, True)
        self._flag(Flag.MASTER_WINS, self.config.device.master_wins)
        self.send(m.QdeviceRegistration(1, name).encode())
        self._send_info(self.us)

    def device_unregister(self, name: str) -> None:
        self._need_device(name)
        self.out.append(CancelTimer(_DEVICE))
        for flag in (Flag.QDEVICE_REGISTERED, Flag.QDEVICE_ALIVE, Flag.CAST_VOTE, Flag.MASTER_WINS):
            self._flag(flag, False)
        self.device_name = ""
        self.device_votes = 0
        self.send(m.QdeviceRegistration(0, name).encode())
        self._recalculate(False, False)
        self._send_info(self.us)

    def device_rename(self, old: str, new: str) -> None:
        self._need_device(old)
        self.send(m.QdeviceRename(old, new).encode())

    def device_poll(self, name: str, cast_vote: bool, ring: RingId) -> None:
        """Record the quorum device's heartbeat and vote. Raises Refused if `ring` is not the current ring."""
        self._need_device(name)
        if ring != self.ring:
            raise Refused(CsError.INVALID_PARAM)
        assert self.config.device is not None
        before = self.us.flags
        self.device_ring = ring
        self.device_votes = self.config.device.votes
        self._flag(Flag.QDEVICE_ALIVE, True)
        self._flag(Flag.CAST_VOTE, cast_vote)
        self.out.append(SetTimer(_DEVICE, self.config.device.timeout))
        if before != self.us.flags:
            self._recalculate(False, False)
            self._send_info(self.us)
            self._send_device_info()

    def device_master_wins(self, name: str, allow: bool) -> None:
        self._need_device(name)
        self._flag(Flag.MASTER_WINS, allow)

    def _need_device(self, name: str) -> None:
        if not self.us.flags & Flag.QDEVICE_REGISTERED or name != self.device_name:
            raise Refused(CsError.NOT_EXIST)

    def check_invariants(self) -> None:
        """Raise AssertionError if the vote table is inconsistent."""
        assert self.nodes[self.us.nodeid] is self.us
        assert self.quorum >= 0
        assert bool(self.us.flags & Flag.QUORATE) == self.quorate or self._in_sync
