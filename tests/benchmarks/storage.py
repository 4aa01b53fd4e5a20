"""How long the clients of the DRBD and NFS recipes wait, on hashell and on Pacemaker, under the write checker.

The faults run on virtual machines: DRBD's power loss three times on one cluster, and the others once. To measure some
rows only, without updating the figures:
python -m tests.benchmarks.storage --stack hashell --workload drbd --fault "power loss"
"""

from __future__ import annotations

import argparse
import re
import socket
import statistics
import threading
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import astuple, dataclass, replace
from datetime import datetime
from itertools import pairwise, product
from math import ceil

from hashell.model.timing.formulas import RingTiming, compute_fencing_time
from tests.support.patience import wait_until
from tests.vm.clusters import ClusterCache, find_missing, open_clusters
from tests.vm.guests import PORT
from tests.vm.pair import NODES, RECOVERY_TIMEOUT, PacemakerPair, Pair
from tests.vm.trial import Trial, open_trial
from tests.vm.workloads import DRBD, NFS, VIRTUAL_IP
from tests.writecheck.client import Client
from tests.writecheck.ext4 import Ext4Store
from tests.writecheck.verdict import find_data_violations

_STACKS = {"hashell": Pair, "Pacemaker": PacemakerPair}
# Both workloads use the same packages, so that they share an image.
_WORKLOADS = {"drbd": replace(DRBD, packages=NFS.packages), "nfs": NFS}
_FAULTS = {
    "drbd": {"standby": Trial.switch_over, "power loss": Trial.lose_power},
    "nfs": {"move": Trial.move, "power loss": Trial.lose_power},
}
_FAULT_NAMES = ("standby", "move", "power loss")
_REPEATED = ("drbd", "power loss")
_TOKEN_MS = 3000  # Corosync's default
_DELAY_SECONDS = 10  # as in the fencing recipe
_FENCING_SECONDS = 20  # a third of the default stonith-timeout, and the fence agents' own default power_timeout
_RING = RingTiming(token=_TOKEN_MS / 1000, consensus=1.2 * _TOKEN_MS / 1000)
#: The shortest timeout of drbd-utils' handler with which an isolated primary is fenced before it writes alone.
_HANDLER_SECONDS = ceil(compute_fencing_time(_RING, 0, _DELAY_SECONDS + _FENCING_SECONDS))
_INTERVAL = 0.25
_CLOSED_PORT = 9
_HANDLER = re.compile(r"^(\S+) .*helper command: \S+ fence-peer \S+( exit code)?", re.MULTILINE)
_DISCONNECTION = re.compile(r"^(\S+) .*kernel: .*drbd.* pdsk\( UpToDate -> DUnknown \)", re.MULTILINE)
_RESYNC_SIZE, _RESYNC_TIME = re.compile(r"will sync (\d+) KB"), re.compile(r"Resync done \(total (\d+) sec")


@dataclass(frozen=True)
class _Outcome:
    """The durations of one fault, in seconds."""

    client: float  #: the longest pause of a client that was already connected
    after_address: float  #: the part of that pause in which the address answered again
    service: float  #: the longest pause of clients that write through both nodes directly, or 0 if there are none
    detection: float  #: after a power loss, until the node was fenced and DRBD had noticed the loss
    handler: float


_Results = dict[tuple[str, str, str], list[_Outcome]]


def main(
    stacks: Collection[str] = _STACKS,
    workloads: Collection[str] = _WORKLOADS,
    faults: Collection[str] = _FAULT_NAMES,
    runs: int = 3,
) -> int:
    """Measure the workloads' faults on the stacks, and print the tables. `runs` applies to DRBD's power loss."""
    if why := find_missing():
        print(f"skipped the storage benchmark: {why}")
        return 0
    results: _Results = {}
    with open_clusters() as clusters:
        for workload, stack in product(workloads, stacks):
            chosen = [fault for fault in _FAULTS[workload] if fault in faults]
            series = [fault for fault in chosen for _ in range(runs if (workload, fault) == _REPEATED else 1)]
            for fault, outcome in _measure(clusters, workload, stack, series) if series else ():
                print(f"  {workload}, {fault}, {stack}: {outcome}", flush=True)
                results.setdefault((workload, fault, stack), []).append(outcome)
    print(*_format_table(results), sep="\n")
    return 0


def _measure(clusters: ClusterCache, name: str, stack: str, faults: list[str]) -> Iterator[tuple[str, _Outcome]]:
    workload = _WORKLOADS[name] if stack == "hashell" else _WORKLOADS[name].with_drbd_utils_handler()
    pair = clusters.create_pair(workload, _TOKEN_MS, _STACKS[stack])
    pair.run(f"hashell resource param power set pcmk_delay_base {_DELAY_SECONDS}s")
    pair.run(f"hashell configure property stonith-timeout={_FENCING_SECONDS}s")
    if stack == "Pacemaker":
        for node in NODES:
            pair.set_handler_timeouts(_HANDLER_SECONDS, node)
    pair.wait_until_idle()
    with ExitStack() as stack_of_clients:
        trial = stack_of_clients.enter_context(open_trial(pair, _INTERVAL))
        client = trial.client if workload.mount else stack_of_clients.enter_context(_connect_client(pair))
        answers = stack_of_clients.enter_context(_poll_address(pair))
        for fault in faults:
            if trial.failovers:
                trial.apply(Trial.rejoin)
            yield fault, _measure_fault(trial, _FAULTS[name][fault], client, answers)
        if (name, stack) == ("drbd", "hashell") and trial.failovers:  # The stack has no part in this.
            print(_measure_resynchronization(trial), flush=True)


def _measure_resynchronization(trial: Trial) -> str:
    """Boot the lost primary while the clients write, and describe its resynchronization from the kernel's log."""
    (owner,) = trial.pair.list_owners()
    trial.apply(Trial.rejoin)
    journal = (trial.pair.logs / f"{owner}.journal.log").read_text(errors="replace")
    size, seconds = int(_RESYNC_SIZE.findall(journal)[-1]) / 1024, _RESYNC_TIME.findall(journal)[-1]
    return f"resynchronization of the lost primary under writes: {size:.0f} MiB in {seconds} s\n"


def _measure_fault(trial: Trial, fault: Callable[[Trial], None], client: Client, answers: list[float]) -> _Outcome:
    pair, start = trial.pair, time.monotonic()
    _wait_for_write(client)
    service = trial.apply(fault)
    _wait_for_write(client)
    history, (owner,) = client.history, pair.list_owners()
    violations = find_data_violations(history, pair.read_files(owner), "")
    assert not violations, "\n".join(map(str, violations))
    paused, resumed = _find_longest_gap((a.answered for a in history if a.acknowledged), start)
    address = _find_longest_gap(answers, start)[1]

    journal = (pair.logs / f"{owner}.journal.log").read_text(errors="replace")
    offset = pair.lab.measure_clock_offset(NODES[owner])

    def list_times(pattern: re.Pattern[str]) -> list[float]:
        times = (datetime.fromisoformat(found[1]).timestamp() + offset for found in pattern.finditer(journal))
        return [each for each in times if start < each < resumed]

    calls, detection = list_times(_HANDLER), 0.0
    if fault is Trial.lose_power:
        failover = trial.failovers[-1]
        detection = max([failover.fenced, *list_times(_DISCONNECTION)]) - failover.injected
    handler = sum(end - begin for begin, end in zip(calls[::2], calls[1::2], strict=True))
    service = 0.0 if client is trial.client else service
    return _Outcome(resumed - paused, resumed - address, service, detection, handler)


def _wait_for_write(client: Client) -> None:
    since = time.monotonic()
    wait_until(
        lambda: any(a.acknowledged and a.sent > since for a in client.history),
        "a write by the connected client",
        interval=0.5,
        timeout=RECOVERY_TIMEOUT,
    )


def _find_longest_gap(times: Iterable[float], start: float) -> tuple[float, float]:
    return max(pairwise(each for each in times if each > start), key=lambda gap: gap[1] - gap[0])


@contextmanager
def _connect_client(pair: Pair) -> Iterator[Client]:
    """Yield a client of the virtual IP that has TCP's default timeouts, and reconnects after an error."""

    def connect(_name: str) -> socket.socket:
        return pair.lab.connect(VIRTUAL_IP, PORT, RECOVERY_TIMEOUT)

    with closing(Ext4Store(pair.lab.shared_disk, connect)) as store, Client(store, ["address"], _INTERVAL) as client:
        yield client


@contextmanager
def _poll_address(pair: Pair) -> Iterator[list[float]]:
    """Yield a growing list of the times at which a node has answered at the virtual IP."""
    answers: list[float] = []
    stopped = threading.Event()

    def poll() -> None:
        while not stopped.wait(0.05):
            with suppress(OSError):
                try:
                    pair.lab.connect(VIRTUAL_IP, _CLOSED_PORT, 0.1).close()
                except ConnectionRefusedError:
                    answers.append(time.monotonic())

    thread = threading.Thread(target=poll)
    thread.start()
    try:
        yield answers
    finally:
        stopped.set()
        thread.join()


def _format_table(series: _Results) -> Iterator[str]:
    row = "{:<30}{:>7}{:>7}{:>7}{:>6}{:>15}{:>9}{:>11}{:>9}".format
    yield f"two virtual machines; seconds, as medians; drbd-utils' handler has a timeout of {_HANDLER_SECONDS} s"
    yield row("", "client", "best", "worst", "runs", "after address", "service", "detection", "handler")
    for (workload, fault, stack), runs in sorted(series.items(), key=lambda item: item[0][:2]):
        median = _Outcome(*map(statistics.median, zip(*map(astuple, runs))))
        pauses = [run.client for run in runs]
        client = (f"{seconds:.1f}" for seconds in (median.client, min(pauses), max(pauses)))
        parts = (f"{seconds:.1f}" if seconds else "-" for seconds in (median.service, median.detection, median.handler))
        yield row(f"{workload.upper()}, {fault}, {stack}", *client, len(runs), f"{median.after_address:.1f}", *parts)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--stack", action="append", choices=_STACKS)
    parser.add_argument("--workload", action="append", choices=_WORKLOADS)
    parser.add_argument("--fault", action="append", choices=_FAULT_NAMES)
    parser.add_argument("--runs", type=int, default=3, help="power losses of DRBD's primary (default 3)")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    selection = options.stack or _STACKS, options.workload or _WORKLOADS, options.fault or _FAULT_NAMES
    raise SystemExit(main(*selection, options.runs))
