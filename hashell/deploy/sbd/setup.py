"""Computation of the desired SBD setup from the nodes' disks and watchdogs. Nothing is modified here."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.sbd import host_operations
from hashell.deploy.sbd.node_name import read_uname
from hashell.deploy.sbd.settings import MAX_DEVICES, TIMEOUTS, Timeouts, choose_timeouts, parse_devices
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import decode_text
from hashell.model.text.suspicious_characters import check_lines
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.watchdog.sbd import SCHEMAS
from hashell.stack.watchdog.sbd_config import Variables
from hashell.system.distribution import format_install

WATCHDOG_DEVICE, CRASHDUMP = "watchdog-device", "crashdump-watchdog-timeout"


@dataclass(frozen=True)
class Setup:
    """The desired SBD configuration of all nodes."""

    settings: str  # the text of sbd's settings file, without the start delay
    timeouts: Timeouts
    fresh: tuple[str, ...] = ()  # disks to initialize
    erased: Mapping[str, str] = field(default_factory=dict)  # existing data by disk; the user must confirm its loss
    drivers: Mapping[str, str] = field(default_factory=dict)  # watchdog driver to load, by host

    @property
    def devices(self) -> tuple[str, ...]:
        return Variables(self.settings).devices


def new_setup(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    devices: Sequence[str],
    watchdog: str = "",
    *,
    quorum_device: bool = False,
    token_ms: int | None = None,
) -> Setup:
    """Build a new SBD configuration for the given disks and watchdog (a device path or driver name).

    A disk that other nodes already use for SBD keeps its header and timeouts. Raises HashellError.
    """
    host_operations.check_programs(hosts)
    if lacking := [host.name for host in hosts if host.run(f"ls {SCHEMAS}/*.rng").returncode]:
        warn(
            progress,
            f"sbd cannot read the CIB on {', '.join(lacking)}, "
            "so a node that loses access to the sbd disks is reset even if it has quorum",
            f"install the CIB schemas there: {format_install('pacemaker-common')}",
        )
    variables = Variables(host_operations.former_settings(hosts[0]))
    variables.set("SBD_DEVICE", ";".join(devices))
    variables.set("SBD_PACEMAKER", "yes")
    for warning in check_lines(str(variables), f"{hosts[0].name}: sbd settings", refuse=False):
        progress(warning)
    setup = Setup(str(variables), choose_timeouts((token_ms or 0) / 1000, quorum_device=quorum_device))
    return with_watchdog(hosts, inspect_disks(progress, hosts, devices, setup), watchdog)


def new_setup_for_running_cluster(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    devices: Sequence[str],
    watchdog: str = "",
    *,
    force: bool = False,
) -> Setup:
    """Build a new SBD configuration for a running cluster.

    Raises HashellError if the cluster already uses other disks, unless the change is forced.
    """
    old = Variables(read_active_settings(hosts[0])).devices
    if old and set(old) != set(devices) and not force:
        raise failed(
            f"this cluster uses sbd with {', '.join(old)} already",
            "`sbd device add DEVICE` adds a disk; `hashell -F cluster init sbd -s DEVICE` replaces the disks",
            reason="already-configured",
        )
    token_ms = CorosyncText(hosts[0].conf()).compute_token()
    has_device = has_quorum_device(hosts[0])
    return new_setup(progress, hosts, devices, watchdog, quorum_device=has_device, token_ms=token_ms)


def with_watchdog(hosts: Sequence[Host], setup: Setup, watchdog: str) -> Setup:
    """Return a copy of the SBD configuration that uses the given watchdog.

    `watchdog` is a device path, a kernel driver name, or "" to keep the configured device. Raises HashellError if a
    host lacks the watchdog.
    """
    driver = "" if watchdog.startswith("/") else watchdog
    configured = Variables(setup.settings).get("SBD_WATCHDOG_DEV", host_operations.WATCHDOG)
    device = watchdog if watchdog.startswith("/") else configured
    drivers = {host.name: host_operations.check_watchdog(host, device, driver) for host in hosts}
    return replace(_with_values(setup, SBD_WATCHDOG_DEV=device), drivers={name: d for name, d in drivers.items() if d})


def inspect_disks(progress: ProgressCallback, hosts: Sequence[Host], devices: Sequence[str], setup: Setup) -> Setup:
    """Inspect the shared disks, and return a copy of the SBD configuration that lists those to initialize.

    A disk that nodes outside this cluster already use for SBD is not initialized again. The configuration adopts that
    disk's timeouts instead. Raises HashellError for an unusable disk.
    """
    names = _list_own_slots(hosts)
    erased: dict[str, str] = {}
    fresh: list[str] = []
    kept: dict[str, Timeouts] = {}
    numbers: dict[str, str] = {}
    for path in devices:
        seen = {host.name: host_operations.inspect_disk(host, path) for host in hosts}
        own = seen[hosts[0].name]
        if own.number in numbers:
            raise failed(
                f"{numbers[own.number]} and {path} are the same disk",
                "redundancy requires different disks",
                reason="conflicting-arguments",
            )
        numbers[own.number] = path
        _check_shared(seen)
        for name, disk in seen.items():
            if disk.user:
                raise failed(
                    f"{name}: {path} is in use by {disk.user}",
                    "specify a disk or partition dedicated to sbd",
                    reason="sbd-disk-in-use",
                )
        if own.content:
            erased[path] = own.content
        others = [slot for slot in own.slots if slot.lower() not in names]
        if own.header is None or not others:
            fresh.append(path)
        elif own.header.timeouts.fault():
            raise failed(
                f"{path} is already the sbd disk of {', '.join(others)}, and its timeouts are unsafe: "
                f"{own.header.timeouts.fault()}",
                "specify another disk, or fix the timeouts on the nodes that use this disk, for example: "
                "sbd configure watchdog-timeout=15",
                reason="sbd-timeouts-invalid",
            )
        else:
            note(
                progress,
                f"{path} is also used by {', '.join(others)}, "
                "so its sbd timeouts are left unchanged and apply to this cluster too",
            )
            kept[path] = own.header.timeouts
    if len(set(kept.values())) > 1:
        raise failed(
            f"disks {' and '.join(kept)} have different sbd timeouts, "
            "which cannot be aligned because the disks are in use by nodes outside this cluster",
            "name other disks",
            reason="sbd-timeouts-invalid",
        )
    timeouts = next(iter(kept.values()), setup.timeouts)
    return replace(setup, timeouts=timeouts, fresh=tuple(fresh), erased=erased)


def _list_own_slots(hosts: Sequence[Host]) -> set[str]:
    """Return the slot names that belong to these hosts, including those from a time when sbd ran without -n."""
    return {name for host in hosts for name in (host.name.lower(), read_uname(host))}


def _check_shared(seen: Mapping[str, host_operations.Disk]) -> None:
    """Raise HashellError unless an SBD device path refers to the same shared disk on all hosts.

    `seen` maps each host name to the disk's size, header and content as read on that host.
    """
    first, *others = seen.items()
    for name, disk in others:
        same = disk.header == first[1].header and disk.content == first[1].content and disk.size == first[1].size
        if not same:
            raise disk_differs_error(disk.path, first[0], name)


def disk_differs_error(path: str, one: str, other: str) -> HashellError:
    return failed(
        f"{path} is not the same disk on {one} and {other}",
        "use a path that is the same on all nodes: /dev/disk/by-id/…",
        reason="sbd-disk-differs",
    )


def has_quorum_device(host: Host) -> bool:
    text = host.conf()
    return bool(CorosyncText(text).get("quorum.device.model"))


def read_active_settings(contact: Host) -> str:
    """Return a node's sbd settings, or '' if it does not use disk-based SBD."""
    files = host_operations.read_config(contact)
    text = decode_text(files.settings or b"")
    uses = files.enabled or contact.run("systemctl is-active -q sbd").returncode == 0
    return text if uses and Variables(text).devices else ""


def setup_for_joining_host(contact: Host, here: Host) -> Setup | None:
    """Return the SBD setup for a joining host, or None if the cluster does not use SBD. Raises HashellError."""
    settings = read_active_settings(contact)
    if not settings:
        return None
    host_operations.check_programs([here])
    for path in Variables(settings).devices:
        theirs = host_operations.inspect_disk(contact, path)
        if theirs.header is None:
            raise failed(
                f"{contact.name}: cannot read the sbd header of {path}",
                "repair the disk first; see `sbd status` on that node",
                reason="sbd-disk-unusable",
            )
        _check_shared({contact.name: theirs, here.name: host_operations.inspect_disk(here, path)})
        timeouts = theirs.header.timeouts
    return with_watchdog([here], Setup(settings, timeouts), "")


def require_settings(hosts: Sequence[Host]) -> Variables:
    """Read sbd's settings from the first (local) host. Raises HashellError if no disk is configured."""
    settings = Variables(decode_text(host_operations.read_settings(hosts[0]) or b""))
    if not settings.devices:
        raise failed(
            "this cluster does not use sbd",
            "set it up with a disk that all nodes share: cluster init sbd -s DEVICE",
            reason="sbd-not-configured",
        )
    return settings


# -- changes of a set-up -----------------------------------------------------------------------------------------


def current_setup(hosts: Sequence[Host]) -> Setup:
    """Read the current SBD configuration from the first host. Raises HashellError.

    The timeouts come from the first readable disk.
    """
    settings = require_settings(hosts)
    for path in settings.devices:
        try:
            header = host_operations.inspect_disk(hosts[0], path).header
        except HashellError:
            continue
        if header is not None:
            return Setup(str(settings), header.timeouts)
    raise failed(
        f"{hosts[0].name}: cannot read any sbd disk: {' '.join(settings.devices)}",
        "replace the disks: hashell -F cluster init sbd -s DEVICE",
        reason="sbd-disk-unusable",
    )


def with_values(
    progress: ProgressCallback, hosts: Sequence[Host], setup: Setup, values: Mapping[str, str], *, force: bool
) -> Setup:
    """Return a copy of the SBD configuration with the arguments of `sbd configure` applied.

    They set timeouts, the watchdog and crash dumps. Raises HashellError.
    """
    if WATCHDOG_DEVICE in values:
        setup = with_watchdog(hosts, setup, values[WATCHDOG_DEVICE])
    names = [name for name in TIMEOUTS if f"{name}-timeout" in values]
    if names:
        seconds = {name: int(values[f"{name}-timeout"]) for name in names}
        setup = with_timeouts(progress, hosts, setup, seconds, force=force)
    return with_crashdump(hosts, setup, int(values[CRASHDUMP])) if CRASHDUMP in values else setup


def with_timeouts(
    progress: ProgressCallback, hosts: Sequence[Host], setup: Setup, seconds: Mapping[str, int], *, force: bool
) -> Setup:
    """Return a copy of the SBD configuration with new timeouts and all disks marked for reinitialization.

    Raises HashellError if the timeouts are unsafe, or if nodes outside this cluster also use one of the disks. `force`
    skips both checks; unsafe timeouts then remain a risk that the user must accept.
    """
    timeouts = setup.timeouts.changed(seconds)
    if (fault := timeouts.fault()) and not force:
        raise failed(
            fault,
            f"for example: sbd configure watchdog-timeout={max(5, timeouts.watchdog)}",
            reason="sbd-timeouts-invalid",
        )
    if timeouts.msgwait < 2 * timeouts.watchdog:
        warn(
            progress,
            f"the msgwait timeout ({timeouts.msgwait} s) is less than twice the watchdog timeout",
            f"recommended: msgwait-timeout={2 * timeouts.watchdog}",
        )
    names = _list_own_slots(hosts)
    for path in setup.devices:
        others = [slot for slot in host_operations.inspect_disk(hosts[0], path).slots if slot.lower() not in names]
        if others and not force:
            raise failed(
                f"{path} is used by {', '.join(others)} too, and rewriting its header would briefly disrupt their sbd",
                "`hashell -F …` proceeds anyway; these node names come from the disk's sbd slots, "
                "and may belong to nodes that were removed",
                reason="sbd-disk-in-use",
            )
    return replace(setup, timeouts=timeouts, fresh=setup.devices)


def with_disks(progress: ProgressCallback, hosts: Sequence[Host], setup: Setup, added: Sequence[str]) -> Setup:
    """Return a copy of the SBD configuration with disks added. Raises HashellError for an unusable disk."""
    known = {_number(hosts[0], path): path for path in setup.devices}
    for path in added:
        if twice := known.get(host_operations.inspect_disk(hosts[0], path).number):
            raise failed(
                f"sbd uses {path} already{f', under the path {twice}' * (twice != path)}",
                "name another disk",
                reason="already-configured",
            )
    devices = parse_devices([*setup.devices, *added])
    seen = inspect_disks(progress, hosts, added, setup)
    if seen.timeouts != setup.timeouts:
        raise failed(
            "the new sbd disk is in use by nodes outside this cluster, and its timeouts differ from this cluster's",
            "name another disk, or adopt the new disk's timeouts first: "
            f"sbd configure watchdog-timeout={seen.timeouts.watchdog}",
            reason="sbd-timeouts-invalid",
        )
    return _with_devices(progress, seen, devices)


def _number(host: Host, path: str) -> str:
    try:
        return host_operations.inspect_disk(host, path).number
    except HashellError:
        return path


def without_disks(progress: ProgressCallback, setup: Setup, removed: Sequence[str]) -> Setup:
    """Return a copy of the SBD configuration without the given disks.

    Raises HashellError if one of them is not in use, or if no disk would remain.
    """
    if unknown := [path for path in removed if path not in setup.devices]:
        raise failed(
            f"sbd does not use {unknown[0]}", f"it uses {' '.join(setup.devices)}", reason="sbd-not-configured"
        )
    devices = [path for path in setup.devices if path not in removed]
    if not devices:
        raise failed(
            "cannot remove the last sbd disk: fencing depends on it",
            "`sbd purge` ends the use of sbd",
            reason="sbd-last-disk",
        )
    return _with_devices(progress, setup, devices)


def _with_devices(progress: ProgressCallback, setup: Setup, devices: Sequence[str]) -> Setup:
    if len(devices) == MAX_DEVICES - 1:
        warn(
            progress,
            "with two disks, fencing must write to both, so it fails if either is lost",
            "use one disk or three",
        )
    return _with_values(setup, SBD_DEVICE=";".join(devices))


def _with_values(setup: Setup, **values: str) -> Setup:
    settings = Variables(setup.settings)
    for name, value in values.items():
        settings.set(name, value)
    return replace(setup, settings=str(settings))


def with_crashdump(hosts: Sequence[Host], setup: Setup, seconds: int) -> Setup:
    """Return a copy of the SBD configuration in which a fenced node writes a kernel crash dump.

    `seconds` is the time allowed for the dump. Raises HashellError without kdump.
    """
    for host in hosts:
        if host.run("systemctl is-active -q kdump-tools || systemctl is-active -q kdump").returncode:
            raise failed(
                f"{host.name}: crash dumps require kdump, which is not running",
                f"on that host: {format_install('kdump-tools')}, then reboot",
                reason="service-not-running",
            )
    options = f"{_other_options(setup)} -C {seconds}".strip()
    return _with_values(setup, SBD_TIMEOUT_ACTION="flush,crashdump", SBD_OPTS=options)


def without_crashdump(setup: Setup) -> Setup:
    return _with_values(setup, SBD_TIMEOUT_ACTION="flush,reboot", SBD_OPTS=_other_options(setup))


def _other_options(setup: Setup) -> str:
    """Return SBD_OPTS without the crash dump option -C."""
    words = shlex.split(Variables(setup.settings).get("SBD_OPTS"))
    while "-C" in words:
        del words[words.index("-C") : words.index("-C") + 2]
    return " ".join(words)
