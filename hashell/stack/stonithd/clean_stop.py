"""Finds the nodes on which a clean stop leaves resources running, with the watchdog disarmed. No I/O."""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.operation.possibly_active import list_possibly_active
from hashell.model.query import CibQuery
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.stack.stonithd.configuration import read_configuration


@dataclass(frozen=True)
class StopSurvey:
    """What the CIB and the host show about a stop of this node. The defaults stand for an unreadable CIB."""

    left_running: tuple[str, ...]  #: the nodes that may keep running resources after their stop
    relies_on_reset: bool = True  #: watchdog fencing or an sbd disk is configured
    ignores_quorum: bool = False  #: a partition without quorum fences too
    staying: frozenset[str] = frozenset()  #: the online nodes that are not shutting down, in lower case
    stopped: frozenset[str] = frozenset()  #: the nodes that have completed a shutdown, likewise
    maintained: tuple[str, ...] = ()  #: the online nodes in maintenance, with or without resources
    is_rolling: bool = False  #: a rolling operation will start the node again
    is_host_stopping: bool = False


def survey_stop(cib: etree._Element, local: str, wall: float, *, is_complete: bool = True) -> StopSurvey:
    """Return what a stop of the node `local` leaves behind. Modifies `cib`.

    If its controller has exited (`is_complete`), every resource in its history counts. So it does for a node that has
    just left, whose fencer may report that too late. The online nodes may stop later, and would leave only their
    unmanaged resources. Rules are evaluated at the time `wall`, in epoch seconds.
    """
    from hashell.stack.pengine import new_working_set, unpack_cluster, upgrade

    configuration = read_configuration(cib, local, wall)
    active: dict[str, set[str]] = {}
    for state in cib.iterfind("status/node_state"):
        resources = active.setdefault(state.get("uname", "").lower(), set())
        resources.update(map(base_name, list_possibly_active(state)))
    own = active.pop(local.lower(), set()) if is_complete else set()
    found = [local] if own else []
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
    options = CibQuery(cib).options()
    is_maintenance = options.flag("maintenance-mode")
    return StopSurvey(
        tuple(found),
        relies_on_reset=bool(configuration.waiting_ms or configuration.has_sbd_disk),
        ignores_quorum=options.get("no-quorum-policy") == "ignore",
        staying=frozenset(node.name.lower() for node in ws.nodes if node.online and not node.shutdown),
        maintained=tuple(node.name for node in ws.nodes if node.online and (is_maintenance or node.maintenance)),
        stopped=frozenset(node.name.lower() for node in ws.nodes if not node.online and node.name.lower() in leaving),
    )
