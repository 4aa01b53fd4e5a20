"""The faults that a replicated database goes through, and the checks after each."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import cycle, islice, pairwise
from typing import Self

from lxml import etree

from hashell.model.events import EventId
from hashell.model.replica_list import find_current_nodes
from hashell.model.wait_reasons import HoldEnd
from tests.docs.walkthroughs import DatabaseSection, Walkthrough
from tests.lab.databases.cluster import Cluster
from tests.lab.databases.recipes import VIRTUAL_IP, Recipe
from tests.lab.harness import admin
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, LabError, wait_for
from tests.lab.harness.stalls import BUDGET_MARGIN, TOLERANCE, EventLog, Fault, forget_stalls
from tests.lab.harness.website import run
from tests.writecheck.client import Client
from tests.writecheck.databases import DatabaseStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import Violation, find_violations, summarize

_WRITES_PER_CHECK = 4
#: Longer than the agents need to offer a replica for promotion.
_REFUSAL_SECONDS = 25
#: A repeated stall, and the time between two. Three of them exceed the tolerance.
_REPEATED_SECONDS, _MAX_REPETITIONS = 2.5, 5
_POSTGRESQL_DATA = "/var/lib/postgresql/17/main"
_KILL_POSTGRESQL = f'kill -9 "$(head -n 1 {_POSTGRESQL_DATA}/postmaster.pid)"'


class Scenario:
    """A database that is set up and operated with its recipe's commands, while a client writes to every node."""

    def __init__(self, recipe: Recipe, cluster: Cluster, store: DatabaseStore, client: Client) -> None:
        self._recipe = recipe
        self._cluster = cluster
        self._store = store
        self._client = client
        self._hosts = {host.name: host for host in cluster.hosts}
        self._failovers: list[Failover] = []
        self._fenced: list[str] = []  # the replicas that a fault has hit
        self._primary = self._wait_for_writer()

    @classmethod
    @contextmanager
    def start(cls, recipe: Recipe) -> Iterator[Self]:
        """Yield the scenario once the database replicates and accepts writes."""
        image = build_image(recipe.server, recipe.packages, recipe.revision)
        with Cluster.start(recipe.nodes, image, recipe.token, has_voter=recipe.has_voter) as cluster:
            cluster.run_steps(recipe.read_setup())
            with cls.attach(recipe, cluster) as scenario:
                yield scenario

    @classmethod
    @contextmanager
    def attach(cls, recipe: Recipe, cluster: Cluster) -> Iterator[Self]:
        """Yield the scenario for a cluster on which the recipe's database is already set up."""
        (primary,) = wait_for("the virtual IP", lambda: cluster.list_holders(VIRTUAL_IP), 600, 1)
        cluster.run_steps(recipe.read_steps(DatabaseSection.CHECK), primary)
        hosts = {host.name: host for host in cluster.hosts}
        store = recipe.store(hosts)
        store.create(primary)
        with closing(store), Client(store, list(hosts)) as client:
            yield cls(recipe, cluster, store, client)

    @property
    def hosts(self) -> list[Host]:
        return self._cluster.hosts

    @property
    def primary(self) -> Host:
        return self._primary

    @contextmanager
    def expect_no_interruption(self) -> Iterator[None]:
        """Check that the primary keeps its role and acknowledges every write while the block runs."""
        primary, began = self._primary, time.monotonic()
        yield
        run(primary, "cluster", "wait_for_startup", "120")
        self._check_health()
        assert self._primary == primary
        writes = [write for write in self._client.history if write.node == primary.name and write.sent > began]
        assert all(write.acknowledged for write in writes)
        print(f"{primary.name} acknowledged all {len(writes)} writes", flush=True)

    def switch_over(self) -> None:
        """Move the primary to another node."""
        target = self._cluster.list_others(self._primary)[0]
        self.run_section(DatabaseSection.SWITCHOVER, self._primary, target)
        self._check_health()
        assert self._primary == target

    def convert(self, recipe: Recipe) -> None:
        """Hand the database over to another recipe's agent, with the setup on that recipe's page."""
        self._recipe = recipe
        self.run_section(DatabaseSection.SETUP, self._primary)
        self._check_health()

    def reboot_primary(self, *repair: str) -> None:
        """Reboot the primary's host, and check that it hands over without a failure, a fencing or a lost write.

        `repair` is a command that the recipe requires before the node returns.
        """
        former = self._primary
        self._wait_for_replicas()
        starts_at_boot = former.run("systemctl", "is-enabled", "hashelld").returncode == 0
        run(former, "cluster", "disable")
        admin.shut_down(former)
        self._primary = self._wait_for_writer()
        assert self._primary != former
        self._cluster.power_on(former)
        if repair:
            former.run(*repair, check=True)
        if starts_at_boot:
            run(former, "cluster", "enable")
        run(former, "cluster", "start")
        self._check_health()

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

    def stall_briefly(self, fault: Fault, host: Host, seconds: float) -> None:
        """Stall a node, and check that it is not fenced and that no resource is stopped or changes its role."""
        primary, events = self._primary, self._wait_for_budget()
        began = time.monotonic()
        with fault(host):
            time.sleep(seconds)
        assert wait_for("the end of the hold", lambda: events.list_hold_ends(host), 60) == [HoldEnd.RETURNED]
        run(primary, "cluster", "wait_for_startup", "120")
        self._check_health()
        assert self._primary == primary
        results = (event for node in self.hosts for event in events.find(EventId.OPERATION_RESULT, node))
        assert not [event for event in results if event["action"] in ("start", "stop", "promote", "demote")]
        times = [began, *(write.answered for write in self._list_writes(began))]
        gap = max(later - earlier for earlier, later in pairwise(times))
        role = "primary" if host == primary else "standby"
        print(f"{fault.__name__} of {role} {host.name} for {seconds} s: {gap:.1f} s without a write", flush=True)

    def stall_primary(self, fault: Fault, seconds: float) -> None:
        """Stall the primary for longer than the DC holds its fencing, and check the failover."""
        victim, events, replicated = self._primary, self._wait_for_budget(), self._wait_for_replicas()
        injected = time.monotonic()
        with fault(victim):
            time.sleep(seconds)
        self._check_failover(replicated, injected)
        assert events.list_hold_ends(victim) == [HoldEnd.EXPIRED]

    def return_during_fencing(self, fault: Fault) -> None:
        """Stall the primary until the fence device acts, let it rejoin before it is off, and check the failover."""
        victim, witness = self._primary, self._cluster.list_others(self._primary)[0]
        self._wait_for_budget()
        replicated, ordered, returned = self._wait_for_replicas(), threading.Event(), threading.Event()

        def delay_power_off(_host: Host) -> None:
            ordered.set()
            returned.wait()

        self._cluster.before_power_off = delay_power_off
        injected = time.monotonic()
        try:
            with fault(victim):
                assert ordered.wait(60), f"{victim.name} was not fenced"
            # Not from the CIB: a victim that becomes the DC updates it only after its demotion, which can hang.
            query = ("corosync-quorumtool", "-l")
            wait_for(f"{victim.name} in the membership", lambda: victim.name in witness.run(*query).stdout, 15)
        finally:
            returned.set()
        self._check_failover(replicated, injected)

    def isolate_primary_until(self, action: str) -> None:
        """Isolate the primary of PAF, delay its power-off until it has finished an action, and check the failover."""
        victim, replicated, finished = self._primary, self._wait_for_replicas(), threading.Event()
        self._cluster.before_power_off = lambda _host: finished.wait()
        injected, events = time.monotonic(), EventLog([victim])

        def has_finished() -> bool:
            results = events.find(EventId.OPERATION_RESULT, victim)
            return any((event["resource"], event["action"]) == ("db-server", action) for event in results)

        with self._cluster.partition(victim):
            try:
                # The demotion would otherwise wait for `wal_sender_timeout`.
                query = "SELECT pg_terminate_backend(pid) FROM pg_stat_replication"
                victim.run("runuser", "-u", "postgres", "--", "psql", "-c", query, check=True)
                wait_for(f"the primary's {action}", has_finished, 55, 0.05)
            finally:
                finished.set()
            self._check_failover(replicated, injected)

    def stall_primary_repeatedly(self, *faults: Fault) -> None:
        """Stall the primary briefly with each fault in turn until its fencing is requested, and check the failover."""
        victim, events, replicated = self._primary, self._wait_for_budget(), self._wait_for_replicas()
        injected = time.monotonic()
        for fault in islice(cycle(faults), _MAX_REPETITIONS):
            with fault(victim):
                time.sleep(_REPEATED_SECONDS)
            time.sleep(_REPEATED_SECONDS)
            if events.find(EventId.FENCING_REQUESTED, victim):
                break
        assert HoldEnd.RETURNED in events.list_hold_ends(victim), "the first short stall caused fencing"
        self._check_failover(replicated, injected)

    def recover_node(self) -> None:
        """Bring the last failed primary back as a replica."""
        failover, successor = self._failovers[-1], self._primary
        victim = self._hosts[failover.victim]
        if self._recipe.walkthrough is not Walkthrough.PAF or not self.returns_as_standby(victim):
            self.run_section(DatabaseSection.RECOVERY, victim, successor)
        elif not self._catches_up(victim):
            self.run_section("A standby that does not follow the primary", victim, successor)
        else:
            run(successor, "-w", "resource", "cleanup", "db")
        self._check_health()
        assert self._primary == successor
        self._failovers[-1] = replace(failover, readmitted=time.monotonic())

    def returns_as_standby(self, victim: Host) -> bool:
        """Wait for a fenced primary of PAF, and return whether it runs again, as it does after a clean stop."""

        def find_state() -> re.Match[str] | None:
            states = rf"needs a rebuild on {victim.name}|(?P<runs>Unpromoted: .*\b{victim.name}\b)"
            return re.search(states, run(self._primary, "status"))

        return wait_for(f"the return of {victim.name}", find_state, 300, 1)["runs"] is not None

    def _catches_up(self, standby: Host) -> bool:
        """Return whether a standby becomes a current replica within the time that its agent needs."""
        try:
            return wait_for("", lambda: self._are_promotable([standby.name]), _REFUSAL_SECONDS, 1)
        except LabError:
            return False

    def kill_postgresql(self) -> None:
        """Kill the primary's server. It must be started only once, and be ready for a failover soon afterwards."""
        primary, events = self._primary, EventLog(self.hosts)
        primary.run("sh", "-c", _KILL_POSTGRESQL, check=True)

        def has_recovered() -> bool:
            return any(event["result"] == "Promoted" for event in events.find(EventId.OPERATION_RESULT, primary))

        wait_for("a successful monitor", has_recovered, 90)
        run(primary, "cluster", "wait_for_startup", "120")
        results = (event for host in self.hosts for event in events.find(EventId.OPERATION_RESULT, host))
        actions = {event["action"] for event in results}
        assert actions <= {"monitor", "notify", "promote"}
        # After a slow restart, the periodic monitor ends the recovery, possibly before the standbys have reconnected.
        scores = run(primary, "status", "-A")
        assert "promote" not in actions or "-1000" not in scores, scores
        print(f"recovered with {sorted(actions)}", flush=True)
        run(primary, "-w", "resource", "cleanup", "db")
        self._check_health()
        assert self._primary == primary

    def break_postgresql(self) -> None:
        """Kill the primary's server and keep it from starting until its node is fenced. Check the failover."""
        replicated, victim = self._wait_for_replicas(), self._primary
        victim.run("sh", "-c", f"chmod 777 {_POSTGRESQL_DATA}; {_KILL_POSTGRESQL}", check=True)
        self._check_failover(replicated)

    def lose_postgresql_standby(self) -> None:
        """Isolate a standby, and check that the primary drops it as soon as it is fenced."""
        victim, injected = self._cluster.list_others(self._primary)[0], time.monotonic()
        run(victim, "cluster", "disable")
        with self._cluster.partition(victim):  # The booted host must not reset the connection.
            self._cluster.wait_for_fencing(victim, injected)
            fenced = time.monotonic()
            query = ("runuser", "-u", "postgres", "--", "psql", "-Atc", "TABLE pg_stat_replication")
            wait_for(
                "the standby's removal", lambda: victim.name not in self._primary.run(*query, check=True).stdout, 10
            )
            wait_for("a commit", lambda: self._list_writes(fenced), 30)
        self._fenced.append(victim.name)
        print(f"first commit {self._list_writes(fenced)[0].answered - fenced:.1f} s after the fencing", flush=True)
        self._check_safety()

    def crash_replica(self) -> None:
        """Power off a replica, and check that it is fenced once and returns without a command."""
        victim, injected = self._cluster.list_others(self._primary)[0], time.monotonic()
        victim.kill()
        self._cluster.wait_for_fencing(victim, injected)
        self._fenced.append(victim.name)
        self._check_health()

    def start_stale_replica(self) -> Host:
        """Lose both nodes in turn. Start and return the one that went first."""
        replica = self._lose_replica_and_primary()
        replica.run("systemctl", "start", "hashelld", check=True)
        return replica

    def restart_primary_alone(self, heading: str = "") -> None:
        """Lose both nodes in turn, and check that the primary resumes without its peer, after any section's steps."""
        replica, primary, booted = self._lose_replica_and_primary(), self._primary, time.monotonic()
        self._cluster.power_on(primary)
        run(primary, "cluster", "start")
        self._cluster.wait_for_fencing(replica, booted)
        self._fenced.append(replica.name)
        if heading:
            self.run_section(heading, primary)
        assert self._wait_for_writer() == primary
        run(replica, "cluster", "start")
        self.resume_primary()

    def _lose_replica_and_primary(self) -> Host:
        """Lose the only replica, let the primary write alone, and lose it too. Return the replica's node."""
        (replica,), injected = self._cluster.list_others(self._primary), time.monotonic()
        run(self._primary, "cluster", "disable", "--all")
        replica.kill()
        self._cluster.wait_for_fencing(replica, injected)
        self._fenced.append(replica.name)
        assert self._wait_for_writer() == self._primary
        self._primary.kill()
        return replica

    def strand_stale_replica(self) -> Host:
        """Stop the only replica, let the primary write alone, and fence it. Start the replica again, and return it."""
        (replica,), primary = self._cluster.list_others(self._primary), self._primary
        run(replica, "-w", "node", "standby", replica.name)
        assert self._wait_for_writer() == primary
        injected = time.monotonic()
        primary.kill()
        self._cluster.wait_for_fencing(primary, injected)
        self._fenced.append(primary.name)
        run(replica, "-y", "node", "online", replica.name)
        return replica

    def expect_no_promotion(self, replica: Host, explanation: str) -> None:
        """Check that a node's status comes to give this explanation, and that it then accepts no write for a while."""
        began = time.monotonic()
        wait_for(
            f"the status to say: {explanation}", lambda: explanation in replica.run("hashell", "status").stdout, step=1
        )
        time.sleep(_REFUSAL_SECONDS)
        assert not self._list_writes(began)
        assert not self._cluster.list_holders(VIRTUAL_IP)

    def resume_primary(self, heading: str = "") -> None:
        """Follow any section of the recipe on the former primary, and check that it gets its role and writes back."""
        primary = self._primary
        if heading:
            self.run_section(heading, primary)
        self._check_health()
        assert self._primary == primary
        print(f"all {len(self._list_writes())} acknowledged writes are there", flush=True)

    def restart_primary(self, heading: str = "") -> None:
        """Boot the lost primary, follow the recipe's section, and check that it keeps its role and its writes."""
        self._cluster.power_on(self._primary)
        run(self._primary, "cluster", "start")
        self.resume_primary(heading)

    def restart_after_power_loss(self, heading: str) -> None:
        """Power all nodes off and on, follow the recipe's section, and check that the primary keeps its role."""
        primary = self._primary
        self._cluster.cut_all_power()
        self.run_section(heading, primary)
        self._check_health()
        assert self._primary == primary

    def restart(self) -> None:
        """Stop and start the whole cluster."""
        self.run_section(DatabaseSection.RESTART, self._primary)
        self._check_health()

    def check_no_alarm(self) -> None:
        """Check that `cluster health` passes on every node."""
        self._check_health()
        self._cluster.check_no_alarm()

    def run_section(self, heading: str, *leading: Host) -> None:
        self._cluster.run_steps(self._recipe.read_steps(heading), *leading)

    def _wait_for_budget(self) -> EventLog:
        """Wait until every node may be away for the whole tolerance again, and return the events from then on."""
        forget_stalls(self._primary)
        run(self._primary, "cluster", "wait_for_startup", "120")
        time.sleep(TOLERANCE + BUDGET_MARGIN)
        return EventLog(self.hosts)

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
        wait_for(f"{replicas} to be current replicas", lambda: self._are_promotable(replicas), 60, 0.5)
        return now

    def _are_promotable(self, nodes: list[str]) -> bool:
        """Whether the list of current replicas, if there is one, has these nodes. It lags a start by a monitor."""
        cib = etree.fromstring(self._primary.run("hashell", "configure", "show", "xml", check=True).stdout.encode())
        found = find_current_nodes(cib, "db")
        return found is None or set(nodes) <= set(found[1])

    def _check_failover(self, replicated: float, injected: float | None = None) -> None:
        """Check the failover after a fault that began at `injected`, by default now."""
        victim, injected = self._primary, injected or time.monotonic()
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
        self.run_section(DatabaseSection.CHECK, self._primary)
        status = run(self._primary, "status")
        assert "Failed Resource Actions" not in status, status
        self._check_safety()
        client = self._cluster.list_others(self._primary)[0]
        client.run("bash", "-c", f": </dev/tcp/{VIRTUAL_IP}/{self._store.port}", check=True)

    def _check_safety(self) -> None:
        """Check all writes so far, the virtual IP's location, and that only the victims were fenced."""
        wait_for("the primary's virtual IP", lambda: self._cluster.list_holders(VIRTUAL_IP) == [self._primary], step=1)
        violations = self._find_violations(self._client.history)  # Before the contents: the client keeps writing.
        assert not violations, "\n".join(map(str, violations))
        victims = [*self._fenced, *(failover.victim for failover in self._failovers)]
        assert sorted(self._cluster.list_fenced()) == sorted(victims)

    def _find_violations(self, history: list[Attempt]) -> list[Violation]:
        return find_violations(history, self._failovers, self._store.read_all(), self._store.find_damage())
