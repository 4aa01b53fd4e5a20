"""Replaces an instance's data with a base backup of the primary, and keeps the old data.

The data directory, a separate WAL directory and each tablespace are renamed to PATH.old-TIME. A record of the rebuild
lets a repeated command continue, and discard an incomplete backup instead of keeping it as well.
"""

from __future__ import annotations

import errno
import fcntl
import json
import os
import re
import shutil
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.system.atomicfile import sync_directory, write_atomically
from hashell.workloads.paf.instance import Instance, describe_error

#: The share of the old data's size that must be free, which allows for some growth since the failover.
_SPACE_FACTOR = 1.1
#: The files in a data directory that belong to the node. A base backup would replace them with the primary's.
_NODE_FILES = ("*.conf", "*/*.conf", "*.crt", "*.key")
#: Every start of a server writes this file, and no base backup contains it. Data that has it is never discarded.
_START_FILE = "postmaster.opts"
_PARTIAL_SUFFIX = ".old-incomplete-copy"


@dataclass(frozen=True)
class _Plan:
    """What a rebuild has to remember once the old data has been moved."""

    suffix: str
    conninfo: str
    #: The symbolic links that lead to directories, relative to the data directory, with "" for that one itself.
    directories: dict[str, str]
    mounts: list[str]  #: the directories that are mount points

    def locate_old(self, link: str) -> Path:
        return Path(self.directories[link] + self.suffix)


class Rebuild:
    """The steps of a rebuild, in the order `check`, `replace_data`, `finish`. They raise HashellError or OSError."""

    def __init__(self, progress: ProgressCallback, instance: Instance, record: Path) -> None:
        self._progress, self._instance, self._record = progress, instance, record
        self._plan = self._resume() or self._make_plan()
        self._conninfo = self._plan.conninfo
        if not instance.pgdata.resolve().is_relative_to(instance.datadir.resolve()):
            with suppress(HashellError):  # it may have moved away with postgresql.auto.conf
                self._conninfo = instance.read_conninfo()  # it may have been corrected since the first attempt

    @classmethod
    @contextmanager
    def open(cls, progress: ProgressCallback, instance: Instance, state_dir: Path) -> Iterator[Rebuild]:
        """Yield a new or an interrupted rebuild, and exclude others on this host meanwhile."""
        with (state_dir / f"rebuild-{instance.id}.lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                message = f"another command is rebuilding {instance.id} on this node"
                raise failed(message, "wait until it has finished", reason="operation-in-progress") from None
            os.set_inheritable(lock.fileno(), True)  # pg_basebackup outlives a killed command
            yield cls(progress, instance, state_dir / f"rebuild-{instance.id}.json")

    def check(self) -> None:
        """Raise HashellError unless the rebuild can succeed. No data is changed."""
        self._instance.require_stopped()
        if obstacle := self._instance.check_primary(self._conninfo):
            raise failed(
                f"cannot rebuild {self._instance.id}: no primary answers at primary_conninfo: {obstacle}",
                "check that setting, the password file and the primary's pg_hba.conf",
                reason="resource-not-running",
            )
        waiting = [link for link in self._plan.directories if not self._plan.locate_old(link).exists()]
        for link in waiting:
            self._require_movable(link)
            with suppress(FileNotFoundError):
                shutil.rmtree(self._plan.directories[link] + _PARTIAL_SUFFIX)
        _require_space([Path(self._plan.directories[link]) for link in waiting])

    def replace_data(self) -> None:
        """Move the old data aside and take the base backup."""
        plan, instance = self._plan, self._instance
        instance.require_stopped()
        mark_changed(self._progress)
        write_atomically(self._record, json.dumps(vars(plan)), mode=0o600)
        for link, directory in plan.directories.items():
            self._set_aside(Path(directory), plan.locate_old(link))
        # The old data must not lead to the directories of the new standby.
        old = plan.locate_old("")
        for link in filter(None, plan.directories):
            if (old / link).is_symlink():
                _run("ln", "-sfT", "--", str(plan.locate_old(link)), str(old / link))
        note(self._progress, "taking a base backup of the primary")
        words = ["--checkpoint=fast", "--pgdata", plan.directories[""]]
        words += ["--waldir", plan.directories["pg_wal"]] if "pg_wal" in plan.directories else []
        result = instance.run_client("pg_basebackup", self._conninfo, *words, seconds=None)
        if result.returncode:
            raise failed(
                f"the base backup for {instance.id} failed: {describe_error(result) or 'it was killed'}",
                "the old data is kept; fix the cause and repeat the command",
                reason="program-failed",
            )
        if names := [str(path.relative_to(old)) for pattern in _NODE_FILES for path in old.glob(pattern)]:
            _run("cp", "-a", "--parents", "--remove-destination", "--", *names, plan.directories[""], cwd=old)
            _run("sync", "--", *names, ".", cwd=instance.datadir)

    def finish(self) -> None:
        """Delete the record of the rebuild."""
        self._record.unlink()

    def _resume(self) -> _Plan | None:
        """Return the plan of an interrupted rebuild, unless a server has used the present data or a mount changed."""
        try:
            plan = _Plan(**json.loads(self._record.read_text()))
        except (FileNotFoundError, ValueError, TypeError):
            return None
        datadir = self._instance.datadir.resolve()
        if plan.directories[""] != str(datadir) or (datadir / _START_FILE).exists():
            return None
        return plan if plan.mounts == sorted(_list_mounts() & {*plan.directories.values()}) else None

    def _make_plan(self) -> _Plan:
        datadir = self._instance.datadir.resolve()
        if not datadir.is_dir():
            hint = f"mount its volume, or create it for the user {self._instance.user} with mode 700"
            raise failed(f"the data directory {datadir} does not exist", hint, reason="no-such-file")
        directories = {"": str(datadir)}
        for link in (datadir / "pg_wal", *sorted(datadir.glob("pg_tblspc/*"))):
            if not link.resolve().is_relative_to(datadir):
                directories[str(link.relative_to(datadir))] = str(link.resolve())
        stamp = int(time.time())
        while Path(f"{datadir}{_format_suffix(stamp)}").exists():
            stamp += 1
        mounts = sorted(_list_mounts() & {*directories.values()})
        return _Plan(_format_suffix(stamp), self._instance.read_conninfo(), directories, mounts)

    def _require_movable(self, link: str) -> None:
        """Raise HashellError unless one of the plan's directories holds only this instance's data."""
        path = Path(self._plan.directories[link])
        inner = sorted(mount for mount in _list_mounts() if path in Path(mount).parents)
        names = set(os.listdir(path)) - {"lost+found"}
        if inner:
            cause, hint = f"{inner[0]} is a mount point", "mount that volume elsewhere, and link to it"
        elif path.stat().st_uid != self._instance.account.pw_uid:
            cause, hint = f"it does not belong to {self._instance.user}", "check that its volume is mounted"
        elif re.search(r"\.old-\d{8}-\d{6}$", path.name):
            cause, hint = "an earlier rebuild has set it aside", "restore its name, and correct the link to it"
        elif not link and names and "PG_VERSION" not in names:
            cause, hint = "it has no PG_VERSION", "correct the resource's datadir, or move the contents away"
        elif link.startswith("pg_tblspc") and len(names) > 1:
            cause, hint = "it holds more than this tablespace", "move the other contents away"
        else:
            return
        raise failed(f"cannot move {path} aside: {cause}", hint, reason="cannot-write")

    def _set_aside(self, path: Path, old: Path) -> None:
        """Leave `path` empty, with its first contents in `old`."""
        if not old.exists():
            try:
                path.rename(old)
            except OSError as error:
                if error.errno not in (errno.EBUSY, errno.EXDEV):  # a mount point, or a lower directory of overlayfs
                    raise
                note(self._progress, f"copying {path}, which cannot be renamed")
                partial = f"{path}{_PARTIAL_SUFFIX}"
                _run("cp", "-aT", "--", str(path), partial)
                _run("sync", "-f", partial)
                Path(partial).rename(old)
            path.mkdir(exist_ok=True)  # before the slow sync: `status` suggests no rebuild for a missing directory
            sync_directory(old.parent)
            (path / _START_FILE).unlink(missing_ok=True)  # first, so that an interrupted deletion is resumed
        note(self._progress, f"the old contents of {path} are in {old}")
        path.mkdir(exist_ok=True)
        _run("find", str(path), "-xdev", "-mindepth", "1", "-delete")
        model = old.stat()
        os.chown(path, model.st_uid, model.st_gid)
        path.chmod(model.st_mode)


def _format_suffix(stamp: int) -> str:
    return time.strftime(".old-%Y%m%d-%H%M%S", time.localtime(stamp))


def _list_mounts() -> set[str]:
    """Return all mount points, including the bind mounts that os.path.ismount misses."""
    escaped = (line.split()[1] for line in os.fsdecode(Path("/proc/self/mounts").read_bytes()).splitlines())
    return {re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), path) for path in escaped}


def _require_space(paths: list[Path]) -> None:
    """Raise HashellError unless the file systems of the directories' parents can hold their contents once more."""
    needed: Counter[int] = Counter()
    for path in paths:
        device = path.parent.stat().st_dev
        needed[device] += int(int(_run("du", "-sB1", "--", str(path)).split()[0]) * _SPACE_FACTOR)
        if needed[device] > (free := shutil.disk_usage(path.parent).free):
            raise failed(
                f"not enough space in {path.parent} to keep the old data: "
                f"{needed[device] >> 20} MiB are needed, and {free >> 20} MiB are free",
                "free some space, for example from an earlier rebuild",
                reason="cannot-write",
            )


def _run(*words: str, cwd: Path | None = None) -> str:
    """Run a program as root and return its output. Raises HashellError."""
    result = subprocess.run(words, capture_output=True, text=True, errors="replace", cwd=cwd, close_fds=False)
    if result.returncode:
        message = describe_error(result) or f"{words[0]} was killed"
        raise failed(message, "fix the cause and repeat the command", reason="program-failed")
    return result.stdout
