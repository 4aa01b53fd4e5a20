"""The pane in the room that a table leaves: the story of what is under its cursor, and what happened to that."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Sequence

from rich.text import Text
from textual.app import ComposeResult
from textual.containers import Horizontal
from textual.timer import Timer
from textual.widget import Widget

from hashell.lightclass import dataclass
from hashell.model.dates import stamp
from hashell.model.diagnostics import HashellError
from hashell.model.events import Event
from hashell.status.board.snapshot import Snapshot
from hashell.status.history.records import Records
from hashell.status.why.story import Story, element_story, fencing_story, node_story, resource_story
from hashell.tui.grid import Row
from hashell.tui.prose import prose
from hashell.tui.telling import fencing_of

#: Fewer lines are not worth a pane.
LEAST = 5
#: From this width on events stand beside the story.
_WIDE = 120
#: A story that is older than the table says so after so many seconds.
_PATIENCE = 0.7
_OLD = "(a moment ago; looking again …)"
#: The cursor has to rest so long, in seconds, before a story is computed; then this many times what that took.
_CALM, _REST = 0.2, 2.0


@dataclass(frozen=True, eq=False)
class Question:
    """What is under the cursor: a row, and the node of its column. `names`: what the row is about, parts included."""

    shot: Snapshot
    row: Row
    node: str = ""
    names: Collection[str] = ()
    tab: str = "board"
    instead: Sequence[str] = ()  #: what is told where the cursor is on nothing in particular
    records: Records | None = None  #: what is kept of the past

    @property
    def whole(self) -> bool:
        """Whether the row itself is told, as it may be longer than the screen is wide."""
        return self.tab != "board"

    def is_like(self, other: Question | None) -> bool:
        """Whether the answer would be the same: results of monitors that went well change nothing."""
        return other is not None and self._depends_on() == other._depends_on()

    def _depends_on(self) -> tuple[object, ...]:
        board = self.shot.board
        # The story of a node tells what runs there, and where that went when it was fenced.
        about = [view for view in board.resources if view.id in self.names or self.row.kind == "node"]
        return (
            self.row,
            self.node,
            self.instead,
            board.nodes,
            board.failures,
            board.fencing,
            about,
            _decisive(self.shot),
        )

    @property
    def is_of_all(self) -> bool:
        """Whether there is no story to be looked up."""
        return self.row.kind == "node" and not (self.node or self.row.subject) and not self.whole

    def answer(self) -> list[str]:
        """The row as a whole, and the story. It may take a while."""
        lines = ["  ".join(text for text, _ in self.row.cells if text)] if self.whole else []
        try:
            story = self._story()
        except HashellError as error:
            return [*lines, str(error)]
        if story is None:
            return lines or [*self.instead]
        return [*lines, *([""] if lines else []), story.title, *story.text().splitlines()]

    def _story(self) -> Story | None:
        row, shot = self.row, self.shot
        if shot.cib is None:
            return None
        # A large log takes seconds and hundreds of megabytes, anew for each line that it gains: that waits for Enter.
        decisions = self.records and self.records.without_logs()
        if self.tab == "fencing" and (event := fencing_of(shot, row)) is not None:
            return fencing_story(event, decisions)
        if row.kind == "node" and (self.node or row.subject):
            return node_story(shot, self.node or row.subject, records=decisions)
        if row.kind == "constraint":
            return element_story(shot, row.subject)
        known = any(r.id.partition(":")[0] == row.subject.partition(":")[0] for r in shot.board.resources)
        return resource_story(shot, row.subject, self.node) if row.kind in ("resource", "failure") and known else None


def _decisive(shot: Snapshot) -> tuple[object, ...]:
    """What decides and is not on the board: the configuration, and attributes such as fail counts."""
    if shot.cib is None:
        return ()
    pairs = shot.cib.iterfind("status/node_state/transient_attributes/instance_attributes/nvpair")
    return shot.cib.get("admin_epoch"), shot.cib.get("epoch"), [(each.get("id"), each.get("value")) for each in pairs]


class Lines(Widget):
    """As many lines as there is room for; where there are more, the last one says so."""

    def __init__(self, id: str) -> None:
        super().__init__(id=id)
        self._lines: Sequence[str] = ()
        self._old = False

    def tell(self, lines: Sequence[str]) -> None:
        if lines != self._lines or self._old:
            self._lines, self._old = lines, False
            self.refresh()

    def age(self) -> None:
        """What is told here may be so no more."""
        self._old = bool(self._lines)
        self.refresh()

    def render(self) -> Text:
        width, room = self.content_size
        shown = prose([_OLD, *self._lines] if self._old else self._lines, width)
        return Text("\n").join(fitting(shown, room))


def fitting(shown: list[Text], room: int) -> list[Text]:
    """As many lines as there is room for, without a heading that has nothing below it."""
    if len(shown) <= room:
        return shown
    kept = shown[: max(room - 1, 0)]
    while len(kept) > 1 and (kept[-1].style or not kept[-1].plain):
        kept.pop()
    return [*kept, Text(f"… {len(shown) - len(kept)} more lines: Enter tells all", "dim")]


class Beside(Horizontal):
    """Tells what it is asked; while the cursor moves it waits, and one story is computed at a time."""

    DEFAULT_CSS = """
    Beside { display: none; height: 1fr; border-top: solid $panel; padding: 0 1; }
    Beside Lines { width: 1fr; height: 100%; }
    Beside #beside-events { padding: 0 0 0 2; }
    """

    def __init__(self) -> None:
        super().__init__(id="beside")
        self._asked: Question | None = None
        self._new = asyncio.Event()
        self._since: Timer | None = None  #: runs while a newer story is being looked up

    def compose(self) -> ComposeResult:
        yield Lines("beside-story")
        yield Lines("beside-events")

    def on_mount(self) -> None:
        self.run_worker(self._tell(), group="beside")

    def give_room(self, lines: int) -> None:
        """Be there where so many lines are left, unless that is too little."""
        self.display = lines >= LEAST
        self.query_one("#beside-events").display = self.app.size.width >= _WIDE

    def ask(self, question: Question | None, events: Sequence[Event]) -> None:
        """Show the events at once, and the story when it is known. None: the table is empty."""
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
        if question.is_of_all:
            self._answered([*question.instead])
            return
        self._new.set()
        if self._since is None:
            self._since = self.set_timer(_PATIENCE, self.query_one("#beside-story", Lines).age)

    async def _tell(self) -> None:
        while True:
            await self._new.wait()
            self._new.clear()
            await asyncio.sleep(_CALM)
            question = self._asked
            if question is None or question.is_of_all or self._new.is_set():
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
        for story in self.query("#beside-story").results(Lines):  # the monitor may be ending
            story.tell(lines)


def event_lines(subject: str, names: Collection[str], events: Sequence[Event]) -> list[str]:
    """What happened to it and its parts, newest first, and below that what else happened. '' for nothing special."""
    about = [event for event in events if subject and event.subject.partition(":")[0] in names]
    others = [event for event in events if event not in about]
    told = [(f"What happened to {subject}", about)] if about else []
    lines: list[str] = []
    for title, found in (*told, ("What else happened" if about else "What happened last", others)):
        if found or not lines:
            shown = [f"  {stamp(event.when)} {event.text}" for event in reversed(found)]
            lines += [*([""] if lines else []), title, *shown]
    return lines
