"""The timeouts derived from the token timeout, in milliseconds, and those that corosync.conf must set explicitly.

A lost node may stay active for one token timeout plus a grace period after it was last heard. Other members exclude it
after the token and consensus timeouts, so the consensus timeout must cover the grace period. Corosync's default of 1.2
times the token timeout is too short for large clusters.
"""

from __future__ import annotations

from math import ceil

from hashell.model.node_loss_timeouts import compute_grace

FAST_TOKEN_MS = 300  # a new cluster's token timeout on hosts with low scheduling latency
SAFE_TOKEN_MS = 1000  # a new cluster's token timeout on other hosts
MIN_PING_TIMEOUT_MS = 200  # the minimum knet_ping_timeout; Corosync does not start with less


def min_consensus(token: float, nodes: int) -> int:
    """Return the shortest consensus timeout with which no member excludes a node that may still be active."""
    return ceil(round(token + 1000 * compute_grace(token / 1000, nodes), 6))


def default_consensus(token: int) -> int:
    return int(1.2 * token)


def totem_timing_lines(token: int, nodes: int) -> list[str]:
    """Return a new cluster's totem timing lines, with a token timeout that does not grow with the node count."""
    least = min_consensus(token, nodes)
    longer = [f"consensus: {least}"] if default_consensus(token) < least else []
    return [f"token: {token}", "token_coefficient: 0", *longer]


def ping_options(token: int) -> dict[str, str]:
    """Return explicit knet ping options if the defaults derived from the token timeout are too short, else {}."""
    if token // 2 >= MIN_PING_TIMEOUT_MS:
        return {}
    return {"knet_ping_interval": str(MIN_PING_TIMEOUT_MS // 2), "knet_ping_timeout": str(MIN_PING_TIMEOUT_MS)}
