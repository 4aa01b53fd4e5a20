"""A PostgreSQL instance on this host, as the parameters of its PAF resource describe it."""

from __future__ import annotations

import errno
import os
import pwd
import re
import shlex
import shutil
import stat
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model.query import CibQuery
from hashell.model.workloads import profile_of
from hashell.system.atomicfile import sync_directory, write_atomically

if TYPE_CHECKING:
    from lxml.etree import _Element

_QUERY_SECONDS = 15.0
_HOLD_TEXT = b"# `hashell resource guard` holds this crashed instance, and will delete this file.\n"
_PASSWORD = re.compile(r"(?:^|\s)password\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)+))")
#: A line of a timeline history. In psql's output, the first one follows the file's name.
_TIMELINE_END = re.compile(r"(?:^|\|)(\d+)\t([0-9A-F]+/[0-9A-F]+)", re.MULTILINE)


@dataclass(frozen=True)
class Instance:
    """The paths and the user of an instance. Its methods raise HashellError or OSError, and need root."""

    id: str
    user: str
    bindir: Path
    pgdata: Path  #: the directory of postgresql.conf
    datadir: Path
    host: str
    port: str
    start_options: str
    hold_file: Path  #: PAF's recovery template

    @classmethod
    def from_parameters(cls, id: str, params: Mapping[str, str]) -> Instance:
        """Build an instance from a resource's parameters and PAF's defaults."""
        pgdata = Path(params.get("pgdata") or "/var/lib/pgsql/data")
        return cls(
            id=id,
            user=params.get("system_user") or "postgres",
            bindir=Path(params.get("bindir") or "/usr/bin"),
            pgdata=pgdata,
            datadir=Path(params.get("datadir") or pgdata),
            host=params.get("pghost") or "/var/run/postgresql",
            port=params.get("pgport") or "5432",
            start_options=params.get("start_opts", ""),
            hold_file=Path(params.get("recovery_template") or pgdata / "recovery.conf.pcmk"),
        )

    @property
    def control_file(self) -> Path:
        return self.datadir / "global/pg_control"

    @property
    def account(self) -> pwd.struct_passwd:
        try:
            return pwd.getpwnam(self.user)
        except KeyError:
            hint = f"install PostgreSQL, or correct system_user: `configure edit {self.id}`"
            raise failed(f"the user {self.user} does not exist on this host", hint, reason="not-installed") from None

    def is_running(self) -> bool:
        """Return whether the process in postmaster.pid works in the data directory.

        `pg_ctl status` would accept any process of the user that has that id since a reboot.
        """
        try:
            pid = int((self.datadir / "postmaster.pid").read_bytes().partition(b"\n")[0])
            return self.datadir.samefile(f"/proc/{abs(pid)}/cwd")  # negative in single-user mode
        except (FileNotFoundError, ProcessLookupError, ValueError):
            return False

    def has_processes(self) -> bool:
        """Return whether any of PostgreSQL's processes works in the data directory, even without its postmaster."""
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(FileNotFoundError, ProcessLookupError):
                is_server = (process / "comm").read_bytes().startswith((b"postgres", b"postmaster"))
                if is_server and self.datadir.samefile(process / "cwd"):
                    return True
        return self.is_running()

    def require_stopped(self) -> None:
        """Raise HashellError if the server is running."""
        if self.is_running():
            message = f"cannot change the data of {self.id}: PostgreSQL is running in {self.datadir}"
            raise failed(message, "stop it first", reason="resource-running")

    def read_state(self) -> str:
        """Return the cluster state that pg_controldata prints, or "" if there is no readable control file."""
        return self._read_control_data().get("Database cluster state", "")

    def _read_control_data(self) -> dict[str, str]:
        lines = self.run("pg_controldata", str(self.datadir)).stdout.splitlines()
        return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}

    def has_diverged(self, conninfo: str) -> bool:
        """Return whether the stopped instance is known to have applied WAL that the primary at `conninfo` lacks.

        PostgreSQL makes the same comparison at its start, but only once it has fetched the primary's timeline history.
        """
        identity = self._ask_primary(conninfo, "IDENTIFY_SYSTEM").split("|")
        history = self._ask_primary(conninfo, f"TIMELINE_HISTORY {int(identity[1])}") if identity[1:] else ""
        ends = {timeline: _parse_lsn(end) for timeline, end in _TIMELINE_END.findall(history)}
        control = self._read_control_data()
        # The first position is the start of a record, and the second is the end of one.
        checkpoint = _parse_lsn(control["Latest checkpoint location"]) + 1
        recovered = _parse_lsn(control["Minimum recovery ending location"])
        applied = (
            (control["Latest checkpoint's TimeLineID"], checkpoint),
            (control["Min recovery ending loc's timeline"], recovered),
        )
        return any(timeline in ends and position > ends[timeline] for timeline, position in applied)

    def _ask_primary(self, conninfo: str, command: str) -> str:
        """Return the output of a replication command, or "" if it fails."""
        try:
            return self.run_client("psql", conninfo, "-XAtc", command, seconds=_QUERY_SECONDS).stdout
        except subprocess.TimeoutExpired:
            return ""

    def read_conninfo(self) -> str:
        """Return the primary_conninfo of the configuration files."""
        options = shlex.split(self.start_options)
        result = self.run("postgres", "-C", "primary_conninfo", "-D", str(self.pgdata), *options)
        if result.returncode or not result.stdout.strip():
            raise failed(
                f"cannot read primary_conninfo of {self.id}: {describe_error(result) or 'it is not set'}",
                f"correct the configuration in {self.pgdata}; PostgreSQL 12 or later is required",
                reason="cannot-read",
            )
        return result.stdout.strip()

    def check_primary(self, conninfo: str) -> str:
        """Return "" if a primary accepts a replication connection at `conninfo`, or else the reason why none does."""
        words = ("-XAtc", "SHOW transaction_read_only")
        try:
            result = self.run_client("psql", conninfo, *words, seconds=_QUERY_SECONDS)
        except subprocess.TimeoutExpired:
            return f"no answer within {_QUERY_SECONDS:.0f} s"
        if result.returncode:
            return describe_error(result) or "psql failed"
        return "" if result.stdout.strip() == "off" else "the server is a standby"

    def find_full_directory(self, needed: int) -> Path | None:
        """Return a directory of the data, the WAL or a tablespace that has fewer than `needed` bytes free."""
        directories = (self.datadir, self.datadir / "pg_wal", *self.datadir.glob("pg_tblspc/*"))
        return next((each for each in directories if each.is_dir() and shutil.disk_usage(each).free < needed), None)

    def is_streaming(self) -> bool:
        """Return whether the instance is a standby that receives WAL."""
        query = "SELECT status FROM pg_stat_wal_receiver"
        result = self.run("psql", "-wXAt", "-h", self.host, "-p", self.port, "-d", "postgres", "-c", query)
        return result.stdout.strip() == "streaming"

    def disable(self) -> None:
        """Rename the control file to pg_control.old, as pg_upgrade does for a cluster that must not start again.

        PAF's probe then returns "invalid parameter", which bans the instance from the node without a stop.
        """
        self.require_stopped()
        if self.control_file.exists():
            self.control_file.rename(self.control_file.with_suffix(".old"))
            sync_directory(self.control_file.parent)

    def hold(self) -> None:
        """Keep the cluster from starting the instance, without a change to its data.

        PostgreSQL 12 or later ignores a recovery template, while PAF's probe returns "invalid parameter" if one exists.
        """
        if self.hold_file.exists():
            return
        try:
            write_atomically(self.hold_file, _HOLD_TEXT, mode=0o644)
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            # An empty file needs no block. Its mode distinguishes it from a template of the user.
            self.hold_file.touch(mode=0)
            sync_directory(self.hold_file.parent)

    def is_held(self) -> bool:
        if not self.hold_file.is_file():
            return False
        status = self.hold_file.stat()
        if not status.st_size:
            return not stat.S_IMODE(status.st_mode)
        return self.hold_file.read_bytes() == _HOLD_TEXT

    def release(self) -> None:
        """End a hold, if there is one."""
        if self.is_held():
            self.hold_file.unlink()
            sync_directory(self.hold_file.parent)

    def was_primary(self) -> bool:
        """Return whether the instance last ran as a primary. PAF starts every instance as a standby."""
        return not any((self.datadir / name).exists() for name in ("standby.signal", "backup_label"))

    def run_client(
        self, program: str, conninfo: str, *words: str, seconds: float | None
    ) -> subprocess.CompletedProcess[str]:
        """Run a client with a replication connection to `conninfo`.

        It gets its own application name, because the primary would otherwise count it as this node's synchronous
        standby. A password is kept out of the process list.
        """
        environ = {}
        if password := _PASSWORD.search(conninfo):
            environ["PGPASSWORD"] = re.sub(r"\\(.)", r"\1", password[1] or password[2] or "")
        separator = "&" if conninfo.startswith(("postgres://", "postgresql://")) else " "
        target = separator.join((_PASSWORD.sub("", conninfo), "replication=true", f"application_name={program}"))
        return self.run(program, "-w", "-d", target, *words, seconds=seconds, environ=environ)

    def run(
        self, program: str, *words: str, seconds: float | None = 60.0, environ: Mapping[str, str] | None = None
    ) -> subprocess.CompletedProcess[str]:
        """Run one of PostgreSQL's programs as the instance's user. Raises subprocess.TimeoutExpired."""
        account = self.account
        return subprocess.run(
            [self.bindir / program, *words],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=seconds,
            cwd="/",
            close_fds=False,  # a rebuild's lock must last as long as its programs
            env={"HOME": account.pw_dir, "PATH": os.defpath, "LC_ALL": "C", **(environ or {})},
            user=account.pw_uid,
            group=account.pw_gid,
            extra_groups=os.getgrouplist(self.user, account.pw_gid),
        )


def find_instances(cib: _Element, node: str) -> list[Instance]:
    """Return the instances of all PAF resources, with the parameters that they have on a node."""
    query = CibQuery(cib)
    attributes = query.node_attributes(node)
    return [
        Instance.from_parameters(primitive.get("id", ""), query.parameters(primitive, attributes))
        for primitive in query.primitives()
        if profile_of(query.agent(primitive)).holds_crashed_instances
    ]


def _parse_lsn(text: str) -> int:
    high, _, low = text.partition("/")
    return int(high, 16) << 32 | int(low, 16)


def describe_error(result: subprocess.CompletedProcess[str]) -> str:
    """Return the line of a program's error output that gives the cause, or "" if it printed nothing."""
    lines = result.stderr.strip().splitlines() or [""]
    return next((line.partition("error: ")[2] for line in lines if "error: " in line), lines[0])
