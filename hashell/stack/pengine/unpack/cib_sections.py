"""Helpers for finding CIB sections and iterating over their elements."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.stack.pengine.diagnostics import config_error

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet


def find_unique_element(root: _Element, tag: str) -> _Element | None:
    """Return the document's only element with this tag, or None if there are none or several.

    See docs/protocols/scheduler-model.md 2.6.
    """
    found = list(root.iter(tag))
    return found[0] if len(found) == 1 else None


def iter_children_with_id(ws: WorkingSet, section: _Element | None, tag: str) -> Iterator[tuple[str, _Element]]:
    """Yield (id, element) for each child with this tag (`*` for any). Report and skip children without an id."""
    if section is None:
        return
    for element in section.iterchildren(tag):
        id = element.get("id")
        if id:
            yield id, element
        else:
            config_error(ws, "no-id", element, name=str(element.tag))
