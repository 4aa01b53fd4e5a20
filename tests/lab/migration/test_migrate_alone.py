"""A single node: installing Pacemaker does not disturb it, and one command migrates it either way.

The host is a bare machine with systemd, on which apt installs Pacemaker. The tests depend on each other.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.deploy.commands import shell
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.migrated import stack
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.membership.site_hosts import apt, online

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def node(lab: None) -> Iterator[Host]:
    host = Host(1)
    admin.switch_on(host)
    for layer in (extras.bare_layer(), peerlab.library_layer()):
        admin.copy_layer(layer, host)
    host.run("rm", "-f", "/usr/sbin/policy-rc.d", check=True)  # so that packages start what they bring
    shell(host, "cluster", "init", "-y", "-q", "-n", "alone", "-i", "192.0.2.11")
    shell(host, "configure", "property", "stonith-enabled=false")
    online(host)
    yield host


def process(host: Host) -> str:
    return host.run("systemctl", "show", "-p", "MainPID", "--value", "hashelld").stdout.strip()


def test_installing_pacemaker_leaves_the_node_running(node: Host) -> None:
    before = process(node)
    apt(node, "update")
    assert "Setting up pacemaker " in apt(node, "install", "--no-install-recommends", "pacemaker")
    assert process(node) == before != "0"
    assert stack(node) == "hashell"


def test_starting_pacemaker_leaves_the_node_running(node: Host) -> None:
    before = process(node)
    node.run("systemctl", "start", "pacemaker", timeout=120)
    assert process(node) == before != "0"
    assert stack(node) == "hashell"
    online(node)


def test_pacemaker_does_not_start_at_boot_beside_hashelld(node: Host) -> None:
    node.run("systemctl", "stop", "hashelld", timeout=120, check=True)
    node.run("systemctl", "enable", "--quiet", "pacemaker", check=True)
    node.run("systemctl", "start", "--no-block", "hashelld", "pacemaker", check=True)
    wait_for("all are started", lambda: not node.run("systemctl", "list-jobs", "--no-legend").stdout.strip(), 120, 1)
    online(node)
    assert not node.run("pgrep", "-x", "pacemakerd|corosync").stdout


@pytest.mark.parametrize("to", ["pacemaker", "hashell"])
def test_single_node_migrates_in_maintenance_mode(node: Host, to: str) -> None:
    """There is no other node to which services could move."""
    done = node.run("hashell", "cluster", "migrate", "-y", "--maintenance", "--to", to, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    assert stack(node) == to
