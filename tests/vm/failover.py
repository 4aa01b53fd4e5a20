"""Fails a writer over between virtual machines, and checks the shared disk."""

from __future__ import annotations

import time

from tests.support.patience import DEADLINE, wait_until
from tests.vm.cluster import GUESTS, Cluster
from tests.writecheck.client import Client
from tests.writecheck.history import Failover

FAULTS = {"power_loss": "kill", "cut_link": "cut"}
WRITES_PER_OWNER = 10


def wait_for_writer(client: Client, excluded: str = "") -> str:
    """Wait for a series of acknowledged writes by nodes other than `excluded`, and return the latest writer."""

    def list_writers() -> list[str]:
        return [a.node for a in client.history if a.acknowledged and a.node != excluded]

    wait_until(lambda: len(list_writers()) >= WRITES_PER_OWNER, "a new owner to acknowledge writes", interval=0.5)
    return list_writers()[-1]


def fail_over(cluster: Cluster, client: Client, fault: str) -> Failover:
    """Start the resource, inject a fault into its node, and wait for both the takeover and the victim's reset."""
    wait_until(lambda: {a.node for a in client.history} == set(GUESTS), "all nodes to answer the client", interval=0.5)
    cluster.run(f"hashell resource start data; hashell cluster wait_for_startup {DEADLINE:.0f}")
    victim = wait_for_writer(client)
    assert not any(map(cluster.has_been_reset, GUESTS)), "a node was reset before the fault"
    cluster.inject(FAULTS[fault], victim)
    injected = time.monotonic()
    wait_for_writer(client, excluded=victim)
    wait_until(lambda: cluster.has_been_reset(victim), f"{victim} to be reset", interval=0.5)
    return Failover(victim, injected, cluster.find_fencing_time(victim, since=injected))
