"""A file that behaves like a nowayout watchdog: it can be open only once, and refuses to stop."""

from __future__ import annotations

import errno
import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import patch

from hashell.stack.watchdog.device import stop_feeder
from tests.support.patience import DEADLINE, until

_SET_OPTIONS, _SET_TIMEOUT = 4, 6


class Driver:
    """Accepts timeouts from 2 to 255 seconds. Each feeding appends a byte to the file."""

    def __init__(self, path: Path) -> None:
        self.path, self.timeout, self._open = path, 60, os.open
        path.touch()

    def open(self, path: Any, flags: int, *rest: Any, **named: Any) -> int:
        if path != self.path:
            return self._open(path, flags, *rest, **named)
        if self.is_open():
            raise OSError(errno.EBUSY, "busy")
        descriptor = self._open(path, flags | os.O_APPEND)
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        return descriptor

    def is_open(self) -> bool:
        with self.path.open() as probe:
            try:
                fcntl.flock(probe, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def ioctl(self, _descriptor: int, request: int, value: Any) -> None:
        if request & 0xFF == _SET_OPTIONS:
            raise OSError(errno.EBUSY, "busy")
        if request & 0xFF == _SET_TIMEOUT:
            if not 2 <= value[0] <= 255:
                raise OSError(errno.EINVAL, "out of range")
            self.timeout = value[0]
        value[0] = self.timeout

    async def wait_for_feeder(self) -> None:
        """Wait until the watchdog has been fed twice more."""
        wanted = self.path.stat().st_size + 2
        await until(lambda: self.path.stat().st_size >= wanted, "two more feedings")


@contextmanager
def nowayout_driver(path: Path) -> Iterator[Driver]:
    driver = Driver(path)
    try:
        with (
            patch("os.open", driver.open),
            patch("fcntl.ioctl", driver.ioctl),
            patch("hashell.stack.watchdog.device._TAKEOVER_SECONDS", DEADLINE),  # a killed feeder needs CPU to exit
        ):
            yield driver
    finally:
        stop_feeder(path)
