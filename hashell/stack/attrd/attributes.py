"""The table of node attributes: names, their settings and a value for each node (docs/reference/daemons.md 4)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from lxml import etree

from hashell.model import patterns
from hashell.model.durations import milliseconds
from hashell.model.scores import add_scores, score
from hashell.model.values import integer, is_true
from hashell.stack.wire.access.verdicts import PROTOCOL, RESERVED, SHUTDOWN

INSTANCE, UTILIZATION = "instance_attributes", "utilization"
_FAILURES = "^(fail-count|last-failure)-"


@dataclass(slots=True)
class Value:
    """The value on one node; `text` None means it is unset. `node_id` is '' until somebody told it."""

    host: str
    text: str | None = None
    node_id: str = ""
    is_remote: bool = False
    untold: bool = False  #: changed since alert agents were told


@dataclass(slots=True)
class Attribute:
    """One attribute. `dampening` is in seconds. `changed`: not yet written; `writing`: number of the running write."""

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

    def forgotten(self) -> list[str]:
        """The nodes of the last write of which nothing is known any more: they have left since."""
        return [host for host in self.written if self.value(host) is None]

    def value(self, host: str) -> Value | None:
        """The entry of a node; names compare without regard to case."""
        return self.values.get(host.lower())

    def entry(self, host: str) -> Value:
        """The entry of a node, made when it is new."""
        return self.values.setdefault(host.lower(), Value(host))

    def text(self, host: str) -> str | None:
        found = self.value(host)
        return found.text if found else None


class AttributeTable:
    def __init__(self) -> None:
        self._attributes: dict[str, Attribute] = {}
        self.complete = True  #: False: our node has run on without its manager, and its values could not be had
        self.resumed = False  #: they were taken over from the CIB

    def __iter__(self) -> Iterator[Attribute]:
        return iter(list(self._attributes.values()))

    def __len__(self) -> int:
        return len(self._attributes)

    def get(self, name: str) -> Attribute | None:
        return self._attributes.get(name)

    def make(self, name: str, source: etree._Element) -> Attribute:
        """The attribute; a new one takes its settings from the message."""
        found = self._attributes.get(name)
        if found is None:
            found = Attribute(
                name,
                set_type=UTILIZATION if source.get("attr_set_type") == UTILIZATION else INSTANCE,
                set_id=source.get("attr_set") or "",
                user=source.get("attr_user") or "",
                dampening=seconds(source.get("attr_dampening")),
                private=is_true(source.get("attr_is_private")),
            )
            self._attributes[name] = found
        return found

    def matching(self, pattern: str) -> list[Attribute]:
        """Attributes whose name the extended regular expression finds; none for one that is not one.

        Those by which daemons speak of themselves are nobody else's: a pattern for all does not mean them.
        """
        try:
            expression = patterns.extended(pattern)
        except patterns.PatternError:
            return []
        return [found for found in self if found.name not in RESERVED and expression.search(found.name)]

    def stays(self, host: str) -> bool:
        """Whether a node has not been told to stop."""
        found = self._attributes.get(SHUTDOWN)
        return found is None or found.text(host) in (None, "", "0")

    def drop_host(self, host: str) -> None:
        """Forget all values of a node that left."""
        for attribute in self._attributes.values():
            attribute.values.pop(host.lower(), None)

    def names_of(self, host: str) -> list[str]:
        """The attributes of which a node has a value, or had one."""
        return [attribute.name for attribute in self._attributes.values() if attribute.value(host)]

    def hosts(self) -> list[str]:
        """All nodes that have a value, in the order in which they were first heard of."""
        return list(dict.fromkeys(v.host for a in self._attributes.values() for v in a.values.values()))

    def protocol(self) -> int:
        """The lowest attrd protocol among the nodes known, 0 when none is."""
        found = self._attributes.get(PROTOCOL)
        texts = [v.text for v in found.values.values()] if found else []
        versions = [integer(text) for text in texts if text and text.isdecimal()]
        return min(versions, default=0)


def seconds(text: str | None) -> float:
    """A dampening: an interval such as `5s` or plain seconds; what cannot be read is 0."""
    if not text:
        return 0.0
    span = milliseconds(text)
    return span / 1000 if span is not None else 0.0


def expand(old: str | None, value: str | None) -> str | None:
    """`value++` and `value+=N` become a number; everything else is as it is."""
    if value == "value++":
        amount = "1"
    elif value is not None and value.startswith("value+="):
        amount = value[len("value+=") :]
    else:
        return value
    return str(add_scores(score(old), score(amount)))


def failure_pattern(resource: str | None, operation: str | None, interval: str | None) -> str:
    """The expression for the names of failure attributes; `interval` may be any duration, missing is 0."""
    if not resource:
        return _FAILURES
    prefix = f"{_FAILURES}{re.escape(resource)}#"
    if not operation:
        return f"{prefix}.+_[0-9]+$"
    return f"{prefix}{re.escape(operation)}_{round(1000 * seconds(interval))}$"
