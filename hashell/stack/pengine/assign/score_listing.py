"""Score and utilization output in crm_simulate's format (docs/protocols/scheduler-actions.md 6.9)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scores import score_text
from hashell.stack.pengine.node_ranking import name_key

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def show_scores(ws: WorkingSet, tag: str, rsc: Resource) -> None:
    """Append the node scores of the resource and its descendants to the score listing, skipping orphans."""
    if not ws.output_scores or rsc.removed:
        return
    for entry in sorted(rsc.allowed_nodes.values(), key=lambda item: name_key(item.node.name)):
        ws.scores.append(f"{tag}: {rsc.id} allocation score on {entry.node.name}: {score_text(entry.score)}")
    for child in rsc.children:
        show_scores(ws, tag, child)


def show_promotion(ws: WorkingSet, rsc: Resource, node: Node | None, score: int) -> None:
    if not ws.output_scores:
        return
    where = f"on {node.name}" if node is not None else "(inactive)"
    ws.scores.append(f"{rsc.id} promotion score {where}: {score_text(score)}")


def show_capacity(ws: WorkingSet, when: str) -> None:
    """Append each node's utilization capacity to the scheduler's score output, if utilization was requested.

    `when` labels the lines: "Original" before resources are assigned, and "Remaining" afterwards.
    """
    if not ws.show_utilization:
        return
    for node in ws.nodes:
        values = "".join(f" {name}={value}" for name, value in node.utilization.items())
        ws.scores.append(f"{when}: {node.name} capacity:{values}")
