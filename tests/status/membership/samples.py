"""Sample configuration, cmap values and lease status of a ring."""

from __future__ import annotations

from hashell.status.membership.ring_status import LinkView, RingView, view

CONF = "totem {\n crypto_hash: sha256\n}\nnodelist {\n node {\n name: b\n nodeid: 2\n ring0_addr: 192.0.2.2\n }\n}\n"


VAGUE = "fencing is off, something is in maintenance, or an option is against it"


CONFIG: dict[str, object] = {
    "totem.transport": "knet",
    "totem.token": 1000,
    "runtime.config.totem.token": 1650,
    **{f"nodelist.node.{n}.nodeid": n + 1 for n in range(3)},
    **{f"nodelist.node.{n}.name": f"node{n + 1}" for n in range(3)},
    **{f"runtime.members.{n}.status": "joined" for n in (1, 2, 3)},
    "runtime.lease.state": "held",
}
LINK = "stats.knet.node2.link0."
STATS: dict[str, object] = {
    LINK + "connected": 1,
    LINK + "latency_ave": 400,
    LINK + "latency_max": 900,
    LINK + "latency_samples": 100,
    LINK + "mtu": 1397,
    LINK + "tx_ping_packets": 100,
    LINK + "rx_pong_packets": 99,
}


def seen(config: dict[str, object] | None = None, connected: bool = True, **stats: object) -> RingView:
    links = {2: (LinkView(2, 0, "10.0.0.1", "10.0.0.2", connected),)}
    return view(1, {**CONFIG, **(config or {})}, {**STATS, **stats}, links)


def late(usual: int, worst: int, minutes: int = 60) -> dict[str, object]:
    """Return statistics of this node's scheduling latency, given in milliseconds."""
    own = "stats.hashell.late_"
    return {f"{own}usual_us": 1000 * usual, f"{own}us": 1000 * worst, f"{own}minutes": minutes}


FLAT: dict[str, object] = {"totem.token": 300, "runtime.config.totem.token": 300, "totem.token_coefficient": 0}
