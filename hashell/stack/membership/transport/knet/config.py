"""The settings of the knet transport. Times are in seconds."""

from __future__ import annotations

from dataclasses import dataclass, field

PASSIVE, ACTIVE, ROUND_ROBIN = "passive", "active", "rr"


@dataclass(frozen=True, slots=True)
class LinkConfig:
    """The settings of one link, including the local address and each peer's address on it."""

    number: int
    local: str
    peers: dict[int, str]
    port: int = 5405
    priority: int = 1
    ping_interval: float = 0.25
    ping_timeout: float = 0.5
    ping_precision: int = 2048
    pong_count: int = 2


@dataclass(frozen=True, slots=True)
class KnetConfig:
    """One node's knet settings. `key` is the authkey; with cipher and digest "none", packets are unprotected."""

    node_id: int
    links: tuple[LinkConfig, ...]
    policy: str = PASSIVE
    cipher: str = "none"
    digest: str = "none"
    key: bytes = field(default=b"", repr=False)
    compression: str = "none"
    compression_threshold: int = 0
    compression_level: int = 0
    mtu: int = 0  # 0 = discover automatically
    pmtud_interval: float = 30.0
    block_unlisted: bool = True

    def crypto(self) -> tuple[str, str, bytes]:
        """Return the cipher, digest and key, which must match on all nodes."""
        return self.cipher, self.digest, self.key
