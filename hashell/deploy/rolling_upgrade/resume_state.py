"""The state file from which an interrupted rolling upgrade or migration can resume.

It is kept on the host where the user ran the command, and records the request and the cluster's initial state. Progress
is not saved, but determined by inspecting the hosts.
"""

from __future__ import annotations

import fcntl
import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, fields
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model import rolling_markers
from hashell.settings import NodeSettings
from hashell.system.atomicfile import write_atomically


@dataclass(frozen=True)
class RollingJob:
    """The saved request for a rolling upgrade or migration, from which an interrupted run can resume."""

    work: str  # the target stack, turns.INSTALL or turns.RUN
    nodes: Sequence[str] = ()
    standby: bool = True  # move resources off each node first
    services: Sequence[str] = ()  # resources that were active at the start
    turn: str = ""  # the node being changed
    what: str = ""  # the wheel or the command; "" to restart into the installed release
    reboot: bool = False  # reboot each host after the command
    ident: str = ""  # distinguishes runs of the same command
    by: str = ""  # the initiating node

    @property
    def words(self) -> str:
        """The hashell command that resumes this rolling upgrade or migration."""
        return rolling_markers.command(self.work)

    @property
    def abort_words(self) -> str:
        """The hashell command that gives this rolling upgrade or migration up."""
        return f"{self.words.partition(' --')[0]} --abort"

    @property
    def choices(self) -> str:
        """The hint for a command that this unfinished operation blocks."""
        return f"to resume it: {self.words}; to give it up: {self.abort_words}"


def job_directory(settings: NodeSettings) -> Path:
    return settings.state_dir / "migration"


def read(settings: NodeSettings) -> RollingJob | None:
    """Load the saved state of an unfinished rolling upgrade or migration, or return None if there is none."""
    try:
        values = json.loads(_path(settings).read_text(encoding="utf-8"))
        return RollingJob(**{one.name: values[one.name] for one in fields(RollingJob) if one.name in values})
    except (OSError, ValueError, TypeError):
        return None


def write(settings: NodeSettings, order: RollingJob) -> None:
    """Save the state of a rolling upgrade or migration, so that it can be resumed. Raises HashellError."""
    with _writing(_path(settings)):
        write_atomically(_path(settings), json.dumps(asdict(order), indent=2), mode=0o600)


def end(settings: NodeSettings) -> None:
    _path(settings).unlink(missing_ok=True)


@contextmanager
def lock_job(settings: NodeSettings) -> Iterator[None]:
    """Hold the local lock that prevents concurrent rolling operations. Raises HashellError if it is taken."""
    path = job_directory(settings) / "lock"
    with _writing(path):
        lock = path.open("w")
    with lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise failed(
                "a migration or upgrade is already running in another terminal on this host",
                "wait for it, or interrupt it there with ctrl-c",
                reason="operation-in-progress",
            ) from None
        yield


def save_cib(settings: NodeSettings, cib: etree._Element) -> Path:
    """Back up the CIB before a rolling upgrade or migration, and return the path. Raises HashellError."""
    path = job_directory(settings) / "cib-before.xml"
    with _writing(path):
        write_atomically(path, etree.tostring(cib, pretty_print=True), mode=0o600)
    return path


@contextmanager
def _writing(path: Path) -> Iterator[None]:
    """Create a file's directory for a block that writes the file. Raises HashellError instead of OSError."""
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        yield
    except OSError as error:
        message = f"{path} cannot be written: {error.strerror}"
        raise failed(message, "free some space there", reason="cannot-write") from None


def _path(settings: NodeSettings) -> Path:
    return job_directory(settings) / "order.json"
