"""The dialog that resolves a conflict between the draft and another user's commit."""

from __future__ import annotations

from collections.abc import Mapping

from rich.style import Style
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical, VerticalScroll
from textual.screen import ModalScreen
from textual.widgets import Label, Static

from hashell.tui.config_editor.colours import difference_text
from hashell.tui.draft.changes import DraftConflict
from hashell.tui.type_ahead import ConfirmationMixin
from hashell.tui.widgets.key_hints import KeyHints


class ConflictDialog(ConfirmationMixin, ModalScreen[bool | None]):
    """The conflict dialog. Its result is whether the draft's version wins, or None if cancelled."""

    DEFAULT_CSS = """
    ConflictDialog { align: center middle; }
    ConflictDialog > Vertical {
        width: 90%; max-width: 100; height: auto; max-height: 90%;
        border: round $accent; background: $surface; padding: 0 1;
    }
    ConflictDialog .question { text-style: bold; }
    ConflictDialog VerticalScroll { height: auto; max-height: 16; margin: 1 0; }
    """
    BINDINGS = [
        Binding("m", "dismiss(True)", "Mine"),
        Binding("t", "dismiss(False)", "Theirs"),
        Binding("escape", "dismiss(None)", "Back"),
    ]

    def __init__(self, overlap: DraftConflict, styles: Mapping[str, Style]) -> None:
        super().__init__()
        self._overlap, self._styles = overlap, styles

    def compose(self) -> ComposeResult:
        with Vertical():
            question = f"Another user has also changed {self._overlap.name}"
            yield Label(question, classes="question", markup=False)
            yield Label("- is their version, + is yours:", markup=False)
            with VerticalScroll():
                yield Static(difference_text(self._overlap.lines, dict(self._styles)), markup=False)
            yield KeyHints("m Mine  t Theirs  Esc Back to the draft")
