"""State shared by the monitor's key handlers: the clusters, the widgets and the cursor position."""

from __future__ import annotations

from rich.style import Style
from textual.css.query import NoMatches
from textual.notifications import SeverityLevel
from textual.widgets import TabbedContent
from textual.worker import WorkerFailed

from hashell.status.dashboard.board import NodeView, ResourceView
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.feed import Feed
from hashell.tui.key_bindings import key_for, replace_commands_with_keys
from hashell.tui.type_ahead import TypeAhead
from hashell.tui.widgets.grid import Grid, Row


class MonitorBase(TypeAhead):
    """Base class of the `hashell monitor` UI, which tracks the displayed clusters and the current selection.

    Subclasses add key handlers and drawing.
    """

    views: list[ClusterView]
    feeds: list[Feed]
    current: int = 0
    read_only: bool = False
    busy: str = ""  # description of the work in progress, for the header
    styles_by_word: dict[str, Style]

    @property
    def view(self) -> ClusterView:
        return self.views[self.current]

    @property
    def can_change(self) -> bool:
        """Whether the user may change the cluster: the monitor is not read-only and shows the live state."""
        return not self.read_only and self.view.watched.operator is not None and self.view.is_present

    def format_command(self, command: str) -> str:
        """Format a suggested hashell command as its keyboard shortcut or, in a read-only view, as quoted text."""
        return key_for(command, is_listed=self.tab == "problems") if self.can_change else f"`{command}`"

    def _handle_exception(self, error: Exception) -> None:
        """Handle an uncaught exception, ignoring failed widget lookups by the workers of a closing screen.

        These occur because Textual removes a screen's widgets before it cancels its workers.
        """
        missed = error.error if isinstance(error, WorkerFailed) and isinstance(error.error, NoMatches) else None
        if missed is None or not any(one.error is missed and not one.node.is_running for one in self.workers):
            super()._handle_exception(error)

    def draw(self) -> None:
        raise NotImplementedError

    def draw_header(self) -> None:
        raise NotImplementedError

    def board_grid(self, index: int | None = None) -> Grid:
        return self.screen_stack[0].query_one(f"#board-{self.current if index is None else index}", Grid)

    @property
    def tab(self) -> str:
        return str(self.screen_stack[0].query_one(TabbedContent).active)

    def grid(self) -> Grid:
        """Return the table of the active tab."""
        return self.board_grid() if self.tab == "board" else self.query_one(f"#{self.tab}-grid", Grid)

    def under_cursor(self) -> Row | None:
        return self.grid().row

    def selected_resource(self) -> ResourceView | None:
        """Return the resource under the cursor, if any."""
        row = self.under_cursor()
        if row is None or row.kind not in ("resource", "failure"):
            return None
        views = self.view.shown.board.resources
        exact = next((r for r in views if self.tab == "board" and r.key == row.key), None)
        base = row.subject.partition(":")[0]
        return exact or next((r for r in views if r.id.partition(":")[0] == base), None)

    def selected_node(self) -> NodeView | None:
        """Return the node of the cursor's row or column, if any."""
        row = self.under_cursor()
        name = ""
        if self.tab == "board":
            name = self.grid().column_name
        elif row is not None:
            name = row.node or (row.subject if row.kind == "node" else "")
        return next((n for n in self.view.shown.board.nodes if n.name == name), None)

    def top_level_resource(self, view: ResourceView) -> ResourceView:
        """Return the outermost group, clone or bundle that contains a resource, or else the resource itself."""
        views = self.view.shown.board.resources
        if view.depth == 0 or view not in views:
            return view
        index = views.index(view)
        return next((r for r in reversed(views[:index]) if r.depth == 0), view)

    def notify(
        self,
        message: str,
        *,
        title: str = "",
        severity: SeverityLevel = "information",
        timeout: float | None = None,
        markup: bool = True,
    ) -> None:
        """Show a notification. If the user may change the cluster, suggested commands appear as keyboard shortcuts.

        Markup is always disabled, because agent output and names may contain brackets.
        """
        said = replace_commands_with_keys(message) if self.can_change else message
        super().notify(said, title=title, severity=severity, timeout=timeout, markup=False)

    def warn(self, text: str) -> None:
        self.notify(text, severity="warning")
