"""The tasks that prepare a host. Each can be shown without running it, and is safe to repeat."""

from __future__ import annotations

import shlex
import shutil
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, map_hosts
from hashell.client.ssh import extract_output, mark_output
from hashell.deploy.host_setup.packages import describe_apt_failure, report_kept_files
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import Diagnostic

#: A base backup or a resynchronization takes as long as the data needs. SSH notices a lost host by itself.
_SECONDS = 7 * 86400.0
# A command survives the SSH connection of an interrupted run, so the next run waits for it.
_LOCK = "/run/hashell-prepare.lock"
# A drill may cut the power next.
_FLUSH = "sync"
_MAKE_PARENTS = """
while read -r mode owner path; do test -d "$path" || { mkdir -m "$mode" "$path" && chown "$owner" "$path"; }; done
"""
SEARCH_PATH = "PATH=$PATH:/usr/sbin:/sbin"


@dataclass(frozen=True)
class Command:
    """A shell script, which ends at its first failed command."""

    title: str
    script: str
    done: str = ""  #: succeeds if there is nothing to do
    password: str = field(default="", repr=False)  #: reaches the script as $password, through standard input
    shown: str = ""  #: the script without its protection against interruptions
    uses_apt: bool = False

    def list_lines(self) -> list[str]:
        return (self.shown or self.script).strip().splitlines()

    def is_done(self, host: Host) -> bool:
        return bool(self.done) and _run_locked(host, self.done)[0]

    def run(self, host: Host) -> Sequence[Diagnostic]:
        read = "IFS= read -r password\n" if self.password else ""
        succeeded, output = _run_locked(host, read + self.script, f"{self.password}\n".encode())
        if not succeeded:
            # An indented line continues a message, as in libpq's errors.
            unindented = b"\n".join(line for line in output.splitlines() if not line[:1].isspace())
            cause = describe_apt_failure(output) if self.uses_apt else last_line(unindented or output)
            raise failed(
                f"{host.name}: cannot {self.title}: {cause}",
                "correct that, then repeat the command, which continues here",
                reason="program-failed",
            )
        return report_kept_files(host.name, output) if self.uses_apt else ()


@dataclass(frozen=True)
class File:
    """A configuration file that everyone may read."""

    path: str
    text: str

    @property
    def title(self) -> str:
        return f"write {self.path}"

    def list_lines(self) -> list[str]:
        return [f"cat >{self.path} <<'END'", *self.text.splitlines(), "END"]

    def is_done(self, host: Host) -> bool:
        return host.read_optional(Path(self.path)) == self.text.encode()

    def run(self, host: Host) -> None:
        host.write(Path(self.path), self.text.encode())


@dataclass(frozen=True)
class Call:
    """A task that hashell performs itself."""

    title: str
    run: Callable[[Host], None]
    is_done: Callable[[Host], bool] = field(default=lambda host: False)

    def list_lines(self) -> list[str]:
        return []


Task = Command | File | Call
#: The tasks of each node. The nodes work in parallel, and a stage begins when all have finished the previous one.
Stage = Mapping[str, Sequence[Task]]


def _run_locked(host: Host, script: str, data: bytes = b"") -> tuple[bool, bytes]:
    """Run a script after any earlier one on the host has ended, and return its success and output."""
    locked = shlex.join(["flock", "--close", _LOCK, "sh", "-ec", f"cd /; umask 022\n{script}"])
    result = replace(host, seconds=_SECONDS).run(f"{SEARCH_PATH}; {locked} 2>&1", data)
    return result.returncode == 0, result.stdout


def copy_files(source: Host, paths: Sequence[str], target: Host, *, packing: str = "", unpacking: str = "") -> None:
    """Copy files and directories of any size to the same paths on another host. Raises HashellError.

    `packing` and `unpacking` are options for tar.
    """
    # tar would create missing parents for everyone to read, but they may be what protects a key.
    parents = shlex.join(str(parent) for path in paths for parent in reversed(Path(path).parents[:-1]))
    modes = source.run(f"stat -Lc '%a %U:%G %n' -- {parents}").stdout
    target.run(_MAKE_PARENTS, modes)
    names = shlex.join(path.lstrip("/") for path in paths)
    # tar exits with 1 if a file has changed meanwhile.
    pack = mark_output(f"tar {packing} -cC / -- {names} || test $? = 1")
    unpack = f'said=$(flock {_LOCK} tar {unpacking} -xC / 2>&1) || {{ echo "$said" | head -n 1; exit 1; }}'
    with source.open(pack, is_detached=False) as sender, target.open(unpack, is_detached=False) as receiver:
        assert sender.stdout is not None and receiver.stdin is not None
        any(extract_output(line) is not None for line in sender.stdout)
        with suppress(BrokenPipeError):  # the receiver reports the cause
            shutil.copyfileobj(sender.stdout, receiver.stdin)
        said = receiver.communicate()[0]
    if sender.returncode or receiver.returncode:
        cause = last_line(said, "the connection was lost") if receiver.returncode else "tar cannot read all files"
        message = f"cannot copy {' '.join(paths)} from {source.name} to {target.name}: {cause}"
        raise failed(message, "correct that, then repeat the command", reason="cannot-write")


def run_stages(
    progress: ProgressCallback, hosts: Mapping[str, Host], stages: Sequence[Stage], *, may_stop: bool = True
) -> None:
    """Run the tasks that are not done yet, and report each. Raises HashellError."""
    names = {host.name: name for name, host in hosts.items()}
    interrupted = threading.Event()

    def run_stage(stage: Stage) -> None:
        def run_tasks(host: Host) -> None:
            for task in stage.get(names[host.name], ()):
                if not task.is_done(host) and not interrupted.is_set():
                    note(progress, f"{names[host.name]}: {task.title}")
                    mark_changed(progress)
                    for warning in task.run(host) or ():
                        progress(warning)

        map_hosts(hosts.values(), run_tasks)

    # In this thread, map_hosts would report Ctrl-C only after all tasks of the stage.
    with ThreadPoolExecutor(1) as pool:
        try:
            for stage in stages:
                running = pool.submit(run_stage, stage)
                while not running.done():  # an endless wait would miss a signal that arrives just before it
                    wait([running], timeout=0.2)
                running.result()
        except KeyboardInterrupt:
            interrupted.set()
            effect = ", and its services may be stopped" if may_stop else ""
            note(progress, f"the preparation is incomplete{effect}; repeat the command")
            raise
    map_hosts(hosts.values(), lambda host: replace(host, seconds=_SECONDS).run(_FLUSH))


def describe_stages(stages: Sequence[Stage]) -> Iterator[str]:
    """Yield each task with its commands or file content. A task that several nodes share appears once."""
    for stage in stages:
        for position in range(max(map(len, stage.values()), default=0)):
            shared: dict[tuple[str, ...], list[str]] = {}
            for name, tasks in stage.items():
                for task in tasks[position : position + 1]:
                    shared.setdefault((task.title, *task.list_lines()), []).append(name)
            for (title, *lines), names in shared.items():
                yield f"{', '.join(names)}: {title}"
                yield from (f"    {line}".rstrip() for line in lines)
