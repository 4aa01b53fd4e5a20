"""Finding and killing a node's processes by the HASHELL_NODE marker in their environment.

The embedded fence agent imports this during a failover, so it must import quickly.
"""

import contextlib
import os
import select
import signal
import time

from hashell.system.linuxcalls import open_process, signal_process

NODE_VARIABLE = "HASHELL_NODE"


def marked_processes(marker: str) -> list[int]:
    """Return the sorted PIDs of the processes that belong to a cluster node, excluding the calling process.

    A node's processes are recognized by the environment variable HASHELL_NODE, which has the value `marker`.
    """
    wanted = f"{NODE_VARIABLE}={marker}".encode()
    found = []
    for entry in os.listdir("/proc"):
        if not entry.isdigit() or int(entry) == os.getpid():
            continue
        try:
            with open(f"/proc/{entry}/environ", "rb") as file:
                if wanted in file.read().split(b"\0"):
                    found.append(int(entry))
        except OSError:
            continue
    return sorted(found)


def kill_marked(marker: str, seconds: float = 1.0) -> bool:
    """Kill all other processes whose HASHELL_NODE environment variable equals `marker`.

    Processes that are forked in the meantime are killed too. Return whether all of them are gone within `seconds`.

    The function waits for each process to exit. Searching /proc again would not be enough, because a dying process
    loses its environment before it releases its sockets and locks.
    """
    deadline = time.monotonic() + seconds
    while pids := marked_processes(marker):
        handles = [handle for pid in pids if (handle := _kill(pid)) is not None]
        for handle in handles:
            ended = select.poll()  # select() cannot handle descriptors above 1023
            ended.register(handle, select.POLLIN)
            ended.poll(max(0.0, deadline - time.monotonic()) * 1000)
            os.close(handle)
        if time.monotonic() > deadline:
            return not marked_processes(marker)
    return True


def _kill(pid: int) -> int | None:
    """Send SIGKILL to a process, and return a pidfd with which to wait for its exit.

    Return None if the process is already gone, may not be signalled, or no pidfd can be opened.
    """
    try:
        handle = open_process(pid)
    except OSError:  # it has exited, or the kernel has no pidfds
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(pid, signal.SIGKILL)
        return None
    try:
        signal_process(handle, signal.SIGKILL)
    except (ProcessLookupError, PermissionError):
        os.close(handle)
        return None
    return handle
