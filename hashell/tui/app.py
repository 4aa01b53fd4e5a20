"""The Textual application behind `hashell monitor`: layout and drawing of the main screen."""

from __future__ import annotations

import time
from collections.abc import Sequence

from rich.segment import Segment
from rich.style import Style
from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding
from textual.color import Color
from textual.containers import Horizontal, Vertical
from textual.filter import LineFilter, Monochrome
from textual.screen import ModalScreen, Screen
from textual.theme import Theme
from textual.widgets import Input, Static, TabbedContent, TabPane

from hashell.client.sources import LiveSource
from hashell.model.query.agent import is_fence_agent
from hashell.model.text.control_characters import strip_controls
from hashell.status.dashboard.pending_starts import group_pending_starts
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.cluster_view import ClusterView
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.endpoints import build_feed
from hashell.tui.key_bindings import COMMANDS, TABS, commands_for_tab
from hashell.tui.key_handlers.navigation_actions import NavigationActions
from hashell.tui.panes.detail_pane import Beside, DetailRequest
from hashell.tui.panes.header import cluster_summary_text, footer_text, header_text, problems_text
from hashell.tui.panes.tabs import COLUMNS, rows_of
from hashell.tui.screens.cluster_list import urgency
from hashell.tui.screens.object_details import ObjectDetails
from hashell.tui.table_rows.board import board_columns, board_rows
from hashell.tui.themes import THEMES, NoColourFilter, palette, stale_palette, themes_for
from hashell.tui.widgets.grid import Grid

# Minimum useful width of one cluster's board, in cells.
_BOARD_WIDTH = 60
# Lines that a tab needs besides its rows: the tab bar, the column headings and a blank line.
_AROUND_ROWS = 3
# Widgets that are given their height before the table and the detail pane.
_AROUND = ("#header", "#problems-line", "#elsewhere", "#filter", "#search", "#footer")
# Maximum number of summary lines for off-screen clusters. The cluster list shows all of them.
_MAX_OFFSCREEN_LINES = 4


class _ControlCharacterFilter(LineFilter):
    """A line filter that removes zero-width terminal control characters."""

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        return [Segment(strip_controls(text), style, control) for text, style, control in segments]


_CONTROL_CHARACTER_FILTER = _ControlCharacterFilter()


class Monitor(NavigationActions):
    """The monitor application. `read_only` disables all changes; `begin` names an action to run at startup."""

    TITLE = "hashell monitor"
    CSS = """
    #_default { overflow: hidden; }
    #header { height: auto; min-height: 2; padding: 0 1; background: $panel; }
    #problems-line { height: auto; padding: 0 1; }
    #elsewhere, #filter { display: none; height: auto; padding: 0 1; }
    Studio ToastRack, Review ToastRack, ModalScreen ToastRack { dock: top; align: right top; margin: 0; }
    Studio Toast, Review Toast, ModalScreen Toast { margin: 0; padding: 0 1; }
    ModalScreen { align: center bottom; }
    ModalScreen.-high { align: center middle; }
    ModalScreen > * { max-height: 80%; }
    #footer { height: auto; padding: 0 1; background: $panel; link-style: none; link-style-hover: bold; }
    #search { display: none; }
    * { scrollbar-size: 1 1; scrollbar-color: $primary; scrollbar-background: $panel; }
    Grid { scrollbar-size: 0 1; }
    OptionList, OptionList:focus { border: none; }
    OptionList:nocolor > .option-list--option-highlighted { text-style: reverse; }
    ModalScreen Button:focus { text-style: bold; }
    ModalScreen KeyHints { padding: 0; background: transparent; }
    TabbedContent { height: 1fr; }
    TabPane { padding: 0; }
    Tabs { height: 1; }
    Tabs Underline { display: none; }
    Tab { padding: 0; margin: 0 0 0 1; }
    Tab.-active { background: $primary; color: #ffffff; text-style: bold; }
    #boards { height: 1fr; }
    .cluster { width: 1fr; }
    .card { height: 1; padding: 0 1; background: $boost; }
    .alone .card { display: none; }
    """
    VERTICAL_BREAKPOINTS = [(0, "-low"), (34, "-high")]
    ENABLE_COMMAND_PALETTE = False  # replaced by the find box, which covers more
    BINDINGS = [
        *(
            Binding(c.key, c.action, c.title, show=bool(c.footer), key_display=c.label if c.footer else None)
            for c in COMMANDS
        ),
        Binding("ctrl+p", "find", "Find", show=False),
    ]

    def __init__(
        self, watched: list[MonitorTarget], *, read_only: bool = False, theme: str = "", begin: str = ""
    ) -> None:
        super().__init__()
        self.views = [ClusterView(one) for one in watched]
        self.feeds = [build_feed(view, self._came, self._handle_connection_state) for view in self.views]
        self.read_only = read_only
        self.styles_by_word = {}
        self._shown: dict[str, Text] = {}
        self._begin = begin
        self._shared = -1  # height last divided between the table and the detail pane
        self._wanted_theme = theme or THEMES[0].name

    def get_line_filters(self) -> Sequence[LineFilter]:
        """Return the output filters, replacing Textual's NO_COLOR filter because it paints a grey background."""
        plain = NoColourFilter(self.current_theme.dark) if self.no_color else None
        usual = super().get_line_filters()
        return [*(plain if plain and isinstance(one, Monochrome) else one for one in usual), _CONTROL_CHARACTER_FILTER]

    def compose(self) -> ComposeResult:
        yield Static(id="header", markup=False)
        yield Static(id="problems-line", markup=False)
        yield Static(id="elsewhere", markup=False)
        yield Static(id="filter", markup=False)
        with TabbedContent(initial="board"):
            for number, (name, title) in enumerate(TABS, start=1):
                with TabPane(f"{number} {title}", id=name):
                    if name == "board":
                        yield from self._boards()
                    else:
                        columns, empty = COLUMNS[name]
                        yield Grid(f"{name}-grid", columns, empty=empty)
        yield Beside()
        yield Input(placeholder="filter rows by text …   (Enter keeps it, Esc clears it)", id="search", compact=True)
        yield Static(id="footer", markup=False)

    def _boards(self) -> ComposeResult:
        with Horizontal(id="boards"):
            for index in range(len(self.views)):
                with Vertical(id=f"cluster-{index}", classes="cluster"):
                    yield Static(id=f"card-{index}", classes="card", markup=False)
                    yield Grid(f"board-{index}", ("Resource",), cells=True, empty="no resources")

    def on_mount(self) -> None:
        for one in THEMES if self.is_headless else themes_for(self.console.color_system):
            self.register_theme(one)
        self.theme_changed_signal.subscribe(self, self._restyle)
        self.theme = self._wanted_theme if self._wanted_theme in self.available_themes else THEMES[0].name
        self._restyle(self.current_theme)
        if self.theme != self._wanted_theme:
            known = ", ".join(one.name for one in THEMES)
            self.notify(f"unknown theme {self._wanted_theme}: press t to cycle through {known}", markup=False)
        for view, feed in zip(self.views, self.feeds):
            self.run_worker(feed.run(), group="feed")
            if isinstance(view.watched.source, LiveSource) and not self.read_only:
                self.run_worker(
                    self.offer_pending_confirmations(view.watched.source), group="way back", exit_on_error=False
                )
        self.set_interval(0.5, self.draw_header)
        self.draw()
        self.screen.screen_layout_refresh_signal.subscribe(self, self._handle_layout_refresh)
        self.board_grid().focus()
        if self._begin:
            self.call_after_refresh(self.run_action, self._begin)
        elif len(self.views) > self._clusters_per_screen + _MAX_OFFSCREEN_LINES:
            self.call_after_refresh(self.action_clusters)

    # -- data ---------------------------------------------------------------------------------------------------

    def _came(self, view: ClusterView, shot: Snapshot) -> None:
        view.came(shot)
        self.look_for_draft(view)
        self.draw()
        for screen in self.screen_stack if view is self.view else ():
            if isinstance(screen, ObjectDetails):
                screen.request_refresh()

    def _handle_connection_state(self, view: ClusterView, trouble: str) -> None:
        view.trouble = trouble
        self.draw_header()

    def _restyle(self, theme: Theme) -> None:
        self.styles_by_word = palette(theme)
        for grid in self.query(Grid):
            grid.restyle(self.styles_by_word)
        self.draw_header()
        self.call_after_refresh(self._divide_height)

    # -- drawing ------------------------------------------------------------------------------------------------

    def draw(self) -> None:
        """Redraw the visible widgets. Hidden ones are updated when they are shown."""
        if not self.is_running or not self.screen_stack:
            return
        self._choose_boards()
        self.draw_header()
        tab = self.tab
        if tab == "board":
            for index, view in enumerate(self.views):
                if not self._is_cluster_visible(index):
                    continue
                board = view.shown.board
                rows = board_rows(
                    board, view.folds, only_problems=self.only_problems, text=self.wanted, cache=view.row_cache
                )
                self.board_grid(index).show(rows, board_columns(board))
        else:
            rows = rows_of(tab, self.view, time.time(), self.format_command)
            kept = rows
            if self.wanted:
                kept = [row for row in rows if any(self.wanted.lower() in text.lower() for text, _ in row.cells)]
            self.query_one(f"#{tab}-grid", Grid).show(
                kept, hides=f"with “{self.wanted}”" if len(kept) < len(rows) else ""
            )
        self._draw_filter()
        self.call_after_refresh(self._divide_height)

    @property
    def _clusters_per_screen(self) -> int:
        """The number of clusters that fit side by side."""
        return max(self.size.width // _BOARD_WIDTH, 1)

    def _is_cluster_visible(self, index: int) -> bool:
        """Return whether the cluster with this index is among those currently shown side by side."""
        return index // self._clusters_per_screen == self.current // self._clusters_per_screen

    def _choose_boards(self) -> None:
        """Show the status tables of as many clusters as fit on screen, always including the selected cluster."""
        main = self.screen_stack[0]
        for index in range(len(self.views)):
            main.query_one(f"#cluster-{index}").display = self._is_cluster_visible(index)
        main.query_one("#boards").set_class(min(self._clusters_per_screen, len(self.views)) == 1, "alone")

    def _draw_filter(self) -> None:
        """Show a banner while a filter is active, so that a partial table is not mistaken for a complete one."""
        kinds = [f"with “{self.wanted}”"] if self.wanted else []
        kinds += ["with problems"] if self.only_problems and self.tab == "board" else []
        self.screen_stack[0].query_one("#filter").display = bool(kinds)
        text = f" FILTER: only rows {' and '.join(kinds)}   Esc: all rows "
        self._put("#filter", Text(text, self.styles_by_word.get("mark", Style()) + Style(reverse=True)))

    def _handle_layout_refresh(self, _: Screen[object]) -> None:
        """Resize the table and the detail pane if the available height has changed.

        After a terminal resize, the height is final only once the other widgets have been laid out.
        """
        if self.is_running and self.screen_stack and self._available_height() != self._shared:
            self._divide_height()

    def _available_height(self) -> int:
        """Return the number of lines available between the header and the footer."""
        around = [one for one in map(self.screen_stack[0].query_one, _AROUND) if one.display]
        return self.size.height - sum(one.outer_size.height for one in around)

    def _divide_height(self) -> None:
        """Split the screen height between the table and the detail pane, hiding the pane if too little is left."""
        if not self.is_running or not self.screen_stack:
            return
        main = self.screen_stack[0]
        beside, tabs = main.query_one(Beside), main.query_one(TabbedContent)
        grids = list(main.query("#boards Grid").results(Grid)) if self.tab == "board" else [self.grid()]
        needed = max(1, *(len(grid.rows) for grid in grids)) + _AROUND_ROWS + (len(self.views) > 1)
        self._shared = self._available_height()
        beside.set_available_height(self._shared - needed)
        tabs.styles.height = needed if beside.display else "1fr"
        self._update_detail_pane()

    def _update_detail_pane(self) -> None:
        row, beside = self.under_cursor(), self.screen_stack[0].query_one(Beside)
        if row is None or self.view.shown.cib is None:
            beside.ask(None, self.view.events())
            return
        board, node = self.view.shown.board, self.selected_node()
        names = {row.subject} | ({node.name} if node is not None and row.kind == "node" else set())
        inside = [r for r in board.resources if r.key == row.key] if self.tab == "board" else []
        for top in inside:
            names |= board.parts(top)
        problems, notices = (
            [f"  {each.render_message(self.format_command)}" for each in found]
            for found in (self.view.problems(), self.view.notices())
        )
        told = [*(["Problems", *problems] if problems else []), *(["Notices", *notices] if notices else [])]
        question = DetailRequest(
            self.view.shown,
            row,
            node.name if node is not None else "",
            names,
            self.tab,
            [*(told or [self.view.empty_problems_text.capitalize()]), *self._next_step(bool(told))],
            replay.records if (replay := self.view.watched.replay) is not None else None,
        )
        beside.ask(question, self.view.events())

    def _next_step(self, troubled: bool) -> list[str]:
        """Return a hint on what to do next if there is an uncommitted draft or the cluster has no services."""
        if count := self.view.drafted:
            what = "1 change is" if count == 1 else f"{count} changes are"
            return ["", f"{what} not committed: ^S reviews and commits, 0 resumes editing."]
        if troubled:
            return []
        runs = any(not is_fence_agent(resource.agent) for resource in self.view.shown.board.resources)
        return [] if runs or not self.can_change else ["", "This cluster runs no service yet: a adds one."]

    def draw_header(self) -> None:
        if not self.is_running or not self.screen_stack:
            return
        now, main = time.time(), self.screen_stack[0]
        view, styles, width = self.view, self.styles_by_word, self.size.width - 2
        age = self.feeds[self.current].age
        read_only = self.read_only or view.watched.operator is None
        text = header_text(view, age, now, styles, read_only, self.busy, width)
        self._put("#header", text)
        self._put("#problems-line", self._problems(now, width))
        self._put("#footer", footer_text(styles, commands_for_tab(self.tab, self.can_change), size=self.size))
        elsewhere: list[tuple[int, Text]] = []
        for index, one in enumerate(self.views):
            stale = bool(one.trouble) and one.is_present
            self.board_grid(index).restyle(stale_palette(styles) if stale else styles)
            card = main.query_one(f"#card-{index}", Static)
            seen = self.tab == "board" and bool(main.query_one(f"#cluster-{index}").display)
            age = self.feeds[index].age
            if len(self.views) > 1:
                room = max(card.size.width - 2, 20)
                self._put(f"#card-{index}", cluster_summary_text(one, age, index == self.current, styles, room))
            if not seen and index != self.current:
                elsewhere.append((urgency(one), cluster_summary_text(one, age, False, styles, width)))
        hidden = [card for _, card in elsewhere]
        if len(hidden) > _MAX_OFFSCREEN_LINES:
            worst = [card for _, card in sorted(elsewhere, key=lambda each: each[0])][: _MAX_OFFSCREEN_LINES - 1]
            more = f"  … and {len(hidden) - len(worst)} more clusters   C: all of them"
            hidden = [*worst, Text(more, styles.get("mark", Style()))]
        elif hidden:
            hidden[-1].append("   o: next cluster")
        main.query_one("#elsewhere").display = bool(hidden)
        self._put("#elsewhere", Text("\n").join(hidden))

    def _put(self, selector: str, text: Text) -> None:
        """Update a widget if its text has changed. Recompute the layout only if the number of lines differs."""
        before = self._shown.get(selector)
        if text != before or before.spans != text.spans or before.style != text.style:
            self._shown[selector] = text
            layout = before is None or before.plain.count("\n") != text.plain.count("\n")
            self.screen_stack[0].query_one(selector, Static).update(text, layout=layout)
            if layout:
                self.call_after_refresh(self._divide_height)

    def _problems(self, now: float, width: int) -> Text:
        if self.view.shown.cib is None:
            return Text()  # no data yet
        height = self.size.height
        most = 2 if height < 20 else 4 if height < 40 else 8
        stale = self.view.trouble and self.view.is_present
        styles = stale_palette(self.styles_by_word) if stale else self.styles_by_word
        under_way = group_pending_starts(self.view.shown.board)
        without = self.view.empty_problems_text
        return problems_text(self.view.findings(), now, most, styles, self.format_command, width, under_way, without)

    # -- events of widgets --------------------------------------------------------------------------------------

    def on_tabbed_content_tab_activated(self) -> None:
        self.draw()

    def on_grid_chosen(self) -> None:
        if len(self.screen_stack) == 1:  # other screens handle their own tables
            self.action_story()

    def on_descendant_focus(self) -> None:
        if not self.screen_stack:
            return  # the monitor is exiting
        focused = self.focused
        if isinstance(focused, Grid) and (focused.id or "").startswith("board-"):
            index = int((focused.id or "").removeprefix("board-"))
            if index != self.current:
                self.current = index
                self.draw_header()

    def on_grid_moved(self) -> None:
        self._update_detail_pane()

    def on_resize(self) -> None:
        self.draw()

    def action_next_theme(self) -> None:
        names = [theme.name for theme in THEMES]
        here = names.index(self.theme) if self.theme in names else -1
        self.theme = names[(here + 1) % len(names)]
        self.notify(f"theme {self.theme}")

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool | None:
        """Return whether a key binding is enabled on the current screen.

        Dialogs disable all of the main screen's keys; other screens keep only the global ones.
        """
        known = next((c for c in COMMANDS if c.action.partition("(")[0] == action), None)
        if known is None or len(self.screen_stack) == 1:
            return True
        return known.everywhere and len(self.screen_stack) == 2 and not isinstance(self.screen, ModalScreen)
