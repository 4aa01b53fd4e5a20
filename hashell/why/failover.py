"""The part of an explanation that describes how a resource would fail over if its node were lost."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, NamedTuple

from hashell.lightclass import replace
from hashell.prediction.fault_tolerance import SELF_FENCING, FaultSimulator, Loss, current_or_planned_node, with_bans
from hashell.prediction.outages import fences_without_quorum
from hashell.status.failover_summary import takeovers
from hashell.status.time_formats import host_now
from hashell.why.explanation import Answer, Cause

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import Resource
    from hashell.status.membership.lease_view import LeaseView
    from hashell.status.membership.ring_status import RingView


class HostFindings(NamedTuple):
    """The nodes whose hosts were inspected, and by (resource, node) why one of them cannot run a resource."""

    inspected: Collection[str]
    unfit: Mapping[tuple[str, str], str]


def takeover_answers(
    cib: _Element, name: str, lease: LeaseView, hosts: HostFindings | None, ring: RingView | None
) -> list[Answer]:
    """Explain how the resource would fail over if its node were lost, what that assumes, and how to make it faster.

    The list has at most one item, and is empty if quorum or the resource's node is already lost.
    """
    found, (inspected, unfit) = takeovers(cib, lease.silent), hosts or HostFindings((), {})
    groups = cib.iterfind("configuration/resources/group")
    above = [group.get("id", "") for group in groups if any(member.get("id") == name for member in group)]
    takeover = next((found[id] for id in (name, *above) if id in found), None)
    if takeover is None or (cib.get("have-quorum") == "0" and not lease.under(cib).spare):
        return []
    survival = FaultSimulator(with_bans(cib, unfit), 0, host_now(), ring)
    top = next((top for top in survival.usual.resources if top.id == takeover.resource), None)
    if top is None or _awaits_recovery(top):
        return []
    nodes = {node for leaf in top.leaves() if (node := current_or_planned_node(leaf))}
    if ring is not None and len(nodes) == 1 and (spare := ring.is_quorate_without(nodes)) is not None:
        lease = replace(lease, spare=spare)  # the votes of this node count, not those of the heaviest
    text, causes = takeover.text(lease.under(cib)), [Cause(kind="clone", text=takeover.advice())]
    if not lease.spare and fences_without_quorum(cib):
        causes.insert(0, Cause(kind="consequence", text=SELF_FENCING))
    if len(nodes) == 1 and not any(leaf.managed for leaf in top.leaves()):
        text, causes = "is not started elsewhere when its node is lost, as long as it is unmanaged", []
    elif len(nodes) == 1 and lease.spare:
        outcome = survival.outcome(Loss(nodes=(*nodes,)))
        members = {leaf.display_id() for leaf in top.leaves()}
        if outcome.unfenced and not (lease.under(cib).held and takeover.covered):
            text, causes = f"stays down when its node is lost: {outcome.unfenced[0]} cannot be fenced", []
        elif outcome.quorum and not outcome.unfenced and (down := [u for u in outcome.down if u in members]):
            effect = "stays down" if len(down) == len(members) else f"loses {' '.join(down)}"
            text = f"{effect} when its node is lost: no other node can currently run it"
            causes = [Cause(kind="host", text=fault, node=node) for (_, node), fault in unfit.items()]
        elif outcome.quorum:
            target = next((node for unit, _, node in outcome.moved if unit in members), "")
            checked = "has its agents and files" if target in inspected else "was not inspected"
            assumption = f"this assumes that it starts on {target or 'another node'}, which {checked}"
            causes.insert(0, Cause(kind="assumption", text=f"{assumption}; `cluster health` checks more", node=target))
    return [Answer(question="node-lost", text=f"{top.id} {text}", causes=tuple(each for each in causes if each.text))]


def _awaits_recovery(top: Resource) -> bool:
    """Return whether a resource, or one of its members, is active only on unclean nodes."""
    return any(leaf.active_nodes and all(node.unclean for node in leaf.active_nodes) for leaf in top.leaves())
