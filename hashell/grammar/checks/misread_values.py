"""Finds the values in a configuration that the cluster reads only in part, or not at all."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from lxml.etree import _Element as Element

from hashell.grammar.checks.value_types import type_of
from hashell.model.cib.feature_set import list_nodes_ignoring_offsets
from hashell.model.fence_device_kinds import KIND_PARAMETER, DeviceKind
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES, Option
from hashell.model.options.fencing import FENCE_OPTIONS
from hashell.model.options.resources import META_OPTIONS, OPERATION_OPTIONS
from hashell.model.query import CibQuery
from hashell.model.values import misreadings
from hashell.model.values.dates import UNITS, from_epoch, parse_date, separate_offset
from hashell.model.values.durations import milliseconds
from hashell.model.values.misreadings import Misreading
from hashell.model.values.scalars import LL_MAX, integer

Check = Callable[[str], Misreading | None]


class Flaw(NamedTuple):
    """A setting in `element` that does not have the effect that it states.

    `repair` rewrites the setting so that it has, and `outcome` describes that. A setting without a clear meaning has
    no repair. With `is_latent`, only a release that the cluster does not run now would misread it.
    """

    element: Element
    message: str
    hint: str
    repair: Callable[[], None] | None = None
    outcome: str = ""
    is_latent: bool = False


class _Value(NamedTuple):
    """The XML attribute that holds a value, with the check for its type. `subject` names the value in messages."""

    subject: str
    attribute: str
    check: Check


def find_misread_values(query: CibQuery, part: Element) -> Iterator[Flaw]:
    """Yield a flaw for each value in the attributes of one XML element that the cluster does not read as written."""
    for subject, attribute, check in _list_values(query, part):
        text = part.get(attribute, "")
        found, is_latent = check(text), False
        if found is None and check is misreadings.check_date and separate_offset(text) != text:
            found = Misreading("local time by Pacemaker before 3.0.2", "", text)
            is_latent = not list_nodes_ignoring_offsets(query.root)
        if found is None:
            continue
        message = f"{subject} cannot be '{text}'" if found.reading is None else found.describe(subject, text)
        exact = separate_offset(found.exact) if check is misreadings.check_date else found.exact
        if exact:
            outcome = f"{subject} '{text}' is stored as '{exact}'"
            yield Flaw(part, message, f"write '{exact}'", partial(part.set, attribute, exact), outcome, is_latent)
        else:
            yield Flaw(part, message, found.hint)
    if part.tag == "date_expression":
        start, end = (parse_date(part.get(name), from_epoch(0)) for name in ("start", "end"))
        if start is not None and end is not None and start.epoch() > end.epoch():
            message = f"the rule's end '{part.get('end')}' is before its start '{part.get('start')}'"
            yield Flaw(part, message, "the rule would never match; correct one of the dates")


# -- checks ------------------------------------------------------------------------------------------------------


def _check_option(option: Option, text: str) -> Misreading | None:
    """Check the value of a cluster, resource or operation option that is neither a number nor a time."""
    wanted = type_of(option)
    if option.name == "stonith-action" and text not in option.choices:  # the only one that is case-sensitive
        exact = text.lower().removeprefix("power")
        return Misreading(None, wanted.wanted, exact if exact in option.choices else "")
    return None if wanted.test(text) else Misreading(None, wanted.wanted)


def _check_operation_timeout(text: str) -> Misreading | None:
    found = misreadings.check_timeout(text)
    if milliseconds(found.exact if found else text) == 0:
        return Misreading("20s, the default", "expected a duration above 0, such as 90s")
    return found


def _check_watchdog_timeout(text: str) -> Misreading | None:
    """Check `stonith-watchdog-timeout`, which any negative value sets to twice the watchdog's own timeout."""
    return None if integer(text) < 0 else misreadings.check_timeout(text)


def _check_not_negative(check: Check, text: str) -> Misreading | None:
    return Misreading(None, "expected a number that is not negative") if text.lstrip()[:1] == "-" else check(text)


def _check_compared(text: str) -> Misreading | None:
    """Check a value that a rule without a type compares as a number if it begins with one, and else as a string."""
    found = misreadings.check_number(text) if "." in text else misreadings.check_integer(text, LL_MAX)
    if found is None or found.reading is None:
        return None
    return Misreading(found.reading, f"{found.hint}, or put string: or version: before the operator")


def _check_device_kind(text: str) -> Misreading | None:
    kinds = [kind.value for kind in DeviceKind]
    if text.lower() in kinds:
        return None
    return Misreading("unknown, which leaves a fenced node off", f"write one of {', '.join(kinds)}")


def _check_delays(text: str) -> Misreading | None:
    """Check `pcmk_delay_base`, which is one delay or a map such as `node1:5s;node2:10s`."""
    if ":" not in text and "=" not in text:
        return misreadings.check_delay(text)
    entries = []
    for entry in re.findall(r"[^;\s]+", text):
        node, _, delay = entry.replace("=", ":", 1).partition(":")
        found = misreadings.check_delay(delay)
        if not node or (found and not found.exact):
            return Misreading(None, "write whole seconds for each node, such as node1:0s;node2:15s")
        entries.append(f"{node}:{found.exact if found else delay}")
    return None if entries == re.findall(r"[^;\s]+", text) else Misreading(None, "", ";".join(entries))


def _check_host_map(text: str) -> Misreading | None:
    """Check `pcmk_host_map`, in which a comma separates the ports of one node, and never two nodes."""
    entries = re.findall(r"[^;\s]+", re.sub(r"\\.", "_", text))
    if all(re.fullmatch(r"[^:=]+[:=].+", entry) and not re.search(r",[^,:=]+[:=]", entry) for entry in entries):
        return None
    return Misreading(None, "write NODE:PORT entries with semicolons between them, such as node1:1;node2:2,3")


_KINDS: Mapping[str, Check] = {
    "date": misreadings.check_date,
    "integer": misreadings.check_integer,
    "interval": misreadings.check_interval,
    "score": misreadings.check_score,
    "timeout": misreadings.check_timeout,
}


def _select_check(option: Option) -> Check:
    return _KINDS.get(option.kind) or partial(_check_option, option)


_OPERATION: Mapping[str, Check] = {
    **{option.name: _select_check(option) for option in OPERATION_OPTIONS},
    "timeout": _check_operation_timeout,
}
#: The attributes of `op` that the schema does not validate.
_OPERATION_TIMES = ("interval", "timeout", "start-delay", "interval-origin")
_META: Mapping[str, Check] = {
    option.name: partial(_check_not_negative, _select_check(option))
    if option.kind == "integer" or option.name == "migration-threshold"
    else _select_check(option)
    for option in META_OPTIONS
}
_PROPERTIES: Mapping[str, Check] = {
    **{name: _select_check(option) for name, option in PROPERTIES.items()},
    "load-threshold": misreadings.check_percentage,
    "stonith-watchdog-timeout": _check_watchdog_timeout,
}
_ALERT: Mapping[str, Check] = {"timeout": misreadings.check_timeout, "enabled": _OPERATION["enabled"]}
_FENCE_PARAMETERS: Mapping[str, Check] = {
    **{option.name: _select_check(option) for option in FENCE_OPTIONS},
    **{option.name: misreadings.check_count for option in FENCE_OPTIONS if option.kind == "integer"},
    "pcmk_delay_base": _check_delays,
    "pcmk_delay_max": misreadings.check_delay,
    "pcmk_host_map": _check_host_map,
    KIND_PARAMETER: _check_device_kind,
}
_COMPARISONS: Mapping[str, Check] = {
    "integer": partial(misreadings.check_integer, limit=LL_MAX),
    "number": misreadings.check_number,
    "version": misreadings.check_version,
}
#: The lowest and highest value of each field of a `date_spec`.
_DATE_FIELDS = {
    "seconds": (0, 59),
    "minutes": (0, 59),
    "hours": (0, 23),
    "weekdays": (1, 7),
    "monthdays": (1, 31),
    "yeardays": (1, 366),
    "weeks": (1, 53),
    "months": (1, 12),
    "years": (1970, 9999),
    "weekyears": (1970, 9999),
}


# -- where the values are ----------------------------------------------------------------------------------------


def _list_values(query: CibQuery, part: Element) -> Iterator[_Value]:
    """Yield the typed values in the attributes of one XML element."""
    if part.tag == "nvpair":
        yield from _list_pair_value(query, part)
    elif part.tag == "expression":
        yield from _list_compared_value(part)
    elif part.tag == "op":
        for name in (name for name in _OPERATION_TIMES if name in part.attrib):
            yield _Value(f"{name} of its {part.get('name')} operation", name, _OPERATION[name])
    elif part.tag in ("date_expression", "duration", "date_spec", "op_expression"):
        for name in map(str, part.attrib):
            if (check := _find_rule_check(part.tag, name)) is not None:
                yield _Value(f"the rule's {name}", name, check)
    elif "score" in part.attrib:
        yield _Value("score", "score", misreadings.check_score)


def _find_rule_check(tag: str, name: str) -> Check | None:
    if tag == "date_expression" and name in ("start", "end"):
        return misreadings.check_date
    if tag == "duration" and name in UNITS:
        return misreadings.check_integer
    if tag == "date_spec" and name in _DATE_FIELDS:
        lowest, highest = _DATE_FIELDS[name]
        return partial(misreadings.check_range, lowest=lowest, highest=highest)
    return misreadings.check_interval if (tag, name) == ("op_expression", "interval") else None


def _list_compared_value(expression: Element) -> Iterator[_Value]:
    """Yield the literal with which a rule compares a node attribute, unless it is compared as a string."""
    kind = expression.get("type", "").lower()
    if expression.get("value") is None or expression.get("value-source", "literal") != "literal":
        return
    subject = f"the rule's value for {expression.get('attribute')}"
    if kind in _COMPARISONS:
        yield _Value(subject, "value", _COMPARISONS[kind])
    elif not kind and expression.get("operation") in ("lt", "lte", "gt", "gte"):
        yield _Value(subject, "value", _check_compared)


def _list_pair_value(query: CibQuery, pair: Element) -> Iterator[_Value]:
    name, text, block = pair.get("name", ""), pair.get("value"), pair.getparent()
    owner = None if block is None else block.getparent()
    if not text or text.lower() == "#default" or block is None or owner is None:
        return
    subject = name
    check: Check | None = None
    if block.tag == "utilization":
        subject, check = f"utilization {name}", misreadings.check_integer
    elif block.tag == "cluster_property_set":
        check = _PROPERTIES.get(NEWER_NAMES.get(name, name))
    elif owner.tag == "node":
        if name in ("standby", "maintenance"):
            check = misreadings.check_boolean
        elif name.startswith("#health"):
            check = misreadings.check_score
    elif block.tag == "meta_attributes":
        checks = {"op": _OPERATION, "op_defaults": _OPERATION, "alert": _ALERT, "recipient": _ALERT}
        check = checks.get(owner.tag, _META).get(name)
        if owner.tag == "op":
            subject = f"{name} of its {owner.get('name')} operation"
    elif owner.tag in ("primitive", "template") and not text.startswith("lrm://"):
        # The cluster reads these parameters instead of the agent.
        if name == "reconnect_interval" and query.agent(owner).is_remote:
            check = misreadings.check_interval
        elif name in _FENCE_PARAMETERS and query.agent(owner).is_fencing:
            check = _FENCE_PARAMETERS[name]
    if check is not None:
        yield _Value(subject, "value", check)
