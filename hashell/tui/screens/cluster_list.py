"""The screen that lists all monitored clusters with their state, DC, quorum and problems."""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

from rich.style import Style
from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding
from textual.screen import Screen
from textual.widgets import Static

from hashell.status.dashboard.board import Board
from hashell.status.dashboard.notices import format_problem_count
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.feed import Feed
from hashell.tui.key_bindings import Command
from hashell.tui.panes.header import cluster_warnings, draft_label, footer_text
from hashell.tui.widgets.grid import Cell, Grid, Row

COMMANDS = (
    Command("enter", "open", "Open", "open the selected cluster in the monitor", "View", "Enter", footer=1),
    Command("p", "next_problem", "Next problem", "go to the next cluster that needs attention", "View", footer=1),
    Command("escape", "dismiss", "Back", "return to the monitor's main view", "View", "Esc", footer=1),
)
_COLUMNS = ("Cluster", "State", "DC", "Quorum", "Nodes", "Resources", "Problem")
# Seconds between redraws.
_PAUSE = 0.5
_HEALTHY = 3  # the lowest urgency


def is_unreachable(view: ClusterView) -> bool:
    """Return whether the cluster is currently unreachable."""
    return bool(view.trouble)


def urgency(view: ClusterView) -> int:
    """Return a cluster's sort rank: 0 unreachable, 1 something is down, 2 other problems, 3 healthy."""
    problems = view.problems()
    return (
        0 if is_unreachable(view) else 1 if any(problem.down for problem in problems) else 2 if problems else _HEALTHY
    )


def state_of(view: ClusterView, age: float) -> Cell:
    """Return the table cell that summarizes a cluster's most serious condition."""
    if is_unreachable(view):
        if view.live.cib is not None:
            return f"STALE {age:.0f} s", "loud"
        return ("connecting", "mark") if view.trouble == "connecting" else ("NO ANSWER", "loud")
    count, notices = len(view.problems()), len(view.notices())
    return (format_problem_count(count, notices), "bad" if count else "mark") if count or notices else ("healthy", "ok")


def names_of(views: Sequence[ClusterView]) -> list[str]:
    """Return a display name for each monitored cluster.

    If several clusters have the same name, the host or file that each is read from is added in parentheses.
    """
    names = [view.name for view in views]
    return [
        f"{name} ({view.watched.name})" if names.count(name) > 1 else name
        for name, view in zip(names, views, strict=True)
    ]


def _quorum(board: Board) -> Cell:
    if board.partial or board.config_only:
        return ("?" if board.partial else "-", "")
    return ("yes", "") if board.have_quorum else ("NO", "bad")


def cluster_row(number: int, name: str, view: ClusterView, age: float) -> Row:
    """Return a cluster's row. For a cluster that was never reached, it holds only the connection error."""
    board, state = view.live.board, state_of(view, age)
    if view.live.cib is None:
        said = "" if view.trouble == "connecting" else view.trouble
        return Row(str(number), ((name, "head"), state, *(("", ""),) * 4, (said, "warn")), "cluster")
    problems = view.findings()
    online, (runs, resources) = sum(node.state == "online" for node in board.nodes), board.count_running()
    marks = "  ".join(piece.text for piece in cluster_warnings(board))
    wrong = view.trouble or (problems[0].text if problems else marks)
    wrong = "   ".join(filter(None, (draft_label(view), wrong)))
    cells: tuple[Cell, ...] = (
        (name, "head"),
        state,
        (board.leader, "bad" if board.leader == "NONE" else ""),
        _quorum(board),
        (f"{online}/{len(board.nodes)}", "" if board.config_only or online == len(board.nodes) else "bad"),
        (f"{runs}/{resources}", "" if runs == resources else "warn"),
        (wrong, "warn" if view.trouble or problems else "dim"),
    )
    return Row(str(number), cells, "cluster")


class ClusterList(Screen[int | None]):
    """The cluster list screen. Its result is the index of the cluster to open, or None."""

    DEFAULT_CSS = """
    ClusterList > #clusters-header, ClusterList > #clusters-keys { height: 1; padding: 0 1; background: $panel; }
    ClusterList > #clusters-keys { link-style: none; link-style-hover: bold; }
    """
    BINDINGS: ClassVar = [
        *(Binding(command.key, command.action, command.title) for command in COMMANDS),
        Binding("q,C", "dismiss", "Back"),
    ]

    def __init__(
        self, views: Sequence[ClusterView], feeds: Sequence[Feed], current: int, styles: dict[str, Style]
    ) -> None:
        super().__init__()
        self._views, self._feeds, self._current, self._styles = views, feeds, current, styles

    def compose(self) -> ComposeResult:
        yield Static(id="clusters-header", markup=False)
        yield Grid("clusters-grid", _COLUMNS)
        yield Static(footer_text(self._styles, COMMANDS, "screen"), id="clusters-keys", markup=False)

    def on_mount(self) -> None:
        grid = self.query_one(Grid)
        grid.restyle(self._styles)
        self.draw()
        grid.go_to(str(self._current))
        grid.focus()
        self.set_interval(_PAUSE, self.draw)

    def draw(self) -> None:
        """Redraw the table of clusters and the summary line above it."""
        known = zip(names_of(self._views), self._views, self._feeds, strict=True)
        rows = [cluster_row(number, name, view, feed.age) for number, (name, view, feed) in enumerate(known)]
        self.query_one(Grid).show(rows)
        silent = sum(map(is_unreachable, self._views))
        ill = sum(bool(view.problems()) and not is_unreachable(view) for view in self._views)
        line = Text(
            "1 cluster" if len(self._views) == 1 else f"{len(self._views)} clusters",
            Style(bold=True),
            no_wrap=True,
            overflow="ellipsis",
        )
        for count, what, word in ((silent, "not answering", "loud"), (ill, "with problems", "bad")):
            if count:
                line.append("   ").append(f"{count} {what}", self._styles.get(word, Style()))
        if not silent and not ill and not any(view.notices() for view in self._views):
            line.append("   ").append("all healthy", self._styles.get("ok", Style()))
        self.query_one("#clusters-header", Static).update(line)

    def on_grid_chosen(self) -> None:
        self.action_open()

    def action_open(self) -> None:
        self.dismiss(self.query_one(Grid).cursor)

    def action_next_problem(self) -> None:
        grid = self.query_one(Grid)
        order = [*range(grid.cursor + 1, len(self._views)), *range(grid.cursor + 1)]
        found = next((number for number in order if urgency(self._views[number]) < _HEALTHY), None)
        if found is None:
            self.notify("all clusters are healthy")
        else:
            grid.go_to(str(found))
