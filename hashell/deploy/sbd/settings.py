"""Validation of SBD device lists, and calculation of consistent SBD and fencing timeouts. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict
from math import ceil

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass, replace
from hashell.model.timing.formulas import SBD_LAG, RingTiming, compute_sbd_agent_timeout
from hashell.stack.watchdog.sbd_config import split_devices

MAX_DEVICES = 3
# Maximum random fencing delay in a two-node cluster, so that one node survives a fence race.
RACE_SECONDS = 30
# Timeout names, as in crmsh and `sbd dump`, with their `sbd create` options.
TIMEOUTS = {"watchdog": "-1", "allocate": "-2", "loop": "-3", "msgwait": "-4"}
_LEAST_STONITH_TIMEOUT = 60
# The default sync_timeout of a quorum device.
_QDEVICE_SECONDS = 30
# systemd's default start timeout.
_UNIT_SECONDS = 90


@dataclass(frozen=True)
class Timeouts:
    """The timeouts in an SBD disk header, in seconds (docs/protocols/sbd.md 1.1 and 2), with crmsh's defaults."""

    watchdog: int = 15
    allocate: int = 2
    loop: int = 1
    msgwait: int = 30

    def changed(self, values: Mapping[str, int]) -> Timeouts:
        """Return a copy with some SBD timeouts replaced.

        If only one of watchdog and msgwait is given, the other is derived so that msgwait is twice the watchdog
        timeout.
        """
        derived = dict(values)
        if "watchdog" in values:
            derived.setdefault("msgwait", 2 * values["watchdog"])
        elif "msgwait" in values:
            derived["watchdog"] = values["msgwait"] // 2
        return replace(self, **derived)

    def fault(self) -> str:
        """Return why this combination of sbd timeouts is unsafe, or '' if it is safe.

        For example, unless `msgwait` exceeds the watchdog timeout, a node could count as fenced while it still runs.
        """
        if min(asdict(self).values()) < 1:
            return "sbd timeouts must be at least 1 second"
        if self.msgwait <= self.watchdog:
            return (
                f"msgwait {self.msgwait} s is not longer than watchdog {self.watchdog} s, so that a node would "
                "count as fenced while it still runs"
            )
        if self.loop >= self.watchdog:
            return (
                f"a loop timeout of {self.loop} s reads the disk too rarely for a watchdog timeout of {self.watchdog} s"
            )
        return ""

    def options(self) -> str:
        """Return the timeouts as `sbd create` options."""
        return " ".join(f"{option} {getattr(self, name)}" for name, option in TIMEOUTS.items())


#: With a quorum device, which may take 30 s to vote, during which a node has no quorum (docs/internals/timing.md).
QDEVICE_TIMEOUTS = Timeouts(watchdog=35, msgwait=85)


def choose_timeouts(token: float, *, quorum_device: bool) -> Timeouts:
    """Return the timeouts for new SBD disks, given the token timeout in seconds.

    The watchdog must not reset a node for a pause that the token tolerates. `msgwait` then covers the slowest detection
    of a split (docs/internals/timing.md).
    """
    usual = QDEVICE_TIMEOUTS if quorum_device else Timeouts()
    watchdog = ceil(2 * token)
    if watchdog <= usual.watchdog:
        return usual
    ring = RingTiming(token, 1.2 * token, quorum_device=_QDEVICE_SECONDS if quorum_device else 0)
    return Timeouts(watchdog=watchdog, msgwait=ceil(ring.detection + SBD_LAG + watchdog))


@dataclass(frozen=True)
class Header:
    """An SBD disk header, parsed from `sbd dump`."""

    uuid: str
    timeouts: Timeouts


def read_dump(text: str) -> Header | None:
    """Parse the output of `sbd dump`; return None if the disk is not initialized."""
    pairs = dict(re.findall(r"^(.+?) *: *(\S+)$", text, re.MULTILINE))
    try:
        return Header(pairs.get("UUID", ""), Timeouts(**{name: int(pairs[f"Timeout ({name})"]) for name in TIMEOUTS}))
    except (KeyError, ValueError):
        return None


def stonith_timeout(timeouts: Timeouts, ring: int) -> int:
    """Return the stonith-timeout, in seconds, that SBD fencing requires (docs/protocols/sbd.md 2).

    `ring` is the sum of Corosync's token and consensus timeouts.
    """
    return max(_LEAST_STONITH_TIMEOUT, compute_sbd_agent_timeout(timeouts.msgwait)) + ring


def start_delay(timeouts: Timeouts, ring: int, race: int) -> int:
    """Return SBD_DELAY_START in seconds: long enough for the other nodes to finish fencing this one."""
    return ring + race + timeouts.msgwait


def unit_seconds(delay: int) -> int:
    """Return the systemd start timeout for sbd with the given start delay."""
    return _UNIT_SECONDS + delay


def parse_devices(words: list[str]) -> tuple[str, ...]:
    """Parse the SBD device arguments. Raises HashellError for too many, relative or duplicate paths."""
    devices = split_devices(words)
    if len(devices) > MAX_DEVICES:
        raise failed(
            f"sbd takes at most {MAX_DEVICES} devices, but {len(devices)} were specified",
            "one device is enough; with three, two must stay readable",
            reason="invalid-value",
        )
    for device in devices:
        if not device.startswith("/"):
            raise failed(
                f"'{device}' is not the path of a device", "for example: -s /dev/disk/by-id/…", reason="invalid-value"
            )
    if twice := sorted({d for d in devices if devices.count(d) > 1}):
        raise failed(
            f"sbd device {twice[0]} is named twice",
            "several devices help only if they are different disks",
            reason="conflicting-arguments",
        )
    return devices
