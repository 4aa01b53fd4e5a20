"""The cluster membership and link status as one node sees it, built from cmap keys.

The keys come from Corosync or from hashell's membership daemon. Times are in seconds, and packet loss is a fraction.

Only hashell measures stalls, the periods in which the daemon got no CPU time. With Corosync, the stall statistics are
None, and packet loss is derived from its ping and pong counters.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hashell.lightclass import dataclass, field, replace
from hashell.model.quorum.survivor_record import STATE_KEY, SurvivorState
from hashell.model.quorum.votes import Votes
from hashell.model.quorum.witness import WITNESS_KEY, WitnessState
from hashell.status.membership.absent_nodes import Absence, Abstention, Membership
from hashell.status.membership.node_lists import NodeLists

Maps = Mapping[str, object]
_UNKNOWN = 0xFFFFFFFF
_FEW_PINGS = 10
_IGNORED = "stats.hashell.ignored."
SHUT_OUT = "stats.hashell.shut_out"
REJECTED = "stats.hashell.node{}.rejected"
MEMBER_STATUS = "runtime.members.{}.status"
WAIT_FOR_ALL = "runtime.votequorum.wait_for_all_status"
_REJECTING = "stats.hashell.rejecting"
_ALARMS = "runtime.token.false_alarms"
# The cmap settings that are displayed verbatim.
SHOWN_SETTINGS = (
    "totem.cluster_name",
    "totem.transport",
    "totem.secauth",
    "totem.crypto_cipher",
    "runtime.config.totem.token",
    "runtime.config.totem.token_retransmit",
    "runtime.config.totem.consensus",
    "runtime.config.totem.join",
    _ALARMS,
    "runtime.lease.state",
    "runtime.lease.reason",
    "runtime.lease.ms",
)


@dataclass(frozen=True)
class LinkView:
    """The status of one Corosync network link to another node: addresses, connectivity, loss and latency."""

    node: int
    number: int
    local: str
    remote: str
    connected: bool
    loss: float | None = None
    latency: float | None = None
    latency_max: float | None = None
    latency_usual: float | None = None  # upper bound of the per-minute maximum in nearly all minutes; None for Corosync
    mtu: int = 0
    downs: int = 0
    failed_ago: float | None = None  # the time since its last outage began; None for Corosync

    def ends(self) -> str:
        """Format the link's known addresses as `local -> remote`."""
        return " -> ".join(end for end in (self.local, self.remote) if end)

    def measures(self) -> list[str]:
        """Return the link's available quality measurements as text."""
        parts = [] if self.loss is None else [f"loss {100 * self.loss:.1f} %"]
        parts += [] if self.latency is None else [f"round trip {self.latency * 1000:.2f} ms"]
        parts += [f"mtu {self.mtu}"] if self.mtu else []
        return parts + ([f"down {self.downs} times"] if self.downs else [])


@dataclass(frozen=True)
class Stalls:
    """Statistics on the periods in which this node's membership daemon was not scheduled."""

    count: int
    longest: float
    last: float
    since: float
    cause: str


@dataclass(frozen=True, kw_only=True)
class RingView:
    """The cluster membership as one node sees it: members, links, quorum votes and Totem statistics.

    `facts` holds Totem settings and counters by cmap name.
    """

    here: int
    names: Mapping[int, str]
    transport: str
    token: float  #: effective timeout
    configured_token: float
    coefficient: float
    members: tuple[int, ...]
    links: tuple[LinkView, ...] = ()
    stalls: Stalls | None = None
    ignored: Mapping[str, int] = field(default_factory=dict)
    late: float = 0.0  # the membership daemon's worst scheduling delay in the last hour
    late_usual: float = 0.0  # upper bound of that delay in nearly all minutes
    minutes: int = 0  # minutes of the last hour that have measurements
    false_alarms: int | None = None  # in the last day; None without automatic token tuning
    rotation: float = 0.0
    retransmitted: int = 0
    sent: int = 0
    tokens_lost: int = 0
    gathers_in_a_row: int = 0
    votes: Votes | None = None  #: None where votequorum does not answer
    voters: Mapping[str, bool] = field(default_factory=dict)  # for each voter, whether it is a current member
    lists: NodeLists | None = None  # None for embedded nodes, whose node list is fixed
    shut_out: tuple[str, ...] = ()  # nodes that cannot join because not all members reach them
    membership: Membership = field(default_factory=Membership)
    rejecting: tuple[str, ...] | None = None  #: the kinds of `ignored` that still occur; None if that is not reported
    addresses: Mapping[int, str] = field(default_factory=dict)
    facts: Mapping[str, str] = field(default_factory=dict)
    peers: tuple[RingView, ...] = ()  #: the members, links and stalls that other nodes see, if they were asked
    unseen: Mapping[str, str] = field(default_factory=dict)  #: by member, why it did not report its view

    def name(self, node: int) -> str:
        return self.names.get(node, str(node))

    def state(self, node: int) -> str:
        return "this node" if node == self.here else "in the ring" if node in self.members else "NOT in the ring"

    def is_quorate_without(self, names: Collection[str]) -> bool | None:
        """Return whether the cluster would keep quorum if the named nodes left, or None if that is unknown."""
        if self.votes is None or not {*names} <= {*self.names.values()}:
            return None
        return self.votes.survives_loss(self.members, [node for node in self.members if self.name(node) in names])

    def change_key(self) -> tuple[object, ...]:
        """Return a value that changes when members, votes or link states change, but not when statistics do."""
        return self.members, self.votes, self.membership, [link.connected for link in self.links]


@dataclass(frozen=True)
class ListedNode:
    """A nodelist entry with its addresses in link order."""

    name: str
    addresses: tuple[str, ...]


def listed_nodes(config: Maps) -> dict[int, ListedNode]:
    """Parse the nodelist from cmap keys and return its nodes by id."""
    found = {}
    for key, value in config.items():
        if key.startswith("nodelist.node.") and key.endswith(".nodeid") and isinstance(value, int):
            stem = key.removesuffix("nodeid")
            links = sorted(key for key in config if key.startswith(f"{stem}ring") and key.endswith("_addr"))
            name = str(config.get(stem + "name") or value)
            found[value] = ListedNode(name, tuple(str(config[link]) for link in links))
    return found


def parse_excluded_nodes(nodes: Mapping[int, ListedNode], stats: Maps) -> tuple[str, ...]:
    """Return the names of the nodes that keep failing to join. Corosync does not report them."""
    numbers = str(stats.get(SHUT_OUT, "")).split()
    return tuple(node.name for number, node in nodes.items() if str(number) in numbers)


def build_membership(config: Maps, stats: Maps, *, has_enough_votes: bool) -> Membership:
    """Return the configured nodes that are not members, with the causes that the local daemon has observed."""
    nodes = listed_nodes(config)
    absent = tuple(
        Absence.from_rejection(node.name, str(stats.get(REJECTED.format(nodeid), "")))
        for nodeid, node in nodes.items()
        if config.get(MEMBER_STATUS.format(nodeid)) != "joined"
    )
    state = SurvivorState.decode(str(config[STATE_KEY])) if STATE_KEY in config else None
    survivor = (nodes[state.node_id].name, state) if state is not None and state.node_id in nodes else None
    membership = Membership(absent, has_enough_votes and config.get(WAIT_FOR_ALL) == 1, survivor)
    witness = WitnessState.decode(str(config[WITNESS_KEY])) if WITNESS_KEY in config else None
    if witness is None or witness.voter_id not in nodes:
        return membership
    voter = nodes[witness.voter_id].name
    # A member's term is unknown only while its CIB manager starts.
    if witness.is_abstaining and witness.member_term is not None and 2 * len(absent) < len(nodes):
        membership = replace(membership, abstention=Abstention(voter, witness.required_term))
    return replace(membership, voter_error=(voter, witness.error) if witness.error else None)


def _number(values: Maps, key: str, default: int = 0) -> int:
    value = values.get(key, default)
    return int(value) if isinstance(value, (int, float)) else default


def view(
    here: int, config: Maps, stats: Maps, links: Mapping[int, tuple[LinkView, ...]], votes: Votes | None = None
) -> RingView:
    """Summarize membership, link health and token timing, as seen from the node with the id `here`.

    `config` and `stats` hold the cmap configuration and statistics keys. `links` holds each node's link addresses and
    states.
    """
    nodes = listed_nodes(config)
    joined = [
        int(key.split(".")[2])
        for key, value in config.items()
        if key.startswith("runtime.members.") and key.endswith(".status") and value == "joined"
    ]
    prefix = "runtime.config.totem."
    return RingView(
        here=here,
        names={nodeid: node.name for nodeid, node in nodes.items()},
        transport=str(config.get("totem.transport") or "knet"),
        token=_number(config, prefix + "token", 1000) / 1000,
        configured_token=_number(config, "totem.token", 3000) / 1000,
        coefficient=_number(config, "totem.token_coefficient", 650) / 1000,
        members=tuple(sorted(joined)),
        links=tuple(
            _add_link_statistics(link, stats) for node in sorted(links) if node != here for link in links[node]
        ),
        stalls=_stalls(stats),
        ignored={k.rsplit(".", 1)[1]: _number(stats, k) for k in sorted(stats) if k.startswith(_IGNORED)},
        late=_number(stats, "stats.hashell.late_us") / 1e6,
        late_usual=_number(stats, "stats.hashell.late_usual_us") / 1e6,
        minutes=_number(stats, "stats.hashell.late_minutes"),
        false_alarms=_number(config, _ALARMS) if _ALARMS in config else None,
        rotation=max(
            _number(stats, "stats.hashell.rotation_us") / 1e6, _number(stats, "stats.srp.mtt_rx_token") / 1000
        ),
        retransmitted=_number(stats, "stats.srp.mcast_retx"),
        sent=_number(stats, "stats.srp.mcast_tx"),
        tokens_lost=_number(stats, "stats.srp.operational_token_lost"),
        gathers_in_a_row=_number(stats, "stats.srp.continuous_gather"),
        votes=votes,
        voters={
            nodes[nodeid].name: nodeid in joined
            for key, nodeid in config.items()
            if key.startswith("nodelist.node.") and key.endswith(".nodeid") and isinstance(nodeid, int)
            if config.get(f"{key.removesuffix('nodeid')}only_ring") == "yes"
        },
        shut_out=parse_excluded_nodes(nodes, stats),
        membership=build_membership(config, stats, has_enough_votes=votes is not None and votes.total >= votes.quorum),
        rejecting=tuple(str(stats[_REJECTING]).split()) if _REJECTING in stats else None,
        addresses={nodeid: " ".join(node.addresses) for nodeid, node in nodes.items()},
        facts={
            **{key.removeprefix("runtime.config."): str(config[key]) for key in SHOWN_SETTINGS if key in config},
            **{key.removeprefix("stats."): str(stats[key]) for key in sorted(stats) if key.startswith("stats.srp.")},
        },
    )


def _stalls(stats: Maps) -> Stalls | None:
    prefix = "stats.hashell.stall."
    if prefix + "count" not in stats:
        return None
    longest, last, since = (_number(stats, f"{prefix}{word}_ms") / 1000 for word in ("longest", "last", "since"))
    return Stalls(_number(stats, prefix + "count"), longest, last, since, str(stats.get(prefix + "cause", "")))


def _add_link_statistics(link: LinkView, stats: Maps) -> LinkView:
    prefix = f"stats.knet.node{link.node}.link{link.number}."
    if prefix + "connected" not in stats:
        return link
    own = f"stats.hashell.node{link.node}.link{link.number}."
    loss = _number(stats, own + "loss_permille") / 1000 if own + "loss_permille" in stats else _ping_loss(stats, prefix)
    known = _number(stats, prefix + "latency_samples") > 0
    longest = _number(stats, prefix + "latency_max")
    return replace(
        link,
        connected=bool(_number(stats, prefix + "connected")),
        loss=loss,
        latency=_number(stats, prefix + "latency_ave") / 1e6 if known else None,
        latency_max=longest / 1e6 if known and longest != _UNKNOWN else None,
        latency_usual=_number(stats, own + "trip_usual_us") / 1e6 if own + "trip_usual_us" in stats else None,
        mtu=_number(stats, prefix + "mtu") or link.mtu,
        downs=_number(stats, prefix + "down_count"),
        failed_ago=_number(stats, own + "failed_ms") / 1000 if own + "failed_ms" in stats else None,
    )


def _ping_loss(stats: Maps, prefix: str) -> float | None:
    pings, pongs = _number(stats, prefix + "tx_ping_packets"), _number(stats, prefix + "rx_pong_packets")
    # The first pings may be lost only because the peer had not started yet.
    return max(0.0, 1 - (pongs + 2) / pings) if pings >= _FEW_PINGS and pongs else None
