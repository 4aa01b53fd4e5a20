"""Computes safe consensus and knet ping timeouts for corosync.conf from the token timeout, in milliseconds.

A node that is cut off may stay active for one token timeout plus a grace period. The consensus timeout must be long
enough that the other members do not exclude the node sooner. Corosync's default of 1.2 times the token timeout is too
short for large clusters.
"""

from __future__ import annotations

from math import ceil

from hashell.model.timing.formulas import allows_early_exclusion, compute_grace

FAST_TOKEN_MS = 300  # a new cluster's token timeout on hosts with low scheduling latency
SAFE_TOKEN_MS = 1000  # a new cluster's token timeout on other hosts
TOLERANT_TOKEN_MS = 3650  # the token timeout of a new cluster that cannot have a fencing lease
DROPOUT_SECONDS = 4  # the network dropout that such a cluster should survive
MIN_LEASE_NODES = 3
# From this token timeout on, a new cluster retransmits the token more often, as the cloud vendors prescribe. With
# Corosync's default, one lost packet would stop the ring for a quarter of the timeout.
_LONG_TOKEN_MS, _LONG_TOKEN_RETRANSMITS = 20_000, 10
# Marks the token timeout as chosen by `cluster init`. It is stored in users' files, so the text must not change.
PROVISIONAL_TOKEN_COMMENT = "# cluster join shortens this token timeout once fast failover is possible"
# The part of a token timeout that a dropout cannot use: the token's hold time, and two pings to bring a knet link up.
_RECOVERY_SHARE = 0.7
MIN_PING_TIMEOUT_MS = 200  # the minimum knet_ping_timeout; Corosync does not start with less


def min_consensus(token: float, nodes: int) -> int:
    """Return the lowest safe `totem.consensus` for a token timeout and node count. Times are in milliseconds.

    With a lower value, the members could form a new membership without a node that is still active.
    """
    return ceil(round(token + 1000 * compute_grace(token / 1000, nodes), 6))


def default_consensus(token: int) -> int:
    return int(1.2 * token)


def totem_timing_lines(token: int, nodes: int) -> list[str]:
    """Return a new cluster's totem timing lines, with a token timeout that does not grow with the node count."""
    least = min_consensus(token, nodes)
    longer = [f"consensus: {least}"] if default_consensus(token) < least else []
    comment = [PROVISIONAL_TOKEN_COMMENT] if token == TOLERANT_TOKEN_MS else []
    retransmits = [f"token_retransmits_before_loss_const: {_LONG_TOKEN_RETRANSMITS}"] if token >= _LONG_TOKEN_MS else []
    return [*comment, f"token: {token}", "token_coefficient: 0", *longer, *retransmits]


def estimate_survivable_dropout(token: float, consensus: float, nodes: int) -> float:
    """Return for how long a node can be cut off without being excluded. Unlike elsewhere here, times are seconds."""
    is_excluded_early = nodes > 2 and allows_early_exclusion(token, consensus)
    return (1 - _RECOVERY_SHARE) * token + (compute_grace(token, nodes) if is_excluded_early else consensus)


def ping_options(token: int) -> dict[str, str]:
    """Return the corosync.conf options that keep the knet ping timeout from dropping below a safe minimum.

    The ping timeout defaults to half of `token`, the token timeout in milliseconds. Return {} if that default is long
    enough.
    """
    if token // 2 >= MIN_PING_TIMEOUT_MS:
        return {}
    return {"knet_ping_interval": str(MIN_PING_TIMEOUT_MS // 2), "knet_ping_timeout": str(MIN_PING_TIMEOUT_MS)}
