"""The commands of docs/operate/fast-failover.md, on three nodes with the guide's website."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import Website, run

#: As docs/start/manual-setup.md has them, for three nodes.
_FENCING = """\
primitive power-node{0} stonith:fence_redfish params ip=192.0.2.20{0} username=lab password=secret ssl_insecure=1 \
pcmk_host_list=node{0} op monitor interval=60s timeout=30s
location power-node{0}-elsewhere power-node{0} -inf: node{0}
"""
_WEBSITE = """\
primitive web-ip IPaddr2 params ip=192.0.2.100 cidr_netmask=24 op monitor interval=10s
primitive web-server systemd:nginx op start timeout=100s op stop timeout=100s op monitor interval=10s timeout=100s
group web web-ip web-server
rsc_defaults resource-stickiness=100
property stonith-enabled=true
"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> Iterator[dict[str, Host]]:
    with Website.up(3, fenced=True) as site:
        first = site.hosts[0]
        first.write("/root/web.crm", "".join(_FENCING.format(number) for number in (1, 2, 3)) + _WEBSITE)
        run(first, "configure", "load", "update", "/root/web.crm")
        run(first, "cluster", "wait_for_startup", "120")
        if site.wait_served("192.0.2.100") == site.hosts[1]:  # the page moves it there
            run(first, "resource", "move", "web", "node1")
        yield {host.name: host for host in site.hosts}


@pytest.mark.timeout(900)
def test_documented_fast_failover_commands_work(hosts: dict[str, Host]) -> None:
    Walkthrough.FAST_FAILOVER.run(hosts)
