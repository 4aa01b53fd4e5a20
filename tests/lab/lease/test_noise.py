"""A busy, slow and lossy cluster in which nothing is broken: no node is excluded and no resource moves.

`make noise` runs for HASHELL_MINUTES, or until Ctrl-C, and adds its counts to the record of all batches. HASHELL_LABS
gives the number of labs that run side by side.
"""

from __future__ import annotations

import contextlib
import os
import random
import re
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator

import pytest

from tests.lab.harness.hogs import hogs
from tests.lab.harness.pausing import paused, processes
from tests.lab.harness.peerlab import HOME, PEERLAB, PREFIX, Host
from tests.lab.harness.web_service import NOW_AND_THEN, Ring, WebServiceLab
from tests.lab.lease import record
from tests.lab.lease.hosts import TOKEN

MINUTES = float(os.environ.get("HASHELL_MINUTES", "1"))
SEED = int(os.environ.get("HASHELL_SEED", "1"))
LABS = int(os.environ.get("HASHELL_LABS", "1"))
_LOST = 0.2  #: the part of all packets that a lossy host loses
_LONG = 30_000  #: characters, as a larger change of the configuration has
_SPELL = (3.0, 12.0)  #: seconds for which one noise lasts
_SHORT = 0.4  #: of the token: a host that does not run for so long is no lost one
_LOG = "/var/log/hashell/hashell.log"
_LEFT = re.compile(r"A new membership .*Members left")
#: Writes and waits until the disk has it, again and again. It ends by itself: to kill the program that has started it
#: within the host does not end it.
_WRITER = """
import os, sys, time
until = time.monotonic() + float(sys.argv[1])
while time.monotonic() < until:
    with open("/var/tmp/noise", "wb") as file:
        file.write(bytes(1 << 24))
        os.fsync(file.fileno())
"""


@contextlib.contextmanager
def _running(count: int, *command: str) -> Iterator[None]:
    processes = [subprocess.Popen(command) for _ in range(count)]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()


def processors(_host: Host, seconds: float, chance: random.Random) -> None:
    """Run more busy processes than there are CPUs."""
    with hogs(chance.randint(2, 10)):
        time.sleep(seconds)


def disk(host: Host, seconds: float, _chance: random.Random) -> None:
    """Load the disk with large synchronous writes."""
    with _running(2, str(PEERLAB), "run", str(host.number), "python3", "-c", _WRITER, str(seconds)):
        time.sleep(seconds)


def loss(host: Host, seconds: float, chance: random.Random) -> None:
    """Drop some of the host's outgoing packets while it sends a long message."""
    inside = ["ip", "netns", "exec", f"{PREFIX}{host.number}", "iptables", "-w"]
    rule = ["OUTPUT", "-o", "eth0", "-m", "statistic", "--mode", "random", "--probability", str(_LOST), "-j", "DROP"]
    subprocess.run([*inside, "-A", *rule], check=True)
    host.run("attrd_updater", "--private", "-n", "noise", "-U", chance.randbytes(_LONG // 2).hex(), check=True)
    time.sleep(seconds)
    subprocess.run([*inside, "-D", *rule], check=True)


@contextlib.contextmanager
def _punctual() -> Iterator[None]:
    """Run at real-time priority, so that a busy machine cannot prolong a pause into a real loss."""
    highest = os.sched_param(os.sched_get_priority_max(os.SCHED_RR))
    os.sched_setscheduler(0, os.SCHED_RR, highest)
    try:
        yield
    finally:
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


def freezes(host: Host, seconds: float, chance: random.Random) -> None:
    """Freeze the host repeatedly, each time too briefly for it to be declared lost."""
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        pids = processes(host)
        with _punctual(), paused(pids):
            time.sleep(chance.uniform(0.0, _SHORT * TOKEN))
        time.sleep(chance.uniform(0.05, 1.0))


#: Each with its weight. All labs of a machine suffer when one of them keeps its processors or its disk busy.
NOISE: dict[Callable[[Host, float, random.Random], None], float] = {
    processors: 1 / LABS,
    disk: 1 / LABS,
    loss: 1,
    freezes: 1,
}


def rings_without(hosts: list[Host]) -> int:
    """Return how many logged membership changes lost a node."""
    return sum(len(_LEFT.findall(host.read(_LOG))) for host in hosts)


def _spell(lab: WebServiceLab, chance: random.Random) -> Counter[str]:
    """Apply one kind of noise to one host, and return its counts."""
    (noise,), host = chance.choices(list(NOISE), list(NOISE.values())), chance.choice(lab.hosts)
    owner, asked = lab.active(), len(lab.power.asked)
    noise(host, chance.uniform(*_SPELL), chance)
    lab.wait_served()
    fenced, moved = len(lab.power.asked) - asked, lab.active() is not owner
    if fenced or moved:
        print(
            f"{time.strftime('%T')} {noise.__name__} on {host.name}: {fenced} fencings, served by {lab.active().name}",
            flush=True,
        )
        _keep_logs(lab.hosts)
    return Counter({noise.__name__: 1, "fencings": fenced, "moves": int(moved)})


def _keep_logs(hosts: list[Host]) -> None:
    """Save the hosts' logs, which a reboot would erase."""
    for host in hosts:
        (HOME / f"noise-{time.strftime('%H%M%S')}-{host.name}.log").write_text(host.read(_LOG))


@pytest.mark.timeout(0)
@pytest.mark.programs({"iptables": "iptables"})
def test_noise_moves_nothing() -> None:
    chance, counts = random.Random(SEED), Counter[str](fencings=0, moves=0)
    with WebServiceLab.up(Ring(token=round(TOKEN * 1000)), visits=NOW_AND_THEN) as lab:
        lab.wait_idle()
        began, before = time.monotonic(), rings_without(lab.hosts)
        try:
            while time.monotonic() < began + 60 * MINUTES:
                counts.update(spell := _spell(lab, chance))
                if spell["fencings"] or spell["moves"]:
                    lab.restore()
        finally:
            hours = (time.monotonic() - began) / 3600
            portion = {"hours": hours, "rings without somebody": rings_without(lab.hosts) - before, **counts}
            print("this portion:", portion)
            print("all portions:", record.add("noise", portion))
    assert not counts["fencings"] and not counts["moves"] and not portion["rings without somebody"], portion
