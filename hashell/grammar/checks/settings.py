"""Type checks for operation attributes, meta attributes and agent parameters.

The cluster replaces an unparsable value with a default, usually silently. For example, a monitor with an invalid
interval never runs.

Agent parameters are checked leniently, because some agents declare wrong types. An invalid value blocks a commit only
if the agent's own default value has the declared type. Values such as `5s`, `512M` and `80,443` are accepted as
numbers.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import Parameter
from hashell.grammar.checks.value_types import ANYTHING, KINDS, ValueType, one_of, type_of
from hashell.lightclass import dataclass
from hashell.model.options.resources import META_OPTIONS, ON_FAIL, OPERATION_OPTIONS, ROLES

#: Attributes of an operation, which op_defaults may have, too.
OPERATION: Mapping[str, ValueType] = {o.name: type_of(o) for o in OPERATION_OPTIONS}

_FLAG = ValueType(lambda value: value in ("true", "false", "0", "1"), "expected true or false")
# The schema validates these `op` attributes more strictly: they are case-sensitive, and `yes` is invalid.
_IN_SCHEMA: Mapping[str, ValueType] = {
    "enabled": _FLAG,
    "record-pending": _FLAG,
    "on-fail": ValueType(ON_FAIL.__contains__, OPERATION["on-fail"].wanted),
    "role": ValueType((*ROLES, "Master", "Slave").__contains__, OPERATION["role"].wanted),
}
_OF_OPERATION = {**OPERATION, **_IN_SCHEMA}

#: Meta attributes of resources and their containers.
META: Mapping[str, ValueType] = {o.name: type_of(o) for o in META_OPTIONS}


@dataclass(frozen=True, slots=True)
class InvalidSetting:
    """A setting whose value has the wrong type, with a hint for the user.

    `subject` names the setting in messages. `sure` is true if the value certainly does not work. `impossible` is true
    if no agent can use it, whatever its metadata says.
    """

    name: str
    value: str
    hint: str
    subject: str
    sure: bool = True
    impossible: bool = False

    def text(self) -> str:
        if not (self.sure or self.impossible):
            return f"{self.subject} is '{self.value}', which may not work"
        return f"{self.subject} cannot be '{self.value}'"


def find_invalid_attributes(element: Element) -> Iterator[InvalidSetting]:
    """Yield the invalid operation and meta attribute values of a resource, container or `monitor` statement."""
    for op in element.findall("operations/op"):
        about = f" of its {op.get('name')} operation"
        given = [(str(name), str(value)) for name, value in op.items()]
        yield from _find_invalid(given, _OF_OPERATION, about)
        yield from _find_invalid(_pairs(op, "meta_attributes"), OPERATION, about)
    if element.tag == "monitor":
        yield from _find_invalid([(str(name), str(value)) for name, value in element.items()], OPERATION)
    yield from _find_invalid(_pairs(element, "meta_attributes"), META)


def find_invalid_defaults(element: Element, keyword: str) -> Iterator[InvalidSetting]:
    """Yield the invalid values in an rsc_defaults or op_defaults set."""
    types = {"rsc_defaults": META, "op_defaults": OPERATION}.get(keyword, {})
    yield from _find_invalid([(p.get("name", ""), p.get("value", "")) for p in element.findall("nvpair")], types)


def _pairs(element: Element, block: str) -> list[tuple[str, str]]:
    return [(p.get("name", ""), p.get("value", "")) for p in element.findall(f"{block}/nvpair") if p.get("value")]


def _find_invalid(
    given: list[tuple[str, str]], types: Mapping[str, ValueType], about: str = ""
) -> Iterator[InvalidSetting]:
    for name, value in given:
        wanted = types.get(name, ANYTHING)
        if not wanted.test(value):
            yield InvalidSetting(name, value, wanted.wanted, f"{name}{about}")


# -- parameters of agents ----------------------------------------------------------------------------------------

_ELSEWHERE = re.compile(r"lrm://|.*[$%]", re.DOTALL)  # a secret reference, or a value that is expanded later


def find_invalid_parameters(element: Element, parameters: Mapping[str, Parameter]) -> Iterator[InvalidSetting]:
    """Yield the parameter values of a resource that do not match the types in its agent's metadata."""
    for name, value in _pairs(element, "instance_attributes"):
        parameter = parameters.get(name) or parameters.get(name.replace("-", "_"))
        wanted = _type_of(parameter) if parameter is not None else ANYTHING
        if parameter is None or wanted.test(value) or _ELSEWHERE.match(value):
            continue
        default = parameter.default
        if default and not wanted.test(default):
            continue  # the agent's own default violates the declared type
        sure = bool(default) and parameter.kind != "boolean"  # most agents treat unrecognized booleans as false
        yield InvalidSetting(
            name, value, wanted.wanted, f"parameter {name}", sure, impossible=wanted.is_impossible(value)
        )


def _type_of(parameter: Parameter) -> ValueType:
    if parameter.kind == "select" and parameter.choices:
        return one_of(*parameter.choices)
    return KINDS.get(kind_of(parameter), ANYTHING)


def kind_of(parameter: Parameter) -> str:
    """Return the name of the value type against which an agent parameter is validated, or "" for none.

    Integer and boolean parameters get the lenient types `number` and `flag`, because agents accept more spellings than
    the cluster does for its own options.
    """
    return parameter.means or {"integer": "number", "boolean": "flag"}.get(parameter.kind, "")
