"""What a stall or a power loss of one node costs on the default timing of hashell and of Pacemaker.

One cluster carries a free virtual IP and an address that is tied to a promotable primary. To measure some stacks only,
without updating the figures: python -m tests.benchmarks.node_stalls hashell
"""

from __future__ import annotations

import argparse
import statistics
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import product

from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS
from tests.lab.harness import peerlab, stalls
from tests.lab.harness.peerlab import Host
from tests.lab.harness.stalls import Outcome, StallLab
from tests.lab.harness.web_service import Ring

_HASHELL_RING = Ring("knet", FAST_TOKEN_MS)
_COROSYNC_RING = Ring("knet", 3000, coefficient=650)  # Corosync's defaults: 3650 ms for three nodes
_STACKS = ("hashell", "pacemaker")
_STALL_SECONDS = (0.5, 1.0, 2.0, 4.0)
_FAULTS = {"frozen": stalls.freeze, "cut off": stalls.cut}
#: How long the fence device takes to switch a host off, and to report its power state.
_SWITCH_SECONDS, _STATUS_SECONDS = 3.0, 0.5
_OBSERVED_SECONDS = 2.0  # after a stall, even if the cluster is idle sooner


class _Role(StrEnum):
    ACTIVE = "active"  # runs the services and is not the DC
    STANDBY = "standby"  # is neither
    DC = "DC"  # also runs the services, which is the harder case


#: The active node and the standby alternate, so that one regains its budget while the other stalls.
_ROLE_SERIES = ((_Role.ACTIVE, _Role.STANDBY), (_Role.DC,))


@dataclass
class _Results:
    """The measurements of one stack."""

    stalls: dict[tuple[_Role, str, float], Outcome] = field(default_factory=dict)
    losses: list[Outcome] = field(default_factory=list)
    losses_without_state: list[Outcome] = field(default_factory=list)
    #: All fencing requests and restarts in the series of stalls, including late ones that belong to no row.
    disruptions: int = 0


def main(runs: int, stacks: Collection[str] = _STACKS) -> int:
    """Measure the stacks, with `runs` power losses per series, and print the tables."""
    if why := peerlab.missing():
        print(f"skipped the node stall benchmark: {why}")
        return 0
    results = {stack: _measure(stack, runs) if stack in stacks else _Results() for stack in _STACKS}
    print("\n".join(_format_stalls(results["hashell"], results["pacemaker"])))
    print("\n".join(_format_losses(*results.values())))
    return 0


def _measure(stack: str, runs: int) -> _Results:
    """Measure one stack.

    hashell gets a new cluster for each series. It limits the time that it spends on failover plans, so after many
    faults the benchmark would wait longer and longer for them.
    """
    results = _Results()
    if stack == "pacemaker":
        with _start(stack) as lab:
            for roles in _ROLE_SERIES:
                _measure_stalls(lab, stack, roles, results)
            results.losses = _measure_losses(lab, stack, runs)
        return results
    with _start(stack) as lab:
        results.losses = _measure_losses(lab, stack, runs)
    with _start(stack) as lab:  # Pacemaker never asks for the power state of a node in `pcmk_host_list`.
        lab.power.reports_state = False
        results.losses_without_state = _measure_losses(lab, f"{stack} without power state", runs)
    for roles in _ROLE_SERIES:
        with _start(stack) as lab:
            _measure_stalls(lab, stack, roles, results)
    return results


@contextmanager
def _start(stack: str) -> Iterator[StallLab]:
    real = stack == "pacemaker"
    ring = _COROSYNC_RING if real else _HASHELL_RING
    with StallLab.start(ring, real=real) as lab:
        lab.power.takes, lab.power.status_takes = _SWITCH_SECONDS, _STATUS_SECONDS
        yield lab


def _measure_stalls(lab: StallLab, stack: str, roles: Iterable[_Role], results: _Results) -> None:
    def count_disruptions() -> int:
        return len(lab.power.asked) + lab.count_unplanned_restarts()

    before = count_disruptions()
    for fault, seconds, role in product(_FAULTS, _STALL_SECONDS, roles):
        outcome = lab.stall(_FAULTS[fault], _prepare(lab, role), seconds, _OBSERVED_SECONDS)
        results.stalls[role, fault, seconds] = outcome
        print(f"  {stack}, {role} {fault} for {seconds} s: {_describe(outcome)}", flush=True)
    time.sleep(stalls.TOLERANCE)  # A hold that was never ended would expire now.
    results.disruptions += count_disruptions() - before


def _measure_losses(lab: StallLab, name: str, runs: int) -> list[Outcome]:
    outcomes = []
    for run in range(runs):
        role = _Role.DC if run % 2 else _Role.ACTIVE
        outcomes.append(lab.cut_power(_prepare(lab, role)))
        print(f"  {name}, power loss of the {role} node: {_describe(outcomes[-1])}", flush=True)
    return outcomes


def _prepare(lab: StallLab, role: _Role) -> Host:
    """Place the services as the role requires, and return the node to disturb once it is ready."""
    dc = lab.dc()
    members = sorted((host for host in lab.nodes if host is not dc), key=lambda host: host is not lab.primary())
    lab.place_services(dc if role is _Role.DC else members[0])
    victim = {_Role.ACTIVE: members[0], _Role.STANDBY: members[1], _Role.DC: dc}[role]
    lab.wait_until_ready(victim)
    return victim


def _describe(outcome: Outcome) -> str:
    gaps = f"free {outcome.free_gap:.2f} s, tied {outcome.tied_gap:.2f} s"
    return f"{gaps}, fenced {outcome.fencings}, restarts {outcome.restarts}, load {outcome.load:.1f}"


def _format_stalls(hashell: _Results, pacemaker: _Results) -> Iterator[str]:
    def format_worst(results: _Results, role: _Role) -> tuple[str, str]:
        outcomes = [(seconds, each) for (victim, _, seconds), each in results.stalls.items() if victim is role]
        if not outcomes:
            return "-", "-"
        free = max(each.free_gap for _, each in outcomes)
        # The tied address is down for as long as its own node stalls.
        tied = max(each.tied_gap - (0 if role is _Role.STANDBY else seconds) for seconds, each in outcomes)
        return f"{free:.2f}", f"{tied:.2f}"

    row = "{:<22}{:>13}{:>13}{:>16}{:>16}".format
    count, lengths = len(_FAULTS) * len(_STALL_SECONDS), f"{min(_STALL_SECONDS)} to {max(_STALL_SECONDS)} s"
    yield f"\nworst gap in {count} stalls of {lengths}, in seconds; at the tied address, beyond its node's stall"
    yield row("stalled node", "hashell free", "hashell tied", "Pacemaker free", "Pacemaker tied")
    for role in _Role:
        yield row(role, *format_worst(hashell, role), *format_worst(pacemaker, role))
    disruptions = [results.disruptions if results.stalls else "-" for results in (hashell, pacemaker)]
    yield "fencings, restarts and demotions: {} on hashell, {} on Pacemaker".format(*disruptions)


def _format_losses(hashell: _Results, pacemaker: _Results) -> Iterator[str]:
    series = {
        "hashell, device reports off": hashell.losses,
        "hashell, no power state": hashell.losses_without_state,
        "Pacemaker": pacemaker.losses,
    }
    yield f"\npower loss of the active node, every second time the DC; the device takes {_SWITCH_SECONDS:.0f} s"
    yield f"{'':<28}{'losses':>7}{'free':>7}{'worst':>7}{'tied':>7}{'worst':>7}{'fenced':>7}{'load':>7}"
    for name, outcomes in series.items():
        if outcomes:
            free, tied = [each.free_gap for each in outcomes], [each.tied_gap for each in outcomes]
            gaps = "".join(f"{statistics.median(values):7.2f}{max(values):7.2f}" for values in (free, tied))
            fencings, load = sum(each.fencings for each in outcomes), statistics.fmean(each.load for each in outcomes)
            yield f"{name:<28}{len(outcomes):7}{gaps}{fencings:7}{load:7.1f}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("stacks", nargs="+", choices=_STACKS)
    parser.add_argument("--runs", type=int, default=5, help="power losses per series (default 5)")
    options = parser.parse_args()
    raise SystemExit(main(options.runs, options.stacks))
