"""Edits to the field values of a constraint in the editor, keeping dependent fields consistent."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hashell.grammar.constraint_text.descriptions import is_pair, list_resource_prefixes, names_in, then_action
from hashell.grammar.constraint_text.fields import (
    AFTER,
    APART,
    AVOIDS,
    BY_RULE,
    INFINITY,
    MAY,
    NEEDS,
    NEVER,
    NODES_WHERE,
    PREFERS,
    WITH,
)
from hashell.grammar.constraint_text.pieces import Values, key
from hashell.grammar.constraint_text.rule_expressions import DATE, build_condition_prefix, list_condition_prefixes

# The statement keyword for each relation.
KEYWORDS: Mapping[str, str] = {
    **dict.fromkeys((PREFERS, AVOIDS, NEVER, MAY, BY_RULE), "location"),
    **dict.fromkeys((WITH, APART), "colocation"),
    AFTER: "order",
    NEEDS: "rsc_ticket",
}
# Initial values for scores and for each type of date condition.
_CALENDAR, _SOME_POINTS = "hours=9-16", "100"
_BEGINNINGS = {"spec": _CALENDAR, "in": "start=2026-01-01 end=2026-02-01", "lt": "2026-01-01", "gt": "2026-01-01"}
_ALONE = ("defined", "not_defined")
ANOTHER, OTHERWISE, OTHERS, AT_TIMES = "and", "or", "others", "times"


def initial_values(relation: str, subject: str, other: str = "") -> dict[str, str]:
    """Return the editor's default field values for a new constraint.

    subject: the constrained resources, separated by spaces.
    """
    values = {"keyword": KEYWORDS[relation], "id": "", "relation": relation}
    match KEYWORDS[relation]:
        case "location":
            points = _SOME_POINTS if relation in (AVOIDS, PREFERS) else INFINITY
            return values | {"resources": _target(subject), "points": points, "where": "", "resource-discovery": ""}
        case "colocation":
            sides = {"1.resources": subject, "1.role": "", "2.resources": other, "2.role": ""}
            return values | sides | {"points": INFINITY, "node-attribute": ""}
        case "order":
            sides = {"1.resources": other, "1.action": "", "2.resources": subject, "2.action": ""}
            return values | sides | {"kind": "", "symmetrical": ""}
        case _:
            return values | {"1.resources": subject, "1.role": "", "ticket": "", "loss-policy": ""}


def subject_of(values: Values) -> str:
    """Return the resources that a constraint applies to, separated by spaces."""
    if values["keyword"] == "location":
        return " ".join(word for word in values["resources"].split() if word not in ("{", "}"))
    return values.get("2.resources" if values["keyword"] == "order" else "1.resources", "")


def _primary_resources(values: Values) -> str:
    """Return B for a two-resource constraint "A with B" or "A after B", and '' for any other constraint.

    `values` holds the fields of the constraint's form.
    """
    if values["keyword"] not in ("colocation", "order") or not is_pair(values):
        return ""
    return values.get("1.resources" if values["keyword"] == "order" else "2.resources", "")


def _target(names: str) -> str:
    """Wrap several resource names in braces, as a location constraint requires."""
    return f"{{ {names} }}" if " " in names.strip() and names[0] not in "{/" else names


def update_slot(values: Values, slot: str, value: str) -> dict[str, str]:
    """Return a constraint's field values with one field changed and the dependent fields adjusted."""
    new = _apply_slot_change(values, slot, value)
    return new if slot == "2.action" else _preserve_then_action(values, new)


def _preserve_then_action(old: Values, new: dict[str, str]) -> dict[str, str]:
    """Return an edited order constraint's field values, adjusted so that its `then-action` stays the same.

    An unset `then-action` can default to `first-action`, so editing another field could change it by accident. In that
    case it is set explicitly.
    """
    if old["keyword"] != "order" or new["keyword"] != "order" or len(list_resource_prefixes(new)) < 2:
        return new
    then = (
        then_action(old)
        if len(list_resource_prefixes(old)) == len(list_resource_prefixes(new))
        else new.get("2.action") or "start"
    )
    return new if then_action(new) == then else {**new, "2.action": then}


def _apply_slot_change(values: Values, slot: str, value: str) -> dict[str, str]:
    head, _, name = slot.rpartition(".")
    new = {**values, slot: value}
    if name == "relation":
        return _change_relation(values, slot, value)
    if name == "points" and value.lower().removeprefix("+") in ("inf", "infinity"):
        return new | {slot: INFINITY}
    if name == "where":
        return _change_location(new, slot.removesuffix("where"), value)
    if name == "attribute":
        return _change_attribute(values, new, head, value)
    if name == "test":
        return _change_test(values, new, head, value)
    if slot == "resources":
        return new | {slot: _target(value)}
    if name == "resources" and not value and len(list_resource_prefixes(values)) > 2:
        return _remove_resource_set(values, int(head))
    return new


def _change_relation(values: Values, slot: str, relation: str) -> dict[str, str]:
    if KEYWORDS[relation] != values["keyword"]:
        return initial_values(relation, subject_of(values), _primary_resources(values)) | {"id": values["id"]}
    new = {**values, slot: relation}
    head = slot.removesuffix("relation")
    if BY_RULE in (relation, values[slot]) and relation != values[slot]:
        new = _without_conditions(new, head) | {f"{head}where": ""}
    if relation in (PREFERS, AVOIDS) and not new.get(f"{head}points", "").strip("0"):
        new[f"{head}points"] = _SOME_POINTS
    if relation == AVOIDS and new[f"{head}points"] == INFINITY:
        new[f"{head}points"] = _SOME_POINTS  # avoiding with INFINITY would mean "never"
    return new


# -- locations ---------------------------------------------------------------------------------------------------


def _change_location(new: dict[str, str], head: str, where: str) -> dict[str, str]:
    """Update a location constraint's field values when its target switches between a node and a rule.

    A rule gets a default condition; choosing a node removes all conditions.
    """
    if where != NODES_WHERE:
        return _without_conditions(new, head)
    if key(build_condition_prefix(head, 1), "attribute") in new:
        return new
    return new | {f"{head}join": "and"} | _condition(build_condition_prefix(head, 1), "#uname", "eq", "")


def _condition(part: str, attribute: str, test: str, value: str) -> dict[str, str]:
    return {key(part, "attribute"): attribute, key(part, "test"): test, key(part, "value"): value}


def _conditions(values: Values, head: str) -> list[tuple[str, str, str]]:
    return [
        (values[key(part, "attribute")], values.get(key(part, "test"), ""), values.get(key(part, "value"), ""))
        for part in list_condition_prefixes(values, head)
    ]


def _without_conditions(values: Values, head: str) -> dict[str, str]:
    return {name: value for name, value in values.items() if not name.startswith(f"{head}if")}


def _change_attribute(old: Values, new: dict[str, str], part: str, attribute: str) -> dict[str, str]:
    """Return a location rule's form values after changing the node attribute that one condition tests.

    An empty attribute removes the condition. A switch to or from `date` resets its comparison.
    """
    head = part[: part.rindex("if")]
    if not attribute:
        kept = [
            found for found, each in zip(_conditions(old, head), list_condition_prefixes(old, head)) if each != part
        ]
        bare = _without_conditions(old, head)
        for number, condition in enumerate(kept, start=1):
            bare |= _condition(build_condition_prefix(head, number), *condition)
        return bare if kept else bare | {f"{head}where": ""}
    if (attribute == DATE) == (old.get(key(part, "attribute")) == DATE):
        return new
    if attribute == DATE:
        return new | _condition(part, DATE, "spec", _CALENDAR)
    return new | _condition(part, attribute, "eq", "")


def _change_test(old: Values, new: dict[str, str], part: str, test: str) -> dict[str, str]:
    if new.get(key(part, "attribute")) == DATE:
        return new | {key(part, "value"): _BEGINNINGS.get(test, "")} if test != old.get(key(part, "test")) else new
    return new | {key(part, "value"): ""} if test in _ALONE else new


# -- optional clauses ----------------------------------------------------------------------------------------------


def _remove_resource_set(values: Values, gone: int) -> dict[str, str]:
    """Return a constraint's form values with one resource set removed and the later sets renumbered."""
    kept: dict[str, str] = {}
    for name, value in values.items():
        number, dot, rest = name.partition(".")
        if not (dot and number.isdigit()):
            kept[name] = value
        elif int(number) != gone:
            kept[f"{int(number) - (int(number) > gone)}.{rest}"] = value
    return kept


def additions(values: Values) -> Iterator[tuple[str, str]]:
    """Yield (key, description) for each clause that a user can add to a constraint, such as another condition."""
    if values.get("where") == NODES_WHERE:
        yield ANOTHER, "another condition; all must be true"
        yield OTHERWISE, "another condition; any one must be true"
    elif values["keyword"] == "location" and values.get("where"):
        yield AT_TIMES, "only at certain times"
    elif values["keyword"] in ("colocation", "order"):
        yield OTHERS, "then other resources" if values["keyword"] == "order" else "and with other resources"


def add_clause(values: Values, what: str) -> dict[str, str]:
    """Return a constraint's field values with another rule condition, time limit or resource set added."""
    if what == OTHERS:
        part, qualifier = (
            str(len(list_resource_prefixes(values)) + 1),
            "action" if values["keyword"] == "order" else "role",
        )
        new = {**values, key(part, "resources"): "", key(part, qualifier): "", key(part, "how"): ""}
        waits = then_action(values) if values["keyword"] == "order" else "start"
        return new if waits == "start" else new | {"2.action": waits}
    if what == AT_TIMES:
        of_node = _condition(build_condition_prefix("", 1), "#uname", "eq", values["where"])
        return {**values, "where": NODES_WHERE, "role": values.get("only-role", ""), "only-role": "", "join": "and"} | (
            of_node | _condition(build_condition_prefix("", 2), DATE, "spec", _CALENDAR)
        )
    number = len(list(list_condition_prefixes(values, ""))) + 1
    return {**values, "join": what} | _condition(build_condition_prefix("", number), "#uname", "eq", "")


def referenced_resources(values: Values) -> list[str]:
    """Return all resources that a constraint refers to."""
    if values["keyword"] == "location":
        return subject_of(values).split()
    return [name for part in list_resource_prefixes(values) for name in names_in(values, part)]
