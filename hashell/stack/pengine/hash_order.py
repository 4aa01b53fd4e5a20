"""Emulation of GLib's string hash table order, for cases where it affects Pacemaker's output.

See docs/protocols/scheduler-actions.md 0.2.
"""

from __future__ import annotations

from collections.abc import Iterable

_PRIMES = (1, 2, 3, 7, 13, 31, 61, 127, 251, 509, 1021, 2039, 4093, 8191, 16381, 32749, 65521, 131071)  # fmt: skip
_MASK = 0xFFFFFFFF


def string_hash(key: str) -> int:
    """Return the 32-bit hash that Pacemaker's GLib hash tables use for a string key.

    For each byte, the hash is multiplied by 31 and the byte is added as a signed number. A result of 0 or 1 becomes 2,
    because GLib reserves those values.
    """
    value = 0
    for byte in key.encode():
        value = (value * 31 + (byte - 256 if byte > 127 else byte)) & _MASK
    return value if value > 1 else 2


def _bucket(hash_: int, shift: int) -> int:
    return ((hash_ * 11) & _MASK) % _PRIMES[shift]


def _resize_slots(slots: list[str | None], hashes: dict[str, int], shift: int) -> list[str | None]:
    """Return a hash table's slots as GLib would rearrange them when resizing it to `2**shift` slots.

    Each slot holds a key or None. `hashes` maps each key to its hash value.
    """
    size = 1 << shift
    slots = slots + [None] * max(0, size - len(slots))
    settled = [False] * len(slots)
    for start in range(len(slots)):
        entry = slots[start]
        if entry is None or settled[start]:
            continue
        slots[start] = None
        moving: str | None = entry
        while moving is not None:
            index, step = _bucket(hashes[moving], shift), 0
            while settled[index]:
                step += 1
                index = (index + step) & (size - 1)
            settled[index] = True
            slots[index], moving = moving, slots[index]
    return slots[:size]


def iteration_order(keys: Iterable[str]) -> list[str]:
    """Return `keys` in the order GLib iterates over them, given this insertion order and no removals."""
    shift = 3
    slots: list[str | None] = [None] * 8
    hashes: dict[str, int] = {}
    for key in keys:
        if key in hashes:
            continue
        hashes[key] = string_hash(key)
        index, step = _bucket(hashes[key], shift), 0
        while slots[index] is not None:
            step += 1
            index = (index + step) & ((1 << shift) - 1)
        slots[index] = key
        count = len(hashes)
        if (1 << shift) <= count + count // 16:
            shift = max(3, int(count * 1.333).bit_length())
            slots = _resize_slots(slots, hashes, shift)
    return [slot for slot in slots if slot is not None]
