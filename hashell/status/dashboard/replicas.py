"""The state of the running replicas, and their problems."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from lxml.etree import _Element

from hashell.lightclass import replace
from hashell.model.data_records import find_electing
from hashell.model.election import ALONE, NEEDS_REBUILD, REPAIRING, read_record
from hashell.model.hints import Advice
from hashell.model.query import CibQuery
from hashell.model.replica_list import find_current_nodes
from hashell.model.replica_state import Finding, Replica, State, list_asking_nodes
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.problem import Problem

#: Seconds after a start or a change of role in which the reports, the scores and the list may still follow.
SETTLING_SECONDS = 30
_PHRASES = {State.DISCONNECTED: "does not follow the primary", State.UNKNOWN: "is in an unknown state"}
_EARLY = Finding(State.CONNECTING, "its clone has just been started or changed")


def with_replicas(board: Board, cib: _Element, reports: Sequence[Replica] | None, now: float) -> Board:
    """Return the status with the replicas and their problems. `reports` is None if they were not read."""
    replicas, problems, changed = [], [], {}
    running = [view for view in board.resources if view.kind == "primitive" and view.serves]
    for clone in (view for view in board.resources if view.kind in ("promotable", "clone")):
        for name in sorted(board.parts(clone) & {base_name(view.id) for view in running}):
            views = {view.nodes[0]: view for view in running if base_name(view.id) == name}
            is_settling = board.is_busy(clone.id) or abs(now - _find_last_action(cib, name)) < SETTLING_SECONDS
            findings = {} if reports is None else _collect_findings(cib, name, views, reports, is_settling)
            silent = [node for node, finding in findings.items() if finding.state is State.UNKNOWN]
            roles = {view.role for node, view in views.items() if node not in silent}
            has_primary = not roles.isdisjoint(("Promoted", "Started"))  # not during a promotion or demotion
            _, listed = find_current_nodes(cib, name) or ("", list(views))
            record = read_record(cib, name) if find_electing(CibQuery(cib), name) else None
            pending = {each.node: each.pending for each in reports or () if each.resource == name}
            for node, view in sorted(views.items()):
                finding, is_primary = findings.get(node), view.role == "Promoted"
                if finding and finding.state is State.CURRENT and not has_primary and view.role == "Unpromoted":
                    finding = Finding(State.DISCONNECTED, "there is no primary", defects=finding.defects)
                found = list(_check_finding(board, clone.id, node, finding, has_primary)) if finding else []
                if is_primary and ((record and not record.copies) or (finding and ALONE in finding.defects)):
                    found.append(_build_problem(clone.id, node, "writes alone, so no other node can take over"))
                is_current = finding is None or finding.state is State.CURRENT
                if is_current and has_primary and view.role == "Unpromoted" and view.managed:
                    is_early = is_settling or (bool(finding) and abs(now - board.changed_at) < SETTLING_SECONDS)
                    found += (
                        replace(p, notice=is_early) for p in _check_standby(board, clone.id, node, finding, listed)
                    )
                problems += found
                replicas += [Replica(name, node, is_primary, finding, pending.get(node, ()))] if finding else []
                label = _label(finding) if finding and not (is_primary and is_current) else ""
                if label or found:
                    changed[view.key] = replace(view, replication=label, is_unfit=any(not p.notice for p in found))
    resources = tuple(changed.get(view.key, view) for view in board.resources) if changed else board.resources
    return replace(board, resources=resources, replicas=tuple(replicas), replica_problems=(*dict.fromkeys(problems),))


def _find_last_action(cib: _Element, name: str) -> float:
    """Return when a primitive's last probe, start, stop or change of role ended on any node, in epoch seconds."""
    histories = (each for each in cib.iterfind("status/*/lrm/*/lrm_resource") if base_name(each.get("id", "")) == name)
    actions = (entry for history in histories for entry in history if entry.get("interval") == "0")
    return max((integer_of(op, "last-rc-change") + integer_of(op, "exec-time") / 1000 for op in actions), default=0)


def _collect_findings(
    cib: _Element, name: str, views: dict[str, ResourceView], reports: Sequence[Replica], is_settling: bool
) -> dict[str, Finding]:
    """Return by node a finding for each instance that has a report or owes one."""
    reports = [each for each in reports if each.resource == name and each.node in views]
    primaries = [node for node, view in views.items() if view.role == "Promoted"]
    if is_settling and primaries and not any(each.is_primary and each.node in primaries for each in reports):
        reports = []  # they are from before the promotion
    missing = _EARLY if is_settling else Finding(State.UNKNOWN, "its node has published no answer")
    asking = (node for node in list_asking_nodes(cib, name) if node in views and views[node].managed)
    return dict.fromkeys(asking, missing) | {each.node: each.finding for each in reports}


def _label(finding: Finding) -> str:
    if finding.cause.startswith(REPAIRING):
        return "repairing"
    word = "not committing" if finding.state is State.BLOCKED else str(finding.state)  # "blocked" is a resource's flag
    return word if finding.lag is None else f"{word} (lag {finding.lag} s)"


def _build_problem(clone: str, node: str, predicate: str) -> Problem:
    what = f"{clone} on {node} {predicate}".removesuffix(": ")
    return Problem(what, Advice("`why {} {}` shows details", clone, node), "resource", clone, node, severe=False)


def _check_finding(board: Board, clone: str, node: str, finding: Finding, has_primary: bool) -> Iterator[Problem]:
    """Yield the problems that a server's answer shows. A connecting replica gets a notice."""
    state, phrase = finding.state, _PHRASES.get(finding.state, f"is {_label(finding)}")
    problem = _build_problem(clone, node, f"{phrase}: {finding.cause}")
    if finding.cause.startswith(REPAIRING):
        problem = _build_problem(clone, node, f"is not a current standby yet: {finding.cause}")
        yield replace(problem, advice=Advice("that needs no command"), notice=state is State.CONNECTING)
    elif finding.cause.endswith(NEEDS_REBUILD) and has_primary:
        advice = Advice("`resource rebuild {} {}` copies the primary's data, and keeps the old", clone, node)
        yield replace(_build_problem(clone, node, f"does not follow the primary: {finding.cause}"), advice=advice)
    elif state is State.DISCONNECTED and has_primary:
        # Its score may call for a rebuild. That would keep a wrong setting, which must therefore be corrected first.
        remedies = () if finding.defects else board.unpromotable
        scored = (each for each in remedies if (each.subject, each.node) == (clone, node))
        yield replace(next(scored, problem), what=problem.what, severe=False)
    elif state not in (State.CURRENT, State.DISCONNECTED):
        yield replace(problem, severe=state is State.BLOCKED, notice=state is State.CONNECTING)
    yield from (_build_problem(clone, node, f"is misconfigured: {each}") for each in finding.defects if each != ALONE)


def _check_standby(
    board: Board, clone: str, node: str, finding: Finding | None, listed: list[str]
) -> Iterator[Problem]:
    """Yield the problem of a standby whose score, or the list of current replicas, bars its promotion."""
    scored = {each.node: each for each in board.unpromotable if each.subject == clone}  # "" stands for all standbys
    if node in scored and finding is None:
        yield replace(scored[node], severe=False)
    elif node in scored or "" in scored:
        yield _build_problem(clone, node, "cannot be promoted: its promotion score is missing or negative")
    elif node not in listed:
        yield _build_problem(clone, node, "cannot be promoted: it is not in the list of current replicas")
