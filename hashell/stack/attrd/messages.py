"""The messages attribute managers exchange (docs/protocols/daemons.md 4; protocol 7)."""

from __future__ import annotations

from collections.abc import Container

from lxml import etree

from hashell.stack.attrd.attributes import Attribute, Value
from hashell.stack.wire.access.permission_rules import PROTOCOL as PROTOCOL_NAME
from hashell.stack.wire.attrd.messages import PROTOCOL, set_all

LEFTOVER = "hashell_leftover"


def stamp(element: etree._Element, state: int, confirm: bool = False) -> etree._Element:
    """Add the standard header fields, such as protocol version and election state, to an attrd peer message."""
    for name, value in (
        ("t", "attrd"),
        ("attr_version", PROTOCOL),
        ("confirm", "true" if confirm else "false"),
        ("attr_writer", str(state)),
    ):
        if name in element.attrib and name != "t":
            del element.attrib[name]
        element.set(name, value)
    return element


def protocol_broadcast(host: str, node_id: str) -> etree._Element:
    """Build the update that announces this node's protocol version as a private attribute."""
    element = etree.Element("attrd_broadcast_protocol", t="attrd", src="pacemaker-attrd", task="update")
    element.set("attr_name", PROTOCOL_NAME)
    element.set("attr_value", PROTOCOL)
    element.set("attr_is_private", "1")
    element.set("attr_host", host)
    element.set("attr_host_id", node_id)
    return element


def sync_response(attributes: list[Attribute]) -> etree._Element:
    """Build the `sync-response` message that gives peer attribute managers all values of these attributes."""
    element = etree.Element("attrd_peer_sync", task="sync-response")
    for attribute in attributes:
        for value in attribute.values.values():
            element.append(entry(attribute, value))
    return element


def sync_response_without(attributes: list[Attribute], known: Container[tuple[str, str]]) -> etree._Element:
    """Build a sync message with the attribute values that a peer lacks, omitting unset ones.

    `known` holds the (attribute, lower-case node name) pairs to leave out.
    """
    element = etree.Element("attrd_peer_sync", task="sync-response")
    for attribute in attributes:
        for host, value in attribute.values.items():
            if (attribute.name, host) not in known and value.text is not None:
                element.append(entry(attribute, value))
    return element


def build_stale_value_notice(attribute: Attribute) -> etree._Element:
    """Build a message warning a peer that the CIB may hold a stale value of one of its attributes.

    Pacemaker reads it as an empty sync message.
    """
    return etree.Element("attrd_peer_sync", {"task": "sync-response", LEFTOVER: attribute.name})


def entry(attribute: Attribute, value: Value) -> etree._Element:
    """Build the XML element that carries one node attribute value and its settings in a peer sync message."""
    element = etree.Element("attrd_add_value_xml", attr_name=attribute.name, attr_set_type=attribute.set_type)
    settings = {
        "attr_set": attribute.set_id or None,
        "attr_user": attribute.user or None,
        "attr_host": value.host,
        "attr_host_id": value.node_id or None,
        "attr_is_remote": "1" if value.is_remote else None,
        "attr_value": value.text,
        "attr_dampening": str(round(attribute.dampening)),
        "attr_is_private": "1" if attribute.private else "0",
        "attrd_is_force_write": "0",
    }
    set_all(element, settings)
    return element


def own_value(attribute: Attribute, host: str, node_id: str, text: str | None) -> etree._Element:
    """Build an update with this node's own attribute value, to correct a peer's outdated copy."""
    element = entry(attribute, Value(host, text, node_id))
    element.tag = "op"
    element.set("task", "update")
    return element


def confirmation(call_id: str) -> etree._Element:
    """Build the message that notifies a waiting peer that this node has applied its attribute update."""
    element = etree.Element("attrd_send_confirmation", task="confirm", src="pacemaker-attrd")
    element.set("call-id", call_id)
    return element
