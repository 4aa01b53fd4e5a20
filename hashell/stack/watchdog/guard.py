"""What resets this machine when its stack hangs: sbd, or a watchdog that hashelld keeps itself."""

from __future__ import annotations

import contextlib
import os
from dataclasses import dataclass
from pathlib import Path

from hashell.atomicfile import write_atomically
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.text import CorosyncText
from hashell.stack.localfiles import read_text
from hashell.stack.watchdog import sbd

#: The watchdog that hashelld may keep, or `no`; from the environment, for which /etc/default/pacemaker is read.
_DEVICE_VARIABLE, _USUAL_DEVICE = "HASHELL_WATCHDOG", "/dev/watchdog"


@dataclass(frozen=True)
class Guard:
    """`there`: sbd works, or hashelld keeps a watchdog. `resets_in`: the milliseconds after which the machine is reset
    that hangs or has lost the majority, 0 for never: with a disk sbd leaves it alone as long as it can read that."""

    there: bool = False
    resets_in: int = 0
    problem: str = ""  #: why a running sbd does not count


def own_file(settings: NodeSettings) -> Path:
    """Where hashelld says that it keeps the watchdog: the process id, and the milliseconds until a reset."""
    return settings.run_dir / "watchdog"


def look(settings: NodeSettings) -> Guard:
    """What guards this machine now."""
    if settings.embedded:
        return Guard()
    if sbd.process():
        state = sbd.read_state()
        return Guard(not state.problem, state.resets_in, state.problem)
    path = own_file(settings)
    try:
        kept = int(path.read_text().split()[1]) if sbd.process(path, "hashelld") else 0
    except (OSError, ValueError, IndexError):
        kept = 0
    return Guard(bool(kept), kept)


def say(settings: NodeSettings, resets_in: int) -> None:
    """Have `look` find, as long as this process lives, that the machine is reset after so many milliseconds."""
    with contextlib.suppress(OSError):  # then the others do not count on it
        write_atomically(own_file(settings), f"{os.getpid()} {resets_in}\n", mode=0o644)


def own_device() -> Path | None:
    """The watchdog that hashelld may keep here: none where sbd is installed, which keeps it itself."""
    name = os.environ.get(_DEVICE_VARIABLE) or _USUAL_DEVICE
    path = Path(name)
    return path if path.is_absolute() and path.exists() and not sbd.PROGRAM.exists() else None


def obstacle(settings: NodeSettings) -> str:
    """Why this node must not have the cluster rely on watchdogs, '' if it may."""
    found = look(settings)
    if found.problem:
        return f"stonith-watchdog-timeout cannot rely on this node's sbd: {found.problem}"
    if not found.there and own_device() is None:
        return "stonith-watchdog-timeout needs sbd or a watchdog on every node, and this one has none"
    with_disk = found.there and not found.resets_in
    if not with_disk and _is_pair(settings):
        return "stonith-watchdog-timeout needs a third vote: of two nodes that lose each other, each has the majority"
    return ""


def _is_pair(settings: NodeSettings) -> bool:
    """Has each of two nodes the majority without the other?"""
    try:
        conf = CorosyncText(read_text(settings.corosync_conf))
    except OSError:
        return False
    return conf.value("quorum.two_node") == "1" and not conf.value("quorum.device.model")
