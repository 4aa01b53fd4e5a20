"""How long PostgreSQL commits stop after a killed server and after a power loss, beside Pacemaker and Patroni.

Each run builds a cluster under the write checker, kills its primary's server, and then cuts that node's power. The
runs' faults are spread evenly over the interval of the stack's checks. To measure some rows only, without updating the
figures: python -m tests.benchmarks.postgresql hashell --fault "process killed" --runs 5
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import closing, contextmanager, redirect_stdout, suppress
from dataclasses import dataclass
from itertools import product
from math import inf
from pathlib import Path

from tests.lab.databases.stacks import CHECK_SECONDS, Hashell, Pacemaker, Patroni, Stack
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.peerlab import PEERLAB, Host, LabError, wait_for
from tests.writecheck.client import Client
from tests.writecheck.databases import PostgresqlStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import find_data_violations, find_violations

_STACKS = {stack.name: stack for stack in (Hashell, Pacemaker, Patroni)}
_CLIENT_SCRIPT = Path(__file__).parents[1] / "writecheck/libpq_client.py"
_KILLED, _POWER_LOSS = "process killed", "power loss"
_FAULTS = (_KILLED, _POWER_LOSS)
#: How long a client may hang before the wait for it ends.
_CAP_SECONDS = 90.0
#: How long a connection must commit to end an outage. A recovered server may be restarted once more.
_STEADY_SECONDS = 10.0


@dataclass(frozen=True)
class _Outage:
    """The seconds from a fault to each event, or infinity if that did not happen within the cap."""

    connected: float  #: the client that was connected commits again, on a connection that lasts
    new: float  #: the first new connection commits
    server: float  #: the write checker commits through a server's local socket
    noticed: float | None = None  #: the stack logs that the server is dead


class _LibpqClient:
    """libpq_client.py on a host of its own. The `node` of its commits is the number of the connection, or "new"."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.commits: list[Attempt] = []
        threading.Thread(target=self._read, daemon=True).start()

    @classmethod
    @contextmanager
    def start(cls, stack: Stack) -> Iterator[_LibpqClient]:
        host = Host(len(stack.hosts) + 1)
        peerlab.peerlab("host", str(host.number), extras.postgresql_client_image())
        host.run("ip", "addr", "add", f"{admin.addresses(host.number)[0]}/24", "dev", "eth0", check=True)
        host.write("/root/client.py", _CLIENT_SCRIPT.read_text())
        conninfo = f"{stack.connect(host)} user=app password=secret dbname=postgres"
        words = [PEERLAB, "run", str(host.number), "python3", "/root/client.py", conninfo]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield cls(process)
            finally:
                host.kill()

    def try_new_connections(self) -> None:
        print(file=self._process.stdin, flush=True)

    def list_current(self) -> list[Attempt]:
        """Return the commits on the latest of the lasting connections."""
        lasting = [commit for commit in self.commits if commit.node != "new"]
        return [commit for commit in lasting if commit.node == lasting[-1].node]

    def _read(self) -> None:
        with suppress(ValueError):  # the pipe is closed
            for source, key, value, sent, answered in map(str.split, self._process.stdout):
                self.commits.append(Attempt(source, key, value, float(sent), float(answered), True))


class _Run:
    """One cluster, which goes through both faults."""

    def __init__(self, stack: Stack, store: PostgresqlStore, checker: Client, client: _LibpqClient) -> None:
        self._stack, self._store, self._checker, self._client = stack, store, checker, client
        self._failovers: list[Failover] = []

    def kill_server(self, delay: float) -> _Outage:
        primary = self._prepare(delay)
        offset = len(primary.read(self._stack.log))
        primary.run("sh", "-c", 'kill -9 "$(head -n 1 "$0/postmaster.pid")"', self._stack.datadir, check=True)
        injected = time.monotonic()
        self._client.try_new_connections()
        wait_for("the report of the crash", lambda: self._stack.crash_report in primary.read(self._stack.log)[offset:],
                 step=0.05)  # fmt: skip
        return self._observe(injected, time.monotonic() - injected)

    def cut_power(self, delay: float) -> _Outage:
        primary = self._prepare(delay)
        injected = time.monotonic()
        primary.kill()
        self._client.try_new_connections()
        self._failovers.append(Failover(primary.name, injected, self._stack.wait_for_fencing(primary, injected)))
        return self._observe(injected)

    def _prepare(self, delay: float) -> Host:
        primary = self._stack.wait_until_ready()
        ready = time.monotonic()
        wait_for("a connected client", lambda: any(each.sent > ready for each in self._client.list_current()), 30)
        self._stack.wait_for_check(primary)
        time.sleep(delay)
        return primary

    def _observe(self, injected: float, noticed: float | None = None) -> _Outage:
        """Wait for the end of the outage, and check that no commit was lost."""

        def has_recovered() -> bool:
            current = self._client.list_current()
            return current[0].sent > injected and current[-1].answered - current[0].answered > _STEADY_SECONDS

        def find_first(writes: list[Attempt], is_counted: Callable[[Attempt], bool]) -> float:
            later = (each for each in writes if each.acknowledged and each.sent > injected and is_counted(each))
            return min((each.answered - injected for each in later), default=inf)

        with suppress(LabError):
            wait_for("the client", has_recovered, injected + _CAP_SECONDS + _STEADY_SECONDS - time.monotonic())
        connected = self._client.list_current()[0].answered - injected if has_recovered() else inf
        history, commits = self._checker.history, self._client.commits.copy()
        contents = self._store.read_all()
        violations = find_violations(history, self._failovers, contents, self._store.find_damage())
        violations += find_data_violations(commits, contents, "")
        assert not violations, "\n".join(map(str, violations))
        victims = {failover.victim for failover in self._failovers}
        new = find_first(commits, lambda commit: commit.node == "new")
        return _Outage(connected, new, find_first(history, lambda write: write.node not in victims), noticed)


def main(runs: int = 5, stacks: Collection[str] = tuple(_STACKS), faults: Collection[str] = _FAULTS) -> int:
    """Measure the faults on each of the stacks, and print the table."""
    if why := peerlab.missing():
        print(f"skipped the PostgreSQL benchmark: {why}")
        return 0
    results: _Results = {name: {} for name in stacks}
    for name, run in product(stacks, range(runs)):
        for fault, outage in _measure(_STACKS[name], (run + 0.5) / runs * CHECK_SECONDS, faults).items():
            print(f"  {name}, {fault}: {outage}", flush=True)
            results[name].setdefault(fault, []).append(outage)
    print("\n".join(_format_outages(results)))
    return 0


def _measure(kind: type[Stack], delay: float, faults: Collection[str]) -> dict[str, _Outage]:
    """Build a cluster, and inject each fault `delay` seconds after a check of the primary."""
    try:
        with redirect_stdout(sys.stderr), kind.start() as stack:  # The recipe's commands are not part of the figure.
            primary = stack.wait_until_ready()
            store = PostgresqlStore({host.name: host for host in stack.hosts})
            store.create(primary)
            account = "CREATE ROLE app LOGIN PASSWORD 'secret'; GRANT INSERT ON writes TO app"
            primary.run("runuser", "-u", "postgres", "--", "psql", "-c", account, check=True)
            nodes = [host.name for host in stack.hosts]
            with closing(store), Client(store, nodes) as checker, _LibpqClient.start(stack) as client:
                run = _Run(stack, store, checker, client)
                injections = {_KILLED: run.kill_server, _POWER_LOSS: run.cut_power}
                return {fault: inject(delay) for fault, inject in injections.items() if fault in faults}
    finally:
        peerlab.down()


_Results = dict[str, dict[str, list[_Outage]]]


def _list_seconds(outages: list[_Outage], event: str) -> list[float]:
    values = (getattr(outage, event) for outage in outages)
    return [value for value in values if value is not None]


def _format_seconds(value: float | None) -> str:
    return f"{'-' if value is None else f'over {_CAP_SECONDS:.0f} s' if value == inf else f'{value:.1f}':>11}"


def _format_outages(results: _Results) -> Iterator[str]:
    yield "\nseconds from the fault until a commit, as medians; no acknowledged commit was lost"
    titles = ("noticed", "server", "new client", "connected", "best", "worst", "runs")
    yield f"{'':<30}" + "".join(f"{title:>11}" for title in titles)
    for fault, stack in product(_FAULTS, results):
        if outages := results[stack].get(fault):
            series = [_list_seconds(outages, event) for event in ("noticed", "server", "new", "connected")]
            values = [statistics.median(each) if each else None for each in series]
            cells = "".join(map(_format_seconds, (*values, min(series[-1]), max(series[-1]))))
            yield f"{f'{fault}, {stack}':<30}{cells}{len(outages):>11}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stacks", nargs="+", choices=list(_STACKS))
    parser.add_argument("--fault", action="append", choices=_FAULTS)
    parser.add_argument("--runs", type=int, default=5, help="runs of each fault (default 5)")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    raise SystemExit(main(options.runs, options.stacks, options.fault or _FAULTS))
