"""A quick run of the host checks for one node or resource, to find faults that the CIB does not record."""

from __future__ import annotations

import os

from hashell.client.connection import Connection
from hashell.health.context import Context, Scope
from hashell.health.host_checks import inspect_hosts
from hashell.health.results import Check, State
from hashell.model.diagnostics import HashellError
from hashell.model.values.ids import base_name
from hashell.status.simulation.cleanup import members

#: Seconds for each command on a host. A user is waiting, and a host that does not answer is reported as not inspected.
_TIMEOUT = 5.0
_MAX_HOSTS = 8


def find_latent_faults(connection: Connection, subject: str) -> list[Check]:
    """Inspect the hosts for problems with a node or resource that the CIB does not show. This needs root."""
    try:
        return [] if os.geteuid() else inspect_subject(Context(connection, Scope(peers=False)), subject)
    except HashellError:
        return []


def inspect_subject(context: Context, subject: str) -> list[Check]:
    """Return the host problems, such as missing agents or files, that affect the node or resource `subject`.

    For a resource, a limited number of the nodes that may run it are inspected, and each that answers gets an OK
    result. Nothing is returned if the CIB already records a failure of the resource, because the user should see that
    failure first. Raises HashellError.
    """
    online, resources = context.list_online("member", "remote", "voter"), members(context.cib, subject)
    if subject in online:
        found = inspect_hosts(context, context.connect([subject], _TIMEOUT))
        return [check for check in found if check.state is State.PROBLEM]
    if any(base_name(each.resource) in resources and not each.refused for each in context.board.failures):
        return []
    tops = {top.id for top in context.working_set.resources if any(base_name(p.id) == subject for p in top.walk())}
    active = context.board.places(subject)
    allowed = {node for top in tops for node in context.eligible.get(top, ())} | active.keys()
    nodes = sorted(allowed.intersection(online), key=lambda node: (node not in active, node))[:_MAX_HOSTS]
    # A resource fails over together with its group and with what it is colocated with.
    tops = tops.union(*(context.find_colocated(top, together=True) for top in tops))
    resources = {subject, *tops}.union(*(members(context.cib, top) for top in tops))
    found = inspect_hosts(context, context.connect(nodes, _TIMEOUT), resources)
    missed = {check.node for check in found if check.state is State.UNKNOWN}
    inspected = [Check("hosts", State.OK, "", node=node, examined=(node,)) for node in nodes if node not in missed]
    return [*(check for check in found if check.state is State.PROBLEM), *inspected]
