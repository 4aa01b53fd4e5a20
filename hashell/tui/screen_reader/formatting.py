"""Cluster state formatted for screen readers: one fact per line, with no tables or meaning conveyed by layout."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hashell.grammar.constraint_text.dependencies import sentences_in
from hashell.model.events import Event
from hashell.model.values.dates import format_local_time
from hashell.overview.live.event_detection import problem_identity
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.pending_starts import group_pending_starts
from hashell.status.dashboard.problem import Problem
from hashell.tui.cluster_view import ClusterView
from hashell.tui.panes.header import cluster_warnings
from hashell.tui.panes.tabs import COLUMNS, rows_of


def summary(view: ClusterView, age: float) -> Iterator[str]:
    """Yield a cluster's status summary, most serious facts first."""
    board = view.live.board
    if view.live.cib is None:
        yield f"Cluster {view.name}: no data yet, {view.trouble}."
        return
    yield f"Cluster {view.name}, monitored through {view.watched.name}."
    if view.trouble:
        yield f"STALE: {view.trouble}. What follows is {age:.0f} seconds old."
    yield from (f"Attention: {piece.text}." for piece in cluster_warnings(board))
    if board.config_only:
        yield "This is an offline configuration, without a cluster."
        return
    yield from problem_lines(view)
    if board.partial:
        return
    online = sum(node.state == "online" for node in board.nodes)
    yield f"{online} of {len(board.nodes)} nodes are online."
    yield f"The DC is {board.dc}." if board.dc else "There is NO DC."
    votes = view.live.ring.votes if view.live.ring is not None else None
    counted = f", with {votes.total} of {votes.expected} votes" if votes is not None else ""
    yield f"There is {'quorum' if board.have_quorum else 'NO quorum'}{counted}."
    runs, resources = board.count_running()
    unwatched = board.unwatched()
    beside = f"; {unwatched} more {'are' if unwatched > 1 else 'is'} not monitored" if unwatched else ""
    yield f"{runs} of {resources} resources run{beside}."


def problem_lines(view: ClusterView) -> Iterator[str]:
    problems = view.problems()
    for number, problem in enumerate(problems, start=1):
        yield f"Problem {number} of {len(problems)}: {problem.text}."
    notices = view.notices()
    for notice in notices:
        time = f" ({said})" if (said := notice.time(view.shown.when)) else ""
        yield f"Notice: {notice.text}{time}."
    if not problems and not notices:
        yield f"{view.empty_problems_text.capitalize()}."
    for word, names in group_pending_starts(view.live.board).items():
        yield f"{word.capitalize()}: {', '.join(names)}."


def changed_lines(old: Sequence[Problem], new: Sequence[Problem]) -> Iterator[str]:
    """Yield a line for each new, changed or resolved problem.

    A notice or a countdown is reported only when it first appears. A countdown that replaces another problem of its
    node, or gives way to one, solves nothing.
    """
    before, after = _group_by_subject(old), _group_by_subject(new)
    counting = {problem.subject for problem in (*old, *new) if problem.has_countdown}
    unsolved = counting.intersection(problem.subject for problem in new if not problem.notice)
    for problem in new:
        known = before.get(problem_identity(problem))
        if known is None:
            yield f"{'Notice' if problem.notice else 'New problem'}: {problem.text}."
        elif problem.text not in known and problem.severe and not problem.has_countdown:  # events cover minor problems
            yield f"Still a problem: {problem.text}."
    for problem in old:
        if problem_identity(problem) not in after and not problem.notice and problem.subject not in unsolved:
            yield f"Solved: {problem.text}."


def _group_by_subject(problems: Sequence[Problem]) -> dict[tuple[str, ...], set[str]]:
    found: dict[tuple[str, ...], set[str]] = {}
    for problem in problems:
        found.setdefault(problem_identity(problem), set()).add(problem.text)
    return found


def node_lines(board: Board) -> Iterator[str]:
    for node in board.nodes:
        kind = "" if node.kind == "member" else f", a {node.kind} node"
        yield f"Node {node.name}: {node.state}{', the DC' if node.dc else ''}{kind}, runs {node.running}."


def resource_lines(board: Board) -> Iterator[str]:
    """Yield a line per resource with its state, nodes and parent."""
    above: list[ResourceView] = []
    for view in board.resources:
        del above[view.depth :]
        part = f", part of {above[-1].id}" if above else ""
        where = f" on {' and '.join(view.nodes)}" if view.nodes else ""
        marks = f", {', '.join(view.flags())}" if view.flags() else ""
        kind = f" ({view.kind})" if view.kind != "primitive" else ""
        yield f"{view.id}{kind}{part}: {view.state or 'Stopped'}{where}{marks}."
        above.append(view)


def tab_lines(tab: str, view: ClusterView, now: float) -> Iterator[str]:
    """Render the table on one of the monitor's tabs as plain text, one line of `heading: value` pairs per row."""
    if tab == "constraints":
        configuration = view.shown.cib.find("configuration") if view.shown.cib is not None else None
        said = sentences_in(configuration).values() if configuration is not None else ()
        yield from said or ["No constraints."]
        return
    heads, empty = COLUMNS[tab]
    rows = rows_of(tab, view, now, lambda command: f"`{command}`")
    for row in rows:
        cells = [(head, text) for head, (text, _) in zip(heads, row.cells, strict=True) if text.strip("▁▂▃▄▅▆▇█ ")]
        yield ", ".join(f"{head}: {text}" if head else text for head, text in cells)
    if not rows:
        yield f"{empty[0].upper()}{empty[1:]}."


def event_line(event: Event) -> str:
    """Format an event with words instead of arrows, which screen readers skip or read as symbols."""
    return f"{format_local_time(event.when).split()[1]} {event.text.replace(' → ', ', now ')}"
