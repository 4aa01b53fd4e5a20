"""The dialog that asks for a file to save the configuration to, or to load it from."""

from __future__ import annotations

from pathlib import Path

from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.screen import ModalScreen
from textual.widgets import Input, Label

from hashell.client.sources import is_crm_file
from hashell.tui.widgets.key_hints import KeyHints


def saved_message(path: Path) -> str:
    """Return the confirmation for a saved file and, for a .crm file, the command that loads it."""
    if not is_crm_file(path):
        return f"saved: {path}"
    return f"saved: {path}\nOn a node, `hashell configure load update {path.name}` puts it into the cluster."


class FileDialog(ModalScreen[str]):
    """A file name prompt. Its result is the path, or '' if cancelled."""

    DEFAULT_CSS = """
    FileDialog { align: center middle; }
    FileDialog > Vertical {
        width: 64; max-width: 90%; height: auto; border: round $accent; background: $surface; padding: 0 1;
    }
    FileDialog Label { width: 100%; }
    """
    BINDINGS = [Binding("escape", "dismiss('')", "Cancel")]

    def __init__(self, question: str, proposed: str, key: str) -> None:
        """Create the file name dialog. `key` is the label for the Enter key, such as Save or Load."""
        super().__init__()
        self._question, self._proposed, self._key = question, proposed, key

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self._question, markup=False)
            yield Input(self._proposed, compact=True)
            yield KeyHints(f"Enter {self._key}  Esc Cancel")

    def on_input_submitted(self, event: Input.Submitted) -> None:
        self.dismiss(event.value.strip())
