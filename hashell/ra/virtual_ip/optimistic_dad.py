"""Optimistic duplicate address detection (RFC 4429), which makes a new IPv6 address usable immediately.

Detection otherwise blocks the address for one or two seconds. The interface's optimistic_dad setting is enabled only
while the address is added.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from hashell.ra.virtual_ip.netlink import NO_DAD, OPTIMISTIC, AssignedAddress

_INTERFACE_SETTINGS = Path("/proc/sys/net/ipv6/conf")


@contextmanager
def use_optimistic_dad(card: str, wanted: AssignedAddress) -> Iterator[AssignedAddress]:
    """Enable optimistic IPv6 duplicate address detection on an interface for the duration of a `with` block.

    Yields a copy of the address `wanted` with the optimistic flag set, for the caller to add to the interface. If
    optimistic detection cannot be used, the address is yielded unchanged.
    """
    if wanted.address.version == 4 or wanted.flags & NO_DAD:
        yield wanted
        return
    setting = _INTERFACE_SETTINGS / card / "optimistic_dad"
    try:
        before = setting.read_text()
        setting.write_text("1")
    except OSError:
        yield wanted
        return
    try:
        yield replace(wanted, flags=wanted.flags | OPTIMISTIC)
    finally:
        setting.write_text(before)
