"""An editor that presents a constraint as an English sentence with blanks for the user to fill in."""

from __future__ import annotations

from rich.style import Style
from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.widgets import OptionList, Static
from textual.widgets.option_list import Option

from hashell.authoring.forms.constraints.sentence import MORE, Sentence
from hashell.authoring.forms.field import Choice, Field
from hashell.model.diagnostics import HashellError
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.themes import palette

# The two extra slots after the sentence: the constraint id and the accept button.
NAME, TAKE = "id", "take"
_EMPTY = "…"
# Field kinds that accept only their listed choices.
_LISTED = ("choice", "node", "resource", "resources")
# Ends a complete sentence without optional clauses.
_ENOUGH = Choice("", "nothing more")
_ONE_NODE = "A rule names one node: accept this one, then press R for the next."


class Slots(Static, can_focus=True):
    """The widget that shows a constraint as a fill-in-the-blanks sentence. Its editor handles the keys."""


class ConstraintEditor(Editor):
    """An editor that presents a constraint as a fill-in-the-blanks sentence.

    Typing filters the current field's choices, or enters free text if the field allows it.
    """

    DEFAULT_CSS = """
    ConstraintEditor > Slots { height: auto; padding: 1 0; }
    ConstraintEditor > #rule-fault { height: auto; color: $error; }
    ConstraintEditor > OptionList {
        height: 1fr; border: none; padding: 0; background: transparent; scrollbar-size: 1 1;
    }
    """
    BINDINGS = [
        Binding("tab,right", "step(1)", show=False),
        Binding("shift+tab,left", "step(-1)", show=False),
        Binding("up", "choose(-1)", show=False),
        Binding("down", "choose(1)", show=False),
        Binding("enter", "take", show=False),
        Binding("backspace,delete", "type('')", show=False),
        Binding("ctrl+u", "empty", show=False),
        Binding("ctrl+enter,f10", "done", "Accept", priority=True),
        Binding("escape", "leave", "Leave", priority=True),
    ]

    def __init__(self, sentence: Sentence) -> None:
        super().__init__()
        self.sentence = self._first = sentence
        self.typed: str | None = None  # pending text in the slot; None if nothing was typed
        self.marked: list[str] = []  # selections in a multi-value slot
        self._is_refused = False  # the pending text is invalid, and the error is shown
        self._is_decided = bool(sentence.subject)  # whether the constraint type has been chosen
        self._offered: list[Choice] = []
        self._place = 0

    def compose(self) -> ComposeResult:
        yield Slots()
        yield Static(id="rule-fault", markup=False)
        choices = OptionList(markup=False)
        choices.can_focus = False
        yield choices

    def on_mount(self) -> None:
        self.focus_first()
        self._move_to_slot(next((n for n, slot in enumerate(self.slots) if self._needs_input(slot)), 0))

    def focus_first(self) -> None:
        self.query_one(Slots).focus()

    @property
    def keys(self) -> str:
        several = "Space Several  " if self._takes_several else ""
        return f"↑↓ Choose, or type  {several}Enter Set  Tab Next  F10 Done  Esc Cancel"

    # -- where the cursor is --------------------------------------------------------------------------------------

    @property
    def slots(self) -> list[str]:
        """The names of the constraint's input fields in display order, followed by the id and the accept button."""
        return [*(piece.slot for piece in self.sentence.pieces if piece.slot), NAME, TAKE]

    @property
    def slot(self) -> str:
        return self.slots[self._place]

    @property
    def field(self) -> Field | None:
        return None if self.slot == TAKE else self.sentence.slot(self.slot)

    @property
    def _takes_several(self) -> bool:
        return self.field is not None and self.field.kind == "resources"

    def _move_to_slot(self, place: int) -> None:
        self._place = min(max(place, 0), len(self.slots) - 1)
        self.typed, self.marked, self._is_refused = None, self._selected_resources(), False
        self._update_choices()
        self._draw()

    def _selected_resources(self) -> list[str]:
        """Return the resource ids to preselect when the constraint editor's current field lists several.

        Return [] for a field that holds a single resource or another kind of value.
        """
        words = self.sentence.values.get(self.slot, "").split()
        several = self._takes_several and len(words) > 1
        return [word for word in words if word not in "{}"] if several else []

    @property
    def _is_changed(self) -> bool:
        """Whether the focused field has typed text or a resource selection not yet applied to the constraint."""
        return self.typed is not None or self.marked != self._selected_resources()

    def _update_choices(self) -> None:
        """List the values for the constraint editor's current field that match the typed text."""
        choices = self.query_one(OptionList)
        field, value = self.field, self.sentence.values.get(self.slot, "")
        wanted = (self.typed or "").lower()
        known = self.sentence.offered(self.slot) if field is not None else ()
        fitting = [c for c in known if wanted in c.value.lower()] or [c for c in known if wanted in c.about.lower()]
        self._offered = sorted(fitting, key=lambda c: not c.value.lower().startswith(wanted))
        if self.slot == MORE and not wanted and self._offered:
            self._offered.insert(0, _ENOUGH)
        choices.clear_options()
        choices.add_options([Option(self._render_choice(choice, field)) for choice in self._offered])
        choices.highlighted = self._default_choice(field, value)

    def _default_choice(self, field: Field | None, value: str) -> int | None:
        """Return the index of the entry to preselect in a constraint field's list of values, or None.

        This is the field's current value, or the first match for the typed text. Nothing is preselected after a name
        has been erased.
        """
        is_choice = field is not None and field.kind == "choice"
        if self.typed == "" and not is_choice:
            return None
        if not self.typed and value:
            return next((n for n, c in enumerate(self._offered) if c.value in (value, *self.marked)), None)
        listed = self.typed is None or (field is not None and field.kind in _LISTED)
        return 0 if self._offered and listed else None

    def _render_choice(self, choice: Choice, field: Field | None) -> Text:
        """Render one entry in the list of values for a constraint field.

        Object names are followed by their description; keywords are preceded by their plain-English meaning.
        """
        if field is not None and field.kind == "choice" and choice.about:
            is_said = choice.value in choice.about.replace(":", " ").split()
            return Text.assemble(choice.about, ("" if is_said else f"  {choice.value}", "dim"))
        mark = ("[x] " if choice.value in self.marked else "[ ] ") if self._takes_several else ""
        wide = max((len(one.value) for one in self._offered), default=0)
        return Text.assemble(f"{mark}{choice.value:<{wide}}", ("  " + choice.about, "dim"))

    # -- input ------------------------------------------------------------------------------------------------------

    def on_key(self, event: events.Key) -> None:
        if event.is_printable and event.character:
            event.stop()
            event.prevent_default()
            self.action_type(event.character)

    def on_click(self, event: events.Click) -> None:
        if (number := event.style.meta.get("slot")) is not None:
            self.action_step(number - self._place)

    def action_step(self, step: int) -> None:
        """Store the user's input and move to another field of the constraint.

        If the input is invalid, the first attempt to move shows the error instead.
        """
        is_known = self._is_refused
        if self._is_changed and not self._take() and not is_known:
            return
        self._move_to_slot((self._place + step) % len(self.slots))

    def action_choose(self, step: int) -> None:
        choices = self.query_one(OptionList)
        (choices.action_cursor_up if step < 0 else choices.action_cursor_down)()

    def action_type(self, letter: str) -> None:
        """Add a character to the current field. '' stands for Backspace."""
        field = self.field
        if field is None:
            return
        if self._is_refused:  # typing replaces rejected input
            self.typed, self._is_refused = "" if letter else self.typed, False
        if letter == " " and self._takes_several and self._highlighted is not None:
            name = self._highlighted.value
            self.marked = [one for one in self.marked if one != name] + [name] * (name not in self.marked)
            self.typed = None
        elif letter == " " and not self.typed:
            if field.kind == "node":
                self._show_error(_ONE_NODE)
            return
        elif letter:
            self.typed = (self.typed or "") + letter
        elif self.marked and not self.typed:
            self.marked = self.marked[:-1]
            self.typed = None if self.marked else ""
        else:
            now = self.sentence.values.get(self.slot, "") if self.typed is None else self.typed
            self.typed = now[:-1]
        here = self._highlighted
        self._update_choices()
        if self.marked and here in self._offered:
            self.query_one(OptionList).highlighted = self._offered.index(here)
        self._draw()

    def action_empty(self) -> None:
        if self.field is not None:
            self.typed, self.marked, self._is_refused = "", [], False
            self._update_choices()
            self._draw()

    @property
    def _highlighted(self) -> Choice | None:
        at = self.query_one(OptionList).highlighted
        return self._offered[at] if at is not None and at < len(self._offered) else None

    def action_take(self) -> None:
        if self.slot == TAKE:
            self.action_done()
        elif self._take():
            empty = [n for n, slot in enumerate(self.slots) if self._needs_input(slot)]
            after = [n for n in empty if n > self._place]
            self._move_to_slot(next(iter(after or empty), self._next()))

    def _next(self) -> int:
        """Return the index of the constraint editor field to focus next.

        If only optional fields remain, this is the accept button.
        """
        last = len(self.slots) - 1
        after = min(self._place + 1, last)
        return last if MORE in (self.slot, self.slots[after]) else after

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        event.stop()
        self.query_one(OptionList).highlighted = event.option_index
        self.action_take()
        self.focus_first()

    def _needs_input(self, slot: str) -> bool:
        """Return whether a field of the constraint is missing or invalid.

        The type of a new constraint counts as missing until the user has chosen it.
        """
        if slot == "relation" and not self._is_decided:
            return True
        return slot in self.sentence.values and slot in self.sentence.faults()

    def _take(self) -> bool:
        """Store the entered value in the constraint's current field. If invalid, show why and return False."""
        field, chosen = self.field, self._highlighted
        if field is None:
            return True
        self._is_decided |= self.slot == "relation"
        untouched = self.typed is None or (not self.typed and field.kind == "choice")  # a choice cannot be empty
        if chosen is None and untouched and not self.marked:
            return True
        value = chosen.value if chosen is not None else self.typed or ""
        if self.marked:
            more = [value] if self.typed and value not in self.marked else []
            value = " ".join([*self.marked, *more])
        if problem := field.problem(value) if value else "":
            self._show_error(f"{field.name} {problem}")
            self._is_refused = True
            return False
        if self.slot != MORE or value:
            self.sentence = self.sentence.with_value(self.slot, value)
        self.typed = None
        self._post_statement()
        return True

    # -- output -----------------------------------------------------------------------------------------------------

    def _post_statement(self) -> None:
        """Send the edited constraint's crm statement to the editor screen, or None if it is invalid."""
        try:
            statement = None if self.sentence.faults() else self.sentence.statement()
        except HashellError:
            statement = None
        self.post_message(self.Changed(statement))

    def _show_error(self, fault: str) -> None:
        self.query_one("#rule-fault", Static).update(fault)

    def _draw(self) -> None:
        self._show_error("")
        field = self.field
        self.query_one(Slots).update(self._text())
        self.post_message(self.Explained(field.about if field is not None else "Enter puts the rule into the draft"))

    def _text(self) -> Text:
        """Render the edited constraint as an English sentence, followed by its id and the accept button."""
        styles = palette(self.app.current_theme)
        text, number = Text(), 0
        for piece in self.sentence.pieces:
            if text and (piece.slot or piece.text[:1] not in (",", ";")):
                text.append(" ")
            if piece.slot:
                self._append_slot(text, number, piece.text.lstrip(", "), piece.usual, styles)
                number += 1
            else:
                text.append(piece.text)
        text.append("\n\nname ", styles["dim"])
        self._append_slot(text, number, self.sentence.values.get("id", ""), False, styles)
        text.append("\n")
        self._append_slot(text, number + 1, "put it into the draft", False, styles)
        return text

    def _append_slot(self, text: Text, number: int, said: str, usual: bool, styles: dict[str, Style]) -> None:
        here = number == self._place
        shown = said or _EMPTY
        if here and self.marked:
            shown = " ".join(self.marked)
        if here and self.typed is not None:
            shown = f"{self.typed}▏"
        style = Style(reverse=True) if here else styles["dim" if usual else "mark"]
        text.append(f"[{shown}]", style + Style(meta={"slot": number}))

    def whole(self) -> str | None:
        if self._is_changed and not self._take():
            return None
        try:
            return self.sentence.statement()
        except HashellError as error:
            faults = self.sentence.faults()
            missing = next((n for n, slot in enumerate(self.slots) if slot in faults), self._place)
            self._move_to_slot(missing)
            self._show_error(next(iter(faults.values()), str(error)))
            return None

    @property
    def is_typed(self) -> bool:
        return bool(self.typed) or self.sentence.values != self._first.values

    def again(self) -> ConstraintEditor:
        return ConstraintEditor(self.sentence)
