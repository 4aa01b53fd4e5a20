"""The configuration of a ring in tests."""

from __future__ import annotations

from typing import Any

from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.totem.config import TotemConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig


def build_ring_config(node_id: int, members: tuple[int, ...], token_ms: int = 1000, **votes: Any) -> RingConfig:
    """Return Corosync's default Totem and quorum settings for the given nodes, with one vote each."""
    totem = TotemConfig.derive(node_id, members, token_ms)
    return RingConfig(totem, VoteConfig(node_id, expected=len(members), node_count=len(members), **votes))
