"""Adds to a `why` explanation the events that the DC is waiting for, which the scheduler cannot see."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Wait, WaitReason
from hashell.prediction.cleanup import members
from hashell.status.dc_waits import describe_delay, describe_wait, is_noticeable, is_overdue
from hashell.why.explanation import Answer, Cause, Explanation


def add_waits(explanation: Explanation, cib: etree._Element, waits: Sequence[Wait]) -> Explanation:
    """Prepend to a resource's or node's explanation the related events that the DC is still waiting for."""
    if name := explanation.resource:
        ids = {base_name(name), *members(cib, base_name(name))}
        found = [w for w in waits if ids.intersection(w.resources) or (w.blocks_all and is_noticeable(w))]
        text = describe_delay(name, found)
    else:
        text = f"the cluster is waiting for {explanation.node}"
        found = [w for w in waits if explanation.node in w.nodes and (w.resources or is_noticeable(w))]
    if not found:
        return explanation
    answer = Answer(question="waits", text=text, causes=tuple(map(_to_cause, found)))
    return replace(explanation, answers=(answer, *explanation.answers))


def _to_cause(wait: Wait) -> Cause:
    node = wait.nodes[0] if len(wait.nodes) == 1 else ""
    text, remedy = describe_wait(wait), ""
    if node and wait.reason == WaitReason.PENDING_NODE and is_overdue(wait):
        text += "; with fencing enabled, set node-pending-timeout to fence nodes without a controller automatically"
        remedy = Remedy("node fence", node)
    return Cause(kind=f"wait-{wait.reason}", text=text, node=node, remedy=remedy)
