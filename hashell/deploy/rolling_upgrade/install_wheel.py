"""Rolling upgrade: install a hashell wheel over the current pip installation.

Installations are compared by file checksums, because a checkout can change without a new version number.
"""

from __future__ import annotations

import hashlib
import os
import shlex
import signal
import sys
import zipfile
import zlib
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, Stack
from hashell.model.text.input_limits import InputTooLarge, format_size
from hashell.system.distribution import format_upgrade
from hashell.system.launcher import python_command
from hashell.system.limited_reads import read_file

_SECONDS = 600.0
FILES = "find hashell -name '*.py' | LC_ALL=C sort | xargs sha256sum"
# Finds hashelld's Python interpreter and the directory that contains the hashell package.
_FIND = """\
python=$(sed -n '1s/^#!\\([^ ]*\\).*/\\1/p' "$(readlink -f "$(command -v hashelld)")" 2>/dev/null)
case "$python" in */python*) ;; *) exit 9;; esac
site=$("$python" -P -c 'import hashell, os; print(os.path.dirname(os.path.dirname(hashell.__file__)))') || exit 9
cd "$site" || exit 9
"""
# pip must not write to a directory owned by system packages.
_MAX_BYTES = 128 << 20
_NOT_PACKAGED = 'case "$site" in /usr/lib*) exit 9;; esac\n'


def wheel_digest(wheel: Path) -> str:
    """Return a checksum of a wheel's Python files, for comparison with an installation. Raises HashellError."""
    try:
        with zipfile.ZipFile(wheel) as archive:
            if max(wheel.stat().st_size, sum(each.file_size for each in archive.infolist())) > _MAX_BYTES:
                raise InputTooLarge(format_size(_MAX_BYTES))
            names = sorted(name for name in archive.namelist() if name.startswith("hashell/") and name.endswith(".py"))
            lines = [f"{hashlib.sha256(archive.read(name)).hexdigest()}  {name}\n" for name in names]
    except (OSError, zipfile.BadZipFile, zlib.error) as error:
        raise failed(
            f"{wheel} is not a valid wheel: {error}",
            "specify a hashell wheel or source checkout",
            reason="invalid-package",
        ) from None
    if not lines:
        raise failed(
            f"{wheel} does not contain hashell", "specify a hashell wheel or source checkout", reason="invalid-package"
        )
    return hashlib.sha256("".join(lines).encode()).hexdigest()


def runs_installed_release(host: Host) -> bool:
    """Return whether the node was started after the installed files last changed. Raises HashellError."""
    # ActiveEnterTimestamp would be empty or outdated while the node is starting.
    since = "systemctl show -p InactiveExitTimestamp --value hashelld.service"
    newer = stack_control.run_serialized(host, f'{_FIND}find hashell -name "*.py" -newerct "$({since})" | head -n 1')
    if newer.returncode == 9:
        raise failed(
            f"{host.name}: cannot locate the hashelld executable",
            "check on that host: command -v hashelld",
            reason="not-installed",
        )
    return not newer.stdout


class InstallWheel:
    """The per-node step of a rolling upgrade that installs hashell from a Python wheel.

    A backup of the previous release stays on the host until the next upgrade.
    """

    remains = "libraries that pip has upgraded there remain"

    def __init__(self, wheel: Path) -> None:
        self.what = f"{wheel.name} is installed"
        self._wheel, self._digest = wheel, wheel_digest(wheel)

    def after(self, _host: Host) -> Stack:
        return HASHELL

    before = after

    def is_done(self, host: Host) -> bool:
        """Return whether the wheel is installed and the node has been restarted since."""
        return (
            self._is_installed(host)
            and runs_installed_release(host)
            and stack_control.query_units(host).runs_exclusively(HASHELL)
        )

    def _is_installed(self, host: Host) -> bool:
        return stack_control.run_serialized(host, f"{_FIND}{FILES} | sha256sum").stdout.decode().split()[:1] == [
            self._digest
        ]

    def prepare(self, host: Host, _tell: ProgressCallback) -> None:
        """Prepare a host for an upgrade: copy the wheel to it, back up hashell, and do a pip dry run."""
        path, kept = self._wheel_path(host), shlex.quote(str(self._backup_path(host)))
        host.write(path, read_file(self._wheel, _MAX_BYTES))
        self._run_checked(
            host,
            f"! systemctl is-active --quiet hashelld || {{ tar -czf {kept}.part hashell hashell-*.dist-info && "
            f'mv -f {kept}.part {kept} && "$python" -m pip install --quiet --dry-run {shlex.quote(str(path))} 2>&1; }}',
            "cannot prepare the upgrade",
        )

    def do(self, host: Host, progress: ProgressCallback) -> None:
        stack_control.stop(host)
        self._install(host, progress)
        stack_control.start(host, HASHELL)

    def _install(self, host: Host, progress: ProgressCallback) -> None:
        if self._is_installed(host):
            return
        path = shlex.quote(str(self._wheel_path(host)))
        # The daemons run as the cluster user, who must be able to read the new files.
        install = f'umask 022 && "$python" -m pip install --quiet --force-reinstall --no-deps {path} 2>&1'
        self._run_checked(
            host, f'{install} && "$python" -m pip install --quiet {path} 2>&1', "cannot install the new release"
        )
        if host.local:
            note(progress, "continuing the upgrade with the newly installed hashell release")
            _reexec_upgrade()

    def undo(self, host: Host) -> None:
        kept = shlex.quote(str(self._backup_path(host)))
        stack_control.stop(host)
        self._run_checked(
            host, f"rm -rf hashell hashell-*.dist-info && tar -xzf {kept}", "cannot restore the previous release"
        )
        stack_control.start(host, HASHELL)

    def _wheel_path(self, host: Host) -> Path:
        return host.settings.state_dir / "migration" / self._wheel.name

    def _backup_path(self, host: Host) -> Path:
        return host.settings.state_dir / "migration" / "hashell-before.tar.gz"

    def _run_checked(self, host: Host, command: str, problem: str) -> None:
        result = stack_control.run_serialized(host, _FIND + _NOT_PACKAGED + command, _SECONDS)
        if result.returncode == 9:
            raise failed(
                f"{host.name}: hashelld was not installed by pip",
                f"to upgrade a system package: cluster upgrade --run '{format_upgrade('hashelld')}'",
                reason="different-installer",
            )
        if result.returncode:
            raise failed(
                f"{host.name}: {problem}: {last_line(result.stdout or result.stderr)}",
                "check on that host: pip --version",
                reason="installation-failed",
            )


def _reexec_upgrade() -> None:
    """Replace this process with a new `hashell cluster upgrade`, which resumes from the saved state.

    This is needed after hashell itself has been upgraded on the local host. The old process would otherwise mix its
    loaded modules with modules imported from the new release.
    """
    signal.signal(signal.SIGTSTP, signal.SIG_DFL)
    sys.stdout.flush()
    sys.stderr.flush()
    words = python_command("hashell.cli")
    os.execv(words[0], [*words, "cluster", "upgrade"])
