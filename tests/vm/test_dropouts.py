"""With watchdog fencing, a short dropout interrupts no writer, and `dropout-tolerance` never lets two nodes write."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from tests.support.patience import wait_until
from tests.vm.cluster import GUESTS, Cluster
from tests.vm.failover import WRITES_PER_OWNER, fail_over, wait_for_writer
from tests.vm.methods import DISKLESS_SBD, OWN_WATCHDOG, WATCHDOG_TIMEOUT
from tests.vm.timing import TOKEN_MS, WAIT_UNTIL_IDLE
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.verdict import find_violations, summarize

DROPOUT_SECONDS = 4.0


def count_in_logs(cluster: Cluster, text: str) -> list[int]:
    """Return how often each node has logged `text`."""
    return [(cluster.logs / f"{node}.hashell.log").read_text(errors="replace").count(text) for node in GUESTS]


def drop_out(cluster: Cluster) -> None:
    """Isolate all nodes for a moment, and wait until each has regained quorum and the cluster is idle."""
    before = count_in_logs(cluster, "quorum gained")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda guest: cluster.lab.call("cut", guest), GUESTS.values()))
        time.sleep(DROPOUT_SECONDS)
        list(pool.map(lambda guest: cluster.lab.call("heal", guest), GUESTS.values()))
    wait_until(
        lambda: all(new > old for new, old in zip(count_in_logs(cluster, "quorum gained"), before, strict=True)),
        "all nodes to lose and regain quorum",
        interval=0.5,
    )
    cluster.run(WAIT_UNTIL_IDLE)


def check_short_dropout(cluster: Cluster, client: Client) -> None:
    """Assert that the writer acknowledges every write during and after a dropout, and that no node is reset."""
    cluster.run(f"hashell resource start data; {WAIT_UNTIL_IDLE}")
    writer, began = wait_for_writer(client), time.monotonic()
    drop_out(cluster)
    ended = time.monotonic()
    wait_until(
        lambda: sum(a.acknowledged and a.sent > ended for a in client.history) >= WRITES_PER_OWNER,
        "writes",
        interval=0.5,
    )
    assert all(a.acknowledged == (a.node == writer) for a in client.history if a.sent > began)
    assert not any(map(cluster.has_been_reset, GUESTS))


@pytest.mark.timeout(1800)  # The first case also builds the image.
@pytest.mark.parametrize(
    "method",
    [
        pytest.param(
            OWN_WATCHDOG, id=OWN_WATCHDOG.name, marks=[pytest.mark.xdist_group(OWN_WATCHDOG.name), pytest.mark.smoke]
        ),
        pytest.param(DISKLESS_SBD, id=DISKLESS_SBD.name, marks=pytest.mark.xdist_group(DISKLESS_SBD.name)),
    ],
)
def test_a_dropout_and_a_long_cut_keep_all_writes(clusters, record_property, method):
    cluster = clusters.acquire(method, TOKEN_MS)
    store = Ext4Store(cluster.lab.shared_disk, cluster.connect)
    store.format()
    with closing(store), Client(store, list(GUESTS)) as client:
        try:
            check_short_dropout(cluster, client)
            # The worst case: the isolated node never unmounts, so only its watchdog ends its writes. A longer
            # tolerance would hold the fencing beyond the watchdog's wait, and so hide a wait that is too short.
            cluster.run(f"hashell configure property dropout-tolerance={WATCHDOG_TIMEOUT}")
            failover = fail_over(cluster, client, "cut_link")
        finally:
            (cluster.logs / "writes.log").write_text("".join(f"{attempt}\n" for attempt in client.history))
    record_property("failover", f"{method.name}-dropout: {summarize(client.history, failover)}")
    cluster.run(f"hashell configure property dropout-tolerance=6s; hashell resource stop data; {WAIT_UNTIL_IDLE}")

    violations = find_violations(client.history, [failover], store.read_all(), store.find_damage())
    assert not violations, "\n".join(map(str, violations))
    assert list(filter(cluster.has_been_reset, GUESTS)) == [failover.victim]
    answers = [a.acknowledged for a in client.history if a.node == failover.victim and a.sent > failover.injected]
    assert answers and all(answers), "the isolated node did not keep writing until its reset"
