"""Cluster states in which a covered service waits for fencing after all."""

from __future__ import annotations

import pytest
from lxml import etree

from tests.model.fencing_lease_policy.cibs import BAN, DISK, LEFT, NODE, NODES, SITE, cib, history, said

FABRIC = "primitive fabric stonith:fence_scsi meta provides=unfencing\n"


@pytest.mark.parametrize("state", ['remote_node="true" in_ccm="true"', 'remote_node="true" in_ccm="false"', LEFT])
@pytest.mark.parametrize(
    ("there", "waits"),
    [
        (history("disk") + history("ip", "monitor", 7), False),
        (history("web"), True),
        (history("ip", "start", 193, -1), True),
    ],
)
def test_a_node_without_a_lease_delays_only_the_chains_active_on_it(state: str, there: str, waits: bool) -> None:
    root = cib(SITE + NODES + BAN + DISK)
    root.find("status").append(etree.fromstring(NODE.format(3, 3, state, there)))
    assert said(root, {1}) == {"ip": waits, "web": waits, "disk": True}


@pytest.mark.parametrize(
    ("unfenced", "more", "waits"),
    [("1700000000", "", False), ("0", "", True), ("1700000000", "rsc_defaults requires=unfencing", True)],
)
def test_an_early_start_needs_all_members_unfenced(unfenced: str, more: str, waits: bool) -> None:
    root = cib(f"{SITE}{FABRIC}{DISK}\n{more}")
    attributes = etree.SubElement(root.find("status/node_state[@id='2']"), "transient_attributes")
    etree.SubElement(
        etree.SubElement(attributes, "instance_attributes"), "nvpair", name="#node-unfenced", value=unfenced
    )
    assert said(root, {1}) == {"ip": waits, "web": waits, "disk": True}
