"""A quick run of the host checks for one node or resource, to find faults that the CIB does not record."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace

from hashell.client.connection import Connection
from hashell.client.host import Host
from hashell.health.context import Context, Scope
from hashell.health.differences import compare_hosts
from hashell.health.distress import inspect_distress
from hashell.health.host_checks import inspect_hosts
from hashell.health.results import Check, State
from hashell.model.diagnostics import HashellError
from hashell.model.values.ids import base_name
from hashell.prediction.cleanup import members
from hashell.status.membership.advice import list_link_faults, list_stalls
from hashell.status.membership.peer_views import add_peer_views

#: Seconds for each command on a host. A user is waiting, and a host that does not answer is reported as not inspected.
_TIMEOUT = 5.0
_PROBE_TIMEOUT = 15.0
_MAX_HOSTS = 8


def find_latent_faults(connection: Connection, subject: str) -> list[Check]:
    """Inspect the hosts for problems with a node or resource that the CIB does not show. This needs root."""
    try:
        return [] if os.geteuid() else inspect_subject(Context(connection, Scope(peers=False)), subject)
    except HashellError:
        return []


def inspect_subject(context: Context, subject: str) -> list[Check]:
    """Return what the hosts show about the node or resource `subject`: missing files, differences and distress.

    For a resource, a limited number of the nodes that may run it are inspected, and each that answers gets an OK
    result. If the CIB already records a failure of the resource, problems become notes, because the user should see
    that failure first. Raises HashellError.
    """
    online, resources = context.list_online("member", "remote", "voter"), members(context.cib, subject)
    if subject in online or (context.ring and subject in context.ring.names.values()):
        failed = {base_name(each.resource) for each in context.board.failures if each.node == subject}
        nodes = sorted(online, key=lambda node: node != subject)[: _MAX_HOSTS if failed else 1]
        found = _inspect(context, nodes, set(), failed) if subject in online else []
        return [*(check for check in found if check.node == subject), *_inspect_links(context, subject)]
    has_failed = any(
        base_name(each.resource) in resources and not each.agent_unavailable for each in context.board.failures
    )
    tops = {top.id for top in context.working_set.resources if any(base_name(p.id) == subject for p in top.walk())}
    active = context.board.places(subject)
    allowed = {node for top in tops for node in context.eligible.get(top, ())} | active.keys()
    nodes = sorted(allowed.intersection(online), key=lambda node: (node not in active, node))[:_MAX_HOSTS]
    # A resource fails over together with its group and with what it is colocated with.
    tops = tops.union(*(context.find_colocated(top, together=True) for top in tops))
    resources = {subject, *tops}.union(*(members(context.cib, top) for top in tops))
    found = [check for check in _inspect(context, nodes, resources, resources) if check.resource in ("", *resources)]
    if has_failed:
        return [replace(check, state=State.NOTE) for check in found]
    found = [check for check in found if check.state is not State.NOTE or check.resource or check.node in active]
    missed = {check.node for check in found if check.state is State.UNKNOWN}
    return [*found, *(Check("hosts", State.OK, "", node=n, examined=(n,)) for n in nodes if n not in missed)]


def _inspect(context: Context, nodes: list[str], resources: set[str], compared: set[str]) -> list[Check]:
    """Return the findings on nodes: unmet needs of `resources` or else of all, and differences for `compared`."""
    access = context.connect(nodes, _TIMEOUT)
    hosts = {node: host for node, host in access.items() if isinstance(host, Host)}
    found = [check for check in inspect_hosts(context, access, resources) if check.state is not State.NOTE]
    found += compare_hosts(context, hosts, compared, _PROBE_TIMEOUT)
    found += inspect_distress(context, hosts, _PROBE_TIMEOUT)
    return [check for check in found if check.node and check.state is not State.OK]


def _inspect_links(context: Context, node: str) -> Iterator[Check]:
    """Yield notes on a node's stalls and on its links, each as the other end sees it if that reports a fault too."""
    if context.ring is not None:
        ring = add_peer_views(context.ring, context.settings)
        faults = list(list_link_faults(ring))
        texts = {(f.target, f.link.number): f.text for f in faults if f.source == node and f.kind in ("down", "lossy")}
        texts |= {(f.source, f.link.number): f.text for f in faults if f.target == node}
        for text in filter(None, [*texts.values(), list_stalls(ring).get(node)]):
            yield Check("links", State.NOTE, text, node=node)
