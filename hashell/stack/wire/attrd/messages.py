"""What clients and the attribute manager say to each other (docs/reference/ipc.md 3.4)."""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

#: What we speak, told with each acknowledgement and to the peers.
PROTOCOL = "7"
FEATURE_SET_ATTRIBUTE = "#feature-set"  #: the attribute that a controller sets whenever its node joins


def request(task: str, source: str, **attributes: str | None) -> etree._Element:
    """A client's request; attributes that are None are left out."""
    element = etree.Element("create_attrd_op", t="attrd", src=source, task=task)
    set_all(element, attributes)
    return element


def set_all(element: etree._Element, attributes: dict[str, str | None]) -> None:
    for name, text in attributes.items():
        if text is not None:
            element.set(name, text)


def query_reply(name: str | None, values: Iterable[tuple[str, str | None]]) -> etree._Element:
    """The answer to a query: the values by node; `name` is None when there is no such attribute."""
    element = etree.Element("build_query_reply", t="attrd", subt="query", attr_version=PROTOCOL)
    if name is not None:
        element.set("attr_name", name)
    for host, text in values:
        set_all(etree.SubElement(element, "node", attr_host=host), {"attr_value": text})
    return element


def read_query_reply(element: etree._Element) -> dict[str, str | None] | None:
    """Values by node; None when there is no such attribute."""
    if element.get("attr_name") is None:
        return None
    return {node.get("attr_host", ""): node.get("attr_value") for node in element.iterchildren("node")}
