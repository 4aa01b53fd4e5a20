"""The table of node attributes: names, their settings and a value for each node (docs/protocols/daemons.md 4)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.values import regular_expressions
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import integer, is_true
from hashell.model.values.scores import add_scores, score
from hashell.stack.wire.access.permission_rules import PROTOCOL, RESERVED, SHUTDOWN

INSTANCE, UTILIZATION = "instance_attributes", "utilization"
_FAILURES = "^(fail-count|last-failure)-"


@dataclass(slots=True)
class Value:
    """An attribute's value on one node. `text` is None if unset, and `node_id` is '' until known."""

    host: str
    text: str | None = None
    node_id: str = ""
    is_remote: bool = False
    untold: bool = False  # changed since the last alert


@dataclass(slots=True)
class Attribute:
    """A node attribute in the attribute manager, with its settings and its value on each node.

    `dampening` is the delay in seconds before a change is written to the CIB. `changed` is true while a change is
    unwritten. `writing` is the call id of the CIB write in progress, or 0.
    """

    name: str
    set_type: str = INSTANCE
    set_id: str = ""
    user: str = ""
    dampening: float = 0.0
    private: bool = False
    values: dict[str, Value] = field(default_factory=dict)
    changed: bool = False
    waiting: bool = False  #: the dampening timer runs
    writing: int = 0
    written: tuple[str, ...] = ()  #: the nodes whose values the last write has set

    def list_departed_hosts(self) -> list[str]:
        """Return the nodes that have left since their value of this attribute was last written to the CIB."""
        return [host for host in self.written if self.value(host) is None]

    def value(self, host: str) -> Value | None:
        """Return the record of this attribute's value on a node, or None. Node names are case-insensitive."""
        return self.values.get(host.lower())

    def entry(self, host: str) -> Value:
        """Return the record of this attribute's value on a node, creating it if needed."""
        return self.values.setdefault(host.lower(), Value(host))

    def text(self, host: str) -> str | None:
        found = self.value(host)
        return found.text if found else None


class AttributeTable:
    def __init__(self) -> None:
        self._attributes: dict[str, Attribute] = {}
        self.complete = True  # False while a restarted daemon has not recovered all of this node's values
        self.resumed = False  # the daemon restarted, and recovers this node's values from the CIB

    def __iter__(self) -> Iterator[Attribute]:
        return iter(list(self._attributes.values()))

    def __len__(self) -> int:
        return len(self._attributes)

    def get(self, name: str) -> Attribute | None:
        return self._attributes.get(name)

    def get_or_create(self, name: str, source: etree._Element) -> Attribute:
        """Return the named node attribute, creating it from an update message's settings if it is new."""
        found = self._attributes.get(name)
        if found is None:
            found = Attribute(
                name,
                set_type=UTILIZATION if source.get("attr_set_type") == UTILIZATION else INSTANCE,
                set_id=source.get("attr_set") or "",
                user=source.get("attr_user") or "",
                dampening=parse_dampening(source.get("attr_dampening")),
                private=is_true(source.get("attr_is_private")),
            )
            self._attributes[name] = found
        return found

    def matching(self, pattern: str) -> list[Attribute]:
        """Return the attributes whose name matches an extended regular expression, or none if it is invalid.

        The daemons' reserved attributes never match.
        """
        try:
            expression = regular_expressions.compile_posix(pattern)
        except regular_expressions.PatternError:
            return []
        return [found for found in self if found.name not in RESERVED and expression.search(found.name)]

    def stays(self, host: str) -> bool:
        """Return whether a node is staying in the cluster, meaning that its `shutdown` attribute is unset or zero."""
        found = self._attributes.get(SHUTDOWN)
        return found is None or found.text(host) in (None, "", "0")

    def drop_host(self, host: str) -> None:
        """Remove from memory all attribute values of a node that left the cluster."""
        for attribute in self._attributes.values():
            attribute.values.pop(host.lower(), None)

    def names_of(self, host: str) -> list[str]:
        """Return the names of the attributes that have or had a value on the node."""
        return [attribute.name for attribute in self._attributes.values() if attribute.value(host)]

    def hosts(self) -> list[str]:
        """Return the names of all nodes that have an attribute value, in order of first appearance."""
        return list(dict.fromkeys(v.host for a in self._attributes.values() for v in a.values.values()))

    def protocol(self) -> int:
        """Return the lowest attrd protocol version among the known nodes, or 0 if there is none."""
        found = self._attributes.get(PROTOCOL)
        texts = [v.text for v in found.values.values()] if found else []
        versions = [integer(text) for text in texts if text and text.isdecimal()]
        return min(versions, default=0)


def parse_dampening(text: str | None) -> float:
    """Parse a dampening interval such as `5s` or `5` into seconds; return 0 if it is invalid."""
    if not text:
        return 0.0
    span = milliseconds(text)
    return span / 1000 if span is not None else 0.0


def expand(old: str | None, value: str | None) -> str | None:
    """Return an attribute's new value, evaluating the increments `value++` and `value+=N` against the old one."""
    if value == "value++":
        amount = "1"
    elif value is not None and value.startswith("value+="):
        amount = value[len("value+=") :]
    else:
        return value
    return str(add_scores(score(old), score(amount)))


def is_failure_attribute(name: str) -> bool:
    """Return whether this is the name of a fail-count or last-failure attribute."""
    return re.match(_FAILURES, name) is not None


def failure_pattern(resource: str | None, operation: str | None, interval: str | None) -> str:
    """Return a regular expression that matches the names of fail-count and last-failure attributes.

    If given, `resource` limits the match to one resource, and `operation` to one of its operations. `interval` is that
    operation's interval as a duration such as `10s`, and defaults to 0.
    """
    if not resource:
        return _FAILURES
    prefix = f"{_FAILURES}{re.escape(resource)}#"
    if not operation:
        return f"{prefix}.+_[0-9]+$"
    return f"{prefix}{re.escape(operation)}_{round(1000 * parse_dampening(interval))}$"
