"""Detection of this host's self-fencing mechanism: sbd, or a watchdog that hashelld feeds itself."""

from __future__ import annotations

import contextlib
import os
from dataclasses import dataclass
from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.watchdog import sbd
from hashell.system.atomicfile import write_atomically
from hashell.system.limited_reads import read_text

# Environment variable (from /etc/default/pacemaker) with the watchdog that hashelld may use, or `no`.
_DEVICE_VARIABLE, _USUAL_DEVICE = "HASHELL_WATCHDOG", "/dev/watchdog"


@dataclass(frozen=True)
class Guard:
    """Describes whether this host can fence itself with a watchdog, and how quickly.

    The field `there` is true if sbd is working or hashelld feeds a watchdog. `resets_in` is the time in milliseconds
    after which the host is reset if it hangs or loses quorum. It is 0 if no reset is guaranteed. For example, a
    disk-based sbd keeps the host running while it can read its disk.
    """

    there: bool = False
    resets_in: int = 0
    problem: str = ""  #: why a running sbd does not count


def own_file(settings: NodeSettings) -> Path:
    """Return the file in which hashelld records its PID and watchdog timeout in milliseconds."""
    return settings.run_dir / "watchdog"


def read_protection(settings: NodeSettings) -> Guard:
    """Return this host's current self-fencing status."""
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


def publish_reset_timeout(settings: NodeSettings, resets_in: int) -> None:
    """Record the watchdog timeout, in milliseconds, for other local processes to read.

    `read_protection` reports it for as long as this process lives.
    """
    with contextlib.suppress(OSError):  # peers then do not rely on the watchdog
        write_atomically(own_file(settings), f"{os.getpid()} {resets_in}\n", mode=0o644)


def own_device() -> Path | None:
    """Return the watchdog device that hashelld may use, or None if it is missing or sbd is installed."""
    name = os.environ.get(_DEVICE_VARIABLE) or _USUAL_DEVICE
    path = Path(name)
    return path if path.is_absolute() and path.exists() and not sbd.PROGRAM.exists() else None


def find_watchdog_problem(settings: NodeSettings) -> str:
    """Return why watchdog fencing is unsafe on this node, or ''."""
    found = read_protection(settings)
    if found.problem:
        return f"stonith-watchdog-timeout cannot rely on this node's sbd: {found.problem}"
    if not found.there and own_device() is None:
        return "stonith-watchdog-timeout needs sbd or a watchdog on every node, and this one has none"
    with_disk = found.there and not found.resets_in
    if not with_disk and _is_two_node(settings):
        return "stonith-watchdog-timeout needs a third vote: in a two-node split, both nodes keep quorum"
    return ""


def _is_two_node(settings: NodeSettings) -> bool:
    """Return whether two_node is set without a quorum device, so that each node has quorum alone."""
    try:
        conf = CorosyncText(read_text(settings.corosync_conf))
    except OSError:
        return False
    return conf.value("quorum.two_node") == "1" and not conf.value("quorum.device.model")
