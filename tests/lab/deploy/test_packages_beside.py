"""hashell's packages beside Corosync, Pacemaker and crmsh, and a power loss while dpkg runs.

node1 runs Pacemaker with a service; node2 has only hashell, and joins. The tests depend on each other.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import admin, extras
from tests.lab.harness.packaged import apt, offer
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.web_service import Ring

pytestmark = pytest.mark.timeout(1500)
_DAEMONS = ["corosync", "pacemakerd", "pacemaker-based", "pacemaker-execd", "pacemaker-controld"]
#: node2 is new, and `crm` shows it.
_CONFIGURED = "crm configure show 2>/dev/null | grep -v '^node '"
_STATES = ("dpkg-query", "-W", "-f", "${db:Status-Abbrev}", "hashell", "hashelld")


@pytest.fixture(scope="module")
def hosts(lab: None) -> Iterator[list[Host]]:
    made = [Host(1), Host(2)]
    for host, layer in zip(made, (extras.packages_layer(), extras.bare_packages_layer())):
        admin.switch_on(host)
        admin.copy_layer(layer, host)
    admin.exchange_keys(made)
    made[0].write("/etc/corosync/corosync.conf", Ring("udpu", 1000).conf(1))
    made[0].run("systemctl", "start", "corosync", "pacemaker", timeout=180, check=True)
    wait_for("node1 online", lambda: "Online: [ node1 ]" in made[0].run("crm_mon", "-1").stdout)
    options = "crm configure property stonith-enabled=false"
    made[0].run("sh", "-c", f"{options}; crm configure primitive web ocf:pacemaker:Dummy", check=True)
    yield made


def _state(host: Host) -> tuple[str, str, str]:
    """Return the daemons' process IDs, the configuration, and the package that owns `crm`."""
    daemons = " ".join(host.run("pgrep", "-o", "-f", name).stdout.strip() for name in _DAEMONS)
    return daemons, host.run("sh", "-c", _CONFIGURED).stdout, host.run("dpkg", "-S", "/usr/sbin/crm").stdout


def _wait_online(host: Host) -> None:
    wait_for("both online", lambda: "Online: [ node1 node2 ]" in host.run("hashell", "status").stdout, 180, 1)


@pytest.mark.smoke
@pytest.mark.full
def test_join_installs_the_shell_on_a_node_of_pacemaker(hosts: list[Host]) -> None:
    """Pass: the cluster gains a node, and nothing else changes."""
    theirs, ours = hosts
    before = _state(theirs)
    assert before[0] and "web" in before[1] and "crmsh" in before[2]
    offer(ours)
    apt(ours, "install", "hashelld")
    done = ours.run("hashell", "cluster", "join", "-y", "-c", "node1", "--install", timeout=600)
    said = done.stdout + done.stderr
    assert done.returncode == 0 and "installing hashell " in said, said
    _wait_online(theirs)
    assert _state(theirs) == before and theirs.run("dpkg", "-s", "hashelld").returncode


def test_node_can_be_repaired_after_a_power_loss_during_dpkg(hosts: list[Host]) -> None:
    """The other node keeps serving, and the steps in docs/operate/upgrading.md repair this one after it boots."""
    theirs, ours = hosts
    before = _state(theirs)
    again = "DEBIAN_FRONTEND=noninteractive setsid apt-get install -y -q --reinstall hashell hashelld"
    ours.run("sh", "-c", f"{again} >/var/log/interrupted 2>&1 </dev/null &", check=True)
    wait_for("half a package", lambda: set(ours.run(*_STATES).stdout.split()) != {"ii"}, 180, 0.1)
    ours.kill()
    wait_for("node2 is missed", lambda: "Online: [ node1 ]" in theirs.run("hashell", "status").stdout)
    assert "Started node1" in theirs.run("hashell", "status").stdout
    admin.switch_on(ours)
    admin.start_enabled(ours)
    _wait_online(theirs)
    assert set(ours.run(*_STATES).stdout.split()) != {"ii"}
    # It may have left a package that cannot be configured, and says so.
    ours.run("dpkg", "--configure", "-a", timeout=400)
    apt(ours, "install", "--reinstall", "hashell", "hashelld")
    assert set(ours.run(*_STATES).stdout.split()) == {"ii"}
    _wait_online(theirs)
    assert _state(theirs) == before
