"""A node that is reported fenced can no longer write to a shared ext4, whatever the fencing method and token."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.support.patience import DEADLINE
from tests.vm.cluster import GUESTS
from tests.vm.failover import FAULTS, fail_over
from tests.vm.methods import DISK_SBD, DISKLESS_SBD, OWN_WATCHDOG, POWER_SWITCH
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.verdict import find_violations, summarize

#: Guests stall for some 100 ms when they start programs, so the short token is Corosync's default.
TOKENS_MS = (3000, 30_000)
SMOKE = (OWN_WATCHDOG, "cut_link", 30_000)

# The cases of one method share a cluster, so they are adjacent and run in the same xdist worker.
CASES = [
    pytest.param(
        method,
        fault,
        token_ms,
        id=f"{method.name}-{fault}-{token_ms}ms",
        marks=[
            pytest.mark.xdist_group(method.name),
            *([pytest.mark.smoke] if (method, fault, token_ms) == SMOKE else []),
        ],
    )
    for method in (DISK_SBD, OWN_WATCHDOG, DISKLESS_SBD, POWER_SWITCH)
    for token_ms in TOKENS_MS
    for fault in FAULTS
]


@pytest.mark.timeout(1800)  # The first case also builds the image.
@pytest.mark.parametrize(("method", "fault", "token_ms"), CASES)
def test_failover_keeps_all_writes(clusters, request, record_property, method, fault, token_ms):
    cluster = clusters.acquire(method, token_ms)
    store = Ext4Store(cluster.lab.shared_disk, cluster.connect)
    store.format()
    with closing(store), Client(store, list(GUESTS)) as client:
        try:
            failover = fail_over(cluster, client, fault)
        finally:
            (cluster.logs / "writes.log").write_text("".join(f"{attempt}\n" for attempt in client.history))
    record_property("failover", f"{request.node.callspec.id}: {summarize(client.history, failover)}")
    cluster.run(f"hashell resource stop data; hashell cluster wait_for_startup {DEADLINE:.0f}")

    violations = find_violations(client.history, [failover], store.read_all(), store.find_damage())
    assert not violations, "\n".join(map(str, violations))
    assert list(filter(cluster.has_been_reset, GUESTS)) == [failover.victim]
    # A victim without quorum may unmount in time. That must not hide a late reset, since a stop can hang.
    last_answer = max(a.answered for a in client.history if a.node == failover.victim)
    assert last_answer < failover.fenced, "the victim was still running when it was reported fenced"
    if fault == "cut_link":
        last_write = max(a.sent for a in failover.select_victim_writes(client.history))
        assert last_write > failover.injected, "the client did not reach the isolated node"
