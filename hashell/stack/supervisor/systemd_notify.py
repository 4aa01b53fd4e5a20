"""systemd notifications: ready, stopping and watchdog keep-alive (sd_notify(3))."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import MutableMapping

_VARIABLES = ("NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID")


class ServiceManager:
    """Sends status notifications to systemd (sd_notify). It does nothing if the process is not run by systemd.

    The constructor removes NOTIFY_SOCKET and the related variables from `environ`, so that child processes do not
    inherit them.
    """

    def __init__(self, environ: MutableMapping[str, str], pid: int) -> None:
        taken = {name: environ.pop(name, "") for name in _VARIABLES}
        self._address = taken["NOTIFY_SOCKET"]
        if self._address.startswith("@"):
            self._address = "\0" + self._address[1:]
        # Seconds between keep-alives, half of WatchdogSec; 0 if disabled.
        self.pulse = 0.0
        self._pause_ms = 0  # added to WatchdogSec
        if self._address and taken["WATCHDOG_PID"] in ("", str(pid)) and taken["WATCHDOG_USEC"].isdecimal():
            self.pulse = int(taken["WATCHDOG_USEC"]) / 2e6

    def ready(self, status: str) -> None:
        """Report that startup is complete."""
        self._send(f"READY=1\nSTATUS={status}")

    def extend_timeout(self, seconds: float, status: str) -> None:
        """Ask systemd to let the start or stop take at least `seconds` from now."""
        self._send(f"EXTEND_TIMEOUT_USEC={round(seconds * 1e6)}\nSTATUS={status}")

    def stopping(self) -> None:
        self._send("STOPPING=1\nSTATUS=stopping: resources move away")

    def alive(self) -> None:
        """Send a keep-alive. It repeats an extended timeout, in case an earlier notification was dropped."""
        timeout = f"WATCHDOG_USEC={round(self.pulse * 2e6) + 1000 * self._pause_ms}\n" if self._pause_ms else ""
        self._send(f"{timeout}WATCHDOG=1")

    def allow_pause(self, milliseconds: int) -> None:
        """Extend systemd's watchdog timeout by the longest pause of the host that the cluster tolerates."""
        if self.pulse and milliseconds != self._pause_ms:
            self._pause_ms = milliseconds
            self.alive()

    def _send(self, text: str) -> None:
        if not self._address:
            return
        # A service manager that does not listen must not stop a cluster node.
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as out:
            out.setblocking(False)
            out.sendto(text.encode(), self._address)
