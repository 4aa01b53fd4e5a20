"""Assembly of a resource's explanation: where it runs, why, what will change, and what it is waiting for."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.model.operation.timeouts import Timeouts
from hashell.model.result_codes import ExecStatus
from hashell.model.text.node_names import natural_sort_key
from hashell.model.values.dates import parse_date
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.stack.pengine import Variant, current_node
from hashell.stack.pengine.decision_log import Kind
from hashell.status.dashboard.acl_filter import is_partial
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.inactive_resources import list_lineage
from hashell.status.dashboard.problem import abbreviate_names
from hashell.status.listing.resource_line import is_lost
from hashell.status.rule_values import describe_value, list_tests
from hashell.status.time_formats import format_clock
from hashell.why.action_dependencies import (
    blocked_start_causes,
    blocked_stop_causes,
    pending_inputs,
    required,
    restart_causes,
    will_run,
)
from hashell.why.advice import Adviser
from hashell.why.bans import ban_causes, clone_max_cause, location_name
from hashell.why.colocations import assigned_node_names
from hashell.why.decisions import SchedulerDecisions
from hashell.why.explanation import (
    LAST_RESORT,
    Answer,
    Cause,
    Explanation,
    Goal,
    describe_chain,
    is_soft_cause,
    shortest_first,
    walk,
)
from hashell.why.failures import explain_last_failure, explain_shared_restart, repeated_failures
from hashell.why.placement import absence_causes, candidates, explain_chosen_node, not_there_causes
from hashell.why.promotion import role_answer
from hashell.why.stopped_resources import stopped_causes, unmanaged_causes

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime
    from hashell.model.wait_reasons import Wait
    from hashell.stack.pengine import Node, Resource


# The number of nodes above which answers are merged, and the maximum number of nodes named.
_SINGLE, _NAMED = 3, 12
_DONE = {"start": "started", "stop": "stopped", "promote": "promoted", "demote": "demoted"}
MIGRATING = ("migrate_to", "migrate_from")


class CauseTracer(SchedulerDecisions):
    """Explains from a scheduler result why a resource is stopped, unmanaged or promoted.

    It lets an explanation follow dependencies, for example from a stopped web server to the file system that it needs.
    """

    def stopped_causes(self, rsc: Resource) -> list[Cause]:
        return stopped_causes(self, rsc)

    def unmanaged_causes(self, rsc: Resource) -> list[Cause]:
        return unmanaged_causes(self, rsc)

    def role_answer(self, rsc: Resource) -> Answer | None:
        return role_answer(self, rsc)


def explain_resource(
    cib: _Element,
    name: str,
    node_name: str = "",
    now: DateTime | None = None,
    silent: Collection[int] = (),
    waits: Sequence[Wait] = (),
    excluded: Collection[str] = (),
) -> Explanation:
    """Explain the state of a resource, optionally with respect to one node.

    `now` is the effective date, by default the CIB's `execution-date` or else the current time. `silent` holds the ids
    of lost nodes whose leases have expired, and `waits` is what the DC waits for. Raises HashellError for unknown names
    or if the scheduler rejects the CIB.
    """
    case = CauseTracer(cib, now, silent, waits, excluded)
    rsc = case.resource(name)
    node = case.node(node_name) if node_name else None
    if rsc.removed and is_partial(cib):
        text = f"the state of {name} is unknown: ACLs hide its configuration from you"
        return Explanation(resource=name, node=node_name, answers=(Answer(question="veiled", text=text),))
    adviser = Adviser(case)
    # Deleting an expired rule changes no decision, so there is nothing to try.
    answers = [each if each.question == "rule" else adviser.advise(each) for each in list_answers(case, rsc, node)]
    if rsc.variant == Variant.CLONE:
        answers = condense_clone_answers(rsc.id, answers)
    elif rsc.variant == Variant.GROUP:
        answers = list(_drop_repetitions(answers))
    unseen = () if case.ws.quorate else build_board(cib).unseen
    return Explanation(resource=name, node=node_name, answers=tuple(_drop_last_resorts(answers)), unseen=unseen)


def _drop_last_resorts(answers: Sequence[Answer]) -> Iterator[Answer]:
    """Yield the answers about members or instances, without the last resorts that an earlier answer has offered."""
    offered: set[str] = set()
    for answer in answers:
        new = tuple(each for each in answer.causes if each.kind != LAST_RESORT or each.text not in offered)
        yield replace(answer, causes=new)
        offered |= {each.text for each in new if each.kind == LAST_RESORT}


def _drop_repetitions(answers: Sequence[Answer]) -> Iterator[Answer]:
    """Yield the answers about a group's members, without the reasons that an earlier member has already given."""
    shown: set[tuple[str, str]] = set()
    for index, answer in enumerate(answers):
        if answer not in answers[:index]:
            causes = (
                replace(cause, because=tuple(each for each in cause.because if (each.id, each.text) not in shown))
                for cause in answer.causes
            )
            yield replace(answer, causes=tuple(causes))
            shown |= {(cause.id, cause.text) for cause in answer.causes}


def list_answers(case: SchedulerDecisions, rsc: Resource, node: Node | None = None) -> list[Answer]:
    """Explain a resource of any kind, with remedies that have not been tried yet."""
    if rsc.variant in (Variant.CLONE, Variant.BUNDLE):
        return _clone(case, rsc, node)
    return [answer for leaf in rsc.leaves() for answer in answers_about(case, leaf, node)]


def explain_blocked_stops(case: SchedulerDecisions, node: Node) -> list[Answer]:
    """Explain why resources that have to stop on an online node cannot, which also prevents its shutdown."""
    stuck = {leaf: blocked_stop_causes(case, leaf) for leaf in node.running_rsc if node.online and not node.unclean}
    names = tuple(dict.fromkeys(leaf.display_id() for leaf, causes in stuck.items() if causes))
    if not names:
        return []
    text = f"{abbreviate_names(names)} cannot be stopped on {node.name}"
    text = f"the shutdown of {node.name} hangs, because {text}" if node.shutdown else text
    causes = shortest_first([cause for causes in stuck.values() for cause in causes])
    return [Answer(question="waits", text=text, causes=tuple(causes[:_SINGLE]), goal=Goal("stoppable", names))]


def answers_about(case: SchedulerDecisions, rsc: Resource, node: Node | None) -> list[Answer]:
    """Explain the state and placement of a primitive or clone instance, optionally for one node only."""
    if node is not None:
        return [
            _on_node(case, rsc, node),
            *repeated_failures(case, rsc, node),
            *explain_unmatched_rules(case, rsc, node),
        ]
    answers = [*_early_failover_answers(case, rsc), _state(case, rsc), *repeated_failures(case, rsc)]
    target = rsc.next_node
    if target is not None and rsc.managed:
        role = role_answer(case, rsc)
        answers += [role] if role is not None else []
    if case.changes.get(rsc.id) is not None:
        waits = pending_inputs(case, rsc)
        if waits:
            answers.append(Answer(question="waits", text=f"{rsc.display_id()} has to wait", causes=tuple(waits)))
    return answers + explain_unmatched_rules(case, rsc, None)


def _early_failover_answers(case: SchedulerDecisions, rsc: Resource) -> list[Answer]:
    """Return an "already runs on NODE" explanation for a resource that failed over ahead of fencing.

    The list is empty for any other resource.
    """
    lost = rsc.id in case.taken_over or any(node.unclean for node in rsc.active_nodes)
    up = [node.name for node in rsc.active_nodes if node.online and not node.unclean]
    if not lost or not up:
        return []
    return [Answer(question="here", text=f"{rsc.display_id()} already runs on {', '.join(up)}")]


def _state(case: SchedulerDecisions, rsc: Resource) -> Answer:
    """Explain where the resource runs now, where the scheduler will place it, and why."""
    name = rsc.display_id()
    current = current_node(rsc)
    target = rsc.next_node
    if rsc.pending_action in MIGRATING and (said := describe_pending_operation(case, rsc)):
        return Answer(question="moves", text=said)  # the scheduler treats a half-finished migration as failed
    if not rsc.managed:
        places = ", ".join(node.name for node in rsc.active_nodes)
        was = f"ran on {places} before its maintenance" if rsc.maintenance else f"runs on {places}"
        where = f"was on {places}, which is lost," if is_lost(rsc) else was if places else "is stopped"
        state = "is blocked" if rsc.blocked else "is unmanaged"
        text, causes = f"{name} {where} and {state}", unmanaged_causes(case, rsc)
        return Answer(question="unmanaged", text=text, causes=tuple(causes), goal=Goal("managed", (rsc.xml_id(),)))
    if current is not None and (causes := blocked_stop_causes(case, rsc)):
        return _explain_blocked_stop(case, rsc, current, causes)
    # Another instance of a clone may run elsewhere, which would not solve the problem of this one.
    place = (current or target) if case.collective(rsc) else None
    goal = Goal("running", (rsc.xml_id(),), place.name if place is not None else "")
    if target is None or (case.ws.stop_all and current is None):
        causes = stopped_causes(case, rsc)
        for_now = bool(rsc.remote_reconnect_ms) and any(cause.kind == Kind.ON_FAIL_STOP for cause in causes)
        text = f"{name} is stopped {'for now' if for_now else 'and stays stopped'}"
        if current is not None:
            stopping = rsc.pending_action == "stop" and describe_pending_operation(case, rsc)
            text = stopping or f"{name} on {current.name} must stop{case.describe_condition(current)}"
        return Answer(question="stopped", text=text, causes=tuple(causes), goal=goal)
    if not will_run(rsc) and (blocked := blocked_start_causes(case, rsc)):
        if current is None:
            text = f"{name} is stopped: it is assigned to {target.name}, but cannot be started"
        else:
            text = f"{name} on {current.name} must stop"
            text += f" and cannot be started on {target.name}" if current is not target else ""
        return Answer(question="stopped", text=text, causes=tuple(blocked), goal=goal)
    if current is None:
        return Answer(
            question="starts",
            text=f"{said}; if it is stopped, it will be started on {target.name}"
            if (said := describe_pending_probes(case, rsc))
            else f"{name} is stopped and is going to be started on {target.name}",
            causes=tuple(explain_chosen_node(case, rsc, target)),
        )
    if current is not target:
        change = case.changes.get(rsc.id)
        verb = "migrates" if change is not None and change.kind == "Migrate" else "moves"
        condition = case.describe_condition(current)
        return Answer(
            question="moves",
            text=f"{name} {'will move' if condition else verb} from {current.name} to {target.name}{condition}",
            causes=tuple(not_there_causes(case, rsc, current) or explain_chosen_node(case, rsc, target)),
            goal=goal._replace(node=current.name),
        )
    return _explain_in_place(case, rsc, current)


def _explain_blocked_stop(case: SchedulerDecisions, rsc: Resource, node: Node, causes: list[Cause]) -> Answer:
    """Explain what blocks a resource's stop, and then why the stop is needed."""
    if rsc.next_node is node:
        reasons = restart_causes(case, rsc) + blocked_start_causes(case, rsc)
    else:
        reasons = not_there_causes(case, rsc, node) if rsc.next_node else stopped_causes(case, rsc)
    if needed := [each for each in reasons if each not in causes]:
        causes = [*causes, Cause(kind="action", text=f"it has to stop because {describe_chain(needed)}")]
    text = f"{rsc.display_id()} on {node.name} must stop{case.describe_condition(node)}, but cannot be stopped"
    return Answer(question="stopped", text=text, causes=tuple(causes), goal=Goal("stoppable", (rsc.xml_id(),)))


def _explain_in_place(case: SchedulerDecisions, rsc: Resource, node: Node) -> Answer:
    name, change = rsc.display_id(), case.changes.get(rsc.id)
    if change is not None and change.kind in ("Recover", "Restart", "Reload", "Re-promote"):
        causes = restart_causes(case, rsc)
        word = {
            "Recover": "will be recovered",
            "Restart": "will be restarted",
            "Reload": "will be reloaded",
            "Re-promote": "will be demoted and promoted again",
        }[change.kind]
        stops = [stop.node for stop in required(rsc, "stop") if stop.node is not None]
        if change.kind in ("Recover", "Restart") and node not in stops:
            others = f"will be stopped on {', '.join(each.name for each in stops)}, and " if stops else ""
            word = f"{others}keeps running" if rsc.stop_unexpected else f"{others}will be started again"
        if rsc.failed:
            causes = [*explain_last_failure(case, rsc, node), *causes]
        return Answer(question="changes", text=f"{name} {word} on {node.name}", causes=tuple(shortest_first(causes)))
    if under_way := describe_pending_operation(case, rsc):
        if rsc.pending_action == "stop":
            under_way += f"; then it {'is started again' if rsc.pending_node is node else f'runs on {node.name}'}"
        return Answer(question="starts", text=under_way, causes=tuple(_stay_causes(case, rsc, node)))
    return Answer(
        question="here",
        text=f"{name} runs on {node.name} and stays there",
        causes=tuple(_stay_causes(case, rsc, node)),
        node=node.name,
    )


def _stay_causes(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Return why the resource stays on its node, citing stickiness if another node would otherwise win."""
    best = [other for other in candidates(case, rsc) if other is not node]
    if best:
        causes = not_there_causes(case, rsc, best[0])
        if causes and causes[0].kind == "stickiness":
            return causes
    return explain_chosen_node(case, rsc, node)


def _on_node(case: SchedulerDecisions, rsc: Resource, node: Node) -> Answer:
    name = rsc.display_id()
    target = rsc.next_node
    if target is node or node in rsc.active_nodes:
        return _state(case, rsc)
    if not rsc.managed:
        text, goal = f"{name} is not on {node.name}", Goal("managed", (rsc.xml_id(),))
        return Answer(question="not-there", text=text, causes=tuple(unmanaged_causes(case, rsc)), goal=goal)
    causes = absence_causes(case, rsc, node)
    text = f"{name} {'cannot' if _is_forbidden(rsc, causes) else 'does not'} run on {node.name}"
    return Answer(
        question="not-there", text=text, causes=tuple(causes), goal=Goal("running", (rsc.xml_id(),), node.name)
    )


def _is_forbidden(rsc: Resource, causes: list[Cause]) -> bool:
    """Return whether the reasons that keep a resource off a node would also block an explicit move there."""
    if rsc.assigned_node is None and causes and causes[0].kind in (Kind.COLOCATION, Kind.DEPENDENT):
        return True
    return not all(map(is_soft_cause, causes))


def _clone(case: SchedulerDecisions, clone: Resource, node: Node | None) -> list[Answer]:
    """Explain the state of each active or assigned clone instance, then why the other nodes have none."""
    answers: list[Answer] = []
    for leaf in clone.leaves():
        target = leaf.next_node
        places = [target, *leaf.active_nodes]
        if (target is not None or leaf.active_nodes) and (node is None or node in places):
            answers += [_instance_state(case, leaf), *repeated_failures(case, leaf, node)]
            role = role_answer(case, leaf) if leaf.managed else None
            answers += [role] if role is not None else []
    where = {name for leaf in clone.leaves() for name in assigned_node_names(leaf).split(", ")}
    where |= {active.name for leaf in clone.leaves() for active in leaf.active_nodes}
    if clone.variant == Variant.BUNDLE:
        return answers or answers_about(case, next(clone.leaves()), node)
    spare = next((leaf for leaf in clone.leaves() if leaf.assigned_node is None), None) or next(clone.leaves(), None)
    if spare is None:
        return answers
    goal = Goal("running", tuple(dict.fromkeys(leaf.xml_id() for leaf in clone.leaves() if not leaf.removed)))
    missing = [other for other in case.ws.nodes if other.name not in where and node in (None, other)]
    if not answers and node is None:
        text = f"{clone.id} is stopped and stays stopped"
        return [Answer(question="stopped", text=text, causes=tuple(stopped_causes(case, spare)), goal=goal)]
    answers += explain_shared_restart(case, clone)
    for other in missing:
        text, causes = f"{clone.id} has no instance on {other.name}", _instance_causes(case, clone, spare, other)
        there = goal._replace(node=other.name)
        answers.append(Answer(question="not-there", text=text, causes=tuple(causes), node=other.name, goal=there))
    return answers


def _instance_state(case: SchedulerDecisions, leaf: Resource) -> Answer:
    """Explain the state and placement of one clone instance.

    One obvious reason is left out: that the instance cannot run elsewhere because the other nodes already have an
    instance.
    """
    answer = _state(case, leaf)
    if answer.question not in ("here", "starts"):
        return answer
    kept = []
    for cause in answer.causes:
        deeper = tuple(each for each in cause.because if each.kind != Kind.CLONE_NODE_MAX)
        if deeper == cause.because:
            kept.append(cause)
    return replace(answer, causes=tuple(kept))


def _instance_causes(case: SchedulerDecisions, clone: Resource, spare: Resource, node: Node) -> list[Cause]:
    """Return why a clone has no instance on the node, preferring reasons that apply to the whole clone."""
    found = ban_causes(case, clone, node)
    if found:
        return found
    causes = [cause for cause in ban_causes(case, spare, node) if cause.kind != Kind.CLONE_NODE_MAX]
    if not causes and len(assigned_node_names(clone).split(", ")) >= clone.clone.clone_max:
        return [clone_max_cause(case, clone)]
    return causes or stopped_causes(case, spare)


def explain_unmatched_rules(case: SchedulerDecisions, rsc: Resource, node: Node | None) -> list[Answer]:
    """Return an explanation for each location rule of a resource or its parents that does not match `node`.

    If `node` is None, explain the rules that match no node at all.
    """
    answers: list[Answer] = []
    for owner, location in ((each, one) for each in list_lineage(rsc) for one in each.location_constraints):
        element = case.elements.get(location.id)
        if element is None or element.tag != "rule" or any(node in (None, each.node) for each in location.nodes):
            continue
        id, rule = location_name(case, location.id)
        if is_rule_expired(element, case.ws.now):
            text = f"the constraint's rule has expired: {rule}"
            cause = Cause(kind="rule-expired", id=id, text=text, remedy=Remedy("configure delete", id))
        else:
            said, nodes = (f"does not match on {node.name}", [node]) if node else ("matches no node", case.ws.nodes)
            values = (describe_value(case.ws, name, nodes) for name in dict(list_tests(element)))
            seen = tuple(Cause(kind="attribute", text=text) for text in values)
            cause = Cause(kind="rule-idle", id=id, text=f"the constraint's rule {said}: {rule}", because=seen)
        effect = "has no effect" if cause.kind == "rule-expired" else "does not apply at present"
        text = f"a location constraint of {owner.id} {effect}"
        answers.append(Answer(question="rule", text=text, causes=(cause,)))
    return answers


# Condensed explanations for clones with many instances.


def condense_clone_answers(clone: str, answers: Sequence[Answer]) -> list[Answer]:
    """Shorten the explanation of a large clone's placement by merging its per-node entries.

    Instances that stay in place become one "CLONE runs on NODES" entry. Nodes without an instance get one entry per
    reason.
    """
    here = [answer for answer in answers if answer.question == "here" and answer.node]
    nodes = list(dict.fromkeys(answer.node for answer in here))  # a cloned group has one answer per member
    if len(nodes) <= _SINGLE:
        return list(answers)
    together = Answer(question="here", text=f"{clone} runs on {_format_nodes(nodes)}")
    missing: dict[tuple[object, ...], list[Answer]] = {}
    others = []
    for answer in answers:
        if answer.question == "not-there" and answer.node:
            # Failures and attribute values differ between nodes even if their kind and id are the same.
            key = ((each.kind, each.id, each.failed and each.node, each.seen) for each in walk(answer.causes))
            missing.setdefault(tuple(key), []).append(answer)
        elif answer not in here:
            others.append(answer)
    for first, *alike in missing.values():
        names = _format_nodes([answer.node for answer in (first, *alike)])
        text = f"{clone} has no instance on {names}, for the same reason as on {first.node}"
        others.append(replace(first, text=text, node="") if alike else first)
    return [together, *others]


def _format_nodes(nodes: list[str]) -> str:
    names = sorted(nodes, key=natural_sort_key)
    return f"{len(names)} nodes: {abbreviate_names(names, _NAMED)}" if len(names) > _SINGLE else ", ".join(names)


# Detects rules whose end date has passed, such as that of a temporary ban, for `hashell why`.


def is_rule_expired(rule: _Element, now: DateTime) -> bool:
    """Return whether any end date in the rule has passed."""
    for element in rule.iter("date_expression"):
        end = parse_date(element.get("end"), now) if element.get("operation") in ("lt", "in_range") else None
        if end is not None and end.epoch() <= now.epoch():
            return True
    return False


# Descriptions of a resource's pending operations, with their start time and timeout.


def describe_pending_operation(case: SchedulerDecisions, rsc: Resource) -> str:
    """Describe the resource's pending operation, as in `web is being started on node3 (since …)`, or return ""."""
    node, task = rsc.pending_node, rsc.pending_action or ""
    if node is None or not node.online or task not in (*_DONE, *MIGRATING):
        return ""
    operation = _pending(case, rsc, node, task)
    deed = f"{_DONE[task]} on {node.name}" if task in _DONE else f"migrated{_describe_route(operation)}"
    said = f"{rsc.display_id()} is being {deed}"
    since = integer_of(operation, "last-rc-change") if operation is not None else 0
    if not since:
        return said
    most = Timeouts(case.ws.cib, case.ws.now).of(base_name(rsc.xml_id()), task)
    return f"{said} (since {format_clock(since, case.ws.now.epoch())}, timeout {most // 1000} s)"


def _describe_route(migration: _Element | None) -> str:
    if migration is None or not migration.get("migrate_target"):
        return ""
    return f" from {migration.get('migrate_source')} to {migration.get('migrate_target')}"


def describe_pending_probes(case: SchedulerDecisions, rsc: Resource) -> str:
    """Describe the resource's pending probes, or return "" if there are none."""
    nodes = [node.name for node in case.ws.nodes if node.online and _pending(case, rsc, node, "monitor") is not None]
    return f"the state of {rsc.display_id()} is not known yet: it is being probed on {' '.join(nodes)}" if nodes else ""


def _pending(case: SchedulerDecisions, rsc: Resource, node: Node, task: str) -> _Element | None:
    """Return the history entry of a pending non-recurring `task` on the node, or None."""
    names = (rsc.id, rsc.history_id, rsc.xml_id())
    for state in case.ws.cib.iterfind("status/node_state"):
        for history in state.iterfind("lrm/lrm_resources/lrm_resource") if state.get("uname") == node.name else ():
            for operation in history.iterfind("lrm_rsc_op") if history.get("id") in names else ():
                pending = integer_of(operation, "op-status") == ExecStatus.PENDING
                if pending and operation.get("operation") == task and not integer_of(operation, "interval"):
                    return operation
    return None
