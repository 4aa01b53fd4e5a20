"""Run the next batch of cluster or noise seeds that no earlier batch has covered.

`make simulation-portion` and `make simulation-noise`
"""

from __future__ import annotations

import argparse
import os
import signal
import sys
import time
from datetime import date
from functools import partial
from pathlib import Path

from hashell.system.atomicfile import write_atomically
from tests.simulation import noise
from tests.simulation.batches import Batch, Record, version
from tests.simulation.cluster_scenario import FAILED
from tests.simulation.combined_scenario import FIRST_COMBINED_SEED, list_labels
from tests.simulation.forks import MEETINGS, ClusterPool, failures
from tests.simulation.reduction import classify, find_failure, reduce_script
from tests.simulation.scenario_files import read_script
from tests.simulation.script import Script, ScriptError
from tests.simulation.waivers import Coverage
from tests.support.combinations import RECORDS, Meetings

_BLOCK = 50  #: clusters for each process before they are written down; all wait for the last of them


def reduce_file(path: Path) -> bool:
    """Write the reduced form of a failing scenario beside it, and print that. Return False if it does not fail."""
    print(f"Reducing {path}", file=sys.stderr, flush=True)
    script = read_script(path)
    if not script.steps:
        raise ScriptError(f"{path} has no steps")

    def run(candidate: Script) -> str:
        if sys.stderr.isatty():
            print(f"trying {len(candidate.steps)} steps\x1b[K", end="\r", file=sys.stderr, flush=True)
        return find_failure(candidate)

    script, failure = reduce_script(script, run)
    if not failure:
        print(f"{path} does not fail")
        return False
    target, text = path.with_name(f"{path.stem}-reduced.scenario"), f"# {failure}\n{script}"
    write_atomically(target, text)
    print(f"{target}:\n{text}", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.simulation", description=__doc__)
    parser.add_argument("--noise", action="store_true", help="hours in which nothing is broken, and nothing may happen")
    parser.add_argument("--minutes", type=float, default=110.0, help="how long this batch may take")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="processes")
    parser.add_argument("--record", type=Path, help="the file that adds the batches up (default: in build/records)")
    parser.add_argument(
        "--first-seed", type=int, help=f"skip lower seeds (default for clusters: {FIRST_COMBINED_SEED})"
    )
    parser.add_argument("--count", type=int, default=sys.maxsize, help="stop after this many seeds")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--reduce", type=Path, metavar="FILE", help="only reduce this failing scenario")
    mode.add_argument("--pairs", action="store_true", help="only list the pairs of choices that have never met")
    parser.add_argument("--no-reduce", action="store_true", help="do not reduce the first failure of each kind")
    given = parser.parse_args()
    for name in ("jobs", "count", "minutes"):
        if getattr(given, name) <= 0:
            parser.error(f"--{name} must be positive")
    if (given.first_seed or 0) < 0:
        parser.error("--first-seed must not be negative")
    if given.record and given.record.is_dir():
        parser.error(f"--record: {given.record} is a directory; name a file")
    if given.pairs:
        print(Meetings(MEETINGS).describe(list_labels()))
        return 0
    if given.reduce:
        try:
            return 0 if reduce_file(given.reduce) else 1
        except (OSError, ScriptError) as error:
            parser.error(str(error))
    return _run_batch(given)


def _run_batch(given: argparse.Namespace) -> int:
    """Run new seeds, reduce the first failure of each kind, and return the exit status."""
    if given.first_seed is None:
        given.first_seed = 0 if given.noise else FIRST_COMBINED_SEED
    what, block = ("hours of noise", 1) if given.noise else ("clusters", _BLOCK)
    action = (lambda seed: partial(noise.hour, seed)) if given.noise else ClusterPool().trouble
    name = "noise" if given.noise else "combinations" if given.first_seed >= FIRST_COMBINED_SEED else "portions"
    record, code = Record(given.record or RECORDS / f"{name}.tsv"), version()
    kinds: dict[str, int] = {}
    coverage = Coverage()
    end = time.monotonic() + 60 * given.minutes
    remaining, lowest = given.count, max(record.next_seed, given.first_seed)
    try:
        while remaining > 0 and time.monotonic() < end:
            first = max(record.next_seed, given.first_seed)
            seeds = range(first, first + min(remaining, block * given.jobs))
            remaining -= len(seeds)
            failed = []
            for seed, failure in failures(action, seeds, given.jobs, coverage):
                if failure:
                    print(f"seed {seed}: {failure}", flush=True)
                    kinds.setdefault(classify(failure), seed)
                    failed.append(seed)
                if sys.stderr.isatty():
                    print(f"seed {seed}", end="\r", file=sys.stderr, flush=True)
            record.add(Batch(first, seeds[-1], code, date.today().isoformat(), tuple(sorted(failed))))
    except KeyboardInterrupt:
        resumed = max(record.next_seed, given.first_seed)
        print(f"Interrupted. The next batch repeats the seeds from {resumed}, which are not recorded yet.", flush=True)
        raise
    print(f"Ran seeds {lowest} to {record.next_seed - 1}.")
    print(record.sum(what), flush=True)
    if name == "combinations":
        print(coverage.describe(), flush=True)
    for path in (FAILED / f"seed-{seed}.scenario" for seed in kinds.values()):
        if not (given.noise or given.no_reduce) and path.exists():
            reduce_file(path)
    return 1 if kinds else 0


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
