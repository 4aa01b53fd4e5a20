"""CIB managers that meet with different copies of the CIB."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.text.xml_format import parse
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Network

NAMES = ("a", "b", "c")
PAIR = '<nvpair id="o-{0}" name="{0}" value="1"/>'
SET = '<crm_config><cluster_property_set id="o">{}</cluster_property_set></crm_config>'
ALL = SET.format("".join(map(PAIR.format, NAMES)))
WEB = f"""<configuration>{ALL}<nodes/><resources><primitive id="web" class="ocf" provider="heartbeat" type="Dummy"/>
</resources><constraints/></configuration>"""


def configured() -> etree._Element:
    """Return a running cluster's CIB, with one change that an absent node has missed."""
    request = CibRequest("cib_replace", "configuration", data=parse(WEB))
    document = perform(empty_cib(), request, RequestContext()).document
    document.set("dc-uuid", "3")
    return document


def knowing(net: Network) -> list[str]:
    return [name for name, node in net.nodes.items() if node.core.document.find(".//primitive") is not None]


def version(net: Network, name: str) -> CibVersion:
    return CibVersion.of(net[name].core.document)


class Older(CibCore):
    """Pacemaker's CIB manager, which treats greetings as pings."""

    def peers(self, names: Sequence[str], now: float, fallen: Sequence[int] = ()) -> list[Effect]:
        super().peers(names, now, fallen)
        return []

    def peer_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        if element.get("cib_ping_id") == messages.GREETING:
            element.set("cib_ping_id", "00")
        effects = super().peer_message(sender, element, now)
        for effect in effects:
            for response in effect.element.iter("ping_response") if isinstance(effect, SendPeer) else ():
                response.set("cib_ping_id", messages.GREETING)
        return effects
