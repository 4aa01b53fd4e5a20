"""Runtime counters under Corosync's key names: the stats map and runtime.services.

See docs/protocols/ipc.md 4.2. hashell's additions have the prefix stats.hashell: stalls, scheduling latency, ignored
packets and packet loss per link.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from hashell.stack.membership.effective_config import SERVICES
from hashell.stack.membership.ipc.callers import Callers
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.membership.state_machine import RingNode
from hashell.stack.membership.totem.packets import COMMIT_TOKEN, HOLD_CANCEL, JOIN, MCAST, MERGE_DETECT, ORF_TOKEN
from hashell.stack.membership.transport.link_status import LinkCounters, LinkReport
from hashell.stack.wire.corosync.cmap import CmapType, CmapValue, number, text

SERVICE_PREFIX = "runtime.services."
# number of message types per service
_FUNCTIONS = {"cmap": 1, "cfg": 5, "cpg": 7, "quorum": 0, "votequorum": 4}
_PACKETS = {
    "mcast": MCAST,
    "memb_commit_token": COMMIT_TOKEN,
    "memb_join": JOIN,
    "memb_merge_detect": MERGE_DETECT,
    "orf_token": ORF_TOKEN,
    "token_hold_cancel": HOLD_CANCEL,
}
U8, U16, U32, U64 = CmapType.U8, CmapType.U16, CmapType.U32, CmapType.U64


def service_counters(node: RingNode) -> dict[str, CmapValue]:
    """Return the runtime.services.* keys: messages sent and received, by service and type."""
    values = {}
    for service, name in SERVICES.items():
        if service == 5 and node.votes is None:
            continue
        prefix = f"{SERVICE_PREFIX}{name}."
        values[prefix + "service_id"] = number(U16, service)
        for fn in range(_FUNCTIONS[name]):
            for word, counts in (("rx", node.heard), ("tx", node.sent)):
                values[f"{prefix}{fn}.{word}"] = number(U64, counts.get(service << 16 | fn, 0))
    return values


def statistics(host: RingHost, callers: Callers) -> dict[str, CmapValue]:
    """Return the current contents of the cmap stats map."""
    return dict([*_srp_stats(host), *_pg_stats(host), *_ipcs_stats(callers), *_knet_stats(host), *_hashell_stats(host)])


def _srp_stats(host: RingHost) -> Iterator[tuple[str, CmapValue]]:
    totem = host.node.totem
    now = host.now()
    values = dict(totem.counts)
    for name, kind in _PACKETS.items():
        values[f"{name}_rx"] = totem.received[kind]
        values[f"{name}_tx"] = host.transmitted[kind]
    values["rx_msg_dropped"] = sum(host.garbage.values())
    values["time_since_token_last_received"] = round((now - totem.token_seen) * 1000) if totem.token_seen else 0
    for name, value in values.items():
        yield f"stats.srp.{name}", number(U64, value)
    for name, value in (
        ("avg_backlog_calc", totem.cbl),
        ("avg_token_workload", 0),
        ("continuous_gather", totem.consecutive_gathers),
        ("continuous_sendmsg_failures", 0),
        ("mtt_rx_token", round(totem.rotation_time * 1000)),
    ):
        yield f"stats.srp.{name}", number(U32, value)
    yield "stats.srp.firewall_enabled_or_nic_failure", number(U8, int(totem.consecutive_gathers > _FIREWALL))


_FIREWALL = 20


def _pg_stats(host: RingHost) -> Iterator[tuple[str, CmapValue]]:
    yield "stats.pg.msg_queue_avail", number(U32, 0)
    yield "stats.pg.msg_reserved", number(U32, len(host.node.totem.new_queue))


def _ipcs_stats(callers: Callers) -> Iterator[tuple[str, CmapValue]]:
    yield "stats.ipcs.global.active", number(U64, callers.connected)
    yield "stats.ipcs.global.closed", number(U64, callers.gone)


def _knet_stats(host: RingHost) -> Iterator[tuple[str, CmapValue]]:
    if host.facts.knet is None:
        return
    for node in sorted(host.facts.config.addresses):
        links = host.transport.links(node)
        if node == host.node.node_id:
            # The local node always has exactly one loopback link, with the maximum MTU.
            links = [replace(link, mtu=0xFFFF, counters=LinkCounters(ups=1)) for link in links[:1]]
        for link in links:
            prefix = f"stats.knet.node{node}.link{link.number}."
            for name, kind, value in _link_stats(link):
                yield prefix + name, number(kind, value)


def _link_stats(link: LinkReport) -> Iterator[tuple[str, CmapType, int]]:
    seen = link.counters
    yield "connected", U8, int(bool(link.connected))
    yield "enabled", U8, 1
    yield "mtu", U32, link.mtu
    yield "latency_ave", U32, round(seen.latency * 1e6)
    yield "latency_max", U32, round(seen.latency_max * 1e6)
    yield "latency_min", U32, round(seen.latency_min * 1e6) if seen.samples else 0xFFFFFFFF
    yield "latency_samples", U32, seen.pongs
    yield "down_count", U32, seen.downs
    yield "up_count", U32, seen.ups
    yield "tx_total_packets", U64, seen.tx
    yield "tx_total_bytes", U64, seen.tx_bytes
    yield "tx_total_errors", U64, seen.errors
    yield "rx_total_packets", U64, seen.rx
    yield "rx_total_bytes", U64, seen.rx_bytes
    yield "tx_ping_packets", U64, seen.pings
    yield "rx_pong_packets", U64, seen.pongs


def _hashell_stats(host: RingHost) -> Iterator[tuple[str, CmapValue]]:
    stalls = host.stalls
    yield "stats.hashell.stall.count", number(U64, stalls.count)
    yield "stats.hashell.stall.last_ms", number(U64, round(stalls.last * 1000))
    yield "stats.hashell.stall.longest_ms", number(U64, round(stalls.longest * 1000))
    yield "stats.hashell.stall.since_ms", number(U64, round(stalls.since(host.now()) * 1000))
    yield "stats.hashell.stall.cause", text(stalls.cause)
    yield "stats.hashell.late_us", number(U64, round(stalls.lateness.worst(host.now()) * 1e6))
    yield "stats.hashell.late_usual_us", number(U64, round(stalls.lateness.compute_typical_peak(host.now()) * 1e6))
    yield "stats.hashell.late_minutes", number(U64, stalls.lateness.minutes(host.now()))
    yield "stats.hashell.rotation_us", number(U64, round(host.node.totem.rotation_time * 1e6))
    yield "stats.hashell.shut_out", text(" ".join(map(str, host.node.totem.find_partly_connected(host.now()))))
    for kind, count in sorted({**host.node.totem.ignored, **host.garbage}.items()):
        yield f"stats.hashell.ignored.{kind}", number(U64, count)
    rejected = host.rejections.list_recent(host.now())
    yield "stats.hashell.rejecting", text(" ".join(sorted(set(rejected.values()))))
    for node in sorted(host.facts.config.addresses):
        for link in host.transport.links(node):
            if link.remote in rejected:
                yield f"stats.hashell.node{node}.rejected", text(rejected[link.remote])
            if link.counters.downs:
                age = number(U64, max(0, round((host.now() - link.counters.failed_at) * 1000)))
                yield f"stats.hashell.node{node}.link{link.number}.failed_ms", age
            if link.loss is not None and node != host.node.node_id:
                loss = number(U32, round(link.loss * 1000))
                yield f"stats.hashell.node{node}.link{link.number}.loss_permille", loss
                trip = number(U64, round(link.counters.trips.compute_typical_peak(host.now()) * 1e6))
                yield f"stats.hashell.node{node}.link{link.number}.trip_usual_us", trip
