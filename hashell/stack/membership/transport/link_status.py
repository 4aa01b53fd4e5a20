"""Link status and statistics, as reported by a transport."""

from __future__ import annotations

from dataclasses import dataclass, field

from hashell.stack.membership.latency_history import LatencyHistory


@dataclass(slots=True)
class LinkCounters:
    """The traffic counters of a link. Latencies are round-trip seconds, valid only if `samples` is non-zero."""

    ups: int = 0
    downs: int = 0
    failed_at: float = 0.0  #: the time of the last reply before the link last went down
    tx: int = 0
    rx: int = 0
    tx_bytes: int = 0
    rx_bytes: int = 0
    errors: int = 0
    pings: int = 0
    pongs: int = 0
    samples: int = 0
    latency: float = 0.0
    latency_max: float = 0.0
    latency_min: float = 0.0
    trips: LatencyHistory = field(default_factory=LatencyHistory)  #: round trips of the last hour


@dataclass(frozen=True, slots=True)
class LinkReport:
    """The status of one link to one node. Values that the transport does not measure are None.

    `loss` is the fraction of recent pings that were lost, and `mtu` the bytes of user data per packet.
    """

    number: int
    local: str
    remote: str
    connected: bool | None
    mtu: int
    loss: float | None = None
    counters: LinkCounters = field(default_factory=LinkCounters)
