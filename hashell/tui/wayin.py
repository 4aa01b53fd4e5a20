"""The way by which somebody works on a cluster, and whether a change would cut it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from copy import deepcopy
from ipaddress import IPv4Address, IPv6Address, ip_address

from lxml import etree

from hashell.client.hosts import this_machine
from hashell.client.login import connection
from hashell.client.source import LiveSource, Source
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.nodekinds import remote_nodes
from hashell.model.operation.digest import parameters_digest
from hashell.model.query import Attributes, CibQuery
from hashell.model.xmltext import literal
from hashell.status.ring.lease import silent_now
from hashell.status.simulation.forecast import Forecast, forecast_of

Element = etree._Element
#: What the agents of floating addresses call them.
_ADDRESSES = ("ip", "ipv6addr")
_PRIMITIVES = "configuration/resources//primitive"
#: The CIB as a change would leave a given one; None where that cannot be told. May raise HashellError.
Leaves = Callable[[Element], Element | None]


@dataclass(frozen=True)
class Cut:
    """A change that would cut the user's way in: `words` says how. What is taken back is from `after` to `before`."""

    words: str
    before: Element
    after: Element

    @classmethod
    def of(cls, words: str, before: Element, after: Element, address: str) -> Cut:
        """The cut by a change. An address that was changed earlier comes back only if that is taken back instead."""
        way, earlier = _address(address), deepcopy(after)
        old, new = CibQuery(before), CibQuery(earlier)
        changed = {each.get("id"): _exchanged(each, old.parameters(each), way) for each in before.iterfind(_PRIMITIVES)}
        given = [(each, changed.get(each.get("id"))) for each in earlier.iterfind(_PRIMITIVES)]
        sources = (new.parameters(each).source(parameter) for each, parameter in given if parameter)
        pairs = [pair for pair in sources if pair is not None]
        for pair in pairs:
            pair.set("value", str(way))
        return cls(words, earlier if pairs else before, after)


def address_of() -> str:
    """The address of this machine to which the user is connected over ssh; '' for one who sits at it."""
    return next(iter(connection()[2:]), "")


def fenced_here(forecast: Forecast, source: LiveSource) -> str:
    """The node through which the user works, if it would be fenced: no way back can be prepared there, else ''."""
    here = source.settings.name or this_machine()
    return here if here in forecast.fenced else ""


def what_is_cut(forecast: Forecast, before: Element, source: LiveSource, address: str) -> str:
    """In words what of the user's way in would be gone, perhaps for a moment only; '' for nothing."""
    kept = what_keeps(before, source, address)
    return next((words for name, words in kept.items() if name in forecast.disturbed), "")


def what_keeps(cib: Element, source: LiveSource, address: str) -> dict[str, str]:
    """The resources that keep the user's way in, each with words for that. Most users need none."""
    here, way = source.settings.name or this_machine(), _address(address)
    configuration = cib.find("configuration")
    if configuration is None:
        return {}
    kept = {
        node.resource: f"{here}, through which you work, is kept by {node.resource}"
        for node in remote_nodes(configuration)
        if node.name == here
    }
    query = CibQuery(cib)
    for primitive in query.primitives() if way is not None else ():
        name, values = primitive.get("id", ""), query.parameters(primitive)
        if way in (_address(values.get(parameter, "")) for parameter in _ADDRESSES):
            kept[name] = f"you are connected to {address}, which {name} keeps"
        elif other := values.get(_exchanged(primitive, values, way)):
            kept[name] = f"you are connected to {address}, which {name} exchanges for {other}"
    return kept


async def cut_by(leaves: Leaves, cib: Element | None, source: Source | None) -> Cut | None:
    """How a change would cut the user's way in. None where it does not, or nobody can tell."""
    if cib is None or not isinstance(source, LiveSource) or not what_keeps(cib, source, address_of()):
        return None
    before, silent, place = cib, await silent_now(source, cib), source

    def look() -> Cut | None:
        after = leaves(before)
        if after is None:
            return None
        forecast = forecast_of(after, silent).beside(forecast_of(before, silent))
        words = what_is_cut(forecast, before, place, address_of())
        return Cut.of(words, before, after, address_of()) if words else None

    try:
        return await asyncio.to_thread(look)
    except HashellError:  # whoever asks for the change is told what is wrong with it
        return None


def _exchanged(primitive: Element, values: Attributes, way: IPv4Address | IPv6Address | None) -> str:
    """The parameter with another address for a resource that was started with this one, and still runs with it.

    Of what it was started with, the CIB has only a digest, which proves a guess. "" for none.
    """
    history = f"status/node_state/lrm/lrm_resources/lrm_resource[@id={literal(primitive.get('id', ''))}]/lrm_rsc_op"
    for parameter in _ADDRESSES:
        if way is not None and parameter in values and _address(values[parameter]) != way:
            digest = parameters_digest({**values, parameter: str(way)})
            operations = primitive.getroottree().iterfind(history)
            if any(each.get("operation") == "start" and each.get("op-digest") == digest for each in operations):
                return parameter
    return ""


def _address(text: str) -> IPv4Address | IPv6Address | None:
    """An address in whatever way it is written."""
    try:
        address = ip_address(text.partition("/")[0].strip())
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address
