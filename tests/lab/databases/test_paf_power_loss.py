"""PostgreSQL with PAF returns with every commit after a power loss of two or three nodes, under the write checker."""

from __future__ import annotations

import time

import pytest

from tests.lab.databases.recipes import HOLD_FILE, RECIPES, VIRTUAL_IP
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run

pytestmark = [pytest.mark.usefixtures("lab"), pytest.mark.timeout(1200)]


class PowerScenario(Scenario):
    """Adds power losses of several nodes. The fence device boots a missing node, but that starts no service."""

    @property
    def standbys(self) -> list[Host]:
        return self._cluster.list_others(self.primary)

    def cut(self, *hosts: Host) -> None:
        for host in hosts:
            host.run("systemctl", "disable", "hashelld", check=True)
            host.run("sync", "-f", "/etc/systemd", check=True)
        for host in hosts:
            host.kill()

    def boot(self, *hosts: Host) -> None:
        for host in hosts:
            self._cluster.power_on(host)
        self.join(*hosts)

    def join(self, *hosts: Host) -> None:
        """Start the cluster services together, so that none is fenced for being late. Enabling a unit is slow."""
        for words in (["enable"], ["start", "--no-block"]):
            for host in hosts:
                host.run("systemctl", *words, "hashelld", check=True)

    def boot_without(self, missing: Host, *hosts: Host) -> None:
        """Boot some hosts, and wait until the cluster has fenced the missing one."""
        began = time.monotonic()
        self.boot(*hosts)
        self._cluster.wait_for_fencing(missing, began)
        self._fenced.append(missing.name)

    def wait_for_status(self, host: Host, text: str) -> None:
        def is_shown() -> bool:
            return text in " ".join(host.run("hashell", "status").stdout.split())

        wait_for(f"the status to say: {text}", is_shown, 180, 1)
        print(host.run("hashell", "status").stdout, host.run("hashell", "why", "db").stdout, flush=True)

    def find_writer(self) -> Host:
        return self._wait_for_writer()

    def wait_for_return(self) -> None:
        """Check that the primary takes writes again with all its rows, and that both standbys follow."""
        began = time.monotonic()
        assert self._wait_for_writer() == self.primary
        print(f"{self.primary.name} accepts writes after {time.monotonic() - began:.0f} s", flush=True)
        self.resume_primary()
        assert not any(host.place(HOLD_FILE).exists() for host in self.hosts)

    def lose_both_standbys(self) -> None:
        self.cut(*self.standbys)
        wait_for("the primary's stop", lambda: not self._cluster.list_holders(VIRTUAL_IP), 200, 1)
        wait_for("the instance's stop", lambda: self.primary.run("pgrep", "-x", "postgres").returncode, 200, 1)
        self.boot(*self.standbys)

    def let_standby_lag(self, standby: Host) -> None:
        """Suspend a standby's WAL receiver, so that the next commits reach only the other."""
        pid = standby.run("pgrep", "-f", "postgres: .*walreceiver", check=True).stdout.strip()
        standby.run("kill", "-STOP", pid, check=True)
        self._wait_for_writer()

    def promote_better_standby(self, better: Host, other: Host) -> None:
        """Follow the recipe without the last primary, which the cluster has fenced, and check the writes."""
        why, start, query, stop, promote = self._recipe.read_steps("Recovering without the last primary")

        def read_position(host: Host) -> list[int]:
            self._cluster.run_steps([why, start], self.primary, host)
            text = wait_for("the replay", lambda: host.run("bash", "-c", query.command).stdout.strip(), step=1)
            received = host.run("runuser", "-u", "postgres", "--", "psql", "-Atc", "SELECT pg_last_wal_receive_lsn()")
            print(f"{host.name} has replayed {text}, and PAF would compare {received.stdout}", flush=True)
            self._cluster.run_steps([stop], self.primary, host)
            return [int(part, 16) for part in text.split("/")]

        assert read_position(better) > read_position(other)
        self._cluster.run_steps([promote], self.primary, better)

    def lose_primary_with_all_nodes(self) -> None:
        """Cut all power while a standby lags, and promote the other by force."""
        victim, (lagging, better) = self.primary, self.standbys
        replicated = self._wait_for_replicas()
        self.let_standby_lag(lagging)
        self.cut(*self.hosts)
        injected = time.monotonic()
        self.boot(lagging, better)
        self._cluster.wait_for_fencing(victim, injected)
        self.wait_for_status(better, f"waits for the last primary, {victim.name}")
        self.promote_better_standby(better, lagging)
        self._check_failover(replicated, injected)
        assert self.primary == better

    def lose_primary_with_better_standby(self) -> None:
        """Promote a crashed standby by force, although the one that has kept running would win PAF's election."""
        victim, (lagging, better) = self.primary, self.standbys
        replicated = self._wait_for_replicas()
        self.let_standby_lag(lagging)
        self.cut(victim, better)
        injected = time.monotonic()
        receiver = lagging.run("pgrep", "-f", "postgres: .*walreceiver", check=True).stdout.strip()
        for signal in ("-TERM", "-CONT"):  # it ends without reading the WAL in its socket
            lagging.run("kill", signal, receiver, check=True)
        self.boot(better)
        self._cluster.wait_for_fencing(victim, injected)
        self.wait_for_status(better, f"waits for the last primary, {victim.name}")
        run(better, "-y", "resource", "force-promote", "db", better.name)
        self._check_failover(replicated, injected)
        assert self.primary == better


def test_database_returns_after_the_loss_of_two_nodes() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        scenario.lose_both_standbys()
        scenario.wait_for_return()

        # The standby that survives may lack a commit that the crashed one has.
        primary, (crashed, survivor) = scenario.primary, scenario.standbys
        scenario.cut(primary, crashed)
        scenario.wait_for_status(survivor, "no quorum")
        scenario.boot_without(primary, crashed)
        scenario.wait_for_status(survivor, f"waits for the last primary, {primary.name}")
        scenario.expect_no_promotion(survivor, primary.name)
        scenario.join(primary)
        scenario.wait_for_return()


def test_database_returns_after_the_loss_of_all_nodes_in_any_order() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        primary, (first, second) = scenario.primary, scenario.standbys
        scenario.let_standby_lag(first)
        scenario.cut(*scenario.hosts)
        scenario.boot(*scenario.hosts)
        scenario.wait_for_return()

        # The last primary boots alone, and loses power again while it is held. One standby is enough for it.
        scenario.cut(*scenario.hosts)
        scenario.boot(primary)
        wait_for("the hold", primary.place(HOLD_FILE).exists)
        scenario.cut(primary)
        scenario.boot_without(second, primary, first)
        assert scenario.find_writer() == primary
        scenario.join(second)
        scenario.wait_for_return()

        scenario.cut(*scenario.hosts)
        scenario.boot_without(primary, first, second)
        scenario.wait_for_status(first, f"waits for the last primary, {primary.name}")
        scenario.expect_no_promotion(first, primary.name)
        scenario.join(primary)
        scenario.wait_for_return()


def test_former_primary_is_never_promoted_after_the_loss_of_all_nodes() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        former = scenario.primary
        former.run("systemctl", "disable", "hashelld", check=True)
        scenario.cut_power()
        primary = scenario.primary
        (standby,) = (host for host in scenario.standbys if host != former)
        scenario.wait_for_status(primary, f"Promoted: [ {primary.name} ]")
        scenario.cut(*scenario.hosts)

        # Its saved CIB still names it as the primary.
        scenario.boot(former)
        scenario.wait_for_status(former, "holds it")
        scenario.boot_without(primary, standby)
        scenario.wait_for_status(former, f"waits for the last primary, {primary.name}")
        scenario.expect_no_promotion(former, primary.name)
        scenario.join(primary)
        scenario.wait_for_status(primary, f"needs a rebuild on {former.name}")
        assert former.name not in run(primary, "configure", "get_property", "current-replicas-db-server")
        scenario.recover_node()


def test_better_standby_is_promoted_by_force_without_the_last_primary() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        former = scenario.primary
        scenario.lose_primary_with_all_nodes()
        scenario.join(former)
        scenario.recover_node()


def test_crashed_standby_is_promoted_by_force_beside_a_running_one() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        former = scenario.primary
        scenario.lose_primary_with_better_standby()
        scenario.join(former)
        scenario.recover_node()


def test_crashed_nodes_stay_out_without_a_list_of_current_replicas() -> None:
    with PowerScenario.start(RECIPES["paf"]) as scenario:
        run(scenario.primary, "-w", "resource", "meta", "db", "set", "track-replicas", "false")
        cib, log = "/var/lib/pacemaker/cib/cib.xml", ("journalctl", "-b", "-u", "hashelld")
        hosts = scenario.hosts
        wait_for("the list's deletion", lambda: not any("current-replicas" in host.read(cib) for host in hosts))
        scenario.cut(*hosts)
        scenario.boot(*hosts)
        wait_for("the refusals", lambda: all("and no primary" in host.run(*log).stdout for host in hosts), 180, 2)
        scenario.resume_primary("After a power loss without a list of current replicas")
