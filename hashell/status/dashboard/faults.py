"""Status messages about the lasting failures that the nodes' daemons report."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.faults import FaultId
from hashell.model.hints import Advice, Remedy
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem

#: The faults that every fencer reports about a fenced node.
_OF_FENCED_NODE = (FaultId.POWER_ON, FaultId.LEFT_OFF)


def describe_faults(board: Board, *, notices: bool) -> Iterator[Problem]:
    """Yield a message for each active fault that is a notice, or else for each that is a problem.

    None is severe: that would block the rolling restart or upgrade that may be the repair.
    """
    known = {each.value: each for each in FaultId}
    flapping = {fault.subject: fault for fault in board.faults if fault.id == FaultId.FLAPPING}
    # An older fencer does not see a remote node return, so the state of the node decides.
    offline = {node.name for node in board.nodes if node.state == "offline"}
    # The advice for a node that is left off comes last, so that it replaces the one to switch the node on.
    off = {fault.subject: fault for id in _OF_FENCED_NODE for fault in board.faults if fault.id == id}
    for fault in board.faults:
        kind = known.get(fault.id, FaultId.RECURRING)  # a newer release may have more types
        node = fault.subject if kind in (FaultId.FLAPPING, *_OF_FENCED_NODE) else fault.node
        # All peers report a flapping node, and it reports its own losses of quorum. One message is enough.
        if kind in (FaultId.FLAPPING, FaultId.QUORUM_LOSSES) and flapping.get(node, fault) is not fault:
            continue
        if kind in _OF_FENCED_NODE and (node not in offline or off[node] is not fault):
            continue
        if kind.is_notice == notices:
            names = {"node": node, "subject": fault.subject}
            what = f"{kind.summary.format_map(names)}: {fault.message}"
            remedy = Remedy("", *(word.format_map(names) for word in kind.command.split()))
            yield Problem(what, Advice(kind.advice, remedy), "node", node, node, fault.since, severe=False)
