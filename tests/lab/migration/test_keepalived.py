"""An imported configuration puts the same addresses on the same interfaces as keepalived does."""

from __future__ import annotations

from tests.lab.harness import admin, extras
from tests.lab.harness.peerlab import Host, wait_for

PATH = "/etc/keepalived/keepalived.conf"
CONFIG = """$NET=203.0.113
vrrp_instance on_${_INSTANCE} {
    interface eth0
    virtual_router_id 51
    @node1 priority 90
    @^node1 priority 200#preferred
    virtual_ipaddress {
        ${NET}.7
    }
    include *.inc
}
"""
INCLUDED = """virtual_ipaddress {
    @node1 ${NET}.8/24 dev eth0
    @node2 ${NET}.8/25 dev lan
}
"""


def list_addresses(host: Host) -> set[tuple[str, str]]:
    rows = [line.split() for line in host.run("ip", "-o", "addr").stdout.splitlines()]
    return {(row[1], row[3]) for row in rows if row[3].startswith("203.0.113.")}


def test_placement_and_failover_match_keepalived(lab: None) -> None:
    one, two = hosts = admin.boot(2, extras.keepalived_layer())
    preferred = [set(), {("eth0", "203.0.113.7/32"), ("lan", "203.0.113.8/25")}]
    failed_over = [{("eth0", "203.0.113.7/32"), ("eth0", "203.0.113.8/24")}, set()]
    two.run("sh", "-ec", "ip link add lan type veth peer name far; ip link set lan up; ip link set far up", check=True)
    for host in hosts:
        host.write(PATH, CONFIG)
        host.write("/etc/keepalived/more.inc", INCLUDED)
        host.start_unit("keepalived")
    wait_for("keepalived's placement", lambda: list(map(list_addresses, hosts)) == preferred)
    two.run("systemctl", "stop", "keepalived", check=True)
    wait_for("keepalived's failover", lambda: list(map(list_addresses, hosts)) == failed_over)
    one.run("systemctl", "stop", "keepalived", check=True)

    one.run("hashell", "cluster", "init", "-y", "-n", "web", timeout=120, check=True)
    two.run("hashell", "cluster", "join", "-y", "-c", "node1", timeout=120, check=True)
    imported = one.run("hashell", "from-keepalived", f"node1={PATH}", f"node2={PATH}", check=True)
    one.write("/root/web.crm", imported.stdout)
    one.run("hashell", "configure", "load", "update", "/root/web.crm", check=True)
    wait_for("the cluster's placement", lambda: list(map(list_addresses, hosts)) == preferred)
    one.run("hashell", "node", "standby", "node2", check=True)
    wait_for("the cluster's failover", lambda: list(map(list_addresses, hosts)) == failed_over)
