"""Adds causes and tried remedies from `why` to the status, for resources that are down or cannot stop."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.hints import Advice, Remedy
from hashell.model.values.dates import from_epoch
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import find_inactive

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.status.dashboard.board import Board
    from hashell.why.explanation import Answer, Cause

#: Larger clusters are left to `why`, because one scheduler run would delay the status noticeably.
_MAX_RESOURCES = 500
#: The most resources whose causes are traced, and the most that get a problem of their own.
_MAX_TRACED, _MAX_DIAGNOSES = 30, 4


def with_diagnoses(board: Board, cib: _Element, now: float) -> Board:
    """Return the status with its `diagnoses`, as of `now` in epoch seconds.

    The scheduler runs only if something is down or may be stuck, and not if the status already has a cluster-wide
    cause, such as a lost node.
    """
    found: tuple[Problem, ...] = ()
    if (
        board.is_whole
        and not (board.partial or board.config_only or board.no_device)
        and len(board.resources) <= _MAX_RESOURCES
    ):
        down = [
            *find_inactive(board),
            *(view.id for view in board.resources if view.lacks_promoted and not view.next_action),
        ]
        if down or _may_be_stuck(board):
            with suppress(HashellError):
                found = tuple(_diagnose(cib, now, down))
    return replace(board, diagnoses=found) if found != board.diagnoses else board


def _may_be_stuck(board: Board) -> bool:
    """Return whether a resource may have to stop while another, which the cluster cannot stop, is active."""
    if board.maintenance or all(view.managed or not view.nodes for view in board.resources):
        return False
    leaving = {node.name for node in board.nodes if node.shutdown or node.standby or node.health_issues}
    return bool(board.move_constraints) or any(
        view.nodes and (view.disabled_by or view.blocked or leaving.intersection(view.nodes))
        for view in board.resources
    )


def _diagnose(cib: _Element, now: float, down: list[str]) -> Iterator[Problem]:
    # A healthy cluster's status would otherwise pay for these imports.
    from hashell.why.advice import Adviser
    from hashell.why.explanation import describe_chain, walk
    from hashell.why.resources import CauseTracer, explain_blocked_stops, list_answers

    case = CauseTracer(cib, from_epoch(int(now), time.localtime(now).tm_gmtoff))
    adviser = Adviser(case)
    for node in case.ws.nodes:
        for answer in map(adviser.advise, explain_blocked_stops(case, node)):
            main = _find_main(answer.causes, "")
            what = f"{answer.text}: {describe_chain([main])}"
            yield Problem(what, _phrase_advice(answer, main, node.name), "node", node.name, node.name)
    traced = []
    for name in down[:_MAX_TRACED]:
        answers = list_answers(case, case.resource(name))
        if all(each.goal for each in answers if each.question == "role"):  # otherwise a promotion is scheduled
            wanted = (each for each in answers if each.question in ("stopped", "unmanaged", "role"))
            traced += [(name, answer) for answer in wanted if answer.goal and answer.causes][:1]
    # Of the resources with the same root cause, only the one nearest to it is reported.
    nearest: dict[frozenset[tuple[str, str]], tuple[str, Answer]] = {}
    for name, answer in sorted(traced, key=lambda each: each[1].causes[0].depth()):
        roots = [cause for cause in walk(answer.causes) if not cause.because]
        if not any(cause.failed for cause in roots) or answer.causes[0].failed == name:  # failures have their problem
            nearest.setdefault(frozenset((cause.id, cause.text) for cause in roots), (name, answer))
    for name, answer in list(nearest.values())[:_MAX_DIAGNOSES]:
        advised = adviser.advise(answer)
        state = "promoted on any node" if answer.question == "role" else "running"
        main = _find_main(advised.causes[: len(answer.causes)], name)
        what = f"{name} is not {state}: {describe_chain([main])}" + f" ({main.id})" * bool(main.id and main.because)
        yield Problem(what, _phrase_advice(advised, main, name), "resource", name, down=True, cause=main.id)


def _find_main(causes: Sequence[Cause], name: str) -> Cause:
    """Return the one chain of causes to state: that of the least harmful remedy, or of the resource's own failure.

    Another remedy, such as starting a further node, would leave the failure's cause in place.
    """
    from hashell.why.explanation import walk

    remedied = [each for each in causes if any(part.remedy for part in walk([each]))]
    main = min(remedied or causes[:1], key=lambda each: not name or each.failed != name)
    return replace(main, because=(_find_main(main.because, name),)) if main.because else main


def _phrase_advice(answer: Answer, main: Cause, subject: str) -> Advice:
    """Return the advice that suggests the remedy for the stated cause of an answer.

    A remedy that gives something up or needs further steps is left to `why`, which has room to say so.
    """
    from hashell.why.explanation import walk

    best = next((cause for cause in walk([main]) if cause.remedy), None)
    if best is None or any(cause.kind == "next" for cause in answer.causes):
        return Advice("`why {}` shows what would help", subject)
    remedy = Remedy(best.remedy)
    if remedy.is_any("why", "history"):
        return Advice("{} shows details", remedy)
    if best.first or best.failed:
        return Advice("{}, then run {}", Advice(best.first or "fix the cause"), remedy)
    return Advice("if that value is wrong, run {}" if best.kind == "attribute" else "{} resolves that", remedy)
