"""CIBs of incidents that `why`, `status` and `health` must all diagnose."""

from __future__ import annotations

from lxml import etree

from tests.stack.pengine.cibs import cib, clone, group, options, primitive, ran, state, table
from tests.why.situations import colocation, failcount, failed, location, rule

ORDER = '<rsc_order id="fs-first" first="fs" then="app"/>'


def blocked_shutdown() -> etree._Element:
    """Return a node that shuts down, while the last member of its group is unmanaged."""
    shop = group("shop", primitive("addr"), primitive("fs"), primitive("app", is_managed="false"))
    states = state(1, ran("addr"), ran("fs"), ran("app"), attrs={"shutdown": "1700000000"}) + state(2)
    return etree.fromstring(cib(shop, states=states))


def failed_stop() -> etree._Element:
    """Return a disabled resource whose dependent has failed to stop, without fencing."""
    states = state(1, ran("fs"), ran("app", more=failed("app", "stop")), attrs=failcount("app", "stop", "INFINITY"))
    return etree.fromstring(
        cib(primitive("fs", target_role="Stopped") + primitive("app"), ORDER, states=states + state(2))
    )


def no_capacity() -> etree._Element:
    """Return a group whose second member fits on no node."""
    cache = group("cache", primitive("ip"), primitive("redis", utilization={"memory": "6000"}))
    config, states = options(placement_strategy="utilization"), state(1, ran("ip")) + state(2)
    return etree.fromstring(cib(cache, config=config, node_utilization={"memory": "4096"}, states=states))


def misspelled_attribute() -> etree._Element:
    """Return a resource that needs zone=dmz, which n3 has misspelled."""
    test = '<expression id="e" attribute="zone" operation="ne" value="dmz"/>'
    root = etree.fromstring(cib(primitive("web"), rule("in-dmz", "web", "-INFINITY", test), nodes=3))
    for node, zone in zip(root.iterfind("configuration/nodes/node"), ("lan", "lan", "dzm")):
        node.append(etree.fromstring(table("instance_attributes", f"n{node.get('id')}", {"zone": zone})))
    return root


def lost_gateway(*values: str) -> etree._Element:
    """Return an address that needs the gateway, with these values of pingd. It runs on n1 if it can."""
    test = '<expression id="e" attribute="pingd" operation="lt" value="1"/>'
    states = "".join(
        state(number, ran("gateway"), ran("ip") * (number == 1 and value != "0"), attrs={"pingd": value})
        for number, value in enumerate(values, 1)
    )
    resources = primitive("ip") + clone("gateways", primitive("gateway"))
    root = etree.fromstring(cib(resources, rule("online", "ip", "-INFINITY", test), nodes=len(values), states=states))
    for element in root.xpath("//*[@id='gateway']"):
        element.set("type", "ping")
    return root


def stopped_chain(length: int) -> etree._Element:
    """Return resources r0, r1 and so on, each colocated with the one before, of which r0 is disabled."""
    resources = primitive("r0", target_role="Stopped") + "".join(primitive(f"r{n}") for n in range(1, length))
    return etree.fromstring(
        cib(resources, "".join(colocation(f"c{n}", f"r{n}", f"r{n - 1}") for n in range(1, length)))
    )


def two_obstacles() -> etree._Element:
    """Return a disabled resource that is also banned from the only node."""
    return etree.fromstring(
        cib(primitive("web", target_role="Stopped"), location("cli-ban-web-on-n1", "web", 1), nodes=1)
    )


def failed_probe() -> etree._Element:
    """Return a running resource whose agent was missing on the other node."""
    probe = ran("web", "monitor", 5).replace("1:1:5:", "1:1:7:")
    return etree.fromstring(cib(primitive("web"), states=state(1, ran("web")) + state(2, probe)))
