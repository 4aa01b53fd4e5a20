"""The node keeps running despite failing system calls, deleted files and contention for its lock."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.supervisor.node_lock import AlreadyRunning, NodeLock, pid_file
from hashell.stack.supervisor.process_cleanup import kill_marked
from hashell.stack.supervisor.startup_checks import running_pid
from tests.stack.supervisor.process_node import Node
from tests.support.patience import DEADLINE, wait_until

#: What fails once, and with which error, when there is a file of its name.
SCARCE = {
    "os.fork": "BlockingIOError(11, 'no process to spare')",
    "os.pipe": "OSError(24, 'no descriptor to spare')",
    "socket.socketpair": "OSError(12, 'no memory to spare')",
    "os.waitpid": "MemoryError()",
    "state_machine.Supervisor.exited": "MemoryError()",
    "state_machine.Supervisor.spawned": "MemoryError()",
}


SERVICE = "hashell.stack.supervisor.pacemakerd"


class PoorNode(Node):
    def script(self, daemons: dict[str, str]) -> list[str]:
        *command, code = super().script(daemons)[:3]
        spoilt = f"""
import os
from hashell.stack.supervisor import node_process

def spoil(place, error):
    owner = node_process
    *path, name = place.split(".")
    for step in path:
        owner = getattr(owner, step)
    whole = getattr(owner, name)
    def scarce(*args, **options):
        try:
            os.unlink({str(self.settings_file.parent)!r} + "/" + place)
        except FileNotFoundError:
            return whole(*args, **options)
        raise error
    setattr(owner, name, scarce)

"""
        spoilt += "".join(f"spoil({place!r}, {error})\n" for place, error in SCARCE.items())
        return [*command, spoilt + code, "--settings", str(self.settings_file)]


@pytest.fixture
def node(tmp_path: Path) -> Iterator[PoorNode]:
    node = PoorNode(tmp_path)
    yield node
    assert kill_marked(node.marker)
    if node.process:
        node.process.communicate(timeout=DEADLINE)


def service(node: Node) -> int:
    """Return the process id of the pacemakerd service, or 0 if there is none."""
    pid = node.process.pid if node.process else 0
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    for child in children:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The supervisor has just reaped it.
            if Path(f"/proc/{child}/comm").read_text().strip() == "hashelld-pacema":
                return int(child)
    return 0


@pytest.mark.parametrize("place", SCARCE)
def test_failed_system_call_is_retried(node: PoorNode, place: str) -> None:
    process = node.start("--foreground", membership="ring", pacemakerd=SERVICE, cib="idle")
    first = [*wait_until(node.idle), wait_until(lambda: service(node))]
    wait_until(lambda: running_pid(node.settings))
    trigger = node.settings_file.parent / place
    trigger.touch()
    for pid in first:
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: node.idle() and node.idle() != first[:1], "the daemon again")
    wait_until(lambda: service(node) not in (0, first[1]), "the service again")
    assert not trigger.exists() and process.poll() is None
    process.send_signal(signal.SIGTERM)
    assert process.wait(DEADLINE) == 0


def test_node_is_still_found_running_after_its_directory_is_removed(node: PoorNode) -> None:
    process = node.start("--foreground", membership="ring", pacemakerd=SERVICE)
    wait_until(lambda: running_pid(node.settings))
    wait_until(lambda: node.settings.ipc_name("pacemakerd").encode() in Path("/proc/net/unix").read_bytes())
    process.send_signal(signal.SIGSTOP)  # so that it cannot mend that before we have looked
    shutil.rmtree(node.settings.run_dir)
    assert running_pid(node.settings) == process.pid
    process.send_signal(signal.SIGCONT)
    wait_until(pid_file(node.settings).exists, "the folder again")
    wait_until(lambda: pid_file(node.settings).read_text() == f"{process.pid}\n")
    with pytest.raises(HashellError) as caught:
        NodeLock(node.settings).take()
    assert caught.value.diagnostics == (AlreadyRunning(pid=process.pid),)
    process.send_signal(signal.SIGTERM)
    assert process.wait(DEADLINE) == 0 and running_pid(node.settings) == 0


def test_foreign_lock_on_the_pid_file_does_not_block_the_start(tmp_path: Path) -> None:
    settings = NodeSettings(run_dir=tmp_path / "run", user="")
    settings.run_dir.mkdir()
    path = pid_file(settings)
    path.write_text(f"{os.getpid()}\n")  # as an older version left it: for everybody to open
    path.chmod(0o644)
    with path.open() as stranger:
        fcntl.flock(stranger, fcntl.LOCK_EX)
        lock = NodeLock(settings)
        lock.take()
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert path.read_text() == f"{os.getpid()}\n"
    lock.release()


def test_brief_lock_by_a_reader_does_not_block_the_start(tmp_path: Path) -> None:
    settings = NodeSettings(run_dir=tmp_path / "run", user="")
    settings.run_dir.mkdir()
    path = pid_file(settings)
    path.touch(0o600)
    looking = subprocess.Popen(
        [
            sys.executable,
            "-c",
            "import fcntl, sys, time\nfile = open(sys.argv[1])\nfcntl.flock(file, fcntl.LOCK_SH)\n"
            "print(flush=True)\ntime.sleep(0.2)",
            str(path),
        ],
        stdout=subprocess.PIPE,
    )
    assert looking.stdout and looking.stdout.readline()
    lock = NodeLock(settings)
    lock.take()
    lock.release()
    assert looking.wait(DEADLINE) == 0


def test_files_are_not_writable_by_others_despite_a_zero_umask(node: PoorNode) -> None:
    former = os.umask(0)
    try:
        node.start("--foreground", membership="ring", cib="idle")
    finally:
        os.umask(former)
    wait_until(node.idle)
    base = node.settings_file.parent
    made = [path for path in base.rglob("*") if path not in (node.settings_file, node.settings.corosync_conf)]
    assert len(made) > 7 and not [path for path in made if path.lstat().st_mode & 0o022]
