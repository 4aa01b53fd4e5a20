"""Run the next batch of cluster or noise seeds that no earlier batch has covered.

`make simulation-portion` and `make simulation-noise`
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from datetime import date
from functools import partial
from pathlib import Path

from tests.simulation import noise
from tests.simulation.batches import Batch, Record, version
from tests.simulation.cluster_scenario import FIRST_GUEST_SEED
from tests.simulation.forks import ClusterPool, failures

_BLOCK = 50  #: clusters for each process before they are written down; all wait for the last of them
_RECORDS = Path(__file__).resolve().parents[2] / "build" / "records"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.simulation", description=__doc__)
    parser.add_argument("--noise", action="store_true", help="hours in which nothing is broken, and nothing may happen")
    parser.add_argument("--minutes", type=float, default=110.0, help="how long this batch may take")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="processes")
    parser.add_argument("--record", type=Path, help="the file that adds the batches up (default: in build/records)")
    parser.add_argument("--first-seed", type=int, help=f"skip lower seeds (default for clusters: {FIRST_GUEST_SEED})")
    parser.add_argument("--count", type=int, default=sys.maxsize, help="stop after this many seeds")
    given = parser.parse_args()
    if given.first_seed is None:
        given.first_seed = 0 if given.noise else FIRST_GUEST_SEED
    what, block = ("hours of noise", 1) if given.noise else ("clusters", _BLOCK)
    action = (lambda seed: partial(noise.hour, seed)) if given.noise else ClusterPool().trouble
    record, code = Record(given.record or _RECORDS / ("noise.tsv" if given.noise else "portions.tsv")), version()
    end = time.monotonic() + 60 * given.minutes
    remaining = given.count
    while remaining > 0 and time.monotonic() < end:
        first = max(record.next_seed, given.first_seed)
        seeds = range(first, first + min(remaining, block * given.jobs))
        remaining -= len(seeds)
        found = dict(failures(action, seeds, given.jobs))
        failed = tuple(seed for seed in seeds if found[seed])
        for seed in failed:
            print(f"seed {seed}: {found[seed]}", flush=True)
        record.add(Batch(first, seeds[-1], code, date.today().isoformat(), failed))
    print(record.sum(what))


if __name__ == "__main__":
    main()
