"""Parallel fetching of history from all nodes, with a diagnosis for each node that fails."""

from __future__ import annotations

import json
import os
import select
import shlex
import subprocess
import sys
import tarfile
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path
from typing import IO, Any, cast

from hashell.client.host import Host
from hashell.client.ssh import Login
from hashell.history import collector
from hashell.history.archives import unpack
from hashell.lightclass import dataclass, field
from hashell.ra.secrets import secrets_folder
from hashell.settings import NodeSettings

# The systemd units whose journal is collected.
UNITS = ("hashelld", "corosync", "pacemaker", "corosync-qdevice", "corosync-qnetd", "sbd", "booth@*")
# The names under which cluster programs log to the journal and syslog. With a new corosync.conf, Corosync logs nowhere
# else.
PROGRAMS = (
    "corosync", "corosync-qdevice", "corosync-qnetd", "pacemakerd", "pacemaker-based", "pacemaker-attrd",
    "pacemaker-fenced", "pacemaker-execd", "pacemaker-controld", "pacemaker-schedulerd", "hashelld", "sbd", "boothd",
)  # fmt: skip
SYSLOGS = ("/var/log/syslog*", "/var/log/messages*")
_CONNECT_SECONDS = 5
_BEGIN_SECONDS = 30.0  # from connecting to the first byte, allowing for a busy host
_STALL_SECONDS = 90.0
_CHUNK = 1 << 18
Progress = Callable[[str, int, bool], None]  # called with the node, the bytes received, and whether it is done


@dataclass(frozen=True)
class FetchRequest:
    """The history to fetch from each node, from `start` to `end` (epoch seconds).

    `extra` lists additional logs, and `skip` patterns of file names to omit.
    """

    start: float
    end: float
    extra: tuple[str, ...] = ()
    skip: tuple[str, ...] = ()
    commands: dict[str, list[str]] = field(default_factory=dict)

    def of(self, settings: NodeSettings) -> dict[str, Any]:
        """Return the options that tell the history collector script which files to gather from one node."""
        return {
            "start": self.start,
            "end": self.end,
            "inputs": str(settings.pengine_dir),
            "logs": [*(str(folder / "*.log*") for folder in log_directories(settings)), *self.extra],
            "files": [str(settings.corosync_conf), str(settings.cib_dir / "cib.xml")],
            "skip": list(self.skip),
            "units": [] if settings.embedded else list(UNITS),
            "programs": list(PROGRAMS),
            "syslogs": list(SYSLOGS),
            "commands": {} if settings.embedded else self.commands,
            "secrets": str(secrets_folder(settings.state_dir)),
        }


@dataclass(frozen=True)
class FetchResult:
    """The result of fetching from one node: a directory with its files, or the reason for failure."""

    node: str
    folder: Path
    problem: str = ""
    hint: str = ""
    unreadable: tuple[tuple[str, str], ...] = ()
    cut: tuple[str, ...] = ()
    user: str = ""
    offset: float | None = None  # the node's UTC offset in seconds
    secrets: tuple[str, ...] = field(default=(), repr=False)  #: the node's stored secrets, to be redacted in its files


def log_directories(settings: NodeSettings) -> list[Path]:
    """Return a node's log directories for hashell, Pacemaker and Corosync."""
    if settings.embedded:
        return [settings.log_dir]
    return [settings.log_dir, Path("/var/log/pacemaker"), Path("/var/log/cluster"), Path("/var/log/corosync")]


class HistoryFetcher:
    """Runs the collector script on nodes in parallel, killing the remaining processes if interrupted."""

    def __init__(self, wanted: FetchRequest, folder: Path, progress: Progress, ssh: Sequence[str] = ()) -> None:
        """Prepare to fetch each node's history files into its own subdirectory of `folder`.

        `ssh` holds additional ssh options.
        """
        self._wanted, self._folder, self._progress = wanted, folder, progress
        self._ssh = ("-o", f"ConnectTimeout={_CONNECT_SECONDS}", "-o", "ServerAliveInterval=5", *ssh)
        self._user = next((value for option, value in pairwise(ssh) if option == "-l"), "")
        self._running: set[subprocess.Popen[bytes]] = set()
        self._lock = threading.Lock()

    def run(self, hosts: list[Host]) -> list[FetchResult]:
        """Fetch history files from all hosts in parallel, and return one result per host, in the order given."""
        pool = ThreadPoolExecutor(max_workers=32)
        try:
            return list(pool.map(self._ask, hosts))
        finally:
            with self._lock:
                for process in self._running:
                    process.kill()
            pool.shutdown(cancel_futures=True)

    def _choose_login(self, host: Host) -> Login:
        """Return the host's login, unless the options name another user, who then reads the files without sudo."""
        login = host.login
        if login.user and self._user in ("", login.user):
            return login
        return Login(host.name)

    def _ask(self, host: Host) -> FetchResult:
        folder = self._folder / host.name
        words = json.dumps(self._wanted.of(host.settings))
        command = (
            [sys.executable, "-I", "-", words]
            if host.local
            else self._choose_login(host).build_argv(f"python3 -I - {shlex.quote(words)}", self._ssh)
        )
        try:
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        except FileNotFoundError:
            return FetchResult(host.name, folder, "ssh is not installed on this host", "install an ssh client")
        with self._lock:
            self._running.add(process)
        try:
            with process:
                return self._answer(host, process, folder)
        finally:
            with self._lock:
                self._running.discard(process)

    def _answer(self, host: Host, process: subprocess.Popen[bytes], folder: Path) -> FetchResult:
        assert process.stdin is not None and process.stdout is not None and process.stderr is not None
        try:
            process.stdin.write(Path(collector.__file__).read_bytes())
            process.stdin.close()
        except OSError:
            pass  # the process has exited; its error output is reported below
        stream = _Stream(process.stdout, lambda count: self._progress(host.name, count, False))
        try:
            if not stream.skip_to(collector.GREETING):
                return _diagnose_failure(host, folder, process.wait(_STALL_SECONDS), process.stderr.read())
            folder.mkdir(parents=True)
            with tarfile.open(fileobj=cast("IO[bytes]", stream), mode="r|gz", bufsize=_CHUNK) as tar:
                unpack(tar, folder)
            self._progress(host.name, stream.count, True)
            about = json.loads((folder / "collected.json").read_bytes())
            secrets = tuple(about.pop("secrets", ()))
            (folder / "collected.json").write_text(json.dumps(about))
            return FetchResult(
                host.name,
                folder,
                unreadable=tuple((p, r) for p, r in about["unreadable"]),
                cut=tuple(about["cut"]),
                user=about["user"],
                offset=about["offset"],
                secrets=secrets,
            )
        except _ReadTimeout as silence:
            process.kill()
            return FetchResult(
                host.name,
                folder,
                f"no answer in {silence.seconds:.0f} s",
                f"check that this does not hang: {host.login.format_command()}",
            )
        except (OSError, EOFError, ValueError, KeyError, tarfile.TarError, subprocess.TimeoutExpired) as error:
            process.kill()
            return FetchResult(
                host.name,
                folder,
                f"the transfer was interrupted: {error}",
                "try again, or run the command on that node",
            )


class _ReadTimeout(Exception):
    def __init__(self, seconds: float) -> None:
        self.seconds = seconds


class _Stream:
    """A buffered reader for a process's output that times out if the output stalls."""

    def __init__(self, pipe: IO[bytes], progress: Callable[[int], None]) -> None:
        self._pipe, self._progress = pipe, progress
        self._buffer = b""
        self.count = 0

    def read(self, size: int) -> bytes:
        """Read `size` bytes, or fewer at the end of the stream. Raises `_ReadTimeout` on timeout."""
        while len(self._buffer) < size and self._more():
            pass
        taken, self._buffer = self._buffer[:size], self._buffer[size:]
        return taken

    def skip_to(self, mark: bytes) -> bool:
        """Discard the input up to and including the bytes `mark`, and return whether they were found.

        This skips any text that precedes the real output, such as a login banner. Raises `_ReadTimeout` on timeout.
        """
        while mark not in self._buffer:
            if not self._more():
                return False
        self._buffer = self._buffer.partition(mark)[2]
        return True

    def _more(self) -> bool:
        limit = _STALL_SECONDS if self.count else _CONNECT_SECONDS + _BEGIN_SECONDS
        if not select.select([self._pipe], [], [], limit)[0]:
            raise _ReadTimeout(limit)
        more = os.read(self._pipe.fileno(), _CHUNK)
        self._buffer += more
        self.count += len(more)
        self._progress(self.count)
        return bool(more)


def _diagnose_failure(host: Host, folder: Path, code: int, errors: bytes) -> FetchResult:
    """Return the cause and remedy for a failed attempt to fetch a node's logs over ssh.

    Both are derived from the command's exit code and error output.
    """
    lines = errors.decode(errors="replace").strip().splitlines()
    reason = next((line for line in reversed(lines) if line.strip()), "failed without an error message")
    if "timed out" in reason or "imeout" in reason:
        return FetchResult(
            host.name,
            folder,
            f"no answer in {_CONNECT_SECONDS} s",
            f"check the connection with: ssh {host.login.destination}; the other nodes are still included",
        )
    if code != 255 and host.login.needs_sudo and "sudo" in reason:
        return FetchResult(host.name, folder, reason, host.login.suggest_sudo_rule(reason))
    if code == 127:
        return FetchResult(host.name, folder, "python3 is not in the PATH of ssh sessions", "install it on that node")
    if code == 255:
        return FetchResult(
            host.name,
            folder,
            f"cannot be reached: {reason.rpartition(': ')[2]}",
            host.login.suggest_remedy("\n".join(lines)),
        )
    return FetchResult(host.name, folder, reason, f"check with: {host.login.format_command('python3 --version')}")
