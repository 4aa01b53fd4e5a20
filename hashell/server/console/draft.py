"""The console's draft: form edits that are planned and committed together, on the terminal editor's form model.

The browser keeps the edits and sends all of them with each request, so a draft survives a failover of the server.

The forms see only the masked configuration. The result is submitted as an edit of the configuration text, which
replaces each mask with the stored secret or else fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hashell import api
from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.declarative_config.revisions import Revision
from hashell.authoring.declarative_config.text_editing import build_editable_copy, render_editable
from hashell.authoring.forms.catalogue import CatalogueEntry, list_catalogue
from hashell.authoring.forms.constraints.sentence import MORE, Sentence, load_sentence, new_sentence
from hashell.authoring.forms.factory import WIZARD, form_of, new_form
from hashell.authoring.forms.field import Field
from hashell.authoring.forms.form import Form, label, sections
from hashell.authoring.forms.resources import resource_form
from hashell.client.diagnostics import failed
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.fields import AFTER, NEEDS, PREFERS, WITH
from hashell.grammar.edit.objects import delete
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.syntax_tree import PROPERTY_LIKE, iter_own_elements
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hints import Advice
from hashell.model.secrets import PLACEHOLDER
from hashell.operations.errors import with_exit_code
from hashell.server.request_bodies import FormEdit

#: The initial relation and the description of each type of constraint.
_CONSTRAINTS = {
    "location": (PREFERS, "a resource prefers or avoids a node"),
    "colocation": (WITH, "a resource runs with another, or apart from it"),
    "order": (AFTER, "a resource starts after another"),
    "ticket": (NEEDS, "a resource runs only at the site that holds a ticket"),
}
_OBJECTS = ("group", "clone", *PROPERTY_LIKE)


def list_additions(config: Configuration, agents: ClusterAgents) -> dict[str, Any]:
    """Return the JSON list of what a user can add, by category. Agents that this node lacks come last."""
    entries = list_catalogue(config, agents.names_here(), only=True)
    entries += [CatalogueEntry(kind, kind, about, "constraint") for kind, (_, about) in _CONSTRAINTS.items()]
    categories: dict[str, list[dict[str, str]]] = {"Wizards": [], "Agents": [], "Constraints": [], "Other": []}
    for entry in sorted(entries, key=lambda each: (each.absent, each.place)):
        if category := _categorize(entry.what):
            name = entry.what if category == "Agents" else entry.name
            categories[category].append({"kind": entry.what, "name": name, "about": entry.about, "words": entry.words})
    return {"categories": categories}


def _categorize(kind: str) -> str:
    if kind.startswith(WIZARD):
        return "Wizards"
    if kind in _CONSTRAINTS:
        return "Constraints"
    if kind in _OBJECTS:
        return "Other"
    is_agent = ":" in kind and not kind.startswith("node ")
    return "Agents" if is_agent or kind.startswith("@") else ""


class Draft:
    """A masked working copy of the configuration, for one request. Its methods raise HashellError."""

    def __init__(self, config: Configuration) -> None:
        self._live = config
        self._base = build_editable_copy(config)
        self._config = build_editable_copy(config)

    def build_text(self, edits: Sequence[FormEdit]) -> tuple[str, str]:
        """Return the text and the revision with which `Cluster.edit` makes these edits.

        An object that has changed since its form was read is a conflict. Changes to other objects are not.
        """
        for edit in edits:
            form = self._open(edit)
            if not self._compute_revision(form).matches(edit.revision):
                message = f"{form.title} was changed elsewhere after its form was opened"
                remedy = "open its entry in the draft to compare; your input is kept"
                raise with_exit_code(failed(message, remedy, reason="concurrent-change"), ExitCode.OLD)
            self._apply(form, edit)
        return self._config.show(reveal=True) + "\n", str(Revision.of(render_editable(self._live), self._live.root))

    def describe_form(self, edits: Sequence[FormEdit]) -> dict[str, Any]:
        """Return the JSON form of the last edit, as it looks after the others, with the errors in its values."""
        *earlier, edit = edits
        for each in earlier:
            self._apply(self._open(each), each)
        form = self._open(edit)
        revision = self._compute_revision(form)
        described: dict[str, Any] = {
            "title": form.title,
            "subject": form.subject,
            "about": form.about,
            "stored": self._render_stored(form),
            # The browser takes any other revision than its own for a conflict.
            "revision": edit.revision if revision.matches(edit.revision) else str(revision),
            "is_sentence": isinstance(form, Sentence),
            "sections": _describe_sections(form),
            "errors": (),
        }
        try:
            self._apply(form, edit)
        except HashellError as error:
            described["errors"] = api.messages_of(error)
        return described

    def _compute_revision(self, form: Form) -> Revision:
        element = self._live.find(form.subject) if form.subject else None
        own = () if element is None else iter_own_elements(element)
        return Revision.of(self._render_stored(form), self._live.root, own)

    def _render_stored(self, form: Form) -> str:
        """Return the statement of a form's object as the cluster has it, or "" for a new object."""
        element = self._base.find(form.subject) if form.subject else None
        return "" if element is None else self._base.show([element], reveal=True)

    def _open(self, edit: FormEdit) -> Form:
        config = self._config
        if edit.kind in _CONSTRAINTS:
            return _fill_sentence(new_sentence(config, "", _CONSTRAINTS[edit.kind][0]), edit)
        if edit.kind:
            return new_form(config, config.agents, edit.kind)
        if (sentence := load_sentence(config, edit.subject)) is not None:
            return _fill_sentence(sentence, edit)
        element = config.find(edit.subject)
        if element is None:
            error = failed(f"{edit.subject} does not exist", "remove its edit from the draft", reason="no-such-object")
            raise with_exit_code(error, ExitCode.NOSUCH)
        if element.tag == "primitive":
            return resource_form(config, config.agents, element, "the resource's details show all values")
        return form_of(config, config.agents, edit.subject)

    def _apply(self, form: Form, edit: FormEdit) -> None:
        if edit.delete:
            delete(self._config, [form.subject])
            return
        values = {} if isinstance(form, Sentence) else dict(edit.values)
        if unknown := sorted(values.keys() - {field.key for field in _list_fields(form)}):
            raise failed(f"{form.title} has no field {unknown[0]}", "open the form again", reason="invalid-value")
        for field in _list_fields(form):
            # The new value would be stored in the CIB, where its readers can see it.
            if form.values.get(field.key) == PLACEHOLDER and values.get(field.key, "") not in ("", PLACEHOLDER):
                message = f"{field.name} is stored as a secret on the nodes, which a form cannot change"
                advice = Advice("to change it, run `resource secret {} set {}`", form.subject, field.name)
                raise failed(message, advice, reason="invalid-value")
        statements = self._config.parser.parse_text(form.statement(values)).check()
        apply_statements(self._config, statements, Mode.EDIT if form.subject else Mode.CREATE)


def _fill_sentence(sentence: Sentence, edit: FormEdit) -> Sentence:
    """Repeat the user's entries in order, because each may add or remove fields. Skip those of removed fields."""
    for key, value in edit.values:
        field = next((each for each in _list_fields(sentence) if each.key == key), None)
        if field is None or (key == MORE and not value):
            continue
        if field.kind == "choice" and value not in (choice.value for choice in field.choices):
            message = f"{sentence.label(field)} cannot be '{value}'"
            raise failed(message, "open the form again", reason="invalid-value")
        sentence = sentence.with_value(key, value)
    return sentence


def _list_fields(form: Form) -> list[Field]:
    fields = list(form.fields)
    if isinstance(form, Sentence):
        keys = dict.fromkeys(piece.slot for piece in form.pieces if piece.slot)
        fields = [replace(form.slot(key), choices=form.offered(key), first=True) for key in (*keys, "id")]
    # In an edited text, a changed id would delete the object and create another.
    return [field for field in fields if not (form.subject and field.key == "id")]


def _describe_sections(form: Form) -> list[dict[str, Any]]:
    return [
        {"title": section.title, "fields": [_describe_field(form, field) for field in section.fields]}
        for section in sections(_list_fields(form))
    ]


def _describe_field(form: Form, field: Field) -> dict[str, Any]:
    return {
        "key": field.key,
        "label": form.label(field) if isinstance(form, Sentence) else label(field),
        "about": field.about,
        "kind": field.kind,
        "required": field.required,
        "default": field.default,
        "choices": [{"value": choice.value, "about": choice.about} for choice in field.choices],
        "value": form.values.get(field.key, ""),
    }
