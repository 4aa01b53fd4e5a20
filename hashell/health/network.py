"""Health checks of the cluster network: links, encryption, the token timeout and the fencing lease."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from ipaddress import ip_interface

from hashell.client.connection import Connection
from hashell.client.host import read_local_conf
from hashell.client.sources import LiveSource
from hashell.deploy.corosync.second_link import find_unused_network
from hashell.health.context import Context
from hashell.health.prober import Prober
from hashell.health.results import Check, State, conclude
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES
from hashell.model.hints import Advice, Remedy
from hashell.model.query.dlm import uses_dlm
from hashell.model.timing.token_checks import advise_token, check_dlm
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import is_open
from hashell.stack.wire.corosync.ipc_clients import CorosyncError
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.membership.advice import CANNOT_JOIN, LinkFault, list_link_faults, list_stalls
from hashell.status.membership.lease_view import expected_lease
from hashell.status.membership.peer_views import NOT_INSTALLED, add_peer_views
from hashell.status.membership.queries import quorum, read_excluded_nodes, read_map, read_membership
from hashell.status.membership.ring_status import RingView
from hashell.status.membership.suspended_leases import list_suspended_leases
from hashell.system.cloud import detect_local_cloud

_CRYPTO = ("totem.transport", "totem.secauth", "totem.crypto_hash", "totem.crypto_cipher")
_STALE_ADVICE = (
    "the node stops it after the resources that depend on it. If `status` then still shows it here, use "
    "`resource restart`; if no resource has it any more, remove it with ip addr del, or keep it with "
    "`hashelld --forget {}`"
)


def check_network(context: Context) -> Iterator[Check]:
    """Check that cluster traffic is encrypted, and that the links between the members work."""
    if not context.has_real_hosts:
        return
    yield from _check_encryption(context.connection, context.settings)
    ring = context.ring
    if ring is None:
        message = "links and votes were not checked: the membership daemon did not answer"
        yield Check("links", State.UNKNOWN, message, "`corosync status` shows the error")
    elif len(ring.names) > 1:
        # corosync.conf need not name the nodes.
        known = {node.id: node.name for node in context.board.nodes}
        ring = replace(ring, names={id: known.get(str(id), name) for id, name in ring.names.items()})
        yield from assess_links(context, add_peer_views(ring, context.settings, 60) if context.scope.peers else ring)
        yield from report_unused_network(context)


def report_unused_network(context: Context) -> Iterator[Check]:
    """Note a network that all nodes share, if the cluster has only one link."""
    try:
        conf = context.conf
    except HashellError:
        return  # the check of corosync.conf reports that
    if conf is not None and (shared := find_unused_network(conf, context.hosts, _list_virtual_ips(context))):
        yield Check("links", State.NOTE, shared.finding, shared.advice)


def _list_virtual_ips(context: Context) -> set[str]:
    """Return the addresses that the cluster may assign to a node."""
    query, found = context.query, set()
    for resource in query.primitives():
        name = ADDRESSES.get(query.agent(resource).type, "")
        for value in query.parameters(resource).possible(name):
            with suppress(ValueError):
                found.add(str(ip_interface(value).ip))
    return found


def assess_links(context: Context, ring: RingView) -> list[Check]:
    """Report the faults of the links and the stalls that any node sees, and the members that gave no view."""
    found = [Check("links", State.NOTE, text, node=node) for node, text in list_stalls(ring).items()]
    for node, reason in ring.unseen.items():
        state = State.NOTE if reason == NOT_INSTALLED else State.UNKNOWN
        found.append(Check("links", state, f"the links of {node} were not checked: {reason}", node=node))
    faults = [each for each in list_link_faults(ring) if each.kind in ("down", "lossy")]
    for fault in faults:
        is_current = fault.kind == "down" or _is_losing(context, fault)
        advice = "check the interface, the cable and the firewall" if is_current else "a test now did not confirm it"
        found.append(Check("links", State.PROBLEM if is_current else State.NOTE, fault.text, advice, fault.target))
    names = sorted(ring.name(each.here) for each in (ring, *ring.peers))
    # Only knet tests its links.
    is_proved = ring.transport == "knet" and len(ring.members) > 1 and not faults
    message = f"the links from {' '.join(names)} to the other members are up, without significant loss"
    return conclude("links", found, message, names if is_proved else ())


def _is_losing(context: Context, fault: LinkFault) -> bool:
    """Return whether a link still loses packets. The daemon's figure covers minutes, so it outlasts a repair."""
    if fault.source not in context.hosts:
        return False
    answers = Prober("links", context.hosts).ask({fault.source: {"loss": ["measure_loss", fault.link.remote]}})
    # A firewall that blocks or limits echo requests drops most of them.
    return bool(0.03 < answers[fault.source].get("loss", 0) < 0.8)


def check_token(context: Context) -> Iterator[Check]:
    """Check that the token timeout is long enough for DLM, and for the cloud that this host runs on."""
    if not context.has_real_hosts or context.ring is None:
        return
    token_ms, is_adaptive = round(1000 * context.ring.token), context.ring.false_alarms is not None
    cloud = detect_local_cloud(context.settings)
    if uses_dlm(context.query):
        for each in check_dlm(token_ms, is_adaptive=is_adaptive):
            yield Check("token", State.PROBLEM, each.text(), each.remedy())
    if cloud and token_ms < cloud.token_ms:
        message = (
            f"the token timeout is {token_ms} ms, but {cloud.name} prescribes {cloud.token_ms} ms: "
            "host maintenance can get this node fenced"
        )
        yield Check("token", State.NOTE, message, advise_token(cloud.token_ms, is_adaptive=is_adaptive))


def _check_encryption(connection: Connection, settings: NodeSettings) -> Iterator[Check]:
    try:
        values = connection.run(read_map(settings, _CRYPTO))
        transport, secauth, digest, cipher = (str(values.get(key) or "") for key in _CRYPTO)
    except (IpcError, CorosyncError, TimeoutError):
        conf = read_local_conf(settings)  # readable for users whom the daemon refuses
        if conf is None:
            yield Check("encryption", State.UNKNOWN, "cannot read the encryption settings")
            return
        transport, secauth, digest, cipher = (conf.value(key) for key in _CRYPTO)
    if is_open(transport, secauth, digest):
        message = "cluster traffic is UNAUTHENTICATED: any host on its network can disrupt the cluster"
        yield Check("encryption", State.PROBLEM, message, "see `help Encryption`")
    elif cipher == "none" or not (cipher or secauth == "on"):
        message = "cluster traffic is signed but not encrypted: any host on its network can read the configuration"
        yield Check("encryption", State.NOTE, message, "see `help Encryption`")
    else:
        yield Check("encryption", State.OK, "cluster traffic is encrypted", examined=("totem",))


def check_lease(context: Context) -> Iterator[Check]:
    """Check the fencing lease, which blocks a node's virtual IPs when the node loses contact with the cluster.

    A virtual IP that is blocked on this node, or is present on two nodes, is reported as a problem. If the cluster uses
    no lease, that is only a note, because failover still works after regular fencing.
    """
    if context.settings.embedded:
        message = "embedded nodes share one host and have no lease: resources fail over only after fencing"
        yield Check("lease", State.NOTE, message)
    lease = context.connection.run(expected_lease(context.source)) if context.has_real_hosts else None
    if lease is None:
        return
    suspended = list_suspended_leases(context.cib) if lease.under(context.cib).held else []
    lease = lease.under(context.cib, context.local_name)
    for each in suspended:
        if each.is_dc or each.node != context.local_name:
            subject, scope = (f"the DC {each.node}", "all") if each.is_dc else (each.node, "its")
            message = f"{subject} has no lease, so {scope} resources fail over only after fencing: {each.reason}"
            yield Check("lease", State.NOTE, message, Advice("{} changes that", Remedy(each.command)), each.node)
    names = {node.id: node.name for node in context.board.nodes}
    for nodeid, address in lease.doubles:
        node = names.get(str(nodeid), f"node {nodeid}")
        message = f"duplicate IP address: {node} has {address}, which the cluster runs on another node"
        yield Check("lease", State.PROBLEM, message, "remove the address from that node with ip addr del", node)
    for address in lease.stale:
        message = f"traffic from {address} is blocked here, because this node was isolated"
        yield Check("lease", State.PROBLEM, message, Advice(_STALE_ADVICE, address), context.local_name)
    if context.board.lease is not None and context.board.lease.is_expired:
        return  # reported with the problems of `status`
    if lease.state != "muted":
        if any(each.is_dc for each in suspended):
            return
        can_have_lease = len(names) + len(context.board.voters) > 2
        advice = lease.advise() if can_have_lease else ""
        state = State.OK if lease.held else State.NOTE
        yield Check("lease", state, lease.text(), advice, examined=(context.local_name,))
    elif not lease.stale:  # the keys were read while the daemon was changing them
        yield Check("lease", State.PROBLEM, lease.text(), "repeat this check to list the addresses", context.local_name)


def check_voter(connection: Connection, source: LiveSource) -> Iterator[Check]:
    """Check quorum, membership and encryption on a voter, a node that only provides a quorum vote.

    Raises IpcError, CorosyncError or TimeoutError.
    """
    votes = connection.run(quorum(source.settings))
    lost = [node.name for node in votes.nodes if node.state != "member"]
    causes = {each.node: each.explain() for each in connection.run(read_membership(source)).absent if each.cause}
    found = [Check("status-node", State.PROBLEM, text, node=node) for node, text in causes.items()]
    if votes.quorate:
        yield Check("status-cluster", State.OK, "this partition has quorum", examined=("votequorum",))
        shut_out = connection.run(read_excluded_nodes(source))
        for name in (name for name in lost if name not in causes):
            message = f"{name} is not in the cluster membership"
            advice = Advice("`cluster start {}` brings it back", name)
            if name in shut_out:
                message = CANNOT_JOIN.format(name)
                advice = Advice("`corosync status` on each of them shows which link is down")
            found.append(Check("status-node", State.PROBLEM, message, advice, name))
        found = conclude("status-node", found, "all nodes are in the cluster membership", ["votequorum"])
    else:
        message = f"this node has no quorum and cannot reach {', '.join(lost) or 'enough votes'}"
        advice = Advice("check their resources with `hashell status` there, and the links with `corosync status` here")
        yield Check("status-cluster", State.PROBLEM, message, advice)
    yield from found
    yield from _check_encryption(connection, source.settings)
