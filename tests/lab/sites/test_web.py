"""examples/site-web.crm on bare hosts. The tests share a site, in order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness.peerlab import Host
from tests.lab.sites.site import BMC_PASSWORD, DRY_RUN, SSH_FILES, WEB, WORKSTATION, WRONG_PASSWORD, Site

pytestmark = pytest.mark.timeout(1200)


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Site]:
    with Site.create(WEB) as site:
        yield site


def fetch_page() -> str:
    return WORKSTATION.run("curl", "-sfm", "5", f"http://{WEB.address}/", check=True).stdout


def test_dry_run_prints_the_commands_and_changes_nothing(site: Site) -> None:
    with site.expect_no_change(*SSH_FILES):
        output = site.succeed(DRY_RUN)
    assert "systemctl disable --now nginx" in output and "fence-agents-redfish" in output


def test_wrong_password_gives_one_error(site: Site) -> None:
    with site.mistype_password():
        site.refuse("node1.*node2.*refused")


def test_occupied_address_gives_one_error(site: Site) -> None:
    with site.occupy_address():
        site.refuse(f"{WEB.address} is in use")


@pytest.mark.parametrize(("number", "name"), [(2, "node2"), (3, "witness")])
def test_unreachable_host_gives_one_error(site: Site, number: int, name: str) -> None:
    with site.partition(Host(number)):
        site.refuse(name)


def test_several_faults_give_one_report(site: Site) -> None:
    with site.mistype_password(), site.occupy_address(), site.partition(Host(3)):
        site.refuse("witness", "node1.*node2.*refused", f"{WEB.address} is in use")


@pytest.mark.smoke
@pytest.mark.full
def test_script_builds_a_proven_website(site: Site) -> None:
    output = " ".join(site.succeed().split())
    assert "not inspected" not in output
    assert "Proved: the fencing of node2; a failover from node2" in output and "cluster drill node1" in output
    site.check_proven()
    assert "nginx" in fetch_page()
    site.drill_first_node()
    assert "nginx" in fetch_page()


def test_second_run_changes_nothing(site: Site) -> None:
    site.check_repetition()
    assert "warning" not in site.succeed()


@pytest.mark.parametrize("password", [BMC_PASSWORD, WRONG_PASSWORD], ids=["right", "wrong"])
def test_password_is_in_no_output_or_log(site: Site, password: str) -> None:
    site.check_secrecy(password)
