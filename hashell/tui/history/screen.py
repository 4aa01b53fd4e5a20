"""The history screen, which lists events newest first. Enter explains one, and `d` compares two points in time."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from typing import ClassVar

from lxml import etree
from rich.style import Style
from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import VerticalScroll
from textual.screen import Screen
from textual.widgets import Static

from hashell.client.fencing.history import FencingEvent
from hashell.history.live_records import PERIOD
from hashell.model.values.dates import format_local_time
from hashell.status.dashboard.notices import format_problem_count
from hashell.tui.cluster_view import ClusterView
from hashell.tui.history.filters import HistoryFilter, filter_choices, parts_of
from hashell.tui.history.loader import HistoryLoader, history_location
from hashell.tui.history.timeline.entries import Kind, TimelineEntry, age, merge_timeline
from hashell.tui.key_bindings import Command
from hashell.tui.panes.header import HeaderItem, footer_text, heading_text
from hashell.tui.screens.pages import Page
from hashell.tui.screens.pick_list import PickList
from hashell.tui.widgets.grid import Grid, Row

COMMANDS = (
    Command("enter", "explain", "Explain", "explain the selected event", "View", "Enter", footer=1),
    Command(
        "d", "compare", "Compare", "mark an event, or compare the selected event with the marked one", "View", footer=1
    ),
    Command(
        "slash",
        "choose",
        "Show only",
        "filter the history by node, resource, event type or text",
        "View",
        "/",
        footer=1,
    ),
    Command(
        "escape", "back", "Back", "clear the marked event or the filter, or leave the history", "View", "Esc", footer=1
    ),
)
# Each request for older events multiplies the period by _FURTHER; request number _ALL loads everything.
_FURTHER, _ALL = 6.0, 3
# Events older than this many seconds are dimmed.
_OLD = 86400.0
# Minimum screen height for the detail pane.
_HIGH = 34
# Seconds that the cursor must rest before details are requested.
_DEBOUNCE_SECONDS = 0.25
_NOW, _OLDER = "now", "older"


def _clock(when: float, now: float) -> str:
    """Format a time compactly, omitting the date if it is today and the year if it is the current one."""
    text, today = format_local_time(when), format_local_time(now)
    return text[11:] if text[:10] == today[:10] else text[5:16] if text[:4] == today[:4] else text[:16]


class HistoryScreen(Screen[None]):
    """The history screen. It opens with the events seen in this session, while a child process loads the rest."""

    DEFAULT_CSS = """
    HistoryScreen > #past-header, HistoryScreen > #past-keys { height: 1; padding: 0 1; background: $panel; }
    HistoryScreen > #past-header { height: auto; }
    HistoryScreen > #past-state { height: 1; padding: 0 1; }
    HistoryScreen > #past-keys { link-style: none; link-style-hover: bold; }
    HistoryScreen > VerticalScroll { height: 1fr; border-top: solid $panel; padding: 0 1; display: none; }
    HistoryScreen.high > VerticalScroll { display: block; }
    HistoryScreen.high > Grid { height: 2fr; }
    """
    BINDINGS: ClassVar = [
        *(Binding(command.key, command.action, command.title) for command in COMMANDS),
        Binding("q,H", "dismiss", "Board"),
    ]

    def __init__(self, view: ClusterView, styles: dict[str, Style]) -> None:
        super().__init__()
        self._view, self._styles = view, styles
        self._historian = HistoryLoader(self.draw)
        self._start, self._steps = time.time() - PERIOD, 0
        self._choice = HistoryFilter()
        self._marked: TimelineEntry | None = None
        self._moments: dict[str, TimelineEntry] = {}
        self._drawn: object = None  # state at the last periodic redraw
        self._explained = ""  # key of the row in the detail pane, plus the problems for the "now" row

    def compose(self) -> ComposeResult:
        yield Static(id="past-header", markup=False)
        yield Static(id="past-state", markup=False)
        yield Grid("past-grid", ("When", "Ago", "What", "Event"), empty="no events yet")
        with VerticalScroll(can_focus=False):
            yield Static(id="past-about", markup=False)
        yield Static(footer_text(self._styles, COMMANDS, "screen"), id="past-keys", markup=False)

    def on_mount(self) -> None:
        grid = self.query_one(Grid)
        grid.restyle(self._styles)
        grid.focus()
        self._read()
        self.draw()
        self.set_interval(1.0, self._follow)

    def on_resize(self) -> None:
        self.set_class(self.size.height >= _HIGH, "high")

    # -- drawing ------------------------------------------------------------------------------------------------

    def _read(self) -> None:
        """Start or restart loading the history for the current period."""
        kind, what = history_location(self._view.watched, [node.name for node in self._view.live.board.nodes])
        self.run_worker(self._historian.run(kind, what, self._start), group="read", exclusive=True)

    def _follow(self) -> None:
        """Redraw the history after each cluster update, and once a minute to keep relative times current."""
        mark = self._view.live.when, self._view.trouble, self._historian.whole, int(time.time() // 60)
        if mark != self._drawn:
            self._drawn = mark
            self.draw()

    def draw(self) -> None:
        """Redraw the history screen's list of cluster events, keeping the same event selected."""
        if not self.is_attached:
            return
        now, board = time.time(), self._view.live.board
        line = merge_timeline(self._historian.moments(), self._view.events(), self._historian.until)
        shown = self._choice.of((one for one in line if one.when >= self._start), parts_of(board))
        self._moments = {one.key: one for one in shown}
        rows = [self._row(one, now) for one in self._moments.values()]
        present = Row(_NOW, (("now", "head"), ("", ""), ("", ""), (self._present(), "")), _NOW)
        grid = self.query_one(Grid)
        grid.show([present, *rows, *self._older()])
        self._update_detail_pane()
        self.query_one("#past-header", Static).update(self._header())
        self.query_one("#past-state", Static).update(self._state())

    def _row(self, one: TimelineEntry, now: float) -> Row:
        old = now - one.when > _OLD
        mark = "◆ " if self._marked is not None and one.key == self._marked.key else ""
        word = "bad" if one.bad and not old else "dim" if old or one.kind is Kind.LOG else ""
        cells = (
            (_clock(one.when, now), "dim"),
            (age(one.when, now), "dim"),
            (one.kind, "mark"),
            (mark + one.text, word),
        )
        return Row(one.key, cells, one.kind, when=one.when)

    def _present(self) -> str:
        return format_problem_count(len(self._view.problems()), len(self._view.notices()))

    def _older(self) -> list[Row]:
        """Return a list with the history table's "older" row, which the user selects to load earlier events.

        The list is empty while events are still loading, or if the displayed period has no start time.
        """
        if not self._start or not self._historian.whole:
            return []
        text = f"from before {format_local_time(self._start)}: Enter reads more"
        return [Row(_OLDER, (("older", "head"), ("", ""), ("", ""), (text, "mark")), _OLDER)]

    def _header(self) -> Text:
        time_shown = HeaderItem(f"since {format_local_time(self._start)}" if self._start else "full history", rank=3)
        if self._marked is not None:
            time_shown = HeaderItem(
                f" ◆ {format_local_time(self._marked.when)}: d on another event compares ", "marked"
            )
        pieces = [HeaderItem(self._view.name, "title", 2), HeaderItem("history", rank=1), time_shown]
        return heading_text(self._view, pieces, self.app.size.width - 2, self._styles)

    def _state(self) -> Text:
        """Render the status line: the active filter, loading progress and missing sources."""
        line = Text(no_wrap=True, overflow="ellipsis")
        if self._choice:
            mark = self._styles.get("mark", Style()) + Style(reverse=True)
            line.append(f" FILTER: {self._choice}   Esc: all ", mark).append("   ")
        if not self._historian.whole:
            line.append("reading …   ", self._styles.get("mark", Style()))
        if self._historian.gaps:
            line.append(f"without {'; '.join(self._historian.gaps)}", self._styles.get("warn", Style()))
        return line

    def on_grid_moved(self) -> None:
        self._update_detail_pane()

    def _update_detail_pane(self) -> None:
        """Update the detail pane if the selection has changed."""
        row = self.query_one(Grid).row
        mark = "\n".join([row.key, *(self._problems() if row.kind == _NOW else ())]) if row is not None else ""
        if row is not None and mark != self._explained and self.has_class("high"):
            self._explained = mark
            self.run_worker(self._load_details(row), group="more", exclusive=True)

    async def _load_details(self, row: Row) -> None:
        await asyncio.sleep(_DEBOUNCE_SECONDS)
        one = self._moments.get(row.key)
        lines = await self._lines_of(one) if one is not None else self._problems() if row.kind == _NOW else []
        self.query_one("#past-about", Static).update("\n".join(lines))

    def _problems(self) -> list[str]:
        return [problem.text for problem in self._view.findings()] or ["There are no problems."]

    # -- actions ------------------------------------------------------------------------------------------------

    def on_grid_chosen(self) -> None:
        self.action_explain()

    def action_explain(self) -> None:
        row = self.query_one(Grid).row
        if row is None:
            return
        if row.kind == _OLDER:
            self._steps += 1
            self._start = 0.0 if self._steps == _ALL else time.time() - PERIOD * _FURTHER**self._steps
            self._read()
            self.draw()
        elif row.kind == _NOW:
            self.app.push_screen(Page("Now", self._problems()))
        elif (one := self._moments.get(row.key)) is not None:
            self.run_worker(self._explain(one), group="ask", exclusive=True)

    async def _explain(self, one: TimelineEntry) -> None:
        self.app.push_screen(Page(f"{one.kind} of {format_local_time(one.when)}", await self._lines_of(one)))

    async def _lines_of(self, one: TimelineEntry) -> list[str]:
        return await self._historian.explain(one, self._fencing_of(one))

    def _fencing_of(self, one: TimelineEntry) -> FencingEvent | None:
        """Return the fencer's record that matches a fencing event in the timeline, if any."""
        known = self._view.live.board.fencing if one.kind is Kind.FENCING else ()
        near = (event for event in known if abs(event.when - one.when) <= 10 and event.target in one.text)
        return next(near, None)

    def action_compare(self) -> None:
        row = self.query_one(Grid).row
        if row is None or row.kind == _OLDER:
            return
        one = self._moments.get(row.key) or TimelineEntry(time.time(), Kind.CLUSTER, _NOW)
        marked, self._marked = self._marked, None
        if marked is None:
            self._marked = one
        elif marked.key != one.key:
            self.run_worker(self._compare(sorted((marked, one), key=lambda each: each.when)), group="ask")
        self.draw()

    async def _compare(self, ends: Sequence[TimelineEntry]) -> None:
        cib = self._view.live.cib
        told: list[dict[str, object]] = [
            {"cib": etree.tostring(cib, encoding="unicode")}
            if one.text == _NOW and cib is not None
            else {"when": one.when}
            for one in ends
        ]
        lines = await self._historian.compare(told)
        self.app.push_screen(
            Page(f"{format_local_time(ends[0].when)} and {format_local_time(ends[1].when)} compared", lines)
        )

    def action_choose(self) -> None:
        board = self._view.live.board

        def chosen(value: str | None) -> None:
            if value is not None:
                self._choice = self._choice.with_item(value)
                self.draw()

        hint = "a node, resource, event type or any text"
        self.app.push_screen(
            PickList("Filter the history", lambda text: filter_choices(board, text), hint=hint), chosen
        )

    def action_back(self) -> None:
        """Handle the Back key by undoing the user's current selection or closing the history screen.

        If an event is marked for comparison, unmark it. Otherwise, if a filter is active, clear it. Otherwise close the
        screen.
        """
        if self._marked is None and not self._choice:
            self.dismiss()
        elif self._marked is not None:
            self._marked = None
        else:
            self._choice = HistoryFilter()
        self.draw()
