"""DC election priority in a cluster that mixes hashell and Pacemaker nodes. No I/O.

Among controllers with the same feature set, the one that has used the most CPU time wins (docs/protocols/daemons.md
3.3). A hashell controller would always win, because Python uses more CPU time. hashell therefore reports an adjusted
time, so that the implementation with the most nodes wins. During a rolling migration, the DC role then passes from one
implementation to the other only once.
"""

from __future__ import annotations

from collections.abc import Iterable

from hashell.model.cib.version import compare_feature_sets
from hashell.stack.crmd.membership.peers import OURS, THEIRS, Peer
from hashell.stack.election.state_machine import Age

# More CPU seconds than any real controller has used.
_SENIOR = 1_000_000_000


def compute_election_age(cpu: Age, kept: str, others: Iterable[Peer], last: str, preference: str) -> Age:
    """Return the CPU time to report in a DC election, adjusted so that hashell or Pacemaker wins.

    Elections use CPU time as a tiebreaker, and `cpu` is the real value. The `dc-preference` option (`preference`)
    selects the implementation to favour. If it names neither, the one with more active nodes is favoured. A tie goes to
    `last`, the previous DC's implementation, if there was one.

    `others` are the other online nodes. Pacemaker nodes count only if they have the cluster's CRM feature set, `kept`.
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
