"""Detection of changes that would cut the user's own connection to the cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from copy import deepcopy
from ipaddress import IPv4Address, IPv6Address, ip_address

from lxml.etree import _Element as Element

from hashell.client.host import local_hostname
from hashell.client.sources import LiveSource, Source
from hashell.client.user_identity import ssh_connection
from hashell.lightclass import dataclass
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.diagnostics import HashellError
from hashell.model.operation.digest import parameters_digest
from hashell.model.query import Attributes, CibQuery
from hashell.model.text.xml_format import xpath_literal
from hashell.prediction.forecast import Forecast, forecast_of
from hashell.status.membership.lease_view import read_expired_leases

# Parameters in which virtual IP agents take their address.
_ADDRESSES = ("ip", "ipv6addr")
_PRIMITIVES = "configuration/resources//primitive"
# Maps a CIB to the CIB after a change, or to None if that cannot be predicted. May raise HashellError.
CibPrediction = Callable[[Element], Element | None]


@dataclass(frozen=True)
class Lockout:
    """A change that would cut the user's connection: its warning text, and the CIBs needed to roll it back."""

    words: str
    before: Element
    after: Element

    @classmethod
    def of(cls, words: str, before: Element, after: Element, address: str) -> Lockout:
        """Create the warning and rollback data for a change that would cut the user's connection.

        `words` is the warning text. `address` is the IP address that the user is connected to.

        The rollback normally restores the CIB `before`. That would not help if `before` already configures a new
        address that has not taken effect yet. The rollback then only sets the IP resource back to `address`.
        """
        way, earlier = _parse_address(address), deepcopy(after)
        old, new = CibQuery(before), CibQuery(earlier)
        changed = {
            each.get("id"): _changed_address_parameter(each, old.parameters(each), way)
            for each in before.iterfind(_PRIMITIVES)
        }
        given = [(each, changed.get(each.get("id"))) for each in earlier.iterfind(_PRIMITIVES)]
        sources = (new.parameters(each).source(parameter) for each, parameter in given if parameter)
        pairs = [pair for pair in sources if pair is not None]
        for pair in pairs:
            pair.set("value", str(way))
        return cls(words, earlier if pairs else before, after)


def ssh_server_address() -> str:
    """Return the local address of the user's SSH connection, or '' for a console session."""
    return next(iter(ssh_connection()[2:]), "")


def fenced_local_node(forecast: Forecast, source: LiveSource) -> str:
    """Return the local node's name if the previewed change would fence it, else ''.

    A fenced node cannot run an automatic rollback.
    """
    here = source.settings.name or local_hostname()
    return here if here in forecast.plan.fencing else ""


def describe_lockout(forecast: Forecast, before: Element, source: LiveSource, address: str) -> str:
    """Describe how a change's predicted actions would interrupt the user's connection, or return ''.

    Even a brief interruption counts.
    """
    kept = connection_resources(before, source, address)
    return next((words for name, words in kept.items() if name in forecast.disturbed), "")


def connection_resources(cib: Element, source: LiveSource, address: str) -> dict[str, str]:
    """Return the resources that could cut off the user's session, as a map from resource id to explanation.

    Examples are the virtual IP that the user logged in to (`address`), and the connection resource of the remote node
    on which the user works.
    """
    here, way = source.settings.name or local_hostname(), _parse_address(address)
    configuration = cib.find("configuration")
    if configuration is None:
        return {}
    kept = {
        node.resource: f"you are working through {here}, which depends on {node.resource}"
        for node in remote_nodes(configuration)
        if node.name == here
    }
    query = CibQuery(cib)
    for primitive in query.primitives() if way is not None else ():
        name, values = primitive.get("id", ""), query.parameters(primitive)
        if way in (_parse_address(values.get(parameter, "")) for parameter in _ADDRESSES):
            kept[name] = f"you are connected to {address}, which {name} provides"
        elif other := values.get(_changed_address_parameter(primitive, values, way)):
            kept[name] = f"you are connected to {address}, which {name} replaces with {other}"
    return kept


async def predict_lockout(leaves: CibPrediction, cib: Element | None, source: Source | None) -> Lockout | None:
    """Return how a change would disconnect the user, or None if it would not or cannot be predicted."""
    if cib is None or not isinstance(source, LiveSource) or not connection_resources(cib, source, ssh_server_address()):
        return None
    before, silent, place = cib, await read_expired_leases(source, cib), source

    def look() -> Lockout | None:
        after = leaves(before)
        if after is None:
            return None
        forecast = forecast_of(after, silent).relative_to(forecast_of(before, silent))
        words = describe_lockout(forecast, before, place, ssh_server_address())
        return Lockout.of(words, before, after, ssh_server_address()) if words else None

    try:
        return await asyncio.to_thread(look)
    except HashellError:  # the error is reported when the change itself is attempted
        return None


def _changed_address_parameter(primitive: Element, values: Attributes, way: IPv4Address | IPv6Address | None) -> str:
    """Return the name of a resource's address parameter if it was changed from the IP address `way`, else "".

    The old value is the one with which the resource was started. The CIB keeps only a digest of the start parameters.
    This function therefore substitutes `way` for the current value, and checks whether the digest matches.
    """
    history = (
        f"status/node_state/lrm/lrm_resources/lrm_resource[@id={xpath_literal(primitive.get('id', ''))}]/lrm_rsc_op"
    )
    for parameter in _ADDRESSES:
        if way is not None and parameter in values and _parse_address(values[parameter]) != way:
            digest = parameters_digest({**values, parameter: str(way)})
            operations = primitive.getroottree().iterfind(history)
            if any(each.get("operation") == "start" and each.get("op-digest") == digest for each in operations):
                return parameter
    return ""


def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address, ignoring a prefix length and unwrapping IPv4-mapped addresses. Return None if invalid."""
    try:
        address = ip_address(text.partition("/")[0].strip())
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address
