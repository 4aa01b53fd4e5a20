"""DC election priority in a cluster with Pacemaker nodes of the same feature set (pure).

The controller with the most CPU time wins a tie (docs/reference/daemons.md 3.3), which would always be hashell's, as
Python uses more. hashell therefore reports a CPU time that lets the implementation with the most nodes win. During a
rolling migration, the DC role then changes sides only once.
"""

from __future__ import annotations

from collections.abc import Iterable

from hashell.model.cib.version import compare_feature_sets
from hashell.stack.crmd.membership.peers import OURS, THEIRS, Peer
from hashell.stack.election.core import Age

# More CPU seconds than any real controller has used.
_SENIOR = 1_000_000_000


def compute_election_age(cpu: Age, kept: str, others: Iterable[Peer], last: str, preference: str) -> Age:
    """Return the CPU time to report as a DC election tiebreaker, adjusted to favour hashell or Pacemaker.

    `preference` is the `dc-preference` option: hashell, Pacemaker, or whichever has more nodes. `others` are the other
    active nodes and `kept` is the cluster's feature set. `last` is the implementation of the last DC ("" if none),
    which wins a tie.
    """
    ours, theirs = 1, 0
    for peer in others:
        if peer.make == OURS:
            ours += 1
        elif peer.make and compare_feature_sets(peer.feature_set, kept) == 0:
            theirs += 1
    if not theirs:
        return cpu
    wanted = preference
    if wanted not in (OURS, THEIRS):
        wanted = last if ours == theirs else OURS if ours > theirs else THEIRS
    if not wanted:
        return cpu
    return (cpu[0] + _SENIOR, cpu[1]) if wanted == OURS else (0, 0)
