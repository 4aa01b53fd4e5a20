"""Evaluation of CIB rules on node attributes, agents, operations and dates.

Evaluation performs no I/O. A Context supplies the inputs, and records the next time at which the result may change. See
docs/protocols/scheduler-model.md 5.3 and 6.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

from hashell.model.values import regular_expressions
from hashell.model.values.dates import DateTime, add_units, parse_date
from hashell.model.values.durations import parse_interval
from hashell.model.values.scalars import LL_MAX, fits_64_bits, integer, scan_integer

if TYPE_CHECKING:
    from lxml.etree import _Element


class Context:
    """The inputs for evaluating a CIB rule, such as the current time, node attributes, agent and operation.

    Only the time is required. An expression that needs an omitted input either evaluates to false or treats the value
    as undefined.
    """

    __slots__ = ("now", "node_attrs", "agent", "operation", "params", "meta", "match", "next_change")

    def __init__(
        self,
        now: DateTime,
        *,
        node_attrs: Mapping[str, str] | None = None,
        agent: tuple[str | None, str | None, str | None] | None = None,
        operation: tuple[str, int] | None = None,
        params: Mapping[str, str] | None = None,
        meta: Mapping[str, str] | None = None,
        match: regular_expressions.Match | None = None,
    ) -> None:
        self.now = now
        self.node_attrs = node_attrs
        self.agent = agent  #: class, provider, type
        self.operation = operation  #: name, interval in ms
        self.params = params
        self.meta = meta
        self.match = match  #: of the resource id with a location's rsc-pattern
        self.next_change: int | None = None  # earliest time at which a result may change, in epoch seconds

    def propose(self, epoch: int) -> None:
        if self.next_change is None or epoch < self.next_change:
            self.next_change = epoch


def resolve(element: _Element) -> _Element | None:
    """Return the element that an `id-ref` attribute refers to, or the given element if it has no `id-ref`.

    Returns None if the reference matches no element or more than one.
    """
    ref = element.get("id-ref")
    if ref is None:
        return element
    found = [e for e in element.getroottree().getroot().iter(element.tag) if e.get("id") == ref]
    return found[0] if len(found) == 1 else None


def substitute(text: str, match: regular_expressions.Match | None) -> str:
    """Replace `%0` to `%9` in a text with the groups of a regular expression match, if one is given."""
    if match is None or "%" not in text:
        return text

    def group(digit: re.Match[str]) -> str:
        number = int(digit.group(1))
        return (match.group(number) or "") if number <= len(match.groups()) else ""

    return re.sub(r"%([0-9])", group, text)


def evaluate(rule: _Element, context: Context, within: tuple[_Element, ...] = ()) -> bool:
    """Return whether a CIB rule is satisfied.

    `within` lists the enclosing rules, so that a circular reference evaluates to false.
    """
    resolved = resolve(rule)
    if resolved is None or not resolved.get("id") or resolved in within:
        return False
    mode = (resolved.get("boolean-op") or "and").lower()
    if mode not in ("and", "or"):
        return False
    passed = True
    for condition in resolved.iterchildren("*"):
        is_rule = condition.tag == "rule"
        passed = evaluate(condition, context, (*within, resolved)) if is_rule else _condition(condition, context)
        if passed == (mode == "or"):
            return passed
    return passed


def _condition(element: _Element, context: Context) -> bool:
    kind = element.tag
    if kind == "expression":
        return _expression(element, context)
    if kind == "date_expression":
        return _date_expression(element, context)
    if kind == "rsc_expression":
        return _agent_expression(element, context)
    return kind == "op_expression" and _operation_expression(element, context)


_OPERATIONS = frozenset({"defined", "not_defined", "eq", "ne", "lt", "lte", "gt", "gte"})


def _expression(element: _Element, context: Context) -> bool:
    attribute, operation = element.get("attribute"), (element.get("operation") or "").lower()
    if not attribute or operation not in _OPERATIONS:
        return False
    value = element.get("value")
    if (value is not None) == (operation in ("defined", "not_defined")):
        return False
    source = (element.get("value-source") or "literal").lower()
    if source == "param":
        reference = (context.params or {}).get(value or "")
    elif source == "meta":
        reference = (context.meta or {}).get(value or "")
    elif source == "literal":
        reference = value
    else:
        return False
    actual = (context.node_attrs or {}).get(substitute(attribute, context.match))
    if operation == "defined":
        return actual is not None
    if operation == "not_defined":
        return actual is None
    kind = _kind(element.get("type"), operation, actual, reference)
    if kind is None:
        return False
    order = _compare(kind, actual, reference)
    if operation == "eq":
        return order == 0
    if operation == "ne":
        return order != 0
    if actual is None or reference is None:
        return False
    return {"lt": order < 0, "lte": order <= 0, "gt": order > 0, "gte": order >= 0}[operation]


def _kind(given: str | None, operation: str, actual: str | None, reference: str | None) -> str | None:
    if given is not None:
        return given.lower() if given.lower() in ("string", "integer", "number", "version") else None
    if operation in ("eq", "ne"):
        return "string"
    return "number" if "." in (actual or "") or "." in (reference or "") else "integer"


def _compare(kind: str, actual: str | None, reference: str | None) -> int:
    if actual is None or reference is None:
        return (reference is None) * 1 - (actual is None) * 1
    if kind == "integer" and fits_64_bits(actual) and fits_64_bits(reference):
        return _order(integer(actual), integer(reference))
    if kind == "number":
        first, second = parse_number(actual), parse_number(reference)
        if first is not None and second is not None:
            return _order(first, second)
    if kind == "version":
        return compare_versions(actual, reference)
    return _order(actual.lower(), reference.lower())


def _order(first: float | str | list[int], second: float | str | list[int]) -> int:
    return (first > second) - (first < second)  # type: ignore[operator]


_NUMBER = re.compile(r"\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?", re.ASCII | re.IGNORECASE)


def parse_number(text: str) -> float | None:
    """Return the leading decimal number of a text, or None if there is none."""
    match = _NUMBER.match(text)
    return float(match.group()) if match else None


def compare_versions(first: str, second: str) -> int:
    """Compare dotted versions numerically and return -1, 0 or 1. Missing components count as 0."""
    left = [scan_integer(part)[0] or 0 for part in first.split(".")]
    right = [scan_integer(part)[0] or 0 for part in second.split(".")]
    size = max(len(left), len(right))
    return _order(left + [0] * (size - len(left)), right + [0] * (size - len(right)))


def _agent_expression(element: _Element, context: Context) -> bool:
    actual = context.agent or (None, None, None)
    wanted = (element.get("class"), element.get("provider"), element.get("type"))
    return all(want is None or want == have for want, have in zip(wanted, actual, strict=True))


def _operation_expression(element: _Element, context: Context) -> bool:
    if context.operation is None or element.get("name") != context.operation[0]:
        return False
    interval = element.get("interval")
    return interval is None or parse_interval(interval) == context.operation[1]


def _date_expression(element: _Element, context: Context) -> bool:
    operation = (element.get("operation") or "in_range").lower()
    now = context.now.epoch()
    if operation == "in_range":
        return _in_range(element, context, now)
    if operation == "gt":
        start = parse_date(element.get("start"), context.now)
        if start is None:
            return False
        if now <= start.epoch():
            context.propose(start.epoch() + 1)
        return now > start.epoch()
    if operation == "lt":
        end = parse_date(element.get("end"), context.now)
        if end is None or now >= end.epoch():
            return False
        context.propose(end.epoch())
        return True
    if operation == "date_spec":
        spec = element.find("date_spec")
        return spec is not None and _date_spec(spec, context.now)
    return False


def _in_range(element: _Element, context: Context, now: int) -> bool:
    start_text, end_text = element.get("start"), element.get("end")
    start = parse_date(start_text, context.now) if start_text is not None else None
    end = parse_date(end_text, context.now) if end_text is not None else None
    if (start_text is not None and start is None) or (end_text is not None and end is None):
        return False
    duration = element.find("duration")
    if start is None and end is None:
        return False
    if end is None and duration is not None:
        end = add_units(start, duration.get) if start is not None else None
        if end is None:
            return False
    if start is not None and now < start.epoch():
        context.propose(start.epoch())
        return False
    if end is not None:
        if now > end.epoch():
            return False
        context.propose(end.epoch() + 1)
    return True


_RANGE = re.compile(r"\s*(\d*)\s*(-?)\s*(\d*)\s*", re.ASCII)


def _date_spec(spec: _Element, now: DateTime) -> bool:
    if not spec.get("id"):
        return False
    return all(_matches_range(spec.get(name), value) for name, value in _split_date(now).items())


def precedes_date_spec(spec: _Element, now: DateTime) -> bool:
    """Return whether a time is too early for the first field of a `date_spec` that it does not match."""
    for name, value in _split_date(now).items():
        if not _matches_range(spec.get(name), value):
            match = _RANGE.fullmatch(spec.get(name, ""))
            return match is not None and value < int(match[1] or 0)
    return False


def _split_date(now: DateTime) -> dict[str, int]:
    date = now.date()
    week_year, week, weekday = date.isocalendar()
    return {
        "years": date.year,
        "months": date.month,
        "monthdays": date.day,
        "hours": now.seconds // 3600,
        "minutes": now.seconds % 3600 // 60,
        "seconds": now.seconds % 60,
        "yeardays": date.timetuple().tm_yday,
        "weekyears": week_year,
        "weeks": week,
        "weekdays": weekday,
    }


def _matches_range(text: str | None, value: int) -> bool:
    """Return whether the value is in a range `N`, `N-M`, `N-` or `-M`. A missing range matches any value."""
    if text is None:
        return True
    limits = parse_range(text)
    return limits is not None and limits[0] <= value <= limits[1]


def parse_range(text: str) -> tuple[int, int] | None:
    """Return the lowest and highest value of a range `N`, `N-M`, `N-` or `-M`, or None if it is invalid."""
    match = _RANGE.fullmatch(text)
    if match is None or not (match.group(1) or match.group(3)):
        return None
    low, dash, high = match.groups()
    return integer(low), integer(high, LL_MAX) if dash else integer(low)
