"""How long the stop of a resource may take, for a node that stops it without a transition.

The rules are the policy engine's: docs/reference/scheduler-model.md 9.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from hashell.model.dates import DateTime
from hashell.model.durations import interval_ms, milliseconds
from hashell.model.nvpairs import expand
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.rules import Context, resolve
from hashell.model.values import INT_MAX

if TYPE_CHECKING:
    from lxml.etree import _Element


def stop_timeouts(cib: _Element, ids: Collection[str], now: DateTime) -> dict[str, int]:
    """Milliseconds, for those of these primitives that are configured."""
    templates = {each.get("id"): each for each in cib.iterfind("configuration/resources/template")}
    defaults = cib.find("configuration/op_defaults")
    return {
        id: _timeout(primitive, templates.get(primitive.get("template"), primitive), defaults, now)
        for primitive in cib.iterfind("configuration/resources//primitive")
        if (id := primitive.get("id", "")) in ids
    }


def _timeout(primitive: _Element, template: _Element, defaults: _Element | None, now: DateTime) -> int:
    agent = template.get("class"), template.get("provider"), template.get("type")
    context = Context(now, agent=agent, operation=("stop", 0))
    meta: dict[str, str] = {}
    stop = next((op for owner in (primitive, template) for op in _stops(owner)), None)
    if stop is not None:
        expand(stop, "meta_attributes", context, meta)
        meta.update((str(name), str(value)) for name, value in stop.items())
    if defaults is not None:
        expand(defaults, "meta_attributes", context, meta)
    return min(milliseconds(meta.get("timeout")) or DEFAULT_TIMEOUT_MS, INT_MAX)


def _stops(owner: _Element) -> list[_Element]:
    lists = (found for each in owner.iterchildren("operations") if (found := resolve(each)) is not None)
    return [op for each in lists for op in each.iterfind("op[@name='stop']") if not interval_ms(op.get("interval"))]
