"""The model of a constraint that is edited as an English sentence with fillable slots."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from hashell.authoring.forms.constraints import edits
from hashell.authoring.forms.constraints.fields import slot_field
from hashell.authoring.forms.element_form import free_id
from hashell.authoring.forms.field import Choice, Field
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.crm_syntax import render_constraint
from hashell.grammar.constraint_text.descriptions import build_sentence_fragments
from hashell.grammar.constraint_text.fields import WITH, read_constraint_fields
from hashell.grammar.constraint_text.pieces import Piece, join_pieces
from hashell.grammar.diagnostics import ObjectFault
from hashell.grammar.editable_cib import object_id
from hashell.grammar.render.attribute_sets import comments_of
from hashell.grammar.syntax_tree import CONSTRAINTS, CONTAINERS
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import HashellError
from hashell.model.query.agent import is_fence_agent

# The final slot, which adds optional clauses.
MORE = "more"
# Slots that are hidden unless they have a non-default value or the user adds them.
_RARE = {
    "resource-discovery": "where the resource is probed",
    "node-attribute": "which nodes count as the same location",
    "symmetrical": "whether the order holds both ways",
}
_MAY_BE_PROMOTED = (".role", "role")
_LABELS = {"resources": "resource", "points": "score", "where": "node", "only-role": "role"}
_SIDES = {
    ("colocation", "1"): "",
    ("colocation", "2"): "with",
    ("order", "1"): "first",
    ("order", "2"): "then",
    ("rsc_ticket", "1"): "",
}


@dataclass(frozen=True)
class Sentence:
    """A constraint presented for editing as an English sentence with fillable fields (slots).

    `subject` is the constraint's id, or '' for a new constraint. `values` holds the current field values, and `before`
    holds the initial ones. `comments` holds the comment lines above the constraint's crm statement. `opened` lists the
    optional fields that the user has chosen to show. `named` is true if the user chose the id.
    """

    config: Configuration
    values: Mapping[str, str]
    subject: str = ""
    comments: tuple[str, ...] = ()
    before: Mapping[str, str] = field(default_factory=dict)
    opened: tuple[str, ...] = ()
    named: bool = False

    @property
    def title(self) -> str:
        return self.subject or "a new rule"

    @property
    def about(self) -> str:
        """The sentence as plain text, with an ellipsis for each field that is still empty."""
        pieces = build_sentence_fragments(self.values)
        return join_pieces(piece._replace(text=piece.text or "…") if piece.slot else piece for piece in pieces)

    @property
    def pieces(self) -> tuple[Piece, ...]:
        """The fixed words and editable fields that display this constraint as an English sentence."""
        shown = [piece for piece in build_sentence_fragments(self.values) if not self._is_hidden(piece)]
        more = [Piece("+", MORE)] if self._additions() else []
        return (*shown, *more)

    @property
    def fields(self) -> tuple[Field, ...]:
        """The form fields for all editable parts of this constraint, including its id."""
        slots = dict.fromkeys(piece.slot for piece in build_sentence_fragments(self.values) if piece.slot)
        return (*(self.slot(slot) for slot in slots), self.slot("id"))

    def slot(self, slot: str) -> Field:
        if slot == "id":
            return Field("id", "id of the constraint", "", kind="id", required=True, first=False)
        if slot == MORE:
            return Field(MORE, "add an optional clause", "", kind="choice", choices=self._additions())
        return slot_field(self.config, self.values, slot)

    def label(self, field: Field) -> str:
        """Return a name that identifies a field outside the sentence, such as `with role` or `first action`."""
        name = _LABELS.get(field.name, field.name)
        if not field.section.isdigit():
            return f"{field.section.replace('if', 'condition ')} {name}".strip()
        side = _SIDES.get((self.values["keyword"], field.section), f"set {field.section}")
        return f"{side} {name}".strip()

    def offered(self, slot: str) -> tuple[Choice, ...]:
        """Return the values that the user may pick for one field in the constraint editor.

        A resource field omits the resources used elsewhere in the constraint, and their parents and children. Fence
        devices come last.
        """
        field = self.slot(slot)
        if field.kind != "resources":
            return field.choices
        own = self.values.get(slot, "").split()
        others = [name for name in edits.referenced_resources(self.values) if name not in own]
        related = {one for name in others for one in _related_resource_ids(self.config, name)}
        found = [choice for choice in field.choices if choice.value not in related]
        return tuple(sorted(found, key=lambda choice: is_fence_agent(choice.about)))

    def with_value(self, slot: str, value: str) -> Sentence:
        """Return a copy of the constraint being edited, with the field `slot` set to `value`.

        The new value may add or remove other fields.
        """
        if slot == "id":
            return replace(self, values={**self.values, "id": value}, named=True)
        if slot == MORE and value in _RARE:
            return replace(self, opened=(*self.opened, value))
        values = edits.add_clause(self.values, value) if slot == MORE else edits.update_slot(self.values, slot, value)
        if not self.subject and not self.named:
            values["id"] = _suggest_id(self.config, values)
        return replace(self, values=values)

    def statement(self, values: Mapping[str, str] | None = None) -> str:
        """Return the constraint as a crm statement. Raises HashellError if it is invalid."""
        whole = {**self.values, **(values or {})}
        if faults := replace(self, values=whole).faults():
            raise HashellError(*(ObjectFault(message=fault) for fault in faults.values()))
        text = "\n".join([*self.comments, render_constraint(whole, self.config.style().referenced)])
        self.config.parser.parse_text(text).check()
        return text

    def faults(self) -> dict[str, str]:
        """Validate the constraint being edited, and return an error message per invalid form field, by field key.

        An invalid value that the user has not changed is ignored, so that it cannot block other edits. A resource that
        depends on itself is always an error.
        """
        found = {}
        for each in self.fields:
            value = self.values.get(each.key, "")
            if value != self.before.get(each.key) and (problem := each.problem(value)):
                found[each.key] = f"{self.label(each)} {problem}"
        names = edits.referenced_resources(self.values) if self.values["keyword"] != "location" else []
        if twice := next((name for name in names if names.count(name) > 1), ""):
            found.setdefault("2.resources", f"{twice} cannot depend on itself")
        return found

    def _additions(self) -> tuple[Choice, ...]:
        hidden = [
            piece.slot
            for piece in build_sentence_fragments(self.values)
            if piece.slot in _RARE and self._is_hidden(piece)
        ]
        found = [*edits.additions(self.values), *((slot, _RARE[slot]) for slot in hidden)]
        return tuple(Choice(*one) for one in found)

    def _is_hidden(self, piece: Piece) -> bool:
        """Return whether to omit a field from the displayed constraint sentence.

        Rarely used options, and the role of a non-promotable resource, are omitted while they have their default value.
        """
        if not piece.usual:
            return False
        if piece.slot in _RARE:
            return piece.slot not in self.opened
        return piece.slot.endswith(_MAY_BE_PROMOTED) and not self._is_promotable(piece.slot)

    def _is_promotable(self, slot: str) -> bool:
        part = slot.rpartition(".")[0]
        names = self.values.get(f"{part}.resources", self.values.get("resources", "")).split()
        return any(_is_promotable_resource(self.config, name) for name in names)


def _related_resource_ids(config: Configuration, name: str) -> Iterator[str]:
    """Yield the ids of a resource, its parents and its children."""
    yield name
    element = config.find(name)
    if element is not None and element.tag in (*CONTAINERS, "primitive"):
        yield from map(object_id, (*element.iterancestors(*CONTAINERS), *element.iter("primitive", *CONTAINERS)))


def _is_promotable_resource(config: Configuration, name: str) -> bool:
    element = config.find(name)
    return element is not None and config.query.is_promotable(element)


def _suggest_id(config: Configuration, values: Mapping[str, str]) -> str:
    """Return an unused constraint id derived from its resources and relation."""
    first, *others = edits.referenced_resources(values) or ["rule"]
    if values["keyword"] == "order" and others:
        first, others = others[-1], [first]
    object_ = others[0] if others else values.get("ticket") or values.get("where") or ""
    words = [first, values["relation"], "" if " " in object_ else object_]
    name = re.sub(r"[^A-Za-z0-9_.-]+", "-", "-".join(word for word in words if word)).strip("-") or "rule"
    return free_id(config, name if name[0].isalpha() or name[0] == "_" else f"rule-{name}")


def load_sentence(config: Configuration, name: str) -> Sentence | None:
    """Load an existing constraint for editing as an English sentence with fillable fields.

    Return None if the id is not that of a constraint, or if the conversion would lose information.
    """
    element = config.find(name)
    if element is None or element.tag not in CONSTRAINTS:
        return None
    bare = config.normalised(element)
    style = config.style(reveal=True)
    values = read_constraint_fields(bare)
    if render_constraint(values, style.referenced) != config.text_of(element, style, one_line=True):
        return None
    return Sentence(config, values, name, tuple(comments_of(element)), before=values)


def new_sentence(config: Configuration, resource: str, relation: str = WITH) -> Sentence:
    """Start a new constraint for a resource, as an English sentence with fields for the user to fill in."""
    values = edits.initial_values(relation, resource)
    return Sentence(config, values | {"id": _suggest_id(config, values)})
