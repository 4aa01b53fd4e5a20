"""The settings of sbd: the variables of its settings file, and timeouts that depend on each other (pure)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass, replace
from hashell.model.timing import compute_sbd_agent_timeout
from hashell.stack.watchdog.variables import split_devices

MAX_DEVICES = 3
#: Of two nodes that fence each other at once, one waits up to this many seconds, so that one survives.
RACE_SECONDS = 30
#: Names in commands, as in crm's, and the words by which `sbd dump` tells them and `sbd create` takes them.
TIMEOUTS = {"watchdog": "-1", "allocate": "-2", "loop": "-3", "msgwait": "-4"}
_LEAST_STONITH_TIMEOUT = 60
#: Units of systemd give up on a start after this many seconds unless told otherwise.
_UNIT_SECONDS = 90


@dataclass(frozen=True)
class Timeouts:
    """Those in the header of a disk, in seconds (docs/reference/sbd.md 1.1 and 2); the defaults are crm's."""

    watchdog: int = 15
    allocate: int = 2
    loop: int = 1
    msgwait: int = 30

    def changed(self, values: Mapping[str, int]) -> Timeouts:
        """With some of them changed; of watchdog and msgwait the one that is not named follows the other."""
        derived = dict(values)
        if "watchdog" in values:
            derived.setdefault("msgwait", 2 * values["watchdog"])
        elif "msgwait" in values:
            derived["watchdog"] = values["msgwait"] // 2
        return replace(self, **derived)

    def fault(self) -> str:
        """Why a node could outlive its own fencing with them, or lose its disk for nothing; '' if they are sound."""
        if min(asdict(self).values()) < 1:
            return "a timeout of sbd is at least 1 second"
        if self.msgwait <= self.watchdog:
            return (
                f"msgwait {self.msgwait} s is not longer than watchdog {self.watchdog} s, so that a node would "
                "count as fenced while it still runs"
            )
        if self.loop >= self.watchdog:
            return f"with loop {self.loop} s the disk is read too rarely for watchdog {self.watchdog} s"
        return ""

    def options(self) -> str:
        """As `sbd create` takes them."""
        return " ".join(f"{option} {getattr(self, name)}" for name, option in TIMEOUTS.items())


#: With a quorum device, which may take 30 s to vote, during which a node has no quorum (docs/internals/timing.md).
SLOW_VOTES = Timeouts(watchdog=35, msgwait=85)


@dataclass(frozen=True)
class Header:
    """The header of a disk, read from what `sbd dump` prints."""

    uuid: str
    timeouts: Timeouts


def read_dump(text: str) -> Header | None:
    """None for a disk that is not initialised."""
    pairs = dict(re.findall(r"^(.+?) *: *(\S+)$", text, re.MULTILINE))
    try:
        return Header(pairs.get("UUID", ""), Timeouts(**{name: int(pairs[f"Timeout ({name})"]) for name in TIMEOUTS}))
    except (KeyError, ValueError):
        return None


def stonith_timeout(timeouts: Timeouts, ring: int) -> int:
    """How long the cluster waits for a fencing, in seconds (docs/reference/sbd.md 2); ring: token and consensus."""
    return max(_LEAST_STONITH_TIMEOUT, compute_sbd_agent_timeout(timeouts.msgwait)) + ring


def start_delay(timeouts: Timeouts, ring: int, race: int) -> int:
    """Seconds that sbd waits at its start: longer than the others may still wait for the end of this node."""
    return ring + race + timeouts.msgwait


def unit_seconds(delay: int) -> int:
    """How long systemd has to wait for the start of sbd."""
    return _UNIT_SECONDS + delay


def chosen_devices(words: list[str]) -> tuple[str, ...]:
    """Devices that were named for sbd. Raises HashellError for too many, or for what is no path."""
    devices = split_devices(words)
    if len(devices) > MAX_DEVICES:
        raise failed(
            f"sbd takes at most {MAX_DEVICES} devices, and {len(devices)} are named",
            "one is enough; of three, two must be readable",
            reason="invalid-value",
        )
    for device in devices:
        if not device.startswith("/"):
            raise failed(
                f"'{device}' is not the path of a device", "for example: -s /dev/disk/by-id/…", reason="invalid-value"
            )
    if twice := sorted({d for d in devices if devices.count(d) > 1}):
        raise failed(
            f"{twice[0]} is named twice",
            "several devices help only if they are different disks",
            reason="conflicting-arguments",
        )
    return devices
