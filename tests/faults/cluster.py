"""The lab hosts of a topology, with their disks and their power switch."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from lxml import etree

from tests.faults.plan import AGENT_TIMEOUT, Topology
from tests.lab.harness import peerlab, remotes
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOME, NET, PREFIX, Host, LabError
from tests.lab.harness.web_service import ADDRESS, VISITOR_ADDRESS

MEMBERS = (1, 2, 3)
REMOTE = 4
#: The mount point of each member's own small file system. It also holds /var/lib/corosync.
DISK = "var/lib/pacemaker"
_HERE = Path(__file__).resolve().parent
_BEACON = _HERE.parent / "lab/lease/beacon.py"
_FENCED_SECONDS = 3  # for which a fenced host stays off
_PROCESS_NAMES = {"supervisor": "hashelld", "remoted": "python3", "fence agent": "fence_driver"}

_RESOURCES = f"""\
property stonith-enabled=true start-failure-is-fatal=false load-threshold=5000% dc-deadtime=10s
rsc_defaults resource-stickiness=10
op_defaults timeout={AGENT_TIMEOUT}s
primitive power stonith:fence_driver params pcmk_host_list="node1 node2 node3 node4" op monitor interval=60s
primitive db ocf:lab:Recorder op monitor interval=5s role=Promoted op monitor interval=6s role=Unpromoted
clone dbs db meta promotable=true
primitive g1 ocf:lab:Recorder op monitor interval=5s
primitive g2 ocf:lab:Recorder op monitor interval=5s
group g g1 g2
primitive web ocf:lab:Recorder op monitor interval=5s
clone webs web
primitive vm ocf:lab:Recorder meta allow-migrate=true op monitor interval=5s
location home-vm vm 100: node3
location home-g g 100: node1
location home-db dbs role=Promoted 100: node2
"""
_ADDRESS = f"""\
primitive ip ocf:heartbeat:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=5s
location home-ip ip 100: node2
"""
_REMOTE = f"""\
primitive node4 ocf:pacemaker:remote params server={NET}.{REMOTE} op monitor interval=5s timeout=10s \
    op start interval=0 timeout=30s
location home-node4 node4 100: node3
location no-remote-db dbs resource-discovery=never -inf: node4
location no-remote-ip ip resource-discovery=never -inf: node4
"""


class Cluster:
    """Runs the hosts of a topology, serves their fence and migration requests, and boots every host that is off."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.nodes = (*MEMBERS, REMOTE) if topology.has_remote else MEMBERS
        self.switches = {node: threading.RLock() for node in self.nodes}  #: held while a host's power changes
        self.power_losses: list[tuple[float, int]] = []  #: uptime and node
        self.restarts: list[tuple[float, int]] = []  #: of the node's membership, which end its transient attributes
        self.fencings: list[tuple[float, int]] = []
        self.handovers: list[tuple[float, int, int]] = []  #: of the guest: uptime, source and target
        self.kept_off: set[int] = set()  #: hosts that do not boot for now
        self.errors: list[str] = []  #: failures that other threads have seen
        self._image = peerlab.peerlab("image", timeout=1800).strip()
        self._key = os.urandom(256)
        self._boot_times: dict[int, float] = {}
        self._booted: dict[int, float] = {}  # in epoch seconds
        self._closed = threading.Event()

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Boot the hosts, and remove them at the end of the block."""
        peerlab.down()
        power = threading.Thread(target=self._serve_power)
        try:
            for node in self.nodes:
                self._boot(node)
            power.start()
            yield
        finally:
            self._closed.set()
            if power.is_alive():
                power.join()
            with contextlib.ExitStack() as switches:
                for switch in self.switches.values():
                    switches.enter_context(switch)
                peerlab.down()

    def configure(self) -> None:
        """Wait for the members and load the topology's resources."""
        peerlab.wait_for("three nodes", lambda: "[ node1 node2 node3 ]" in self.ask(1, "crm_mon", "-1"), 120, 0.5)
        text = _RESOURCES + _ADDRESS * self.topology.has_address + _REMOTE * self.topology.has_remote
        Host(1).write("/root/lab.crm", text)
        Host(1).run("hashell", "-F", "configure", "load", "update", "/root/lab.crm", timeout=120, check=True)

    # Access to hosts

    def find_init(self, node: int) -> int | None:
        """Return the id of the host's first process, which identifies one boot, or None if the host is off."""
        with contextlib.suppress(OSError, ValueError):
            return int((HOME / f"nodes/{node}/init.pid").read_text())
        return None

    def locate(self, node: int, name: str) -> Path:
        """Return the path of a live file of the host. If the host is off, the path does not exist."""
        return Path(f"/proc/{self.find_init(node) or 0}/root/{name}")

    def read_stored(self, node: int, name: str) -> str:
        """Return a file of the host's root file system, even if the host is off."""
        with contextlib.suppress(OSError):
            return (HOME / f"nodes/{node}/upper/{name}").read_text(errors="replace")
        return ""

    def run(self, node: int, *words: str, timeout: float = 30) -> tuple[bool, str]:
        """Run a command on a host that may be off or frozen. Return whether it succeeded, and its output."""
        try:
            done = Host(node).run("timeout", "-s", "KILL", str(timeout), *words, timeout=timeout + 5)
        except subprocess.TimeoutExpired:
            return False, ""
        return done.returncode == 0, done.stdout

    def ask(self, node: int, *words: str) -> str:
        """Return the output of a command, or "" if it fails."""
        succeeded, output = self.run(node, *words, timeout=10)
        return output if succeeded else ""

    def run_in_network(self, node: int, *words: str, text: str | None = None) -> None:
        """Run one of this machine's programs in the host's network namespace, which outlives a power loss."""
        _run("ip", "netns", "exec", f"{PREFIX}{node}", *words, text=text)

    def find_daemon(self, node: int, daemon: str) -> int | None:
        """Return the id of a daemon's process. Its forked children have the same name, so search breadth-first."""
        wanted = _PROCESS_NAMES.get(daemon, f"hashelld-{daemon}"[:15])
        queue = [pid] if (pid := self.find_init(node)) else []
        for pid in queue:
            with contextlib.suppress(OSError):
                if Path(f"/proc/{pid}/comm").read_text().strip() == wanted and _is_alive(pid):
                    return pid
                queue += map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        return None

    def query_cib(self, node: int) -> etree._Element | None:
        text = self.ask(node, "cibadmin", "--query")
        return etree.fromstring(text) if text else None

    def move(self, resource: str, target: int, client: int) -> None:
        """Change the node that a resource prefers, with a command on the node `client`."""
        change = f'<rsc_location id="home-{resource}" node="node{target}"/>'
        self.run(client, "cibadmin", "--modify", "-o", "constraints", "-X", change, timeout=10)

    def read_roles(self) -> dict[tuple[str, int], str]:
        """Return the role of each resource and node, according to the agents' state files."""
        roles = {}
        for node in self.nodes:
            with contextlib.suppress(OSError):
                for file in self.locate(node, "run").glob("role.*"):
                    roles[file.suffix[1:], node] = file.read_text().strip()
        return roles

    # Power

    def start_stack(self, node: int) -> None:
        if node == REMOTE:
            # As in its systemd unit, a crash is followed by a restart.
            loop = "until hashell-remoted || [ $? = 100 ]; do sleep 0.1; done"
            Host(node).run("sh", "-c", f"setsid sh -c '{loop}' >>/var/log/hashelld.out 2>&1 &", check=True)
        else:
            peerlab.start_ours(Host(node))

    def cycle_power(self, node: int, seconds: float) -> None:
        """End all processes of a host, and boot it after `seconds`."""
        with self.switches[node]:
            if pid := self.find_init(node):
                Host(node).kill()
                peerlab.wait_for(f"node{node} without power", lambda: not _is_alive(pid), 60, 0.02)
                self.power_losses.append((uptime(), node))
                self._publish_power_state(node, is_on=False)
            self._boot_times[node] = uptime() + seconds

    @contextlib.contextmanager
    def keeping_power(self, node: int) -> Iterator[None]:
        """Wait until a host is on, and keep it on for the duration of the block."""
        while not self._closed.is_set():
            with self.switches[node]:
                if self.find_init(node):
                    yield
                    return
            time.sleep(0.1)
        raise LabError("the lab was removed")

    def _publish_power_state(self, node: int, *, is_on: bool) -> None:
        for reader in MEMBERS:
            flag = self.locate(reader, f"run/off.node{node}")
            with contextlib.suppress(OSError):
                flag.unlink() if is_on else flag.touch()

    def _serve_power(self) -> None:
        while not self._closed.wait(0.1):
            try:
                for node in self.nodes:
                    self._serve_fence_requests(node)
                    self._serve_migration(node)
                    self._boot_if_due(node)
            except LabError as error:
                self.errors.append(f"the power switch failed: {error}")

    def _serve_fence_requests(self, node: int) -> None:
        with contextlib.suppress(OSError):
            for request in list(self.locate(node, "run").glob("fence.node*")):
                target = int(request.name.split(".")[1].removeprefix("node"))
                self.fencings.append((uptime(), target))
                self.cycle_power(target, _FENCED_SECONDS)
                request.unlink()

    def _serve_migration(self, source: int) -> None:
        """Hand the guest over as a hypervisor does: it then runs on the target, before any agent has run there."""
        with contextlib.suppress(OSError):
            for request in list(self.locate(source, "run").glob("migrate.node*")):
                target = int(request.suffix.removeprefix(".node"))
                guest = self.locate(source, "run/role.vm")
                with self.switches[source], self.switches[target]:
                    # A target that has booted since the request has lost the connection.
                    if guest.exists() and self.find_init(target) and self._booted[target] < request.stat().st_mtime:
                        self.handovers.append((uptime(), source, target))
                        guest.unlink()
                        self.locate(target, "run/role.vm").write_text("started\n")
                request.unlink()

    def _boot_if_due(self, node: int) -> None:
        if node not in self.kept_off and self._boot_times.get(node, float("inf")) < uptime():
            del self._boot_times[node]
            self._boot(node)

    def _boot(self, node: int) -> None:
        host = Host(node)
        with self.switches[node]:
            peerlab.peerlab("host", str(node), f"{peerlab.library_layer()}:{self._image}")
            for name, directory in (("Recorder", "usr/lib/ocf/resource.d/lab"), ("fence_driver", "usr/sbin")):
                self.locate(node, directory).mkdir(exist_ok=True)
                shutil.copy(_HERE / name, self.locate(node, directory))
            if self.topology.has_remote:
                remotes.give_key(host)
            if node != REMOTE:
                self._prepare_member(host)
            self._booted[node] = time.time()
            self._publish_power_state(node, is_on=True)
            self.start_stack(node)

    def _prepare_member(self, host: Host) -> None:
        directory = HOME / f"nodes/{host.number}"
        disk, root = directory / "disk", directory / "root"
        if not disk.exists():
            _run("mkfs.ext4", "-q", "-m", "0", "-d", f"{self._image}/{DISK}", str(disk), "64M")
        # Without --root, this machine's loop devices are visible. The mounts end with the host.
        script = f"""mount -o loop {disk} {root}/{DISK}; mkdir -p {root}/{DISK}/corosync
        mount --bind {root}/{DISK}/corosync {root}/var/lib/corosync"""
        _run("nsenter", "--target", str(self.find_init(host.number)), "--mount", "sh", "-ec", script)
        host.write("/etc/corosync/corosync.conf", self.topology.ring.conf(len(MEMBERS)))
        host.place("/etc/corosync/authkey").write_bytes(self._key)
        if self.topology.has_address:
            # The beacon transmits from the virtual IP whenever it can. No host has its target address.
            host.write("/root/beacon.py", _BEACON.read_text())
            script = f"""ip neigh replace {VISITOR_ADDRESS} lladdr 02:00:00:00:00:01 dev eth0
            setsid python3 /root/beacon.py {ADDRESS} {VISITOR_ADDRESS} >/dev/null 2>&1 &"""
            host.run("sh", "-ec", script, check=True)


def _run(*words: str, text: str | None = None) -> None:
    done = subprocess.run(words, input=text, text=True, capture_output=True, check=False)
    if done.returncode:
        raise LabError(f"{' '.join(words)}: {done.stderr.strip()}")


def _is_alive(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False
