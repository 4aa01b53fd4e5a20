"""Replaces an instance's data with a base backup of the primary, and keeps the old data.

The data directory, a separate WAL directory and each tablespace are renamed to PATH.old-TIME. A record of the rebuild
lets a repeated command continue, and discard an incomplete backup instead of keeping it as well.
"""

from __future__ import annotations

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

from hashell.atomicfile import sync_directory, write_atomically
from hashell.client.diagnostics import failed
from hashell.deploy.paf.instance import Instance, describe_error
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.lightclass import dataclass

#: The share of the old data's size that must be free, which allows for some growth since the failover.
_SPACE_FACTOR = 1.1
#: The files in a data directory that belong to the node. A base backup would replace them with the primary's.
_NODE_FILES = ("*.conf", "*/*.conf", "*.crt", "*.key")


@dataclass(frozen=True)
class _Plan:
    """What a rebuild has to remember once the old data has been moved."""

    suffix: str
    conninfo: str
    #: The symbolic links that lead to directories, relative to the data directory, with "" for that one itself.
    directories: dict[str, str]
    mounts: list[str]  #: the directories that are mount points
    last_start: int  #: identifies the server's last start on the old data

    def locate_old(self, link: str) -> Path:
        return Path(self.directories[link] + self.suffix)


class Rebuild:
    """The steps of a rebuild, in the order `check`, `replace_data`, `finish`. They raise HashellError or OSError."""

    def __init__(self, progress: ProgressCallback, instance: Instance, record: Path) -> None:
        self._progress, self._instance, self._record = progress, instance, record
        self._plan = self._resume() or self._make_plan()
        self._conninfo = self._plan.conninfo
        if not instance.pgdata.resolve().is_relative_to(instance.datadir.resolve()):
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
        self._require_stopped()
        if obstacle := self._instance.check_primary(self._conninfo):
            raise failed(
                f"cannot rebuild {self._instance.id}: no primary answers at primary_conninfo: {obstacle}",
                "check that setting, the password file and the primary's pg_hba.conf",
                reason="resource-not-running",
            )
        waiting = [link for link in self._plan.directories if not self._plan.locate_old(link).exists()]
        paths = [Path(self._plan.directories[link]) for link in waiting]
        for path in paths:
            self._require_movable(path)
            with suppress(FileNotFoundError):
                shutil.rmtree(f"{path}{self._plan.suffix}.partial")
        _require_space(paths)

    def replace_data(self) -> None:
        """Move the old data aside and take the base backup."""
        plan, instance = self._plan, self._instance
        self._require_stopped()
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
        """Return the plan of an interrupted rebuild, unless a server has run since or a mount has changed."""
        try:
            plan = _Plan(**json.loads(self._record.read_text()))
        except (FileNotFoundError, ValueError, TypeError):
            return None
        is_same = plan.directories[""] == str(self._instance.datadir.resolve())
        is_same &= plan.mounts == sorted(_list_mounts() & {*plan.directories.values()})
        return plan if is_same and self._read_last_start() in (0, plan.last_start) else None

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
        conninfo = self._instance.read_conninfo()
        return _Plan(_format_suffix(stamp), conninfo, directories, mounts, self._read_last_start())

    def _read_last_start(self) -> int:
        """Return the time of postmaster.opts, which every start writes and no base backup contains, or 0."""
        try:
            return (self._instance.datadir / "postmaster.opts").stat().st_mtime_ns
        except FileNotFoundError:
            return 0

    def _require_stopped(self) -> None:
        if self._instance.is_running():
            message = f"cannot rebuild {self._instance.id}: PostgreSQL is running in {self._instance.datadir}"
            raise failed(message, "stop it first", reason="resource-running")

    def _require_movable(self, path: Path) -> None:
        inner = sorted(mount for mount in _list_mounts() if path in Path(mount).parents)
        if inner:
            cause, hint = f"{inner[0]} is a mount point", "mount that volume elsewhere, and link to it"
        elif path.stat().st_uid != self._instance.account.pw_uid:
            cause, hint = f"it does not belong to {self._instance.user}", "check that its volume is mounted"
        elif sum(entry.is_dir() for entry in path.glob("PG_*")) > 1:
            cause, hint = "another PostgreSQL version also has a tablespace there", "move that one first"
        else:
            return
        raise failed(f"cannot move {path} aside: {cause}", hint, reason="cannot-write")

    def _set_aside(self, path: Path, old: Path) -> None:
        """Leave `path` empty, with its first contents in `old`. A mount point cannot be renamed, so it is copied."""
        if not old.exists():
            if str(path) in self._plan.mounts:
                note(self._progress, f"copying the mount point {path}")
                _run("cp", "-aT", "--", str(path), f"{old}.partial")
                _run("sync", "-f", f"{old}.partial")
                Path(f"{old}.partial").rename(old)
            else:
                path.rename(old)
            sync_directory(old.parent)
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
