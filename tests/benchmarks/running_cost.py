"""CPU time and memory of a live three-node cluster, as ratios to Corosync and Pacemaker.

Pacemaker's tools drive both stacks. CPU time is that of the daemons, without agents, summed over the nodes.
`HASHELL_RESOURCES` lists the cluster sizes (default: "30 300").
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from tests.benchmarks import memory
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

_TOKEN_MS = 1000
_IDLE_SECONDS = 30
_ATTRIBUTE_CHANGES = 5
_POLL_SECONDS = 2
_PRIMITIVE = (
    '<primitive id="r{0}" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="m{0}">'
    '<nvpair id="s{0}" name="resource-stickiness" value="100"/></meta_attributes><operations>'
    '<op id="o{0}" name="monitor" interval="120s" timeout="60s"/></operations></primitive>'
)


def main() -> int:
    """Measure both stacks at each size and print the table."""
    if why := peerlab.missing():
        print(f"skipped the running cost benchmark: {why}")
        return 0
    print(f"\nrunning cost of three nodes, udpu, token {_TOKEN_MS} ms, no lease; one run")
    print(f"{'':<36} {'resources':>9} {'hashell':>9} {'Pacemaker':>9} {'ratio':>6}")
    for count in map(int, os.environ.get("HASHELL_RESOURCES", "30 300").split()):
        hashell, pacemaker = (_measure(up, count) for up in (peerlab.up_ours, peerlab.up_real))
        for name, value in hashell.items():
            print(f"{name:<36} {count:9} {value:9.2f} {pacemaker[name]:9.2f} {value / pacemaker[name]:6.2f}")
    return 0


def _measure(up: Callable[[int, int], list[Host]], count: int) -> dict[str, float]:
    """Run the workloads on a new cluster with `count` resources, and return the figures by row name."""
    peerlab.down()
    try:
        cluster = _Cluster(up(3, _TOKEN_MS), count)
        return {
            "start all resources, CPU s": cluster.measure_cpu(cluster.start_resources),
            f"{_ATTRIBUTE_CHANGES} attribute changes, CPU s": cluster.measure_cpu(cluster.change_attribute),
            "standby of a node, CPU s": cluster.measure_cpu(cluster.enter_standby),
            "PSS per node after that, MiB": cluster.measure_memory(),
            f"next {_IDLE_SECONDS} s without changes, CPU s": cluster.measure_cpu(lambda: time.sleep(_IDLE_SECONDS)),
            "PSS per node at rest, MiB": cluster.measure_memory(),
        }
    finally:
        peerlab.down()


class _Cluster:
    """A lab cluster of either stack, and the workloads to measure on it."""

    def __init__(self, hosts: list[Host], count: int) -> None:
        self._hosts, self._count = hosts, count
        wait_for("all nodes online", lambda: "Online: [ node1 node2 node3 ]" in self._query("crm_mon", "-1"), 400, 2)
        self._dc = wait_for("a DC", lambda: self._query("crmadmin", "-D", "-q").strip())
        self._change("crm_attribute", "-n", "stonith-enabled", "-v", "false")
        self._change("crm_attribute", "-n", "load-threshold", "-v", "5000%")  # the hosts share one load average

    def start_resources(self) -> None:
        primitives = "".join(map(_PRIMITIVE.format, range(self._count)))
        self._hosts[0].write("/root/resources.xml", f"<resources>{primitives}</resources>")
        self._change("cibadmin", "-R", "-o", "resources", "-x", "/root/resources.xml")
        self._wait_until_started(self._hosts)

    def change_attribute(self) -> None:
        """Repeatedly change a transient attribute that no rule reads."""
        for value in range(_ATTRIBUTE_CHANGES):
            self._change("attrd_updater", "-n", "lag", "-U", str(value))
            self._wait_until_started(self._hosts)

    def enter_standby(self) -> None:
        self._change("crm_standby", "-N", self._hosts[-1].name, "-v", "on")
        self._wait_until_started(self._hosts[:-1])

    def measure_cpu(self, workload: Callable[[], None]) -> float:
        """Run a workload, print the busiest daemons, and return the CPU seconds of all."""
        before = self._read_cpu_times()
        workload()
        ticks: Counter[str] = Counter()
        for (pid, name), used in self._read_cpu_times().items():
            ticks[name] += used - before.get((pid, name), 0)
        per_second = os.sysconf("SC_CLK_TCK")
        busiest = ", ".join(f"{name} {used / per_second:.2f}" for name, used in ticks.most_common(6))
        print(f"  {busiest}; load {os.getloadavg()[0]:.0f}", flush=True)
        return ticks.total() / per_second

    def measure_memory(self) -> float:
        return memory.measure(self._list_pids()).pss / len(self._hosts)

    def _read_cpu_times(self) -> dict[tuple[int, str], int]:
        """Return the clock ticks that each process has used, by pid and name."""
        times = {}
        for pid in self._list_pids():
            with contextlib.suppress(OSError):  # the process has exited
                head, _, tail = Path(f"/proc/{pid}/stat").read_text().rpartition(")")
                times[pid, head.partition("(")[2]] = sum(map(int, tail.split()[11:13]))
        return times

    def _list_pids(self) -> list[int]:
        spaces = (f"{peerlab.PREFIX}{host.number}" for host in self._hosts)
        return [int(pid) for space in spaces for pid in subprocess.check_output(["ip", "netns", "pids", space]).split()]

    def _wait_until_started(self, hosts: list[Host]) -> None:
        def is_done() -> bool:
            if "S_IDLE" not in self._query("crmadmin", "-S", self._dc):
                return False
            status = self._query("crm_mon", "-1")
            return sum(status.count(f"Started {host.name}") for host in hosts) == self._count

        time.sleep(_POLL_SECONDS)  # the DC is idle until the change reaches it
        wait_for("all resources started", is_done, 1200, _POLL_SECONDS)

    def _query(self, *command: str) -> str:
        return self._hosts[0].run(*command, timeout=300).stdout

    def _change(self, *command: str) -> None:
        self._hosts[0].run(*command, timeout=300, check=True)
