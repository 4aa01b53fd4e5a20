"""The form widget: one field per line, required fields first, and the others in folded sections."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from typing import ClassVar

from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Horizontal, VerticalScroll
from textual.message import Message
from textual.suggester import SuggestFromList
from textual.widget import Widget
from textual.widgets import Input, Static

from hashell.authoring.forms.field import Field
from hashell.authoring.forms.form import Form, Section, find_field_errors, label, sections
from hashell.model.diagnostics import HashellError
from hashell.tui.config_editor.key_bindings import with_editor_keys
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.screens.pick_list import Item, PickList

# Maximum width of a field label, in cells.
_WIDEST = 24
# Field kinds that allow multiple choices.
_SEVERAL = ("resources", "levels", "nodes")
# Maximum lines of a form's or field's description.
_LINES = 3


# Key hints while a field has focus; {} is for field-specific keys.
KEYS = "Enter Done  Tab Next field  {}^S Review  Esc Cancel"


class FieldInput(Input):
    """The text input widget of one form field.

    If the field has a list of choices, Space opens that list. In a free-text field, this works only while the field is
    empty. If `proposed` is true, the initial value is only a suggestion, and typing replaces it.
    """

    def __init__(self, field: Field, value: str, proposed: bool = False) -> None:
        names = [choice.value for choice in field.choices]
        super().__init__(
            value,
            placeholder=field.default,
            password=field.kind == "secret",
            suggester=SuggestFromList(names, case_sensitive=False) if names else None,
            select_on_focus=proposed,
            compact=True,
        )
        self.field = field

    @property
    def offers(self) -> bool:
        """Whether pressing Space opens this field's list of choices instead of typing a space."""
        listed = self.field.kind in ("choice", "boolean", "flag", "node", "resource", *_SEVERAL)
        return bool(self.field.choices) and (listed or not self.value)

    async def _on_key(self, event: events.Key) -> None:
        if event.key == "space" and (self.offers or not self.value):  # no value begins with a blank
            event.stop()
            event.prevent_default()
            if self.offers:
                self.choose()
            return
        await super()._on_key(event)

    def choose(self) -> None:
        """Open the list of choices and insert the selection, appending it in a multi-value field."""
        several = self.field.kind in _SEVERAL

        def search(text: str) -> list[Item]:
            there = self.value.split() if several else []
            return [
                (choice.value, choice.value, choice.about)
                for choice in self.field.choices
                if text.lower() in f"{choice.value} {choice.about}".lower() and choice.value not in there
            ]

        def take(value: str | None) -> None:
            if value is not None:
                self.value = " ".join([*self.value.split(), value]) if several else value
                self.cursor_position = len(self.value)

        self.app.push_screen(PickList(f"{label(self.field)}: {self.field.about}", search, several=several), take)


class FieldRow(Horizontal):
    """One line of a form: a status marker, the field's label and its input."""

    DEFAULT_CSS = """
    FieldRow { height: 1; }
    FieldRow .name { height: 1; }
    FieldRow FieldInput { width: 1fr; background: $surface; }
    FieldRow FieldInput:focus { background: $panel; }
    FieldRow .choose { width: 2; color: $text-muted; }
    FieldRow.wrong .name { color: $error; text-style: bold; }
    """

    def __init__(self, field: Field, value: str, proposed: bool = False) -> None:
        super().__init__()
        self.field, self._value, self._proposed = field, value, proposed

    def compose(self) -> ComposeResult:
        yield Static(classes="name", markup=False)
        yield FieldInput(self.field, self._value, self._proposed)
        if self.field.choices:
            yield Static("▾", classes="choose", markup=False)

    def tell(self, fault: str, wide: int) -> None:
        """Draw the field's label at the given width, marked ✗ if its value is invalid or * if it is required."""
        value = self.query_one(FieldInput).value
        mark = "✗" if fault and value else "*" if self.field.required else " "
        name = label(self.field)
        shown = name if len(name) <= wide else f"{name[: wide - 1]}…"
        where = self.query_one(".name", Static)
        where.styles.width = wide + 3
        where.update(f"{mark} {shown}")
        self.set_class(mark == "✗", "wrong")

    def on_click(self, event: events.Click) -> None:
        if isinstance(event.widget, Static) and event.widget.has_class("choose"):
            self.query_one(FieldInput).focus().choose()


class Fold(Static, can_focus=True):
    """The line that stands for a folded section of a form."""

    DEFAULT_CSS = """
    Fold { height: 1; color: $text-muted; text-wrap: nowrap; text-overflow: ellipsis; }
    Fold:focus { background: $panel; color: $text; }
    Fold:focus:nocolor { text-style: reverse; }
    """
    BINDINGS: ClassVar = [Binding("enter,space,right", "unfold", "Open", show=False)]

    class Opened(Message):
        def __init__(self, fold: Fold) -> None:
            super().__init__()
            self.fold = fold

    def __init__(self, section: Section, values: Mapping[str, str]) -> None:
        summary = section.summary(values)
        title = f"{len(section.fields)} {section.title}" if section.title == "more" else section.title
        super().__init__(f"▸ {title}{f': {summary}' if summary else ''}", markup=False)
        self.section = section

    def action_unfold(self) -> None:
        self.post_message(self.Opened(self))

    def on_click(self) -> None:
        self.action_unfold()


class Fields(VerticalScroll, can_focus=False, inherit_bindings=False):
    """A scroll container without key bindings, so that the arrow keys move between fields even in a long form."""


class Paragraph(Static):
    """A wrapped text limited to a few lines, truncated with `…`."""

    def __init__(self, text: str = "", *, id: str) -> None:
        super().__init__(text, id=id, markup=False)
        self._whole = text

    def tell(self, text: str) -> None:
        self._whole = text
        self._fit()

    def on_resize(self) -> None:
        self._fit()

    def _fit(self) -> None:
        wide = self.content_size.width or 80
        self.update("\n".join(textwrap.wrap(self._whole, wide, max_lines=_LINES, placeholder=" …")))


class FormView(Editor):
    """An editor that shows a form and validates it on each key. Enter accepts it or moves to the first error."""

    DEFAULT_CSS = """
    FormView #form-about { color: $text-muted; height: auto; max-height: 3; margin-bottom: 1; }
    FormView VerticalScroll { height: 1fr; }
    FormView #form-text { color: $text-muted; height: auto; max-height: 3; }
    """
    BINDINGS: ClassVar = [
        Binding("up", "walk(-1)", show=False),
        Binding("down", "walk(1)", show=False),
        Binding("pageup", "walk(-8)", show=False),
        Binding("pagedown", "walk(8)", show=False),
        Binding("f10", "done", "Done", priority=True),
        Binding("escape", "leave", "Leave", priority=True),
    ]

    def __init__(
        self, form: Form, given: Mapping[str, str] | None = None, typed: Mapping[str, str] | None = None
    ) -> None:
        """Create the form widget with initial field values (`given`) and any earlier user input (`typed`)."""
        super().__init__()
        self.form, self._given = form, {**form.values, **(given or {})}
        self._typed = dict(typed or {})
        self._judged: dict[str, str] | None = None  # the values last validated
        self.faults: dict[str, str] = {}
        self._refused = ""  # an error of the form as a whole, not of one field

    def _row(self, field: Field, values: Mapping[str, str]) -> FieldRow:
        value = values.get(field.key, "")
        new = not self.form.subject and field.key not in self._typed
        return FieldRow(field, value, proposed=new and value != "")

    @property
    def values(self) -> dict[str, str]:
        """The form's current field values, read from the widgets because change messages may still be queued."""
        known = {**self._given, **self._typed}
        shown = {each.field.key: each.value for each in self.query(FieldInput)}
        return known | {key: value for key, value in shown.items() if value != known.get(key, "")}

    @property
    def keys(self) -> str:
        focused = self.screen.focused
        if isinstance(focused, Fold):
            return "Enter Open  Tab Next field  F10 Done  ^S Review  Esc Cancel"
        choices = "Space Choices  " if isinstance(focused, FieldInput) and focused.offers else ""
        return KEYS.format(choices)

    @property
    def is_typed(self) -> bool:
        return self.values != self._given

    def again(self) -> FormView:
        return FormView(self.form, self._given, self.values)

    def compose(self) -> ComposeResult:
        yield Paragraph(self.form.about, id="form-about")
        values = self.values
        with Fields():
            for section in sections(self.form.fields):
                if section.title:
                    yield Fold(section, values)
                else:
                    yield from (self._row(field, values) for field in section.fields)
        yield Paragraph(id="form-text")

    def on_mount(self) -> None:
        self._validate(say=not self.form.subject or self.is_typed)  # merely opening an object is not a change

    def focus_first(self) -> None:
        """Move the focus to the form's first field.

        The focus does not skip ahead to a required field that is still empty. The user can jump to such a field by
        pressing Enter.
        """
        first = next(iter(self.query(FieldInput)), None)
        if first is not None:
            first.focus()

    # -- validation -------------------------------------------------------------------------------------------------

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        if self.values != self._judged:  # one validation covers all queued keystrokes
            self._validate()
            self._explain()

    def _validate(self, *, say: bool = True) -> None:
        """Validate the form's fields and mark the invalid ones.

        Unless `say` is false, also post a `Changed` message with the resulting crm statement.
        """
        values = self._judged = self.values
        self.faults = find_field_errors(self.form, values)
        rows = self.query(FieldRow)
        wide = min(max((len(label(row.field)) for row in rows), default=0), _WIDEST)
        for row in rows:
            row.tell("" if self._is_partial_value(row.field) else self.faults.get(row.field.key, ""), wide)
        if not say:
            return
        statement = None
        self._refused = ""
        if not self.faults:
            try:
                statement = self.form.statement(values)
            except HashellError as error:
                self._refused = error.diagnostics[0].text()
        self.post_message(self.Changed(statement))

    def _is_partial_value(self, field: Field) -> bool:
        """Return whether the focused field holds a partial value that may still become valid."""
        focused = self.screen.focused
        here = isinstance(focused, FieldInput) and focused.field is field
        return here and field.may_become_valid(self.values.get(field.key, ""))

    def on_descendant_focus(self) -> None:
        if self.faults:
            self._validate(say=False)  # a partial value is an error once its field loses focus
        self._explain()

    def _explain(self) -> None:
        """Show the focused field's summary or error in the footer, and its long description below the form."""
        focused = self.screen.focused
        whole = " ".join(focused.field.text.split()) if isinstance(focused, FieldInput) else ""
        below = self.query_one("#form-text", Paragraph)
        below.display = bool(whole)
        below.tell(whole)
        if isinstance(focused, Fold):
            self.post_message(self.Explained("Enter opens it"))
        if not isinstance(focused, FieldInput):
            return
        field = focused.field
        fault = "" if self._is_partial_value(field) else self.faults.get(field.key, "")
        wrong = f"{label(field)} {fault}" if fault and focused.value else self._refused
        said = f"✗ {wrong}" if wrong else field.about
        hint = "  (Space lists the choices)" if focused.offers else ""
        self.post_message(self.Explained(f"{said}{hint}"))

    # -- keys -------------------------------------------------------------------------------------------------------

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        self.action_done()

    def whole(self) -> str | None:
        values = self.values
        self.faults = find_field_errors(self.form, values)
        row = next((row for row in self.query(FieldRow) if row.field.key in self.faults), None)
        if row is not None:
            field = row.query_one(FieldInput)
            if self.screen.focused is field:
                self.post_message(self.Explained(f"✗ {label(row.field)} {self.faults[row.field.key]}"))
            field.focus()
            return None
        try:
            return self.form.statement(values)
        except HashellError as error:
            self.notify(with_editor_keys(str(error)), severity="error", markup=False)
            return None

    def action_walk(self, step: int) -> None:
        """Move the focus up or down in the form by the given number of lines."""
        lines: list[Widget] = list(self.query("FieldInput, Fold"))
        focused = self.screen.focused
        if focused in lines:
            lines[min(max(lines.index(focused) + step, 0), len(lines) - 1)].focus()

    async def on_fold_opened(self, event: Fold.Opened) -> None:
        """Replace a folded section's line with its fields."""
        fold = event.fold
        values = self.values
        rows = [self._row(field, values) for field in fold.section.fields]
        scroll = self.query_one(VerticalScroll)
        title = Static(f"▾ {fold.section.title}", markup=False)
        await scroll.mount(title, *rows, before=fold)
        self.screen.set_focus(rows[0].query_one(FieldInput))  # before the removal, which would move the focus
        await fold.remove()
        self._validate(say=False)
