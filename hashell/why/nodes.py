"""Explanations of a node's state: its last fencing, and anything that prevents it from running resources."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.hints import Remedy
from hashell.model.wait_reasons import WaitReason
from hashell.status.dashboard.board_builder import build_board, find_connection_attempt
from hashell.status.dashboard.recent_fencing import find_causes
from hashell.why.advice import Adviser
from hashell.why.explanation import Answer, Cause, Explanation, Goal
from hashell.why.failure_summary import explain_fencing
from hashell.why.fencing import describe_fencing, describe_recent_stall, headline
from hashell.why.resources import CauseTracer, explain_blocked_stops, explain_resource
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.fencing.history import FencingEvent
    from hashell.history.history_files import Records
    from hashell.model.values.dates import DateTime
    from hashell.model.wait_reasons import Wait
    from hashell.stack.pengine import Node


def is_node(cib: _Element, name: str) -> bool:
    """Return whether the `why` command should treat `name` as a node rather than as a resource.

    If a cluster node and a resource have the same name, the resource takes precedence. A remote node always counts as a
    node, although its connection resource has the same name.
    """
    if any(node.name == name for node in remote_nodes(_configuration(cib))):
        return True
    nodes = [node.get("uname") for node in cib.iterfind("configuration/nodes/node")]
    return name in nodes and not any(name == each.get("id") for each in cib.iterfind("configuration/resources//*"))


def _configuration(cib: _Element) -> _Element:
    found = cib.find("configuration")
    return cib if found is None else found


def explain_node(
    cib: _Element,
    name: str,
    fencing: Sequence[FencingEvent] = (),
    now: DateTime | None = None,
    records: Records | None = None,
    waits: Sequence[Wait] = (),
    excluded: Collection[str] = (),
) -> Explanation:
    """Explain a node's state: its last fencing, and which resources it runs or why it cannot run any.

    `records` supplies logs and saved scheduler inputs. `now` defaults to the CIB's `execution-date`, or else the
    current time. `waits` is what the DC waits for.
    """
    case = CauseTracer(cib, now, waits=waits, excluded=excluded)
    node = case.node(name)
    last = max((e for e in fencing if e.target == name and e.action != "on"), key=lambda e: e.when, default=None)
    if last is not None and (last.state == "success" or _is_held(case, name, last)) and node.unclean:
        last = None  # it belongs to an earlier loss, and would be mistaken for this one's result
    answers = []
    if last is not None and (failures := find_causes(cib, last, fencing)):
        answers += explain_fencing(failures, last, replace(build_board(cib), unable_to_join=tuple(excluded)))
    if last is not None:
        answers.append(_fencing_answer(last, records, remote=node.is_pacemaker_remote(), with_reason=not answers))
    if records is not None and not node.unclean and (stall := describe_recent_stall(cib, name, last, records)):
        answers.append(Answer(question="fencing-hold", text=stall))
    host, since = find_connection_attempt(case.ws, node)
    if host:
        seconds = f" for {int(case.ws.now.epoch()) - since} s" if since else ""
        text = f"{name} is offline: {host} has been trying to connect to it{seconds}"
        return Explanation(resource="", node=name, answers=(*answers, Answer(question="state", text=text)))
    causes = node_causes(case, node, with_health=True)
    if causes:
        here = _services(case, node) if node.online and not node.unclean else []
        said = f"{name} does not accept resources" + (f", and still has {', '.join(here)}" if here else "")
        state = Answer(question="state", text=said, causes=tuple(causes), goal=Goal("available", node=name))
        present = list(map(Adviser(case).advise, [*explain_blocked_stops(case, node), state]))
        # If the node has rejoined, its last fencing is resolved and does not explain its state.
        answers = [*present, *answers] if node.online and not node.unclean else [*answers, *present]
    elif node.remote is not None and not node.remote.active_nodes:
        answers.append(Answer(question="state", text=f"{name} is not connected yet"))
    else:
        here = _services(case, node)
        answers.append(Answer(question="state", text=f"{name} is online and runs {', '.join(here) or 'nothing'}"))
    connection = next((each for each in remote_nodes(_configuration(cib)) if each.resource == name), None)
    if connection is not None:  # a remote node and its connection resource share a name
        about = explain_resource(cib, name, now=now).answers
        answers += [replace(answer, text=f"the connection {answer.text}") for answer in about]
    return Explanation(resource=name if connection is not None else "", node=name, answers=tuple(answers))


def _is_held(case: CauseTracer, name: str, last: FencingEvent) -> bool:
    """Return whether the DC holds a node's fencing, so that no attempt has been made since its loss."""
    wait = case.postponed.get(name)
    return wait is not None and wait.reason == WaitReason.FENCING_HOLD and last.state != "pending"


def explain_voter(name: str, *, here: bool, is_excluded: bool = False) -> Explanation:
    """Explain the state of a quorum-only node (voter). Such a node does not appear in the CIB.

    `here` is true if the node is currently a member of the cluster.
    """
    text = f"{name} is {'online' if here else 'offline'}; it only votes, and runs no resources"
    missed = Cause(kind="offline", node=name, text="the cluster is missing this node's quorum vote")
    if is_excluded:
        missed = replace(missed, text=f"{name} is running but outside the membership")
    missed = replace(missed, remedy="corosync status" if is_excluded else Remedy("cluster start", name))
    answer = Answer(question="state", text=text, causes=() if here else (missed,))
    return Explanation(resource="", node=name, answers=(answer,))


def _services(case: CauseTracer, node: Node) -> list[str]:
    """Return the names of the primitives active on a node."""
    return [leaf.display_id() for leaf in case.leaves if node in leaf.active_nodes]


def _fencing_answer(event: FencingEvent, records: Records | None, *, remote: bool, with_reason: bool) -> Answer:
    """Explain why and how a node was fenced.

    If it is a cluster node that may have been lost before the fencing, the text also suggests the `history failover`
    command.
    """
    said = headline(event) + (f" ({event.reason})" if event.reason and with_reason else "")
    story, may_be_lost = describe_fencing(event, records)
    if may_be_lost and not remote:
        said += f"; `history failover {event.target}` shows which resources were down and for how long"
    causes = tuple(Cause(kind="fencing", text=text) for text in story)
    return Answer(question="fencing", text=said, causes=causes)
