"""Monitoring that was set up for Pacemaker reports faults on hosts whose only cluster tools are in `hashell-tools`.

ha_cluster_exporter and sos are Debian's. Debian has no check_crm, Checkmk agent or Zabbix template, so the tests make
their calls and look for what they look for.
"""

from __future__ import annotations

import re
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from lxml import etree
from prometheus_client.parser import text_string_to_metric_families

from tests.lab.databases.cluster import Cluster
from tests.lab.harness import admin
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import REPO, Host, wait_for
from tests.lab.harness.redfish import PASSWORD
from tests.lab.harness.web_service import NGINX
from tests.lab.harness.website import run

pytestmark = pytest.mark.timeout(1800)
PACKAGES = ("hashell", "hashelld", "hashell-tools", "prometheus-hacluster-exporter", "sos")
TOKEN_MS = 10_000
EXPORTER = "127.0.0.1:9664"
CHECKMK_MARKER = "/var/run/crm/cib_ro"
RESOURCES = """\
primitive web ocf:heartbeat:nginx op monitor interval=2s timeout=60s on-fail=stop
group site web
location home site 100: node1
"""
NODE, PEER = Host(1), Host(2)


def sum_samples(text: str, name: str, **labels: str) -> float:
    """Return the sum of a metric's samples that have the labels."""
    samples = [sample for family in text_string_to_metric_families(text) for sample in family.samples]
    named = [sample for sample in samples if sample.name == f"ha_cluster_{name}"]
    return sum(sample.value for sample in named if labels.items() <= sample.labels.items())


def scrape() -> str:
    return NODE.run("curl", "-s", f"http://{EXPORTER}/metrics").stdout


def query_exporter() -> dict[str, object]:
    text = scrape()
    return {
        "no data": sum_samples(text, "scrape_success") != 2,
        "failure": sum_samples(text, "pacemaker_fail_count"),
        "stopped": sum_samples(text, "pacemaker_resources", resource="web", status="active") != 1,
        "offline": sum_samples(text, "pacemaker_nodes", status="online") != 2,
        "votes": sum_samples(text, "corosync_member_votes") != 2,
    }


def query_check_crm() -> dict[str, object]:
    """Return the findings of the Nagios plugin, which misses an offline node in the current format of `crm_mon`."""
    done = NODE.run("/usr/sbin/crm_mon", "-1", "-r", "-f")
    return {
        "no data": done.returncode,
        "quorum": not re.search(r"(?m)Current DC:.*partition with quorum$", done.stdout),
        "failure": re.search(r":.*fail-count=[1-9]", done.stdout),
        "stopped": re.search(r"\s\(\S+\):\s+Stopped", done.stdout),
    }


def query_zabbix() -> dict[str, object]:
    done = NODE.run("/usr/sbin/crm_mon", "--as-xml")
    if done.returncode:
        return {"no data": True}
    status = etree.fromstring(done.stdout)
    return {
        "no DC": not status.xpath("/crm_mon/summary/current_dc/@name"),
        "failure": status.xpath("/crm_mon/failures"),
        "stopped": status.xpath("/crm_mon/resources/group/resource[@active='false']"),
        "offline": status.xpath("/crm_mon/nodes/node[@online='false']"),
    }


def query_checkmk() -> dict[str, object]:
    """Return the findings of Checkmk, which counts the configured nodes and not those that are online."""
    if NODE.run("test", "-S", CHECKMK_MARKER).returncode:
        return {"no data": True}
    text = NODE.run("env", "TZ=UTC", "crm_mon", "-1", "-r").stdout
    summary, _, resources = text.partition("\nFull List of Resources:\n")
    return {
        "no date": not re.search(r"Last updated: \w{3} \w{3} +\d+ [\d:]{8} \d{4}", summary),
        "counts": "* 2 nodes configured\n  * 3 resource instances configured" not in summary,
        "failure": "\nFailed Resource Actions:\n" in resources,
        "stopped": not re.search(r"\* web\s+\S+\s+Started", resources),
    }


PRODUCTS = {"exporter": query_exporter, "check_crm": query_check_crm, "zabbix": query_zabbix, "checkmk": query_checkmk}


def list_alarms() -> set[tuple[str, str]]:
    """Return the current alarms as (product, alarm) pairs."""
    alarms = {(product, name) for product, query in PRODUCTS.items() for name, found in query().items() if found}
    print("alarms:", sorted(alarms), flush=True)
    return alarms


def wait_for_alarms(expected: set[tuple[str, str]]) -> None:
    wait_for(f"the alarms {expected}", lambda: list_alarms() == expected, 60, step=2)


def is_healthy() -> bool:
    """Return the result of the check that the manual recommends for Nagios."""
    plugin = re.search(r"#!/bin/sh[^`]+", (REPO / "docs/operate/monitoring.md").read_text())[0]
    done = NODE.run("sh", "-c", plugin, timeout=180)
    assert (done.returncode == 0) == done.stdout.splitlines()[0].endswith("checks passed"), done.stdout
    print(done.stdout, flush=True)
    assert "checks passed" in done.stdout or "no cluster is running" in done.stdout
    return done.returncode == 0


def collect_sos(plugins: str) -> dict[str, str]:
    """Return the files of an sos report by path. Only the named plugins run, because others contact the network."""
    output = NODE.run("sos", "report", "--batch", "--only-plugins", plugins, timeout=300, check=True).stdout
    with tarfile.open(NODE.place(re.findall(r"/\S+\.tar\.\w+", output)[0])) as archive:
        files = {member.name.partition("/")[2]: archive.extractfile(member) for member in archive if member.isfile()}
        return {name: file.read().decode(errors="replace") for name, file in files.items() if file}


@contextmanager
def cut_second_link() -> Iterator[None]:
    """Send the peer's packets on the second link to a hardware address that no host has."""
    entry = (admin.addresses(NODE.number)[1], "lladdr", "02:00:00:00:00:99", "dev", "eth0")
    PEER.run("ip", "neighbour", "replace", *entry, check=True)
    try:
        yield
    finally:
        PEER.run("ip", "neighbour", "delete", *entry, check=True)


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[Cluster]:
    """Two nodes with two links and a web server that stays stopped after a failure."""
    with Cluster.start(2, build_image("nginx-light", PACKAGES), TOKEN_MS) as started:
        for host in started.hosts:
            host.write("/etc/nginx/nginx.conf", NGINX % "site")
            host.run("systemctl", "disable", "nginx", check=True)
        addresses = [f"{host.name}={admin.addresses(host.number)[1]}" for host in started.hosts]
        run(NODE, "corosync", "link", "add", *addresses)
        NODE.write("/root/site.crm", RESOURCES)
        run(NODE, "configure", "load", "update", "/root/site.crm")
        NODE.run("systemd-run", "ha_cluster_exporter", f"--web.listen-address={EXPORTER}", check=True)
        yield started


@pytest.fixture(autouse=True)
def _recover(cluster: Cluster) -> None:
    for host in cluster.hosts:
        host.run("systemctl", "start", "hashelld", timeout=120, check=True)
    wait_for_alarms(set())


def test_healthy_cluster_passes_the_recommended_checks() -> None:
    wait_for("a healthy cluster", is_healthy, 60, step=5)
    for name in ("hashelld", "hashelld-member", "hashelld-crmd"):
        assert NODE.run("pgrep", "-x", name).returncode == 0
    assert NODE.run("systemctl", "is-active", "pacemaker", "corosync").stdout.split() == ["active", "active"]


def test_sos_collects_status_and_log_without_being_configured() -> None:
    enabled = NODE.run("sos", "report", "--list-plugins", timeout=180).stdout.partition("currently disabled")[0]
    assert "sos_extras" in enabled
    files = collect_sos("sos_extras")
    assert "starting node" in files["var/log/hashell/hashell.log"]
    assert re.search(r"web\s+\S+\s+Started", files["sos_commands/sos_extras/hashell/hashell_status_full"])
    assert "quorate" in files["sos_commands/sos_extras/hashell/hashell_corosync_status_quorum"].lower()
    assert admin.addresses(NODE.number)[1] in files["sos_commands/sos_extras/hashell/hashell_corosync_status"]


def test_failed_resource_alarms_every_product() -> None:
    NODE.run("nginx", "-s", "stop", check=True)
    try:
        wait_for_alarms({(product, alarm) for product in PRODUCTS for alarm in ("failure", "stopped")})
        assert not is_healthy()
        files = collect_sos("pacemaker,corosync,sos_extras")
    finally:
        run(NODE, "resource", "cleanup", "web")
    assert "fail-count=1" in files["sos_commands/pacemaker/crm_mon_-1_-A_-n_-r_-t"]
    assert "LINK ID 1" in files["sos_commands/corosync/corosync-cfgtool_-s"]
    assert "Quorate" in files["sos_commands/corosync/corosync-quorumtool_-s"]
    assert "totem.token" in files["sos_commands/corosync/corosync-cmapctl"]
    assert "stats.knet" in files["sos_commands/corosync/corosync-cmapctl_-m_stats"]
    assert any('id="web"' in text for name, text in files.items() if name.endswith("/cib.xml"))
    assert [name for name, text in files.items() if re.search(f'="?{PASSWORD}', text)] == []


def test_lost_link_is_reported_by_cfgtool_health_and_the_bundled_exporter() -> None:
    """ha_cluster_exporter and check_corosync_rings cannot report it: they do not parse Corosync 3.1's format."""

    def count_lost_links() -> int:
        return NODE.run("/usr/sbin/corosync-cfgtool", "-s").stdout.count("disconnected")

    assert count_lost_links() == 0
    with cut_second_link():
        wait_for("the lost link", lambda: count_lost_links() == 1, step=2)
        metrics = NODE.run("hashell", "exporter", "--once", timeout=180, check=True).stdout
        assert sum_samples(metrics, "corosync_ring_errors") == 1
        assert not is_healthy()


def test_offline_peer_alarms_the_products_that_read_xml() -> None:
    PEER.run("systemctl", "stop", "hashelld", timeout=120, check=True)
    wait_for_alarms({("exporter", "offline"), ("exporter", "votes"), ("zabbix", "offline")})
    assert not is_healthy()


def test_stopped_node_alarms_every_product() -> None:
    NODE.run("systemctl", "stop", "hashelld", timeout=120, check=True)
    assert list_alarms() >= {(product, "no data") for product in PRODUCTS}
    assert not is_healthy()
