"""Orderings that keep a change of its connection from getting a healthy remote node fenced, or its guest restarted."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.operation.history import was_active
from hashell.stack.crmd.executor.history import CONNECTION, CONTAINER, agent_of
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.crmd.holds.promotion_guard import add_inputs


def find_connection_hosts(cib: etree._Element, members: Collection[str]) -> set[tuple[str, str]]:
    """Return a (node, connection) pair for each remote connection that is active on one of the `members`."""
    return {
        (state.get("uname", ""), history.get("id", ""))
        for state in cib.iterfind("status/node_state")
        if state.get("uname") in members
        for history in state.iterfind("lrm/lrm_resources/lrm_resource[@type='remote']")
        if agent_of(history) == CONNECTION and was_active(history)
    }


def fence_host_before_reconnecting(graph: Transition, hosts: Collection[tuple[str, str]]) -> None:
    """Order the start of a remote connection after the fencing of its present host, if that is still a member.

    The scheduler reconnects at once, which suits a lost host. A member that is fenced for a failed stop would report
    the takeover as a failure of the connection. `hosts` is the result of `find_connection_hosts`.
    """
    fencings = [action for action in graph.actions.values() if action.removes_node] if hosts else []
    if not fencings:
        return
    followers = graph.followers()
    for synapse in (each for each in graph.synapses if each.actions[0].connects):
        connection = synapse.actions[0].resource_id
        add_inputs(synapse, [each.id for each in fencings if (each.node, connection) in hosts], followers)


def probe_before_remote_fencing(graph: Transition) -> None:
    """Order the fencing of a remote node after the probes of its connection, unless the connection is to be stopped.

    After a cleanup of a working connection, the scheduler takes the node for offline with active resources, and fences
    it unless it plans to reconnect. The probe finds the connection and aborts that transition. A connection that is
    known to have failed has a stop, so its fencing does not wait.
    """
    fencings = [s for s in graph.synapses if s.actions[0].removes_node and s.is_real]
    probes = [a for a in graph.actions.values() if a.is_probe and a.counted_as == "connection"] if fencings else []
    if not probes:
        return
    keys, followers = {action.key for action in graph.actions.values()}, graph.followers()
    for synapse in fencings:
        node = synapse.actions[0].node
        if f"{node}_stop_0" not in keys:
            add_inputs(synapse, [probe.id for probe in probes if probe.resource_id == node], followers)


def migrate_guests_before_connections(graph: Transition) -> None:
    """Order the migration of a remote connection after the live migrations to and from its node.

    The scheduler routes their steps through the connection's present host, which the new host displaces.
    """
    moves = [s for s in graph.synapses if (s.actions[0].task, s.actions[0].counted_as) == ("migrate_to", "connection")]
    if not moves:
        return
    guests, followers = {a.resource_id for a in graph.actions.values() if a.is_migration}, graph.followers()
    steps = [a for a in graph.actions.values() if a.is_change and a.resource_id in guests]
    for synapse in moves:
        route = (synapse.actions[0].resource_id, synapse.actions[0].node)
        add_inputs(synapse, [step.id for step in steps if (step.node, step.router) == route], followers)


def protect_reconnection(graph: Transition, departure: Action) -> None:
    """Let the rest of a guest node's migration outlast an abort, up to the start of its connection.

    The connection is stopped before `migrate_to`. The next transition would take the node for lost, and reboot it.
    """
    guest = departure.resource_id
    starts = [a for a in graph.actions.values() if a.connects and a.attributes.get(CONTAINER) == guest]
    for synapse in graph.synapses if starts else ():
        action = synapse.actions[0]
        if action in starts or (action.resource_id == guest and action.task in ("migrate_from", "stop")):
            synapse.outlasts_abort = True
