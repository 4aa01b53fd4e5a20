"""The lab's guest: its disk, and the writes that each host's copy of it has acknowledged."""

from __future__ import annotations

import os
import re
import struct
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Self

from tests.lab.harness.peerlab import HOME, Host
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import Kind, Violation, find_violations

#: The programs that build the disk, each with its Debian package.
PROGRAMS = {"x86_64-linux-gnu-as": "binutils-x86-64-linux-gnu", "x86_64-linux-gnu-ld": "binutils-x86-64-linux-gnu"}
SERIAL_LOG = "/var/log/guest.serial"
PID_FILE = "/run/libvirt/qemu/guest.pid"
_SECTOR = 512
_DISK_BYTES = 64 << 20  # two hours of records
_POLL_SECONDS = 0.02


def build_disk(disk: Path) -> None:
    """Create a disk image with the boot sector of `guest.S`."""
    assembler, linker = PROGRAMS
    code = disk.with_suffix(".o")
    subprocess.run([assembler, "--32", "-o", code, Path(__file__).with_name("guest.S")], check=True)
    layout = ("-m", "elf_i386", "-e", "0x7c00", "-Ttext", "0x7c00", "--oformat", "binary")
    subprocess.run([linker, *layout, "-o", disk, code], check=True)
    os.truncate(disk, _DISK_BYTES)
    disk.chmod(0o666)


class Guest:
    """A context manager that follows the serial log on every host, wherever the cluster believes the guest to be.

    A write's key is the number of its record, and its value is the boot counter. A host refuses writes while it has no
    QEMU process.
    """

    def __init__(self, disk: Path, hosts: Sequence[Host]) -> None:
        self._disk = disk
        self._offsets = dict.fromkeys(hosts, 0)
        self._writing: set[Host] = set()
        self._history: list[Attempt] = []
        self._stopped = threading.Event()
        self._pool = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        self._follower = self._pool.submit(self._follow)
        return self

    def __exit__(self, *_exception: object) -> None:
        self._stopped.set()
        self._pool.shutdown()
        self._follower.result()

    def list_writes(self, since: float = 0.0) -> list[Attempt]:
        """Return the writes that were acknowledged after a time on the monotonic clock, in the guest's order."""
        writes = (each for each in self._history.copy() if each.acknowledged and each.sent > since)
        return sorted(writes, key=lambda each: int(each.key))

    def find_violations(self, failovers: Sequence[Failover]) -> list[Violation]:
        """Return the write checker's findings. Two running copies would also acknowledge the same record."""
        history = self._history.copy()  # before the disk, because the guest keeps writing
        violations = find_violations(history, failovers, self._read_records(), "")
        counts = Counter(each.key for each in history if each.acknowledged)
        if repeated := [key for key, count in counts.items() if count > 1]:
            violations.append(Violation(Kind.OVERLAP, f"{len(repeated)} records were acknowledged twice"))
        return violations

    def _read_records(self) -> dict[str, str]:
        data = self._disk.read_bytes()
        records = (struct.unpack_from("<II", data, offset) for offset in range(2 * _SECTOR, len(data), _SECTOR))
        return {str(number): str(boot) for boot, number in records if boot}

    def _follow(self) -> None:
        while not self._stopped.wait(_POLL_SECONDS):
            for host in self._offsets:
                has_process = has_qemu(host)  # before the log, which is then complete
                self._read_log(host)
                if host in self._writing and not has_process:
                    self._writing.remove(host)
                    now = time.monotonic()
                    self._history.append(Attempt(host.name, "", "", now, now, acknowledged=False))

    def _read_log(self, host: Host) -> None:
        """Record a host's new lines at the file's modification time, which a late reader does not distort."""
        path = HOME / "nodes" / str(host.number) / "upper" / SERIAL_LOG.lstrip("/")
        with suppress(FileNotFoundError), path.open("rb") as log:
            log.seek(self._offsets[host])
            data = log.read()
            when = os.fstat(log.fileno()).st_mtime - time.time() + time.monotonic()
            self._offsets[host] += data.rfind(b"\n") + 1
            # A migration or a power loss can cut a line in two.
            for boot, number in re.findall(rb"(?m)^([0-9a-f]{8}) ([0-9a-f]{8})\n", data):
                self._writing.add(host)
                self._history.append(Attempt(host.name, str(int(number, 16)), str(int(boot, 16)), when, when, True))


def has_qemu(host: Host) -> bool:
    """Return whether libvirt has a process for the guest on a host, running or paused."""
    return bool(host.read(PID_FILE))
