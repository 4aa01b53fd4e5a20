"""Clients are released beside Pacemaker and an older hashell, without a lease, and under the packaged systemd unit."""

from __future__ import annotations

import re
import time

from hashell.model.release import OLDEST_PEER
from tests.lab.harness import peerlab, release
from tests.lab.harness.fencing import mon
from tests.lab.harness.peerlab import HOME, Host, wait_for
from tests.lab.harness.waiting_clients import SHARED_SECONDS, WaitingClients, run_in_network, start_server
from tests.lab.harness.web_service import ADDRESS, create_client_host

# The address has the parameters that the recipes use.
SERVICE = f"""property stonith-enabled=false
primitive ip ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 op monitor interval=10s timeout=20s
location first ip 300: node2
location second ip 200: node3
"""
CLIENTS = 10_000
COMPLAINT = re.compile(r".*(?:warning|error|crit|\[CPG *\]|Retransmit).*", re.IGNORECASE)


def test_other_stacks_are_undisturbed_by_the_lists_and_the_current_nodes_release(lab: None) -> None:
    hosts = pacemaker, first, second, older = Host(1), Host(2), Host(3), Host(4)
    conf = HOME / "corosync-mixed.conf"
    conf.write_text(peerlab.peerlab("conf", "4", "udpu", "1000"))
    peerlab.peerlab("host", "1", str(HOME / "image-trixie"))
    peerlab.peerlab("start", "1", str(conf))
    peerlab.boot_ours(first, 4)
    peerlab.boot_ours_with_systemd(second, 4)
    peerlab.make_ours(older, 4)
    release.install_release(older, OLDEST_PEER)
    peerlab.start_ours(older)
    wait_for("all nodes", lambda: "Online: [ node1 node2 node3 node4 ]" in mon(first))
    first.write("/root/service.crm", SERVICE)
    first.run("hashell", "-F", "--wait", "configure", "load", "update", "/root/service.crm", check=True)
    for host in hosts:
        start_server(host)
    wait_for("the address", lambda: ADDRESS in run_in_network(first, "ip", "address"))

    def read_logs() -> str:
        logs = pacemaker.run("sh", "-c", "cat /var/log/corosync* /var/log/corosync/* /var/log/pacemaker/*.log").stdout
        return logs + older.read("/var/log/hashell/hashell.log")

    with create_client_host(), WaitingClients(hosts) as clients:
        before = COMPLAINT.findall(logs := read_logs())
        assert "[TOTEM ]" in logs and "pacemaker-controld" in logs and "node4 crmd" in logs
        waits = [clients.connect(ADDRESS) for _ in range(CLIENTS)]
        time.sleep(2 * SHARED_SECONDS)
        assert COMPLAINT.findall(read_logs()) == before
        first.kill()
        wait_for("an error for every client", lambda: all(wait.ended for wait in waits), 60)
        delay = max(wait.ended for wait in waits) - clients.starts[ADDRESS]
        print(f"the last of {CLIENTS} clients was released after {delay:.2f} s")
        assert delay <= 2
        for host in (older, pacemaker, second):
            second.run("crm_resource", "--move", "-r", "ip", "-N", host.name, check=True)
            wait_for("the move", lambda host=host: ADDRESS in run_in_network(host, "ip", "address"))
            assert clients.connect(ADDRESS).host == host.run("uname", "-n").stdout.strip()


def test_lists_pass_to_and_from_an_older_tickle_daemon(lab: None) -> None:
    peerlab.down()
    hosts = _, older, last = Host(1), Host(2), Host(3)
    for host in hosts:
        peerlab.make_ours(host, 3)
    release.install_release(older, OLDEST_PEER)
    for host in hosts:
        peerlab.start_ours(host)
    wait_for("all nodes", lambda: "Online: [ node1 node2 node3 ]" in mon(last))
    last.write("/root/service.crm", SERVICE)
    last.run("hashell", "-F", "--wait", "configure", "load", "update", "/root/service.crm", check=True)
    for host in hosts:
        start_server(host)
    wait_for("the address", lambda: ADDRESS in run_in_network(older, "ip", "address"))

    with create_client_host(), WaitingClients(hosts) as clients:
        waits = [clients.connect(ADDRESS) for _ in range(CLIENTS)]
        last.run("crm_resource", "--move", "-r", "ip", "-N", last.name, check=True)
        wait_for("an error for the older node's clients", lambda: all(wait.ended for wait in waits), 30)
        waits = [clients.connect(ADDRESS) for _ in range(CLIENTS)]
        assert {wait.host for wait in waits} == {last.name}
        time.sleep(SHARED_SECONDS)
        last.kill()
        wait_for("an error from the older node", lambda: all(wait.ended for wait in waits), 60)
        assert clients.connect(ADDRESS).host == older.name
