"""A table widget that renders only visible rows, so that frequent updates of thousands of rows stay cheap."""

from __future__ import annotations

from itertools import zip_longest

from rich.cells import cell_len, set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.binding import Binding
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip

from hashell.lightclass import dataclass

# Maximum column width in cells, except for the last column.
_WIDEST = 70
# If the table is too wide, the pinned column gets 1/_SHARE of the screen or _NAMES cells, whichever is more.
_SHARE, _NAMES = 3, 24

Cell = tuple[str, str]  # text and palette style name


@dataclass(frozen=True)
class Row:
    """A table row. `kind`, `subject` and `node` identify the cluster object that it describes."""

    key: str
    cells: tuple[Cell, ...]
    kind: str = ""
    subject: str = ""
    node: str = ""
    when: float = 0.0


class Grid(ScrollView, can_focus=True):
    """A scrollable table with a pinned header and first column. The cursor follows a row's key across updates."""

    DEFAULT_CSS = "Grid { height: 1fr; }"
    BINDINGS = [
        Binding("up", "cursor(-1)", show=False),
        Binding("down", "cursor(1)", show=False),
        Binding("pageup", "page(-1)", show=False),
        Binding("pagedown", "page(1)", show=False),
        Binding("home", "edge(0)", show=False),
        Binding("end", "edge(1)", show=False),
        Binding("left", "column(-1)", show=False),
        Binding("right", "column(1)", show=False),
    ]

    class Chosen(Message):
        """Posted when a row is double-clicked."""

    class Moved(Message):
        """Posted when the cursor moves."""

    def __init__(self, grid_id: str, columns: tuple[str, ...], *, cells: bool = False, empty: str = "nothing") -> None:
        super().__init__(id=grid_id)
        self.columns = columns
        self.rows: list[Row] = []
        self.cursor = 0
        self.column = 0
        self._cells = cells  # whether the cursor selects a cell instead of a row
        self._widths: list[int] = [cell_len(name) for name in columns]
        self._styles: dict[str, Style] = {}
        self._known_styles: dict[str, Style] = {}
        self._empty = empty
        self._hides = ""

    # -- data ---------------------------------------------------------------------------------------------------

    def show(self, rows: list[Row], columns: tuple[str, ...] | None = None, hides: str = "") -> None:
        """Replace the table's rows. `hides` describes the active filter, and is shown if no row matches."""
        if hides != self._hides:
            self._hides = hides
            self.refresh()
        if columns is not None and columns != self.columns:
            self.columns = columns
            self.column = min(self.column, len(columns) - 1)
        elif rows == self.rows:
            return
        key = self.row.key if self.row else ""
        self.rows = rows
        self._widths = widths = _measure_columns(self.columns, rows)
        self.virtual_size = Size(sum(widths) + 2 * len(widths) + 1, len(rows) + 1)
        if key and not (self.cursor < len(rows) and rows[self.cursor].key == key):
            found = next((i for i, row in enumerate(rows) if row.key == key), None)
            self.cursor = found if found is not None else min(self.cursor, max(len(rows) - 1, 0))
        self.cursor = min(self.cursor, max(len(rows) - 1, 0))
        self.refresh()

    @property
    def row(self) -> Row | None:
        return self.rows[self.cursor] if self.cursor < len(self.rows) else None

    @property
    def column_name(self) -> str:
        """The heading of the selected column, or '' if the cursor selects whole rows."""
        return self.columns[self.column] if self._cells and self.column < len(self.columns) else ""

    def go_to(self, key: str, column: str = "") -> bool:
        """Move the cursor to the row with this key, and return whether it exists."""
        found = next((i for i, row in enumerate(self.rows) if row.key == key), None)
        if found is None:
            return False
        self.cursor = found
        if column in self.columns:
            self.column = self.columns.index(column)
        self._follow()
        return True

    def restyle(self, styles: dict[str, Style]) -> None:
        if styles == self._styles:
            return
        self._styles = styles
        self._known_styles.clear()
        self.refresh()

    # -- drawing ------------------------------------------------------------------------------------------------

    @property
    def _pinned_width(self) -> int:
        """The width of the pinned first column, including padding."""
        return self._first + 3 if self._widths else 0

    @property
    def _first(self) -> int:
        """The display width of the table's first column.

        The width is capped if the table is too wide for the screen and its cursor selects individual cells. This keeps
        a long name from crowding out the other columns.
        """
        width, room = self._widths[0], self.size.width
        is_whole = sum(self._widths) + 2 * len(self._widths) <= room
        return width if is_whole or not self._cells else min(width, max(room // _SHARE, _NAMES))

    def render_line(self, y: int) -> Strip:
        width = self.size.width
        if y == 0:
            return self._add_overflow_counts(self._strip([(name, "head") for name in self.columns], width, head=True))
        index = int(self.scroll_offset.y) + y - 1
        if index < len(self.rows):
            return self._strip(list(self.rows[index].cells), width, current=index == self.cursor)
        if not self.rows and y == 1:
            text = f"  no row {self._hides}" if self._hides else f"  {self._empty}"
            said = Strip([Segment(text, self._style("warn" if self._hides else "dim"))], cell_len(text))
            return said.adjust_cell_length(width, self._style(""))
        return Strip.blank(width, self._style(""))

    def _add_overflow_counts(self, head: Strip) -> Strip:
        """Return the header line with the counts of off-screen rows and columns at its right end."""
        if not (hidden := self.hidden()):
            return head
        width = self.scrollable_content_region.width
        text = f" {hidden} "
        mark = Strip([Segment(text, self._style("mark") + Style(reverse=True))], cell_len(text))
        return Strip.join([head.crop(0, max(width - mark.cell_length, 0)), mark, head.crop(width)])

    def hidden(self) -> str:
        """Return the counts of columns and rows that are not fully visible, as `◂ 2  5 ▸  ▴ 1  7 ▾`."""
        seen = self.scrollable_content_region
        room = seen.width - self._pinned_width
        left, edge = int(self.scroll_offset.x), 0
        before = after = 0
        for size in self._widths[1:]:
            before += edge < left
            after += edge + size > left + room and edge >= left
            edge += size + 2
        above = int(self.scroll_offset.y)
        below = max(len(self.rows) - above - max(seen.height - 1, 0), 0)
        told = ((before, f"◂ {before}"), (after, f"{after} ▸"), (above, f"▴ {above}"), (below, f"{below} ▾"))
        return "  ".join(text for count, text in told if count)

    def notify_style_update(self) -> None:
        super().notify_style_update()
        self._known_styles.clear()

    def _style(self, word: str) -> Style:
        """Return a palette style combined with the widget's background. Cached, because every cell needs it."""
        found = self._known_styles.get(word)
        if found is None:
            found = self._known_styles[word] = self.rich_style + self._styles.get(word, Style())
        return found

    def _strip(self, cells: list[Cell], width: int, *, head: bool = False, current: bool = False) -> Strip:
        base = self._styles.get("cursor" if self.has_focus else "cursor-away", Style(reverse=True)) if current else None
        segments: list[Segment] = []
        for index, size in enumerate([self._first, *self._widths[1:]] if self._widths else []):
            text, word = cells[index] if index < len(cells) else ("", "")
            style = self._style(word)
            if head:
                style = self._style("columns")
            if base is not None:
                marked = not self._cells or index in (0, self.column)
                # Error cells keep their colour, so red under the cursor always means an error.
                keeps = Style(reverse=True) if word in ("bad", "loud") else base
                style += keeps if marked else self._styles.get("row", Style())
            gap = "  " if index < len(self._widths) - 1 else ""
            segments.append(
                Segment(
                    f"{'' if index else ' '}{set_cell_size(text if index else _elide_middle(text, size), size)}{gap}",
                    style,
                )
            )
        first, rest = Strip(segments[:1]), Strip(segments[1:])
        left = int(self.scroll_offset.x)
        shown = _crop_with_ellipsis(rest, left, left + max(width - self._pinned_width, 0))
        ground = self._style("columns" if head else "row" if current else "")
        return Strip.join([first, shown]).adjust_cell_length(width, ground)

    # -- moving -------------------------------------------------------------------------------------------------

    def _follow(self) -> None:
        """Scroll the cursor into view and redraw."""
        room = max(self.size.height - 1, 1)
        top = int(self.scroll_offset.y)
        if self.cursor < top:
            top = self.cursor
        elif self.cursor >= top + room:
            top = self.cursor - room + 1
        left = int(self.scroll_offset.x)
        if self._cells and self.column > 0:
            start = sum(self._widths[1 : self.column]) + 2 * (self.column - 1)
            wide = self.size.width - self._pinned_width
            if start < left:
                left = start
            elif start + self._widths[self.column] > left + wide:
                left = max(start + self._widths[self.column] - wide, 0)
        elif self._cells:
            left = 0
        self.scroll_to(left, top, animate=False, force=True)
        self.refresh()
        self.post_message(self.Moved())

    def watch_scroll_x(self, old_value: float, new_value: float) -> None:
        super().watch_scroll_x(old_value, new_value)
        self.refresh(Region(0, 0, self.size.width, self.size.height))

    def action_cursor(self, step: int) -> None:
        self.cursor = min(max(self.cursor + step, 0), max(len(self.rows) - 1, 0))
        self._follow()

    def action_page(self, step: int) -> None:
        self.action_cursor(step * max(self.size.height - 2, 1))

    def action_edge(self, end: int) -> None:
        self.action_cursor(len(self.rows) if end else -len(self.rows))

    def action_column(self, step: int) -> None:
        if self._cells:
            self.column = min(max(self.column + step, 0), len(self.columns) - 1)
            self._follow()
        else:
            self.scroll_to(x=self.scroll_offset.x + 8 * step, animate=False)

    def on_click(self, event: events.Click) -> None:
        index = int(self.scroll_offset.y) + event.y - 1
        if event.y < 1 or index >= len(self.rows):
            return
        again = index == self.cursor and event.chain > 1
        self.cursor = index
        if self._cells:
            self.column = self._column_at(event.x)
        self.refresh()
        self.post_message(self.Moved())
        if again:
            self.post_message(self.Chosen())

    def _column_at(self, x: int) -> int:
        edge = self._pinned_width
        if x < edge:
            return 0
        x += int(self.scroll_offset.x)
        for index, size in enumerate(self._widths[1:], start=1):
            edge += size + 2
            if x < edge:
                return index
        return len(self._widths) - 1

    def on_focus(self) -> None:
        self.refresh()

    def on_blur(self) -> None:
        self.refresh()


def _measure_columns(headings: tuple[str, ...], rows: list[Row]) -> list[int]:
    """Return the width that each column needs for its heading and cells."""
    widths = [cell_len(heading) for heading in headings]
    for index, cells in enumerate(zip_longest(*(row.cells for row in rows), fillvalue=("", ""))):
        widest = max(cell_len(text) for text, _ in set(cells))  # a node's column has few distinct cells
        widths[index] = max(widths[index], widest if index == len(widths) - 1 else min(widest, _WIDEST))
    return widths


def _elide_middle(text: str, size: int) -> str:
    """Shorten a name to `size` cells by eliding its middle, because similar names differ at their ends."""
    if cell_len(text) <= size:
        return text
    tail = size // 2
    return f"{set_cell_size(text, size - tail - 1)}…{text[-tail:]}"


def _crop_with_ellipsis(strip: Strip, start: int, end: int) -> Strip:
    """Crop a line, ending it with `…` if a word is cut off."""
    around = strip.crop(end - 1, end + 1)
    if end <= start or around.cell_length < 2 or " " in around.text:
        return strip.crop(start, end)
    style = next(iter(around)).style
    return Strip.join([strip.crop(start, end - 1), Strip([Segment("…", style)], 1)])
