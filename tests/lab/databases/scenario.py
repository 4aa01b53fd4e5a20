"""The faults that a replicated database goes through, and the checks after each."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace

from tests.docs.walkthroughs import DatabaseSection
from tests.lab.databases.cluster import Cluster
from tests.lab.databases.recipes import VIRTUAL_IP, Recipe
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run
from tests.writecheck.client import Client
from tests.writecheck.databases import DatabaseStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import find_violations, summarize

_WRITES_PER_CHECK = 4


class Scenario:
    """A database that is set up and operated with its recipe's commands, while a client writes to every node."""

    def __init__(self, recipe: Recipe, cluster: Cluster, store: DatabaseStore, client: Client) -> None:
        self._recipe = recipe
        self._cluster = cluster
        self._store = store
        self._client = client
        self._hosts = {host.name: host for host in cluster.hosts}
        self._failovers: list[Failover] = []
        self._primary = self._wait_for_writer()

    @classmethod
    @contextmanager
    def start(cls, recipe: Recipe) -> Iterator[Scenario]:
        """Yield the scenario once the database replicates and accepts writes."""
        with Cluster.start(recipe.nodes, build_image(recipe.server, recipe.packages)) as cluster:
            cluster.run_steps(recipe.read_steps(DatabaseSection.SETUP))
            (primary,) = wait_for("the virtual IP", lambda: cluster.list_holders(VIRTUAL_IP), 240, 1)
            cluster.run_steps(recipe.read_steps(DatabaseSection.CHECK), primary)
            hosts = {host.name: host for host in cluster.hosts}
            store = recipe.store(hosts)
            store.create(primary)
            with closing(store), Client(store, list(hosts)) as client:
                yield cls(recipe, cluster, store, client)

    def switch_over(self) -> None:
        """Move the primary to another node."""
        target = self._cluster.list_others(self._primary)[0]
        self._run_section(DatabaseSection.SWITCHOVER, self._primary, target)
        self._check_health()
        assert self._primary == target

    def cut_power(self) -> None:
        """Power off the primary and check the failover."""
        replicated = self._wait_for_replicas()
        self._primary.kill()
        self._check_failover(replicated)

    def partition(self) -> None:
        """Isolate the primary and check the failover."""
        replicated = self._wait_for_replicas()
        with self._cluster.partition(self._primary):
            self._check_failover(replicated)

    def recover_node(self) -> None:
        """Bring the last failed primary back as a replica."""
        failover, successor = self._failovers[-1], self._primary
        self._run_section(DatabaseSection.RECOVERY, self._hosts[failover.victim], successor)
        self._check_health()
        assert self._primary == successor
        self._failovers[-1] = replace(failover, readmitted=time.monotonic())

    def restart(self) -> None:
        """Stop and start the whole cluster."""
        self._run_section(DatabaseSection.RESTART, self._primary)
        self._check_health()

    def check_no_alarm(self) -> None:
        """Check that `cluster health` passes on every node."""
        self._check_health()
        for host in self._cluster.hosts:
            report = host.run("hashell", "cluster", "health", timeout=180)
            assert report.returncode == 0, report.stdout + report.stderr

    def _run_section(self, heading: str, *leading: Host) -> None:
        self._cluster.run_steps(self._recipe.read_steps(heading), *leading)

    def _list_writes(self, since: float = 0.0) -> list[Attempt]:
        return [attempt for attempt in self._client.history if attempt.acknowledged and attempt.sent > since]

    def _wait_for_writer(self) -> Host:
        """Wait for new acknowledged writes, and return the host of the latest."""
        now = time.monotonic()
        wait_for("acknowledged writes", lambda: len(self._list_writes(now)) >= _WRITES_PER_CHECK, 180)
        return self._hosts[self._list_writes(now)[-1].node]

    def _wait_for_replicas(self) -> float:
        """Wait until every replica has all rows of the primary and no others; return the time up to which it has."""
        now = time.monotonic()
        rows = self._store.read_all().items()
        replicas = [host.name for host in self._cluster.list_others(self._primary)]
        assert rows, "cannot read the primary"

        def follows(node: str) -> bool:
            return rows <= self._store.read_node(node).items() <= self._store.read_all().items()

        wait_for(f"{replicas} to follow the primary", lambda: all(map(follows, replicas)), step=1)
        return now

    def _check_failover(self, replicated: float) -> None:
        victim, injected = self._primary, time.monotonic()
        failover = Failover(victim.name, injected, self._cluster.wait_for_fencing(victim, replicated))
        self._failovers.append(failover if self._recipe.synchronous else replace(failover, replicated=replicated))
        self._primary = self._wait_for_writer()
        print(summarize(self._client.history, failover), flush=True)
        self._check_safety()
        first_write = min(write.answered for write in failover.select_successor_writes(self._client.history))
        assert first_write > failover.fenced, "a replica was promoted before the primary was fenced"

    def _check_health(self) -> None:
        """Check that the database is intact and ready for the next failover."""
        self._primary = self._wait_for_writer()
        self._wait_for_replicas()
        self._run_section(DatabaseSection.CHECK, self._primary)
        status = run(self._primary, "status")
        assert "Failed Resource Actions" not in status, status
        self._check_safety()
        client = self._cluster.list_others(self._primary)[0]
        client.run("bash", "-c", f": </dev/tcp/{VIRTUAL_IP}/{self._store.port}", check=True)

    def _check_safety(self) -> None:
        """Check all writes so far, the virtual IP's location, and that only the victims were fenced."""
        wait_for("the primary's virtual IP", lambda: self._cluster.list_holders(VIRTUAL_IP) == [self._primary], step=1)
        history = self._client.history  # Before the contents, because the client keeps writing.
        violations = find_violations(history, self._failovers, self._store.read_all(), self._store.find_damage())
        assert not violations, "\n".join(map(str, violations))
        rebooted = [Host(seen.system).name for seen in self._cluster.controller.orders() if seen.order == "On"]
        assert rebooted == [failover.victim for failover in self._failovers]
