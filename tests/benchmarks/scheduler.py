"""hashell's scheduler and crm_simulate on the same generated clusters, as a table of ratios.

    python -m tests.benchmarks.scheduler [--quick] [--limit SECONDS]

`ratio` is hashell's time divided by Pacemaker's. Memory is the peak of the process, which inherits this program's own
size as its minimum. A run that exceeds the limit is shown as the limit with a `>`. Python's byte code is kept between
runs, as in an installation.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from tests.benchmarks.generated import STATES
from tests.lab.harness.peerlab import PEERLAB, missing

_SIZES = ((100, 4), (1000, 16), (5000, 32))
_SMALL_RUNS = 9


@dataclass(frozen=True)
class Measured:
    """Seconds of wall clock and MiB of peak memory; `ended` is False when the limit was reached."""

    seconds: float
    memory: float
    ended: bool = True

    def text(self) -> str:
        return f"{'' if self.ended else '>'}{self.seconds:.2f}"


@dataclass(frozen=True)
class Case:
    """One line of the table."""

    name: str
    resources: int
    nodes: int
    state: str
    args: tuple[str, ...]
    chained: bool = False


def cases(quick: bool) -> list[Case]:
    """Return the cases, smallest first."""
    found = []
    for resources, nodes in _SIZES[:1] if quick else _SIZES:
        for state in STATES:
            name = f"{resources}x{nodes} {state}"
            found.append(Case(name, resources, nodes, state, ("-R",)))
            if resources == 1000:
                found.append(Case(f"{name}, -S", resources, nodes, state, ("-S",)))
    chain = (99, 4) if quick else (999, 16)
    found.append(Case(f"{chain[0]}x{chain[1]} chained", *chain, STATES[0], ("-R",), chained=True))
    return found


def _run(command: list[str], folder: Path, limit: float) -> Measured:
    """Run the command once, taking its peak memory from wait4."""
    began = time.monotonic()
    environ = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    with subprocess.Popen(
        command, cwd=folder, env=environ, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True
    ) as process:
        deadline = began + limit
        while True:
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                process.returncode = os.waitstatus_to_exitcode(status)
                if process.returncode:  # A run that failed early would look fast.
                    raise subprocess.CalledProcessError(process.returncode, command)
                return Measured(time.monotonic() - began, usage.ru_maxrss / 1024)
            if time.monotonic() > deadline:
                os.killpg(process.pid, 9)
                _pid, _status, usage = os.wait4(process.pid, 0)
                process.returncode = -9
                return Measured(limit, usage.ru_maxrss / 1024, ended=False)
            time.sleep(0.005)


def _generate(folder: Path, case: Case) -> None:
    size = (str(folder / "c.xml"), str(case.resources), str(case.nodes), case.state)
    link = "chained" if case.chained else "apart"
    subprocess.run([sys.executable, "-m", "tests.benchmarks.generated", *size, link], check=True)


def measure(case: Case, limit: float) -> tuple[Measured, Measured]:
    """Return the results of hashell and Pacemaker: one run each, or medians for small clusters."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        _generate(folder, case)
        # A crm_simulate that is killed leaves its shadow CIB, which must not fill the lab's image. /w is `folder`.
        peer = [str(PEERLAB), "tool", "env", "CIB_shadow_dir=/w", "crm_simulate", "-x", "c.xml", *case.args]
        runs = _SMALL_RUNS if case.resources <= 100 else 1
        pairs = [(_run_hashell(folder, case, limit), _run(peer, folder, limit)) for _ in range(runs)]
    ours, theirs = (sorted(side, key=lambda measured: measured.seconds) for side in zip(*pairs))
    return ours[len(ours) // 2], theirs[len(theirs) // 2]


def _run_hashell(folder: Path, case: Case, limit: float) -> Measured:
    program = Path(sys.executable).with_name("hashell")
    return _run([str(program), "simulate", "-x", str(folder / "c.xml"), *case.args], folder, limit)


def _growth(seconds: dict[str, float], limit: float) -> None:
    """Print how hashell's time grows from 1000 to 5000 resources on the same number of nodes."""
    for state in STATES:
        small = seconds.get(f"1000x16 {state}")
        if small:
            with tempfile.TemporaryDirectory() as name:
                case = Case(f"5000x16 {state}", 5000, 16, state, ("-R",))
                _generate(Path(name), case)
                large = _run_hashell(Path(name), case, limit).seconds
            print(
                f"5000x16 {state}, hashell: {large:.2f} s, {large / small:.1f} times that of 1000x16 "
                "(resources x log resources: 6.2 times)"
            )


def _lab_start(folder: Path) -> float:
    """Return the lab's overhead for starting a program, which each Pacemaker run includes."""
    runs = sorted(_run([str(PEERLAB), "tool", "true"], folder, 60.0).seconds for _ in range(_SMALL_RUNS))
    return runs[len(runs) // 2]


def main(quick: bool = False, limit: float = 120.0) -> int:
    """Print the table, and return 0 if it could be measured."""
    reason = missing()
    if reason:
        print(f"scheduler: skipped, {reason}")
        return 0
    print(f"{'':<36}{'seconds':^27}{'peak MiB':^20}".rstrip())
    print(f"{'resources x nodes':<36}{'hashell':>9}{'Pacemaker':>10}{'ratio':>8}{'hashell':>10}{'Pacemaker':>10}")
    seconds: dict[str, float] = {}
    for case in cases(quick):
        ours, theirs = measure(case, limit)
        seconds[case.name] = ours.seconds
        ratio = f"{'<' if not theirs.ended else ''}{ours.seconds / theirs.seconds:.2f}"
        print(
            f"{case.name:<36}{ours.text():>9}{theirs.text():>10}{ratio:>8}{ours.memory:>10.0f}{theirs.memory:>10.0f}",
            flush=True,
        )
    _growth(seconds, limit)
    print(
        f"limit of one run {limit:.0f} s; Pacemaker's times include the lab's overhead of "
        f"{_lab_start(Path.cwd()):.2f} s"
    )
    return 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="the small cluster only")
    parser.add_argument("--limit", type=float, default=120.0, help="seconds for one run")
    chosen = parser.parse_args()
    sys.exit(main(chosen.quick, chosen.limit))
