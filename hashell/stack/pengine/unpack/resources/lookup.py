"""Finding resources and other elements by id (docs/protocols/scheduler-model.md 2.6, 14.1)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.diagnostics import config_error

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet


def register(ws: WorkingSet, rsc: Resource) -> None:
    """Index the resource and its descendants by id. If ids collide, the first resource is kept."""
    index: dict[str, Resource] = ws.caches.setdefault("rsc_by_id", {})
    serial: dict[Resource, int] = ws.caches.setdefault("rsc_serial", {})
    for each in rsc.walk():
        index.setdefault(each.id, each)
        serial[each] = len(serial)


def set_history_id(ws: WorkingSet, rsc: Resource, id: str | None) -> None:
    """Set or clear the alternative id under which a resource appears in the CIB's operation history."""
    index: dict[str, list[Resource]] = ws.caches.setdefault("rsc_by_history", {})
    if rsc.history_id is not None:
        index[rsc.history_id].remove(rsc)
    rsc.history_id = id
    if id is not None:
        index.setdefault(id, []).append(rsc)


def dereference(ws: WorkingSet, element: _Element, owner: str) -> _Element | None:
    """Return the CIB element that an `id-ref` points to, or the element itself if it has no `id-ref`.

    If the reference does not match exactly one element, report a configuration error and return None. `owner` is the id
    of the object that the error message names as containing the reference.
    """
    ref = element.get("id-ref")
    if ref is None:
        return element
    found = [other for other in ws.cib.iter(str(element.tag)) if other.get("id") == ref]
    if len(found) == 1:
        return found[0]
    config_error(ws, "reference", element, id=owner, value=ref)
    return None


def find_resource(ws: WorkingSet, id: str) -> Resource | None:
    """Return the first resource whose id or history id is `id`, or None."""
    own: Resource | None = ws.caches.setdefault("rsc_by_id", {}).get(id)
    recorded: list[Resource] = ws.caches.setdefault("rsc_by_history", {}).get(id, [])
    if not recorded:
        return own
    found = recorded if own is None else [own, *recorded]
    if len(found) == 1:
        return found[0]
    top = found[0].top(include_bundle=True)
    if all(rsc.top(include_bundle=True) is top for rsc in found):
        return min(found, key=ws.caches["rsc_serial"].__getitem__)
    return next((r for each in ws.resources for r in each.walk() if id in (r.id, r.history_id)), None)
