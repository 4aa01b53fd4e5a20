"""Reads the id of this node's boot."""

from __future__ import annotations

import os
from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.watchdog import sbd


def read_host_boot(settings: NodeSettings) -> str:
    """Return a value that changes when this host or container boots, or "" if there is none, as on an embedded node.

    Containers share the kernel's boot id, so the value includes the start time of process 1.
    """
    if settings.embedded:
        return ""
    try:
        init_started = Path("/proc/1/stat").read_text().rpartition(")")[2].split()[19]
        return f"{Path('/proc/sys/kernel/random/boot_id').read_text().strip()}-{init_started}"
    except OSError:
        return ""


def choose_boot_id(settings: NodeSettings) -> str:
    """Return the boot id that the daemons of a starting hashelld announce.

    Each start counts as a boot if the host's boot is unknown, or if sbd has a disk. sbd restarts with the cluster
    services and clears its slot, so the node can then survive a fencing that is reported as successful.
    """
    boot = read_host_boot(settings)
    if boot and not sbd.read_state().has_disk:
        return boot
    return os.urandom(16).hex()
