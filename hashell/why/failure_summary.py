"""The failure summary that opens a `why` explanation: cause, evidence, consequences and suggested command."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, cast

from hashell.lightclass import replace
from hashell.model.events import Event
from hashell.model.hints import Remedy
from hashell.model.operation.failure_records import read_failure
from hashell.model.operation.history import is_failure
from hashell.model.query.agent import is_fence_agent
from hashell.model.text.excerpts import find_further_lines
from hashell.model.values.dates import format_local_time
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.prediction.cleanup import members
from hashell.status.dashboard.board import Board, FailureView, failure_text
from hashell.status.dashboard.recent_fencing import describe_failure, find_causes
from hashell.why.explanation import FIX, INCIDENT, Answer, Cause, Explanation, Failure, Occasion, walk
from hashell.why.fencing import headline

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.fencing.history import FencingEvent

_MOST = 3
_HISTORY = "status/node_state[@uname=$node]//lrm_resource[@id=$resource]/lrm_rsc_op[@last-rc-change=$when]"
#: Some fence agents print nothing when a login fails.
_CHECK_DEVICE = "fix the fence device: check its address and credentials"
_SHARED_POWER = (
    "if {0} lost power together with its device, verify that it is off and run `node clearstate {0}`; "
    "that corrupts data if the node is still running"
)
_TEST_DEVICE = f"{_CHECK_DEVICE}; `cluster health` queries it again"
_NOT_RUNNING = ("stopped", "unmanaged", "not-there")


def lead_with_failures(explanation: Explanation, cib: _Element, board: Board) -> Explanation:
    """Put the failures that explain a resource's state first, including those of resources that it depends on.

    A resource that is down for another reason, such as a ban, keeps that reason first. The fencing of a node that has
    rejoined is resolved, and goes last.
    """
    causes = [cause for answer in explanation.answers for cause in walk(answer.causes)]
    cited = {base_name(cause.failed) for cause in causes if cause.failed}
    own = {base_name(explanation.resource), *members(cib, explanation.resource)}
    is_down = any(answer.question in _NOT_RUNNING for answer in explanation.answers)
    incidents: list[Answer] = []
    resolved: list[Answer] = []
    absent = {node.name for node in board.nodes if node.state in ("offline", "UNCLEAN")}
    for fencing in board.fenced:
        failures = find_causes(cib, fencing, board.fencing)
        matters = not is_down or any(cause.node == fencing.target for cause in causes)
        if failures and matters and base_name(failures[-1].subject) in own and explanation.node in ("", fencing.target):
            (incidents if fencing.target in absent else resolved).extend(explain_fencing(failures, fencing, board))
    relevant = [
        failure
        for failure in sorted(board.failures, key=lambda failure: -failure.when)
        if explanation.node in ("", failure.node) and _is_relevant(failure, own, cited, is_down=is_down)
    ]
    located = () if explanation.node else own  # the following answers state where these are
    awaited = {cause.node for cause in causes} | {node for name in own for node in board.places(name)}
    incidents = [
        *_explain_failures(relevant, located, cib, board),
        *_explain_failed_fencing(awaited, board),
        *incidents,
    ]
    if incidents:  # the current one needs the space
        fencings = (answer.causes[0].text for answer in resolved if answer.causes)
        resolved = [Answer(question="fencing", text=f"earlier, {text}") for text in fencings]
    present = [answer for answer in explanation.answers if answer.question != "rule" or not incidents]
    return replace(explanation, answers=(*incidents, *present, *resolved))


def _is_relevant(failure: FailureView, own: Collection[str], cited: Collection[str], *, is_down: bool) -> bool:
    name = base_name(failure.resource)
    if is_down:
        return (name in cited or (name in own and failure.operation == "stop")) and not failure.superseded
    return (name in own or name in cited) and not (failure.superseded or failure.agent_unavailable)


def _explain_failures(
    failures: Sequence[FailureView], located: Collection[str], cib: _Element, board: Board
) -> Iterator[Answer]:
    """Yield an explanation of each failed operation, merging identical failures on different nodes.

    The consequences and the remedy are given once per resource, after its last listed failure.
    """
    groups: dict[tuple[str, str, str, str], list[FailureView]] = {}
    for failure in failures:
        key = base_name(failure.resource), failure.operation, failure.result, failure.reason
        groups.setdefault(key, []).append(failure)
    shown = list(groups.items())[:_MOST]
    for index, ((name, action, result, reason), group) in enumerate(shown):
        newest, nodes = group[0], sorted({failure.node for failure in group})
        text = failure_text(action, name, " ".join(nodes), result, reason)
        stated = tuple(Failure(name, action, node) for node in nodes)
        answer = Answer(question=INCIDENT, text=text, output=find_further_lines(reason, newest.output), failures=stated)
        entries = cib.xpath(_HISTORY, node=newest.node, resource=newest.resource, when=newest.when)
        for entry in cast("list[_Element]", entries):
            if is_failure(entry) and entry.get("operation") == action:
                answer = replace(answer, occasion=_find_occasion(read_failure(entry, newest.node)))
        if any(later[0] == name for later, _ in shown[index + 1 :]):
            yield answer
            continue
        chain = [newest.hint, f"its parameters are {newest.settings}" * bool(newest.settings)]
        chain += [f"the last failure was on {format_local_time(newest.when)}"] if newest.when else []
        unclean = [node.name for node in board.nodes if node.name in nodes and node.state == "UNCLEAN"]
        chain += [f"{node} has to be fenced" for node in unclean]
        remedy = Remedy("why", unclean[0]) if unclean else Remedy("resource cleanup", name)
        log = f" (see {newest.log} on {newest.node})" if newest.log and newest.log not in reason else ""
        is_device = any(base_name(view.id) == name and is_fence_agent(view.agent) for view in board.resources)
        step = Cause(kind="next", text=_TEST_DEVICE if is_device else FIX + log, remedy=remedy)
        chain += [] if name in located else [_locate(name, board)]
        chain += [] if unclean or is_device else [_describe_manual_run(newest, board)]
        yield replace(answer, causes=(*_to_causes(*chain), step))


def _find_occasion(failure: Event) -> Occasion:
    """Return the period from an operation's start, or from the previous run of a monitor, to its result."""
    start = failure.when - (integer(failure["interval_ms"]) + integer(failure["duration_ms"])) / 1000 - 1
    end = failure.when + 1.5  # the CIB has whole seconds
    return Occasion((failure["node"],), start, end, base_name(failure["resource"]))


def _describe_manual_run(failure: FailureView, board: Board) -> str:
    """Return how to repeat a failed operation by hand, or "" if that could make the resource active twice."""
    name, action = base_name(failure.resource), failure.operation
    steps = f"run `maintenance action {name} {action}` on {failure.node}"
    if action == "start" and board.is_whole and not board.places(name):
        return f"to repeat it by hand, put it in maintenance, {steps} if its dependencies run there, and stop it again"
    return f"to repeat it by hand, {steps}" if action == "monitor" else ""


def _explain_failed_fencing(nodes: Collection[str], board: Board) -> Iterator[Answer]:
    """Yield an explanation for each of the given nodes that is unclean and whose last fencing attempt failed."""
    for name in (node.name for node in board.nodes if node.name in nodes and node.state == "UNCLEAN"):
        ended = (event for event in board.fencing if event.target == name and event.state != "pending")
        last = max(ended, key=lambda event: event.moment, default=None)
        if last is not None and last.state == "failed":
            chain = _to_causes(f"resources that require fencing cannot leave {name}")
            steps = [Cause(kind="next", text=_CHECK_DEVICE, remedy=Remedy("node fence", name))]
            if board.have_quorum:
                steps += _to_causes(_SHARED_POWER.format(name))
            text = headline(last) + f": {last.reason}" * bool(last.reason)
            yield Answer(question=INCIDENT, text=text, causes=(*chain, *steps), occasion=Occasion.of_fencing(last))


def explain_fencing(failures: Sequence[Event], fencing: FencingEvent, board: Board) -> list[Answer]:
    """Explain the failures for which a node was fenced, the earliest first."""
    answers = [
        Answer(
            question=INCIDENT,
            text=text,
            output=find_further_lines(text, failure["output"]),
            occasion=_find_occasion(failure),
        )
        for failure, text in zip(failures, map(describe_failure, failures))
    ]
    name, action = base_name(failures[-1].subject), failures[-1]["action"]
    rule = f"{name} might still have been running" if action == "stop" else f"the {action} has on-fail=fence"
    offline = next((node for node in board.nodes if node.name == fencing.target and node.state == "offline"), None)
    remedy = offline.start_command() if offline else Remedy("history resource", name)
    remedy = Remedy("corosync status") if offline and offline.name in board.unable_to_join else remedy
    text = (
        f"fix the cause on {fencing.target}" if offline else f"{fencing.target} has rejoined, but the failure may recur"
    )
    chain = _to_causes(f"{headline(fencing)}, because {rule}", _locate(name, board))
    return [*answers[:-1], replace(answers[-1], causes=(*chain, Cause(kind="next", text=text, remedy=remedy)))]


def _to_causes(*consequences: str) -> list[Cause]:
    return [Cause(kind="consequence", text=text) for text in consequences if text]


def _locate(name: str, board: Board) -> str:
    views = [view for view in board.resources if base_name(view.id) == name]
    if nodes := [node for view in views if view.serves for node in view.nodes]:
        return f"{name} now runs on {', '.join(nodes)}"
    return f"{name} has not been recovered" if any(view.nodes for view in views) else f"{name} is not running"
