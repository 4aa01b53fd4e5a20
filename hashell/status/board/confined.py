"""Services and fencing devices that rules keep off the nodes that are up: off all of them, or off all but one."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING

from hashell.stack.pengine.kinds import INF, Role, Variant
from hashell.stack.pengine.unpack.constraints.location import unpack_location
from hashell.status.board.views import ConfinedView
from hashell.status.fencedevices import fencers_of

if TYPE_CHECKING:
    from lxml import etree

    from hashell.stack.pengine.state import Node, Resource
    from hashell.stack.pengine.workingset import WorkingSet


def confined(ws: WorkingSet, rests: Collection[str]) -> Iterator[ConfinedView]:
    """rests: the keys of what is not to run. Where nothing may run without a rule, only the wishes would tell."""
    if not ws.symmetric_cluster or not (rules := _read_rules(ws)):
        return
    up = [node.name for node in ws.nodes if _takes_services(node) and not node.is_guest()]
    named = {rule.get("id", ""): each.get("id", "") for each in rules for rule in each.iter("rule")}
    for top in ws.resources:
        if top.id in rests or top.removed or not _is_service(top):
            continue
        off = _bans(top)
        places = [name for name in up if name not in off]
        kept = {name: named.get(off[name], off[name]) for name in up if name in off}
        if kept and len(places) <= 1:
            yield ConfinedView(top.id, tuple(places), tuple(dict.fromkeys(kept.values())), tuple(kept))


def parked_devices(ws: WorkingSet) -> Iterator[str]:
    """Fencing devices that are stopped as no node that they may run on takes services, and that nobody misses.

    A node in standby or maintenance fences others with a stopped device all the same.
    """
    members = [node for node in ws.nodes if not node.is_pacemaker_remote()]
    if all(map(_takes_services, members)):
        return
    devices = [top for top in ws.resources if _is_device(top) and not top.active_nodes]
    if devices:
        _read_rules(ws)
    for top in devices:
        places = _places(ws, top, members)
        if places and not any(map(_takes_services, places)) and not _is_missed(ws, top, places):
            yield top.id


def _places(ws: WorkingSet, top: Resource, nodes: Iterable[Node]) -> list[Node]:
    """Those of the nodes on which the location constraints let it run."""
    rules = [location for part in top.walk() for location in part.location_constraints]
    named, off = {scored.name for rule in rules for scored in rule.nodes if scored.score >= 0}, _bans(top)
    return [node for node in nodes if node.name not in off and (ws.symmetric_cluster or node.name in named)]


def _is_missed(ws: WorkingSet, top: Resource, places: Iterable[Node]) -> bool:
    """Whether it is for a node that is up or UNCLEAN, beside which others are here, and none of them may use it."""
    here = {node.name for node in ws.nodes if _is_here(node) and not node.is_pacemaker_remote()}
    users = here.intersection(node.name for node in places)
    up = (node.name for node in ws.nodes if node.online or node.unclean)
    targets = [name for name in up if here - {name} and not users - {name}]
    ids = {leaf.xml_id() for leaf in top.leaves()}
    return any(ids.intersection(devices) for devices in fencers_of(ws.cib, targets).values())


def _is_here(node: Node) -> bool:
    return node.online and not (node.unclean or node.pending or node.shutdown)


def _read_rules(ws: WorkingSet) -> list[etree._Element]:
    """The location constraints; the resources know theirs afterwards."""
    rules = ws.cib.findall("configuration/constraints/rsc_location")
    if not ws.location_constraints:
        for element in rules:
            unpack_location(ws, element)
    return rules


def _bans(top: Resource) -> dict[str, str]:
    """The nodes that any part of it must not run on, each with the first constraint or rule that says so."""
    off: dict[str, str] = {}
    for part in top.walk():
        for location in part.location_constraints:
            if location.role_filter != Role.PROMOTED:
                banned = [scored.name for scored in location.nodes if scored.score <= -INF]
                off |= {name: location.id for name in banned if name not in off}
    return off


def _takes_services(node: Node) -> bool:
    return _is_here(node) and not (node.standby or node.fail_standby or node.maintenance)


def _is_service(top: Resource) -> bool:
    """A device fences from wherever it is, and a clone has an instance for each node."""
    single = top.variant in (Variant.PRIMITIVE, Variant.GROUP)
    return single and not top.is_remote_connection and not _is_device(top)


def _is_device(top: Resource) -> bool:
    """Or a group or clone of nothing else."""
    return all(leaf.agent_class() == "stonith" for leaf in top.leaves())
