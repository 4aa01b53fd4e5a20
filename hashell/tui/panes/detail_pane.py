"""The pane below the table, which shows details and recent events for the selected row."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Sequence

from rich.text import Text
from textual.app import ComposeResult
from textual.containers import Horizontal
from textual.timer import Timer
from textual.widget import Widget

from hashell.history.history_files import Records
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.events import Event
from hashell.model.values.dates import format_local_time
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.table_rows.details import explain_non_resource, is_all_nodes_row, is_resource_row
from hashell.tui.widgets.grid import Row
from hashell.tui.widgets.wrapped_text import render_lines
from hashell.why.detail_report import DetailReport, build_resource_details

# Minimum height at which the pane is shown.
MIN_PANE_HEIGHT = 5
# Minimum width at which events are shown next to the details.
_WIDE = 120
# Seconds after which details that lag behind the table are marked as outdated.
_OUTDATED_SECONDS = 0.7
_OLD = "(outdated; refreshing …)"
# Seconds that the cursor must rest before details are computed, and the pause afterwards as a multiple of the CPU time
# used.
_CALM, _REST = 0.2, 2.0


@dataclass(frozen=True, eq=False)
class DetailRequest:
    """The table selection (row and node column) that the detail pane should describe.

    `names` holds the name of the selected node or resource. For a group or clone, it also holds the ids of the members.
    """

    shot: Snapshot
    row: Row
    node: str = ""
    names: Collection[str] = ()
    tab: str = "board"
    instead: Sequence[str] = ()  # fallback text for a row without details
    records: Records | None = None  # saved scheduler inputs and logs

    @property
    def whole(self) -> bool:
        """Whether the detail pane repeats the selected row's text in full, as on every tab but the status table."""
        return self.tab != "board"

    def is_like(self, other: DetailRequest | None) -> bool:
        """Return whether the detail pane would show the same text for `other` as for this selection and state.

        New results of successful monitor operations do not count as a difference.
        """
        return other is not None and self._depends_on() == other._depends_on()

    def _depends_on(self) -> tuple[object, ...]:
        board = self.shot.board
        # A node's details list its resources, and where they moved after it was fenced.
        about = [view for view in board.resources if view.id in self.names or self.row.kind == "node"]
        return (
            self.row,
            self.node,
            self.instead,
            board.nodes,
            board.failures,
            board.fencing,
            about,
            _scheduler_fingerprint(self.shot),
        )

    @property
    def selects_all_nodes(self) -> bool:
        """Whether the cursor is on the table row that shows all nodes' states, without selecting any one node."""
        return is_all_nodes_row(self.row, self.node) and not self.whole

    def answer(self) -> list[str]:
        """Return the lines that the monitor's detail pane shows for the selected table row. This may be slow."""
        lines = ["  ".join(text for text, _ in self.row.cells if text)] if self.whole else []
        try:
            story = self._build_details()
        except HashellError as error:
            return [*lines, str(error)]
        if story is None:
            return lines or [*self.instead]
        return [*lines, *([""] if lines else []), story.title, *story.text().splitlines()]

    def _build_details(self) -> DetailReport | None:
        row, shot = self.row, self.shot
        if shot.cib is None:
            return None
        # Parsing a large log takes seconds and hundreds of megabytes each time it grows, so logs are read only on
        # Enter.
        decisions = self.records and self.records.without_logs()
        if is_resource_row(shot, row):
            return build_resource_details(shot, row.subject, self.node)
        return explain_non_resource(shot, row, self.node, self.tab, decisions)


def _scheduler_fingerprint(shot: Snapshot) -> tuple[object, ...]:
    """Return a value that changes whenever the configuration or a transient node attribute does.

    The detail pane uses it to detect that its explanation of a scheduler decision is outdated, even if the status table
    looks the same.
    """
    if shot.cib is None:
        return ()
    pairs = shot.cib.iterfind("status/node_state/transient_attributes/instance_attributes/nvpair")
    return shot.cib.get("admin_epoch"), shot.cib.get("epoch"), [(each.get("id"), each.get("value")) for each in pairs]


class Lines(Widget):
    """A text widget that truncates to its height and reports the number of omitted lines."""

    def __init__(self, id: str) -> None:
        super().__init__(id=id)
        self._lines: Sequence[str] = ()
        self._old = False

    def tell(self, lines: Sequence[str]) -> None:
        if lines != self._lines or self._old:
            self._lines, self._old = lines, False
            self.refresh()

    def age(self) -> None:
        """Mark the detail pane's text as possibly outdated, and redraw the pane."""
        self._old = bool(self._lines)
        self.refresh()

    def render(self) -> Text:
        width, room = self.content_size
        shown = render_lines([_OLD, *self._lines] if self._old else self._lines, width)
        return Text("\n").join(truncate_lines(shown, room))


def truncate_lines(shown: list[Text], room: int) -> list[Text]:
    """Truncate text to a maximum number of lines, ending with a count of the omitted ones.

    A heading whose content is cut off is dropped too.
    """
    if len(shown) <= room:
        return shown
    kept = shown[: max(room - 1, 0)]
    while len(kept) > 1 and (kept[-1].style or not kept[-1].plain):
        kept.pop()
    return [*kept, Text(f"… {len(shown) - len(kept)} more lines: Enter shows all", "dim")]


class Beside(Horizontal):
    """The pane that shows details and recent events for the selected table row.

    The details are computed only after the cursor has stopped moving, and for only one row at a time.
    """

    DEFAULT_CSS = """
    Beside { display: none; height: 1fr; border-top: solid $panel; padding: 0 1; }
    Beside Lines { width: 1fr; height: 100%; }
    Beside #beside-events { padding: 0 0 0 2; }
    """

    def __init__(self) -> None:
        super().__init__(id="beside")
        self._asked: DetailRequest | None = None
        self._new = asyncio.Event()
        self._since: Timer | None = None  # runs while newer details are being computed

    def compose(self) -> ComposeResult:
        yield Lines("beside-story")
        yield Lines("beside-events")

    def on_mount(self) -> None:
        self.run_worker(self._compute_details(), group="beside")

    def set_available_height(self, lines: int) -> None:
        """Show the pane if at least its minimum height is available, and hide it otherwise."""
        self.display = lines >= MIN_PANE_HEIGHT
        self.query_one("#beside-events").display = self.app.size.width >= _WIDE

    def ask(self, question: DetailRequest | None, events: Sequence[Event]) -> None:
        """Update the detail pane for the selected row: recent events at once, and details when they are computed.

        The request is None if the table is empty.
        """
        if not self.display:
            return
        if question is None:
            self._asked = None
            self._answered(())
            self.query_one("#beside-events", Lines).tell(event_lines("", (), events))
            return
        about = question.row.subject.partition(":")[0] or question.node
        self.query_one("#beside-events", Lines).tell(event_lines(about, question.names, events))
        if question.is_like(self._asked):
            return
        self._asked = question
        if question.selects_all_nodes:
            self._answered([*question.instead])
            return
        self._new.set()
        if self._since is None:
            self._since = self.set_timer(_OUTDATED_SECONDS, self.query_one("#beside-story", Lines).age)

    async def _compute_details(self) -> None:
        while True:
            await self._new.wait()
            self._new.clear()
            await asyncio.sleep(_CALM)
            question = self._asked
            if question is None or question.selects_all_nodes or self._new.is_set():
                continue
            began = time.process_time()
            lines = await asyncio.to_thread(question.answer)
            if question is self._asked:
                self._answered(lines)
            await asyncio.sleep((time.process_time() - began) * _REST)

    def _answered(self, lines: Sequence[str]) -> None:
        if self._since is not None:
            self._since.stop()
            self._since = None
        for story in self.query("#beside-story").results(Lines):  # the monitor may be exiting
            story.tell(lines)


def event_lines(subject: str, names: Collection[str], events: Sequence[Event]) -> list[str]:
    """Format the events of the selected resource or node, followed by all other events, each newest first.

    A resource's events include those of its members.
    """
    about = [event for event in events if subject and event.subject.partition(":")[0] in names]
    others = [event for event in events if event not in about]
    told = [(f"Events for {subject}", about)] if about else []
    lines: list[str] = []
    for title, found in (*told, ("Other events" if about else "Recent events", others)):
        if found or not lines:
            shown = [f"  {format_local_time(event.when)} {event.text}" for event in reversed(found)]
            lines += [*([""] if lines else []), title, *shown]
    return lines
