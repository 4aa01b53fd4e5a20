"""examples/site-web.crm with the wizard fencing-ipmi, on bare hosts whose controllers are OpenIPMI's simulator."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.lab.docs.ipmi import Controllers
from tests.lab.harness.peerlab import NET, wait_for
from tests.lab.sites.site import BMC_PASSWORD, WEB, Site

pytestmark = pytest.mark.timeout(1200)


class IpmiSite(Site):
    def list_fenced(self) -> list[str]:
        return [order.split()[0] for order in self._ipmi.orders if order.endswith(" on")]

    def _start_controllers(self, stack: ExitStack) -> None:
        self.script = self.script.replace("fencing-redfish", "fencing-ipmi").replace("ca_file=/root/bmc-ca.pem ", "")
        self._ipmi = Controllers(
            [f"{NET}.{200 + host.number}" for host in self.hosts], self.controller.power, BMC_PASSWORD
        )
        stack.callback(self._ipmi.close)


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Site]:
    with IpmiSite.create(WEB) as site:
        yield site


def test_wrong_password_gives_one_error(site: Site) -> None:
    with site.mistype_password():
        site.refuse("node1.*node2.*refused")


def test_interrupted_script_builds_a_proven_website(site: Site) -> None:
    site.interrupt("installing hashelld")
    site.interrupt("node2: install fence-agents-ipmilan")
    site.interrupt("node2: install nginx", site.hosts[1])
    site.interrupt("node2: fencing the node")
    wait_for("a healthy cluster", lambda: site.hosts[0].run("hashell", "cluster", "health").returncode == 0, step=2)
    site.succeed()
    site.check_proven()
    site.check_secrecy(BMC_PASSWORD)
