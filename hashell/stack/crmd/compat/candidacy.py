"""How a node of ours stands for DC where nodes of the original have the same feature set (pure).

Among equals the one whose controller has used more processor time becomes the DC (docs/reference/daemons.md 3.3): that
would always be one of ours, as Python takes more. So ours tell an age that leaves the office with the kind that has the
majority: it moves once while a cluster changes from one kind to the other, and not with each node.
"""

from __future__ import annotations

from collections.abc import Iterable

from hashell.model.version import compare_feature_sets
from hashell.stack.crmd.membership.peers import OURS, THEIRS, Peer
from hashell.stack.election.core import Age

#: More seconds than any controller has computed.
_SENIOR = 1_000_000_000


def age(cpu: Age, kept: str, others: Iterable[Peer], last: str, preference: str) -> Age:
    """What we tell as our processor time.

    `preference` is what the cluster option `dc-preference` says: OURS, THEIRS, or the majority.
    `others` are the other nodes that are here, `kept` is the feature set of the cluster, and `last` the make of the
    last DC, which keeps the office where both kinds are as many; "" for none.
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
