"""Warnings about values that the cluster reads only in part or not at all, and dates that older nodes read differently.

These are never errors, because earlier releases have accepted such values.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from lxml.etree import _Element as Element

from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import attributes, iter_own_elements
from hashell.model.cib.feature_set import list_nodes_ignoring_offsets
from hashell.model.fence_device_kinds import KIND_PARAMETER, DeviceKind
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES, Option
from hashell.model.options.resources import GUEST_OPTIONS, OPERATION_OPTIONS, RESOURCE_OPTIONS
from hashell.model.values import misreadings
from hashell.model.values.dates import UNITS, separate_offset
from hashell.model.values.fence_parameters import parse_host_map
from hashell.model.values.misreadings import Misreading

Check = Callable[[str], Misreading | None]


def _check_device_kind(text: str) -> Misreading | None:
    kinds = [kind.value for kind in DeviceKind]
    if not text or text.lower() in kinds:
        return None
    return Misreading("unknown, which leaves a fenced node off", f"write one of {', '.join(kinds)}")


_TIMES: Mapping[str, Check] = {
    "date": misreadings.check_date,
    "interval": misreadings.check_interval,
    "timeout": misreadings.check_timeout,
}
_NUMBERS: Mapping[str, Check] = {"integer": misreadings.check_score, "score": misreadings.check_score}
_COMPARISONS: Mapping[str, Check] = {
    "integer": misreadings.check_integer,
    "number": misreadings.check_number,
    "version": misreadings.check_version,
}
# Without the integers and scores, for which `checks.settings` already refuses trailing text.
_OPERATION = {option.name: option for option in OPERATION_OPTIONS}
_META = {option.name: option for option in (*RESOURCE_OPTIONS, *GUEST_OPTIONS)}
_FENCE_PARAMETERS: Mapping[re.Pattern[str], Check] = {
    re.compile(r"pcmk_\w+_timeout"): misreadings.check_interval,
    re.compile(r"pcmk_delay_(base|max)"): misreadings.check_delay,
    re.compile(r"pcmk_action_limit|pcmk_\w+_retries"): misreadings.check_count,
    re.compile(re.escape(KIND_PARAMETER)): _check_device_kind,
}


class _Value(NamedTuple):
    """A value in the configuration, with the check for its type. `subject` names it in messages."""

    subject: str
    text: str
    check: Check
    only_partial: bool = False  #: set if a value that cannot be read at all is reported elsewhere, or is valid


def find_misread_values(config: Configuration, element: Element) -> Iterator[CheckWarning]:
    """Yield a warning for each value of a configuration object that the cluster may not read as it is written."""
    for value in (value for part in iter_own_elements(element) for value in _list_values(config, part)):
        found = value.check(value.text)
        if found is not None and (found.reading is not None or not value.only_partial):
            yield CheckWarning(
                owner=object_id(element), message=found.describe(value.subject, value.text), hint=found.hint
            )
        elif found is None and value.check is misreadings.check_date:
            yield from _check_offset(config, element, value)


def _check_offset(config: Configuration, element: Element, date: _Value) -> Iterator[CheckWarning]:
    """Warn if a node that can become DC may ignore the UTC offset of a date."""
    portable = separate_offset(date.text)
    if portable != date.text and (nodes := list_nodes_ignoring_offsets(config.root)):
        yield CheckWarning(
            owner=object_id(element),
            message=f"{date.subject} '{date.text}' may be read as local time if {' or '.join(nodes)} is the DC: "
            "hashell before 1.4.1 and Pacemaker before 3.0.2 ignore this UTC offset",
            hint=f"write '{portable}', which all releases read alike",
        )


def _list_values(config: Configuration, part: Element) -> Iterator[_Value]:
    """Yield the typed values in the attributes of one XML element."""
    if part.tag == "nvpair":
        yield from _list_pair_values(config, part)
    elif part.tag == "expression":
        yield from _list_compared_values(part)
    elif part.tag in ("op", "date_expression", "duration", "date_spec", "op_expression"):
        for name, text in attributes(part):
            if part.tag == "op":
                yield from _list_option(_OPERATION.get(name), f"{name} of its {part.get('name')} operation", text)
            elif (check := _find_rule_check(part.tag, name)) is not None:
                yield _Value(f"the rule's {name}", text, check)


def _find_rule_check(tag: str, name: str) -> Check | None:
    if tag == "date_expression" and name in ("start", "end"):
        return misreadings.check_date
    if tag == "duration" and name in UNITS:
        return misreadings.check_integer
    if tag == "date_spec" and name not in ("id", "moon"):
        return misreadings.check_range
    return misreadings.check_interval if (tag, name) == ("op_expression", "interval") else None


def _list_compared_values(expression: Element) -> Iterator[_Value]:
    """Yield the literal with which a rule compares a node attribute, unless it is compared as a string."""
    text, kind = expression.get("value"), expression.get("type", "").lower()
    if text is None or expression.get("value-source", "literal") != "literal":
        return
    subject = f"the rule's value for {expression.get('attribute')}"
    if kind in _COMPARISONS:
        yield _Value(subject, text, _COMPARISONS[kind])
    elif not kind and expression.get("operation") in ("lt", "lte", "gt", "gte"):
        yield _Value(subject, text, _COMPARISONS["number" if "." in text else "integer"], only_partial=True)


def _list_option(option: Option | None, subject: str, text: str) -> Iterator[_Value]:
    if option is not None and option.kind in _TIMES:
        yield _Value(subject, text, _TIMES[option.kind], only_partial=True)


def _list_pair_values(config: Configuration, pair: Element) -> Iterator[_Value]:
    name, text, block = pair.get("name", ""), pair.get("value"), pair.getparent()
    owner = None if block is None else block.getparent()
    if not text or block is None or owner is None:
        return
    if block.tag == "utilization":
        yield _Value(f"utilization {name}", text, misreadings.check_integer)
    elif block.tag == "cluster_property_set":
        yield from _list_property(name, text)
    elif owner.tag == "node":
        if name in ("standby", "maintenance"):
            yield _Value(name, text, misreadings.check_boolean)
    elif block.tag == "meta_attributes":
        if owner.tag not in ("alert", "recipient"):
            yield from _list_option((_OPERATION if owner.tag in ("op", "op_defaults") else _META).get(name), name, text)
        elif name == "timeout":
            yield _Value(name, text, misreadings.check_timeout)
    elif owner.tag in ("primitive", "template") and not text.startswith("lrm://"):
        yield from _list_parameter_values(config, owner, name, text)


def _list_property(name: str, text: str) -> Iterator[_Value]:
    option = PROPERTIES.get(NEWER_NAMES.get(name, name))
    if name == "load-threshold":
        yield _Value(name, text, misreadings.check_percentage)
    elif option is not None and option.kind in _NUMBERS:
        yield _Value(name, text, _NUMBERS[option.kind], only_partial=True)
    else:
        yield from _list_option(option, name, text)


def _list_parameter_values(config: Configuration, resource: Element, name: str, text: str) -> Iterator[_Value]:
    """Yield the value of a parameter that the cluster reads instead of the agent."""
    if name == "reconnect_interval" and config.query.agent(resource).is_remote:
        yield _Value(name, text, misreadings.check_interval)
    elif name.startswith(("pcmk_", KIND_PARAMETER)) and config.query.agent(resource).is_fencing:
        for check in (check for names, check in _FENCE_PARAMETERS.items() if names.fullmatch(name)):
            is_map = name == "pcmk_delay_base" and (":" in text or "=" in text)
            for each in parse_host_map(text).values() if is_map else [text]:
                yield _Value(name, each, check)
