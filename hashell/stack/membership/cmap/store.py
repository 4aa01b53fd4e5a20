"""Corosync's cmap service: a node's typed key-value store, change notifications and config_version check.

See docs/protocols/totem.md 5.3, 6.4.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

from hashell.stack.effects import Effect, Exit, LogLine
from hashell.stack.membership.effects import KeyChanged, Refused
from hashell.stack.membership.totem.packets import RingId
from hashell.stack.wire.corosync.binary_codec import MAR_NAME, U8, CsError, Data, Message, at
from hashell.stack.wire.corosync.cmap import (
    NO_VALUE,
    NUMBERS,
    TRACK_ADD,
    TRACK_DELETE,
    TRACK_MODIFY,
    TRACK_PREFIX,
    CmapType,
    CmapValue,
    encode_value,
    number,
    text,
)

EXIT_VERSION = 18
MIN_NAME, MAX_NAME = 3, 255
_CHARS = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._/:-")

READ_ONLY_PREFIXES = (
    "internal_configuration.",
    "runtime.services.",
    "runtime.config.",
    "runtime.power.",
    "runtime.survivor.",
    "runtime.totem.",
    "runtime.witness.",
    "uidgid.config.",
    "system.",
    "nodelist.",
    "totem.crypto_",
)
READ_ONLY_KEYS = tuple(
    f"totem.{k}"
    for k in (
        "keyfile",
        "key",
        "secauth",
        "ip_version",
        "rrp_mode",
        "transport",
        "cluster_name",
        "netmtu",
        "threads",
        "version",
        "nodeid",
        "clear_node_high_bit",
    )
)
REASON_SYNC = 0
REASON_NEW_VERSION = 1
KEY = b"totem.config_version"


class Keys(Message):
    """A multicast of cmap values. Only totem.config_version is ever sent (docs/protocols/totem.md 5.3)."""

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


@dataclass(frozen=True, slots=True)
class Track:
    """A client's subscription to key changes. `bits` is a mask of the TRACK_* flags."""

    client: int
    name: str
    bits: int


class Cmap:
    """Corosync's cmap service: the key-value store for configuration and runtime state.

    The service also compares this node's `config_version` with those of its peers. The callback `send` multicasts a
    message to them.
    """

    service_id = 0
    messages = MESSAGES

    def __init__(self, me: int, out: list[Effect], send: Callable[[bytes], None], config_version: int) -> None:
        self.me = me
        self.out = out
        self.send = send
        self.values: dict[str, CmapValue] = {}
        self.tracks: dict[int, Track] = {}
        self._next_track = 1
        self.version = config_version
        self._highest = 0
        self._checked = False
        self._trans: tuple[int, ...] = ()

    # ------------------------------------------------------------------ store

    def put(self, name: str, value: CmapValue) -> None:
        """Set a cmap key without access checks, and notify subscribed clients if its value changed."""
        old = self.values.get(name)
        if old == value:
            return
        self.values[name] = value
        self._notify(name, TRACK_MODIFY if old else TRACK_ADD, value, old)

    def put_number(self, name: str, kind: CmapType, value: int) -> None:
        self.put(name, number(kind, value))

    def put_text(self, name: str, value: str) -> None:
        self.put(name, text(value))

    def drop(self, name: str) -> None:
        old = self.values.pop(name, None)
        if old is not None:
            self._notify(name, TRACK_DELETE, None, old)

    def replace_all(self, fresh: Mapping[str, CmapValue], prefixes: tuple[str, ...]) -> None:
        """Store the keys of a reloaded configuration in cmap, and delete the keys that are now obsolete.

        `fresh` holds the new keys and values. An existing key is obsolete if it starts with one of `prefixes` and is
        not in `fresh`.
        """
        for name in sorted(self.values):
            if name.startswith(prefixes) and name not in fresh:
                self.drop(name)
        for name, value in fresh.items():
            self.put(name, value)

    def get(self, name: str) -> CmapValue:
        """Return a key's value. Raises Refused(NOT_EXIST) if the key is missing."""
        value = self.values.get(name)
        if value is None:
            raise Refused(CsError.NOT_EXIST)
        return value

    def number_of(self, name: str, default: int = 0) -> int:
        """Return a key's value as an integer, or `default` if it is missing or not numeric."""
        value = self.values.get(name)
        found = value.python() if value else default
        return int(found) if isinstance(found, int | float) else default

    def names(self, prefix: str = "") -> list[str]:
        return [n for n in sorted(self.values) if n.startswith(prefix)]

    def _check_name(self, name: str) -> None:
        if len(name) > MAX_NAME:
            raise Refused(CsError.NAME_TOO_LONG)
        if len(name) < MIN_NAME or not _CHARS.issuperset(name):
            raise Refused(CsError.INVALID_PARAM)

    def set(self, name: str, kind: int, data: bytes) -> None:
        """Set a key for a client.

        Raises Refused with INVALID_PARAM (bad name, type or size), ACCESS (read-only) or NAME_TOO_LONG.
        """
        self._check_name(name)
        if is_read_only(name):
            raise Refused(CsError.ACCESS)
        if kind not in CmapType.__members__.values() or (kind in NUMBERS and NUMBERS[kind].size != len(data)):
            raise Refused(CsError.INVALID_PARAM)
        if kind == CmapType.STRING:
            # Clients send strings without a terminating NUL, but expect one when reading.
            data = data.partition(b"\0")[0] + b"\0"
        self.put(name, CmapValue(CmapType(kind), data))

    def delete(self, name: str) -> None:
        """Delete a key for a client. Raises Refused with ACCESS (read-only) or NOT_EXIST."""
        if is_read_only(name):
            raise Refused(CsError.ACCESS)
        if name not in self.values:
            raise Refused(CsError.NOT_EXIST)
        self.drop(name)

    def adjust(self, name: str, step: int) -> None:
        """Add `step` to an integer key. Raises Refused with INVALID_PARAM (wrong type), ACCESS or NOT_EXIST."""
        if is_read_only(name):
            raise Refused(CsError.ACCESS)
        value = self.get(name)
        if value.type not in NUMBERS or value.type in (CmapType.FLOAT, CmapType.DOUBLE):
            raise Refused(CsError.INVALID_PARAM)
        size = len(value.data)
        total = int(value.python()) + step
        self.put(name, CmapValue(value.type, (total % (1 << 8 * size)).to_bytes(size, "little")))

    # --------------------------------------------------------------- tracking

    def track(self, client: int, name: str, bits: int) -> int:
        """Subscribe to key changes and return the handle. Raises Refused for an invalid name or mask."""
        if not bits & (TRACK_ADD | TRACK_DELETE | TRACK_MODIFY) or (not name and not bits & TRACK_PREFIX):
            raise Refused(CsError.INVALID_PARAM)
        if name and not bits & TRACK_PREFIX:
            self._check_name(name)
        handle = self._next_track
        self._next_track += 1
        self.tracks[handle] = Track(client, name, bits)
        return handle

    def untrack(self, handle: int) -> None:
        """Cancel a client's subscription to cmap key changes. Raises Refused(NOT_EXIST) for an unknown handle."""
        if self.tracks.pop(handle, None) is None:
            raise Refused(CsError.NOT_EXIST)

    def disconnect(self, client: int) -> None:
        for handle in [h for h, t in self.tracks.items() if t.client == client]:
            del self.tracks[handle]

    def announce(self, name: str, new: CmapValue, old: CmapValue) -> None:
        """Notify subscribed clients that a `stats.*` key changed, without storing its value."""
        self._notify(name, TRACK_MODIFY, new, old, "stats.")

    def _notify(self, name: str, event: int, new: CmapValue | None, old: CmapValue | None, only: str = "") -> None:
        """Notify the clients that subscribed to changes of the cmap key `name`.

        If the prefix `only` is given, a client must have subscribed to a name that starts with it. Broader
        subscriptions are skipped.
        """
        for handle, track in self.tracks.items():
            matches = name.startswith(track.name) if track.bits & TRACK_PREFIX else name == track.name
            if matches and track.bits & event and track.name.startswith(only):
                self.out.append(KeyChanged(track.client, handle, event, name, new or NO_VALUE, old or NO_VALUE))

    # ------------------------------------------------------------------- ring

    def members_changed(self, members: tuple[int, ...], addresses: Mapping[int, Sequence[str]]) -> None:
        """Update the runtime.members.* keys for a new membership."""
        words = (n.split(".")[2] for n in self.names("runtime.members."))
        known = sorted({int(word) for word in words if word.isdigit()})
        for node in known:
            if node not in members:
                self.put_text(f"runtime.members.{node}.status", "left")
        for node in members:
            prefix = f"runtime.members.{node}."
            status = self.values.get(prefix + "status")
            if status is None or status.python() != "joined":
                links = enumerate(addresses.get(node, ("",)))
                self.put_text(prefix + "ip", "".join(f"r({number}) ip({address}) " for number, address in links))
                count = self.number_of(prefix + "join_count") + 1
                self.put_number(prefix + "join_count", CmapType.U32, count)
                self.put_text(prefix + "status", "joined")

    def message(self, nodeid: int, message: Keys) -> None:
        version = message.config_version()
        if version is None:
            return
        self.put_number(f"runtime.members.{nodeid}.config_version", CmapType.U64, version)
        if nodeid != self.me:
            self._highest = max(self._highest, version)

    def new_version(self, version: int) -> None:
        """Announce the config_version to the other nodes if a reload changed it."""
        if version != self.version:
            self.version = version
            self.send(Keys.version(REASON_NEW_VERSION, version).encode())

    def sync_init(self, trans: tuple[int, ...], members: tuple[int, ...], ring: RingId) -> None:
        self._trans = tuple(x for x in members if x != self.me)
        self._highest = self.version  # only a node with an outdated configuration exits

    def sync_process(self) -> bool:
        self.send(Keys.version(REASON_SYNC, self.version).encode())
        return True

    def sync_activate(self) -> None:
        if not self._trans or self._checked:
            return
        self._checked = True
        if self.version and self._highest != self.version:
            reason = (
                f"Received config version ({self._highest}) is different than my config version "
                f"({self.version})! Exiting"
            )
            self.out.append(LogLine("error", reason))
            self.out.append(Exit(EXIT_VERSION))

    def sync_abort(self) -> None:
        """Ignore an aborted membership synchronisation, because the next one starts from scratch."""


def is_read_only(name: str) -> bool:
    """Return whether a cmap key is read-only for clients (docs/protocols/totem.md 6.4)."""
    return name.startswith(READ_ONLY_PREFIXES) or name in READ_ONLY_KEYS
