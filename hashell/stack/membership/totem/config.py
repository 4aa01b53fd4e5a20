"""The constants of one ring and how each follows from the others (docs/reference/totem.md 6.2). Times in seconds."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hashell.model.timing import allows_shortcuts, compute_grace, compute_least_grace

NET_MTU_OVERHEAD = 90
_FORMING = 0.012
_FORMING_PER_NODE = 0.001
_HOLDS = 30  #: in a token timeout, at least
_CALM = 0.02  #: seconds for which a brisk ring that is idle may hold its token: each round costs every node the same
_FEW = 3  #: rotations without news, after which a brisk ring is idle: by then everybody has got everything
_TRIES = 8  #: to pass the token on, before it counts as lost
_COMMON_HOLD = 0.05
_COMMON_JOIN = 0.03
_JOINS = 2  #: within the patience, so that one may get lost
_HURRIED_JOINS = 6  #: the same while it runs: a network that has lost the token loses joins as well
_ALL_JOINS = 48  #: of all nodes together, as each has to read them all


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
    fail_recv_const: int = 2500
    seqno_unchanged_const: int = 30
    heartbeat_failures_allowed: int = 0
    max_network_delay: float = 0.05
    window_size: int = 50
    max_messages: int = 17
    miss_count_const: int = 5
    net_mtu: int = 1500 - NET_MTU_OVERHEAD
    cancel_token_hold_on_retransmit: bool = False
    sync_patience: float = 0.0  #: how long a service may keep the others waiting when a ring is new
    shorter_patience: float = 0.0  #: than the usual one, where an idle ring holds its token for a shorter time

    @property
    def takes_shortcuts(self) -> bool:
        """Whether this node may exclude another one before the consensus timeout has expired."""
        return allows_shortcuts(self.token, self.consensus)

    @property
    def patience(self) -> float:
        """What is left to silent nodes once most of the ring has answered."""
        return self.shorter_patience or compute_grace(self.token, len(self.members))

    @property
    def hurried_join(self) -> float:
        """Between two joins of a node whose patience runs: so does that of the others, who may not have heard it."""
        joins = max(_JOINS, min(_HURRIED_JOINS, _ALL_JOINS // len(self.members)))
        return min(self.join, self.patience / joins)

    @property
    def silence(self) -> float:
        """For how long after its last token with a node that it lost this one keeps the loss to itself."""
        return self.token + (self.patience if self.takes_shortcuts else self.consensus)

    @property
    def sync_timeout(self) -> float:
        """How long the services of a new ring may take to synchronise. That includes the wait for `silence`."""
        longer_silence = 0.0 if self.takes_shortcuts else self.consensus
        return self.token + self.consensus + longer_silence + self.sync_patience

    @property
    def bridge(self) -> float:
        """From the last token but one of a ring that loses a node to the second of the next, at most: what a healthy
        node does by leave of the token has to last so long. With three nodes and `token: 300`, in milliseconds:

            step                                        usual   brisk
            an idle ring holds its token back              46      20
            the token counts as lost                      300     284
            who is silent is given up                      50      30
            the new ring forms, its token comes twice      15      15
            sum                                           411     349
        """
        return self.hold + self.silence + _FORMING + _FORMING_PER_NODE * len(self.members)

    def brisk(self) -> TotemConfig:
        """The ring while leases are in use: the sooner they end, the sooner a loss is acted upon. An idle ring passes
        its token on sooner, and what that gains is taken off the patience and the token timeout. So a node that does
        not run for a while is given up after the same time as ever, but for the 10 ms at most that save half of the
        rounds.

        It is idle sooner, too. After each message the token would go round another 30 times at once, and it comes
        before everything else that a machine does: just when all speak of a loss, and have most to do."""
        least = min(self.hold, max(self.brisk_hold, self.token / _HOLDS))
        hold = min(self.hold, max(least, min(_CALM, 2 * self.token / _HOLDS)))
        gained = self.hold - least if self.takes_shortcuts else 0.0
        shorter = self._left_of(self.patience, gained)
        token = self.token - gained + self.patience - shorter
        return replace(
            self,
            hold=hold,
            token=token,
            token_retransmit=min(self.token_retransmit, token / _TRIES),
            seqno_unchanged_const=min(self.seqno_unchanged_const, _FEW),
            join=min(self.join, shorter / _JOINS),
            shorter_patience=shorter,
        )

    def with_token(self, token: float) -> TotemConfig:
        """Another token timeout, in a ring of nodes that all know it. They change one after the other, so an idle ring
        holds its token for no longer than the shortest timeout bears."""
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
            shorter_patience=self._left_of(usual, self.hold * factor - hold),
        )

    def _left_of(self, usual: float, gained: float) -> float:
        """The patience when a token that is held for a shorter time has brought that much already."""
        return max(compute_least_grace(len(self.members)), usual - gained)

    @classmethod
    def derive(
        cls, node_id: int, members: tuple[int, ...], token_ms: int = 3000, coefficient_ms: int = 650
    ) -> TotemConfig:
        """The defaults that follow from a token timeout and the number of nodes, as corosync derives them."""
        token = token_ms + max(0, len(members) - 2) * coefficient_ms
        retransmit = int(token / 4.2)
        return cls(
            node_id,
            members,
            token=token / 1000,
            token_retransmit=retransmit / 1000,
            hold=int(retransmit * 0.8 - 10) / 1000,
            consensus=int(1.2 * token) / 1000,
        )
