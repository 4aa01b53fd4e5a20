"""How long an operation may take, for whoever has no transition to read it from.

The rules are the policy engine's: docs/reference/scheduler-model.md 8.3 and 9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.durations import interval_ms, milliseconds
from hashell.model.nvpairs import apply_blocks, expand, sorted_blocks
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.query.operations import inherited_operations
from hashell.model.rules import Context, resolve
from hashell.model.values import INT_MAX, boolean

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.dates import DateTime

_PROBE = ("monitor", 0)


class Timeouts:
    """Those of one configuration at one moment.

    Rules see no attributes of a node. What the engine makes for guests and bundles is not known, nor what it reads
    otherwise in a CIB of an old schema.
    """

    def __init__(self, cib: _Element, now: DateTime) -> None:
        self._now = now
        self._templates = {each.get("id"): each for each in cib.iterfind("configuration/resources/template")}
        self._primitives = {each.get("id"): each for each in cib.iterfind("configuration/resources//primitive")}
        defaults = cib.find("configuration/op_defaults")
        self._defaults = sorted_blocks(defaults, "meta_attributes") if defaults is not None else []
        self._known: dict[tuple[str, str, int], int] = {}

    def __contains__(self, id: str) -> bool:
        """Whether such a primitive is configured."""
        return id in self._primitives

    def of(self, id: str, name: str, interval: int = 0) -> int:
        """Milliseconds, as is the interval. What is not configured has the defaults of all operations."""
        key = (id, name, interval)
        if key not in self._known:
            self._known[key] = min(milliseconds(self._text(id, (name, interval))) or DEFAULT_TIMEOUT_MS, INT_MAX)
        return self._known[key]

    def _text(self, id: str, operation: tuple[str, int]) -> str | None:
        meta: dict[str, str] = {}
        primitive = self._primitives.get(id)
        if primitive is None:
            apply_blocks(self._defaults, Context(self._now, operation=operation), meta)
            return meta.get("timeout")
        template = self._templates.get(primitive.get("template"), primitive)
        agent = template.get("class"), template.get("provider"), template.get("type")
        context, ops = Context(self._now, agent=agent, operation=operation), _operations(primitive, template)
        if (op := _find(ops, *operation)) is not None:
            expand(op, "meta_attributes", context, meta)
            meta.update((str(name), str(value)) for name, value in op.items())
        if operation == _PROBE and (borrowed := _of_most_frequent_monitor(ops)) is not None:
            meta.setdefault("timeout", borrowed)
        apply_blocks(self._defaults, context, meta)
        if agent[0] == "stonith" and operation in (_PROBE, ("start", 0)):
            return self._of_device(primitive, template) or meta.get("timeout")
        return meta.get("timeout")

    def _of_device(self, primitive: _Element, template: _Element) -> str | None:
        parameters: dict[str, str] = {}
        for owner in (primitive, template, *primitive.iterancestors("group", "clone")):
            expand(owner, "instance_attributes", Context(self._now), parameters)
        return parameters.get("pcmk_monitor_timeout")


def _operations(primitive: _Element, template: _Element) -> list[_Element]:
    own, offered = primitive.find("operations"), template.find("operations")
    listed = own if own is not None else offered
    found = resolve(listed) if listed is not None else None
    if found is None:
        return []
    if found is own and offered is not None and offered is not own:
        return [*own.iterchildren("op"), *inherited_operations(own, offered)]
    return list(found.iterchildren("op"))


def _find(ops: list[_Element], name: str, interval: int) -> _Element | None:
    for op in ops:
        if op.get("name") == name and interval_ms(op.get("interval")) == interval:
            return op
    return _find(ops, "migrate", 0) if name in ("migrate_to", "migrate_from") else None


def _of_most_frequent_monitor(ops: list[_Element]) -> str | None:
    monitors = [
        (interval, op.get("timeout"))
        for op in ops
        if op.get("name") == "monitor"
        and boolean(op.get("enabled")) is not False
        and (interval := interval_ms(op.get("interval")))
    ]
    return min(monitors, key=lambda monitor: monitor[0])[1] if monitors else None
