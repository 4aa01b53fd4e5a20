"""The checks that all wizards share."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.authoring.wizards import load_wizard
from hashell.deploy.preparation.postgresql import instances
from hashell.deploy.preparation.site import check_virtual_ip
from hashell.model.query import CibQuery
from hashell.shell.commands.cluster.wizard_job import Job
from tests.deploy.preparation.sites import StubHost, build_site

NFS = {"disk": "/dev/vdb", "clients": "192.0.2.0/24"}


@pytest.fixture(autouse=True)
def no_apt(monkeypatch):
    monkeypatch.setattr(instances, "simulate_install", lambda host, names: (True, "Inst postgresql-17 "))


def list_refusals(wizard, given, resources):
    cib = etree.fromstring(f"<cib><configuration><resources>{resources}</resources></configuration><status/></cib>")
    site = build_site(*(StubHost(f"node{number}") for number in (1, 2, 3)))
    values = {"id": "second", "ip": "192.0.2.100", **given}
    job = Job(load_wizard(wizard).with_preparation(), values, site, CibQuery(cib))
    return [each.message for each in job.problems if each.reason == "already-configured"]


@pytest.mark.parametrize(
    ("wizard", "given", "agent"),
    [
        ("nginx", {}, 'class="systemd" type="nginx.service"'),
        ("nginx", {}, 'class="ocf" provider="heartbeat" type="nginx"'),
        ("postgresql-paf", {}, 'class="ocf" provider="heartbeat" type="pgsqlms"'),
        ("postgresql-paf", {}, 'class="systemd" type="postgresql@17-main"'),
        ("nfs-drbd", NFS, 'class="ocf" provider="heartbeat" type="nfsserver"'),
    ],
)
def test_service_that_the_cluster_runs_is_not_prepared_under_another_id(wizard, given, agent):
    (message,) = list_refusals(wizard, given, f'<primitive id="first" {agent}/>')
    assert "first" in message


@pytest.mark.parametrize(
    "resources",
    [
        '<primitive id="first" class="ocf" provider="heartbeat" type="pgsqlms"/>',
        '<bundle id="box"><primitive id="first" class="ocf" provider="heartbeat" type="nginx"/></bundle>',
    ],
)
def test_other_service_or_container_is_no_obstacle(resources):
    assert list_refusals("nginx", {}, resources) == []


@pytest.mark.parametrize(
    ("address", "reasons"),
    [("192.0.2.0", ["invalid-address"]), ("192.0.2.255", ["invalid-address"]), ("192.0.2.254", [])],
)
def test_virtual_ip_must_be_the_address_of_a_host(address, reasons):
    assert [each.reason for each in check_virtual_ip(build_site(StubHost("node1")), address)] == reasons


@pytest.mark.parametrize(("version", "is_refused"), [("11", True), ("12", False), ("13", False), ("", True)])
def test_untested_release_is_refused(version, is_refused):
    site = build_site(StubHost("node1"), version=version)
    job = Job(load_wizard("nginx").with_preparation(), {"ip": "192.0.2.100"}, site, None)
    assert [each.reason for each in job.problems] == ["unsupported-feature"] * is_refused
