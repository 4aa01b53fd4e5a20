"""Lab rings of Corosync and hashell's membership daemon, their faults, and the clients that observe them."""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, NET, PEERLAB, PREFIX, SECOND_BRIDGE, Host, wait_for

CLIENT = Path(__file__).with_name("cpg_client.py")
SECOND_NET = "10.79.0"
PREPARE = """mkdir -p /run/crm /var/log/pacemaker /var/lib/corosync; chmod 750 /run/crm"""


@dataclass(frozen=True)
class RingConf:
    """A corosync.conf for `count` nodes; `totem` and `quorum` are further lines of those sections."""

    count: int
    transport: str = "udpu"
    token: int = 1000
    crypto: bool = False
    links: int = 1
    totem: tuple[str, ...] = ()
    quorum: tuple[str, ...] = ()
    votes: dict[int, int] = field(default_factory=dict)

    def text(self) -> str:
        totem = ["version: 2", "cluster_name: lab", f"transport: {self.transport}", f"token: {self.token}"]
        if self.crypto:
            totem += ["crypto_cipher: aes256", "crypto_hash: sha256"]
        lines = ["totem {", *totem, *self.totem, "}", "nodelist {"]
        for node in range(1, self.count + 1):
            addresses = [f"ring{link}_addr: {net}.{node}" for link, net in enumerate((NET, SECOND_NET)[: self.links])]
            votes = [f"quorum_votes: {self.votes[node]}"] if node in self.votes else []
            lines += ["node {", *addresses, f"name: node{node}", f"nodeid: {node}", *votes, "}"]
        lines += ["}", "quorum {", "provider: corosync_votequorum", *self.quorum, "}"]
        lines += ["logging {", "to_logfile: yes", "logfile: /var/log/corosync.log", "to_syslog: no", "}"]
        return "\n".join(lines) + "\n"


@dataclass(frozen=True)
class Seen:
    """The output of corosync-quorumtool on one node."""

    members: tuple[int, ...]
    quorate: bool
    ring: str
    text: str

    def field(self, name: str) -> str:
        found = re.search(rf"^{re.escape(name)}:\s*(.*?)\s*$", self.text, re.MULTILINE)
        return found[1] if found else ""


@dataclass(frozen=True)
class RingHost(Host):
    """A host that runs Corosync, or hashell's membership daemon if `ours` is set."""

    ours: bool = False

    def boot(self, conf: str, key: bytes = b"", image: str = "") -> None:
        image = image or peerlab._image()
        peerlab.peerlab("host", str(self.number), f"{peerlab.library_layer()}:{image}" if self.ours else image)
        self.configure(conf, key)

    def configure(self, conf: str, key: bytes = b"") -> None:
        self.write("/etc/corosync/corosync.conf", conf)
        if key:
            (self.root / "etc/corosync/authkey").write_bytes(key)

    def start(self) -> None:
        self.run("sh", "-c", PREPARE, check=True)
        if self.ours:
            self.run("hashelld", "--only-ring", timeout=120, check=True)
        else:
            self.run("sh", "-c", "setsid corosync -f >/var/log/corosync.out 2>&1 </dev/null &", check=True)

    def stop(self) -> None:
        """Stop the daemon gracefully and wait until it has exited."""
        self.run("corosync-cfgtool", "-H", timeout=60)
        wait_for(f"the ring daemon of {self.name} gone", lambda: not self.running(), 60)

    def running(self) -> bool:
        """Return whether the membership daemon has a live process."""
        name = "hashelld" if self.ours else "corosync"
        lines = self.run("sh", "-c", "cat /proc/[0-9]*/stat 2>/dev/null").stdout.splitlines()
        return any(f"({name}" in line for line in lines)

    def see(self) -> Seen | None:
        """Return the node's view of the ring, or None if the daemon does not answer."""
        text = self.run("corosync-quorumtool", "-s").stdout
        if "Ring ID" not in text:
            return None
        listed = text.partition("Membership information")[2]
        members = tuple(sorted(int(m) for m in re.findall(r"^\s+([1-9]\d*)\s+\d+\s", listed, re.MULTILINE)))
        ring = re.search(r"Ring ID:\s*(\S+)", text)
        return Seen(members, "Quorate:          Yes" in text, ring[1] if ring else "", text)

    def log(self) -> str:
        return self.read("/var/log/hashell/hashell.log" if self.ours else "/var/log/corosync.log")

    def do(self, verb: str, *words: str) -> None:
        """Inject or end a fault with a peerlab command: freeze, thaw, cut or heal."""
        peerlab.peerlab(verb, str(self.number), *words)

    def rebridge(self, bridge: str) -> None:
        """Attach the host to another bridge, creating it if necessary."""
        shown = subprocess.run(["ip", "link", "show", bridge], capture_output=True, check=False)
        if shown.returncode:
            subprocess.run(["ip", "link", "add", bridge, "type", "bridge"], check=True)
            subprocess.run(["ip", "link", "set", bridge, "up"], check=True)
        subprocess.run(["ip", "link", "set", f"{PREFIX}v{self.number}", "master", bridge], check=True)

    def lose(self, percent: int) -> None:
        """Drop that percentage of the host's outgoing packets at random, or stop dropping with 0.

        This uses iptables, because many virtual machines' kernels lack netem.
        """
        inside = ["ip", "netns", "exec", f"{PREFIX}{self.number}", "iptables", "-w"]
        subprocess.run([*inside, "-F", "OUTPUT"], check=True)
        if percent:
            chance = ("-m", "statistic", "--mode", "random", "--probability", str(percent / 100))
            subprocess.run([*inside, "-A", "OUTPUT", "-o", "eth0", *chance, "-j", "DROP"], check=True)

    def client(self, group: str, *words: str) -> subprocess.Popen[str]:
        """Start a libcpg client. `finished` returns its report."""
        self.write("/root/cpg_client.py", CLIENT.read_text())
        command = [str(PEERLAB), "run", str(self.number), "python3", "/root/cpg_client.py", group, *words]
        return subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
        )


def wake(process: subprocess.Popen[str]) -> None:
    """Resume a client's wrapper process, which stops when its child is frozen and is missed by a thaw."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGCONT)


def finished(process: subprocess.Popen[str], seconds: float = 180) -> dict[str, object]:
    out, err = process.communicate(timeout=seconds)
    assert process.returncode == 0, err
    report: dict[str, object] = json.loads(out)
    return report


@dataclass
class Ring:
    """All hosts of one ring."""

    conf: RingConf
    hosts: list[RingHost]
    key: bytes = b""
    image: str = ""  #: lower folders of the hosts, "" = the lab's image

    def __getitem__(self, number: int) -> RingHost:
        return self.hosts[number - 1]

    def others(self, *without: RingHost) -> list[RingHost]:
        return [h for h in self.hosts if h not in without]

    def start(self, order: Sequence[int] = ()) -> None:
        for number in order or [h.number for h in self.hosts]:
            self[number].start()

    def whole(self, hosts: Sequence[RingHost] | None = None, seconds: float = 60) -> str:
        """Wait until exactly these hosts are members of one ring on each of them, and return the ring id."""
        among = list(hosts) if hosts is not None else self.hosts
        wanted = tuple(sorted(h.number for h in among))
        last: list[Seen | None] = []

        def one() -> str:
            last[:] = [h.see() for h in among]
            rings = {seen.ring for seen in last if seen}
            good = all(seen and seen.members == wanted for seen in last) and len(rings) == 1
            return rings.pop() if good else ""

        try:
            return wait_for(f"members {wanted} on all of them", one, seconds)
        except peerlab.LabError as error:
            views = "; ".join(f"{h.name}: {seen and (seen.members, seen.ring)}" for h, seen in zip(among, last))
            raise peerlab.LabError(f"{error}: {views}") from None

    def reboot(self, host: RingHost) -> None:
        """Power a host on again and start its daemon."""
        host.boot(self.conf.text(), self.key, self.image)
        host.start()


def up(ours: str, conf: RingConf, order: Sequence[int] = (), start: bool = True, image: str = "") -> Ring:
    """Start a ring in `order`. `ours` has one letter per host: o for hashell, r for Corosync."""
    assert len(ours) == conf.count
    ring = Ring(conf, [RingHost(i + 1, letter == "o") for i, letter in enumerate(ours)])
    ring.key = os.urandom(256) if conf.crypto else b""
    ring.image = image
    peerlab.peerlab("image", timeout=1800)
    (HOME / "authkey").unlink(missing_ok=True)
    for host in ring.hosts:
        host.boot(conf.text(), ring.key, image)
    if conf.links > 1:
        _second_network(ring.hosts)
    if start:
        ring.start(order)
    return ring


def _second_network(hosts: Sequence[RingHost]) -> None:
    subprocess.run(["ip", "link", "del", SECOND_BRIDGE], check=False, capture_output=True)
    for host in hosts:
        connect_second_network(host.number)


def connect_second_network(number: int) -> None:
    """Give a host a new interface eth1 on the second network. The host need not have booted."""
    space, port = f"{PREFIX}{number}", f"{PREFIX}w{number}"
    for words in (f"netns add {space}", f"link add {SECOND_BRIDGE} up type bridge", f"link del {port}"):
        subprocess.run(["ip", *words.split()], check=False, capture_output=True)
    for words in (
        f"link add {port} type veth peer name eth1 netns {space}",
        f"link set {port} master {SECOND_BRIDGE} up",
        f"-n {space} addr add {SECOND_NET}.{number}/24 dev eth1",
        f"-n {space} link set eth1 up",
    ):
        subprocess.run(["ip", *words.split()], check=True)


def common_order(files: Sequence[str]) -> int:
    """Assert that clients saw common messages in one order, and return how many the first and last share."""
    seen = [[line for line in text.splitlines() if not line.startswith("members")] for text in files]
    places = [{line: i for i, line in enumerate(lines)} for lines in seen]
    for a, lines in enumerate(seen):
        assert len(places[a]) == len(lines), f"client {a} got a message twice"
        for b in range(a):
            common = [places[b][line] for line in lines if line in places[b]]
            assert common == sorted(common), f"clients {a} and {b} saw different orders"
    return len([line for line in seen[0] if line in places[-1]])
