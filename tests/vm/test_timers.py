"""The guests' timers, on which every other test here depends, survive a lost signal."""

from __future__ import annotations

import ctypes
import os
import select
import signal
import subprocess

import pytest

from tests.vm.lab import Lab

PTRACE_CONT, PTRACE_DETACH, PTRACE_SEIZE = 7, 17, 0x4206
#: A tickless kernel recovers if it happens to cancel the overdue timer, so one loss proves little.
LOSSES = 20
SLEEPER = """python3 -c '
import os, select, time
while True:
    time.sleep(0.002)
    if select.select([0], [], [], 0)[0]:
        os.write(1, os.read(0, 1))
'"""


def discard_timer_signal(lab: Lab, guest: int) -> None:
    """Intercept the next SIGALRM of a guest's kernel, and do not deliver it."""
    parent = (lab.home / f"nodes/{guest}/pid").read_text().split()[0]
    kernel = int(subprocess.check_output(["pgrep", "--oldest", "--parent", parent]))
    libc = ctypes.CDLL(None, use_errno=True)

    def trace(request: int, delivered: int = 0) -> None:
        assert libc.ptrace(request, kernel, None, ctypes.c_long(delivered)) == 0, os.strerror(ctypes.get_errno())

    trace(PTRACE_SEIZE)
    while (received := os.WSTOPSIG(os.waitpid(kernel, 0)[1])) != signal.SIGALRM:
        trace(PTRACE_CONT, received)
    trace(PTRACE_DETACH)


@pytest.mark.smoke
@pytest.mark.timeout(1800)  # This may be the case that builds the image.
@pytest.mark.skipif(os.environ.get("VMLAB_ENGINE", "uml") != "uml", reason="specific to User-Mode Linux")
def test_timers_expire_after_a_lost_timer_signal(clusters):
    lab, _ = clusters.create_lab(())
    lab.call("boot", 1)
    with lab.spawn(1, SLEEPER, stdout=subprocess.PIPE) as sleeper:

        def wakes_up() -> bool:
            sleeper.stdin.write(b".")
            readable, _, _ = select.select([sleeper.stdout], [], [], 30)
            return bool(readable) and sleeper.stdout.read(1) == b"."

        assert wakes_up()
        for _ in range(LOSSES):
            discard_timer_signal(lab, 1)
            assert wakes_up(), "the guest's timers have stopped"
