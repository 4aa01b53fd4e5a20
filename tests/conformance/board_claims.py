"""Compare the dashboard with the scheduler on the scheduler cases: it shows exactly what runs or should run.

python -m tests.conformance.board_claims [REGEX]

The check covers what is displayed: the cells of the monitor's rows, its header and its list of problems.
"""

from __future__ import annotations

import copy
import os
import re
import sys
import time
import traceback
from collections.abc import Iterator
from multiprocessing import Pool

from lxml import etree

from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import new_working_set, schedule
from hashell.stack.pengine.data_model import Node, Resource
from hashell.stack.pengine.enums import INF, Role, Variant
from hashell.stack.pengine.unpack import unpack_cluster
from hashell.stack.pengine.unpack.constraints.ticket import unpack_ticket
from hashell.stack.pengine.unpack.node_health import health_score
from hashell.stack.pengine.unpack.schema_upgrade import upgrade
from hashell.stack.pengine.working_set import WorkingSet
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.tui.table_rows.board import Folds, board_columns, board_rows
from tests.conformance.scheduler_runner import cases_dir, load

#: The date of every look, in epoch seconds: long after all histories.
NOW = 1_750_000_000
#: What a cell says of a resource that serves somebody on the column's node.
_SERVED = {"run", "PROMOTED", "unprom", "migrating", "promoting", "demoting"}


def _engine(cib: etree._Element) -> WorkingSet:
    upgraded = copy.deepcopy(cib)
    upgrade(upgraded)
    ws = new_working_set(upgraded, now=from_epoch(NOW, 0))
    unpack_cluster(ws)
    for constraint in ws.cib.iterfind("configuration/constraints/rsc_ticket"):
        unpack_ticket(ws, constraint)  # whoever has lost one may have to be fenced
    return ws


def _decided(cib: etree._Element) -> WorkingSet:
    upgraded = copy.deepcopy(cib)
    upgrade(upgraded)
    return schedule(upgraded, now=from_epoch(NOW, 0)).working_set


def _is_here(node: Node) -> bool:
    """Return whether a node is really online. The scheduler also counts a remote node that is still connecting."""
    return node.online and not (node.remote is not None and node.remote.start_pending and node.remote.pending_node)


def _runs(leaf: Resource, node: Node) -> bool:
    begun = leaf.orig_role > Role.STOPPED and leaf.pending_action not in ("start", "stop")
    return begun and node in leaf.active_nodes and _is_here(node) and not leaf.failed


def contradictions(cib: etree._Element) -> Iterator[str]:
    """Yield each statement of the dashboard that contradicts the scheduler."""
    ws, board = _engine(cib), build_board(cib, now=NOW)
    leaves = {leaf.id: leaf for top in ws.resources for leaf in top.leaves()}
    columns = board_columns(board)
    texts = {row.key: dict(zip(columns, (t for t, _ in row.cells))) for row in board_rows(board, Folds(False))}
    yield from _of_nodes(ws, texts["(nodes)"])
    for leaf in leaves.values():
        yield from _of_leaf(ws, leaf, texts.get(leaf.id))
    serving = sum(any(_runs(leaf, node) for node in ws.nodes) for leaf in leaves.values())
    told = board.count_running()[0] + board.unwatched()
    if told != serving:
        yield f"the header says that {told} run, and {serving} do"
    yield from _of_needs(cib, board)


def _of_nodes(ws: WorkingSet, cells: dict[str, str]) -> Iterator[str]:
    for node in ws.nodes:
        ill = ws.health_strategy != "none" and health_score(ws, node) <= -INF
        usual = _is_here(node) and not any(
            (ill, node.unclean, node.pending, node.maintenance, node.standby, node.fail_standby)
        )
        if (cells[node.name].removesuffix(" DC") == "online") != usual:
            yield f"node {node.name} is said to be {cells[node.name]}"


def _of_leaf(ws: WorkingSet, leaf: Resource, cells: dict[str, str] | None) -> Iterator[str]:
    if cells is None:
        if leaf.active_nodes and not leaf.is_remote_connection:  # the row of nodes has what a quiet connection has
            yield f"{leaf.id} is active and has no row"
        return
    for node in ws.nodes:
        said, runs = cells[node.name].removesuffix("?"), _runs(leaf, node)
        if runs and leaf.maintenance and not cells[node.name].endswith("?"):
            yield f"whether {leaf.id} is watched on {node.name}: the board has {cells[node.name]}"
        if said in _SERVED and not runs:
            yield f"{leaf.id} is said to serve on {node.name} ({said})"
        if runs and said not in (*_SERVED, "BLOCKED"):
            yield f"{leaf.id} runs on {node.name}, where the board has {said}"
        if node in leaf.active_nodes and said == "·":
            yield f"nothing is said of {leaf.id} on {node.name}"


def _of_needs(cib: etree._Element, board: Board) -> Iterator[str]:
    """Yield a fault for each inactive resource that the scheduler would start and that is not shown as a problem.

    A blocked start may be a notice instead, if its dependency was stopped deliberately or lacks a ticket.
    """
    idle = {view.key for view in board.resources if view.inactive}
    rests = {view.key for view in board.resources if view.disabled_by or view.ticket}
    told = " ".join(problem.what for problem in problems_of(board))
    ws = _decided(cib)
    for top in ws.resources:
        for leaf in top.leaves():
            if leaf.active_nodes or leaf.next_role <= Role.STOPPED or leaf.assigned_node is None:
                continue
            above = _above(leaf)
            others = [rsc for rsc in above if rsc.variant in (Variant.CLONE, Variant.BUNDLE)]
            if any(part.active_nodes for rsc in others for part in rsc.leaves()):
                continue  # another instance runs
            if leaf.is_remote_connection:
                continue  # it is told of as a node
            starts = leaf.actions_by_task.get("start", ())
            if leaf.id in rests and not any(start.runnable for start in starts):
                continue
            if not idle & {rsc.id for rsc in above}:
                yield f"{leaf.id} is about to be started, and nobody was told that it does not run"
            elif not told:
                yield f"{leaf.id} does not run, and there is no problem"


def _above(rsc: Resource) -> list[Resource]:
    found = [rsc]
    while found[-1].parent is not None:
        found.append(found[-1].parent)
    return found


def check(name: str) -> list[str]:
    """Return the dashboard's faults for one case."""
    try:
        return list(contradictions(etree.parse(str(cases_dir() / "xml" / f"{name}.xml")).getroot()))
    except Exception:
        return [traceback.format_exc()]


def main(argv: list[str]) -> int:
    """Return 0 if the dashboards of all selected cases agree with the scheduler."""
    os.environ.update(LC_ALL="C", TZ="UTC")
    time.tzset()
    names = [name for name in load() if not argv or re.search(argv[0], name)]
    with Pool(2) as pool:
        found = dict(zip(names, pool.map(check, names, chunksize=4)))
    for name, said in found.items():
        for line in said:
            print(f"{name}: {line}")
    print(f"boards: {sum(not said for said in found.values())}/{len(names)}")
    return 1 if any(found.values()) else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
