"""The base class of the terminal UI widgets that edit one configuration object, such as a resource."""

from __future__ import annotations

from textual.containers import Vertical
from textual.message import Message

# Keys that keep their global meaning while an editor is open.
_GLOBAL_KEYS = ("tab", "shift+tab", "ctrl+s", "ctrl+c", "ctrl+q")


class Editor(Vertical):
    """A widget that edits or creates one object. It produces a crm statement, which the screen applies to the draft."""

    DEFAULT_CSS = "Editor { height: 1fr; }"
    was_left = False  # reopened with the input of a cancelled editor

    class Changed(Message):
        """Posted when the user edits a configuration object's definition.

        `statement` is the resulting crm statement, or None while the input is incomplete.
        """

        def __init__(self, statement: str | None) -> None:
            super().__init__()
            self.statement = statement

    class Done(Message):
        """Posted when the user finishes editing an object. It carries the resulting crm statement."""

        def __init__(self, statement: str) -> None:
            super().__init__()
            self.statement = statement

    class Left(Message):
        """Posted when the user cancels the edit."""

    class Explained(Message):
        """A Textual message with the help or error text to show for the editor's current cursor position."""

        def __init__(self, text: str) -> None:
            super().__init__()
            self.text = text

    @property
    def keys(self) -> str:
        """The key hints for the footer."""
        return "Enter Done  Esc Cancel"

    def check_consume_key(self, key: str, character: str | None = None) -> bool:
        """Return whether this editor consumes a key, which it does for all keys except the global shortcuts.

        This prevents the user's typing from triggering the key bindings of the surrounding screens.
        """
        return key not in _GLOBAL_KEYS

    def whole(self) -> str | None:
        """Return the user's input as a complete crm statement, or show the first error and return None."""
        raise NotImplementedError

    @property
    def is_typed(self) -> bool:
        """Whether the editor holds user input that would be lost if it were cancelled."""
        raise NotImplementedError

    def again(self) -> Editor:
        """Return a new editor widget that is prefilled with the user's input from this one."""
        raise NotImplementedError

    def action_done(self) -> None:
        """Accept the input, or move to its first error."""
        statement = self.whole()
        if statement is not None:
            self.post_message(self.Done(statement))

    def action_leave(self) -> None:
        self.post_message(self.Left())

    def focus_first(self) -> None:
        """Focus the first input widget."""
        first = next((each for each in self.query("*") if each.focusable), None)
        if first is not None:
            first.focus()
