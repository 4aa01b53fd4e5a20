"""The membership daemon locks its memory on fault where permitted, and otherwise continues without."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

PROGRAM = """
import os, resource, sys
from hashell.stack.membership.daemon import lock_memory
if sys.argv[1] == "limited":
    resource.setrlimit(resource.RLIMIT_MEMLOCK, (65536, 65536))
    if os.geteuid() == 0:
        os.setuid(65534)
print(lock_memory())
later = bytearray(b"x") * (1 << 20)
print(next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmLck")))
print(next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmRSS")))
"""


def run(kind: str) -> list[str]:
    environ = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    words = [sys.executable, "-c", PROGRAM, kind]
    done = subprocess.run(words, capture_output=True, text=True, env=environ, check=True)
    return done.stdout.splitlines()


@pytest.mark.skipif(os.geteuid() != 0, reason="locking memory needs root")
def test_memory_is_locked() -> None:
    said, locked, resident = run("root")
    assert said == "locked" and int(locked) > 1024
    # Locking the whole address space at once would make all of it resident.
    assert int(resident) < int(locked)


def test_daemon_without_permission_continues_and_reports_it() -> None:
    said, locked, _ = run("limited")
    assert said.startswith("not locked, it can be swapped out") and locked == "0"
