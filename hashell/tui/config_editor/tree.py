"""The editor's tree of configuration objects by section, with markers for the draft's changes."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from rich.cells import cell_len, set_cell_size
from textual import events
from textual.binding import Binding
from textual.message import Message

from hashell.tui.draft.tree import RULES, SECTIONS, Entry
from hashell.tui.widgets.grid import Grid, Row

_WORDS = {"+": "ok", "~": "mark", "-": "bad"}


class ConfigurationTree(Grid):
    """A foldable tree of configuration objects. The cursor stays on its object when others are added or removed."""

    DEFAULT_CSS = "ConfigurationTree { overflow-x: hidden; scrollbar-size: 1 1; }"
    BINDINGS = [
        Binding("left", "fold(True)", show=False),
        Binding("right", "fold(False)", show=False),
        Binding("space", "fold", show=False),
    ]

    class Moved(Message):
        """Posted when the cursor moves."""

    def __init__(self, tree_id: str) -> None:
        super().__init__(tree_id, ("Configuration",), empty="reading …")
        self._entries: Sequence[Entry] | None = None  # None until the configuration has been read
        self._folded: set[str] = set()
        self._titled: Callable[[Entry], str] = lambda entry: entry.title

    def fill(self, entries: Sequence[Entry], titled: Callable[[Entry], str]) -> None:
        """Replace the objects in the tree. `titled` returns an object's label."""
        self._entries, self._titled = entries, titled
        self._draw()

    @property
    def entry(self) -> Entry | None:
        """The object under the cursor; None on the name of a section."""
        key = self.row.key if self.row is not None else ""
        return next((entry for entry in self._entries or () if entry.id == key), None)

    @property
    def section(self) -> str:
        """The section of the configuration tree that contains the cursor."""
        return self.row.subject if self.row is not None else SECTIONS[0]

    def _draw(self) -> None:
        rows: list[Row] = []
        for section in SECTIONS if self._entries is not None else ():
            inside = [entry for entry in self._entries or () if entry.section == section]
            folded = f"({section})" in self._folded
            marked = any(entry.mark for entry in inside) and folded
            title = f"{'▸' if folded else '▾'} {section}{'  ~' if marked else ''}"
            rows.append(Row(f"({section})", ((title, "head"),), "section", section))
            rows += [] if folded else self._rows(inside)
        self.show(rows)

    def _rows(self, entries: Sequence[Entry]) -> list[Row]:
        rows, hidden = [], -1
        for index, entry in enumerate(entries):
            if hidden >= 0 and entry.depth > hidden:
                continue
            has_parts = index + 1 < len(entries) and entries[index + 1].depth > entry.depth
            hidden = entry.depth if has_parts and entry.id in self._folded else -1
            fold = ("▸ " if hidden >= 0 else "▾ ") if has_parts else "  "
            title, mark = self._titled(entry), f" {entry.mark}" if entry.mark else ""
            if mark and entry.section == RULES:  # a marker after a long sentence would be cut off
                fold, mark = f"{entry.mark} ", ""
            text = f"{self._cut('  ' * (entry.depth + 1) + fold + title, len(mark))}{mark}"
            rows.append(Row(entry.id, ((text, _WORDS.get(entry.mark, "")),), entry.keyword, entry.section))
        return rows

    def _cut(self, text: str, behind: int) -> str:
        """Truncate a label to the tree's width, leaving the given number of columns for a suffix."""
        room = self.scrollable_content_region.width - behind - 1
        return text if not self.size.width or cell_len(text) <= room else f"{set_cell_size(text, room - 1)}…"

    def on_resize(self) -> None:
        self._draw()

    def action_fold(self, folded: bool | None = None) -> None:
        if self.row is None:
            return
        key = self.row.key
        if folded is None:
            folded = key not in self._folded
        (self._folded.add if folded else self._folded.discard)(key)
        self._draw()

    def on_click(self, event: events.Click) -> None:
        self.post_message(self.Moved())
