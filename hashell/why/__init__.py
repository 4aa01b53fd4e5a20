"""The `why` command's explanations of resource placement, based on the reasons that the scheduler records.

`build_explanation` runs the scheduler with recording enabled and returns an `Explanation`, which `render_explanation`
turns into lines. The detail views add failures, operations and logs.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from hashell.client.fencing.history import FencingEvent
from hashell.client.resource_history import select_duplicates
from hashell.lightclass import replace
from hashell.model.operation.history import is_failure
from hashell.model.values.dates import format_local_time
from hashell.model.wait_reasons import Wait
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.failure_messages import CHECK_DATA, describe_duplicate
from hashell.status.membership.ring_status import RingView
from hashell.why.dc_waits import add_waits
from hashell.why.explanation import INCIDENT, Answer, Cause, Explanation
from hashell.why.failover import HostFindings, takeover_answers
from hashell.why.failure_summary import lead_with_failures
from hashell.why.resources import explain_resource

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime
    from hashell.status.membership.lease_view import LeaseView


def explain(cib: _Element, *words: str, form: str = "text", **state: Any) -> list[str]:
    """Return the output lines of `hashell why`, which explains the current state of a resource.

    `words` are the command's arguments, RESOURCE [NODE]. `form` is "text", "json" or "xml".
    """
    return render_explanation(build_explanation(cib, *words, **state), form)


def build_explanation(
    cib: _Element,
    *words: str,
    now: DateTime | None = None,
    lease: LeaseView | None = None,
    fencing: Sequence[FencingEvent] = (),
    waits: Sequence[Wait] = (),
    excluded: Collection[str] = (),
    hosts: HostFindings | None = None,
    ring: RingView | None = None,
) -> Explanation:
    """Explain why a resource is in its current state, optionally with respect to one node.

    `words` are the user's arguments, in the form RESOURCE [NODE] or RESOURCE@NODE. If the fencing lease state is given
    as `lease`, the explanation also covers how the resource would fail over. `fencing` is the fencing history.
    `excluded` names the nodes that are running but cannot join the cluster. `hosts` limits the failover targets,
    and `ring` has the votes.

    Raises HashellError for an unknown resource or node, or an unusable CIB.
    """
    name, node = (*words, "", "")[:2]
    if not node:
        name, _, node = name.partition("@")
    explanation = explain_resource(cib, name, node, now, lease.silent if lease is not None else (), waits, excluded)
    explanation = add_waits(explanation, cib, waits)
    if fencing or any(map(is_failure, cib.iter("lrm_rsc_op"))):
        board = build_board(cib, DaemonState(fencing), now.epoch() if now else None)
        explanation = lead_with_failures(explanation, cib, replace(board, unable_to_join=tuple(excluded)))
    explanation = replace(explanation, answers=(*_explain_duplicates(cib, name, node), *explanation.answers))
    # During an outage, a remark about the loss of a node would read like the cause.
    is_well = not any(answer.question in (INCIDENT, "stopped") for answer in explanation.answers)
    if lease is not None and not node and is_well:
        failover = takeover_answers(cib, name, lease, hosts, ring)
        explanation = replace(explanation, answers=(*explanation.answers, *failover))
    return explanation


def _explain_duplicates(cib: _Element, name: str, node: str) -> Iterator[Answer]:
    for record in select_duplicates(cib, name, node):
        problem = describe_duplicate(record)
        text = f"the cluster found that at {format_local_time(record.when)}"
        cause = Cause(kind="active-twice", text=text, first=CHECK_DATA, remedy=problem.remedy)
        yield Answer(question=INCIDENT, text=problem.what, causes=(cause,))


def render_explanation(explanation: Explanation, form: str) -> list[str]:
    """Render an explanation as lines of text, json or xml."""
    if form == "xml":
        from hashell.status.xml_output import json_to_xml

        names = {"answers": "answer", "causes": "cause", "because": "cause", "output": "line"}
        names |= {"evidence": "quote", "unread": "log"}
        return json_to_xml("explanation", explanation.as_json(), names).split("\n")
    if form == "json":
        return json.dumps(explanation.as_json(), indent=2, ensure_ascii=False).split("\n")
    return explanation.lines()
