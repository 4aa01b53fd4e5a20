"""How soon a client that awaits a reply gets an error after its virtual IP has moved, beside Pacemaker.

The time counts from the kernel's report of the address on its new node, or from the fault. The client has default
socket options.
"""

from __future__ import annotations

import math
import re
import statistics
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS
from hashell.stack.tickle.tracker import RETRY_SECONDS
from tests.lab.harness import pausing, peerlab, web_service
from tests.lab.harness.peerlab import LabError, wait_for
from tests.lab.harness.waiting_clients import WaitingClients, start_server
from tests.lab.harness.web_service import ADDRESS, WARM, Ring, WebServiceLab

_COROSYNC_TOKEN_MS = 3000
_LONGEST_SECONDS = 5.0
# Each of Pacemaker's runs lasts for `_LONGEST_SECONDS`, because nothing ends its client's wait.
_MOST_PEER_RUNS = 2
_MANY = 10_000
_AGE_SECONDS = 2.0  # of the newest connection at the fault
_COST_SECONDS = 12.0


@dataclass(frozen=True)
class _Release:
    seconds: float  #: until the last client had its error; infinite if that took over `_LONGEST_SECONDS`
    since_fault: float  #: the same, but counted from the fault
    waiting: int  #: the clients that had no error by then
    outage: float  #: of a client that polls with new connections


def _move(lab: WebServiceLab) -> None:
    lab.move(next(host for host in lab.nodes if host is not lab.active()))


def _cut_power(lab: WebServiceLab) -> None:
    lab.lose(lab.active())


_FAULTS = {"move": _move, "power loss": _cut_power}


def main(runs: int) -> int:
    """Measure both stacks and print the tables."""
    if why := peerlab.missing():
        print(f"skipped the waiting client benchmark: {why}")
        return 0
    peer_runs = min(runs, _MOST_PEER_RUNS)
    with WebServiceLab.up(Ring("knet", FAST_TOKEN_MS), WARM) as lab:
        costs = _measure_costs(lab)  # first, because tickles continue for a while after a move
        hashell = _measure_series(lab, runs)
        many_moved = _measure(lab, _move, _MANY)
        many = [_measure(lab, _cut_power, _MANY) for _ in range(runs)]
    with WebServiceLab.up(Ring("knet", _COROSYNC_TOKEN_MS), WARM, real=True) as lab:
        pacemaker = _measure_series(lab, peer_runs)
        peer_many = [_measure(lab, _cut_power, _MANY) for _ in range(runs)]
    print("\nseconds from the address's start until a waiting client gets an error, and a polling client's outage")
    print(f"medians of {runs} runs, and of {peer_runs} for Pacemaker; {_MANY} clients once")
    print(f"{'':<28}{'hashell':>8}{'worst':>10}{'outage':>8}{'Pacemaker':>11}{'outage':>8}")
    for name in _FAULTS:
        print(_format_row(name, hashell[name], pacemaker[name]))
    print(_format_row(f"move, last of {_MANY}", [many_moved], []))
    print(f"\nseconds from a power loss until the last of {_MANY} waiting clients gets an error")
    print(f"medians of {runs} runs; the power is cut {_AGE_SECONDS:.0f} s after the last connection opens")
    print(f"{'':<28}{'median':>8}{'range':>16}{'most left waiting':>21}")
    print(_format_many("hashell", many))
    print(_format_many("Pacemaker", peer_many))
    print(f"none: clients still waited {_LONGEST_SECONDS:.0f} s after the address's start")
    print(f"\n{'tickle daemon of the holder':<28}{'CPU %':>8}{'PSS MiB':>10}")
    for name, (share, memory) in costs.items():
        print(f"{name:<28}{share:8.2f}{memory:10.1f}")
    print(f"load average {web_service.load():.1f}")
    return 0


def _measure_series(lab: WebServiceLab, runs: int) -> dict[str, list[_Release]]:
    return {name: [_measure(lab, fault, 1) for _ in range(runs)] for name, fault in _FAULTS.items()}


def _measure(lab: WebServiceLab, fault: Callable[[WebServiceLab], None], count: int) -> _Release:
    start_server(lab.active())
    with WaitingClients(lab.hosts) as clients:
        waits = [clients.connect(ADDRESS) for _ in range(count)]
        time.sleep(_AGE_SECONDS)
        began = time.monotonic()
        fault(lab)
        started = wait_for("the address's start", lambda: clients.starts.get(ADDRESS), 60)
        with suppress(LabError):
            wait_for(
                "the errors", lambda: all(wait.ended for wait in waits), started + _LONGEST_SECONDS - time.monotonic()
            )
        ends = [wait.ended or math.inf for wait in waits]
        outage = web_service.find_longest_gap(lab.visits(), began)
    lab.restore()
    return _Release(max(ends) - started, max(ends) - began, ends.count(math.inf), outage)


def _measure_costs(lab: WebServiceLab) -> dict[str, tuple[float, float]]:
    """Return the daemon's share of a CPU in percent and its memory, while the polling client opens connections."""
    start_server(lab.active())
    process = Path(f"/proc/{pausing.daemon(lab.active(), 'hashelld-tickle')}")

    def read_cpu_seconds() -> float:
        return int((process / "schedstat").read_text().split()[0]) / 1e9

    costs = {}
    for count in (0, _MANY):
        with WaitingClients() as clients:
            for _ in range(count):
                clients.connect(ADDRESS)
            time.sleep(RETRY_SECONDS + _AGE_SECONDS if count else 0)  # a burst of connections causes scans
            before = read_cpu_seconds()
            time.sleep(_COST_SECONDS)
            share = 100 * (read_cpu_seconds() - before) / _COST_SECONDS
            kilobytes = re.findall(r"^Pss: *(\d+)", (process / "smaps_rollup").read_text(), re.MULTILINE)[0]
            costs[f"{count} waiting clients"] = share, int(kilobytes) / 1024
    return costs


def _format_many(name: str, releases: list[_Release]) -> str:
    def format_seconds(seconds: float) -> str:
        return f"{seconds:.2f}" if math.isfinite(seconds) else "none"

    times = [each.since_fault for each in releases]
    spread = f"{format_seconds(min(times))} to {format_seconds(max(times))}" if math.isfinite(min(times)) else "-"
    waiting = max(each.waiting for each in releases)
    return f"{name:<28}{format_seconds(statistics.median(times)):>8}{spread:>16}{waiting:>21}"


def _format_row(name: str, hashell: list[_Release], pacemaker: list[_Release]) -> str:
    def format_seconds(seconds: float) -> str:
        return f"{seconds:.2f}" if math.isfinite(seconds) else f"over {_LONGEST_SECONDS:.0f} s"

    def format_medians(releases: list[_Release]) -> tuple[str, str]:
        if not releases:
            return "-", "-"
        seconds, outages = [each.seconds for each in releases], [each.outage for each in releases]
        return format_seconds(statistics.median(seconds)), f"{statistics.median(outages):.2f}"

    (median, outage), (peer, peer_outage) = format_medians(hashell), format_medians(pacemaker)
    worst = max(each.seconds for each in hashell)
    return f"{name:<28}{median:>8}{format_seconds(worst):>10}{outage:>8}{peer:>11}{peer_outage:>8}"
