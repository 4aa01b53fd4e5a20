"""Inject overlapping faults into real daemons on lab hosts, and check the cluster from outside after each round.

A seed fixes the cluster, the operations and the faults, but not the timing.
"""

from __future__ import annotations

import argparse
import fnmatch
import shlex
import signal
import sys
import textwrap
import time

from tests.faults import plan
from tests.faults.runner import MEETINGS, format_replay, run_rounds
from tests.faults.scripts import REPRODUCTIONS, SCRIPTS
from tests.faults.topology import REMOTE, TOPOLOGIES, Topology
from tests.lab.harness import peerlab
from tests.support import prerequisites
from tests.support.combinations import Meetings

_PROGRAMS = {**peerlab.REQUIRED_PROGRAMS, "fsfreeze": "util-linux", "nft": "nftables", "prlimit": "util-linux"}
# Together they have a voter, watchdogs, a fencing, a key rotation, crashed services and timed faults.
_FIXED_SEEDS = (482, 761)


def _select_rounds(words: list[str]) -> tuple[list[plan.Round], bool]:
    """Return the rounds that a command line asks for, and whether to list them only."""
    parser = argparse.ArgumentParser(prog="python -m tests.faults", description=__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--seed", type=int, default=int(time.time()), help="the first seed (default: the time)")
    choice.add_argument("--script", nargs="+", metavar="PATTERN", help="run the scripted rounds with these names")
    choice.add_argument("--faults", help="run one round with these faults, in the form that --list prints")
    choice.add_argument("--smoke", action="store_true", help="run the reproductions of past bugs")
    choice.add_argument("--fixed-seeds", action="store_true", help="run a few seeds that cover many kinds of fault")
    choice.add_argument("--pairs", action="store_true", help="print the pairs of choices that no round has combined")
    parser.add_argument("--rounds", type=int, default=1, help="the number of seeds (default: 1)")
    parser.add_argument("--topology", choices=TOPOLOGIES, default="udpu", help="for --faults (default: udpu)")
    parser.add_argument("--list", action="store_true", help="print the rounds without running them")
    options = parser.parse_args(words)
    if options.pairs:
        print(Meetings(MEETINGS).describe(plan.list_labels()))
        parser.exit()
    if options.smoke:
        rounds = list(REPRODUCTIONS)
    elif options.fixed_seeds:
        rounds = [plan.draw_round(seed) for seed in _FIXED_SEEDS]
    elif options.script:
        if unknown := [pattern for pattern in options.script if not fnmatch.filter(SCRIPTS, pattern)]:
            parser.error(f"no script matches {unknown[0]!r}; choose from {', '.join(SCRIPTS)}")
        rounds = [SCRIPTS[name] for pattern in options.script for name in fnmatch.filter(SCRIPTS, pattern)]
    elif options.faults:
        try:
            rounds = [_parse_round(options.faults, TOPOLOGIES[options.topology])]
        except ValueError as error:
            parser.error(str(error))
    else:
        rounds = [plan.draw_round(options.seed + index) for index in range(options.rounds)]
    return rounds, options.list


def _parse_round(text: str, topology: Topology) -> plan.Round:
    faults = plan.parse_faults(text)
    roles = {role for fault in faults for role in (fault.node, fault.peer)}
    if absent := roles & {"guest", "arbiter", *["remote"] * (REMOTE not in topology.remotes)}:
        raise ValueError(f"the topology {topology.name} has no {absent.pop()}; only `--topology remote` has a remote")
    replay = f"--topology {topology.name} --faults {shlex.quote(text)}"
    fencing = "allowed" if plan.justifies_fencing(faults, topology) else "forbidden"
    return plan.Round("custom", topology, faults, fencing, replay)


def _interrupt(_number: int, _frame: object) -> None:
    """Unwind, which removes the hosts. make repeats the signal, and that must not interrupt the removal."""
    signal.signal(signal.SIGTERM, lambda *_: None)
    raise KeyboardInterrupt


def main(words: list[str]) -> int:
    rounds, is_listing = _select_rounds(words)
    if is_listing:
        for round_ in rounds:
            print(round_.name, textwrap.indent(round_.describe(), "    "), sep="\n")
        return 0
    if message := prerequisites.describe_missing(_PROGRAMS):
        print(message, file=sys.stderr)
        return 2
    signal.signal(signal.SIGTERM, _interrupt)
    began = time.monotonic()
    try:
        failed = run_rounds(rounds)
    except KeyboardInterrupt:
        return 130
    print(f"{len(rounds) - len(failed)} of {len(rounds)} rounds passed in {time.monotonic() - began:.0f} s")
    for round_ in failed:
        print(f"To replay {round_.name}: {format_replay(round_)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
