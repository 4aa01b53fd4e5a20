"""Three hashell or Pacemaker nodes that Debian's sbd resets, with or without a disk.

The simulated watchdogs power their host off after five seconds without a keepalive. `app` prefers node3.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from tests.lab.harness import extras, oracle, peerlab, shareddisk
from tests.lab.harness.fencing import is_on
from tests.lab.harness.oracle import Oracle
from tests.lab.harness.peerlab import HOME, Host, wait_for

OURS, THEIRS = "hashell", "pacemaker"
RESET_SECONDS = 5
#: What each daemon is called here and there.
DAEMONS = {
    "ring": ("hashelld-member", "corosync"),
    "cib": ("hashelld-cib", "pacemaker-based"),
    "fencer": ("hashelld-stonithd", "pacemaker-fenced"),
    "executor": ("hashelld-lrmd", "pacemaker-execd"),
    "controller": ("hashelld-crmd", "pacemaker-controld"),
    "manager": ("hashelld-pacemakerd", "pacemakerd"),
}
_SBD = """set -a; . /etc/default/sbd; set +a; rm -f /run/sbd.pid
[ -z "$SBD_DEVICE" ] || set -- -d "$SBD_DEVICE"
setsid sbd $SBD_OPTS -p /run/sbd.pid "$@" watch >/var/log/sbd.out 2>&1 </dev/null &"""
_SHARED = "/dev/disk1"
_CONFIG = """property stonith-enabled=true {option}
primitive app ocf:lab:Watched op monitor interval=5s
location home app 100: node3
"""
_DEVICE = f"primitive disk stonith:fence_sbd params devices={_SHARED}\n"


@dataclass(frozen=True)
class Seen:
    """Whether a node was reset, and whether and when its resource started elsewhere."""

    reset: bool
    moved: bool
    seconds: float = 0.0

    def __str__(self) -> str:
        went = f"its service elsewhere after {self.seconds:.1f} s" if self.moved else "its service stays"
        return f"{'reset' if self.reset else 'on'}, {went}"


class Guarded:
    """`victim` is the node that receives the faults."""

    def __init__(self, kind: str, count: int, disk: bool, around: ExitStack) -> None:
        self.kind, self.disk, self._around = kind, disk, around
        self.hosts = [Host(number) for number in range(1, count + 1)]
        self.victim = self.hosts[-1]
        self.oracle = Oracle(self.hosts)
        self._conf = HOME / "corosync-guarded.conf"
        self._conf.write_text(peerlab.peerlab("conf", str(count), "udpu", "1000"))

    @classmethod
    @contextmanager
    def up(cls, kind: str, count: int = 3, *, disk: bool = False) -> Iterator[Guarded]:
        """Yield the cluster with all nodes online and the resource on its preferred node."""
        with ExitStack() as around:
            around.callback(peerlab.down)
            site = cls(kind, count, disk, around)
            for host in site.hosts:
                site._make(host)
            if disk:
                around.enter_context(shareddisk.disks(site.hosts, 1))
                site.hosts[0].run("sbd", "-d", _SHARED, "-1", str(RESET_SECONDS), "-4", "10", "create", check=True)
            for host in site.hosts:
                site.start(host)
            site.online()
            option = "" if disk else "stonith-watchdog-timeout=10s"
            text = _CONFIG.format(option=option).replace("node3", site.victim.name) + (_DEVICE if disk else "")
            site.hosts[0].write("/root/config.crm", text)
            tool = "hashell" if kind == OURS else "crm"
            site.hosts[0].run(tool, "-F", "configure", "load", "update", "/root/config.crm", check=True)
            site.settle()
            yield site

    def _make(self, host: Host) -> None:
        layers = f"{extras.sbd_layer()}:{oracle.layer()}:{peerlab._image()}"
        if self.kind == OURS:
            peerlab.make_ours(host, len(self.hosts), image=layers)
        else:
            peerlab.peerlab("host", str(host.number), layers)
        self._around.enter_context(shareddisk.watchdogs([host], RESET_SECONDS))
        if self.disk:
            host.run("sed", "-i", f"$ a SBD_DEVICE={_SHARED}", "/etc/default/sbd", check=True)

    def start(self, host: Host) -> None:
        host.run("sh", "-c", _SBD, check=True)
        wait_for("sbd", lambda: host.read("/run/sbd.pid"), 10)
        if self.kind == OURS:
            peerlab.start_ours(host)
        else:
            peerlab.peerlab("start", str(host.number), str(self._conf))

    # --- what is done to the victim

    def processes(self, name: str) -> list[str]:
        """Return the victim's live processes of that name."""
        return self.victim.run("pgrep", "-r", "S,R,D,T", "-x", name[:15]).stdout.split()

    def signal(self, signal: str, name: str) -> None:
        self.victim.run("kill", f"-{signal}", *self.processes(name), check=True)

    def freeze(self, daemon: str) -> None:
        self.signal("STOP", DAEMONS[daemon][self.kind == THEIRS])

    def lose_disk(self) -> bytes:
        """Zero the shared disk, and return its former content."""
        path = HOME / "shared-disk-1"
        content = path.read_bytes()
        self.give_disk(bytes(len(content)))
        return content

    def give_disk(self, content: bytes) -> None:
        with (HOME / "shared-disk-1").open("r+b") as file:
            file.write(content)

    # --- what becomes of it

    def watch(self, seconds: float) -> Seen:
        """Watch for so long whether the resource starts elsewhere. With hashell it must never run twice."""
        began, reset = time.monotonic(), False
        elsewhere = [host.number for host in self.hosts if host != self.victim]
        while (passed := time.monotonic() - began) < seconds:
            if not reset and not is_on(self.victim.number):
                reset = True
                self.oracle.lost_power(self.victim)
            if any(number in elsewhere for number in self.oracle.where("app")):
                return Seen(reset, True, passed)
            time.sleep(0.05)
        return Seen(reset, False)

    def settle(self) -> None:
        """Power the victim on, and wait until all nodes are online and the resource is back."""
        if not is_on(self.victim.number):
            peerlab.peerlab("heal", str(self.victim.number))
            self._make(self.victim)
            self.start(self.victim)
        self.online()
        wait_for("the service at home", lambda: self.oracle.where("app") == [self.victim.number], 90)
        if self.kind == OURS and not self.disk:  # the peers rely on sbd only after the node has seen it work
            wait_for("self-fencing", lambda: "watchdog" in self.victim.run("stonith_admin", "-L").stdout)

    def online(self) -> None:
        names = " ".join(host.name for host in self.hosts)
        wait_for(
            f"{names} online", lambda: f"Online: [ {names} ]" in self.hosts[0].run("crm_mon", "-1").stdout, 150, 0.5
        )
