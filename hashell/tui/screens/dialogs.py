"""The monitor's confirmation and selection dialogs."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import TypeVar

from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Horizontal, Vertical
from textual.screen import ModalScreen
from textual.widgets import Button, Input, Label, OptionList
from textual.widgets.option_list import Option

from hashell.tui.type_ahead import ConfirmationMixin
from hashell.tui.widgets.key_hints import KeyHints

T = TypeVar("T")
# CSS template for dialogs; {name} is the class name.
DIALOG_CSS = """
{name} {{ align: center middle; }}
{name} > Vertical {{
    width: auto; max-width: 90%; height: auto; max-height: 90%;
    border: round $accent; background: $surface; padding: 1 2;
}}
{name} Horizontal {{ height: auto; width: auto; margin-top: 1; }}
{name} Button {{ margin-right: 2; min-width: 12; background: $panel; color: $text; text-style: none; }}
{name} Button:focus {{ background: $primary; color: #ffffff; text-style: bold; background-tint: $primary 0%; }}
{name} Label {{ width: auto; max-width: 100%; }}
{name} .question {{ text-style: bold; }}
{name} OptionList {{
    width: 60; max-width: 100%; height: auto; max-height: 14; border: none; padding: 0; margin-top: 1;
}}
{name} Input {{ width: 44; }}
"""

# Yields a change's predicted effects, and again whenever the cluster changes.
PreviewStream = AsyncIterator[list[str]]
_CHANGED = "The cluster has changed meanwhile. Now:\n"


def if_answered(then: Callable[[T], object]) -> Callable[[T | None], None]:
    """Return a dialog's result callback that calls `then`, unless the user has cancelled or declined."""

    def answered(result: T | None) -> None:
        if result:
            then(result)

    return answered


class Question(ConfirmationMixin, ModalScreen[bool]):
    """Base class of confirmation dialogs. The user can answer before the predicted effects have been filled in."""

    def __init__(self, question: str, effect: str = "", foresee: PreviewStream | None = None) -> None:
        super().__init__()
        self._question, self._effect, self._foresee = question, effect, foresee

    def words(self) -> ComposeResult:
        yield Label(self._question, classes="question", markup=False)
        if self._foresee is not None:
            yield Label("… predicting the effects", id="foreseen", markup=False)
        if self._effect:
            yield Label(self._effect, id="effect", markup=False)

    def on_mount(self) -> None:
        if self._foresee is not None:
            self.run_worker(self._fill_in(self._foresee))

    async def _fill_in(self, foresee: PreviewStream) -> None:
        known: list[str] | None = None
        news = ""
        async for sentences in foresee:
            news = news if known in (None, sentences) else _CHANGED
            known = sentences
            for label in self.query("#foreseen").results(Label):  # the dialog may have closed
                label.update(news + "\n".join(f"• {sentence}" for sentence in sentences))


class Confirm(Question):
    """A yes/no dialog. `effect` is a one-line note, such as how long the change lasts."""

    DEFAULT_CSS = DIALOG_CSS.format(name="Confirm")
    AUTO_FOCUS = "#no"
    BINDINGS = [Binding("y", "dismiss(True)", "Yes"), Binding("n,escape", "dismiss(False)", "No")]

    def compose(self) -> ComposeResult:
        with Vertical():
            yield from self.words()
            with Horizontal():
                yield Button("Yes (y)", id="yes", compact=True)
                yield Button("No (n)", id="no", compact=True)

    def on_button_pressed(self, event: Button.Pressed) -> None:
        self.dismiss(event.button.id == "yes")


class TypeName(Question):
    """A confirmation dialog for irreversible actions, in which the user must type the target's name."""

    DEFAULT_CSS = DIALOG_CSS.format(name="TypeName")
    BINDINGS = [Binding("escape", "dismiss(False)", "Cancel")]

    def __init__(self, question: str, effect: str, name: str, foresee: PreviewStream | None = None) -> None:
        super().__init__(question, effect, foresee)
        self._wanted = name

    def compose(self) -> ComposeResult:
        with Vertical():
            yield from self.words()
            yield Input(placeholder=f"type {self._wanted} and Enter, or Escape", compact=True)
            yield Label("", id="wrong", markup=False)

    def on_input_submitted(self, event: Input.Submitted) -> None:
        if event.value.strip() == self._wanted:
            self.dismiss(True)
        else:
            self.query_one("#wrong", Label).update(f"'{event.value}' is not {self._wanted}")


class Choose(ModalScreen[str]):
    """A selection dialog in which typing jumps to the first match. Its result is '' if cancelled."""

    DEFAULT_CSS = DIALOG_CSS.format(name="Choose")
    BINDINGS = [Binding("escape", "dismiss('')", "Cancel")]

    def __init__(self, question: str, options: list[tuple[str, str]]) -> None:
        super().__init__()
        self._question, self._options = question, options
        self._typed = ""

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self._question, classes="question", markup=False)
            typed = Label(id="typed", markup=False)
            typed.display = False
            yield typed
            options = (Option(text, id=f"choice-{i}") for i, (_, text) in enumerate(self._options))
            yield OptionList(*options, markup=False)
            yield KeyHints("type to find  ↑↓ Choose  Enter Select  Esc Cancel")

    def on_key(self, event: events.Key) -> None:
        if event.key != "backspace" and not (event.is_printable and event.character):
            return
        event.stop()
        self._typed = self._typed[:-1] if event.key == "backspace" else f"{self._typed}{event.character}"
        found = [n for n, (_, text) in enumerate(self._options) if self._typed.lower() in text.lower()]
        self.query_one(OptionList).highlighted = next(iter(found), None)
        typed = self.query_one("#typed", Label)
        typed.update(self._typed if found else f"{self._typed}: nothing matches")
        typed.display = bool(self._typed)

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        self.dismiss(self._options[event.option_index][0])
