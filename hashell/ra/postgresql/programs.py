"""Runs PostgreSQL's programs for one instance as its account, and keeps one psql session.

Nothing here opens a file in the data directory: a hung disk would hang the executor, and the directory's owner could
redirect root with a link.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import json
import os
import pwd
import signal
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hashell.model.election import Standing
from hashell.model.workloads.postgresql import DEFAULT_SOCKETS
from hashell.model.workloads.postgresql_settings import REPLICATOR
from hashell.ra.environment import DEFAULT_PATH
from hashell.ra.orphans import AgentRecord
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.subprocess_runner import RunningProcess
from hashell.system.timeouts import running_timeout

SECONDS = 5.0
_END = b"hashell-end\n"
_LONGEST_ANSWER = 1 << 22
# A role's or a database's own defaults must not change what the agent sees, or make it wait for a standby.
_SESSION = """synchronous_commit=local default_transaction_read_only=off statement_timeout=0 lock_timeout=0
    idle_session_timeout=0 search_path=pg_catalog jit=off log_statement=none log_min_duration_statement=-1
    standard_conforming_strings=on client_min_messages=error"""
_OPTIONS = " ".join(f"-c {each}" for each in (*_SESSION.split(), r"default_transaction_isolation=read\ committed"))


class Programs:
    """`files` is the instance's directory for generated files. Raises KeyError for an unknown account."""

    def __init__(self, params: Mapping[str, str], files: Path, record: AgentRecord | None) -> None:
        self.bindir, self.datadir, self.files = params.get("bindir", ""), params.get("datadir", ""), files
        self.port, self.sockets = params.get("pgport") or "5432", params.get("pghost") or DEFAULT_SOCKETS
        self.account = pwd.getpwnam(params.get("system_user") or "postgres")
        self._user = self.account.pw_name if self.account.pw_uid != os.geteuid() else None
        self._record = record
        self._psql = [f"{self.bindir}/psql", "-XAtqw", "-v", "ON_ERROR_STOP=1"]
        self._local = ["-h", self.sockets, "-p", self.port, "-U", self.account.pw_name, "-d"]
        self._env = {"PATH": f"{self.bindir}:{DEFAULT_PATH}", "HOME": self.account.pw_dir, "LC_ALL": "C"}
        self._client = {"PGAPPNAME": "hashell", "PGCONNECT_TIMEOUT": "3", "PGOPTIONS": _OPTIONS}
        self._session: asyncio.subprocess.Process | None = None

    @property
    def has_session(self) -> bool:
        return self._session is not None

    async def begin(self, *argv: str, env: Mapping[str, str] | None = None) -> RunningProcess:
        try:
            options = {"env": {**self._env, **(env or {})}, "cwd": Path("/"), "user": self._user}
            return await RunningProcess.begin(argv, record=self._record, **options)
        except OSError as error:
            raise StepError(f"cannot run {argv[0]}: {error.strerror}") from error

    async def run(self, *argv: str, seconds: float = SECONDS, env: Mapping[str, str] | None = None) -> str:
        """Run a program, and return its output. Raises StepError."""
        return await self.finish(await self.begin(*argv, env=env), Path(argv[0]).name, seconds)

    async def finish(self, process: RunningProcess, name: str, seconds: float = 0.0) -> str:
        result = await process.wait(seconds)
        if result.returncode != 0:
            raise StepError(f"{name} has failed: {'it timed out' if result.timed_out else _summarize(result.stderr)}")
        return result.stdout

    async def run_script(self, script: str, *arguments: str, seconds: float = SECONDS) -> str:
        """Run shell commands, which find the data directory in $0."""
        return await self.run("sh", "-ec", script, self.datadir, *arguments, seconds=seconds)

    async def ask_anew(self, sql: str, conninfo: str = "postgres", seconds: float = SECONDS) -> str:
        """Run a statement in a new session, which the postmaster starts only after it has passed on a reload."""
        return (
            await self.run(*self._psql, *self._local, conninfo, "-c", sql, env=self._client, seconds=seconds)
        ).strip()

    async def ask_peer(self, peer: Standing, sql: str, seconds: float = 120.0, options: str = "") -> str:
        conninfo = f"{self.build_conninfo(peer)} dbname=postgres {options}"
        return (await self.run(*self._psql, "-d", conninfo, "-c", sql, seconds=seconds)).strip()

    def build_conninfo(self, peer: Standing) -> str:
        """Return the libpq parameters for another node. They notice a dead link within seconds."""
        passfile = str(self.files / "pgpass").replace("\\", "\\\\").replace("'", "\\'")
        limits = "connect_timeout=3 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=7000"
        return f"host={','.join(peer.hosts)} port={peer.port} user={REPLICATOR} passfile='{passfile}' {limits}"

    async def query(self, sql: str, seconds: float = SECONDS) -> Any:
        """Run statements in the lasting session, and return the last line of output as JSON. Raises StepError."""
        try:
            async with running_timeout(seconds):
                session = self._session = self._session or await self._connect()
                assert session.stdin and session.stdout and session.stderr
                session.stdin.write(f"{sql};\n\\echo ".encode() + _END)
                try:
                    lines = (await session.stdout.readuntil(_END)).splitlines()[:-1]
                except asyncio.IncompleteReadError:
                    raise StepError(_summarize((await session.stderr.read()).decode(errors="replace"))) from None
            return json.loads(lines[-1].decode(errors="replace")) if lines else None
        except BaseException as error:
            self.disconnect()
            if isinstance(error, OSError | ValueError | asyncio.LimitOverrunError):
                raise StepError(f"its server does not answer ({str(error) or 'timeout'})") from error
            raise

    async def _connect(self) -> asyncio.subprocess.Process:
        ids: dict[str, Any] = (
            {"user": self._user, "group": self.account.pw_gid, "extra_groups": []} if self._user else {}
        )
        pipe, argv = asyncio.subprocess.PIPE, (*self._psql, *self._local, "postgres")
        return await asyncio.create_subprocess_exec(
            *argv,
            stdin=pipe,
            stdout=pipe,
            stderr=pipe,
            env=self._env | self._client,
            cwd="/",
            limit=_LONGEST_ANSWER,
            **ids,
        )

    def disconnect(self) -> None:
        session, self._session = self._session, None
        if session is not None and session.stdin is not None:
            session.stdin.close()
            if session.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(session.pid, signal.SIGKILL)  # `kill()` would reap it, which the event loop reports

    async def create_directory(self, path: str, mode: int = 0o700, *, is_configured: bool = True) -> None:
        """Create a missing directory for the account. Root helps only with a path that the account cannot redirect."""
        uid, gid = self.account.pw_uid, self.account.pw_gid

        def create() -> None:
            if any(os.path.lexists(parent) and parent.lstat().st_uid == uid for parent in Path(path).parents):
                raise PermissionError(errno.EACCES, os.strerror(errno.EACCES))
            os.makedirs(path, mode)
            os.chown(path, uid, gid, follow_symlinks=False)

        try:
            await self.run("mkdir", "-p", "-m", f"{mode:o}", path)
        except StepError:
            if not is_configured:
                raise
            try:
                await asyncio.to_thread(create)
            except OSError as error:
                raise StepError(f"cannot create {path}: {error.strerror}") from error


def _summarize(errors: str) -> str:
    lines = errors.replace("\r", "\n").strip().splitlines() or ["it printed no error"]
    return next((line for line in lines if "error" in line.lower() or "FATAL" in line), lines[-1]).strip()[:300]
