"""Rolling system upgrade: run the administrator's command on each node, optionally followed by a reboot."""

from __future__ import annotations

import os
import shlex
import sys
from contextlib import suppress

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, Stack
from hashell.model.diagnostics import HashellError

_SECONDS = 7200.0
_BOOT_SECONDS = 1800.0
_POLL_SECONDS = 2.0
_BOOT = "/proc/sys/kernel/random/boot_id"


class RunCommand:
    """The per-node step of a rolling system upgrade: run a shell command and optionally reboot.

    Each host records its boot ID when the command succeeds, so that a resumed run knows whether it has rebooted since.
    """

    remains = "whatever the command has changed on that host remains, so check it"

    def __init__(self, command: str, ident: str, *, reboot: bool) -> None:
        self.what = f"`{command}` is run" + (", the host reboots" if reboot else "")
        self._command, self._ident, self._reboot = command, ident, reboot

    def after(self, host: Host) -> Stack:
        """Return the cluster stack (hashell or Pacemaker) to start after the upgrade: the one enabled at boot.

        The preflight checks have verified that the same stack was running before the upgrade.
        """
        return stack_control.query_units(host).starting or HASHELL

    before = after

    def is_done(self, host: Host) -> bool:
        ran, boot = self._read_boot_ids(host)
        return bool(ran) and not (self._reboot and ran == boot) and stack_control.query_units(host).stack is not None

    def prepare(self, host: Host, progress: ProgressCallback) -> None:
        """Do nothing, because the upgrade command needs no preparation before the node stops."""

    def do(self, host: Host, progress: ProgressCallback) -> None:
        stack_control.stop(host)
        self._run(host, progress)
        stack_control.start(host, self.after(host))

    def _run(self, host: Host, progress: ProgressCallback) -> None:
        ran, boot = self._read_boot_ids(host)
        if not ran:
            result = stack_control.run_serialized(host, self._command, _SECONDS)
            if result.returncode:
                said = last_line(result.stderr or result.stdout)
                raise failed(
                    f"{host.name}: the --run command exited with status {result.returncode}: {said}",
                    "fix the cause and resume, or correct the command: cluster upgrade --run COMMAND",
                    reason="program-failed",
                )
            self._record_success(host, boot)
            ran = boot
        if self._reboot and ran == boot:
            note(
                progress,
                f"rebooting {host.name}"
                + ("; run `hashell cluster upgrade` afterwards to continue" if host.local else ""),
            )
            _reboot(host, boot)

    def undo(self, host: Host) -> None:
        """Restart a node after its upgrade command failed. The command's own effects cannot be rolled back."""
        stack_control.start(host, self.before(host))

    def _marker_path(self, host: Host) -> str:
        return shlex.quote(str(host.settings.state_dir / "migration" / f"ran-{self._ident}"))

    def _read_boot_ids(self, host: Host) -> tuple[str, str]:
        """Return a host's boot ID from when its upgrade command succeeded ("" if it has not), and its current one.

        Comparing them shows whether the host has rebooted since.
        """
        said = (
            stack_control.run_serialized(host, f"cat {self._marker_path(host)} 2>/dev/null || echo; cat {_BOOT}")
            .stdout.decode()
            .split("\n")
        )
        return said[0], said[1]

    def _record_success(self, host: Host, boot: str) -> None:
        place = self._marker_path(host)
        result = stack_control.run_serialized(
            host, f"mkdir -p $(dirname {place}) && echo {boot} >{place} && sync {place}"
        )
        if result.returncode:
            raise failed(
                f"{host.name}: cannot record that the --run command succeeded: {last_line(result.stderr)}",
                "free some space in /var",
                reason="cannot-write",
            )


def _reboot(host: Host, boot: str) -> None:
    """Reboot a host, and wait until its boot ID differs from `boot`, the ID before the reboot.

    For the local host, this function does not return. The process is replaced with `systemctl reboot`, so that the
    shutdown does not trigger a rollback of the upgrade.
    """
    if host.local:
        sys.stdout.flush()
        os.execvp("systemctl", ["systemctl", "reboot"])
    with suppress(HashellError):  # the connection may end before the answer
        host.run("systemctl reboot")
    for _ in attempts(_BOOT_SECONDS, _POLL_SECONDS):
        with suppress(HashellError):  # still rebooting
            if host.run(f"cat {_BOOT}").stdout.decode().strip() not in ("", boot):
                return
    raise failed(
        f"{host.name} has not come back after {_BOOT_SECONDS / 60:.0f} minutes", "check its console", reason="timed-out"
    )
