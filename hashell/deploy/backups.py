"""Backups of the hosts' cluster files, restored when a setup operation fails partway."""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.deploy.host_setup.system import NODE_SECONDS, RELEASE_UNITS, UNIT
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.qdevice.certificates import BUNDLE, FOLDER, STORE
from hashell.system.atomicfile import write_atomically
from hashell.system.launcher import python_command

#: The certificate of a quorum device.
BUNDLE_PATH = FOLDER / STORE / BUNDLE


def _stamp() -> str:
    return time.strftime("%Y%m%d-%H%M%S")


def back_up_file(path: Path) -> None:
    """Make a timestamped backup of `path`, if it exists."""
    if path.exists():
        old = path.read_bytes()
        write_atomically(path.with_name(f"{path.name}.{_stamp()}"), old, mode=0o600)


def archive_cib_directory(host: Host) -> None:
    """Move aside a CIB directory left from a previous cluster, before the host joins a new one.

    The old CIB could have a higher version and replace the new cluster's.
    """
    cib = shlex.quote(str(host.settings.cib_dir))
    result = host.run(f'test -z "$(ls -A {cib} 2>/dev/null)" || mv -- {cib} {cib}-{_stamp()}')
    if result.returncode:
        raise failed(
            f"{host.name}: cannot rename the old CIB directory {host.settings.cib_dir}: {last_line(result.stderr)}",
            "rename the directory by hand, so that the old CIB cannot replace the new cluster's",
            reason="cannot-write",
        )


class Snapshot:
    """The Corosync files, CIB directories and enabled units of some hosts before a change."""

    def __init__(self, hosts: Sequence[Host], further: Mapping[Path, int] | None = None) -> None:
        """Back up the hosts' cluster files, and record their CIB directories and enabled systemd units.

        `further` lists additional files to back up, as a mapping from path to file mode.
        """
        self._hosts = hosts
        self._further = further or {}
        self._files = {host.name: [(path, host.read_optional(path)) for path in self._modes(host)] for host in hosts}
        self._states = {host.name: _cib_directories(host) for host in hosts}
        self._at_boot = {host.name: _enabled_units(host) for host in hosts}

    def _modes(self, host: Host) -> dict[Path, int]:
        ring = {host.settings.corosync_conf: 0o644, host.settings.authkey: 0o400, BUNDLE_PATH: 0o600}
        return {**ring, **self._further}

    def restore(
        self, progress: ProgressCallback, stopped: Sequence[Host], *further: Callable[[], object], outcome: str = ""
    ) -> None:
        """Restore the hosts from the snapshot, then run any extra rollback callbacks. Failures become warnings.

        `stopped` lists the hosts that were not running the cluster before the change. On those hosts, the cluster
        services are stopped before the files are restored. `outcome` describes the result if something remains changed.
        """
        faults: list[HashellError] = []

        def attempt(work: Callable[[], object]) -> None:
            try:
                work()
            except HashellError as error:
                faults.append(error)

        for host in self._hosts:
            if host in stopped:
                attempt(partial(_stop_node, host))
            attempt(partial(self._restore, host, ended=host in stopped))
        for work in further:
            attempt(work)
        for error in faults:
            warn(
                progress,
                f"rollback incomplete: {error.diagnostics[0].text()}",
                f"check on that host: cluster status, {NodeSettings().corosync_conf}",
            )
        if faults or outcome:
            mark_changed(progress)
        if not faults:
            note(progress, outcome or "rolled back: all hosts were restored to their previous state")

    def _restore(self, host: Host, *, ended: bool) -> None:
        for path, data in self._files[host.name]:
            if data is None:
                host.run(f"rm -f -- {shlex.quote(str(path))}")
            elif data != host.read_optional(path):
                host.write(path, data, self._modes(host)[path])
        now, before = _enabled_units(host), self._at_boot[host.name]
        had_pacemaker = "pacemaker.service" in before and UNIT not in before
        if had_pacemaker or (ended and (host.settings.corosync_conf, None) in self._files[host.name]):
            host.run(f"{RELEASE_UNITS}; systemctl daemon-reload")
        # Disabling a proxy disables hashelld too, so all former units are enabled again.
        for verb, units in (("disable", now - before), ("enable", before)):
            if units and now != before:
                host.run(f"systemctl {verb} --quiet {' '.join(sorted(units))}")
        new = [name for name in _cib_directories(host) if name not in self._states[host.name]]
        cib = str(host.settings.cib_dir)
        if ended and new:  # either the renamed old CIB directory or that of the new cluster
            host.run(f"rm -rf -- {shlex.quote(cib)}")
        if ended and new[-1:] not in ([], [cib]):
            host.run(f"mv -- {shlex.quote(new[-1])} {shlex.quote(cib)}")


def _stop_node(host: Host) -> None:
    """Run `cluster stop` on a host, even if its daemons are still starting. Raises HashellError on failure."""
    program = shlex.join(python_command("hashell.cli")) if host.local else "hashell"
    result = replace(host, seconds=NODE_SECONDS).run(f"{program} -y cluster stop")
    if result.returncode:
        raise failed(
            f"{host.name}: cannot stop the cluster: {last_line(result.stderr)}",
            "on that node: cluster stop",
            reason="service-stop-failed",
        )


def _enabled_units(host: Host) -> set[str]:
    """Return the cluster units that are enabled at boot."""
    found = host.run(
        f"for one in {UNIT} pacemaker.service corosync.service; do "
        "systemctl is-enabled $one 2>/dev/null | grep -q ^enabled && echo $one; done"
    )
    return set(found.stdout.decode().split())


def _cib_directories(host: Host) -> list[str]:
    """Return a host's CIB directory, if any, followed by those archived from former clusters, oldest first."""
    cib = shlex.quote(str(host.settings.cib_dir))
    found = host.run(f"ls -d -- {cib} {cib}-* 2>/dev/null")
    return found.stdout.decode("utf-8", "replace").split("\n")[:-1]
