"""Compares what `why` prints with the scheduler's transition graph, for every resource of a CIB."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from copy import deepcopy

from lxml import etree

from hashell.lightclass import replace
from hashell.model.scheduler_passes import prepare_preview
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.model.values.scores import score
from hashell.stack.pengine import Role, WorkingSet, effective_now, schedule, upgrade
from hashell.status.start_records import LEAVING, restore_start_records
from hashell.why.advice import Adviser
from hashell.why.explanation import Answer, Cause
from hashell.why.resources import CauseTracer, explain_blocked_stops, list_answers
from tests.stack.pengine.cibs import NOW

#: What a statement claims: the actions that the graph has on node `a` and on node `b`, or ("-") lacks.
_CLAIMS = {
    r"is stopped and is going to be started on (?P<a>\S+)": ("start a",),
    r"(moves|will move) from (?P<a>\S+) to (?P<b>\S+).*": ("stop a", "start b"),
    r"migrates from (?P<a>\S+) to (?P<b>\S+)": ("migrate_from b",),
    r"on (?P<a>\S+) must stop( if .* fenced| and cannot be started on \S+)?": ("stop a",),
    r"will be (restarted|recovered) on (?P<a>\S+)": ("stop a", "start a"),
    r"will be started again on (?P<a>\S+)": ("start a",),
    r"will be stopped on (?P<a>[^\s,]+),.*": ("stop a",),
    r"will be demoted and promoted again on (?P<a>\S+)": ("demote a", "promote a"),
    r"is going to be promoted on (?P<a>\S+).*": ("promote a",),
    r"is going to be demoted on (?P<a>\S+)": ("demote a",),
    r"on (?P<a>\S+) must stop.*, but cannot be stopped": ("-stop a",),
    r"runs on (?P<a>\S+) and stays there": ("-stop a",),
    r"is stopped: it is assigned to (?P<a>\S+), but cannot be started": ("-start a",),
    r"should be promoted on (?P<a>\S+), but cannot be": ("-promote a",),
    r"is stopped and stays stopped": ("-start a",),
}
#: A statement or cause that needs an underlying cause.
_UNFINISHED = re.compile(
    r".*(stays stopped|cannot be( \w+)?|must stop|which is stopped|not possible|an action that cannot run)"
)
_COMPARISON = re.compile(r"\S+ has the high(?:er score:|est score,) (\S+)[,;] \S+ has ([^\s,]+).*")


def find_contradictions(cib: etree._Element, *, with_advice: bool = True) -> Iterator[str]:
    """Yield each statement of `why` that the scheduler contradicts, and each cause that leads nowhere.

    Without `with_advice`, the remedies are dropped instead of tried, which saves most scheduler runs.
    """
    copy = deepcopy(cib)
    prepare_preview(copy)
    restore_start_records(copy, LEAVING)
    upgrade(copy)
    now = effective_now(copy, from_epoch(NOW, 0))
    result = schedule(copy, now=now)
    if result.graph is None:
        return
    actions = set(_list_actions(result.graph))
    case = CauseTracer(cib, now)
    adviser = Adviser(case)
    answers = [answer for top in case.ws.resources for answer in list_answers(case, top)]
    answers += [answer for node in case.ws.nodes for answer in explain_blocked_stops(case, node)]
    for answer in (adviser.advise(each if with_advice else replace(each, goal=None)) for each in answers):
        faults = [*_check_claim(answer, actions, result.working_set), *_check_chain(case, [answer.text], answer.causes)]
        yield from (f"{answer.text}: {fault}" for fault in faults)


def _list_actions(graph: etree._Element) -> Iterator[tuple[str, str, str]]:
    """Yield the task, resource and node of each action. An action that fencing implies may have no node."""
    for action in graph.iterfind("synapse/action_set/*"):
        task, attributes = action.get("operation", ""), action.find("attributes")
        primitive = action.find("primitive")
        name = action.get("operation_key", "").removesuffix(f"_{task}_0")
        name = name if primitive is None else primitive.get("long-id") or primitive.get("id", "")
        yield (
            task,
            name,
            action.get("on_node") or ("" if attributes is None else attributes.get("CRM_meta_on_node", "")),
        )


def _check_claim(answer: Answer, actions: set[tuple[str, str, str]], ws: WorkingSet) -> Iterator[str]:
    name, _, statement = answer.text.partition(" ")
    leaves = [leaf for top in ws.resources for leaf in top.leaves() if name in (leaf.display_id(), top.id)]
    for pattern, claims in _CLAIMS.items():
        match = re.fullmatch(pattern, statement)
        for task, place in (claim.split() for claim in claims) if match else ():
            node = match.groupdict().get(place) if match else None
            nodes = {at for each, id, at in actions if each == task.lstrip("-") and name in (id, base_name(id))}
            if not task.startswith("-") and not nodes & {node, ""}:
                yield f"the graph has no {task} on {node}"
            # With several instances on a node, or an orphan of the same name, the action may be another's.
            here = [
                leaf for leaf in leaves if node in [each.name for each in (*leaf.active_nodes, leaf.next_node) if each]
            ]
            is_alone = len(here) <= 1 and len({leaf.top() for leaf in leaves}) <= 1
            if task.startswith("-") and is_alone and (node in nodes or (nodes and node is None)):
                yield f"the graph has a {task[1:]}"
    if any(cause.text.endswith("has the higher promotion score") for cause in answer.causes):
        instances = leaves[0].top().children
        roles = {each: next(each.leaves()).next_role for each in instances}
        winners = [each.promotion_priority for each in instances if roles[each] == Role.PROMOTED]
        here = [each for each in instances if (node := next(each.leaves()).next_node) and statement.endswith(node.name)]
        if here and min(winners) <= min(each.promotion_priority for each in here):
            yield "the promoted instance has no higher score"


def _check_chain(case: CauseTracer, path: list[str], causes: Sequence[Cause]) -> Iterator[str]:
    if not causes and _UNFINISHED.fullmatch(path[-1]):
        yield f"no root: {path[1:]}"
    for cause in causes:
        text = cause.text
        if text in path[1:] and cause.id and cause.because:
            yield f"a cycle: {[*path[1:], text]}"
        if (match := _COMPARISON.fullmatch(text)) and score(match[1]) <= score(match[2]):
            yield f"a tie or worse: {text}"
        constraint = case.elements.get(cause.id) if cause.kind == "location" else None
        tested = set() if constraint is None else {each.get("attribute") for each in constraint.iter("expression")}
        if tested - {"#uname", "#id"} and not any(each.kind == "attribute" for each in cause.because):
            yield f"no values: {text}"
        is_deletion = cause.remedy.startswith("configure delete ") and cause.kind != "rule-expired"
        if is_deletion and (cause.kind != "last-resort" or "rsc_" not in case.elements[cause.remedy.split()[2]].tag):
            yield f"harmful advice: {cause.remedy}"
        yield from _check_chain(case, [*path, text], cause.because)
