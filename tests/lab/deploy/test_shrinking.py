"""A client of a virtual IP is served when the cluster shrinks, by command or by hand, and when a stop is refused."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import groupby, pairwise

import pytest

from hashell.client.ssh import mark_output
from hashell.stack.corosyncconf.editor import CorosyncEditor
from tests.lab.deploy.commands import CONF, online, runs, shell
from tests.lab.harness import admin, peerlab
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import NET, REPO, Host, wait_for
from tests.lab.harness.web_service import FENCE_AGENT, Power
from tests.lab.procedures.site import KILLING_SSH

pytestmark = pytest.mark.timeout(1200)
#: The first address prefers node1. The second prefers the nodes that are removed.
STAYING, MOVING = "192.0.2.100", "192.0.2.101"
#: Longer than a lease, so that an address whose lease is no longer renewed is blocked by then.
_LEASE_SECONDS = 15.0
_CONFIGURATION = f"""\
property stonith-enabled=true load-threshold=1000%
primitive power stonith:fence_lab params pcmk_host_list="node1 node2 node3 node4 node5"
primitive staying IPaddr2 params ip={STAYING} cidr_netmask=24 op monitor interval=10s
primitive moving IPaddr2 params ip={MOVING} cidr_netmask=24 op monitor interval=10s
location staying-1 staying 9000: node1
location moving-3 moving 9000: node3
location moving-4 moving 5000: node4
"""


@contextmanager
def start_site(size: int) -> Iterator[tuple[list[Host], Host]]:
    """Yield nodes that have leases, and a host that polls both addresses. Check that no node is fenced."""
    peerlab.down()
    *nodes, client = admin.boot(size + 1)
    first = nodes[0]
    add_controller_addresses(f"{NET}.254")
    for host in nodes:
        host.write("/usr/sbin/fence_lab", FENCE_AGENT)
        host.run("chmod", "755", "/usr/sbin/fence_lab", check=True)
        host.write("/var/www/html/index.html", host.name)
        host.start_unit("nginx")
    with closing(Power()) as power:
        founder, *others = *nodes[2:], *nodes[:2]  # the DC and the host of the lock are removed
        shell(founder, "cluster", "init", "-y", *(word for host in others for word in ("-N", host.name)))
        for command in ("set totem.token 5000", "push", "reload"):  # the machine may run other tests too
            shell(first, "corosync", *command.split())
        online(first, *(host.name for host in nodes))
        first.write("/root/site.crm", _CONFIGURATION)
        shell(first, "-F", "-w", "configure", "load", "update", "/root/site.crm")
        wait_for("the leases", lambda: all(map(has_lease, nodes)), 120)
        client.write("/root/poll.py", (REPO / "tests/lab/harness/polling_client.py").read_text())
        for address in (STAYING, MOVING):
            client.write(f"/root/{address}", "")
            client.run("systemd-run", "python3", "/root/poll.py", address, f"/root/{address}", "0.1", "3", check=True)
        wait_served(client, time.monotonic())
        yield nodes, client
        assert not power.asked


def has_lease(host: Host) -> bool:
    return "held" in host.run("corosync-cmapctl", "-g", "runtime.lease.state").stdout


def read_answers(client: Host, address: str) -> list[tuple[float, str]]:
    """Return the time and the node of each answer."""
    lines = (line.split() for line in client.read(f"/root/{address}").split("\n")[:-1])
    return [(float(end), node) for _, end, node in lines]


def wait_served(client: Host, since: float) -> None:
    def is_served(address: str) -> bool:
        return any(when > since for when, _ in read_answers(client, address))

    wait_for("both addresses", lambda: is_served(STAYING) and is_served(MOVING), 120)


def test_four_nodes_shrink_to_two_while_the_client_is_served(lab: None) -> None:
    with start_site(4) as ((one, two, three, four), client):
        remove = ("cluster", "remove", "-y", "node4", "node3")
        one.write("/opt/killing/ssh", KILLING_SSH)
        one.run("chmod", "755", "/opt/killing/ssh", check=True)
        killing = f"PATH=/opt/killing:$PATH KILL_AFTER='-- node4 *{mark_output('hashell -y cluster stop')}'"
        assert one.run("sh", "-c", f"{killing} hashell {' '.join(remove)}; exit $?", timeout=400).returncode == 137
        shell(one, *remove)
        online(one, "node1", "node2")
        assert not any(runs(host) or host.place(CONF).exists() for host in (three, four))

        two.run("systemctl", "stop", "ssh", check=True)
        for verb in ("stop", "restart"):
            assert "node2" in shell(one, "cluster", verb, "-y", "--all", code=1)
        wait_served(client, time.monotonic() + _LEASE_SECONDS)
        for address in (STAYING, MOVING):
            gap = max(after[0] - before[0] for before, after in pairwise(read_answers(client, address)))
            print(f"{address}: the longest time without an answer was {gap:.2f} s")
        assert not client.read(f"/root/{STAYING}.failed")
        assert {node for _, node in read_answers(client, STAYING)} == {"node1"}
        route = [node for node, _ in groupby(node for _, node in read_answers(client, MOVING))]
        assert route in (["node3", "node1"], ["node3", "node2"])

        shell(two, "cluster", "stop", "-y")
        shell(one, "cluster", "stop", "-y", "--all", code=1)
        assert not runs(one)


def test_addresses_work_after_three_nodes_of_five_are_removed_by_hand(lab: None) -> None:
    with start_site(5) as (nodes, client):
        text = CorosyncEditor(nodes[0].read(CONF))
        for host in nodes[2:]:
            shell(host, "cluster", "stop", "-y")
            text.remove_node(host.name)
        for host in nodes[:2]:
            host.write(CONF, str(text))
        shell(nodes[0], "corosync", "reload")
        reloaded = time.monotonic()
        wait_served(client, reloaded + _LEASE_SECONDS)
        for address in (STAYING, MOVING):
            times = [reloaded, *(when for when, _ in read_answers(client, address) if when > reloaded)]
            print(f"{address}: no answer for {max(after - before for before, after in pairwise(times)):.2f} s")
