"""hashell and Pacemaker with three members and many remote nodes: a clone on all, and the recovery of a lost node.

    python -m tests.benchmarks.remotes [--ours] [--theirs] [REMOTES…]

The remote nodes are real connections to one process (`remotefleet.py`) whose agents do nothing, so only the members are
measured: the time until all instances run, the time from the loss of a node to the last action of its recovery
(including a fencing that does nothing), late connection monitors, the size of the CIB, and each member's memory and
idle CPU time. `work`, the members' total CPU time until all instances run, depends least on other load. `fleet` is
the remote nodes' CPU time, shown separately because a real cluster would spend it on other hosts.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.benchmarks import memory
from tests.benchmarks.remotemembers import Embedded, Members, Pacemakers
from tests.benchmarks.web import processor_seconds
from tests.lab.harness import peerlab
from tests.support.patience import WaitTimeout, until

#: Seconds between two monitors of a connection, and by how many one has to be late to count.
_INTERVAL, _LATE = 10.0, 1.0
_IDLE_SECONDS = 30.0
_LIMIT = 900.0


@dataclass
class Fleet:
    """The remote nodes, and the requests that they have received with time and node."""

    names: list[str]
    seen: list[tuple[float, str, str]] = field(default_factory=list)

    async def start(self, members: Members) -> asyncio.subprocess.Process:
        command, environment = members.fleet()
        pipe = asyncio.subprocess.PIPE
        process = await asyncio.create_subprocess_exec(*command, *self.names, stdin=pipe, stdout=pipe, env=environment)
        assert process.stdout is not None
        if await process.stdout.readline() != b"ready\n":
            raise RuntimeError("the remote nodes did not start")
        return process

    async def listen(self, output: asyncio.StreamReader) -> None:
        while line := await output.readline():
            when, node, what = line.decode().strip().split(" ", 2)
            self.seen.append((float(when), node, what))

    def actions(self, since: float = 0.0) -> list[tuple[float, str, str]]:
        """Return all actions except the recurring monitors of connections."""
        return [found for found in self.seen if found[0] >= since and not found[2].startswith("poke ")]

    def monitored(self, since: float = 0.0) -> set[str]:
        """Return the nodes on which the clone runs and is monitored."""
        return {node for _, node, what in self.actions(since) if what.startswith("monitor web") and what[-2:] != " 0"}

    def delays(self) -> list[float]:
        """Return the seconds by which each connection monitor was late."""
        return [float(what.split()[1]) - _INTERVAL for _, _, what in self.seen if what.startswith("poke ")]


@dataclass
class Figures:
    """One line of the table."""

    whose: str
    remotes: int
    start: float = 0.0
    work: float = 0.0
    fleet: float = 0.0
    recovery: float = 0.0
    fenced: float = 0.0
    late: int = 0
    pokes: int = 0
    latest: float = 0.0
    cib: float = 0.0
    pss: float = 0.0
    processor: float = 0.0
    load: float = 0.0

    def line(self) -> str:
        return (
            f"{self.whose:<9} {self.remotes:>7} {self.start:>9.1f} {self.work:>7.1f} {self.fleet:>7.1f} "
            f"{self.recovery:>9.2f} {self.fenced:>8.2f} {self.late:>5} {self.pokes:>5} {self.latest:>8.2f} "
            f"{self.cib:>7.0f} {self.pss:>7.1f} {self.processor:>6.1f} {self.load:>5.1f}"
        )


_HEAD = (
    f"{'members':<9} {'remotes':>7} {'all run s':>9} {'work s':>7} {'fleet s':>7} {'recover s':>9} {'fenced s':>8} "
    f"{'late':>5} {'of':>5} {'latest s':>8} {'CIB kB':>7} {'PSS MiB':>7} {'idle %':>6} {'load':>5}"
)


def configuration(names: list[str], address: str, port: int) -> str:
    lines = [
        "property stonith-enabled=true load-threshold=10000%",  # others may load this machine
        f'primitive fleet stonith:fence_fleet params pcmk_host_check=static-list pcmk_host_list="{" ".join(names)}"',
        f"primitive web ocf:pacemaker:Dummy op monitor interval={_INTERVAL:g}s timeout=20s",
        "clone webs web",
    ]
    lines += [
        f"primitive {name} ocf:pacemaker:remote params server={address} port={port + place} "
        f"op monitor interval={_INTERVAL:g}s timeout=20s op start interval=0 timeout=60s"
        for place, name in enumerate(names, 1)
    ]
    return "\n".join(lines) + "\n"


async def measure(whose: str, members: Members, remotes: int) -> Figures:
    """Measure all figures for one number of remote nodes."""
    figures = Figures(whose, remotes)
    fleet = Fleet([f"remote{number}" for number in range(1, remotes + 1)])
    process = await fleet.start(members)
    assert process.stdout is not None
    listener = asyncio.create_task(fleet.listen(process.stdout))
    try:
        await members.start()
        await _start(members, fleet, process, figures)
        await _measure_idle(members, figures)
        await _lose_one(members, fleet, process, figures)
    finally:
        await members.stop()
        if process.stdin is not None:
            process.stdin.close()
        await process.wait()
        await listener
    return figures


async def _start(members: Members, fleet: Fleet, process: asyncio.subprocess.Process, figures: Figures) -> None:
    everything = [pid for pids in members.processes() for pid in pids]
    theirs = members.fleet_processes(process.pid)
    loading, used, used_there = time.monotonic(), processor_seconds(everything), processor_seconds(theirs)
    await members.load(configuration(fleet.names, members.address, members.port))
    began = time.monotonic()
    print(f"  configured in {began - loading:.1f} s", flush=True)
    await until(lambda: len(fleet.monitored()) == len(fleet.names), "all run", interval=0.1, timeout=_LIMIT)
    print("  all run", flush=True)
    await members.settled()
    figures.start = fleet.actions()[-1][0] - began
    figures.work = processor_seconds(everything) - used
    figures.fleet = processor_seconds(theirs) - used_there


async def _measure_idle(members: Members, figures: Figures) -> None:
    processes = members.processes()
    everything = [pid for pids in processes for pid in pids]
    figures.cib = await members.cib() / 1000
    figures.pss = sum(memory.measure(pids).pss for pids in processes) / len(processes)
    used, since = processor_seconds(everything), time.monotonic()
    await asyncio.sleep(_IDLE_SECONDS)
    figures.processor = 100 * (processor_seconds(everything) - used) / (time.monotonic() - since) / len(processes)


async def _lose_one(members: Members, fleet: Fleet, process: asyncio.subprocess.Process, figures: Figures) -> None:
    lost = fleet.names[len(fleet.names) // 2]
    since = time.monotonic()
    assert process.stdin is not None
    process.stdin.write(f"lose {lost}\n".encode())
    await until(lambda: lost in fleet.monitored(since), "the lost one is back", interval=0.1, timeout=_LIMIT)
    print("  the lost one is back", flush=True)
    await members.settled()
    figures.recovery = fleet.actions(since)[-1][0] - since
    figures.fenced = next(when for when, _, what in fleet.actions(since) if what == "reboot") - since
    delays = fleet.delays()
    figures.late, figures.pokes = sum(delay > _LATE for delay in delays), len(delays)
    figures.latest, figures.load = max(delays, default=0.0), os.getloadavg()[0]


def _measure_hashell(remotes: int) -> Figures:
    with tempfile.TemporaryDirectory(prefix="hashell-bench-") as folder:
        return asyncio.run(measure("hashell", Embedded(Path(folder)), remotes))


def _measure_pacemaker(remotes: int) -> Figures:
    return asyncio.run(measure("Pacemaker", Pacemakers(), remotes))


def main(counts: list[int] | None = None, *, ours: bool = True, theirs: bool = True) -> int:
    """Print the table. If a cluster fails to converge, report that and skip larger ones of its stack."""
    why = peerlab.missing() if theirs else ""
    if why:
        print(f"skipped Pacemaker: {why}")
    print(f"three members and remote nodes, monitors every {_INTERVAL:g} s; memory and CPU time of one member")
    kinds = [_measure_hashell] * ours + [_measure_pacemaker] * (theirs and not why)
    found = []
    for remotes in counts or [20, 50, 100, 200]:
        for kind in list(kinds):
            try:
                found.append(kind(remotes))
            except (TimeoutError, WaitTimeout, peerlab.LabError):
                print(f"{kind.__name__.removeprefix('_measure_')}: timed out with {remotes} remote nodes", flush=True)
                kinds.remove(kind)
            else:
                print(f"  {found[-1].line()}", flush=True)
    print("\n".join([_HEAD, *(figures.line() for figures in found)]))
    return 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("remotes", nargs="*", type=int, metavar="REMOTES", help="how many; default 20 50 100 200")
    parser.add_argument("--ours", action="store_true", help="hashell only")
    parser.add_argument("--theirs", action="store_true", help="Pacemaker only")
    chosen = parser.parse_args()
    sys.exit(main(chosen.remotes, ours=not chosen.theirs, theirs=not chosen.ours))
