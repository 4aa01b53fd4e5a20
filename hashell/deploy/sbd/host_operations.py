"""SBD operations on one host: disks, watchdog, configuration files, and starting and stopping the daemon."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.host_setup.packages import format_install_on
from hashell.deploy.host_setup.system import UNIT
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.sbd.node_name import adapt_settings
from hashell.deploy.sbd.settings import Header, Timeouts, read_dump, unit_seconds
from hashell.lightclass import dataclass
from hashell.model.text.decoding import decode_text, encode_text
from hashell.stack.supervisor.startup_checks import BESIDE_SBD, WITH_SBD
from hashell.stack.watchdog.sbd import read_variables
from hashell.stack.watchdog.sbd_config import Variables
from hashell.system.sysconfig_files import find_settings

_SBD_PART = Path("/etc/systemd/system/sbd.service.d/hashelld.conf")
_MODULE = Path("/etc/modules-load.d/hashell-watchdog.conf")
#: The files with which systemd starts sbd and its watchdog driver before the node. crmsh keeps sbd's start timeout in
#: the same directory of drop-ins.
UNIT_FILES = (WITH_SBD, _SBD_PART.parent, _MODULE)
WATCHDOG = "/dev/watchdog"
SOFTDOG = "softdog"  # the kernel's software watchdog, for hosts without a hardware one
_PACKAGES = {"sbd": "sbd", "fence_sbd": "fence-agents-sbd"}
_STOP_SECONDS = 30.0
_AGAIN_SECONDS = 15.0
_POLL_SECONDS = 0.2
#: What `sbd create` writes at most: 511 sectors of 4096 bytes.
_HEADER_MIB = 2

# The node must not start without sbd, or the other nodes could consider it fenced while it is running.
_NODE_TEXT = (
    "# Written by hashell: this node runs only together with sbd.\n[Unit]\nRequires=sbd.service\nAfter=sbd.service\n"
)
# sbd stops with the node. Left running, it would reset the host when its disk is removed.
_SBD_TEXT = (
    "# Written by hashell: sbd is stopped after the node, and its start may take as long as SBD_DELAY_START.\n"
    f"[Unit]\nPartOf={UNIT}\n[Service]\nTimeoutStartSec={{seconds}}\n"
)

# Finds the active unit that pulls in sbd: hashelld, or Pacemaker.
_RUNNING_UNIT = f"for unit in {UNIT} pacemaker.service; do systemctl is-active -q $unit && break; unit=; done"
_ENDED = 'case "$(systemctl show -p ActiveState --value sbd.service)" in inactive|failed) ;; *) exit 1;; esac'

# Prints a disk's device number, size, mounts, partitions, signatures, and SBD slots and header.
_INSPECT_SCRIPT = """
test -b {disk} || exit 9
stat -Lc 'number %t:%T' {disk}
echo "size $(blockdev --getsize64 {disk})"
lsblk -nrpo NAME,MOUNTPOINT {disk} | sed -e 1s/^/itself\\ / -e '2,$s/^/part /'
wipefs --noheadings -n -O TYPE {disk} | sed 's/^/holds /'
sbd -d {disk} list 2>/dev/null | sed 's/^/slot /'
sbd -d {disk} dump 2>/dev/null
"""


@dataclass(frozen=True)
class Disk:
    """A shared disk as seen from one host."""

    path: str
    number: str  # major:minor, which several paths may share
    size: int
    user: str  # mount points and devices built on it
    content: str  #: file system, volume or partition table on it
    header: Header | None
    slots: tuple[str, ...]  #: nodes that use it for sbd


def inspect_disk(host: Host, path: str) -> Disk:
    """Inspect a disk on `host`. Raises HashellError if it is not a block device."""
    result = host.run(_INSPECT_SCRIPT.format(disk=shlex.quote(path)))
    if result.returncode == 9:
        raise failed(
            f"{host.name}: {path} is not a block device",
            "specify a disk that all nodes share, preferably as /dev/disk/by-id/…",
            reason="sbd-disk-unusable",
        )
    text = result.stdout.decode("utf-8", "replace")

    def said(word: str) -> list[str]:
        return [found.strip() for found in re.findall(rf"^{re.escape(word)} (.*)$", text, re.MULTILINE)]

    parts = [line.split()[0] for line in said("part") if line]
    mounts = [line.split()[1] for line in said("itself") if len(line.split()) > 1]
    return Disk(
        path,
        "".join(said("number")),
        int("".join(said("size")) or 0),
        " ".join([*mounts, *parts]),
        " ".join(said("holds")),
        read_dump(text),
        tuple(line.split()[1] for line in said("slot") if line),
    )


def check_programs(hosts: Sequence[Host]) -> None:
    """Raise HashellError if a host lacks sbd, fence_sbd or systemd."""
    for host in hosts:
        ask = "; ".join(f"command -v {program} >/dev/null || echo {package}" for program, package in _PACKAGES.items())
        missing = host.run(f"PATH=$PATH:/usr/sbin; {ask}").stdout.decode().split()
        if missing:
            raise failed(
                f"{host.name}: {' and '.join(missing)} {'is' if len(missing) == 1 else 'are'} not installed",
                f"on that host: {format_install_on(host, *missing)}"
                + "; on Debian 12 the agent is in fence-agents" * (_PACKAGES["fence_sbd"] in missing),
                reason="not-installed",
            )
        if host.run("test -d /run/systemd/system").returncode:
            raise failed(
                f"{host.name}: sbd requires systemd, which is not running",
                "boot it with systemd",
                reason="systemd-required",
            )


def check_watchdog(host: Host, device: str, driver: str) -> str:
    """Return the watchdog driver to load on `host`, or '' if none is needed. Raises HashellError."""
    there = f"test -e {shlex.quote(device)} -a ! -f {shlex.quote(device)} -a ! -d {shlex.quote(device)}"
    if device == "/dev/null":
        raise failed(
            "/dev/null is not a watchdog: a node that hangs would not be reset",
            f"specify a watchdog: {WATCHDOG}, or {SOFTDOG}",
            reason="no-watchdog",
        )
    if not driver and host.run(there).returncode == 0:
        return ""
    wanted = driver or (SOFTDOG if device == WATCHDOG else "")
    loaded = f"grep -q '^{wanted.replace('-', '_')} ' /proc/modules && {there}"
    if wanted and (host.run(loaded).returncode == 0 or host.run(f"modprobe -n {shlex.quote(wanted)}").returncode == 0):
        return wanted
    what = f"no watchdog kernel module {driver}" if driver else f"no watchdog {device}"
    raise failed(
        f"{host.name}: there is {what}",
        f"load the hardware watchdog's driver, or the software watchdog: modprobe {SOFTDOG}; if the device is not "
        f"{WATCHDOG}, add -w DEVICE",
        reason="no-watchdog",
    )


def load_driver(host: Host, driver: str) -> None:
    """Load a watchdog driver now and at every boot. Raises HashellError."""
    result = host.run(f"modprobe {shlex.quote(driver)}")
    if result.returncode:
        raise failed(
            f"{host.name}: modprobe {driver}: {last_line(result.stderr)}",
            "name another watchdog: -w DEVICE",
            reason="no-watchdog",
        )
    host.write(_MODULE, f"{driver}\n".encode())


# -- disks -------------------------------------------------------------------------------------------------------


def create(host: Host, path: str, timeouts: Timeouts) -> str:
    """Initialize a disk for SBD and return its UUID. Raises HashellError."""
    result = host.run(f"PATH=$PATH:/usr/sbin; sbd -d {shlex.quote(path)} {timeouts.options()} create")
    header = inspect_disk(host, path).header if result.returncode == 0 else None
    if header is None:
        raise failed(
            f"{host.name}: {path} cannot be initialised: {last_line(result.stderr)}",
            "check on that host: journalctl",
            reason="sbd-disk-unusable",
        )
    return header.uuid


def dump(host: Host, path: str) -> str:
    """Return the output of `sbd dump` for a disk."""
    said = host.run(f"PATH=$PATH:/usr/sbin; sbd -d {shlex.quote(path)} dump").stdout
    return said.decode("utf-8", "replace").rstrip()


def save(host: Host, path: str) -> bytes:
    """Return a backup of the start of a disk, which initializing the disk for SBD overwrites."""
    return host.run(f"dd if={shlex.quote(path)} iflag=direct bs=1M count={_HEADER_MIB} 2>/dev/null").stdout


def restore(host: Host, path: str, data: bytes) -> None:
    host.run(f"dd of={shlex.quote(path)} oflag=direct iflag=fullblock bs=4096 conv=notrunc,fsync", data)


def free_slots(host: Host, path: str, names: Sequence[str]) -> None:
    """Free the SBD disk slots of permanently removed nodes by zeroing their slot and mailbox sectors.

    See docs/protocols/sbd.md 1.2.
    """
    listed = host.run(f"PATH=$PATH:/usr/sbin; sbd -d {shlex.quote(path)} list").stdout.decode("utf-8", "replace")
    gone = {name.lower() for name in names}
    for number, name in re.findall(r"^(\d+)\t([^\t]+)\t", listed, re.MULTILINE):
        if name.lower() in gone:
            host.run(
                f"dd if=/dev/zero of={shlex.quote(path)} bs=$(blockdev --getss {shlex.quote(path)}) "
                f"seek={1 + 2 * int(number)} count=2 oflag=direct conv=notrunc,fsync"
            )


# -- the daemon --------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Files:
    """A host's SBD configuration, saved for rollback."""

    settings: bytes | None
    enabled: bool


def locate_settings(host: Host) -> Path:
    """Return the path of sbd's settings file on a host."""
    return find_settings("sbd", host.read_optional)


def former_settings(host: Host) -> str:
    """Return the text of sbd's settings file, or of the backup left by `sbd purge`."""
    path = locate_settings(host)
    return decode_text(host.run(f"cat -- {path} 2>/dev/null || cat -- {path}.bak").stdout)


def read_settings(host: Host) -> bytes | None:
    return host.read_optional(locate_settings(host))


def write_settings(host: Host, settings: str) -> None:
    """Write sbd's settings, which may come from another node, with this node's name. Raises HashellError."""
    host.write(locate_settings(host), encode_text(adapt_settings(host, settings)))


def read_config(host: Host) -> Files:
    return Files(read_settings(host), host.run(f"test -e {WITH_SBD}").returncode == 0)


def is_in_use(host: Host) -> bool:
    """Return whether sbd runs on a host or starts with its node, whichever tool set it up. Raises HashellError."""
    return not host.run(f"systemctl is-active -q sbd.service || test -L {BESIDE_SBD} -o -e {WITH_SBD}").returncode


def install(host: Host, settings: str, delay: int) -> None:
    """Write sbd's settings on a host, and make the host's cluster service depend on sbd.service.

    `delay` is sbd's start delay (SBD_DELAY_START) in seconds. The systemd start timeout of sbd.service is extended by
    that time. Raises HashellError.
    """
    write_settings(host, settings)
    host.write(WITH_SBD, _NODE_TEXT.encode())
    host.write(_SBD_PART, _SBD_TEXT.format(seconds=unit_seconds(delay)).encode())
    result = host.run("systemctl daemon-reload && systemctl enable sbd.service")
    if result.returncode:
        raise failed(
            f"{host.name}: systemctl enable sbd: {last_line(result.stderr)}",
            "check on that host: journalctl",
            reason="systemctl-failed",
        )


def disable_if_unconfigured(progress: ProgressCallback, host: Host) -> None:
    """Disable sbd.service on a new node if sbd has neither a disk nor a watchdog to use.

    Debian enables sbd.service on installation, which makes the cluster service depend on it. An unconfigured sbd fails
    to start, and would prevent the node from starting too.
    """
    if host.run("systemctl is-enabled --quiet sbd.service").returncode:
        return
    variables = Variables(decode_text(read_settings(host) or b""))
    watchdog = shlex.quote(variables.get("SBD_WATCHDOG_DEV") or WATCHDOG)
    if not variables.devices and not host.run(f"test ! -e {watchdog} && systemctl disable sbd.service").returncode:
        note(
            progress,
            f"{host.name}: disabled sbd, which has no disk and no watchdog and would prevent the node from starting; "
            "`cluster init sbd` sets up sbd",
        )


def sbd_delay() -> int:
    """Return the local SBD_DELAY_START in seconds, or 0 if sbd is not used."""
    said = read_variables().get("SBD_DELAY_START", "") if WITH_SBD.exists() or BESIDE_SBD.is_symlink() else ""
    return int(said) if said.isdigit() else 0


def uninstall(host: Host, *, keep: bool = True) -> None:
    """Stop sbd and remove its configuration from `host`, if present. With `keep`, back up the settings."""
    stop(host)
    path = locate_settings(host)
    aside = f"mv -f -- {path} {path}.bak" if keep else f"rm -f -- {path}"
    host.run(
        f"rm -f -- {WITH_SBD} {_SBD_PART} {_MODULE}; test ! -e {path} || {aside}; "
        "systemctl disable sbd.service; systemctl daemon-reload; systemctl reset-failed sbd.service"
    )


def restore_config(host: Host, before: Files) -> None:
    """Restore a host's previous SBD configuration."""
    if not before.enabled:
        uninstall(host, keep=False)
    if before.settings is not None:
        host.write(locate_settings(host), before.settings)


def stop(host: Host) -> None:
    """Stop sbd on a host without stopping its cluster node. Raises HashellError.

    sbd is stopped gracefully, so that it disarms the watchdog.
    """
    host.run("systemctl kill --kill-whom=main sbd.service")
    if all(host.run(_ENDED).returncode for _ in attempts(_STOP_SECONDS, _POLL_SECONDS)):
        raise failed(
            f"{host.name}: sbd did not stop", "check on that host: journalctl -u sbd", reason="service-stop-failed"
        )


def start(host: Host) -> None:
    """Start sbd on a host if the cluster is running there. Raises HashellError.

    sbd.service cannot be started directly. Instead, `systemctl start` is run on the active cluster unit, which starts
    sbd as a dependency. This is retried for some seconds, because systemd may refuse right after sbd was stopped.
    """
    began = host.run("date +%s").stdout.decode().strip()
    for _ in attempts(_AGAIN_SECONDS, 1.0):
        result = host.run(
            f'systemctl reset-failed sbd.service 2>/dev/null; {_RUNNING_UNIT}; test -z "$unit" || '
            "{ systemctl start $unit && systemctl is-active -q sbd; }"
        )
        if not result.returncode:
            return
    said = host.run(f"journalctl -q -u sbd -p err -S @{began} -n 1 -o cat").stdout
    raise failed(
        f"{host.name}: cannot start sbd: {last_line(said or result.stderr)}",
        "check on that host: journalctl -u sbd",
        reason="service-start-failed",
    )
