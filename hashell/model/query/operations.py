"""Inheritance of operations from a resource template (docs/protocols/scheduler-model.md 8.3)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lxml.etree import _Element

_PLAIN_ROLES = frozenset({"", "started", "unpromoted", "slave"})


def inherited_operations(own: _Element, offered: _Element) -> list[_Element]:
    """Return the template's `op` elements that the resource does not override with the same name and role."""
    known = {_key(op) for op in own.iterchildren("op")}
    return [op for op in offered.iterchildren("op") if _key(op) not in known]


def _key(op: _Element) -> tuple[str | None, str]:
    role = (op.get("role") or "").lower()
    return op.get("name"), "unknown" if role in _PLAIN_ROLES else role
