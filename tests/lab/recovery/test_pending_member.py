"""A member without a controller blocks a promotion, and `status`, `why` and `cluster health` report it."""

from __future__ import annotations

from tests.lab.harness import peerlab
from tests.lab.harness.fencing import mon
from tests.lab.harness.peerlab import HARNESS, Host, wait_for
from tests.lab.recovery.configuration import load

CONFIG = """property stonith-enabled=true startup-fencing=false dc-deadtime=5s
primitive dev stonith:fence_fake params dev=x pcmk_host_list=node1,node2,node3
primitive db ocf:pacemaker:Stateful op monitor interval=10s role=Promoted op monitor interval=11s
clone database db meta promotable=true
"""


def test_a_blocked_promotion_is_explained_until_the_controller_joins(lab: None) -> None:
    first, second, pending = (Host(number) for number in (1, 2, 3))
    for host in (first, second, pending):
        peerlab.make_ours(host, 3)
        host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
        host.run("chmod", "755", "/usr/sbin/fence_fake", check=True)
    for host in (first, second):
        peerlab.start_ours(host)
    wait_for("two nodes online", lambda: "Online: [ node1 node2 ]" in mon(first), 180)
    load(first, CONFIG)

    def find_primary() -> Host | None:
        return next((host for host in (first, second, pending) if f"Promoted: [ {host.name} ]" in mon(first)), None)

    primary = wait_for("a primary", find_primary, 60)
    pending.run("hashelld", "--only-ring", timeout=120, check=True)
    wait_for("three members", lambda: "node3" in first.run("crm_node", "--partition").stdout, 60)
    replica = second if primary is first else first
    replica.run("pkill", "-9", "-x", "hashelld-crmd", check=True)  # the DC records the new member at the next join
    wait_for("the pending node", lambda: "node3: pending" in mon(first), 60)
    # The replica leaves the list of current ones when its controller is killed, and returns after its monitor.
    first.run("crm_resource", "--wait", "--timeout=30s")
    query = ("crm_attribute", "--query", "--quiet", "--set-name", "hashell-replicas", "--name", "current-replicas-db")
    wait_for("a current replica", lambda: replica.name in first.run(*query).stdout, 60)
    first.run("hashell", "-F", "node", "standby", primary.name, check=True)

    wait_for("the remedy in status", lambda: "node-pending-timeout" in first.run("hashell", "status").stdout, 60)
    explanation = first.run("hashell", "why", "db").stdout
    assert "node3 is pending" in explanation and explanation.count("the last resort") == 1, explanation
    health = first.run("hashell", "cluster", "health")
    assert health.returncode and "node-pending-timeout" in health.stdout
    assert find_primary() in (None, primary)

    pending.kill()
    peerlab.boot_ours(pending, 3)
    wait_for("another primary", lambda: find_primary() not in (None, primary), 120)
