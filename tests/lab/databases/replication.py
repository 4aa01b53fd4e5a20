"""Faults of the replication alone, which the resource agents do not report, and the checks during and after each."""

from __future__ import annotations

import json
import re
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from hashell.model.events import EventId
from hashell.model.exit_codes import ExitCode
from hashell.model.replica_state import State
from tests.docs.walkthroughs import DatabaseSection, Walkthrough
from tests.lab.databases.recipes import VIRTUAL_IP
from tests.lab.databases.scenario import Scenario
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.stalls import EventLog
from tests.lab.harness.website import run

#: From this time after a fault, the status must show it and a health check must fail.
_ALARM_SECONDS = 15
#: Longer than the agents need to offer a replica for promotion.
ELECTION_SECONDS = 8
TOOLS = "/usr/lib/hashell/lib/python3*/site-packages/hashell/agenttools/bin"
_REDIS_PID = "$(cat /run/redis/redis-server.pid)"
_REPLAY = tuple(f"runuser -u postgres -- psql -c 'SELECT pg_wal_replay_{verb}()'" for verb in ("pause", "resume"))
#: The agent's next monitor would undo `STOP SLAVE SQL_THREAD`.
_BACKUP_LOCK = (
    "setsid -f mariadb -Nne 'FLUSH TABLES WITH READ LOCK; SELECT CONNECTION_ID(); DO SLEEP(300)' >/run/locker 2>&1",
    'mariadb -e "KILL $(cat /run/locker)"',
)
#: The commands that pause and resume a replica.
_PAUSES = {
    Walkthrough.REDIS: (f"kill -STOP {_REDIS_PID}", f"kill -CONT {_REDIS_PID}"),
    Walkthrough.MARIADB: _BACKUP_LOCK,
    Walkthrough.PGSQL: _REPLAY,
    Walkthrough.PAF: _REPLAY,
}

ReplicationFault = Callable[[], AbstractContextManager[None]]


@contextmanager
def cut_link(primary: Host, replica: Host, port: int, *, answers_first: bool = False) -> Iterator[None]:
    """Drop the packets of the database's port between the primary and a replica, without a reset.

    With `answers_first`, the replica still receives a commit, but cannot acknowledge it.
    """
    rules = {primary: f"sport {port} to {admin.addresses(replica.number)[0]}", replica: f"dport {port}"}
    for host in reversed(rules) if answers_first else rules:
        host.run("sh", "-c", f"ip rule add ipproto tcp {rules[host]} blackhole", check=True)
        time.sleep(1.5 if answers_first else 0)
    try:
        yield
    finally:
        for host, rule in rules.items():
            host.run("sh", "-c", f"ip rule del ipproto tcp {rule} blackhole", check=True)


class ReplicationScenario(Scenario):
    """A database whose nodes stay in contact while one replica stops following the primary."""

    @property
    def replica(self) -> Host:
        """The target of the faults and of a switchover."""
        return self._cluster.list_others(self._primary)[0]

    def cut_link(self) -> AbstractContextManager[None]:
        return cut_link(self._primary, self.replica, self._store.port)

    @contextmanager
    def pause_replica(self) -> Iterator[None]:
        """Keep the replica from applying writes, with its connection intact."""
        replica, (pause, resume) = self.replica, _PAUSES[self._recipe.walkthrough]
        replica.run("sh", "-c", pause, check=True)
        try:
            yield
        finally:
            replica.run("sh", "-c", resume, check=True)

    def switch_over_without_alarm(self) -> None:
        """Move the primary, and check that the status shows no problem of a replica at any time."""
        witness, finished = self.replica, threading.Event()

        def collect_problems() -> set[str]:
            problems: set[str] = set()
            while not finished.wait(1):
                status = _read_status(witness)
                # MariaDB's commits do wait until the former primary is back.
                is_waiting = any(each["state"] == State.BLOCKED for each in status["replicas"])
                if not (is_waiting and self._recipe.walkthrough is Walkthrough.MARIADB):
                    problems.update(text for text in status["problems"] if text.startswith("db on "))
            return problems

        with ThreadPoolExecutor(1) as pool:
            poller = pool.submit(collect_problems)
            try:
                self.switch_over()
            finally:
                finished.set()
        assert not poller.result(), poller.result()

    def survive(self, fault: ReplicationFault) -> None:
        """Check that a fault fails the health check and bars a switchover, and that its repair needs no command."""
        primary, replica, events = self._primary, self.replica, EventLog(self.hosts)
        switchover = self._read_switchover()
        with fault(), ThreadPoolExecutor(1) as pool:
            began = time.monotonic()
            immediate = pool.submit(self._expect_refusal, "-y", *switchover)
            wait_for("a problem in the status", lambda: self._is_reported(replica), _ALARM_SECONDS, 0.5)
            _print_time("the status shows the problem", began)
            self._expect_alarm(replica)
            _print_time("the health check has failed", began)
            immediate.result()
            if self._recipe.walkthrough is Walkthrough.PGSQL and fault == self.cut_link:
                # Its primary acknowledges nothing meanwhile, so the standby can still take over without a loss.
                assert self._are_promotable([replica.name])
                assert not self._list_writes(began + 1)
            else:
                wait_for(f"the list without {replica.name}", lambda: not self._are_promotable([replica.name]), 10)
            self._expect_refusal(*switchover)
            self._expect_refusal("-y", *switchover)
            if len(self.hosts) == 2:
                self._expect_refusal("cluster", "stop", "-y")
        repaired = time.monotonic()
        wait_for(f"the return of {replica.name} to the list", lambda: self._are_promotable([replica.name]), 90, 0.5)
        _print_time("the repaired replica is listed", repaired)
        self._check_recovery(primary)
        assert not _list_changes(events, primary)

    def lose_acknowledgements(self) -> None:
        """Check that a standby that has every write, but does not confirm it, is reported and bars a switchover."""
        primary, replica = self._primary, self.replica
        with cut_link(primary, replica, self._store.port, answers_first=True):
            wait_for("a problem in the status", lambda: self._is_reported(replica), _ALARM_SECONDS, 0.5)
            self._expect_refusal("-y", *self._read_switchover())
        self._check_recovery(primary)

    def demote_unchecked(self) -> None:
        """Put the primary in standby mode right after a cut, and override the refusal. No write may be lost."""
        primary, replica, events = self._primary, self.replica, EventLog(self.hosts)
        if self._recipe.walkthrough is Walkthrough.MARIADB:  # until its restart, the primary soon commits alone
            primary.run("mariadb", "-e", "SET GLOBAL rpl_semi_sync_master_timeout = 500", check=True)
        with self.cut_link():
            began = time.monotonic()
            wait_for("a write that the replica lacks", lambda: self._list_writes(began), 5, 0.05)
            primary.run("sh", "-c", f"{TOOLS}/crm_standby --node {primary.name} --update on --force", check=True)
            wait_for("the stop of the primary", lambda: "stop" in _list_changes(events, primary), 150, 1)
            _print_time("the primary has stopped", began)
            time.sleep(ELECTION_SECONDS)
            print(run(replica, "status"), flush=True)
            assert "promote" not in _list_changes(events, replica)
            assert not self._are_promotable([replica.name])
            assert not self._cluster.list_holders(VIRTUAL_IP)
        run(primary, "node", "online", primary.name)
        self._check_recovery(primary)

    def _check_recovery(self, primary: Host) -> None:
        """Check that a node is the primary with all acknowledged writes, and that the health check passes."""
        self._check_health()
        assert self._primary == primary
        run(primary, "cluster", "health")

    def _read_switchover(self) -> list[str]:
        """Return the arguments of the recipe's command that moves the primary to the replica."""
        command = self._recipe.read_steps(DatabaseSection.SWITCHOVER)[0].command
        roles = {"node1": self._primary.name, "node2": self.replica.name}
        return re.sub(r"\bnode\d\b", lambda match: roles[match[0]], command).split()[1:]

    def _expect_refusal(self, *words: str) -> None:
        began = time.monotonic()
        result = self._primary.run("hashell", *words, timeout=120)
        _print_time(f"hashell {' '.join(words)} has ended", began)
        print(result.stdout + result.stderr, flush=True)
        assert result.returncode == ExitCode.REFUSED

    def _is_reported(self, replica: Host) -> bool:
        status = _read_status(self._primary)
        states = {each["node"]: each["state"] for each in status["replicas"]}
        return bool(status["problems"]) and states[replica.name] not in (State.CURRENT, State.CONNECTING)

    def _expect_alarm(self, replica: Host) -> None:
        result = self._primary.run("hashell", "cluster", "health", "--output-as=json", timeout=180)
        problems = [each for each in json.loads(result.stdout)["checks"] if each["state"] == "problem"]
        print(*(each["message"] for each in problems), sep="\n", flush=True)
        assert result.returncode != ExitCode.OK
        assert ("status-replicas", replica.name) in [(each["id"], each["node"]) for each in problems]


def _read_status(host: Host) -> Any:
    return json.loads(host.run("hashell", "status", "--output-as=json").stdout)


def _print_time(event: str, since: float) -> None:
    print(f"after {time.monotonic() - since:.1f} s, {event}", flush=True)


def _list_changes(events: EventLog, host: Host) -> set[str]:
    """Return the actions that have started or stopped a node's server, or changed its role."""
    results = events.find(EventId.OPERATION_RESULT, host)
    return {event["action"] for event in results if event["resource"] == "db-server"} - {"monitor", "notify"}
