"""The Galera recipe keeps the writes that any of its three servers acknowledged."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.databases.recipes import VIRTUAL_IP, Recipe
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run
from tests.writecheck.databases import GaleraStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import Violation, find_data_violations

#: The token timeout is long because three database servers and their state transfers compete with the daemons for CPU.
RECIPE = Recipe(
    Walkthrough.GALERA,
    GaleraStore,
    "mariadb-server",
    synchronous=True,
    nodes=3,
    packages=("hashell", "hashelld", "libpam-systemd"),
    token=10_000,
)
_WAITING = "Waiting on node <{}>"

pytestmark = pytest.mark.timeout(1800)


class GaleraScenario(Scenario):
    """A scenario in which every node writes. The primary is the node with the virtual IP."""

    def cut_all_power(self) -> None:
        """Power all nodes off and on, and check that the database recovers by itself."""
        self._cluster.cut_all_power()
        self._check_health()

    def bootstrap_without_node(self) -> None:
        """Crash all servers while one node is in standby, and start the database with the recipe's commands."""
        *present, absent = self.hosts
        run(present[0], "-w", "node", "standby", absent.name)
        self._cluster.cut_all_power()
        restarted = time.monotonic()
        commits = {host: wait_for("the last commit", lambda: _read_last_commit(host), 300, 2) for host in present}  # noqa: B023
        history = ("history", "resource", "db-server")
        wait_for("the agent's reason", lambda: _WAITING.format(absent.name) in run(present[0], *history), step=2)
        assert not self._list_writes(restarted)

        self.run_section("Starting without a node", *sorted(present, key=lambda host: -int(commits[host])))
        self._primary = self._wait_for_writer()
        run(self._primary, "node", "online", absent.name)
        self._check_health()

    def _wait_for_writer(self) -> Host:
        """Wait until the only holder of the virtual IP acknowledges a new write, and return it."""
        now = time.monotonic()

        def find_writer() -> Host | None:
            writers = {write.node for write in self._list_writes(now)}
            holders = self._cluster.list_holders(VIRTUAL_IP) if writers else []
            return holders[0] if len(holders) == 1 and holders[0].name in writers else None

        return wait_for("a write on the node with the virtual IP", find_writer, 400, 1)

    def _wait_for_replicas(self) -> float:
        """Wait until every node acknowledges writes, and check that each has all that were acknowledged so far."""
        now = time.monotonic()
        wait_for("writes on all nodes", lambda: {w.node for w in self._list_writes(now)} == set(self._hosts), 400, 1)
        written = {write.key: write.value for write in self._list_writes()}.items()
        for node in self._hosts:
            wait_for(f"all rows on {node}", lambda: written <= self._store.read_node(node).items(), step=1)  # noqa: B023
        return now

    def _check_failover(self, replicated: float, injected: float | None = None) -> None:
        victim, injected = self._primary, injected or time.monotonic()
        self._failovers.append(Failover(victim.name, injected, self._cluster.wait_for_fencing(victim, replicated)))
        self._primary = self._wait_for_writer()
        assert self._primary != victim
        self._check_safety()

    def _find_violations(self, history: list[Attempt]) -> list[Violation]:
        print(f"{sum(attempt.acknowledged for attempt in history)} writes acknowledged", flush=True)
        return find_data_violations(history, self._store.read_node(self._primary.name), self._store.find_damage())


def _read_last_commit(host: Host) -> str:
    """Return the sequence number that the agent reports for an unpromoted instance, or "" before it does."""
    result = host.run("hashell", "node", "status-attr", host.name, "show", "db-server-last-committed")
    return "" if result.returncode else result.stdout.strip().rpartition("=")[2]


@pytest.fixture(scope="module")
def scenario(lab: None) -> Iterator[GaleraScenario]:
    with GaleraScenario.start(RECIPE) as started:
        yield started


def test_writes_survive_switchover_and_restart_without_an_alarm(scenario: GaleraScenario) -> None:
    scenario.check_no_alarm()
    scenario.switch_over()
    scenario.restart()
    scenario.check_no_alarm()


def test_reboot_is_a_clean_handover(scenario: GaleraScenario) -> None:
    scenario.reboot_primary()


def test_writes_survive_the_loss_of_one_node(scenario: GaleraScenario) -> None:
    scenario.cut_power()
    scenario.recover_node()
    scenario.partition()
    scenario.recover_node()


def test_writes_survive_the_power_loss_of_all_nodes(scenario: GaleraScenario) -> None:
    scenario.cut_all_power()
    scenario.bootstrap_without_node()
