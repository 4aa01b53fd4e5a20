"""The `<message>` XML element that wraps Pacemaker's requests and replies with routing information.

It is used by the controller, the scheduler and pacemakerd, and for elections. This module does no I/O. See
docs/protocols/daemons.md 1.4.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.version import FEATURE_SET

# Marks a low-priority scheduler request whose result is not needed yet. Pacemaker ignores the mark.
UNHURRIED = "unhurried"
# The accepted root tags. Pacemaker 2.1.5 to 2.1.9 names the root after the function that created it.
_ROOTS = frozenset({"message", "create_request_adv", "create_reply_adv"})


@dataclass(frozen=True, kw_only=True, slots=True)
class Envelope:
    """The routing header of a message: its task, sender and recipient.

    `t` names the protocol, and `origin` the place in the sender's code. Empty fields are omitted from the XML.
    """

    task: str
    reference: str
    sys_from: str
    sys_to: str
    host_to: str = ""
    t: str = "crmd"
    subt: str = "request"
    origin: str = "hashell"
    version: str = FEATURE_SET

    def element(self, data: etree._Element | None = None, extra: Mapping[str, str] | None = None) -> etree._Element:
        """Build a Pacemaker `<message>` element from this routing header, with any payload in `<crm_xml>`.

        Extra attributes follow the standard ones.
        """
        message = etree.Element("message")
        for name, value in (
            ("origin", self.origin),
            ("t", self.t),
            ("subt", self.subt),
            ("version", self.version),
            ("reference", self.reference),
            ("crm_sys_from", self.sys_from),
            ("crm_host_to", self.host_to),
            ("crm_sys_to", self.sys_to),
            ("crm_task", self.task),
        ):
            if value or name == "reference":
                message.set(name, value)
        for name, value in (extra or {}).items():
            message.set(name, value)
        if data is not None:
            etree.SubElement(message, "crm_xml").append(data)
        return message


def is_envelope(element: etree._Element) -> bool:
    """Return whether an element is a message envelope of any supported Pacemaker release."""
    return element.tag in _ROOTS and bool(element.get("crm_task"))


def make_reference(task: str, sys_from: str, now: float, counter: int) -> str:
    """Return the unique `reference` string by which a reply is matched to its request.

    `now` is the Unix time. `counter` is the number of requests that the sender has made before this one.
    """
    return f"{task}-{sys_from}-{int(now)}-{counter}"


def reply(
    to: etree._Element, data: etree._Element | None = None, *, origin: str = "hashell", version: str = FEATURE_SET
) -> etree._Element:
    """Build the response to a request, with the same task and reference, and sender and recipient swapped."""
    return Envelope(
        task=to.get("crm_task") or "",
        reference=to.get("reference") or "",
        sys_from=to.get("crm_sys_to") or "",
        sys_to=to.get("crm_sys_from") or "",
        host_to=to.get("src") or "",
        t=to.get("t") or "crmd",
        subt="response",
        origin=origin,
        version=version,
    ).element(data)


def payload(message: etree._Element) -> etree._Element | None:
    """Return the element inside a message's `crm_xml`, or None."""
    wrapper = message.find("crm_xml")
    return wrapper[0] if wrapper is not None and len(wrapper) else None
