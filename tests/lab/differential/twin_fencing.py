"""Twins whose nodes have a power switch: who is fenced, by which device, with which action, and how often.

Further steps: `power off NODE`, `power on NODE`, `device NAME fails TIMES SECONDS` or `device NAME works TIMES SECONDS`
for a slow one, and for the next such action of an agent `plan NODE RESOURCE ACTION CODE`.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import groupby
from pathlib import Path

from lxml import etree

from tests.lab.differential.twin_power import Mood, Outlet, Switch
from tests.lab.differential.twins import STATE, Sight, Twin, twins
from tests.lab.harness.fencing import add_controller_addresses
from tests.lab.harness.peerlab import NET, Host, wait_for

AGENT = Path(__file__).with_name("fence_twin.sh")
#: Only ours says in its history why a device failed.
_TOLD = ("action", "target", "origin", "status", "delegate")
#: Longer than the survivor needs to notice the loss. A faster reboot would race with the failover.
_BOOT_SECONDS = 4


class FencedTwin(Twin):
    def __init__(self, name: str, hosts: list[Host]) -> None:
        super().__init__(name, hosts)
        self.on = {"node1", "node2"}
        self.outlet = Outlet(self._off, self._on)
        self._read_orders = 0

    def _off(self, node: str) -> None:
        self.on.discard(node)
        self.hosts[node == "node2"].kill()

    def _on(self, node: str) -> None:
        """Boot the host in the background, after the switch has already answered."""
        if node not in self.on:
            self.on.add(node)
            booting = threading.Timer(_BOOT_SECONDS, self.boot, (node == "node2",))
            booting.daemon = True
            booting.start()

    def with_power(self) -> list[Host]:
        return [host for name, host in zip(("node1", "node2"), self.hosts, strict=True) if name in self.on]

    def speaker(self) -> Host:
        return self.with_power()[0]

    def wait_online(self) -> None:
        """Wait until every powered node reports that all powered nodes are online."""

        def reached() -> bool:
            wanted = f"Online: [ {' '.join(sorted(self.on))} ]"
            return all(wanted in host.run("crm_mon", "-1").stdout for host in self.with_power())

        wait_for(f"{self.name} online", reached, 100)

    def wait_idle(self) -> None:
        orders = -1
        while orders != len(self.outlet.orders):
            orders = len(self.outlet.orders)
            super().wait_idle()  # a node that was just switched off may still be called online
            self.wait_online()
            super().wait_idle()

    def act(self, words: str) -> str:
        match words.split():
            case ["power", "off", node]:
                self._off(node)
            case ["power", "on", node]:
                self._on(node)
            case ["plan", node, resource, action, code]:
                self.hosts[node == "node2"].write(f"{STATE}/{resource}.{action}", code)
            case ["device", device, how, times, seconds]:
                self.outlet.moods[device] = Mood(int(times), float(seconds), how == "fails")
            case _:
                return super().act(words)
        return ""

    def look(self, told: str = "") -> Sight:
        sight = super().look(told)
        orders = self.outlet.orders
        sight.parts["orders"] = list(_sort_monitors(orders[self._read_orders :]))
        self._read_orders = len(orders)
        for node in ("node1", "node2"):
            history = etree.fromstring(self.run(f"stonith_admin --history {node} --verbose --output-as xml").stdout)
            events = sorted(history.iter("fence_event"), key=lambda event: event.get("completed", ""))
            sight.parts[f"history of {node}"] = [_told(event) for event in events]
        return sight

    def forget(self) -> None:
        for node in ("node1", "node2"):
            self._on(node)
        self.outlet.moods.clear()
        self.wait_online()
        self.run("stonith_admin --cleanup --history '*'")
        super().forget()


def _sort_monitors(orders: list[str]) -> Iterator[str]:
    """Yield the orders with adjacent `monitor` and `on` orders sorted, because devices run those concurrently."""
    for is_concurrent, run in groupby(orders, lambda order: order.split()[1] in ("monitor", "on")):
        adjacent = list(run)
        yield from sorted(adjacent) if is_concurrent else adjacent


def _told(event: etree._Element) -> str:
    """Describe an operation of the fencing history, without times and process IDs."""
    return " ".join(f"{name}={str(event.get(name)).partition('.')[0]}" for name in _TOLD)


@contextmanager
def fenced_twins() -> Iterator[list[FencedTwin]]:
    """Yield both clusters, with the agent `fence_twin` and fencing enabled."""
    address = f"{NET}.254"
    with twins(FencedTwin) as made:
        add_controller_addresses(address)
        places = [
            (twin, node, host) for twin in made for node, host in zip(("node1", "node2"), twin.hosts, strict=True)
        ]
        switch = Switch(address, {f"{NET}.{host.number}": (twin.outlet, node) for twin, node, host in places})
        try:
            for _, _, host in places:
                host.write("/etc/fence_twin", switch.where)
                host.write("/usr/sbin/fence_twin", AGENT.read_text())
                host.run("chmod", "755", "/usr/sbin/fence_twin", check=True)
            for twin in made:
                twin.run("crm_attribute -n stonith-enabled -v true")
            yield made
        finally:
            switch.close()
