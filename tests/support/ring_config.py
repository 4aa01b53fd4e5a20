"""The configuration of a ring in tests."""

from __future__ import annotations

from typing import Any

from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.totem.config import TotemConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig


def derive_totem(
    node_id: int, members: tuple[int, ...], token_ms: int = 3000, coefficient_ms: int = 650
) -> TotemConfig:
    """Return Corosync's default settings for a token timeout and the number of nodes."""
    token = token_ms + max(0, len(members) - 2) * coefficient_ms
    retransmit = int(token / 4.2)
    return TotemConfig(
        node_id,
        members,
        token=token / 1000,
        token_retransmit=retransmit / 1000,
        hold=int(retransmit * 0.8 - 10) / 1000,
        consensus=int(1.2 * token) / 1000,
    )


def build_ring_config(node_id: int, members: tuple[int, ...], token_ms: int = 1000, **votes: Any) -> RingConfig:
    """Return Corosync's default Totem and quorum settings for the given nodes, with one vote each."""
    totem = derive_totem(node_id, members, token_ms)
    return RingConfig(totem, VoteConfig(node_id, expected=len(members), node_count=len(members), **votes))
