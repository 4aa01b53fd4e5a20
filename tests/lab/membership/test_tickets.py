"""Tickets between two sites and an arbitrator, with Debian's booth on hashell: no service runs at both sites.

The hosts have only systemd, and booth is installed with the command that `cluster geo_init` prints. node1 is the site
paris, node2 is rome and node3 is the arbitrator. Each test continues from the previous one.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from tests.lab.deploy.commands import shell
from tests.lab.harness import admin, extras, oracle, peerlab
from tests.lab.harness.health import list_alarms
from tests.lab.harness.oracle import Oracle
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.membership.site_hosts import apt, online

pytestmark = pytest.mark.timeout(900)
SITES = ("-s", "paris=192.0.2.10 rome=192.0.2.20")
#: Shorter than one would have them; others leave a ticket alone for eight seconds after it has expired.
TIMES = {"expire": 20, "acquire-after": 8, "timeout": 1, "retries": 3}
SERVICE = """primitive shop ocf:lab:Watched op monitor interval=5s
rsc_ticket shop-at-one-site shop-ticket: shop loss-policy=stop
"""


@dataclass
class Sites:
    """The two sites and the arbitrator. `told` is the output of their setup."""

    paris: Host
    rome: Host
    arbitrator: Host
    told: str = ""

    def __post_init__(self) -> None:
        self.oracle = Oracle([self.paris, self.rome])

    def holds(self, *hosts: Host, seconds: float = 60) -> None:
        """Wait until the service runs only on these hosts, and assert that it never ran at both sites."""
        numbers = [host.number for host in hosts]
        wait_for(f"the shop on {numbers}", lambda: self.oracle.where("shop") == numbers, seconds)
        assert not (twice := self.oracle.active_twice()), twice

    def booth(self, site: Host, *words: str) -> str:
        done = site.run("booth", *words, timeout=120)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start_booth(self, site: Host) -> None:
        shell(site, "-w", "resource", "start", "g-booth")
        wait_for(f"booth on {site.name}", lambda: site.run("booth", "list").returncode == 0, 60)


def power_on(host: Host) -> None:
    """Boot the host and start its enabled units."""
    admin.switch_on(host)
    admin.start_enabled(host)


@pytest.fixture(scope="module")
def sites(lab: None) -> Iterator[Sites]:
    hosts = [Host(number) for number in (1, 2, 3)]
    for host in hosts:
        admin.switch_on(host)
        for layer in (extras.bare_layer(), peerlab.library_layer(), oracle.layer()):
            admin.copy_layer(layer, host)
        host.run("rm", "-f", "/usr/sbin/policy-rc.d", check=True)  # so that packages start what they bring
    admin.exchange_keys(hosts)
    yield Sites(*hosts)


def test_geo_cluster_is_set_up_with_four_commands(sites: Sites) -> None:
    """No error is reported, and the printed command installs the missing packages."""
    for site, name in ((sites.paris, "paris"), (sites.rome, "rome")):
        shell(site, "cluster", "init", "-y", "-q", "-n", name, "-i", f"192.0.2.{10 + site.number}")
    told = shell(sites.paris, "cluster", "geo_init", *SITES, "-t", "shop-ticket", "-a", "192.0.2.13")
    assert "error" not in told and "forced" not in told, told
    command = re.search(r"apt-get install ([\w -]+)", told)
    assert command, told
    for host in (sites.paris, sites.rome, sites.arbitrator):
        apt(host, "update")
        assert "Setting up pacemaker" not in apt(host, "install", *command[1].split())
    conf = re.sub(r'(\n    (expire|acquire-after)="\d+")+', "", sites.paris.read("/etc/booth/booth.conf"))
    conf += "".join(f'    {name}="{value}"\n' for name, value in TIMES.items())
    sites.paris.write("/etc/booth/booth.conf", conf)
    told = shell(sites.rome, "cluster", "geo_join", "-c", "node1", *SITES)
    assert "error" not in told and "warning" not in told, told
    shell(sites.arbitrator, "cluster", "geo_init_arbitrator", "-c", "node1")
    for site in (sites.paris, sites.rome):
        site.write("/root/shop.crm", SERVICE)
        shell(site, "--accept-risk=unsafe-timing", "configure", "load", "update", "/root/shop.crm")  # see TIMES
        sites.start_booth(site)
    assert sites.oracle.where("shop") == []


def test_installing_pacemaker_as_a_dependency_does_not_disturb_the_node(sites: Sites) -> None:
    """Packages such as booth-pacemaker and crmsh would start Corosync and Pacemaker, at once and at each boot."""
    before = sites.paris.run("systemctl", "show", "-p", "MainPID", "hashelld").stdout
    installed = apt(sites.paris, "install", "--no-install-recommends", "booth-pacemaker")
    assert "Setting up pacemaker" in installed and "Setting up corosync" in installed
    assert sites.paris.run("systemctl", "show", "-p", "MainPID", "hashelld").stdout == before != "MainPID=0\n"
    online(sites.paris)
    for unit in ("corosync", "pacemaker"):
        assert not sites.paris.run("pgrep", "-x", f"{unit}d?").stdout
        assert sites.paris.run("systemctl", "is-enabled", unit).stdout.strip() == "disabled"


def test_a_ticket_is_granted_and_moved(sites: Sites) -> None:
    sites.booth(sites.paris, "grant", "-w", "shop-ticket")
    sites.holds(sites.paris)
    assert "leader: 192.0.2.10" in sites.booth(sites.arbitrator, "list")
    for site in (sites.paris, sites.rome):
        (alarm,) = list_alarms(site)
        assert "acquire-after" in alarm.advice  # TIMES sets it below the service's stop timeout
    sites.booth(sites.paris, "revoke", "-w", "shop-ticket")
    sites.holds()
    sites.booth(sites.rome, "grant", "-w", "shop-ticket")
    sites.holds(sites.rome)


def test_a_site_that_is_cut_off_stops_before_the_other_one_starts(sites: Sites) -> None:
    began = time.monotonic()
    peerlab.peerlab("cut", "2")
    sites.holds(sites.paris, seconds=90)
    print(f"cut off, and the shop at the other site after {time.monotonic() - began:.0f} s")
    peerlab.peerlab("heal", "2")
    wait_for("rome to follow", lambda: "192.0.2.10" in sites.rome.run("booth", "list").stdout, 60)
    sites.holds(sites.paris)


def test_lost_site_fails_over_and_returns_without_the_service(sites: Sites) -> None:
    began = time.monotonic()
    sites.paris.kill()
    sites.oracle.lost_power(sites.paris)
    sites.holds(sites.rome, seconds=90)
    print(f"lost, and the shop at the other site after {time.monotonic() - began:.0f} s")
    power_on(sites.paris)
    online(sites.paris)
    wait_for("paris to follow", lambda: "192.0.2.20" in sites.paris.run("booth", "list").stdout, 90)
    sites.holds(sites.rome)


def test_killed_booth_daemon_is_restarted(sites: Sites) -> None:
    first = sites.rome.run("pidof", "boothd", check=True).stdout
    sites.rome.run("kill", "-9", *first.split(), check=True)
    wait_for("another one", lambda: sites.rome.run("pidof", "boothd").stdout not in ("", first), 60)
    wait_for("its ticket", lambda: "192.0.2.20" in sites.rome.run("booth", "list").stdout, 60)
    sites.holds(sites.rome)


def test_booth_unit_starts_hashelld_first(sites: Sites) -> None:
    """A site uses `systemctl enable booth@booth`, as the arbitrator does."""
    shell(sites.paris, "-w", "resource", "stop", "g-booth")
    sites.paris.run("systemctl", "stop", "hashelld", timeout=120, check=True)
    sites.paris.run("ip", "addr", "add", "192.0.2.10/24", "dev", "eth0", check=True)
    sites.paris.run("systemctl", "enable", "booth@booth", check=True)
    sites.paris.run("systemctl", "start", "booth@booth", timeout=120, check=True)
    assert sites.paris.run("systemctl", "is-active", "hashelld", "booth@booth").stdout.split() == ["active"] * 2
    sites.holds(sites.rome)
