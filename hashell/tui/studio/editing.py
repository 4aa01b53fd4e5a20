"""What every editor on the right of the studio has in common, be it a form, a sentence or text."""

from __future__ import annotations

from textual.containers import Vertical
from textual.message import Message

#: Keys that mean the same while something is edited.
_EVERYWHERE = ("tab", "shift+tab", "ctrl+s", "ctrl+c", "ctrl+q")


class Editor(Vertical):
    """Edits one object, or makes a new one. It says what it would write; the screen puts that into the draft."""

    DEFAULT_CSS = "Editor { height: 1fr; }"
    was_left = False  #: it comes back with what had been typed into it before

    class Changed(Message):
        """Something was typed. statement: what it says now, None while it says nothing whole."""

        def __init__(self, statement: str | None, faults: tuple[str, ...] = ()) -> None:
            super().__init__()
            self.statement, self.faults = statement, faults

    class Done(Message):
        """The user is content: `statement` is to be taken."""

        def __init__(self, statement: str) -> None:
            super().__init__()
            self.statement = statement

    class Left(Message):
        """The user left it; nothing is to be taken."""

    class Explained(Message):
        """What is to be said at the bottom of the place where the cursor is."""

        def __init__(self, text: str) -> None:
            super().__init__()
            self.text = text

    @property
    def keys(self) -> str:
        """The line at the bottom."""
        return "Enter Done  Esc Leave it as it was"

    def check_consume_key(self, key: str, character: str | None = None) -> bool:
        """What nothing in here knows is no command of the views behind it either: it was meant for what is edited."""
        return key not in _EVERYWHERE

    def whole(self) -> str | None:
        """The statement to be taken; None, with the place and the reason shown, while there is none."""
        raise NotImplementedError

    @property
    def is_typed(self) -> bool:
        """Whether something would be lost if it were left."""
        raise NotImplementedError

    def again(self) -> Editor:
        """A new editor with what is typed into this one."""
        raise NotImplementedError

    def action_done(self) -> None:
        """Take it, or go to the first thing that keeps it from being taken."""
        statement = self.whole()
        if statement is not None:
            self.post_message(self.Done(statement))

    def action_leave(self) -> None:
        self.post_message(self.Left())

    def focus_first(self) -> None:
        """Take the focus, when it has just been shown."""
        first = next((each for each in self.query("*") if each.focusable), None)
        if first is not None:
            first.focus()
