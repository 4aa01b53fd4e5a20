"""cmap's message on the ring: the configuration version of a node (docs/protocols/totem.md 5.3)."""

from __future__ import annotations

from typing import Self

from hashell.stack.wire.corosync.binary_codec import MAR_NAME, U8, Data, Message, at
from hashell.stack.wire.corosync.cmap import CmapType, CmapValue, encode_value

REASON_SYNC = 0
REASON_NEW_VERSION = 1
KEY = b"totem.config_version"


class Keys(Message):
    """A multicast of cmap values. Only totem.config_version is ever sent."""

    ID = 0
    reason: int = at(16, U8)
    count: int = at(24, U8)
    name: bytes = at(48, MAR_NAME)
    kind: int = at(312, U8)
    value: bytes = at(320, Data("Q"))

    @classmethod
    def version(cls, reason: int, version: int) -> Self:
        """Build a config_version message. Version 0 (not configured) is sent as an untyped value."""
        value = encode_value(CmapType.U64, version) if version else b""
        return cls(reason, 1, KEY, CmapType.U64 if version else 0, value)

    def config_version(self) -> int | None:
        """Return the sender's corosync.conf `config_version` (0 if unset), or None if this message has no such key."""
        if not self.count or self.name != KEY:
            return None
        known = self.kind == CmapType.U64 and len(self.value) == 8
        return int(CmapValue(self.kind, self.value).python()) if known else 0


MESSAGES: tuple[type[Message], ...] = (Keys,)
