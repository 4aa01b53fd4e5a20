"""The watchdog of a machine: /dev/watchdog and its ioctl calls (docs/reference/sbd.md 6.1)."""

from __future__ import annotations

import array
import contextlib
import fcntl
import os
import stat
from pathlib import Path

_SET_TIMEOUT, _GET_TIMEOUT, _SET_OPTIONS = 0xC0045706, 0x80045707, 0x80045704
_DISABLE = 1
_SYSFS = Path("/sys/class/watchdog")
_LEGACY_DEVICE = os.makedev(10, 130)  #: /dev/watchdog, an alias of watchdog0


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
    """Open from the first `feed` on; then it resets the machine unless it is fed again within `resets_in` seconds."""

    def __init__(self, path: Path, seconds: int) -> None:
        self.path = path
        self.seconds = seconds
        self.resets_in = seconds  #: less where it cannot wait for so long
        self._fd = -1

    def feed(self) -> None:
        """Raises OSError, also for one that would wait longer than it shall."""
        if self._fd < 0:
            self._open()
        try:
            os.write(self._fd, b"\0")
        except OSError:
            os.close(self._fd)  # it stays armed, if it still is one, and is opened anew
            self._fd = -1
            raise

    def disarm(self) -> None:
        """Have it reset nothing any more. Closed without this it does."""
        if self._fd < 0:
            return
        with contextlib.suppress(OSError):
            self._call(_SET_OPTIONS, _DISABLE)
        with contextlib.suppress(OSError):
            os.write(self._fd, b"V")
        os.close(self._fd)
        self._fd = -1

    def _open(self) -> None:
        self._fd = os.open(self.path, os.O_WRONLY | os.O_CLOEXEC | os.O_NONBLOCK)
        if stat.S_ISFIFO(os.fstat(self._fd).st_mode):
            return  # a test's, which has a timeout of its own
        try:
            with contextlib.suppress(OSError):
                self._call(_SET_TIMEOUT, self.seconds)
            self.resets_in = self._call(_GET_TIMEOUT, 0) or self.seconds
            if self.resets_in > self.seconds:
                raise OSError(0, f"its timeout cannot be set to {self.seconds} s")
        except OSError:
            self.disarm()
            raise

    def _call(self, request: int, value: int) -> int:
        number = array.array("i", [value])
        fcntl.ioctl(self._fd, request, number)
        return number[0]
