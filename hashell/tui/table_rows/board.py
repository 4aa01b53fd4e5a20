"""Rows of the status board: a column per node and a row per resource. Groups, clones and bundles can be folded."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.lightclass import dataclass, field
from hashell.model.values.ids import base_name
from hashell.status.dashboard.board import Board, NodeView, ResourceView
from hashell.status.dashboard.problem_detection import problems_of
from hashell.tui.widgets.grid import Cell, Row

# The remote node behind such a connection resource already has its own column.
_CONNECTION = "ocf:pacemaker:remote"
# With more remote connections than this, only unhealthy ones get a row. A filter still finds the others.
_CONNECTIONS_SHOWN = 5
#: A board with more rows than this starts folded.
FOLD_FROM = 60
_STATE = {
    "online": "ok",
    "standby": "warn",
    "maintenance": "mark",
    "pending": "warn",
    "offline": "bad",
    "drawn": "dim",
    "UNCLEAN": "loud",
}
_SHORT = {
    "Started": "run",
    "Promoted": "PROMOTED",
    "Unpromoted": "unprom",
    "Starting": "starting",
    "Stopping": "stopping",
    "Promoting": "promoting",
    "Demoting": "demoting",
    "Migrating": "migrating",
    "Stopped": "stopped",
    "Lost": "lost",
}
_RUNNING_ROLES = ("Started", "Promoted", "Unpromoted")


@dataclass
class Folds:
    """Tracks which groups, clones and bundles are collapsed in the status table.

    `everything` sets the default: True collapses all of them, and False expands all of them. With None, they are
    collapsed only if the table is large. `changed` holds the keys of the rows that the user has toggled away from the
    default.
    """

    everything: bool | None = None
    changed: set[str] = field(default_factory=set)

    def folded(self, key: str, size: int) -> bool:
        basis = size > FOLD_FROM if self.everything is None else self.everything
        return basis != (key in self.changed)

    def toggle(self, key: str) -> None:
        self.changed ^= {key}

    def all(self, folded: bool) -> None:
        self.everything, self.changed = folded, set()


class RowCache:
    """A cache of the status table's rows, so that a refresh rebuilds only those of changed resources."""

    def __init__(self) -> None:
        self._rows: dict[str, tuple[tuple[int, ...], bool, tuple[str, ...], Row, object]] = {}

    def row(
        self, board: Board, names: tuple[str, ...], view: ResourceView, parts: tuple[ResourceView, ...], folded: bool
    ) -> Row:
        mark = (id(view), *map(id, parts))
        known = self._rows.get(view.key)
        if known is not None and known[:3] == (mark, folded, names):
            return known[3]
        row = _row(board, view, parts, folded)
        self._rows[view.key] = (mark, folded, names, row, (view, parts))  # holding the views prevents id() reuse
        return row


def board_columns(board: Board) -> tuple[str, ...]:
    return ("Resource", *(node.name for node in board.nodes), "State", "Marks", "Agent")


def board_rows(
    board: Board, folds: Folds, *, only_problems: bool = False, text: str = "", cache: RowCache | None = None
) -> list[Row]:
    """Return the node state row, then the rows of resources that match the filters, with remote connections last."""
    kept = RowCache() if cache is None else cache
    names = tuple(node.name for node in board.nodes)
    rows = [_node_row(board), *_kind_row(board)]
    resources = sorted(board.resources, key=lambda view: view.depth == 0 and view.agent == _CONNECTION)
    quiet = _hidden_connections(resources)
    size = len(resources)
    index = 0
    wanted = text.lower()
    told = _problem_resources(board) if only_problems else None
    while index < size:
        view = resources[index]
        end = index + 1
        while end < size and resources[end].depth > view.depth:
            end += 1
        parts = tuple(resources[index + 1 : end])
        folded = bool(parts) and not wanted and not only_problems and folds.folded(view.key, size)
        if _matches_filters(view, parts, told, wanted) and not (view.id in quiet and not wanted):
            rows.append(kept.row(board, names, view, parts, folded))
        index = end if folded else index + 1
    return rows


def _hidden_connections(resources: list[ResourceView]) -> set[str]:
    """Return the ids of healthy remote node connection resources, if there are too many for the status table.

    They can be hidden because the row of node states already shows their state.
    """
    connections = [view for view in resources if view.depth == 0 and view.agent == _CONNECTION]
    if len(connections) <= _CONNECTIONS_SHOWN:
        return set()
    return {view.id for view in connections if view.state == "Started" and not view.flags()}


def _problem_resources(board: Board) -> set[str]:
    """Return the resources that a reported problem refers to, regardless of their state."""
    subjects = {problem.subject for problem in problems_of(board)}
    return {
        base_name(name)
        for name in (*subjects, *(held.resource for held in board.move_constraints if held.id in subjects))
    }


def _matches_filters(view: ResourceView, parts: tuple[ResourceView, ...], told: set[str] | None, text: str) -> bool:
    """Return whether the status table should show a resource, given the user's search text and filter.

    To show only resources with problems, pass the ids named in problem reports as `told`; otherwise pass None. A
    resource can also match through its members, `parts`.
    """
    if told is not None and not any(each.problem or base_name(each.id) in told for each in (view, *parts)):
        return False
    if not text:
        return True
    words = (view.id, view.state, view.agent, *view.nodes, *view.flags())
    return any(text in word.lower() for word in words) or any(text in part.id.lower() for part in parts)


def _node_row(board: Board) -> Row:
    cells: list[Cell] = [("(nodes)", "head")]
    cells += [
        (_node_text(node), "warn" if node.health_issues else _STATE.get(node.state, "bad")) for node in board.nodes
    ]
    up = sum(node.state == "online" for node in board.nodes)
    count = (f"{up}/{len(board.nodes)} online", "ok" if up == len(board.nodes) else "warn")
    cells += [("", "") if board.config_only else count, ("", ""), ("", "")]
    return Row("(nodes)", tuple(cells), "node")


def _kind_row(board: Board) -> Iterator[Row]:
    """Yield a row of node types, unless all nodes are full cluster members."""
    if any(node.kind != "member" for node in board.nodes):
        cells: list[Cell] = [("(kinds)", "head"), *((node.kind, "dim") for node in board.nodes)]
        yield Row("(kinds)", (*cells, ("", ""), ("", ""), ("", "")), "node")


def _node_text(node: NodeView) -> str:
    both = " standby" if node.standby and node.state != "standby" else ""
    return node.state + both + " unhealthy" * bool(node.health_issues) + (" DC" if node.dc else "")


def _row(board: Board, view: ResourceView, parts: tuple[ResourceView, ...], folded: bool) -> Row:
    fold = ("▸ " if folded else "▾ ") if parts else "  "
    name = "  " * view.depth + fold + view.id
    # The name column never scrolls away, so its colour reveals problems on off-screen nodes.
    cells: list[Cell] = [(name, "bad" if view.problem else "head" if parts else "")]
    leaves = [part for part in parts if part.kind == "primitive"]
    for node in board.nodes:
        cells.append(_summary(leaves, node.name) if parts else _resource_cell(view, node.name))
    flags = view.flags()
    up = "mark" if any(each.unwatched for each in (view, *parts)) else "ok"
    state_word = "bad" if view.problem else up if view.nodes else "dim" if "disabled" in flags else "warn"
    cells.append((view.state, state_word))
    cells.append((", ".join(flags), "bad" if view.problem else "dim" if flags == [view.replication] else "warn"))
    cells.append((view.agent or view.kind, "dim"))
    return Row(view.key, tuple(cells), "resource", view.id, view.nodes[0] if len(view.nodes) == 1 else "")


def _resource_cell(view: ResourceView, node: str) -> Cell:
    if node in view.left:
        return (_SHORT["Lost"], "bad")
    if node not in view.nodes:
        return ("·", "dim")
    if view.lost:
        return (_SHORT["Lost"], "bad")
    if view.blocked:
        return ("BLOCKED", "bad")
    if view.failed:
        return ("FAILED", "bad")
    if view.hidden_by_acl:
        return ("run?", "mark")
    word = _SHORT.get(view.role, view.role)
    if view.unwatched and view.role in _RUNNING_ROLES:
        return (f"{word}?", "mark")
    if not view.managed:
        return (word, "mark")
    return (word, "ok" if view.role in _RUNNING_ROLES else "warn")


def _summary(leaves: list[ResourceView], node: str) -> Cell:
    here = [leaf for leaf in leaves if node in (*leaf.nodes, *leaf.left)]
    if not here:
        return ("·", "dim")
    cells = [_resource_cell(leaf, node) for leaf in here]
    well = [leaf for leaf in here if leaf.role in _RUNNING_ROLES]
    bad = [text for text, word in cells if word == "bad"]
    if bad or len(here) == 1:
        return (min(bad), "bad") if bad else cells[0]  # BLOCKED before FAILED before lost
    moving = len(well) < len(here)
    promoted = any(leaf.role == "Promoted" for leaf in here)
    count = f"{len(well)}/{len(here)}" if moving else f"{len(here)}"
    doubt = "?" * any(leaf.unwatched for leaf in here)
    return (f"{'PROM' if promoted else 'run'} {count}{doubt}", "mark" if doubt else "warn" if moving else "ok")
