"""Lookup of operation timeouts in the configuration, for use without a transition graph.

It follows the scheduler's rules: docs/reference/scheduler-model.md 8.3 and 9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.query import CibQuery
from hashell.model.values.durations import interval_ms, milliseconds
from hashell.model.values.scalars import INT_MAX, boolean

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime

_PROBE = ("monitor", 0)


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
            self._known[key] = min(milliseconds(self._text(id, (name, interval))) or DEFAULT_TIMEOUT_MS, INT_MAX)
        return self._known[key]

    def _text(self, id: str, operation: tuple[str, int]) -> str | None:
        query, primitive = self._query, self._primitives.get(id)
        meta = query.operation_meta(primitive, *operation)
        timeout = meta.get("timeout")
        if primitive is None:
            return timeout
        if operation == _PROBE and all(each.owner.tag != "op" for each in meta.settings("timeout")):
            timeout = _most_frequent_monitor_timeout(query.operations(primitive)) or timeout
        if operation in (_PROBE, ("start", 0)) and query.is_fence_device(primitive):
            return query.parameters(primitive).get("pcmk_monitor_timeout") or timeout
        return timeout


def _most_frequent_monitor_timeout(ops: list[_Element]) -> str | None:
    monitors = [
        (interval, op.get("timeout"))
        for op in ops
        if op.get("name") == "monitor"
        and boolean(op.get("enabled")) is not False
        and (interval := interval_ms(op.get("interval")))
    ]
    return min(monitors, key=lambda monitor: monitor[0])[1] if monitors else None
