"""The files that machines had before a change: kept, and put back when the change fails half way."""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path

from hashell.atomicfile import write_atomically
from hashell.client.diagnostics import failed
from hashell.client.hosts import Host, last_line
from hashell.deploy.events import Tell, mark_changed, note, warn
from hashell.deploy.machines.unit import NODE_SECONDS, RELEASE_UNITS, UNIT
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.interpreter import python_command
from hashell.stack.qdevice.certificates import BUNDLE, FOLDER, STORE

#: The certificate of a quorum device.
BUNDLE_PATH = FOLDER / STORE / BUNDLE


def _stamp() -> str:
    return time.strftime("%Y%m%d-%H%M%S")


def keep(path: Path) -> None:
    """Keep a file that is about to be replaced."""
    if path.exists():
        old = path.read_bytes()
        write_atomically(path.with_name(f"{path.name}.{_stamp()}"), old, mode=0o600)


def set_state_aside(host: Host) -> None:
    """Rename the CIB of a former cluster: the newest of all CIBs would win over the one that is joined."""
    cib = shlex.quote(str(host.settings.cib_dir))
    result = host.run(f'test -z "$(ls -A {cib} 2>/dev/null)" || mv -- {cib} {cib}-{_stamp()}')
    if result.returncode:
        raise failed(
            f"{host.name}: {host.settings.cib_dir} cannot be set aside: {last_line(result.stderr)}",
            "rename it by hand",
            reason="cannot-write",
        )


class Snapshot:
    """The files of the ring on some machines, the folder with the CIB, and what starts at boot."""

    def __init__(self, hosts: Sequence[Host], further: Mapping[Path, int] | None = None) -> None:
        """further: files besides those of the ring, with their modes."""
        self._hosts = hosts
        self._further = further or {}
        self._files = {host.name: [(path, _read(host, path)) for path in self._modes(host)] for host in hosts}
        self._states = {host.name: _states(host) for host in hosts}
        self._at_boot = {host.name: _at_boot(host) for host in hosts}

    def _modes(self, host: Host) -> dict[Path, int]:
        ring = {host.settings.corosync_conf: 0o644, host.settings.authkey: 0o400, BUNDLE_PATH: 0o600}
        return {**ring, **self._further}

    def put_back(self, tell: Tell, stopped: Sequence[Host], *further: Callable[[], object]) -> None:
        """Make the files what they were, then do what is `further` to be taken back; all is tried, faults are told.

        stopped: machines on which no node ran before.
        """
        faults: list[HashellError] = []

        def tried(work: Callable[[], object]) -> None:
            try:
                work()
            except HashellError as error:
                faults.append(error)

        for host in self._hosts:
            if host in stopped:
                tried(partial(_end, host))
            tried(partial(self._restore, host, ended=host in stopped))
        for work in further:
            tried(work)
        for error in faults:
            warn(
                tell,
                f"not taken back: {error.diagnostics[0].text()}",
                f"see there: cluster status, {NodeSettings().corosync_conf}",
            )
        if faults:
            mark_changed(tell)
        else:
            note(tell, "taken back: the machines are as they were before")

    def _restore(self, host: Host, *, ended: bool) -> None:
        for path, data in self._files[host.name]:
            if data is None:
                host.run(f"rm -f -- {shlex.quote(str(path))}")
            elif data != _read(host, path):
                host.write(path, data, self._modes(host)[path])
        if ended and (host.settings.corosync_conf, None) in self._files[host.name]:
            host.run(f"{RELEASE_UNITS}; systemctl daemon-reload")
        now, before = _at_boot(host), self._at_boot[host.name]
        for verb, units in (("disable", now - before), ("enable", before - now)):
            if units:
                host.run(f"systemctl {verb} --quiet {' '.join(sorted(units))}")
        new = [name for name in _states(host) if name not in self._states[host.name]]
        cib = str(host.settings.cib_dir)
        if ended and new:  # one that was set aside for the new cluster, or else that of the new cluster itself
            host.run(f"rm -rf -- {shlex.quote(cib)}")
        if ended and new[-1:] not in ([], [cib]):
            host.run(f"mv -- {shlex.quote(new[-1])} {shlex.quote(cib)}")


def _end(host: Host) -> None:
    """Stop the node of a machine, be it only about to start. Raises HashellError when it may still run."""
    program = shlex.join(python_command("hashell.cli")) if host.local else "hashell"
    result = replace(host, seconds=NODE_SECONDS).run(f"{program} -y cluster stop")
    if result.returncode:
        raise failed(
            f"{host.name}: the cluster does not stop: {last_line(result.stderr)}",
            "there: cluster stop",
            reason="service-stop-failed",
        )


def _at_boot(host: Host) -> set[str]:
    """What of a cluster is started at boot."""
    found = host.run(
        f"for one in {UNIT} pacemaker.service corosync.service; do "
        "systemctl is-enabled $one 2>/dev/null | grep -q ^enabled && echo $one; done"
    )
    return set(found.stdout.decode().split())


def _read(host: Host, path: Path) -> bytes | None:
    """The contents of a file, None where there is none. Raises HashellError."""
    result = host.run(f"cat -- {shlex.quote(str(path))}")
    return None if result.returncode else result.stdout


def _states(host: Host) -> list[str]:
    """The folder with the CIB if there is one, and those of former clusters, oldest first."""
    cib = shlex.quote(str(host.settings.cib_dir))
    found = host.run(f"ls -d -- {cib} {cib}-* 2>/dev/null")
    return found.stdout.decode("utf-8", "replace").split("\n")[:-1]
