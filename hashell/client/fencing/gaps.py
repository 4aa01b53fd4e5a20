"""Finds nodes that currently cannot be fenced, taking the location constraints of fence devices into account.

A node can use a device if the constraints allow it there. The device need not be running: a node in standby or
maintenance can still use it. This mirrors the fencer's rule (docs/protocols/daemons.md 5.1).
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from copy import deepcopy
from typing import NamedTuple

from lxml import etree
from lxml.etree import _Element as Element

from hashell.client.diagnostics import Warned
from hashell.client.fencing.devices import fencing_of_nodes, find_nodes_with_failed_fencing, find_unfenceable_nodes
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_lease_policy.unclean_nodes import find_possibly_unclean, is_member
from hashell.model.query import CibQuery
from hashell.model.query.fencing import WATCHDOG_AGENT, find_fence_devices, has_watchdog_fencing, is_fencing_enabled
from hashell.model.values.scalars import is_true
from hashell.stack.stonithd.device_placement import users_of_devices

Users = Mapping[str, Collection[str]]
FENCING_GAP_EFFECT = "resources running there could not be recovered"
_RULES = "configuration/constraints/rsc_location"


class FencingGap(NamedTuple):
    """The reason why a node cannot be fenced: its device is missing, stopped or banned from the other nodes."""

    device: str = ""
    barred: bool = False
    cause: str = ""  #: without a device: the setting that keeps the configured devices from fencing the node

    def __str__(self) -> str:
        if self.barred:
            return f"no other online node may use {self.device}"
        return f"{self.device} is stopped" if self.device else self.cause or "no device covers it"

    def hint(self) -> str:
        if self.barred:
            return f"`resource constraints {self.device}` shows the constraints that ban it from the other nodes"
        return (
            f"`resource start {self.device}` fixes that"
            if self.device
            else ("`help Fencing` explains how to set one up")
        )


def find_fencing_gaps(root: Element, users: Users | None = None) -> dict[str, FencingGap]:
    """Map each node that cannot be fenced to the reason. Return {} if no fence device is configured at all.

    `users` maps each fence device to the nodes that may use it. By default, it is computed from the location
    constraints for the current time.
    """
    waiting = {node: FencingGap(device) for node, device in find_unfenceable_nodes(root).items()}
    if bare := {node for node, gap in waiting.items() if not gap.device}:
        waiting |= {node: FencingGap(cause=cause) for node, cause in _find_causes(root, bare)}
    barred = _find_barred_devices(root, device_users(root, time.time()) if users is None else users)
    return waiting | {node: FencingGap(device, barred=True) for node, device in barred.items()}


def _find_causes(root: Element, nodes: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield (node, cause) for each node left unfenceable by the fencing topology or a watchdog setting."""
    query = CibQuery(root)
    watchdogs = [device.id for device in find_fence_devices(query) if device.agent == WATCHDOG_AGENT]
    for each in fencing_of_nodes(root, switched_off=True):
        if each.node not in nodes:
            continue
        unusable = sorted({device.id for device in each.devices if device.missing})
        if set(unusable).difference(watchdogs):
            yield each.node, f"every fencing level has a device that does not cover the node ({', '.join(unusable)})"
        elif watchdogs and has_watchdog_fencing(query):
            yield each.node, f"pcmk_host_list of {watchdogs[-1]} excludes the node"
        elif watchdogs:
            yield each.node, f"{watchdogs[-1]} has no effect without stonith-watchdog-timeout"


def find_fencing_gaps_at(root: Element, wall: float) -> dict[str, FencingGap]:
    """Map each node that cannot be fenced at a given time (epoch seconds) to the reason.

    The time matters because the location rules of fence devices may depend on the date.
    """
    return find_fencing_gaps(root, device_users(root, wall))


def group_by_gap(lacking: Mapping[str, FencingGap]) -> dict[FencingGap, list[str]]:
    """Group unfenceable nodes by reason."""
    nodes: dict[FencingGap, list[str]] = {}
    for node, gap in lacking.items():
        nodes.setdefault(gap, []).append(node)
    return nodes


def fencing_gap_warnings(before: Element, after: Element) -> Iterator[Warned]:
    """Yield a warning for each reason why nodes become unfenceable between two CIBs."""
    lacking = find_fencing_gaps(after) if is_fencing_enabled(CibQuery(after)) else {}
    since = " now that fencing is on"
    if lacking and is_fencing_enabled(CibQuery(before)):
        known, fenced = find_fencing_gaps(before), {node.node for node in fencing_of_nodes(before) if node.is_safe}
        # Adding the first device, which covers only some nodes, makes nothing worse for the others.
        new = {node: gap for node, gap in lacking.items() if node not in known and (gap.device or node in fenced)}
        started = {node: gap for node, gap in lacking.items() if gap.barred and not known.get(node, gap).barred}
        yield from _warnings(started, " yet")
        faulty = {node: gap for node, gap in lacking.items() if gap.cause and gap != known.get(node)}
        yield from _warnings({node: gap for node, gap in faulty.items() if node not in new}, "")
        lacking, since = new, " any more"
    yield from _warnings(lacking, since)
    if is_fencing_enabled(CibQuery(after)):
        yield from _failed_device_warnings(before, after)


def _failed_device_warnings(before: Element, after: Element) -> Iterator[Warned]:
    doubted = find_nodes_with_failed_fencing(after)
    known = {*find_nodes_with_failed_fencing(before), *find_unfenceable_nodes(before)} if doubted else ()
    for device in dict.fromkeys(doubted.values()):
        if names := [node for node, failed in doubted.items() if failed == device and node not in known]:
            message = f"fencing of {' '.join(names)} now depends on {device}, which has failed"
            yield Warned(message=message, hint=f"`why {device}` shows the failure")


def _warnings(lacking: Mapping[str, FencingGap], since: str) -> Iterator[Warned]:
    for gap, names in group_by_gap(lacking).items():
        yield Warned(
            message=f"no node can fence {' '.join(names)}{since}, because {gap}: {FENCING_GAP_EFFECT}", hint=gap.hint()
        )


def fencing_gap_warnings_for_edit(before: Cib, after: Cib) -> Iterator[Warned]:
    """Yield warnings about nodes that a configuration edit makes unfenceable, skipping edits unrelated to fencing."""
    if is_fencing_enabled(after.query) and not are_elements_equal(_fencing_subset(before), _fencing_subset(after)):
        yield from fencing_gap_warnings(before.root, after.root)


def device_users(root: Element, wall: float) -> Users:
    """Map each fence device to the nodes on which location constraints allow it to be used.

    Return {} if no device is restricted to certain nodes. `wall` is the time, in epoch seconds, for which date-based
    rules are evaluated.
    """
    anywhere = all(map(is_true, CibQuery(root).options().possible("symmetric-cluster")))
    if anywhere and root.find(_RULES) is None:
        return {}
    part = _fencing_subset(Cib(root))
    if part.find("configuration/resources/*") is None or (anywhere and part.find(_RULES) is None):
        return {}
    informed = _with_transient(part, root)
    try:
        users = users_of_devices(part, wall)
        # A fencer knows permanent attributes only, but it also uses a device that the cluster starts on its node.
        for device, nodes in users_of_devices(informed, wall).items() if informed is not None else ():
            users[device] |= nodes
    except HashellError:  # an invalid CIB is reported when it is scheduled
        return {}
    return users


def _with_transient(part: Element, root: Element) -> Element | None:
    """Add transient node attributes to a copy of the CIB excerpt used to check where fence devices can run.

    `part` is the excerpt, and `root` is the full CIB that supplies the attributes. Only attributes used by the
    excerpt's location rules are added, as permanent attributes. Return the copy, or None if there is nothing to add.
    """
    asked = {expression.get("attribute") for expression in part.iterfind(f"{_RULES}//expression")}
    pairs = [
        pair for pair in root.iterfind("status/node_state/transient_attributes//nvpair") if pair.get("name") in asked
    ]
    if not pairs:
        return None
    copy = Cib(deepcopy(part))
    for pair in pairs:
        name = next(pair.iterancestors("node_state")).get("uname", "")
        if copy.find_node(name) is not None:
            set_node_attribute(copy, name, pair.get("name", ""), pair.get("value"))
    return copy.root


def _fencing_subset(cib: Cib) -> Element:
    """Return a copy of the CIB reduced to the parts that affect the placement of fence devices.

    This keeps the check cheap, because it runs on every change of the cluster's status.
    """
    members = f"/cib/{_RULES}//resource_ref/@id"
    referring = (
        f"configuration//@id-ref | {members} | configuration/tags/*[@id=/cib/{_RULES}/@rsc or @id={members}]//@id"
    )
    needed = {device.id for device in find_fence_devices(cib.query)}
    needed.update(map(str, cib.root.xpath(referring)) if needed else ())  # type: ignore[arg-type]
    tops = [top for top in cib.section("resources") if needed and (top.tag == "template" or needed & _ids(top))]
    named = needed.union(*map(_ids, tops), [""])  # a constraint with a pattern or a set has no `rsc`
    rules = [rule for rule in cib.root.iterfind(_RULES) if rule.get("rsc", "") in named or needed & _ids(rule)]
    kept: dict[object, Iterable[Element]] = {"resources": tops, "constraints": rules}
    copy = etree.Element("cib", {"validate-with": cib.root.get("validate-with", "")})
    configuration = etree.SubElement(copy, "configuration")
    for section in cib.configuration.iterchildren(etree.Element):
        etree.SubElement(configuration, section.tag).extend(map(deepcopy, kept.get(section.tag, section)))
    etree.SubElement(copy, "status")
    return copy


def _ids(element: Element) -> set[str]:
    return {part.get("id", "") for part in element.iter(etree.Element)} - {""}


def _find_barred_devices(root: Element, users: Users) -> dict[str, str]:
    """Find the nodes that cannot be fenced because their fence device is banned from all other online nodes.

    Return one such device id per node. Nodes that have shut down cleanly, and nodes without any online peer, are
    omitted.
    """
    if not users:
        return {}
    here, off = _presence(root)
    found = {}
    for each in fencing_of_nodes(root):
        others = here - {each.node}
        barred = [device for device in each.devices if others.isdisjoint(users.get(device.id, others))]
        barred = [device for device in barred if not device.missing]
        if barred and others and each.is_safe and each.node not in off and not each.can_be_fenced(barred):
            found[each.node] = barred[0].id
    return found


def _presence(root: Element) -> tuple[set[str], set[str]]:
    """Return two sets of node names from a CIB: the current members, and the cleanly stopped nodes.

    If the CIB has no node states, all nodes count as members.
    """
    nodes = [node for node in root.iterfind("configuration/nodes/node") if node.get("type") != "remote"]
    states = {state.get("id"): state for state in root.iterfind("status/node_state")}
    here = (node for node in nodes if not states or (node.get("id") in states and is_member(states[node.get("id")])))
    doubtful = find_possibly_unclean(root, strict=False)
    off = (state for id, state in states.items() if id not in doubtful and not is_member(state))
    return {node.get("uname", "") for node in here}, {state.get("uname", "") for state in off}
