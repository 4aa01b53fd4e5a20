"""The watchdog of a machine: /dev/watchdog and its ioctl calls (docs/protocols/sbd.md 6.1)."""

from __future__ import annotations

import array
import contextlib
import errno
import fcntl
import logging
import os
import signal
import stat
import subprocess
import time
from pathlib import Path

log = logging.getLogger("watchdog")

_SET_OPTIONS, _SET_TIMEOUT, _GET_TIMEOUT = 4, 6, 7
#: Architectures on which the read and write bits of an ioctl request are swapped.
_SWAPPED_DIRECTIONS = ("alpha", "mips", "parisc", "ppc", "sparc")
_UNSUPPORTED = (errno.ENOTTY, errno.EINVAL, errno.EOPNOTSUPP)
#: Timeouts to try for an unused watchdog. The last steps of a system shutdown run without its feeder.
_IDLE_TIMEOUTS = (600, 120, 60, 15)
_TAKEOVER_SECONDS, _TAKEOVER_POLL_SECONDS = 0.5, 0.005
_DISABLE = 1
_SYSFS = Path("/sys/class/watchdog")
_LEGACY_DEVICE = os.makedev(10, 130)  #: /dev/watchdog, an alias of watchdog0
_FEEDER_NAME = "hashell-watchdog-feeder"
_FEEDER_LOOP = "while printf .; do sleep 0.5 >/dev/null; done &"


def encode_request(command: int, machine: str) -> int:
    """Return the ioctl request number of a watchdog command. `machine` is as in `uname -m`."""
    read = 0x40000000 if machine.startswith(_SWAPPED_DIRECTIONS) else 0x80000000
    return (0xC0000000 if command == _SET_TIMEOUT else read) | 4 << 16 | ord("W") << 8 | command


def _find_sysfs_directory(path: Path) -> Path | None:
    with contextlib.suppress(OSError):
        if not path.is_char_device():
            return None
        number = path.stat().st_rdev
        if number == _LEGACY_DEVICE:
            return _SYSFS / "watchdog0"
        for directory in _SYSFS.iterdir():
            if (directory / "dev").read_text().strip() == f"{os.major(number)}:{os.minor(number)}":
                return directory
    return None


def is_watchdog(path: Path) -> bool:
    """Return whether a path is a watchdog device, without opening and so arming it."""
    return _find_sysfs_directory(path) is not None


def read_attribute(path: Path, name: str) -> int | None:
    """Return a watchdog's numeric sysfs attribute, such as "timeout"; None if the kernel does not provide it."""
    directory = _find_sysfs_directory(path)
    try:
        return int((directory / name).read_text()) if directory else None
    except (OSError, ValueError):
        return None


class Watchdog:
    """A watchdog device. After the first `feed`, it resets the host unless fed every `resets_in` seconds."""

    def __init__(self, path: Path, seconds: int) -> None:
        self.path = path
        self.seconds = seconds
        self.resets_in = seconds  # lower if the device cannot wait that long
        self._fd = -1
        self._is_armed = False  #: by this object; that outlasts a failed write, which closes the device
        self._has_feeder = False
        self._defect = ""  #: why a watchdog that cannot be stopped is not opened again

    def feed(self) -> None:
        """Feed the watchdog, opening it if needed. Raises OSError, also if its timeout cannot be set low enough."""
        if self._fd < 0:
            self._open()
        try:
            os.write(self._fd, b"\0")
        except OSError:
            os.close(self._fd)  # it stays armed; the next feed reopens it
            self._fd = -1
            raise

    def disarm(self) -> bool:
        """Stop the watchdog and close it. Return False if it keeps running, as it does with a nowayout driver.

        Such a watchdog is passed to a feeder process, so that it does not reset the host. The outcome is logged.
        """
        if not self._is_armed:
            return not self._has_feeder
        try:
            if self._fd < 0:
                self._acquire()
            if not self._stop():
                self._pass_to_feeder()
        except (OSError, subprocess.CalledProcessError) as error:
            log.critical("cannot stop or feed watchdog %s: %s; it will reset this host", self.path, error)
            return False
        finally:
            if self._fd >= 0:
                os.close(self._fd)
                self._fd = -1
        self._is_armed = False
        return not self._has_feeder

    def _stop(self) -> bool:
        """Ask the driver to disarm the watchdog, by ioctl and magic close, and return whether it accepted."""
        try:
            self._call(_SET_OPTIONS, _DISABLE)
        except OSError as error:
            if error.errno not in _UNSUPPORTED:  # EBUSY with nowayout
                return False
        os.write(self._fd, b"V")
        return not read_attribute(self.path, "nowayout")

    def _pass_to_feeder(self) -> None:
        for seconds in _IDLE_TIMEOUTS:
            with contextlib.suppress(OSError):
                self._call(_SET_TIMEOUT, max(seconds, self.resets_in))
                break
        start_feeder(self.path, self._fd)
        self._has_feeder = True
        log.warning(
            "cannot stop watchdog %s: its driver refuses (nowayout). The process hashell-watchdog-feeder now feeds "
            "the watchdog until the cluster takes over again; killing that process resets this host",
            self.path,
        )

    def _acquire(self) -> None:
        """Open and thereby arm the watchdog device, taking it over from any background process that feeds it."""
        deadline = 0.0
        while self._fd < 0:
            try:
                self._fd = os.open(self.path, os.O_WRONLY | os.O_CLOEXEC | os.O_NONBLOCK)
            except OSError as error:
                if error.errno == errno.EBUSY and not deadline and stop_feeder(self.path):
                    deadline = time.monotonic() + _TAKEOVER_SECONDS
                    self._is_armed = True
                elif time.monotonic() > deadline:
                    raise
                time.sleep(_TAKEOVER_POLL_SECONDS)
        self._is_armed, self._has_feeder = True, False

    def _open(self) -> None:
        if self._defect:
            raise OSError(0, self._defect)
        self._acquire()
        if stat.S_ISFIFO(os.fstat(self._fd).st_mode):
            return  # an emulated watchdog in tests, with its own timeout
        try:
            with contextlib.suppress(OSError):
                self._call(_SET_TIMEOUT, self.seconds)
            self.resets_in = self._call(_GET_TIMEOUT, 0) or self.seconds
            if self.resets_in > self.seconds:
                raise OSError(0, f"cannot set the watchdog timeout to {self.seconds} s")
        except OSError as error:
            if not self.disarm():
                self._defect = error.strerror or str(error)
            raise

    def _call(self, command: int, value: int) -> int:
        number = array.array("i", [value])
        fcntl.ioctl(self._fd, encode_request(command, os.uname().machine), number)
        return number[0]


def start_feeder(device: Path, descriptor: int) -> None:
    """Start a detached process that keeps feeding an open watchdog. Raises OSError or CalledProcessError.

    The feeder is a shell loop, so that it can outlive hashelld and package upgrades. It cannot interfere with
    self-fencing: while hashelld has the watchdog device open, no other process can open it.
    """
    subprocess.run(
        ["/bin/sh", "-c", _FEEDER_LOOP, _FEEDER_NAME, str(device)],
        stdin=subprocess.DEVNULL,
        stdout=descriptor,
        stderr=subprocess.DEVNULL,
        cwd="/",
        env={"PATH": os.defpath},
        start_new_session=True,
        check=True,
    )


def stop_feeder(device: Path) -> bool:
    """Kill this user's background process that feeds a watchdog, and return whether there was one.

    The caller must feed the watchdog from then on.
    """
    arguments, found = os.fsencode(f"\0{_FEEDER_NAME}\0{device}\0"), False
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            # The name comes first: reading the command line of a process that hangs in I/O can block.
            is_shell = process.stat().st_uid == os.geteuid() and (process / "comm").read_bytes() == b"sh\n"
            if is_shell and (process / "cmdline").read_bytes().endswith(arguments):
                os.kill(int(process.name), signal.SIGKILL)
                found = True
    return found
