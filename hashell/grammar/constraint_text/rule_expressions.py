"""Conversion of rule conditions to named fields, English text and crm syntax.

A condition is a node attribute, a test and a value, or `date` with a test and a time.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.constraint_text.pieces import Piece, Values, join_pieces, key
from hashell.grammar.render.quoting import quote
from hashell.grammar.syntax_tree import attributes
from hashell.model.secrets import redact_value

DATE = "date"
# English wording of each test. `defined` and `not_defined` take no value.
TESTS = {
    "eq": "is",
    "ne": "is not",
    "lt": "is less than",
    "lte": "is at most",
    "gt": "is more than",
    "gte": "is at least",
    "defined": "is set",
    "not_defined": "is not set",
}
DATE_TESTS = {"lt": "is before", "gt": "is after", "in": "is", "spec": "is"}
# English wording of the type prefix in a test such as `version:lt`.
TYPES = {"string": "the word", "integer": "the integer", "number": "the number", "version": "version"}
#: Attributes that every node has.
BUILT_IN = {"#uname": "the name", "#kind": "the kind", "#site-name": "the site", "#cluster-name": "the cluster"}
_ALONE = ("defined", "not_defined")
_DAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_PAIR = re.compile(r'(\w+)=("[^"]*"|\S*)')


def build_condition_prefix(head: str, number: int) -> str:
    """Return the prefix of the form field names for one condition of a rule, such as `if2` for the second.

    `head` identifies the rule if the constraint has several. For example, the head `rule2.` gives `rule2.if2`.
    """
    return f"{head}if{number}"


def list_condition_prefixes(values: Values, head: str) -> Iterator[str]:
    """Yield the form field prefix (`if1`, `if2`, …) of each condition in a constraint's rule."""
    number = 1
    while key(build_condition_prefix(head, number), "attribute") in values:
        yield build_condition_prefix(head, number)
        number += 1


# -- from XML ----------------------------------------------------------------------------------------------------


def read_conditions(rule: Element, head: str = "") -> dict[str, str]:
    """Flatten the XML of a rule into a dictionary with each condition's attribute, operator and value."""
    found = {f"{head}join": rule.get("boolean-op") or "and"}
    for number, element in enumerate(rule.iterchildren("*"), start=1):
        attribute, test, value = _condition(element)
        part = build_condition_prefix(head, number)
        found |= {key(part, "attribute"): attribute, key(part, "test"): test, key(part, "value"): value}
    return found


def _condition(element: Element) -> tuple[str, str, str]:
    """Convert the XML of a rule expression to (attribute, operator, value).

    For an element that is neither an attribute expression nor a date expression, return ('', '', description).
    """
    if element.tag == "date_expression":
        return DATE, *_date(element)
    if element.tag != "expression":
        return "", "", _describe_other(element)
    kind, source, value = element.get("type"), element.get("value-source"), element.get("value") or ""
    test = element.get("operation") or ""
    return (
        element.get("attribute") or "",
        f"{kind}:{test}" if kind and kind != "string" else test,
        f"{source}{{{value}}}" if source else value,
    )


def _date(element: Element) -> tuple[str, str]:
    operation = element.get("operation") or "in_range"
    if operation in ("lt", "gt"):
        return operation, element.get("end" if operation == "lt" else "start") or ""
    parts = [f"{k}={v}" for inner in element.iterchildren("*") for k, v in attributes(inner) if k != "id"]
    if operation == "date_spec":
        return "spec", " ".join(parts)
    ends = [f"{name}={quote(element.get(name, ''))}" for name in ("start", "end") if element.get(name) is not None]
    return "in", " ".join([*ends, *parts])


def _describe_other(element: Element) -> str:
    if element.tag == "rule":
        return f"({condition_text(element)})"
    if element.tag == "rsc_expression":
        return f"the agent is {':'.join(element.get(name) or '*' for name in ('class', 'provider', 'type'))}"
    if element.tag == "op_expression":
        interval = element.get("interval")
        return f"the operation is {element.get('name')}" + (f" every {interval}" if interval else "")
    return f"{element.tag} holds"


# -- in English --------------------------------------------------------------------------------------------------


def condition_text(rule: Element) -> str:
    """Describe a rule's conditions in English."""
    if rule.get("id-ref"):
        return f"the rule {rule.get('id-ref')} holds"
    return join_pieces(condition_pieces(read_conditions(rule)))


def condition_pieces(values: Values, head: str = "") -> list[Piece]:
    pieces: list[Piece] = []
    for part in list_condition_prefixes(values, head):
        if pieces:
            pieces.append(Piece(values.get(f"{head}join", "and").lower(), f"{head}join"))
        pieces += _describe_condition(values, part)
    return pieces


def has_only_dates(values: Values, head: str) -> bool:
    """Return whether all conditions of a rule are date expressions."""
    return all(values[key(part, "attribute")] == DATE for part in list_condition_prefixes(values, head))


def _describe_condition(values: Values, part: str) -> list[Piece]:
    slots = [key(part, name) for name in ("attribute", "test", "value")]
    attribute, test, value = (values.get(slot, "") for slot in slots)
    if not attribute and not test:
        return [Piece(value, slots[2])]
    if attribute == DATE:
        said = {"in": _period, "spec": _calendar}.get(test, str)(value)
        return [Piece("the time", slots[0]), Piece(DATE_TESTS.get(test, test), slots[1]), Piece(said, slots[2])]
    found = [Piece(BUILT_IN.get(attribute, attribute), slots[0]), Piece(describe_operator(test), slots[1])]
    return found if test in _ALONE else [*found, Piece(redact_value(attribute, value), slots[2])]


def describe_operator(test: str) -> str:
    """Return the English wording of a rule operator, such as `is at least version` for `version:gte`."""
    kind, _, operation = test.rpartition(":")
    return " ".join(filter(None, [TESTS.get(operation, operation), TYPES.get(kind, kind)]))


def _period(value: str) -> str:
    """Describe a rule's date range in English, such as `between START and END`.

    The input consists of NAME=VALUE words. It has `start`, `end` or both, and may have a duration such as `days=3`.
    """
    words = _parse_pairs(value)
    start, end = words.pop("start", ""), words.pop("end", "")
    length = ", ".join(f"{number} {unit}" for unit, number in words.items())
    if length:
        return f"within {length} from {start}" if start else f"within {length} before {end}"
    return f"between {start} and {end}" if start and end else f"from {start} on" if start else f"until {end}"


def _calendar(value: str) -> str:
    """Describe a date_spec such as `weekdays=1-5 hours=9-16` in English. Ranges include their last hour."""
    return ", ".join(_unit(name, wanted) for name, wanted in _parse_pairs(value).items())


def _unit(name: str, wanted: str) -> str:
    low, dash, high = wanted.partition("-")
    if not low.isdigit() or not (high.isdigit() or not dash):
        return f"{name} {wanted}"
    first, last = int(low), int(high or low)
    if name == "weekdays" and 0 < first <= 7 and 0 < last <= 7:
        return f"{_DAYS[first - 1]} to {_DAYS[last - 1]}" if dash else _DAYS[first - 1]
    return f"{first}:00 to {last}:59" if name == "hours" else f"{name} {wanted}"


def _parse_pairs(value: str) -> dict[str, str]:
    return {name: quoted.strip('"') for name, quoted in _PAIR.findall(value)}


# -- in the language ---------------------------------------------------------------------------------------------


def render_conditions(values: Values, head: str) -> str:
    boolean = f" {values.get(f'{head}join', 'and')} "
    return boolean.join(_render_condition(values, part) for part in list_condition_prefixes(values, head))


def _render_condition(values: Values, part: str) -> str:
    attribute, test, value = (values.get(key(part, name), "") for name in ("attribute", "test", "value"))
    if attribute == DATE:
        return f"{DATE} {test} {quote(value) if test in ('lt', 'gt') else value}"
    if test in _ALONE:
        return f"{test} {attribute}"
    return f"{attribute} {test} {quote(value) if ' ' in value else value}"
