"""The state variables and timers of the Totem single ring protocol, with helpers shared by all states.

See docs/protocols/totem.md 1.3 to 1.6.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import Protocol

from hashell.model.events import Event
from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from hashell.stack.membership.effects import SendPacket
from hashell.stack.membership.totem.config import TotemConfig
from hashell.stack.membership.totem.packets import MAX_PROCESSORS, NO_RING, Join, RingId

QUEUE_SLOTS = 16384
MASK = 0xFFFFFFFF
_MEMORY = 1.0  # seconds after a stall during which a node assumes that it may have missed replies
RING_MASK = 0xFFFFFFFFFFFFFFFF
_RINGS_BACK = 1 << 32  # more rings than any cluster forms; a larger distance means an unrelated history


# The pause stamp is renewed every 1/5 of the token timeout; a further delay of 1/4 counts as a stall.
_LATE = 1 / 5 + 1 / 4
_TRIES = 2  # consecutive rings that a node fails to join before back-off starts
# Initial and maximum seconds for which such a node is ignored. A node resuming from a pause often fails once.
_FIRST_REST, _REST = 0.1, 2.0


class State(StrEnum):
    OPERATIONAL = "operational"
    GATHER = "gather"
    COMMIT = "commit"
    RECOVERY = "recovery"


#: why a gather began, by the number corosync logs
GATHER_REASONS = {
    0: "consensus timeout",
    2: "The token was lost in the OPERATIONAL state.",
    3: "The consensus timeout expired.",
    4: "The token was lost in the COMMIT state.",
    5: "The token was lost in the RECOVERY state.",
    6: "failed to receive",
    7: "foreign message in operational state",
    8: "foreign message in gather state",
    9: "merge during operational state",
    10: "merge during gather state",
    11: "merge during join",
    12: "join during operational state",
    13: "join during commit state",
    14: "join during recovery",
    15: "interface change",
}


def lt(a: int, b: int) -> bool:
    """Return whether sequence number `a` precedes `b`, allowing for wraparound (docs/protocols/totem.md 1.4)."""
    if a > 0x80000000 or b > 0x80000000:
        return ((a - 0x10000) & MASK) < ((b - 0x10000) & MASK)
    return a < b


def lte(a: int, b: int) -> bool:
    return a == b or lt(a, b)


def is_older_ring(a: int, b: int) -> bool:
    """Return whether ring number `a` precedes `b`, allowing for wraparound at 64 bits."""
    return 0 < (b - a) & RING_MASK < _RINGS_BACK


def next_ring(known: Sequence[int]) -> int:
    """Return a ring sequence number newer than all the given ones.

    As in Corosync, it is the highest plus four, except at wraparound.
    """
    for number in sorted(known, reverse=True):
        new = (number + 4) & RING_MASK
        if not any(new == other or is_older_ring(new, other) for other in known):
            return new
    raise AssertionError("cannot form a membership: no ring sequence number is newer than those of all peers")


class UpperLayer(Protocol):
    """The layer above Totem, which receives frames and membership changes."""

    def token_received(self) -> None:
        """Pack this node's outgoing messages into frames for sending, now that it holds the Totem token."""

    def deliver(self, nodeid: int, payload: bytes) -> None:
        """Handle a multicast payload from the node `nodeid`. Totem delivers these in the same order on all nodes."""

    def transitional(self, members: tuple[int, ...], left: tuple[int, ...], ring: RingId) -> None:
        """Handle Totem's transitional configuration: the members of the old ring that remain in the new one.

        Messages delivered until `regular` is called still belong to the old ring.
        """

    def regular(self, members: tuple[int, ...], joined: tuple[int, ...], ring: RingId) -> None:
        """Handle the installation of a new Totem membership (a regular, as opposed to transitional, configuration)."""


# counter names, as in Corosync
COUNTS = (
    "gather_entered", "commit_entered", "recovery_entered", "operational_entered", "gather_token_lost",
    "commit_token_lost", "recovery_token_lost", "operational_token_lost", "consensus_timeouts", "mcast_retx",
)  # fmt: skip


def timers(config: TotemConfig) -> dict[str, SetTimer]:
    """Return a prebuilt request to start each Totem timer with its configured duration, keyed by name."""
    return {
        "token": SetTimer("token", config.token),
        "retransmit": SetTimer("retransmit", config.token_retransmit),
        "again": SetTimer("retransmit", config.token_retransmit / 2),
        "commit": SetTimer("retransmit", min(config.token_retransmit / 2, config.grace_join_interval)),
        "hold": SetTimer("hold", config.hold),
        "join": SetTimer("join", config.join),
        "hurried": SetTimer("join", config.grace_join_interval),
        "consensus": SetTimer("consensus", config.consensus),
        "patience": SetTimer("patience", config.grace_period),
        "merge": SetTimer("merge", config.merge),
        "minority_merge": SetTimer("merge", config.minority_merge or config.merge),
        "isolation": SetTimer("isolation", 2 * config.grace_period),
        "former_members": SetTimer("former_members", min(config.grace_period, config.merge)),
        # A link that loses pings is down for more than a token timeout, and its packets come when it is up again.
        "standstill": SetTimer("standstill", config.token + config.consensus),
        "sync": SetTimer("sync", config.sync_timeout),
        "pause": SetTimer("pause", config.token / 5),
        "warning": SetTimer("warning", config.token * config.token_warning / 100),
        "send_join": SetTimer("send_join", config.send_join),
        "heartbeat": SetTimer(
            "heartbeat", config.heartbeat_failures_allowed * config.token_retransmit + config.max_network_delay
        ),
    }


class RingState:
    """Totem's state variables (docs/protocols/totem.md 1.5), with shared helpers for sending and timers."""

    def __init__(self, config: TotemConfig, upper: UpperLayer, ring_seq: int, out: list[Effect]) -> None:
        self.config = config
        self.me = config.node_id
        self.upper = upper
        self.out = out
        self.state = State.OPERATIONAL
        self.started = False
        self.proc_list: list[int] = []
        self.failed_list: list[int] = []
        self.memb_list: list[int] = []
        self.last_majority: list[int] = []  #: the members of this node's last ring that had a majority
        self.new_memb_list: list[int] = []
        self.trans_memb_list: list[int] = []
        self.origins: list[RingId] = []  #: the last ring of each new member
        self.deliver_memb_list: list[int] = []
        self.leave_list: list[int] = []
        self._left_out: dict[int, int] = {}  # number of consecutive rings that excluded each node
        self._formed_at = 0.0
        self.consensus: list[int] = []
        self.ring_id = RingId(self.me, (ring_seq + 1) & RING_MASK)
        self.old_ring_id = NO_RING
        self.token_ring_id_seq = self.ring_id.seq  #: of the last ring that was tried
        self.told_rings: dict[int, int] = {}  # the latest ring number announced by each node
        self.predecessor = self.me  # the node that forwards the token to this one
        self.aru = 0
        self.high_seq_received = 0
        self.high_delivered = 0
        self.last_released = 0
        self.last_token_seq = MASK
        self.last_aru = 0
        self.last_seq = 0
        self.seq_unchanged = 0
        self.is_early_hold_agreed = False  #: by all members of the current ring
        self.on_probe: Callable[[int, int, float], None] = lambda _sender, _code, _now: None
        self.received_flg = 1
        self.trc = self.pbl = self.cbl = 0
        self.token_discard = False
        self.is_installing = False  # this node has installed the ring, but other members may still be recovering
        self.originated_token = False
        self.waiting_trans_ack = True
        self.failed_to_recv = False
        self.hurried = False  # a majority has answered, so the grace period is running
        self.was_isolated = False  # no majority answered soon after the token was lost
        self.saved = False
        self.old_aru = self.old_high = 0
        self.token_held = False
        self.aru_count = 0
        self.this_seqno = 0
        self.set_retrans_flg = False
        self.retrans_flg_count = 0
        self.rotation_counter = 0
        self.install_seq = 0
        self.progress = (0, 0)
        self.rotations_then = {"standstill": 0, "sync": 0}  #: `rotations` at the last progress
        self.standstills = 0  # consecutive rings abandoned for lack of progress
        self.lagging = False  # the ring is waiting for this node to receive missing messages
        self.new_queue: deque[bytes] = deque()
        self.trans_queue: deque[bytes] = deque()
        self.retrans_queue: deque[bytes] = deque()
        self.regular: dict[int, bytes] = {}
        self.recovery: dict[int, bytes] = {}
        self.miss_count: dict[int, int] = {}
        self.token_target = 0
        self.kept_token = b""
        self.pause_stamp = 0.0
        self.late_at = -_MEMORY  # when this node last detected a significant stall of its own
        self.doubted = False  # consensus was already extended once for such a stall since the last ring
        self.rotations = 0
        self._running: dict[str, bool] = {}
        self._begin_counting()
        self._timers = timers(config)

    def _begin_counting(self) -> None:
        self.received = [0] * 6  #: packets by type
        self.counts: dict[str, int] = dict.fromkeys(COUNTS, 0)
        self.ignored: dict[str, int] = {}  #: packets without effect, by kind
        self.consecutive_gathers = 0
        self.token_seen = 0.0  #: when the last token came
        self.ring_seen = 0.0  #: when the last token of an installed ring came
        self.rotation_time = 0.0  #: moving average, in seconds
        self.stall = 0.0  # seconds stalled since the last token

    def reconfigure(self, config: TotemConfig) -> None:
        """Apply new settings with the same node id. Running timers keep their deadlines."""
        self.config = config
        self._timers = timers(config)

    def find_partly_connected(self, now: float) -> list[int]:
        """Return the nodes that repeatedly fail to join because only some members can hear them."""
        return [node for node, rings in self._left_out.items() if rings > _TRIES and self._formed_lately(now)]

    def _formed_lately(self, now: float) -> bool:
        return now - self._formed_at < _REST + 2 * (self.config.token + self.config.consensus)

    def _has_majority(self) -> bool:
        """Return whether the last installed ring has more than half of the configured nodes."""
        return 2 * len(self.memb_list) > len(self.config.members)

    def _is_deferred(self, sender: int) -> bool:
        """Return whether a merge with the node `sender` must wait. That node repeats its attempt.

        The members install a new ring within one rotation of the token. If this node left it sooner, the others would
        return to the previous ring, and would report this node as lost and returned in the next one.
        """
        is_too_early = self.is_installing and self.state is State.OPERATIONAL and sender not in self.memb_list
        return is_too_early or self._is_backing_off(sender)

    def _is_backing_off(self, sender: int) -> bool:
        """Return whether to ignore the node `sender` for now, because it has repeatedly failed to join the ring.

        Each attempt makes the ring form again, and no token circulates to renew fencing leases during that time. Only a
        ring with a majority of the nodes ignores others. If two rings ignored each other in turn, they might never
        merge.
        """
        more = self._left_out.get(sender, 0) - _TRIES
        if self.state is not State.OPERATIONAL or more < 0 or not self._has_majority():
            return False
        return self.token_seen - self._formed_at < min(_REST, _FIRST_REST * (1 << min(more, 8)))

    def _count_exclusions(self) -> None:
        """Count how many consecutive Totem rings have excluded each node, including the ring just formed.

        A high count identifies a node that cannot join because only some members can hear it.
        """
        before = self._left_out if self._formed_lately(self.token_seen) else {}
        self._left_out = {node: before.get(node, 0) + 1 for node in self.failed_list}
        self._formed_at = self.token_seen

    def _was_late(self, now: float) -> bool:
        """Return whether this daemon recently stalled, for example because it got no CPU time.

        After a long stall the daemon discards its queued packets. A missing reply then does not prove that a peer is
        down.
        """
        if now - self.pause_stamp > self.config.token * _LATE:
            self.late_at = now
        return now - self.late_at < _MEMORY

    def _set(self, name: str) -> None:
        timer = self._timers[name]
        self._running[timer.name] = True
        self.out.append(timer)

    def _cancel(self, name: str) -> None:
        if self._running.get(name):
            self._running[name] = False
            self.out.append(CancelTimer(name))

    def _ignore(self, kind: str) -> None:
        self.ignored[kind] = self.ignored.get(kind, 0) + 1

    def _log(self, level: str, text: str, event: Event | None = None) -> None:
        self.out.append(LogLine(level, text, event))

    def _multicast(self, data: bytes) -> None:
        self.out.append(SendPacket(0, data))

    def _start_token_timers(self) -> None:
        self._set("token")
        self._set("retransmit")
        if self.config.token_warning:
            self._set("warning")
        if self.config.heartbeat_failures_allowed:
            self._set("heartbeat")

    def _cancel_token_timers(self) -> None:
        for name in ("token", "retransmit", "warning", "heartbeat"):
            self._cancel(name)

    def _merge_node_lists(self, nodes: Sequence[int], failed: Sequence[int] = ()) -> None:
        """Merge the lists of known and failed nodes from a peer's join message into this node's lists.

        Node ids that are not in the local nodelist are kept, because the peer may have a newer nodelist. If these
        unknown ids outnumber the configured nodes, they are unlikely to be real. They are then marked as failed at
        once, which avoids waiting for the consensus timeout. If the lists would become too long, all configured nodes
        are kept along with the lowest unknown ids, so that every node makes the same choice.
        """
        members = self.config.members
        merge_into(self.proc_list, [x for x in nodes if x in members])
        merge_into(self.failed_list, [x for x in failed if x in members])
        every = {*nodes, *failed, *self.proc_list, *self.failed_list}
        strangers = sorted(every.difference(members))[: MAX_PROCESSORS - len(members)]
        self.proc_list = [x for x in self.proc_list if x in members] + strangers
        given_up = every if len(strangers) > len(members) else {*failed, *self.failed_list}
        self.failed_list = [x for x in self.failed_list if x in members] + [x for x in strangers if x in given_up]

    def _send_join(self) -> None:
        self._multicast(Join(self.me, self.me, self.proc_list, self.failed_list, self.ring_id.seq).encode())

    def _active_queue(self) -> deque[bytes]:
        return self.trans_queue if self.waiting_trans_ack else self.new_queue

    def _is_rep(self) -> bool:
        return self.ring_id.rep == self.me

    def gather_enter(self, reason: int) -> None:
        raise NotImplementedError


def minus(a: Sequence[int], b: Sequence[int]) -> list[int]:
    """Return the items of `a` that are not in `b`, in their original order."""
    without = frozenset(b)
    return [x for x in a if x not in without]


def merge_into(target: list[int], more: Sequence[int]) -> None:
    """Append the node ids in `more` that `target` lacks, until `target` reaches Totem's maximum member count."""
    known = set(target)
    for x in more:
        if x not in known and len(target) < MAX_PROCESSORS:
            target.append(x)
            known.add(x)
