"""Starts hashelld and the shell as forks of a process that has already imported them.

Imports are most of the CPU time of a node's start and of a short command. A fork gets the caller's arguments,
environment, directory and standard streams, and no state of an earlier run. It is not the caller's child, though, and
all forks have one hash seed. Tests of start-up, signals or the daemons themselves therefore use new interpreters.
"""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import gc
import importlib
import marshal
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import NoReturn

from hashell.system.launcher import python_command, with_hashell_pythonpath
from hashell.system.linuxcalls import open_process

NODE = "hashell.stack.hashelld"
SHELL = "hashell.cli"
#: With their own imports, these cover the usual commands. A fork imports anything else itself.
_SHELL_MODULES = (
    "hashell.authoring.workspace",
    "hashell.client.factory",
    "hashell.client.live_cluster",
    "hashell.client.loop_thread",
    "hashell.grammar.checks.objects",
    "hashell.grammar.checks.schema_rules",
    "hashell.grammar.parse.constraints",
    "hashell.grammar.parse.resources",
    "hashell.ra.registry",
    "hashell.shell.batch_mode",
    "hashell.shell.commands.actions",
    "hashell.shell.commands.cluster.lifecycle",
    "hashell.shell.commands.configure.load_command",
    "hashell.shell.commands.configure.object_creation",
    "hashell.shell.commands.configure.working_copy",
)
_MAX_REQUEST_BYTES = 100_000
#: The position of env_start in /proc/self/stat, counted from the field after the process name.
_ENV_START = 47
#: Tests replace the environment, and a server must not depend on which of them needs it first.
_ENVIRONMENT = with_hashell_pythonpath(os.environ)

_is_enabled = False


@contextlib.contextmanager
def forking() -> Iterator[None]:
    """Fork embedded nodes, and the programs of `command_for`, for the duration of the block."""
    global _is_enabled
    from hashell.stack.embedded import cluster

    before = _is_enabled, cluster.python_command
    _is_enabled, cluster.python_command = True, command_for
    try:
        yield
    finally:
        _is_enabled, cluster.python_command = before


def command_for(module: str) -> list[str]:
    """Return the command line that runs NODE or SHELL: as a fork within `forking`, and otherwise as usual."""
    return _start_server(module) if _is_enabled else python_command(module)


@cache
def _start_server(module: str) -> list[str]:
    """Start a program's fork server, which ends with this process, and return the command line of its client."""
    directory = tempfile.mkdtemp(prefix="hashell-fork-", dir="/tmp")  # TMPDIR may be too long for a socket
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    address = f"{directory}/socket"
    node_command = _start_server(NODE) if module == SHELL else []
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(address)
        listener.listen()
        server = subprocess.Popen(
            [*python_command(__name__), module, str(listener.fileno()), *node_command],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            pass_fds=[listener.fileno()],
            env=_ENVIRONMENT | {"ROOM_FOR_THE_ENVIRONMENT": " " * _MAX_REQUEST_BYTES},
            cwd="/",
        )
    atexit.register(server.kill)
    return [sys.executable, "-I", "-S", str(Path(__file__).with_name("forkclient.py")), address]


def _serve(module: str, listener: socket.socket, node_command: list[str]) -> None:
    """Fork for each client, until standard input is closed. Nothing is imported before the first client comes."""
    main = None
    while sys.stdin not in select.select([listener, sys.stdin], [], [])[0]:
        main = main or _load(module, node_command)
        link, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            _handle(link, module, main)
        link.close()


def _load(module: str, node_command: list[str]) -> Callable[[], int]:
    """Import what a program usually needs, and return its main function."""
    gc.disable()
    program = importlib.import_module(module)
    if module == NODE:
        program.load_daemons(program.DAEMONS)
        importlib.import_module("hashell.stack.supervisor.node_process")
    else:
        for name in _SHELL_MODULES:
            importlib.import_module(name)
        importlib.import_module("hashell.stack.embedded.cluster").python_command = lambda _: node_command
    gc.freeze()
    gc.enable()
    signal.signal(signal.SIGCHLD, lambda *_: _reap())
    return program.main


def _reap() -> None:
    """Collect the forks that have ended. Ignoring SIGCHLD would hide their CPU time from measurements."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _handle(link: socket.socket, module: str, main: Callable[[], int]) -> NoReturn:
    """Run the program for one client and send its exit status. If the client is killed, so is the program."""
    try:
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        words = _adopt_client(link)
        # Fencing finds processes by their environment. If it has killed the client before this process had the same
        # environment, there is no answer, and the node must not start.
        link.send(b"+")
        if link.recv(1):
            pid = os.fork()
            if pid == 0:
                link.close()
                _run(module, main, words)
            if link in select.select([link, open_process(pid)], [], [])[0]:
                os.kill(pid, signal.SIGKILL)
            link.send(b"%d" % os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    except (ConnectionError, EOFError):
        pass  # the client was killed
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(0)


def _adopt_client(link: socket.socket) -> list[str]:
    """Take over the client's streams, directory, umask and environment, and return the program's arguments."""
    request, descriptors, _, _ = socket.recv_fds(link, _MAX_REQUEST_BYTES, 3)
    words, directory, mask, environment = marshal.loads(request)
    for number, descriptor in enumerate(descriptors):
        os.dup2(descriptor, number)
        os.close(descriptor)
    os.chdir(directory)
    os.umask(mask)
    os.environb.clear()
    os.environb.update(environment)
    # /proc/PID/environ shows the memory in which the server received its own environment.
    start, end = map(int, Path("/proc/self/stat").read_text().rpartition(")")[2].split()[_ENV_START:][:2])
    block = b"\0".join(b"%s=%s" % pair for pair in environment.items())
    ctypes.memmove(start, block.ljust(end - start, b"\0"), end - start)
    return words


def _run(module: str, main: Callable[[], int], words: list[str]) -> NoReturn:
    code = 1
    try:
        if not set(os.environ.get("PYTHONPATH", "").split(os.pathsep)) <= {"", *sys.path}:
            os.execv(sys.executable, [*python_command(module), *words])  # the caller may be replacing a module
        sys.argv = [sys.modules[module].__file__, *words]
        # The old streams remember properties of the server's descriptors.
        sys.stdin = sys.__stdin__ = os.fdopen(0, closefd=False)
        sys.stdout = sys.__stdout__ = os.fdopen(1, "w", closefd=False)
        sys.stderr = sys.__stderr__ = os.fdopen(2, "w", buffering=1, errors="backslashreplace", closefd=False)
        try:
            code = main()
        except SystemExit as end:
            code = int(end.code or 0)
        sys.stdout.flush()
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(code)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        _serve(sys.argv[1], socket.socket(fileno=int(sys.argv[2])), sys.argv[3:])
