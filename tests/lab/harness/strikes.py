"""What befalls a host of the lab: each kind takes the host, and for how many seconds it lasts."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Callable

from tests.lab.harness.pausing import paused, processes, ring_daemon
from tests.lab.harness.peerlab import PREFIX, Host, peerlab


def frozen(host: Host, seconds: float) -> None:
    """No process of the host runs."""
    with paused(processes(host)):
        time.sleep(seconds)


def cut(host: Host, seconds: float) -> None:
    """Its cable is out."""
    peerlab("cut", str(host.number))
    time.sleep(seconds)
    peerlab("heal", str(host.number))


def _without_ring(host: Host, chain: str, seconds: float) -> None:
    """The host drops the ring's packets in that chain of its filter."""
    inside = ["ip", "netns", "exec", f"{PREFIX}{host.number}", "iptables", "-w"]
    rule = [chain, "-p", "udp", "--dport", "5405", "-j", "DROP"]
    subprocess.run([*inside, "-A", *rule], check=True)
    time.sleep(seconds)
    subprocess.run([*inside, "-D", *rule], check=True)


def deaf(host: Host, seconds: float) -> None:
    """It hears nothing of the ring, and can speak."""
    _without_ring(host, "INPUT", seconds)


def dumb(host: Host, seconds: float) -> None:
    """It hears the ring, and nobody hears it there."""
    _without_ring(host, "OUTPUT", seconds)


def ring_stopped(host: Host, seconds: float) -> None:
    """Its ring daemon does not run, everything else does."""
    with paused([ring_daemon(host)]):
        time.sleep(seconds)


def ring_killed(host: Host, _seconds: float) -> None:
    """Its ring daemon dies, and its supervisor starts another."""
    os.kill(ring_daemon(host), signal.SIGKILL)


def unmounted(host: Host, seconds: float) -> None:
    """Somebody unmounts the file system that has the names of its lease, and then its ring daemon does not run."""
    host.run("umount", "/sys/fs/bpf", check=True)
    ring_stopped(host, seconds)


def loose(host: Host, seconds: float) -> None:
    """Its cable has a loose contact."""
    for part in (0.05, 0.3, 0.1, 0.6, 0.2):
        cut(host, part * seconds)
        time.sleep(0.3 * seconds)


def lost(host: Host, _seconds: float) -> None:
    """It loses its power."""
    host.kill()


TROUBLE: tuple[Callable[[Host, float], None], ...] = (
    frozen, cut, deaf, dumb, ring_stopped, ring_killed, unmounted, loose, lost
)  # fmt: skip
SECOND = (frozen, cut, ring_stopped)  #: what befalls another host meanwhile, now and then


def chosen(names: str) -> tuple[Callable[[Host, float], None], ...]:
    """The kinds with these names, in this order, to be struck in turn; all without a name."""
    kinds = {kind.__name__: kind for kind in TROUBLE}
    return tuple(kinds[name] for name in names.split()) or TROUBLE
