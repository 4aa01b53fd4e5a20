"""One-sentence advice on the most urgent problem in a node's membership statistics."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from hashell.status.membership.ring_status import LinkView, RingView

_RECENT = 3600.0
_LOSSY = 0.02
_QUERY_SKEW = 5.0
_SLOW = 0.1  # fraction of the token timeout that one token rotation may take
_SMALL_MTU = 1000
_IGNORED = {
    "key": "received {n} packets signed with a different key: copy the same authkey to all nodes and reload",
    "duplicate-id": "received {n} packets from a host with a duplicate node id: give it a unique id",
    "unknown-node": "received {n} packets from nodes that are not in this node's nodelist: on a removed node, "
    "run `cluster stop` and delete corosync.conf; otherwise make corosync.conf identical on all nodes",
    "source": "received {n} packets from unknown addresses: another cluster uses this network and port",
    "magic": "received {n} packets with a different protocol or encryption: compare the transport and "
    "crypto settings of all nodes",
}
# Message for a node that keeps failing to join.
CANNOT_JOIN = "{} is running but cannot join this node's membership: not all nodes can reach each other"


class LinkFault(NamedTuple):
    """What is or recently was wrong with a link, as the node `source` sees it."""

    kind: str  #: down, lossy, absent (the other node has left), or past
    source: str
    target: str
    link: LinkView
    text: str


def list_link_faults(view: RingView) -> Iterator[LinkFault]:
    """Yield the links of all known views that are down, lose packets, or failed within the last hour."""
    views = (view, *view.peers)
    running = {*view.members, *(each.here for each in views)}
    for side, link in ((each, link) for each in views for link in each.links):
        source, target = view.name(side.here), view.name(link.node)
        when = "" if link.failed_ago is None else f" {link.failed_ago:.0f} s ago"
        if not link.connected:
            kind = "down" if link.node in running else "absent"
            state = "is down" + (when and f", and last answered{when}")
        elif link.loss is not None and link.loss > _LOSSY:
            kind, state = "lossy", f"has lately lost {100 * link.loss:.0f} % of its packets"
        elif link.failed_ago is not None and link.failed_ago < _RECENT and link.node in running:
            kind, state = "past", f"is up again after outage {link.downs}, which began{when}"
        else:
            continue
        if link.failed_ago is not None and kind == "absent":
            # Ages are read at slightly different times, and a node's last replies are up to a ping interval apart.
            later = link.failed_ago - view.token / 2 - _QUERY_SKEW
            others = ((v, k) for v in views for k in v.links if (k.node, k.number) == (link.node, link.number))
            if names := [view.name(v.here) for v, k in others if k.failed_ago is not None and k.failed_ago < later]:
                state += f"; {' '.join(names)} reached {target} for longer, so this link failed first"
        text = f"link {link.number} from {source} to {target} ({link.ends()}) {state}"
        yield LinkFault(kind, source, target, link, text)


def list_stalls(view: RingView) -> dict[str, str]:
    """Describe, by node, the recent stalls of the membership daemons."""
    found = {view.name(side.here): _check_stalls(side) for side in (view, *view.peers)}
    return {node: text.replace("this node", node) for node, text in found.items() if text}


def advice(view: RingView) -> str:
    """Return advice on the most urgent membership or network problem, or a message that there is none."""
    rules: tuple[Callable[[RingView], str], ...] = (
        _explain_absence,
        _check_stalls,
        _check_failed_joins,
        _check_links,
        _check_ignored_packets,
        _check_missing_nodes,
        _check_packet_loss,
        _check_latency,
        _check_mtu,
        _check_peers,
        _check_stability,
    )
    for rule in rules:
        words = rule(view)
        if words:
            return words
    if view.unseen:
        return f"no fault is visible from here, but the links of {' '.join(view.unseen)} were not checked"
    return f"the ring is healthy: {len(view.members)} of {len(view.names)} nodes, no significant packet loss"


def _explain_absence(view: RingView) -> str:
    return next((each.explain() for each in view.membership.absent if each.cause), "")


def _check_stalls(view: RingView) -> str:
    stalls = view.stalls
    if stalls is None or not stalls.count or stalls.since > _RECENT or stalls.last < view.token / 4:
        return ""
    remedy = {
        "the machine was suspended": "do not suspend or live-migrate it while it is in the cluster",
        "others had the processor": "add a CPU or reduce other load",
        "the process was stopped": "find out what pauses it (a debugger, a hypervisor, a full disk)",
    }.get(stalls.cause, "check its log")
    bridged = "" if stalls.last < view.token else f", longer than the token timeout of {view.token:.1f} s"
    return f"this node stalled for {stalls.last:.1f} s{bridged}: {stalls.cause}; {remedy}"


def _describe_link(view: RingView, link: LinkView) -> str:
    return f"link {link.number} to {view.name(link.node)} ({link.local or 'here'} -> {link.remote})"


def _check_links(view: RingView) -> str:
    down = [link for link in view.links if not link.connected]
    if not down:
        return ""
    here = [link for link in view.links if link.number == down[0].number]
    if len(here) > 1 and len(down) == len(view.links):
        start = f"`hashell cluster start {view.name(down[0].node)}` starts that node if it is stopped"
        return f"no other node answers: {start}; if they are running, check this node's cable, address and firewall"
    if len(here) > 1 and not any(link.connected for link in here):
        return f"link {down[0].number} is down to every node: check this node's cable, address and firewall"
    return f"{_describe_link(view, down[0])} is down: check that node, the cabling, and that firewalls allow UDP"


def _check_failed_joins(view: RingView) -> str:
    if not view.shut_out:
        return ""
    name = view.shut_out[0]
    down = [link for link in view.links if not link.connected and view.name(link.node) == name]
    if down:
        return (
            f"{CANNOT_JOIN.format(name)}; {_describe_link(view, down[0])} is down: check the cabling and that "
            "firewalls allow UDP"
        )
    cause = _check_peers(view) or "`hashell corosync status` on each of them shows which link is down"
    return f"{CANNOT_JOIN.format(name)}; {cause}"


def _check_ignored_packets(view: RingView) -> str:
    for kind, text in _IGNORED.items():
        if view.ignored.get(kind) and (view.rejecting is None or kind in view.rejecting):
            return text.format(n=view.ignored[kind])
    return ""


def _check_missing_nodes(view: RingView) -> str:
    gone = [node for node in view.names if node not in view.members]
    if not gone:
        return ""
    if any(peer.here in gone for peer in view.peers):  # it is running, so starting it would not help
        return ""
    return (
        f"{', '.join(map(view.name, gone))} {'are' if len(gone) > 1 else 'is'} not in the membership: "
        "start the cluster there"
    )


def _check_packet_loss(view: RingView) -> str:
    lossy = [link for link in view.links if link.loss is not None and link.loss > _LOSSY]
    if lossy:
        worst = max(lossy, key=lambda link: link.loss or 0.0)
        return (
            f"{_describe_link(view, worst)} loses {100 * (worst.loss or 0):.0f} % of its packets: check cable and "
            "switch"
        )
    if view.sent > 1000 and view.retransmitted > view.sent * _LOSSY:
        return f"{view.retransmitted} messages were retransmitted: the cluster network is losing packets"
    return ""


def _check_latency(view: RingView) -> str:
    slow = [link for link in view.links if link.latency and link.latency * len(view.names) > view.token * _SLOW]
    if not slow:
        return ""
    worst = max(slow, key=lambda link: link.latency or 0.0)
    text = f"the round trip of {(worst.latency or 0) * 1000:.0f} ms on {_describe_link(view, worst)}"
    return f"{text} is long for a token timeout of {view.token:.1f} s: `hashell corosync tune` suggests a better one"


def _check_mtu(view: RingView) -> str:
    small = [link for link in view.links if link.connected and 0 < link.mtu < _SMALL_MTU]
    return (
        f"{_describe_link(view, small[0])} has an MTU of only {small[0].mtu} bytes: check for a tunnel" if small else ""
    )


def _check_peers(view: RingView) -> str:
    faults = [each.text for each in list_link_faults(view) if each.kind in ("down", "lossy")]
    return f"{faults[0]}: check the cabling and firewalls" if faults else next(iter(list_stalls(view).values()), "")


def _check_stability(view: RingView) -> str:
    if view.gathers_in_a_row > 5:
        return "the nodes cannot agree on a membership: check that UDP is open between all of them in both directions"
    if view.gathers_in_a_row or any(peer.members != view.members for peer in view.peers):
        return "the ring is re-forming, so the membership may be about to change: repeat this command"
    if view.tokens_lost > 3:
        return f"the token was lost {view.tokens_lost} times: `hashell corosync tune` suggests a better timeout"
    return ""
