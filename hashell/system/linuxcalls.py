"""Linux system calls that are missing from Python, or from its builds for older kernels, such as conda-forge's.

If the running kernel lacks a call, it raises OSError, as in `os`.
"""

from __future__ import annotations

import os
import signal

# System call numbers, which are the same on all architectures.
_PIDFD_SEND_SIGNAL, _PIDFD_OPEN = 424, 434
_PR_SET_PDEATHSIG = 1


def open_process(pid: int) -> int:
    """Return a pidfd, which becomes readable when the process exits. Raises OSError."""
    return os.pidfd_open(pid) if hasattr(os, "pidfd_open") else _call("syscall", _PIDFD_OPEN, pid, 0)


def signal_process(handle: int, number: signal.Signals) -> None:
    """Send a signal through a pidfd, which is safe against pid reuse. Raises OSError."""
    if hasattr(signal, "pidfd_send_signal"):
        signal.pidfd_send_signal(handle, number)
    else:
        _call("syscall", _PIDFD_SEND_SIGNAL, handle, int(number), None, 0)


def open_memory(name: str) -> int:
    """Return a close-on-exec descriptor for an anonymous in-memory file (memfd). Raises OSError."""
    if hasattr(os, "memfd_create"):
        return os.memfd_create(name)
    close_on_exec = 1
    return _call("memfd_create", name.encode(), close_on_exec)


def exit_with_parent() -> None:
    """Have the kernel kill this process when the thread that started it ends. Raises OSError."""
    _call("prctl", _PR_SET_PDEATHSIG, int(signal.SIGKILL), 0, 0, 0)


def outlive_parent() -> None:
    """Cancel an inherited request that the kernel kill this process together with its parent. Raises OSError."""
    _call("prctl", _PR_SET_PDEATHSIG, 0, 0, 0, 0)


def _call(function: str, *arguments: int | bytes | None) -> int:
    import ctypes

    result: int = getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
    return result
