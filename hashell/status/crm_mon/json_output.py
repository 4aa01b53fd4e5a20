"""Conversion of the XML status report to JSON: attributes become keys, and child elements become lists."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from hashell.model.cib.document import attributes

if TYPE_CHECKING:
    from lxml import etree

# Elements that occur once and become objects. All others become lists, even with a single entry.
_SINGLE = frozenset(
    {
        "summary",
        "stack",
        "current_dc",
        "last_update",
        "last_change",
        "nodes_configured",
        "resources_configured",
        "cluster_options",
        "status",
    }
)
#: Elements that only hold a list.
_LISTS = frozenset(
    {"nodes", "resources", "node_attributes", "node_history", "failures", "fence_history", "tickets", "bans"}
)
_TEXTS = frozenset({"name", "id", "version", "value", "time", "exitreason", "origin", "resource"})


def report_json(element: etree._Element) -> dict[str, Any]:
    """Convert an element of crm_mon's XML output to a JSON object.

    Numeric and boolean attributes become JSON numbers and booleans. Free-text attributes remain strings.
    """
    out: dict[str, Any] = {name: _value(name, value) for name, value in attributes(element).items()}
    for child in element:
        tag = str(child.tag)
        if tag in _LISTS and element.tag == "pacemaker-result":
            out[tag] = [{"kind": str(entry.tag), **report_json(entry)} for entry in child]
        elif tag in _SINGLE:
            out[tag] = report_json(child)
        elif element.tag in ("group", "clone", "bundle", "replica"):
            out.setdefault("members", []).append({"kind": tag, **report_json(child)})
        else:
            out.setdefault(f"{tag}s", []).append(report_json(child))
    return out


def _value(name: str, value: str) -> str | int | bool:
    if name in _TEXTS:
        return value
    if value in ("true", "false"):
        return value == "true"
    return int(value) if value.isascii() and value.lstrip("-").isdigit() and len(value) < 16 else value
