"""Rendering of a constraint's fields as the statement that `configure show` prints."""

from __future__ import annotations

from collections.abc import Callable, Collection

from hashell.grammar.constraint_text.descriptions import is_pair, list_resource_prefixes, names_in
from hashell.grammar.constraint_text.fields import BY_RULE, INFINITY, NODES_WHERE, clause_prefixes, score_of
from hashell.grammar.constraint_text.pieces import Values, key
from hashell.grammar.constraint_text.rule_expressions import render_conditions
from hashell.grammar.render.attribute_sets import score_text
from hashell.grammar.render.constraints import member_text

_BRACKETS = {"any": ("(", ")"), "one": ("[", "]"), "one-in-turn": ("[", "sequential=true ]")}


def render_constraint(values: Values, referenced: Collection[str] = ()) -> str:
    """Render a constraint, given as a dictionary of its settings, as a one-line crm statement.

    `referenced` holds the ids of the rules whose `$id` must be printed.
    """
    keyword = values["keyword"]
    words = [keyword, values.get("id", ""), *_WRITERS[keyword](values, referenced)]
    return " ".join(word for word in words if word)


def _location(values: Values, referenced: Collection[str]) -> list[str]:
    words = [values.get("resources", "")]
    for name, slot in (("role", "only-role"), ("resource-discovery", "resource-discovery")):
        if values.get(slot):
            words.append(f"{name}={values[slot]}")
    for head in clause_prefixes(values):
        if values.get(f"{head}where") == NODES_WHERE or values.get(f"{head}relation") == BY_RULE:
            words.append(_rule(values, head, referenced))
        else:
            words += [f"{score_text(score_of(values, head))}:", values.get(f"{head}where", "")]
    return words


def _rule(values: Values, head: str, referenced: Collection[str]) -> str:
    if values.get(f"{head}relation") == BY_RULE:
        return f"rule $id-ref={values.get(f'{head}where', '')}"
    words = ["rule"]
    if values.get(f"{head}rule-id", "") in referenced:
        words.append(f"$id={values[f'{head}rule-id']}")
    if values.get(f"{head}role"):
        words.append(f"$role={values[f'{head}role']}")
    score = score_of(values, head)
    if score != INFINITY:
        words.append(f"{score_text(score)}:")
    return " ".join([*words, render_conditions(values, head)])


def _render_resources(values: Values, qualifier: str, least: int) -> list[str]:
    """Return the words of crm syntax that list a constraint's resources, as resource sets where necessary.

    `least` is the number of resources in the constraint's plain form without sets, such as 2 for an order or
    colocation.
    """
    parts = list_resource_prefixes(values)
    single = len(parts) == 1 and len(names_in(values, "1")) == 1 and not values.get("1.how")
    if not values.get("sets") and (is_pair(values) if least > 1 else single):
        return [member_text(values.get(key(p, "resources"), ""), values.get(key(p, qualifier), "")) for p in parts]
    words: list[str] = []
    for part in parts:
        opening, closing = _BRACKETS.get(values.get(key(part, "how"), ""), ("", ""))
        members = [member_text(name, values.get(key(part, qualifier), "")) for name in names_in(values, part)]
        words += [word for word in (opening, *members, closing) if word]
    plain = not any(values.get(key(part, "how")) for part in parts)
    count = sum(len(names_in(values, part)) for part in parts)
    return ["_rsc_set_", *words] if count == least and (plain or len(parts) == 2) else words


def _colocation(values: Values, _: Collection[str]) -> list[str]:
    words = [f"{score_text(score_of(values))}:", *_render_resources(values, "role", 2)]
    return [*words, f"node-attribute={values['node-attribute']}"] if values.get("node-attribute") else words


def _order(values: Values, _: Collection[str]) -> list[str]:
    words = [f"{values['kind']}:"] if values.get("kind") else []
    words += _render_resources(values, "action", 2)
    return [*words, f"symmetrical={values['symmetrical']}"] if values.get("symmetrical") else words


def _ticket(values: Values, _: Collection[str]) -> list[str]:
    words = [f"{values.get('ticket', '')}:", *_render_resources(values, "role", 1)]
    return [*words, f"loss-policy={values['loss-policy']}"] if values.get("loss-policy") else words


_WRITERS: dict[str, Callable[[Values, Collection[str]], list[str]]] = {
    "location": _location,
    "colocation": _colocation,
    "order": _order,
    "rsc_ticket": _ticket,
}
