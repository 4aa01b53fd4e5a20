"""Which networks are recommended for a second link, and how `cluster init` and `cluster health` present them."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.deploy import cluster_init
from hashell.deploy.cluster_init import conf_text, offer_second_link
from hashell.deploy.corosync import second_link
from hashell.deploy.corosync.second_link import find_unused_network
from hashell.deploy.setup_options import Options
from hashell.health.network import report_unused_network
from hashell.health.results import State
from hashell.model.query import CibQuery
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

NUMBERS = (1, 2, 3)
FIRST = {f"node{n}": f"192.0.2.{n}" for n in NUMBERS}
SECOND = {f"node{n}": f"198.51.100.{n}" for n in NUMBERS}
CONF = CorosyncText(conf_text([FIRST], Options(), 300))
Interfaces = Callable[[int], list[dict[str, Any]]]


def address(cidr: str, **fields: Any) -> dict[str, Any]:
    local, length = cidr.split("/")
    return {"local": local, "prefixlen": int(length), "scope": "global", **fields}


def interface(name: str, *addresses: str | dict[str, Any], **fields: Any) -> dict[str, Any]:
    """Return an interface as `ip -json -details address` describes it."""
    listed = [address(each) if isinstance(each, str) else each for each in addresses]
    return {"ifname": name, "flags": ["UP", "LOWER_UP"], "link_type": "ether", "addr_info": listed, **fields}


def second(n: int, **fields: Any) -> list[dict[str, Any]]:
    return [interface("eth1", f"198.51.100.{n}/24", **fields)]


def make_hosts(further: Interfaces = second) -> dict[str, Any]:
    """Return hosts with the first network on eth0, and with the further interfaces."""

    def make(n: int) -> Mock:
        listing = json.dumps([interface("eth0", f"192.0.2.{n}/24", f"203.0.113.{n}/24"), *further(n)])
        return Mock(local=n == 1, run=Mock(return_value=subprocess.CompletedProcess("", 0, listing.encode())))

    return {f"node{n}": make(n) for n in NUMBERS}


@pytest.fixture(autouse=True)
def unreachable(monkeypatch: pytest.MonkeyPatch) -> set[str]:
    """Return the addresses that do not answer."""
    addresses: set[str] = set()
    monkeypatch.setattr(second_link, "is_reachable", lambda address, own: address not in addresses)
    return addresses


UNSUITABLE: dict[str, Interfaces] = {
    "second subnet on the first interface": lambda n: [],
    "same address everywhere": lambda n: [interface("docker0", "172.17.0.1/16")],
    "same address on two hosts": lambda n: [interface("virbr0", f"192.168.122.{min(n, 2)}/24")],
    "link-local": lambda n: [interface("usb0", f"169.254.0.{n}/16")],
    "other IP version": lambda n: [interface("eth1", f"2001:db8::{n}/64")],
    "missing on a host": lambda n: second(n) if n < 3 else [],
    "no carrier": lambda n: second(n, flags=["UP", "NO-CARRIER"]) if n == 2 else second(n),
    "VLAN on the first interface": lambda n: second(n, link="eth0"),
    "tunnel": lambda n: second(n, link_type="none"),
    "overlay": lambda n: second(n, linkinfo={"info_kind": "vxlan"}),
    "host routes": lambda n: [interface("eth1", f"198.51.100.{n}/32")],
    "first subnet again": lambda n: [interface("eth1", f"192.0.2.{10 + n}/24")],
    "deprecated address": lambda n: [interface("eth1", address(f"198.51.100.{n}/24", deprecated=True))],
    "ambiguous address": lambda n: [*second(n), interface("eth2", f"198.51.100.{10 + n}/24")],
}


@pytest.mark.parametrize("name", UNSUITABLE)
def test_unsuitable_network_is_not_recommended(name: str) -> None:
    assert find_unused_network(CONF, make_hosts(UNSUITABLE[name])) is None


def test_shared_network_is_found_beside_a_bridge_and_a_virtual_ip() -> None:
    def further(n: int) -> list[dict[str, Any]]:
        virtual = [address("198.51.100.100/24", secondary=True)] if n == 2 else []
        return [interface("docker0", "172.17.0.1/16"), interface("eth1", f"198.51.100.{n}/24", *virtual)]

    shared = find_unused_network(CONF, make_hosts(further))
    assert shared is not None and (shared.network, shared.addresses) == ("198.51.100.0/24", SECOND)


def test_network_in_which_a_node_does_not_answer_is_not_recommended(unreachable: set[str]) -> None:
    unreachable.add(SECOND["node3"])
    assert find_unused_network(CONF, make_hosts()) is None


@pytest.mark.parametrize(
    ("links", "transport"),
    [([FIRST], "udpu"), ([{"node1": FIRST["node1"]}], ""), ([FIRST, {n: f"203.0.113.{n[-1]}" for n in FIRST}], "")],
)
def test_only_several_nodes_with_one_knet_link_get_a_recommendation(links: Any, transport: str) -> None:
    assert find_unused_network(CorosyncText(conf_text(links, Options(transport=transport))), make_hosts()) is None


@pytest.mark.parametrize("result", [failed("no route"), subprocess.CompletedProcess("", 127, b""), None])
def test_host_that_cannot_be_inspected_causes_no_error(result: Any) -> None:
    hosts = make_hosts()
    hosts["node3"].run = Mock(side_effect=[result])
    if result is None:
        del hosts["node3"]
    assert find_unused_network(CONF, hosts) is None


@pytest.mark.parametrize("answer", [True, False, None])
def test_init_adds_the_link_only_if_the_user_accepts(monkeypatch: pytest.MonkeyPatch, answer: bool | None) -> None:
    here, *others = make_hosts().values()
    monkeypatch.setattr(cluster_init, "this_host", lambda: here)
    notes: list[Any] = []
    text = offer_second_link(notes.append, CONF, others, None if answer is None else lambda _: answer)
    assert str(text) == conf_text([FIRST, SECOND] if answer else [FIRST], Options(), 300)
    assert ["corosync link add" in each.text() for each in notes] == [answer is None]


@pytest.mark.parametrize(
    ("addresses", "is_created"),
    [(["192.0.2.1"], True), (["192.0.2.1", "198.51.100.1"], True), (["192.0.2.1", "203.0.113.1"], False)],
)
def test_init_can_be_repeated_after_the_link_was_added(
    monkeypatch: pytest.MonkeyPatch, addresses: list[str], is_created: bool
) -> None:
    monkeypatch.setattr(cluster_init, "local_hostname", lambda: "node1")
    monkeypatch.setattr(cluster_init, "find_local_address", lambda word, ipv6: word)
    old = CorosyncText(conf_text([FIRST, SECOND], Options()))
    assert cluster_init.is_already_created(old, Options(hosts=["node2"], addresses=addresses)) is is_created


@pytest.mark.parametrize(("virtual_ip", "is_noted"), [("198.51.100.100", True), (SECOND["node2"], False)])
def test_health_notes_the_network_unless_an_address_is_a_virtual_ip(virtual_ip: str, is_noted: bool) -> None:
    cib = etree.XML(
        '<cib><configuration><resources><primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">'
        f'<instance_attributes id="a"><nvpair id="b" name="ip" value="{virtual_ip}"/></instance_attributes>'
        "</primitive></resources></configuration></cib>"
    )
    found = report_unused_network(Mock(conf=CONF, hosts=make_hosts(), query=CibQuery(cib)))
    command = "corosync link add node1=198.51.100.1 node2=198.51.100.2 node3=198.51.100.3"
    assert [(check.state, check.command) for check in found] == [(State.NOTE, command)] * is_noted
