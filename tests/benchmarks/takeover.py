"""The time from a power loss to the first response from another node, for a client that polls every 10 ms.

Both stacks run on three hosts with the same ring, configuration and fence agent. The service is warm (the web server
runs everywhere and its address moves) or cold (both start in sequence). In every second run, the lost node is the DC.
The load average is shown too, because all hosts share one machine.

Losing the DC takes a little longer, because the election and the survivors' joins compete with the start for CPU time.
hashell does not delay the election, because fencing and everything else that needs a DC would wait.
"""

from __future__ import annotations

import contextlib
import statistics
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

from tests.lab.harness import peerlab
from tests.lab.harness.hogs import hogs
from tests.lab.harness.web_service import COLD, WARM, Ring, Takeover, WebServiceLab, load

SERVICES = {"warm": WARM, "cold": COLD}
STACKS = {"hashell": False, "Corosync + Pacemaker": True}
TOKEN = 300
BUSY = 10  #: processes that do nothing but compute
_CALM = 2.0  #: seconds between a restored cluster and the next loss
_NEARLY, _RISE = 0.95, 300.0  #: of the load that is wanted, and seconds within which the average has risen to that


@dataclass(frozen=True)
class Case:
    transport: str
    service: str
    busy: int = 0

    def __str__(self) -> str:
        return f"{self.transport}, {self.service}{f', {self.busy} busy processes' if self.busy else ''}"


CASES = (Case("knet", "warm"), Case("udpu", "warm"), Case("knet", "cold"), Case("knet", "warm", BUSY))


@dataclass
class Row:
    """The losses of one stack in one case, grouped by whether the DC was lost."""

    stack: str
    case: Case
    losses: dict[bool, list[Takeover]] = field(default_factory=lambda: {False: [], True: []})

    def gaps(self, dc: bool) -> list[float]:
        return sorted(one.gap for one in self.losses[dc])


def main(runs: int) -> int:
    """Print the table, or why the lab cannot run, and return 0."""
    if why := peerlab.missing():
        print(f"skipped the takeover benchmark: {why}")
        return 0
    rows = [measure(stack, case, runs) for case in CASES for stack in STACKS]
    print(f"\nseconds without an answer after a power loss, token {TOKEN} ms, knet encrypted; ratio to Pacemaker")
    print(f"{'':<60} {'losses':>6} {'median':>7} {'worst':>6} {'ratio':>5} {'load':>5}")
    for row in rows:
        for dc in (False, True):
            reference = next(r for r in rows if r.case == row.case and STACKS[r.stack]).gaps(dc)
            print(line(row, dc, reference))
    return 0


def line(row: Row, dc: bool, reference: list[float]) -> str:
    name = f"{row.stack}, {row.case}{', the DC' if dc else ''}"
    gaps = row.gaps(dc)
    if not gaps:
        return f"{name:<60} {0:>6}"
    median = statistics.median(gaps)
    ratio = f"{median / statistics.median(reference):5.2f}" if reference else "    -"
    load = statistics.fmean(one.load for one in row.losses[dc])
    return f"{name:<60} {len(gaps):>6} {median:7.2f} {gaps[-1]:6.2f} {ratio} {load:5.1f}"


def measure(stack: str, case: Case, runs: int) -> Row:
    """Measure `runs` losses of the active host, which is the DC in every second run."""
    row = Row(stack, case)
    with (
        WebServiceLab.up(Ring(case.transport, TOKEN), SERVICES[case.service], real=STACKS[stack]) as lab,
        busy(case.busy),
    ):
        for run in range(runs):
            lab.restore()
            wants_dc, dc = bool(run % 2), lab.dc()
            lab.move(dc if wants_dc else next(host for host in lab.nodes if host is not dc))
            lab.wait_idle()
            time.sleep(_CALM)
            victim, is_dc = lab.active(), lab.active() is lab.dc()
            found = lab.lose(victim)
            row.losses[is_dc].append(found)
            print(
                f"  {stack}, {case}: {found.gap:.2f} s{' (the DC)' if is_dc else ''}, load {found.load:.1f}", flush=True
            )
    return row


@contextlib.contextmanager
def busy(count: int) -> Iterator[None]:
    """Start the given number of busy processes, and wait until the load average shows them."""
    with hogs(count):
        peerlab.wait_for(f"a load of {count}", lambda: load() >= _NEARLY * count, _RISE)
        yield
