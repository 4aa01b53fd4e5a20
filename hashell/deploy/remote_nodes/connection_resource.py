"""The ocf:pacemaker:remote connection resource of a remote node: defining, awaiting and deleting it."""

from __future__ import annotations

import time

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.deploy.local_cluster import MEMBER_STATES, LocalCluster
from hashell.grammar.edit.meta_attributes import set_target_role
from hashell.grammar.edit.node_references import delete_node_references
from hashell.grammar.edit.nodes import delete_node
from hashell.grammar.edit.objects import delete
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.node_kinds import DEFAULT_PORT
from hashell.model.operation.history import is_failure
from hashell.model.values.scalars import integer_of

_ONLINE_SECONDS = 90.0
_POLL_SECONDS = 0.5
# The agent's recommended values. A lost node is reconnected one minute after it has been fenced.
_OPERATIONS = "reconnect_interval=60s op monitor interval=10s timeout=30s op start interval=0s timeout=60s"


def statement(name: str, address: str, port: str) -> str:
    """Return the crm statement that defines a remote node's ocf:pacemaker:remote resource."""
    given = f"server={address}" + (f" port={port}" if port != DEFAULT_PORT else "")
    return f"primitive {name} ocf:pacemaker:remote params {given} {_OPERATIONS} op stop interval=0s timeout=60s"


def wait_online(running: LocalCluster, name: str) -> None:
    """Wait for a remote node to come online. Raises HashellError with the cluster's failure reason."""
    deadline = time.monotonic() + _ONLINE_SECONDS
    running.settle()
    while (state := running.node_state(name)) not in MEMBER_STATES:
        reason = last_failure_reason(running.ask(lambda cluster: cluster.cib()), name)
        if reason or time.monotonic() > deadline:
            raise failed(
                f"the cluster cannot connect to {name}: {reason or f'it is {state}'}",
                f"for details, run `why {name}`",
                reason="node-not-online",
            )
        time.sleep(_POLL_SECONDS)


def last_failure_reason(cib: etree._Element, name: str) -> str:
    """Return the reason why a remote node's connection resource last failed, or ""."""
    tries = [
        entry
        for resource in cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
        if resource.get("id") == name
        for entry in resource.iterfind("lrm_rsc_op")
        if is_failure(entry)
    ]
    last = max(tries, key=lambda entry: integer_of(entry, "last-rc-change"), default=None)
    return "" if last is None else last.get("exit-reason") or f"its {last.get('operation')} failed"


def stop(running: LocalCluster, name: str, *, came: bool = True) -> None:
    """Disconnect a remote node by stopping its connection resource. Raises HashellError unless it goes offline.

    The cluster first moves or stops the node's resources. Pass `came=False` for a node that never came online. Such a
    node runs no resources, so the final state UNCLEAN is accepted too.
    """
    running.ask(lambda cluster: cluster.change(lambda cib: set_target_role(cib, name, "Stopped")))
    running.settle()
    state = running.node_state(name)
    if state not in ("offline", "unknown") and (came or state != "UNCLEAN"):
        raise failed(f"{name} is still {state}", f"for details, run `why {name}`", reason="timed-out")


def start(running: LocalCluster, name: str) -> None:
    running.ask(lambda cluster: cluster.change(lambda cib: set_target_role(cib, name, "Started")))


def delete_all(running: LocalCluster, name: str) -> list[str]:
    """Delete a disconnected remote node and return the IDs of the objects deleted with it. Raises HashellError."""
    gone: list[str] = []

    def edit(cib: Cib) -> None:
        gone[:] = [one for one in delete_node_references(cib, name) if one != name]
        delete_node(cib, name)
        delete(cib, [name])

    running.ask(lambda cluster: cluster.change(edit))
    running.settle()
    running.ask(lambda cluster: cluster.forget_node(name))
    return gone


def roll_back(running: LocalCluster, name: str) -> None:
    """Roll back the definition of a remote node that was just added. Raises HashellError."""
    stop(running, name, came=False)
    delete_all(running, name)
