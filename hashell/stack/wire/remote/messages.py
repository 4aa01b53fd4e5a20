"""Pacemaker Remote's additions to the executor's messages: message types and ids, and proxied IPC.

Programs on a remote node reach the cluster's daemons through the node that hosts the connection. Each such IPC
connection is a session, named by the remote node. See docs/protocols/ipc.md 3.6 for the executor's own messages.
"""

from __future__ import annotations

from copy import copy

from lxml import etree

REQUEST, REPLY, NOTIFY = "request", "reply", "notify"
PROXY = "lrmd_ipc_proxy"
_KIND, _NUMBER = "lrmd_remote_msg_type", "lrmd_remote_msg_id"


def with_remote_header(element: etree._Element, kind: str, number: int = 0) -> etree._Element:
    """Return a copy of a message with its Pacemaker Remote type and id set.

    A reply has the id of its request, and a notification has id 0.
    """
    found = copy(element)
    found.set(_NUMBER, str(number))
    found.set(_KIND, kind)
    return found


def kind_of(element: etree._Element) -> str:
    """Return a message's type: REQUEST, REPLY, NOTIFY, or '' if it has none."""
    return element.get(_KIND) or ""


def number_of(element: etree._Element) -> int:
    """Return a Pacemaker Remote message's id, or 0 if it has none. A reply has the same id as its request."""
    text = element.get(_NUMBER) or ""
    return int(text) if text.isdecimal() else 0


def from_remote(
    op: str, session: str, content: etree._Element | None = None, *, server: str = "", **attributes: str
) -> etree._Element:
    """Build the message in which a remote node forwards IPC traffic to the cluster node connected to it.

    Each item in `attributes` becomes an XML attribute whose name has the prefix `lrmd_ipc_`.
    """
    head = {"lrmd_ipc_op": op, **({"lrmd_ipc_server": server} if server else {})}
    return _fill(_proxy(head, session, attributes), content)


def to_remote(op: str, session: str = "", content: etree._Element | None = None, **attributes: str) -> etree._Element:
    """Build the message in which a cluster node forwards IPC traffic to a remote node.

    Each item in `attributes` becomes an XML attribute whose name has the prefix `lrmd_ipc_`.
    """
    found = _proxy({"lrmd_ipc_op": op}, session, attributes)
    found.set("lrmd_op", "ipc_fwd")
    return _fill(found, content)


def content_of(element: etree._Element) -> etree._Element | None:
    """Return the IPC message wrapped in a proxy message, or None."""
    holder = element.find("lrmd_ipc_msg")
    return holder[0] if holder is not None and len(holder) else None


def _proxy(head: dict[str, str], session: str, attributes: dict[str, str]) -> etree._Element:
    found = etree.Element(PROXY, head)
    if session:
        found.set("lrmd_ipc_session", session)
    for name, value in attributes.items():
        found.set(f"lrmd_ipc_{name}", value)
    return found


def _fill(found: etree._Element, content: etree._Element | None) -> etree._Element:
    if content is not None:
        etree.SubElement(found, "lrmd_ipc_msg").append(copy(content))
    return found
