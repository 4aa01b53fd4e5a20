"""Predicts the actions that a change of the CIB causes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from lxml.etree import _Element as Element

from hashell.client.diagnostics import failed
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_primitives
from hashell.model.values.ids import base_name
from hashell.operations.context import Context
from hashell.operations.results import Step
from hashell.prediction.forecast import forecast_of
from hashell.prediction.plan import Plan
from hashell.status.membership.lease_view import read_expired_leases

_DISRUPTION_BY_KIND = {
    "Stop": "stop", "Move": "move", "Migrate": "move", "Restart": "restart", "Recover": "restart",
    "Demote": "demote", "Re-promote": "demote",
}  # fmt: skip


def predict_steps(context: Context, before: Element, after: Element) -> list[Step]:
    """Return the actions that the cluster would take because of a CIB change. Raises HashellError.

    Actions that it would also take without the change are omitted.
    """
    expired = () if context.is_file else context.run(read_expired_leases(context.cluster().source, before))
    forecast = forecast_of(after, expired)
    if forecast.problem:
        raise failed(
            f"cannot compute the plan: {forecast.problem}", "correct the configuration", reason="invalid-value"
        )
    devices = {each.get("id", "") for each in find_fence_primitives(CibQuery(before))}
    steps = list(_convert_plan(forecast.plan, devices))
    anyway = (
        {replace(step, text="") for step in _convert_plan(forecast_of(before, expired).plan, devices)} if steps else ()
    )
    return [step for step in steps if replace(step, text="") not in anyway]


def _convert_plan(plan: Plan, devices: set[str]) -> Iterator[Step]:
    for node, reason in plan.nodes_needing_fencing.items():
        yield Step("fence", "", node, "", "fence", node not in plan.fencing, f"fence {node}: {reason}")
    for change in plan.told():
        name = base_name(change.id)
        # A fence device stays usable while it moves or restarts.
        disruption = "" if name in devices and change.kind != "Stop" else _DISRUPTION_BY_KIND.get(change.kind, "")
        node = change.origin if change.kind in ("Stop", "Demote") else change.target or change.origin
        text = " ".join(str(change).split())
        yield Step(change.kind.lower(), name, node, change.origin, disruption, change.blocked, text)


def join_transitions(first: Sequence[Step], second: Sequence[Step]) -> list[Step]:
    """Concatenate the actions of two consecutive transitions.

    A stop in the first is classified as a restart or move if the second starts the resource again.
    """
    steps = []
    for step in first:
        nodes = [
            each.node for each in second if each.resource == step.resource and not each.origin and not each.blocked
        ]
        if step.action == "stop" and nodes:
            step = replace(step, disruption="restart" if step.node in nodes else "move")
        steps.append(step)
    return [*steps, *second]
