"""How long PostgreSQL commits stop in a switchover and after faults, beside Patroni or, on request, Pacemaker.

In each run, one cluster goes through all faults under the write checker. A stack that heals itself keeps that cluster
for the next run. The runs' faults are spread evenly over the interval of the stack's checks. To measure some rows only,
without updating the figures: python -m tests.benchmarks.postgresql hashell --fault "process killed" --runs 5
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, contextmanager, redirect_stdout, suppress
from dataclasses import dataclass, replace
from itertools import pairwise, product
from math import inf
from pathlib import Path

from tests.lab.databases.stacks import Hashell, Pacemaker, Patroni, SlowLoopPatroni, Stack
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.peerlab import PEERLAB, Host, LabError, wait_for
from tests.writecheck.client import Client
from tests.writecheck.databases import PostgresqlStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import find_data_violations, find_violations

_STACKS = {stack.name: stack for stack in (Hashell, Pacemaker, Patroni, SlowLoopPatroni)}
_DEFAULT_STACKS = (Hashell.name, Patroni.name, SlowLoopPatroni.name)
_CLIENT_SCRIPT = Path(__file__).parents[1] / "writecheck/libpq_client.py"
#: Every stack's client gets these. Without the timeouts, libpq would wait for a lost host instead of trying the next.
_PARAMETERS = (
    "user=app password=secret dbname=postgres target_session_attrs=read-write "
    "connect_timeout=1 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=7000"
)
_SWITCHOVER, _LOADED_SWITCHOVER = "switchover", "switchover under load"
_KILLED, _POWER_LOSS, _DEAD_CONTROLLER = "process killed", "power loss", "dead controller"
_FAULTS = (_SWITCHOVER, _LOADED_SWITCHOVER, _KILLED, _POWER_LOSS, _DEAD_CONTROLLER)
#: Beside a dead controller, Pacemaker waits for an operator, and in a switchover PAF may elect another standby.
#: Patroni uses no controller, so that fault is a power loss for it, and its slow loop could gain only in that row.
_STACK_FAULTS = {
    Hashell.name: _FAULTS,
    Pacemaker.name: (_KILLED, _POWER_LOSS),
    Patroni.name: (_SWITCHOVER, _LOADED_SWITCHOVER, _KILLED, _POWER_LOSS),
    SlowLoopPatroni.name: (_POWER_LOSS,),
}
#: pgbench's scale factor, its number of clients, and the transactions that it commits before a switchover.
_LOAD_SCALE, _LOAD_CLIENTS, _LOAD_TRANSACTIONS = 5, 4, 2000
#: How long a client may hang before the wait for it ends.
_CAP_SECONDS = 90.0
#: How long a connection must commit to end an outage. A recovered server may be restarted once more.
_STEADY_SECONDS = 10.0
_LABEL_WIDTH = 34


@dataclass(frozen=True)
class _Outage:
    """The seconds from a fault to each event, or infinity if that did not happen within the cap."""

    #: the client that was connected commits again, on a connection that lasts; in a switchover, its longest pause
    connected: float
    new: float | None = None  #: the first new connection commits
    server: float | None = None  #: the write checker commits through a server's local socket
    noticed: float | None = None  #: the stack logs that the server is dead
    streaming: float | None = None  #: the lost primary streams from the new one, counted from its boot


class _LibpqClient:
    """libpq_client.py on a host of its own. The `node` of its commits is the number of the connection, or "new"."""

    def __init__(self, host: Host, conninfo: str, process: subprocess.Popen[str]) -> None:
        self._host, self._conninfo, self._process = host, conninfo, process
        self.commits: list[Attempt] = []
        threading.Thread(target=self._read, daemon=True).start()

    @classmethod
    @contextmanager
    def start(cls, stack: Stack) -> Iterator[_LibpqClient]:
        host = Host(len(stack.hosts) + 1)
        peerlab.peerlab("host", str(host.number), extras.postgresql_client_image())
        host.run("ip", "addr", "add", f"{admin.addresses(host.number)[0]}/24", "dev", "eth0", check=True)
        host.write("/root/client.py", _CLIENT_SCRIPT.read_text())
        conninfo = f"host={','.join(stack.list_addresses())} {_PARAMETERS}"
        words = [PEERLAB, "run", str(host.number), "python3", "/root/client.py", conninfo]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield cls(host, conninfo, process)
            finally:
                host.kill()

    def create_load_tables(self) -> None:
        self._host.run("pgbench", "--initialize", f"--scale={_LOAD_SCALE}", self._conninfo, timeout=300, check=True)

    @contextmanager
    def run_load(self) -> Iterator[None]:
        """Run pgbench at full speed, and restart it whenever it loses its connections."""
        loop = f'while :; do pgbench --no-vacuum --client={_LOAD_CLIENTS} --time=3600 "$0"; sleep 0.1; done'
        script = 'setsid sh -c "$0" "$1" >>/root/pgbench.log 2>&1 & read; kill -- -$!'
        words = [PEERLAB, "run", str(self._host.number), "bash", "-c", script, loop, self._conninfo]
        with subprocess.Popen(words, stdin=subprocess.PIPE):
            yield

    def try_new_connections(self) -> None:
        print(file=self._process.stdin, flush=True)

    def list_lasting(self) -> list[Attempt]:
        """Return the commits on the lasting connections."""
        return [commit for commit in self.commits if commit.node != "new"]

    def list_current(self) -> list[Attempt]:
        """Return the commits on the latest of the lasting connections."""
        lasting = self.list_lasting()
        return [commit for commit in lasting if commit.node == lasting[-1].node]

    def _read(self) -> None:
        with suppress(ValueError):  # the pipe is closed
            for source, key, value, sent, answered in map(str.split, self._process.stdout):
                self.commits.append(Attempt(source, key, value, float(sent), float(answered), True))


class _Bench:
    """One cluster with its clients. Each fault is injected `delay` seconds after a check of the primary."""

    def __init__(self, stack: Stack, store: PostgresqlStore, checker: Client, client: _LibpqClient) -> None:
        self._stack, self._store, self._checker, self._client = stack, store, checker, client
        self._failovers: list[Failover] = []
        self._crashes: dict[Host, float] = {}

    def measure(self, fault: str, delay: float) -> _Outage:
        """Inject a fault, wait for the recovery, and check that no commit was lost."""
        primary = self._stack.wait_until_ready()
        if fault == _SWITCHOVER:
            outage = self._switch_over(primary, delay)
        elif fault == _LOADED_SWITCHOVER:
            outage = self._switch_over_under_load(primary, delay)
        elif fault == _KILLED:
            outage = self._kill_server(primary, delay)
        else:
            outage = self._cut_power(primary, delay, with_controller=fault == _DEAD_CONTROLLER)
        self._check_writes()
        return outage

    def _switch_over(self, primary: Host, delay: float) -> _Outage:
        self._prepare(primary, delay)
        first = len(self._client.list_lasting()) - 1
        injected = time.monotonic()
        self._stack.switch_over(primary)
        if self._wait_for_client(injected) == inf:
            return _Outage(inf)
        assert self._find_writer() != primary, f"{primary.name} is still the primary"
        commits = self._client.list_lasting()[first:]
        return _Outage(max(later.answered - earlier.answered for earlier, later in pairwise(commits)))

    def _switch_over_under_load(self, primary: Host, delay: float) -> _Outage:
        _query(primary, "TRUNCATE pgbench_history")
        with self._client.run_load():
            is_loaded = _wait_in_server(primary, f"SELECT count(*) >= {_LOAD_TRANSACTIONS} FROM pgbench_history")
            assert is_loaded, "pgbench does not commit"
            return self._switch_over(primary, delay)

    def _kill_server(self, primary: Host, delay: float) -> _Outage:
        forgotten = self._crashes.get(primary, -inf) + self._stack.crash_memory_seconds
        time.sleep(max(0.0, forgotten - time.monotonic()))
        self._prepare(primary, delay)
        offset = len(primary.read(self._stack.log))
        primary.run("sh", "-c", 'kill -9 "$(head -n 1 "$0/postmaster.pid")"', self._stack.datadir, check=True)
        injected = time.monotonic()
        self._client.try_new_connections()
        wait_for("the report of the crash", lambda: self._stack.crash_report in primary.read(self._stack.log)[offset:],
                 step=0.05)  # fmt: skip
        noticed = time.monotonic() - injected
        outage = self._observe(injected)
        self._crashes[primary] = time.monotonic()
        return replace(outage, noticed=noticed)

    def _cut_power(self, primary: Host, delay: float, *, with_controller: bool) -> _Outage:
        """Cut the primary's power. Like a real server, it boots only after the failover."""
        self._prepare(primary, delay)
        injected = time.monotonic()
        self._stack.cut_power(primary, with_controller=with_controller)
        is_off = time.monotonic()
        self._client.try_new_connections()
        outage = self._observe(injected, primary)
        self._stack.wait_for_fencing(primary, injected)
        # A stack that has waited for the dead controller recovers only now.
        assert self._wait_for_client(injected) < inf, "the client cannot commit, although the fencing has succeeded"
        streaming = self._time_return(primary) if self._stack.is_self_healing else None
        # The margin is for an answer that the checker reads late.
        self._failovers.append(Failover(primary.name, injected, fenced=is_off + 1, readmitted=time.monotonic()))
        return replace(outage, streaming=streaming)

    def _time_return(self, victim: Host) -> float:
        """Boot the lost primary, and return the seconds until it streams. No command is given meanwhile."""
        primary = self._find_writer()
        booted = self._stack.boot(victim)
        # A base backup also streams, but replays nothing.
        standbys = "FROM pg_stat_replication WHERE state = 'streaming' AND replay_lsn IS NOT NULL"
        is_streaming = _wait_in_server(primary, f"SELECT count(*) = {len(self._stack.hosts) - 1} {standbys}")
        return time.monotonic() - booted if is_streaming else inf

    def _prepare(self, primary: Host, delay: float) -> None:
        ready = time.monotonic()
        wait_for("a connected client", lambda: any(each.sent > ready for each in self._client.list_current()), 30)
        self._stack.wait_for_check(primary)
        time.sleep(delay)

    def _find_writer(self) -> Host:
        name = next(write.node for write in reversed(self._checker.history) if write.acknowledged)
        return next(host for host in self._stack.hosts if host.name == name)

    def _wait_for_client(self, injected: float) -> float:
        """Wait for a new connection that lasts, and return the seconds from the fault to its first commit."""

        def has_recovered() -> bool:
            current = self._client.list_current()
            return current[0].sent > injected and current[-1].answered - current[0].answered > _STEADY_SECONDS

        with suppress(LabError):
            wait_for("the client", has_recovered, _CAP_SECONDS + _STEADY_SECONDS)
        return self._client.list_current()[0].answered - injected if has_recovered() else inf

    def _observe(self, injected: float, victim: Host | None = None) -> _Outage:
        """Wait for the end of the outage, and return its times."""

        def find_first(writes: list[Attempt], is_counted: Callable[[Attempt], bool]) -> float:
            later = (each for each in writes if each.acknowledged and each.sent > injected and is_counted(each))
            return min((each.answered - injected for each in later), default=inf)

        connected = self._wait_for_client(injected)
        new = find_first(self._client.commits.copy(), lambda commit: commit.node == "new")
        server = find_first(self._checker.history, lambda write: victim is None or write.node != victim.name)
        return _Outage(connected, new, server)

    def _check_writes(self) -> None:
        history, commits = self._checker.history, self._client.commits.copy()
        contents = self._store.read_all()
        violations = find_violations(history, self._failovers, contents, self._store.find_damage())
        violations += find_data_violations(commits, contents, "")
        assert not violations, "\n".join(map(str, violations))


def _query(host: Host, statements: str) -> str:
    words = ("runuser", "-u", "postgres", "--", "psql", "-Atq", "-c", statements)
    return host.run(*words, timeout=_CAP_SECONDS + 30, check=True).stdout.strip()


def _wait_in_server(host: Host, condition: str) -> bool:
    """Return whether a query becomes true within the cap. The server polls, which costs less than a psql each time."""
    loop = f"""WHILE NOT ({condition}) AND clock_timestamp() < now() + interval '{_CAP_SECONDS} s' LOOP
        PERFORM pg_sleep(0.02), pg_stat_clear_snapshot();
    END LOOP"""
    return _query(host, f"DO $$ BEGIN {loop}; END $$; {condition}") == "t"


_Results = dict[str, dict[str, list[_Outage]]]


def main(runs: int = 5, stacks: Collection[str] = _DEFAULT_STACKS, faults: Collection[str] = _FAULTS) -> int:
    """Measure the faults on each of the stacks, and print the tables."""
    if why := peerlab.missing():
        print(f"skipped the PostgreSQL benchmark: {why}")
        return 0
    results: _Results = {name: {} for name in stacks}
    for name, outages in results.items():
        with redirect_stdout(sys.stderr):  # The recipe's commands are not part of the figure.
            for fault, outage in _measure_stack(_STACKS[name], runs, faults):
                print(f"  {name}, {fault}: {outage}", flush=True)
                outages.setdefault(fault, []).append(outage)
    print("\n".join([*_format_outages(results), *_format_returns(results)]))
    return 0


def _measure_stack(kind: type[Stack], runs: int, wanted: Collection[str]) -> Iterator[tuple[str, _Outage]]:
    """Yield the outage of each of the stack's faults in each run."""
    faults = [fault for fault in _STACK_FAULTS[kind.name] if fault in wanted]
    if not faults:
        return
    delays = [(run + 0.5) / runs * kind.check_seconds for run in range(runs)]
    for shared in [delays] if kind.is_self_healing else [[delay] for delay in delays]:
        with _set_up(kind, faults) as bench:
            for delay, fault in product(shared, faults):
                yield fault, bench.measure(fault, delay)


@contextmanager
def _set_up(kind: type[Stack], faults: Sequence[str]) -> Iterator[_Bench]:
    try:
        with kind.start() as stack:
            primary = stack.wait_until_ready()
            store = PostgresqlStore({host.name: host for host in stack.hosts})
            store.create(primary)
            grants = "GRANT INSERT ON writes TO app; GRANT CREATE ON SCHEMA public TO app"
            _query(primary, f"CREATE ROLE app LOGIN PASSWORD 'secret'; {grants}")
            nodes = [host.name for host in stack.hosts]
            with closing(store), Client(store, nodes) as checker, _LibpqClient.start(stack) as client:
                if _LOADED_SWITCHOVER in faults:
                    client.create_load_tables()
                    _query(primary, "CHECKPOINT")
                yield _Bench(stack, store, checker, client)
    finally:
        peerlab.down()


def _list_seconds(outages: list[_Outage], event: str) -> list[float]:
    values = (getattr(outage, event) for outage in outages)
    return [value for value in values if value is not None]


def _format_seconds(value: float | None) -> str:
    return f"{'-' if value is None else f'over {_CAP_SECONDS:.0f} s' if value == inf else f'{value:.1f}':>11}"


def _format_titles(*titles: str) -> str:
    return " " * _LABEL_WIDTH + "".join(f"{title:>11}" for title in (*titles, "best", "worst", "runs"))


def _format_row(label: str, *series: list[float]) -> str:
    """Return the median of each series, and the range and length of the last."""
    medians = [statistics.median(each) if each else None for each in series]
    cells = "".join(map(_format_seconds, (*medians, min(series[-1]), max(series[-1]))))
    return f"{label:<{_LABEL_WIDTH}}{cells}{len(series[-1]):>11}"


def _format_outages(results: _Results) -> Iterator[str]:
    yield "\nseconds from the fault until a commit, as medians; no acknowledged commit was lost"
    yield "for a switchover, the longest time between two commits of a client that pauses for 0.1 s after each"
    yield _format_titles("noticed", "server", "new client", "connected")
    for fault, stack in product(_FAULTS, results):
        if outages := results[stack].get(fault):
            series = [_list_seconds(outages, event) for event in ("noticed", "server", "new", "connected")]
            yield _format_row(f"{fault}, {stack}", *series)


def _format_returns(results: _Results) -> Iterator[str]:
    returns = {
        f"{fault}, {stack}": _list_seconds(results[stack].get(fault, []), "streaming")
        for fault, stack in product((_POWER_LOSS, _DEAD_CONTROLLER), results)
    }
    if any(returns.values()):
        yield "\nseconds from the boot of a primary that has lost power until it streams, without a command"
        yield _format_titles("median")
        yield from (_format_row(f"return: {row}", seconds) for row, seconds in returns.items() if seconds)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stacks", nargs="+", choices=list(_STACKS))
    parser.add_argument("--fault", action="append", choices=_FAULTS, help="may be repeated (default: all)")
    parser.add_argument("--runs", type=int, default=5, help="runs of each fault (default 5)")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    raise SystemExit(main(options.runs, options.stacks, options.fault or _FAULTS))
