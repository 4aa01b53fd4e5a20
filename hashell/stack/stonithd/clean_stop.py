"""Finds the nodes on which a clean stop leaves resources running, with the watchdog disarmed. No I/O."""

from __future__ import annotations

from lxml import etree

from hashell.model.operation.possibly_active import list_possibly_active
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name


def find_left_running(cib: etree._Element, local: str, wall: float) -> list[str]:
    """Return the nodes that may keep running resources after their cluster services have stopped. Modifies `cib`.

    The node `local` has completed its stop, so every resource in its history counts. So it does for a node that has
    just left, whose fencer may report that too late. The online nodes may stop later, and would leave only their
    unmanaged resources. Rules are evaluated at the time `wall`, in epoch seconds.
    """
    from hashell.stack.pengine import new_working_set, unpack_cluster, upgrade

    active: dict[str, set[str]] = {}
    for state in cib.iterfind("status/node_state"):
        resources = active.setdefault(state.get("uname", "").lower(), set())
        resources.update(map(base_name, list_possibly_active(state)))
    found = [local] if active.pop(local.lower(), None) else []
    leaving = {state.get("uname", "").lower() for state in cib.iterfind("status/node_state[@expected='down']")}
    upgrade(cib)
    ws = new_working_set(cib, now=from_epoch(int(wall)))
    unpack_cluster(ws)
    for node in ws.nodes:
        left = active.get(node.name.lower(), set())
        if node.online:
            left &= {base_name(rsc.id) for rsc in node.running_rsc if not rsc.managed}
        if left and (node.online or node.name.lower() in leaving):
            found.append(node.name)
    return found
