"""The text editor for crm statements, with the shell's highlighting, error marks and completion."""

from __future__ import annotations

from rich.style import Style
from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.message import Message
from textual.widgets import OptionList, TextArea
from textual.widgets.option_list import Option

from hashell.authoring.candidates import Candidate
from hashell.authoring.completion_cache import CompletionCache
from hashell.authoring.highlighting import ClusterLookup, Span, first_error_span, statement_spans
from hashell.authoring.partial_input import join_continuations, needs_continuation, split_partial
from hashell.authoring.statement_completion import complete_statement, statement_words
from hashell.model.secrets import redact_keeping_columns
from hashell.tui.config_editor.object_editor import Editor

# Maximum number of completions listed; typing narrows them down.
_PROPOSED = 40


class StatementArea(TextArea):
    """The text area for a statement. As at the shell prompt, Enter accepts it unless the line is continued."""

    class Moved(Message):
        """Posted to move in the completion list, or to accept a completion."""

        def __init__(self, step: int) -> None:
            super().__init__()
            self.step = step  # 0 accepts the completion

    def __init__(self, text: str, styles: dict[str, Style]) -> None:
        super().__init__(text, tab_behavior="focus", soft_wrap=True, compact=True)
        self.proposing = False
        self._word_styles = styles
        self._spans: list[Span] = []
        self._covered: tuple[str, list[str]] = ("", [""])  # cache: the text and its redacted lines

    @property
    def before_cursor(self) -> str:
        return self.get_text_range((0, 0), self.cursor_location)

    def _redacted_lines(self) -> list[str]:
        if self._covered[0] != self.text:
            self._covered = self.text, redact_keeping_columns(self.text).split("\n")
        return self._covered[1]

    def mark(self, spans: list[Span]) -> None:
        self._spans = spans
        self.notify_style_update()
        self.refresh()

    def get_line(self, line_index: int) -> Text:
        """Return a highlighted line for display, with secrets masked."""
        line = super().get_line(line_index)
        line.plain = self._redacted_lines()[line_index]
        start = sum(len(text) + 1 for text in self.document.lines[:line_index])
        for span in sorted(self._spans, key=lambda each: each.kind == "wrong"):
            if span.start < start + len(line) and span.end > start:
                style = self._word_styles.get(span.kind, Style())
                line.stylize(style, max(span.start - start, 0), min(span.end - start, len(line)))
        return line

    async def _on_key(self, event: events.Key) -> None:
        row = self.cursor_location[0]
        answer: Message | None = None
        if event.key == "enter" and not needs_continuation(self.before_cursor):
            answer = Editor.Done(self.text)
        elif event.key == "tab":  # keep the focus here; outside, the next key would run a command
            answer = self.Moved(0)
        elif event.key == "down" and self.proposing and row == self.document.line_count - 1:
            answer = self.Moved(1)
        elif event.key == "up" and self.proposing and row == 0:
            answer = self.Moved(-1)
        if answer is not None:
            event.stop()
            event.prevent_default()
            self.post_message(answer)


class _OtherObjects:
    """A view of the known objects that omits the one being edited, so that its id is not flagged as a duplicate."""

    def __init__(self, known: ClusterLookup, edited: str) -> None:
        self._known, self._edited = known, edited
        self.parse, self.parameters, self.misspelt = known.parse, known.parameters, known.misspelt

    def has(self, kind: str, name: str) -> bool | None:
        return self._known.has(kind, name) if name != self._edited else False


class TextView(Editor):
    """A widget for editing a configuration object in crm syntax, with highlighting and completion.

    `edited` is the object's id, or '' for a new object.
    """

    DEFAULT_CSS = """
    TextView StatementArea { height: auto; min-height: 3; max-height: 60%; border: none; padding: 0; }
    TextView OptionList { height: auto; max-height: 10; border: none; padding: 0; background: $surface; }
    """
    BINDINGS = [Binding("escape", "leave", "Leave")]
    keys = "Enter Done  Tab Complete  ^S Review  Esc Cancel"

    def __init__(self, text: str, knowledge: CompletionCache, styles: dict[str, Style], edited: str = "") -> None:
        super().__init__()
        self._text, self._knowledge, self._styles, self._edited = text, knowledge, styles, edited
        self._others = _OtherObjects(knowledge, edited)
        self._proposals: list[Candidate] = []
        self._seen: tuple[str, object] = ("", None)  # text and cursor position last analysed

    def compose(self) -> ComposeResult:
        yield StatementArea(self._text, self._styles)
        proposals = OptionList(markup=False)
        proposals.can_focus = False
        yield proposals

    @property
    def area(self) -> StatementArea:
        return self.query_one(StatementArea)

    def focus_first(self) -> None:
        self.area.focus()
        self.area.move_cursor(self.area.document.end)

    def renew(self) -> None:
        """Refresh highlighting and completions after new agent metadata has arrived."""
        if self.is_mounted:
            self._look()

    def on_text_area_changed(self) -> None:
        self._analyse_if_changed()
        text = self.area.text
        self.post_message(self.Changed(text if text.strip() else None))

    def on_text_area_selection_changed(self) -> None:
        self._analyse_if_changed()

    def _analyse_if_changed(self) -> None:
        now = self.area.text, self.area.cursor_location
        if now != self._seen:  # one key triggers both a text and a selection event
            self._seen = now
            self._look()

    def _look(self) -> None:
        """Analyse the typed crm statement, and update its highlighting, completions and error message."""
        area = self.area
        spans = statement_spans(area.text, self._others)
        area.mark(spans)
        words, current = split_partial(join_continuations(area.before_cursor))
        found = complete_statement(self._knowledge, words, current) if words else statement_words()
        unique = {each.text: each for each in found if each.text.startswith(current) and each.text != current}
        if list(unique.values()) != self._proposals:
            self._propose(list(unique.values()))
        fault = first_error_span(spans)
        self.post_message(self.Explained(fault.message if fault is not None else ""))

    def _propose(self, found: list[Candidate]) -> None:
        self._proposals = found
        self.area.proposing = bool(found)
        listed = self.query_one(OptionList)
        listed.clear_options()
        listed.add_options([Option(_proposal(each)) for each in found[:_PROPOSED]])
        listed.highlighted = 0 if found else None
        listed.display = bool(found)

    def on_statement_area_moved(self, event: StatementArea.Moved) -> None:
        listed = self.query_one(OptionList)
        if event.step > 0:
            listed.action_cursor_down()
        elif event.step < 0:
            listed.action_cursor_up()
        elif listed.highlighted is not None:
            self._take(self._proposals[listed.highlighted])

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        event.stop()
        self._take(self._proposals[event.option_index])

    def _take(self, proposal: Candidate) -> None:
        """Replace the word being typed with a completion."""
        area = self.area
        _, current = split_partial(join_continuations(area.before_cursor))
        row, column = area.cursor_location
        ending = "" if proposal.text.endswith(("=", ":", "/")) else " "
        area.replace(proposal.text + ending, (row, column - len(current)), (row, column))
        area.focus()

    def whole(self) -> str:
        return self.area.text

    @property
    def is_typed(self) -> bool:
        return self.area.text != self._text

    def again(self) -> TextView:
        return TextView(self.area.text, self._knowledge, self._styles, self._edited)


def _proposal(candidate: Candidate) -> Text:
    text = Text(candidate.text, no_wrap=True, overflow="ellipsis")
    return text.append(f"  {candidate.about}", Style(dim=True)) if candidate.about else text


def highlight_statement(text: str, knowledge: CompletionCache, styles: dict[str, Style]) -> Text:
    """Return `text` with syntax highlighting, for read-only display."""
    shown = Text(text)
    for span in statement_spans(text, knowledge):
        if span.kind != "wrong":
            shown.stylize(styles.get(span.kind, Style()), span.start, span.end)
    return shown
