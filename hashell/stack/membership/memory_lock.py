"""Memory locking for the membership daemon: a token delayed by paging looks like a dead node.

Corosync locks its whole address space up front. hashell locks pages on first use, because this process is forked from
an image that all daemons share, and locking all of it would copy all of it.
"""

from __future__ import annotations

import ctypes
import os
import resource

# mlockall() flags from asm-generic/mman.h.
_CURRENT, _FUTURE, _ONFAULT = 1, 2, 4
_CAP_IPC_LOCK = 14  # exempts a process from RLIMIT_MEMLOCK (linux/capability.h)


def lock_memory() -> str:
    """Lock the current and future pages of this process, and return the outcome as text for the log."""
    if not _can_lock_unlimited():
        return "not locked, it can be swapped out: RLIMIT_MEMLOCK is not unlimited"
    if ctypes.CDLL(None, use_errno=True).mlockall(_CURRENT | _FUTURE | _ONFAULT):
        return f"not locked, it can be swapped out: {os.strerror(ctypes.get_errno())}"
    return "locked"


def _can_lock_unlimited() -> bool:
    """Return whether this process may lock unlimited memory. Under a limit, later allocations could fail."""
    if resource.getrlimit(resource.RLIMIT_MEMLOCK)[0] == resource.RLIM_INFINITY:
        return True
    with open("/proc/self/status", encoding="utf-8", errors="replace") as status:
        rights = next((line.split()[1] for line in status if line.startswith("CapEff:")), "0")
    return bool(int(rights, 16) >> _CAP_IPC_LOCK & 1)
