"""The outage that a connected client sees when the other of two networks is down for 2 s, beside Pacemaker.

Both stacks use the corosync.conf that `cluster init` writes for two links. hashell has token 300 and its lease, and
Pacemaker has Corosync's default of 3000.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Sequence
from dataclasses import dataclass

from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS
from tests.lab.harness import peerlab, web_service
from tests.lab.harness.two_networks import DOWN_SECONDS, TwoNetworkLab, switch_off, unplug_holder

_COROSYNC_TOKEN_MS = 3000
_FAULTS = {"network": switch_off, "holder's cable": unplug_holder}
# hashell avoids a link for 10 s after its return. Each run waits for that, so that it begins on link 0.
# Link 1 fails within that time, so both faults hit the link that carries the ring.
_AVOIDED_SECONDS = 11.0


@dataclass(frozen=True)
class _Series:
    gaps: dict[str, list[float]]  #: by row
    power_cycles: int


def main(runs: int) -> int:
    """Measure both stacks and print the table."""
    if why := peerlab.missing():
        print(f"skipped the benchmark of two links: {why}")
        return 0
    with TwoNetworkLab.start(FAST_TOKEN_MS) as lab:
        hashell = _measure(lab, runs, _AVOIDED_SECONDS)
    with TwoNetworkLab.start(_COROSYNC_TOKEN_MS, real=True) as lab:
        pacemaker = _measure(lab, runs, 0.0)
    print(f"\nlongest gap between answers on the other network, in seconds; each fault lasts {DOWN_SECONDS:.0f} s")
    print(f"median and range of {runs} runs")
    print(f"{'':<28}{'hashell':>20}{'Pacemaker':>20}")
    for row, gaps in hashell.gaps.items():
        print(f"{row:<28}{_format_gaps(gaps):>20}{_format_gaps(pacemaker.gaps[row]):>20}")
    print(f"{'nodes fenced in all runs':<28}{hashell.power_cycles:>20}{pacemaker.power_cycles:>20}")
    print(f"load average {web_service.load():.1f}")
    return 0


def _measure(lab: TwoNetworkLab, runs: int, pause: float) -> _Series:
    gaps: dict[str, list[float]] = {}
    for name, fault in _FAULTS.items():
        for _ in range(runs):
            for link in (0, 1):
                outage = lab.interrupt(link, fault)
                gaps.setdefault(f"link {link}: {name} down", []).append(outage.down)
                gaps.setdefault(f"link {link}: {name} back", []).append(outage.back)
                print(f"  link {link}, {name}: {outage.down:.2f} s, then {outage.back:.2f} s", flush=True)
            time.sleep(pause)
    return _Series(gaps, len(lab.power.asked))


def _format_gaps(gaps: Sequence[float]) -> str:
    return f"{statistics.median(gaps):.2f} ({min(gaps):.2f}-{max(gaps):.2f})"
