"""Value types and their validators, for options, agent parameters and form fields."""

from __future__ import annotations

import ipaddress
import re
import shlex
from collections.abc import Callable, Mapping

from hashell.lightclass import dataclass
from hashell.model.options.cluster import Option
from hashell.model.text.spelling import closest_match
from hashell.model.values.misreadings import Misreading, check_date, check_interval, check_score, check_timeout
from hashell.model.values.scalars import boolean

_FORMER_ROLES = {"master": "promoted", "slave": "unpromoted"}


@dataclass(frozen=True, slots=True)
class ValueType:
    """A value type: `test` validates a value, and `wanted` describes the valid values to the user."""

    test: Callable[[str], bool]
    wanted: str
    #: Whether a value that fails `test` is certain not to work. Others may, such as a host name for an address.
    is_impossible: Callable[[str], bool] = lambda value: False


def one_of(*words: str) -> ValueType:
    """Return a validator for an option whose value must be one of `words`, ignoring case.

    Legacy role names count as their current equivalents, such as Master for Promoted.
    """
    lowered = {word.lower() for word in words}
    return ValueType(
        lambda value: _FORMER_ROLES.get(value.lower(), value.lower()) in lowered,
        f"expected {', '.join(words[:-1])} or {words[-1]}" if len(words) > 1 else f"expected {words[0]}",
    )


def is_address(value: str) -> bool:
    try:
        ipaddress.ip_address(value)
    except ValueError:
        return False
    return True


def _is_impossible_address(value: str) -> bool:
    """Return whether an invalid address can be neither a host name nor an unusual spelling, such as 10.0.0.010."""
    if re.fullmatch(r"\d+(\.\d+){3,}", value, re.ASCII):
        return value.count(".") > 3 or any(_exceeds(part, 255) for part in value.split("."))
    return value.count(":") > 1 and re.fullmatch(r"[0-9A-Fa-f:]+", value) is not None


def _exceeds(value: str, most: int) -> bool:
    return value.isascii() and value.isdecimal() and float(value) > most


def _is_netmask(value: str) -> bool:
    """Return whether the value is a prefix length or a dotted IPv4 netmask such as 255.255.255.0."""
    if value.isdecimal():
        return int(value) <= 128
    try:
        ipaddress.ip_network(f"0.0.0.0/{value}")
    except ValueError:
        return False
    return True


def _is_port(value: str) -> bool:
    return value.isascii() and value.isdecimal() and 0 < int(value) < 65536


def _are_pairs(value: str) -> bool:
    try:
        return all(re.match(r"[^\s=]+=", word) for word in shlex.split(value))
    except ValueError:  # unbalanced quote
        return False


def _is_clear(check: Callable[[str], Misreading | None]) -> Callable[[str], bool]:
    """Return a test for values that the cluster reads as they are written, or that a commit rewrites."""
    return lambda value: (found := check(value)) is None or bool(found.exact)


def _is_mistyped_boolean(value: str) -> bool:
    """Return whether a value is a typing error such as `ture`, and not a third choice such as `safe`."""
    return bool(closest_match(value.lower(), ("true", "false"), 0.75))


_WHOLE = re.compile(r"\s*[+-]?\d+\s*", re.ASCII)
_ID = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*\Z")
# Numbers that agents accept: fractions, time or size units, hexadecimal, and lists of these.
_NUMBER = (
    r"(0x[0-9a-f]+|[+-]?(\d+(\.\d*)?|\.\d+)\s*"
    r"(us|ms|s|secs?|seconds?|m|min|mins|minutes?|h|hours?|d|days?|w|weeks?|b|[kmgt]i?b?|%)?|[+-]?inf(inity)?)"
)
_NUMBERS = re.compile(rf"\s*{_NUMBER}([\s,;:/-]+{_NUMBER})*\s*", re.ASCII | re.IGNORECASE)

ANYTHING = ValueType(lambda value: True, "")
# Types by name. Types that are not listed accept any value.
KINDS: Mapping[str, ValueType] = {
    "boolean": ValueType(lambda value: boolean(value) is not None, "expected true or false"),
    "interval": ValueType(_is_clear(check_interval), "expected a duration such as 10s or 2min"),
    "timeout": ValueType(_is_clear(check_timeout), "expected a duration such as 30s or 2min"),
    "integer": ValueType(lambda value: _WHOLE.fullmatch(value) is not None, "expected an integer"),
    "score": ValueType(_is_clear(check_score), "expected an integer or INFINITY"),
    "date": ValueType(_is_clear(check_date), "expected a date such as 2026-01-31 02:00:00"),
    "id": ValueType(lambda value: _ID.match(value) is not None, "expected a letter, then letters, digits, _ . -"),
    "ip": ValueType(is_address, "expected an IP address such as 192.0.2.9", _is_impossible_address),
    "netmask": ValueType(_is_netmask, "expected a prefix length such as 24", lambda value: _exceeds(value, 128)),
    "port": ValueType(_is_port, "expected a number from 1 to 65535", lambda value: _exceeds(value, 65535)),
    "pairs": ValueType(_are_pairs, "expected space-separated name=value pairs"),
    "number": ValueType(lambda value: _NUMBERS.fullmatch(value) is not None, "the agent expects an integer"),
    "flag": ValueType(
        lambda value: boolean(value) is not None, "the agent expects true or false", _is_mistyped_boolean
    ),
}


def type_of(option: Option) -> ValueType:
    """Return the value type of a cluster, resource or operation option."""
    return one_of(*option.choices) if option.choices else KINDS.get(option.kind, ANYTHING)
