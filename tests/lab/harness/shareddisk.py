"""Shared disks and a watchdog for each lab host, so that sbd runs without hardware or kernel modules.

A host whose watchdog expires loses power. No real watchdog is opened, because each host has its own /dev.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.lab.harness.peerlab import HOME, PEERLAB, Host, LabError

_WATCHDOG = Path(__file__).with_name("watchdog.py")
_BYTES = 8 << 20


@contextmanager
def disks(hosts: Sequence[Host], count: int) -> Iterator[None]:
    """Provide empty shared disks /dev/disk1 and so on, and a different /dev/own on each host."""
    loops = []
    try:
        for number in range(1, count + len(hosts) + 1):
            path = HOME / f"shared-disk-{number}"
            path.write_bytes(b"")
            os.truncate(path, _BYTES)
            made = subprocess.run(["losetup", "-f", "--show", str(path)], capture_output=True, text=True, check=False)
            if made.returncode:
                raise LabError(f"there is no loop device: {made.stderr.strip()}")
            loops.append(made.stdout.strip())
        for place, host in enumerate(hosts):
            for number, loop in enumerate(loops[:count], 1):
                _node(host, f"/dev/disk{number}", loop)
            _node(host, "/dev/own", loops[count + place])
        yield
    finally:
        for loop in loops:
            subprocess.run(["losetup", "-d", loop], check=False)


def _node(host: Host, path: str, loop: str) -> None:
    number = os.stat(loop).st_rdev
    host.run("mknod", "-m", "660", path, "b", str(os.major(number)), str(os.minor(number)), check=True)


@contextmanager
def watchdogs(hosts: Sequence[Host], seconds: int) -> Iterator[None]:
    """Provide /dev/watchdog on each host, which powers it off if it is not fed for `seconds`."""
    running = []
    try:
        for host in hosts:
            first = (HOME / "nodes" / str(host.number) / "init.pid").read_text().strip()
            words = [sys.executable, str(_WATCHDOG), first, str(seconds), str(HOME / f"watchdog-{host.number}.log")]
            running.append(subprocess.Popen([*words, str(PEERLAB), "kill", str(host.number)]))
            if host.read("/etc/default/sbd"):  # it is no device of the kernel, whose timeout could be set
                host.run("sed", "-i", "s/^SBD_OPTS=.*/SBD_OPTS=-T/", "/etc/default/sbd", check=True)
        yield
    finally:
        for process in running:
            process.kill()
            process.wait()
