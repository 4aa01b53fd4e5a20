"""Messages between the attribute manager and its clients (docs/protocols/ipc.md 3.4)."""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

# The protocol version, sent in each acknowledgement and to peers.
PROTOCOL = "7"
FEATURE_SET_ATTRIBUTE = "#feature-set"  #: the attribute that a controller sets whenever its node joins


def request(task: str, source: str, **attributes: str | None) -> etree._Element:
    """Build a request to the attribute manager. Keyword arguments other than None become XML attributes."""
    element = etree.Element("create_attrd_op", t="attrd", src=source, task=task)
    set_all(element, attributes)
    return element


def set_all(element: etree._Element, attributes: dict[str, str | None]) -> None:
    for name, text in attributes.items():
        if text is not None:
            element.set(name, text)


def query_reply(name: str | None, values: Iterable[tuple[str, str | None]]) -> etree._Element:
    """Build a query reply from (node, value) pairs. `name` is None if the attribute does not exist."""
    element = etree.Element("build_query_reply", t="attrd", subt="query", attr_version=PROTOCOL)
    if name is not None:
        element.set("attr_name", name)
    for host, text in values:
        set_all(etree.SubElement(element, "node", attr_host=host), {"attr_value": text})
    return element


def read_query_reply(element: etree._Element) -> dict[str, str | None] | None:
    """Parse a query reply into values by node, or return None if the attribute does not exist."""
    if element.get("attr_name") is None:
        return None
    return {node.get("attr_host", ""): node.get("attr_value") for node in element.iterchildren("node")}
