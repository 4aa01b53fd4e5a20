"""The times of a ring that follow from its token timeout, in milliseconds, and which of them have to be in the file.

A node that is lost may act for a token timeout and a little patience after the others have last heard of it. Whoever
gives it up does so after the token timeout and the consensus timeout, so this must not be shorter than the patience
asks for. What Corosync takes where the file is silent, 1.2 times the token, is too short for many nodes.
"""

from __future__ import annotations

from math import ceil

from hashell.model.timing import compute_grace

CALM = 300  #: the token timeout of a new cluster on machines that let the ring run in time
SAFE = 1000  #: that on all others
LEAST_PONG = 200  #: for how long knet waits for the answer to a ping at least: with less, Corosync does not start


def least_consensus(token: float, nodes: int) -> int:
    """The shortest consensus timeout with which no member gives a node up while that may still act."""
    return ceil(round(token + 1000 * compute_grace(token / 1000, nodes), 6))


def default_consensus(token: int) -> int:
    return int(1.2 * token)


def new_lines(token: int, nodes: int) -> list[str]:
    """Lines of the section totem for a new cluster: a token timeout that does not grow with the number of nodes."""
    least = least_consensus(token, nodes)
    longer = [f"consensus: {least}"] if default_consensus(token) < least else []
    return [f"token: {token}", "token_coefficient: 0", *longer]


def ping_options(token: int) -> dict[str, str]:
    """Options that a link of transport knet needs in the file, where what follows from the token is too short."""
    if token // 2 >= LEAST_PONG:
        return {}
    return {"knet_ping_interval": str(LEAST_PONG // 2), "knet_ping_timeout": str(LEAST_PONG)}
