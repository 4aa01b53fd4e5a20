"""Totem's settings and the timeouts derived from them (docs/protocols/totem.md 6.2). Times are in seconds."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hashell.model.timing.formulas import allows_early_exclusion, compute_grace, compute_least_grace

NET_MTU_OVERHEAD = 90
_FORMING = 0.012
_FORMING_PER_NODE = 0.001
_HOLDS = 30  # with leases, the hold time is not shortened below the token timeout divided by this
_LEASE_IDLE_HOLD = (
    0.02  # seconds that an idle ring may hold the token with leases in use; every rotation costs CPU on every node
)
_LEASE_IDLE_ROTATIONS = (
    3  # with leases, rotations without new messages until the ring is idle; all members are up to date by then
)
_TRIES = 8  # attempts to forward the token before it counts as lost
_LEASE_MINORITY_MERGE = 0.03  # with leases, seconds between the merge detect messages of a ring without a majority
_COMMON_HOLD = 0.05
_COMMON_JOIN = 0.03
_JOINS = 2  # joins per grace period, so that one may be lost
_GRACE_JOINS = 6  # the same during the grace period: a network that lost the token also loses joins
_ALL_JOINS = 48  # limit for all nodes together, because each node must read them all


@dataclass(frozen=True, slots=True)
class TotemConfig:
    """Effective values of the totem section for one node. `members` are the configured node ids, own included."""

    node_id: int
    members: tuple[int, ...]
    token: float = 3.0
    token_warning: int = 75  #: percent of `token`, 0 = never
    token_retransmit: float = 0.714
    hold: float = 0.561
    brisk_hold: float = 0.01  #: while leases are in use
    join: float = 0.05
    send_join: float = 0.0  #: already drawn at random by the caller
    consensus: float = 3.6
    merge: float = 0.2
    minority_merge: float = 0.0  #: replaces `merge` in a ring without a majority, unless 0
    fail_recv_const: int = 2500
    seqno_unchanged_const: int = 30
    may_hold_early: bool = False  #: whether the members may agree on fewer rotations than `seqno_unchanged_const`
    heartbeat_failures_allowed: int = 0
    max_network_delay: float = 0.05
    window_size: int = 50
    max_messages: int = 17
    miss_count_const: int = 5
    net_mtu: int = 1500 - NET_MTU_OVERHEAD
    cancel_token_hold_on_retransmit: bool = False
    sync_patience: float = 0.0  # how long a service may delay the synchronisation of a new ring
    shorter_patience: float = 0.0  # replaces the default grace period when the token hold time is reduced

    @property
    def allows_early_exclusion(self) -> bool:
        """Whether a majority may exclude an unresponsive node without waiting for the consensus timeout.

        This is allowed only with short token and consensus timeouts, because the excluded node considers itself quorate
        until they expire.
        """
        return allows_early_exclusion(self.token, self.consensus)

    @property
    def grace_period(self) -> float:
        """How many seconds Totem waits for the remaining nodes before a majority forms a membership without them."""
        return self.shorter_patience or compute_grace(self.token, len(self.members))

    @property
    def grace_join_interval(self) -> float:
        """The seconds between Totem join messages during the grace period before unresponsive nodes are excluded.

        Several messages must fit into that period, so that peers do not mistake this node for an unresponsive one.
        """
        joins = max(_JOINS, min(_GRACE_JOINS, _ALL_JOINS // len(self.members)))
        return min(self.join, self.grace_period / joins)

    @property
    def silence(self) -> float:
        """The seconds that must pass before a node is reported as lost, so that its fencing lease has expired.

        The delay is measured from the last token of the ring that still included that node.
        """
        return self.token + (self.grace_period if self.allows_early_exclusion else self.consensus)

    @property
    def sync_timeout(self) -> float:
        """The seconds that the Corosync services may take to synchronise after a membership change.

        This includes the delay before a lost node is reported.
        """
        longer_silence = 0.0 if self.allows_early_exclusion else self.consensus
        return self.token + self.consensus + longer_silence + self.sync_patience

    @property
    def max_renewal_gap(self) -> float:
        """The longest time, in seconds, that surviving nodes cannot renew their fencing leases after a node fails.

        A lease must last longer than this, or it would expire on healthy nodes. The Totem token renews leases, so
        the gap runs from the old ring's second-to-last token to the new ring's second token.
        With three nodes and `token: 300`, in milliseconds:

            step                                        usual  leases
            an idle ring holds its token back              46      20
            the token counts as lost                      300     284
            unresponsive nodes are excluded                50      30
            the new ring forms, its token comes twice      15      15
            sum                                           411     349
        """
        return self.hold + self.silence + _FORMING + _FORMING_PER_NODE * len(self.members)

    def with_lease_timing(self) -> TotemConfig:
        """Return these Totem settings with faster timers, for shorter fencing leases and earlier failover.

        The token hold time of an idle ring is reduced. The token timeout and the grace period for unresponsive nodes
        together shrink by about as much. A stalled node is thus tolerated almost as long as before. The hold time stays
        up to 10 ms above its minimum, which halves the number of idle token rotations.

        The ring also counts as idle sooner. Otherwise the token would circulate 30 more times at real-time priority
        after each message, just when the nodes are busiest handling a failure.

        A minority searches for other rings more often, because its virtual IPs are blocked until it merges.
        """
        least = min(self.hold, max(self.brisk_hold, self.token / _HOLDS))
        hold = min(self.hold, max(least, min(_LEASE_IDLE_HOLD, 2 * self.token / _HOLDS)))
        gained = self.hold - least if self.allows_early_exclusion else 0.0
        shorter = self._reduce_grace(self.grace_period, gained)
        token = self.token - gained + self.grace_period - shorter
        return replace(
            self,
            hold=hold,
            token=token,
            token_retransmit=min(self.token_retransmit, token / _TRIES),
            seqno_unchanged_const=min(self.seqno_unchanged_const, _LEASE_IDLE_ROTATIONS),
            may_hold_early=False,
            join=min(self.join, shorter / _JOINS),
            minority_merge=min(self.merge, _LEASE_MINORITY_MERGE),
            shorter_patience=shorter,
        )

    def with_token(self, token: float) -> TotemConfig:
        """Return a copy of these Totem settings with a new token timeout, and the related timeouts adjusted to it.

        Members do not all adopt a new timeout at the same instant. The `hold` time, for which the token pauses in an
        idle ring, is therefore capped. This keeps a member with a shorter timeout from declaring the token lost.
        """
        factor = token / self.token
        usual = compute_grace(token, len(self.members))
        hold = min(self.hold * factor, _COMMON_HOLD)
        return replace(
            self,
            token=token,
            token_retransmit=self.token_retransmit * factor,
            hold=hold,
            join=min(self.join, _COMMON_JOIN),
            consensus=max(1.2 * token, token + usual),
            shorter_patience=self._reduce_grace(usual, self.hold * factor - hold),
        )

    def _reduce_grace(self, usual: float, gained: float) -> float:
        """Return a shortened time to wait for an unresponsive node before excluding it from the membership.

        The result is `usual` minus `gained` seconds, but at least the minimum for this cluster size. `gained` is the
        time saved by passing on the Totem token sooner when the cluster is idle.
        """
        return max(compute_least_grace(len(self.members)), usual - gained)
