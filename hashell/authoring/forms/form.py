"""The interface of all forms, the validation of their values, and the grouping of their fields into sections."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Protocol

from hashell.authoring.forms.field import Field
from hashell.grammar.diagnostics import ObjectFault
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import HIDDEN

_TITLES = {
    "": "more",
    "params": "more",
    "op": "operations",
    "meta": "meta attributes",
    "remote": "guest node",
    "utilization": "capacity",
    "attributes": "attributes",
    "containers": "container options",
    "network": "network",
    "storage": "storage",
    "levels": "devices",
}


class Form(Protocol):
    """A form that edits one object or, for a wizard, creates several."""

    @property
    def title(self) -> str: ...

    @property
    def about(self) -> str:
        """A short description of the configuration object that this form edits."""

    @property
    def subject(self) -> str:
        """The id of the object that is edited; '' for a new one."""

    @property
    def fields(self) -> tuple[Field, ...]: ...

    @property
    def values(self) -> Mapping[str, str]:
        """The values that the form shows when it opens, by field key."""

    def statement(self, values: Mapping[str, str]) -> str:
        """Convert the values entered in this form to crm statements. Raises HashellError.

        Omitted fields keep their initial value, and parts of the edited object that have no field are preserved.
        """


def find_field_errors(form: Form, values: Mapping[str, str]) -> dict[str, str]:
    """Return the validation errors by field key.

    Unchanged values of an existing object are not checked, so they cannot block other edits.
    """
    found = {}
    for field in form.fields:
        value = values.get(field.key, form.values.get(field.key, ""))
        if form.subject and value == form.values.get(field.key, ""):
            continue
        problem = field.problem(value)
        if problem:
            found[field.key] = problem
    return found


def require_valid_values(form: Form, values: Mapping[str, str]) -> None:
    """Raise HashellError listing all invalid values, if there are any."""
    found = find_field_errors(form, values)
    names = {field.key: field.name for field in form.fields}
    if found:
        raise HashellError(*(ObjectFault(message=f"{names[key]} {problem}") for key, problem in found.items()))


@dataclass(frozen=True)
class Section:
    """A group of form fields. The section with an empty `title` comes first and is never folded."""

    title: str
    fields: tuple[Field, ...]

    def summary(self, values: Mapping[str, str]) -> str:
        """Return a one-line summary of the values set in this section, with secrets redacted."""
        given = [(field, values.get(field.key, "")) for field in self.fields if field.key != "id"]
        return ", ".join(
            f"{label(field)} {HIDDEN if field.kind == 'secret' else value}" for field, value in given if value
        )


def sections(fields: Iterable[Field]) -> list[Section]:
    """Group form fields into an always-visible section and collapsible ones, in order of first appearance."""
    parts: dict[str, list[Field]] = {"": []}
    for field in fields:
        title = "" if field.first else _TITLES.get(field.section.partition(" ")[0], field.section)
        parts.setdefault(title, []).append(field)
    return [Section(title, tuple(inside)) for title, inside in parts.items() if inside]


def label(field: Field) -> str:
    """Return a field's display label, prefixed with its operation if it belongs to one."""
    kind, _, operation = field.section.partition(" ")
    return f"{operation} {field.name}" if kind == "op" else field.name
