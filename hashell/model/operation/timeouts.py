"""Lookup of operation timeouts in the configuration, for use without a transition graph.

It follows the scheduler's rules: docs/protocols/scheduler-model.md 8.3 and 9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.query import CibQuery
from hashell.model.values.durations import interval_ms, milliseconds
from hashell.model.values.scalars import INT_MAX, boolean

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime

_PROBE = ("monitor", 0)


class Timeout(NamedTuple):
    """The timeout that applies to an operation."""

    ms: int
    source: str  #: such as "default" or "op_defaults"; empty if the resource's own operation sets it

    def __str__(self) -> str:
        return f"{self.ms}ms" if self.ms % 1000 else f"{self.ms // 1000}s"


class Timeouts:
    """The operation timeouts of a configuration at a given time.

    Rules are evaluated without node attributes. The implicit resources of guest nodes and bundles are not covered, nor
    is the scheduler's conversion of older schemas.
    """

    def __init__(self, cib: _Element, now: DateTime) -> None:
        self._query = CibQuery(cib, now)
        self._primitives = {each.get("id"): each for each in self._query.primitives()}
        self._known: dict[tuple[str, str, int], int] = {}

    def __contains__(self, id: str) -> bool:
        """Return whether a primitive with this id is configured."""
        return id in self._primitives

    def of(self, id: str, name: str, interval: int = 0) -> int:
        """Return an operation's timeout, falling back to the defaults. The result and `interval` are in ms."""
        key = (id, name, interval)
        if key not in self._known:
            self._known[key] = find_timeout(self._query, self._primitives.get(id), name, interval).ms
        return self._known[key]


def find_timeout(query: CibQuery, resource: _Element | None, name: str, interval: int = 0) -> Timeout:
    """Return the timeout that applies to a resource's operation, and its source. `interval` is in milliseconds."""
    settings = query.operation_meta(resource, name, interval).settings("timeout")
    text = settings[0].value if settings else None
    source = "op_defaults"
    if settings and settings[0].owner.tag == "op":
        holder = next(settings[0].owner.iterancestors("primitive", "template"), settings[0].owner)
        source = "" if holder is resource else f"from {holder.get('id')}"
    if resource is not None:
        inherits = (name, interval) == _PROBE and all(each.owner.tag != "op" for each in settings)
        if inherits and (inherited := _most_frequent_monitor_timeout(query.operations(resource))):
            text, source = inherited, "from its monitor"
        tests_device = (name, interval) in (_PROBE, ("start", 0)) and query.is_fence_device(resource)
        if tests_device and (parameter := query.parameters(resource).get("pcmk_monitor_timeout")):
            text, source = parameter, "pcmk_monitor_timeout"
    if ms := milliseconds(text):
        return Timeout(min(ms, INT_MAX), source)
    return Timeout(DEFAULT_TIMEOUT_MS, "default")


def _most_frequent_monitor_timeout(ops: list[_Element]) -> str | None:
    monitors = [
        (interval, op.get("timeout"))
        for op in ops
        if op.get("name") == "monitor"
        and boolean(op.get("enabled")) is not False
        and (interval := interval_ms(op.get("interval")))
    ]
    return min(monitors, key=lambda monitor: monitor[0])[1] if monitors else None
