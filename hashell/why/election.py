"""Why an instance has no promotion score, if its agent keeps its own election."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.election import Record, read_record
from hashell.model.hints import Remedy
from hashell.stack.pengine import Role, promotion_score
from hashell.why.bans import ban_causes
from hashell.why.explanation import Cause
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource
    from hashell.why.decisions import SchedulerDecisions


def explain_missing_election(case: SchedulerDecisions, rsc: Resource, node: Node) -> Cause:
    """Return the cause that the record shows, with a forced promotion as the last resort if nothing else can follow."""
    name, leaves = rsc.xml_id(), list(rsc.top().leaves())
    record = read_record(case.original, name)
    running = {each.name: each for leaf in leaves for each in leaf.active_nodes if each.online and not each.unclean}
    has_candidate = any(Role.PROMOTED in (leaf.orig_role, leaf.next_role) for leaf in leaves)
    has_candidate |= any(promotion_score(rsc, each)[1] for each in running.values())
    missing: frozenset[str] = frozenset()
    if record is None:
        text = f"no record names the node with the current data of {name}, as after a restore"
    elif has_candidate and node.name in record.members:
        text = f"the server on {node.name} is not ready to take over"
    elif has_candidate:
        text = f"{node.name} is not in the list of current replicas, which it joins once it has caught up"
    elif record.is_decisive(running):
        holders = " and ".join(sorted(record.members & running.keys()))
        text = f"the election waits for the server on {holders}, which is starting or cannot use its data"
        if not record.is_decisive({node.name}):  # a forced promotion would give up commits that are being replayed
            return Cause(kind="outdated-data", node=node.name, text=f"{text}; put a node with unusable data in standby")
    else:
        missing = record.members.difference(running)
        text = _describe_wait(record, name, missing)
    absent = (each for each in case.ws.nodes if each.name in missing)
    because = tuple(cause for each in absent for cause in node_causes(case, each) or ban_causes(case, rsc, each))
    is_settled = case.ws.quorate and not any(each.pending or each.unclean for each in case.ws.nodes)
    # A listed standby has more than an unlisted one.
    is_best = record is None or node.name in record.members or record.standbys.isdisjoint(running)
    may_force = is_settled and is_best and not has_candidate and node.name in running
    remedy = Remedy("resource force-promote", rsc.top().id, node.name) if may_force else ""
    return Cause(kind="outdated-data", node=node.name, text=text, because=because, remedy=remedy)


def _describe_wait(record: Record, name: str, missing: frozenset[str]) -> str:
    if record.ballot and record.ballot == record.lineage:
        return f"the election waits for {record.primary}, whose data of {name} has been declared current"
    if not record.copies:
        return f"the last primary, {record.primary}, was writing alone, so only it has all commits of {name}"
    standbys = sorted(missing - {record.primary})
    needed = len(standbys) - record.copies + 1
    others = " and ".join(standbys) if needed == len(standbys) else f"{needed} of {' '.join(standbys)}"
    return f"the election waits for {record.primary} or for {others}, which may have the last commits of {name}"
