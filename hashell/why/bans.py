"""Explains why the scheduler bans a resource from a node, and what makes up its score there."""

from __future__ import annotations

from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import TYPE_CHECKING

from hashell.client.fencing.devices import targets_of
from hashell.grammar.constraint_text.rule_expressions import condition_text
from hashell.lightclass import replace
from hashell.model.data_records import describe_holders, find_holders
from hashell.model.fencing_lease_policy.pending_stops import stopping_resource_of_ban
from hashell.model.hints import Remedy
from hashell.model.secrets import redact_value
from hashell.model.values.rules import Context, evaluate
from hashell.model.values.scores import score_text
from hashell.stack.pengine import INF, Variant, find_fixed_hosts, utilization_value
from hashell.stack.pengine.decision_log import Entry, Kind
from hashell.status.dashboard.inactive_resources import list_lineage
from hashell.status.node_health import describe_health, worst_health
from hashell.status.rule_values import describe_value, find_setter, list_tests
from hashell.why.colocations import (
    ColocationPartner,
    assigned_node_names,
    constraint_remedy,
    find_colocation_partner,
    is_on,
    locate_partner,
)
from hashell.why.decisions import is_ban
from hashell.why.explanation import AVOIDED, Cause, is_soft_cause, shortest_first
from hashell.why.failures import failure_causes
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource
    from hashell.why.decisions import SchedulerDecisions

MAX_CAUSE_DEPTH = 6  # maximum length of the colocation chains that are followed
_FAILURES = (Kind.THRESHOLD, Kind.FAILED_STOP, Kind.FAILURE_BAN, Kind.FATAL_FAILURE, Kind.ON_FAIL_STOP)


def ban_causes(case: SchedulerDecisions, rsc: Resource, node: Node, depth: int = 0) -> list[Cause]:
    """Return the reasons why the resource is banned from the node, most direct first; empty if it is allowed."""
    found = node_causes(case, node)
    for entry in filter(is_ban, case.entries(rsc, node)):
        if entry.kind in _FAILURES:
            found += failure_causes(case, rsc, entry, node)
        elif entry.kind in (Kind.COLOCATION, Kind.DEPENDENT):
            found += (_colocation if entry.kind == Kind.COLOCATION else _dependent)(case, rsc, entry, node, depth)
        elif cause := _describe_ban(case, rsc, entry, node):
            found.append(cause)
    if node.id not in rsc.allowed_nodes and not found:
        found.append(_not_allowed(case, rsc, node))
    return shortest_first(found)


def _describe_ban(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node) -> Cause | None:
    """Explain a ban that comes neither from a failure nor from a colocation. Return None if it is not a cause."""
    clone, top, id, remedy = case.collective(rsc), rsc.top(include_bundle=True).id, "", ""
    match entry.kind:
        case Kind.LOCATION:
            return pending_stop_cause(entry.id, node) or _location(case, rsc, entry, node)
        case Kind.HEALTH:
            return health_cause(case, node, entry)
        case Kind.TICKET:
            return ticket_cause(case, rsc, entry.id)
        case Kind.CAPACITY:
            return _capacity(case, rsc, node)
        case Kind.CLONE_MAX if clone is not None:
            return clone_max_cause(case, clone)
        case Kind.ORPHAN:
            return Cause(
                kind=entry.kind, text="it is orphaned: it was removed from the configuration but still has history"
            )
        case Kind.ORDERING if (first := entry.other) is not None:
            text = f"an instance of {first.id} must start on the same node first, but no instance will start there"
            deeper = tuple(case.stopped_causes(first)[:1])
            return Cause(kind=entry.kind, id=case.ordering(first, rsc), because=deeper, text=text)
        case Kind.LOCK:
            home = rsc.lock_node.name if rsc.lock_node is not None else "another node"
            id, remedy = case.option("shutdown-lock"), Remedy("resource refresh", rsc.id, home)
            limit = f", for at most {case.ws.shutdown_lock_ms // 1000} s" if case.ws.shutdown_lock_ms > 0 else ""
            text = f"it is locked to {home}, which was shut down (shutdown-lock{limit})"
            return Cause(kind=entry.kind, id=id, node=home, text=text, remedy=remedy)
        case Kind.EXCLUSIVE:
            exclusive = case.ws.cib.iterfind("configuration/constraints/rsc_location[@resource-discovery='exclusive']")
            id = next((each.get("id", "") for each in exclusive if each.get("rsc") in (rsc.id, top)), "")
            remedy = Remedy(
                "configure location", f"allow-{top}-{node.name}", top, "resource-discovery=exclusive", "0:", node.name
            )
            text = f"only nodes with a resource-discovery=exclusive constraint may run it, and {node.name} has none"
        case Kind.CLONE_NODE_MAX if clone is not None:
            id, most = case.pair(clone, "clone-node-max")[0], clone.clone.clone_node_max
            text = f"{node.name} already runs the maximum number of instances of {clone.id} (clone-node-max={most})"
        case Kind.ELECTION:
            text = "it waits for the promotion of the only current replica, which PAF could refuse beside it"
        case Kind.REPLICA_HOST:
            hosts = " and ".join(sorted(find_fixed_hosts(case.ws, rsc.top(include_bundle=True)).values()))
            text = f"the replicas of {top} stay with their data, on {hosts}, until a primary runs without them"
        case Kind.CONNECTION:
            text = f"{node.name} is a guest or remote node, and {rsc.display_id()} cannot run on such nodes"
        case _:
            return None
    return Cause(kind=entry.kind, id=id, node=node.name, text=text, remedy=remedy)


def _not_allowed(case: SchedulerDecisions, rsc: Resource, node: Node) -> Cause:
    top = rsc.top(include_bundle=True).id
    if case.ws.symmetric_cluster:
        inside = f"it runs in the containers of {top}, not on {node.name} itself"
        text = inside if rsc.is_bundled() else f"it cannot run on {node.name}"
        return Cause(kind=Kind.CONNECTION, node=node.name, text=text)
    rules = (each.id for part in list_lineage(rsc) for each in part.location_constraints)
    return Cause(
        kind="opt-in",
        because=tuple(cause for id in dict.fromkeys(rules) for cause in rule_causes(case, id, node)),
        node=node.name,
        id=case.option("symmetric-cluster"),
        text=f"no location constraint lets {top} run on {node.name}, and symmetric-cluster=false requires one",
        remedy=Remedy("configure location", f"allow-{top}-{node.name}", top, "0:", node.name),
    )


def location_name(case: SchedulerDecisions, id: str) -> tuple[str, str]:
    """Resolve a location constraint or rule id to the constraint's id and the rule's text ("" without a rule)."""
    element = case.elements.get(id)
    if element is None or element.tag != "rule":
        return id, ""
    parent = element.getparent()
    while parent is not None and parent.tag == "rule":
        parent = parent.getparent()
    constraint = parent.get("id") if parent is not None else None
    return constraint or id, condition_text(element)


def rule_causes(case: SchedulerDecisions, id: str, node: Node) -> Iterator[Cause]:
    """Yield the value on a node of each attribute that a rule tests, and how to reverse the rule's result.

    Only a permanent attribute gets a command, because whatever sets a transient one would overwrite the change.
    """
    rule = case.elements.get(id)
    if rule is None or rule.tag != "rule":
        return
    tests = list(list_tests(rule))
    transient = {pair.get("name") for pair in case.ws.cib.iterfind("status/node_state/transient_attributes//nvpair")}
    matches = evaluate(rule, Context(case.ws.now, node_attrs=node.attrs))
    for name in dict(tests):
        setter, value = find_setter(case.ws, name), node.attrs.get(name)
        seen = value and redact_value(name, value)
        cause = Cause(kind="attribute", node=node.name, text=describe_value(case.ws, name, [node]), seen=seen)
        if setter is not None and value is None:
            cause = replace(cause, remedy=Remedy("why", setter.xml_id(), node.name))
        elif setter is not None:
            cause = replace(cause, first=f"repair what {setter.xml_id()} checks on {node.name}")
        elif name not in transient and not name.startswith("#"):
            for wanted in (each for key, each in tests if key == name and each is not None):
                if redact_value(name, wanted) != wanted:
                    continue  # the command would show a secret
                if evaluate(rule, Context(case.ws.now, node_attrs={**node.attrs, name: wanted})) != matches:
                    remedy = Remedy("node attribute", node.name, "set", name, wanted)
                    likeness = SequenceMatcher(None, (value or "").lower(), wanted.lower()).ratio()
                    cause = replace(cause, remedy=remedy, doubt=1 - likeness)
        yield cause


def record_causes(case: SchedulerDecisions, id: str, node: Node) -> tuple[Cause, ...]:
    """Explain that a constraint or promotion score protects the data, and which node has that; () for any other id."""
    record = case.find_record(id)
    holders = [] if record is None else find_holders(case.original, record.resource)
    if record is None or node.name in holders or not (holders or record.key.kind == "ban"):
        return ()
    text = f"{describe_holders(case.original, record.resource)}, and that on {node.name} may be outdated"
    others = [each for each in case.ws.nodes if each.name in holders]
    because = tuple(cause for each in others for cause in node_causes(case, each))
    return (Cause(kind="outdated-data", node=node.name, text=text, because=because),)


def pending_stop_cause(constraint: str, node: Node) -> Cause | None:
    """Explain a temporary ban that keeps a resource off a node until a stop operation there has finished.

    hashell creates such bans internally when a node joins with a stop in progress. Return None if `constraint` is not
    the id of such a ban.
    """
    ground = stopping_resource_of_ban(constraint)
    text = f"{ground} is still stopping on {node.name}; the cluster continues automatically afterwards"
    return Cause(kind="action", node=node.name, text=text) if ground else None


def _location(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node) -> Cause:
    id, rule = location_name(case, entry.id)
    text = f"a location constraint keeps it off {node.name}"
    if rule:
        text = f"the rule of a location constraint keeps it off {node.name} ({rule})"
    remedy = constraint_remedy(case, id, rsc)
    if rsc.fence_device and targets_of(case.original, rsc.xml_id()) == [node.name]:
        text, remedy = f"{text}, as intended: it is that node's fence device", ""
    seen = record_causes(case, id, node) or tuple(rule_causes(case, entry.id, node))
    return Cause(kind=entry.kind, id=id, node=node.name, value=-INF, text=text, remedy=remedy, because=seen)


def health_cause(case: SchedulerDecisions, node: Node, entry: Entry) -> Cause:
    shown, remedy = describe_health(case.ws, node)
    id = case.node_pair(node, worst_health(node) or "#health")
    text = f"{node.name} is not healthy: {shown} (node-health-strategy={case.ws.health_strategy})"
    return Cause(kind=entry.kind, id=id, node=node.name, value=entry.value, text=text, remedy=remedy)


def ticket_cause(case: SchedulerDecisions, rsc: Resource, id: str) -> Cause:
    for constraint in (one for each in list_lineage(rsc) for one in each.ticket_constraints):
        ticket = constraint.ticket
        if (not id or constraint.id == id) and (not ticket.granted or ticket.standby):
            said, verb = ("is in standby", "activate") if ticket.granted else ("is not granted to this site", "grant")
            text = f"it needs ticket {ticket.id}, which {said}"
            return Cause(kind="ticket", id=constraint.id, text=text, remedy=Remedy(f"site ticket {verb}", ticket.id))
    return Cause(kind="ticket", id=id, text="it needs a ticket that is not granted")


def _colocation(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node, depth: int) -> list[Cause]:
    found = find_colocation_partner(case, rsc, entry)
    if found is None:
        return []
    other = found.other
    if found.role and not found.place and assigned_node_names(other):
        text = f"{found.words}, but no instance has that role"
        return [Cause(kind=entry.kind, id=found.id, because=promotion_causes(case, other), text=text)]
    if not found.wanted:
        return [found.cause(node, remedy=found.lift)]
    if not found.place:
        text, deeper = f"{found.words}, which is stopped", tuple(case.stopped_causes(other)[:3])
        return [Cause(kind=entry.kind, id=found.id, text=text, because=deeper)]
    if there := [leaf for leaf in other.leaves() if is_on(leaf, node, found.role)]:
        return [_incomplete_primary_cause(case, found, there, node)]
    deeper = (
        tuple(sorted(ban_causes(case, other, node, depth + 1), key=is_soft_cause)[:1])
        if depth < MAX_CAUSE_DEPTH
        else ()
    )
    if entry.id == "#group-members" and deeper and deeper[0].id == found.id:
        return [deeper[0]]  # group members follow their predecessor, and so ultimately the first member
    is_free = not deeper and not found.role and depth < MAX_CAUSE_DEPTH
    remedy = Remedy("resource move", other.top().id, node.name) if is_free else ""
    return [found.cause(node, because=deeper, remedy=remedy)]


def _incomplete_primary_cause(
    case: SchedulerDecisions, found: ColocationPartner, there: list[Resource], node: Node
) -> Cause:
    """Explain that a resource cannot run because the one it is colocated with is blocked or partly stopped."""
    state, why = f"which is blocked on {node.name}", [cause for leaf in there for cause in case.unmanaged_causes(leaf)]
    part = next((leaf for leaf in found.other.leaves() if leaf.assigned_node is None), None)
    if not why and part is not None:
        state, why = f"whose member {part.display_id()} is stopped", case.stopped_causes(part)
    text = f"{found.words}, {state}" if why else found.words
    return Cause(kind=Kind.COLOCATION, id=found.id, text=text, because=tuple(why[:1]))


def promotion_causes(case: SchedulerDecisions, clone: Resource) -> tuple[Cause, ...]:
    """Return the main reason why a clone has no promoted instance, or an empty tuple if none is known."""
    for leaf in clone.leaves():
        answer = case.role_answer(leaf)
        if answer is not None and answer.causes:
            return answer.causes[:1]
    return ()


def _dependent(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node, depth: int) -> list[Cause]:
    other = entry.other
    if other is None or depth >= MAX_CAUSE_DEPTH:
        return []
    if case.keeps_apart(entry, rsc):
        text = f"{other.id}, which must not run with it, prefers {node.name}"
        return [
            Cause(kind=AVOIDED, id=entry.id, node=node.name, text=text, remedy=constraint_remedy(case, entry.id, rsc))
        ]
    other, deeper = _find_banned_dependent(case, other, node, depth + 2)
    deeper = deeper or _other_colocation_causes(case, rsc, other, node, depth + 2)
    text = f"{other.id} has to run with {rsc.display_id()} and cannot run on {node.name}"
    id = "" if entry.id.startswith("#") else entry.id
    return [Cause(kind=entry.kind, id=id, node=node.name, because=deeper, text=text)]


def _find_banned_dependent(
    case: SchedulerDecisions, rsc: Resource, node: Node, depth: int
) -> tuple[Resource, tuple[Cause, ...]]:
    """Find the resource whose own ban keeps a chain of colocated resources off a node.

    The search starts at `rsc`, and continues with the resources that must run together with it. Return the first banned
    resource and a tuple with the main reason for its ban. If none is banned, return `rsc` and an empty tuple.
    """
    found, at = [rsc], 0
    while at < len(found):
        others = (Kind.COLOCATION, Kind.DEPENDENT, Kind.STOPPED)
        own = [cause for cause in ban_causes(case, found[at], node, depth) if cause.kind not in others]
        if own:
            return found[at], tuple(own[:1])
        tied = [coloc for coloc in case.ws.colocation_constraints if coloc.primary is found[at] and coloc.score >= INF]
        found += [coloc.dependent for coloc in tied if coloc.dependent not in found]
        at += 1
    return rsc, ()


def _other_colocation_causes(
    case: SchedulerDecisions, rsc: Resource, other: Resource, node: Node, depth: int
) -> tuple[Cause, ...]:
    """Explain that `other` cannot run on a node because of its colocation with a third resource.

    `other` is a resource that is colocated with `rsc`, the resource being explained. Return an empty tuple if no such
    colocation bans `other` from the node.
    """
    for entry in case.entries(other, node) if depth < MAX_CAUSE_DEPTH else ():
        if entry.kind == Kind.COLOCATION and is_ban(entry) and entry.other is not rsc:
            return tuple(_colocation(case, other, entry, node, depth)[:1])
    return ()


def _capacity(case: SchedulerDecisions, rsc: Resource, node: Node) -> Cause:
    missing = {
        name: (need, free)
        for name in rsc.utilization
        if (need := utilization_value(rsc.utilization, name)) > (free := utilization_value(node.utilization, name))
    }
    users = [other for other in case.leaves if other.next_node is node and other.utilization]
    by = f" (used by {', '.join(user.id for user in users)})" if users else ""
    if not missing:
        text = f"{node.name} lacks the capacity for it and its colocated resources{by}"
        return Cause(kind=Kind.CAPACITY, node=node.name, text=text)
    said = ", ".join(f"{name}: needs {need}, {free} left" for name, (need, free) in missing.items())
    text, name = f"{node.name} lacks the capacity{by} for {rsc.display_id()}: {said}", next(iter(missing))
    total = sum(utilization_value(each.utilization, name) for each in (rsc, *users))
    id, remedy = case.pair(rsc, name, "utilization")[0], Remedy("node utilization", node.name, "set", name, total)
    return Cause(kind=Kind.CAPACITY, id=id, node=node.name, text=text, remedy=remedy)


def clone_max_cause(case: SchedulerDecisions, clone: Resource) -> Cause:
    id, _ = case.pair(clone, "clone-max")
    name, most = clone.id, clone.clone.clone_max
    text = f"{name} has all its instances (clone-max={most}), on {assigned_node_names(clone)}"
    remedy = Remedy("resource meta", name, "set", "clone-max", most + 1)
    return Cause(kind=Kind.CLONE_MAX, id=id, text=text, remedy=remedy)


def contributions(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Return the contributions to the resource's score on the node, largest first, excluding bans."""
    found: dict[tuple[str, str], Cause] = {}
    for entry in case.entries(rsc, node):
        if entry.value and not is_ban(entry) and entry.kind != Kind.UNMANAGED_HERE:
            cause = _contribution(case, rsc, entry, node)
            found[cause.kind, cause.id or cause.text] = cause
    return sorted(found.values(), key=lambda cause: -abs(cause.value or 0))


def format_points(value: int) -> str:
    return f"{'+' if value > 0 else ''}{score_text(value)}"


def _contribution(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node) -> Cause:
    value = entry.value or 0
    points = format_points(value)
    id, other = entry.id, entry.other.id if entry.other is not None else ""
    if entry.kind == Kind.STICKINESS:
        id, _ = case.pair(rsc, "resource-stickiness")
        text = f"{points} because it runs there (resource-stickiness)"
    elif entry.kind == Kind.LOCATION:
        id, rule = location_name(case, id)
        text = f"{points} from a location constraint" + (f" with the rule {rule}" if rule else "")
        seen, remedy = tuple(rule_causes(case, entry.id, node)), constraint_remedy(case, id, rsc) if value < 0 else ""
        return Cause(kind=entry.kind, id=id, node=node.name, value=value, text=text, because=seen, remedy=remedy)
    elif entry.kind == Kind.HEALTH:
        return health_cause(case, node, entry)
    elif entry.kind == Kind.COLOCATION:
        id, text = _displayed_id(rsc, id), f"{points} because {other} {locate_partner(case, rsc, entry, node)}"
    elif entry.kind == Kind.DEPENDENT:
        apart = case.keeps_apart(entry, rsc)
        wish = f"{'prefers' if (value > 0) is not apart else 'avoids'} {node.name}"
        if entry.other is not None and _has_only_stickiness(case, entry.other, node):
            wish = f"is on {node.name} already (resource-stickiness)"
        id, way = _displayed_id(rsc, id), "is kept apart from it" if apart else "runs with it"
        text = f"{points} because {other}, which {way}, {wish}"
    elif entry.kind == Kind.PROMOTION_SCORE:
        text = f"{points} from the promotion score that its agent set"
    else:
        text = f"{points} ({entry.kind})"
    return Cause(kind=entry.kind, id=id, node=node.name, value=value, text=text)


def _has_only_stickiness(case: SchedulerDecisions, rsc: Resource, node: Node) -> bool:
    """Return whether stickiness is the only preference that the resource and its dependents have for the node."""
    asked, kinds = [rsc], set()
    for each in asked:  # the list grows during iteration
        for entry in case.entries(each, node):
            if entry.kind == Kind.DEPENDENT and entry.other is not None:
                asked += [entry.other] if entry.other not in asked else []
            elif entry.value and not is_ban(entry) and entry.kind != Kind.COLOCATION:
                kinds.add(entry.kind)
    return kinds == {Kind.STICKINESS}


def _displayed_id(rsc: Resource, id: str) -> str:
    if id == "#group-members":
        return rsc.parent.id if rsc.parent is not None and rsc.parent.variant == Variant.GROUP else ""
    return "" if id.startswith("#") else id
