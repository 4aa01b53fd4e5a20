"""The order of systemd units at system shutdown: the cluster hands its resources over before systemd stops them.

systemd stops units concurrently unless they are ordered. Left alone, it would shut down a guest during its live
migration, or clear an iSCSI target that the cluster still monitors.
"""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import Iterable
from pathlib import Path

from hashell.ra.dbus_client import BusError, BusLost, SystemBus
from hashell.system.atomicfile import write_atomically

_OWN_UNITS = ("hashelld.service", "hashell-remoted.service")
CLUSTER_UNITS = ("pacemaker.service", "pacemaker_remote.service", *_OWN_UNITS)
#: Stands between the cluster and the units below, and has a stop job only at system shutdown. If they were ordered
#: directly, none of them could start or stop during `systemctl stop hashelld`, not even for a resource agent.
TARGET = "hashell-deps.target"
#: The units whose stop ends a workload or takes away its storage or network, under the names of all distributions.
SUPPORTING_UNITS = (
    # Virtual machines
    "libvirt-guests.service", "libvirtd.service", "virtqemud.service", "virtnetworkd.service", "virtstoraged.service",
    "virtsecretd.service", "virtlockd.service", "virtlogd.service", "virt-guest-shutdown.target", "xendomains.service",
    "systemd-machined.service",
    # Containers
    "docker.service", "containerd.service", "podman-restart.service", "lxc.service", "lxc-net.service",
    # Storage
    "blk-availability.service", "lvm2-monitor.service", "multipathd.service", "iscsid.service", "iscsi.service",
    "iscsi-shutdown.service", "open-iscsi.service", "drbd.service", "drbd-graceful-shutdown.service", "rbdmap.service",
    "autofs.service", "target.service", "rtslib-fb-targetctl.service", "targetcli.service", "tgt.service",
    "tgtd.service", "nfs-server.service",
    # Networks. Most services that provide one are ordered before the target.
    "network.target", "openvswitch.service", "openvswitch-switch.service",
    # It forbids logins when it stops, and agents use `su`.
    "systemd-user-sessions.service",
)  # fmt: skip
#: Families of units, named as for a drop-in: podman's containers, the login sessions in which `su -` leaves a daemon,
#: and tunnels.
_SUPPORTING_FAMILIES = ("libpod-.scope", "session-.scope", "wg-quick@.service")
_ORDERING = re.compile(r"^Before=(pacemaker\.service\b.*)$", re.MULTILINE)
_SERVICE = "org.freedesktop.systemd1"
_RELOAD_SECONDS = 10.0

log = logging.getLogger(__name__)


def is_cluster_service() -> bool:
    """Return whether this process belongs to one of hashell's systemd units."""
    try:
        return any(line.endswith(_OWN_UNITS) for line in Path("/proc/self/cgroup").read_text().splitlines())
    except OSError:
        return False


async def order_shutdown(folder: Path = Path("/run/systemd/system"), systemctl: str = "systemctl") -> None:
    """Have systemd stop the supporting units only after the cluster, until the next boot.

    The ordering is written at run time, so that every kind of installation has it, and it delays no boot.
    """
    try:
        # Ordering a unit both ways would be a cycle, which systemd may break by not stopping the cluster at all.
        later = await _list_later_units(systemctl)
        earlier = " ".join(unit for unit in SUPPORTING_UNITS if unit not in later)
        target = f"Description=Services that cluster resources need\nIgnoreOnIsolate=yes\nAfter={earlier}\n"
        files = {TARGET: f"{target}Before={' '.join(_OWN_UNITS)}"}
        files |= {f"{family}.d/50-hashell.conf": f"Before={TARGET}" for family in _SUPPORTING_FAMILIES}
        for name, settings in files.items():
            (folder / name).parent.mkdir(mode=0o755, exist_ok=True)
            write_atomically(folder / name, f"# Written by hashell.\n[Unit]\n{settings}\n", mode=0o644)
        await _run(systemctl, "daemon-reload")
        await _run(systemctl, "start", "--no-block", TARGET)
    except OSError as error:
        log.warning("cannot order the system shutdown, so systemd may stop resources before the cluster: %s", error)


async def _list_later_units(systemctl: str) -> set[str]:
    """Return the units that start after the cluster, directly or through others."""
    found: set[str] = set()
    new = set(_OWN_UNITS)
    while new:
        found |= new
        new = set((await _run(systemctl, "show", "--property=Before", "--value", "--", *sorted(new))).split()) - found
    return found


async def _run(*argv: str) -> str:
    """Return the output of a command. Raises OSError if it fails."""
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(*argv, stdin=asyncio.subprocess.DEVNULL, stdout=pipe, stderr=pipe)
    output, errors = await process.communicate()
    if process.returncode:
        raise OSError(f"{argv[0]} {argv[1]}: {errors.decode(errors='replace').strip()}")
    return output.decode(errors="replace")


async def waits_only_for_cluster(bus: SystemBus, job: str) -> bool:
    """Return whether a job is held up, and only by jobs that wait for the cluster's own stop.

    That is a deadlock if the cluster needs the job to stop a resource. `job` is an object path. Raises BusLost.
    """
    blockers = await _list_blockers(bus, job)
    for unit, path in blockers.items():
        found, new = {unit}, [path]
        while new and found.isdisjoint(_OWN_UNITS):
            further = await _list_blockers(bus, new.pop())
            new += [other for name, other in further.items() if name not in found]
            found.update(further)
        if found.isdisjoint(_OWN_UNITS):
            return False
    return bool(blockers)


async def _list_blockers(bus: SystemBus, job: str) -> dict[str, str]:
    """Return the object paths of the jobs that must end before a job can run, by their units."""
    try:
        (jobs,) = await bus.call(_SERVICE, job, f"{_SERVICE}.Job", "GetBefore")
    except BusError:
        return {}  # The job has ended.
    return {unit: path for _id, unit, _type, _state, path, _unit_path in jobs}


def extend_ordering(drop_ins: Iterable[Path]) -> bool:
    """Add all cluster units to the `Before=` lines of systemd drop-ins that were written for Pacemaker.

    Returns whether systemd needs a reload.
    """
    changed = False
    for path in drop_ins:
        try:
            old = path.read_text(encoding="utf-8")
            new = _ORDERING.sub(
                lambda line: "Before=" + " ".join(dict.fromkeys([*line[1].split(), *CLUSTER_UNITS])), old
            )
            if new != old:
                write_atomically(path, new, mode=0o644)
                changed = True
        except (OSError, UnicodeError) as error:
            log.warning(
                "cannot update the systemd drop-in %s, so at shutdown systemd may stop its unit before the "
                "cluster does: %s",
                path,
                error,
            )
    return changed


async def reload_drop_ins(bus: SystemBus) -> None:
    """Have systemd read changed drop-ins. A failure is only logged: it says nothing about the state of a resource."""
    try:
        async with asyncio.timeout(_RELOAD_SECONDS):
            await bus.call(_SERVICE, "/org/freedesktop/systemd1", f"{_SERVICE}.Manager", "Reload")
    except (BusError, BusLost, TimeoutError) as error:
        log.warning("cannot reload systemd: %s; run `systemctl daemon-reload`", str(error) or "no answer")
