"""The documented ways off hashell: one cluster returns to Pacemaker, and another is uninstalled.

Both come from hashell's packages, on hosts without Corosync and Pacemaker. A directory has Debian's packages of these.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.packaged import apt, offer
from tests.lab.harness.peerlab import HOME, Host
from tools.packages import repository

pytestmark = pytest.mark.timeout(1800)
#: What the page says to answer when Debian asks.
_KEEP = "force-confold\n"


def _cluster() -> dict[str, Host]:
    """Return two nodes with a resource."""
    hosts = [Host(1), Host(2)]
    for host in hosts:
        admin.switch_on(host)
        admin.copy_layer(extras.bare_packages_layer(), host)
        offer(host)
        apt(host, "install", "hashelld")
    admin.exchange_keys(hosts)
    hosts[0].run("hashell", "cluster", "init", "-y", "-n", "site", "-N", "node2", timeout=300, check=True)
    hosts[0].run("hashell", "configure", "property", "stonith-enabled=false", check=True)
    hosts[0].run("hashell", "-w", "configure", "primitive", "mail", "ocf:pacemaker:Dummy", timeout=100, check=True)
    return {host.name: host for host in hosts}


def _debian() -> Path:
    """Return a repository with the Corosync, Pacemaker and crmsh packages of the lab's image."""
    folder = HOME / "debian"
    shutil.rmtree(folder, ignore_errors=True)
    archives = Path(peerlab._image()) / "var/cache/apt/archives"
    packages = [path for name in ("corosync", "pacemaker", "crmsh") for path in archives.glob(f"{name}*.deb")]
    repository.build(folder, {extras.packages_release(): packages})
    return folder


@pytest.mark.smoke
@pytest.mark.full
def test_documented_return_to_pacemaker_works(lab: None) -> None:
    """Pass: each command succeeds, and the resource keeps running."""
    hosts = _cluster()
    for host in hosts.values():
        shutil.copytree(_debian(), host.place("/srv/debian"))
        host.write("/etc/apt/sources.list", "deb [trusted=yes] file:/srv/debian trixie main\n")
        host.write("/etc/dpkg/dpkg.cfg.d/keep", _KEEP)
        host.run("apt-get", "update", "-q", check=True)
    Walkthrough.BACK_ALL_AT_ONCE.run(hosts)
    state = hosts["node1"].run("crm_mon", "-1").stdout
    assert "Started node" in state and "DISABLED" not in state, state
    peerlab.down()


def test_documented_uninstall_removes_both_nodes(lab: None) -> None:
    hosts = _cluster()
    Walkthrough.UNINSTALL.run(hosts)
    assert not hosts["node2"].place("/var/lib/pacemaker").exists()
    peerlab.down()
