"""The lab hosts of a topology, with their disks and their power switch."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lxml import etree

from tests.faults.configuration import SERVICES, TICKET, WATCHDOG_SECONDS, format_configuration, format_corosync_conf
from tests.faults.topology import GUEST, OLD_RELEASE, PEER, QNETD, Topology
from tests.lab.harness import extras, peerlab, release, remotes, shareddisk
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOME, NET, PREFIX, Host, LabError
from tests.lab.membership import qnetd

#: The mount point of each member's own small file system. It also holds /var/lib/corosync.
DISK = "var/lib/pacemaker"
CONF, KEY = "/etc/corosync/corosync.conf", "/etc/corosync/authkey"
_HERE = Path(__file__).resolve().parent
_BEACON, _BEACON_TARGET = _HERE.parent / "lab/lease/beacon.py", f"{NET}.91"
_FENCED_SECONDS = 3  # for which a fenced host stays off
_FABRIC_SECONDS = 10  # after which the operator reboots a host that the fabric still cuts off
_PROCESS_NAMES = {"supervisor": "hashelld", "remoted": "python3", "fence agent": "fence_driver"}
# The second server stands for the database, so it answers only on the primary.
_NGINX = """user root; pid /run/nginx.pid; error_log /dev/null; events {} http { access_log off; keepalive_timeout 1d;
server { listen 80; return 200 "NAME\\n"; }
server { listen 8080; if (!-f /run/primary) { return 503; } return 200 "NAME\\n"; } }
"""
# All hosts have the layer's host key, which also serves as root's key. A procedure runs about a hundred commands over
# SSH, so they share connections.
_SSH = """mkdir -p /root/.ssh /run/sshd; cd /root/.ssh; key=/etc/ssh/ssh_host_ed25519_key
[ -e id_ed25519 ] || { cp $key id_ed25519; cp $key.pub id_ed25519.pub; cp $key.pub authorized_keys
echo "* $(cat $key.pub)" >known_hosts
printf '%s\\n' "ControlMaster auto" "ControlPersist 2" "ControlPath /run/ssh-%C" >config; }; /usr/sbin/sshd"""


class Cluster:
    """Runs the hosts of a topology, serves their fence and migration requests, and boots every host that is off."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology  #: operations can change it
        self.ring_hosts = sorted(filter(None, (*topology.ring, topology.spare)))  #: past, present and future ones
        self.hosts = [*self.ring_hosts, *topology.remotes, *[QNETD] * (topology.third_vote == "qdevice")]
        self.switches = {node: threading.RLock() for node in self.hosts}  #: held while a host's power changes
        self.power_losses: list[tuple[float, int]] = []  #: uptime and node
        self.restarts: list[tuple[float, int]] = []  #: of the node's membership, which end its transient attributes
        self.fencings: list[tuple[float, int]] = []
        self.fabric: list[tuple[float, int, bool]] = []  #: uptime, node, and whether it is connected from then on
        self.handovers: list[tuple[float, int, int]] = []  #: of the guest: uptime, source and target
        self.kept_off: set[int] = set()  #: hosts that do not boot for now
        self.errors: list[str] = []  #: failures that other threads have seen
        self._image = peerlab.peerlab("image", timeout=1800).strip()
        self._key = os.urandom(256)
        self._boot_times: dict[int, float] = {}
        self.reboot_times: dict[int, float] = {}  #: of the hosts that the fabric has cut off
        self._booted: dict[int, float] = {}  # in epoch seconds
        self._inits: dict[int, int] = {}  # of the hosts whose power loss has not been recorded
        self.dead_outlets: set[tuple[int, str]] = set()  #: an interrupted fencing can leave one off
        self._guest_owner = 0
        self._watchdogs = contextlib.ExitStack()
        self._closed = threading.Event()

    @property
    def members(self) -> tuple[int, ...]:
        return self.topology.members

    @property
    def nodes(self) -> tuple[int, ...]:
        return self.topology.nodes

    def find_next(self, node: int) -> int:
        """Return the member that follows a node, in a circle."""
        return next((member for member in self.members if member > node), self.members[0])

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Boot the hosts, and remove them at the end of the block."""
        peerlab.down()
        power = threading.Thread(target=self._serve_power)
        try:
            first, *others = sorted(set(self.hosts) - {GUEST}, key=lambda node: node != QNETD)
            self._find_layers(PEER)  # Parallel boots must not build them.
            self._boot(first)  # This creates the bridge.
            with ThreadPoolExecutor() as pool:
                list(pool.map(self._boot, others))
            power.start()
            yield
        finally:
            self._closed.set()
            if power.is_alive():
                power.join()
            with contextlib.ExitStack() as switches:
                for switch in self.switches.values():
                    switches.enter_context(switch)
                self._watchdogs.close()
                peerlab.down()

    def configure(self) -> None:
        """Wait for the members and load the topology's resources."""
        online = f"Online: [ {' '.join(f'node{node}' for node in self.members)} ]"
        peerlab.wait_for("all members", lambda: online in self.ask(1, "crm_mon", "-1"), 120, 0.5)
        Host(1).write("/root/lab.crm", format_configuration(self.topology))
        Host(1).run("hashell", "-F", "configure", "load", "update", "/root/lab.crm", timeout=120, check=True)
        if "ticket" in self.topology.workload:
            Host(1).run("hashell", "-y", "site", "ticket", "grant", TICKET, check=True)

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
        done = self.execute(node, *words, timeout=timeout)
        return done.returncode == 0, done.stdout

    def execute(self, node: int, *words: str, timeout: float) -> subprocess.CompletedProcess[str]:
        """Run a command like `run`, and return its exit code and both of its outputs."""
        try:
            return Host(node).run("timeout", "-s", "KILL", str(timeout), *words, timeout=timeout + 5)
        except subprocess.TimeoutExpired:
            return subprocess.CompletedProcess(words, 1, "", "the host did not answer")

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
        host = Host(node)
        if node == QNETD:
            qnetd.Server(node).start()
        elif node in self.topology.remotes:
            # As in its systemd unit, a crash is followed by a restart.
            loop = "until hashell-remoted || [ $? = 100 ]; do sleep 0.1; done"
            host.run("sh", "-c", f"setsid sh -c '{loop}' >>/var/log/hashelld.out 2>&1 &", check=True)
        elif self.topology.runs_pacemaker(node):
            host.run("sh", "-c", "setsid corosync -f >>/var/log/corosync.out 2>&1 &", check=True)
            peerlab.wait_for("Corosync", lambda: self.ask(node, "corosync-cmapctl", "totem.cluster_name"), 30, 0.1)
            peerlab.start_pacemaker(host)
        elif host.place(KEY).exists():
            peerlab.start_ours(host)

    def cycle_power(self, node: int, seconds: float) -> None:
        """End all processes of a host and of its guest node, and boot it after `seconds`."""
        with self.switches[node]:
            if node == self._guest_owner:
                self._stop_guest()
            if pid := self._inits.pop(node, None):
                if self.find_init(node):
                    Host(node).kill()
                peerlab.wait_for(f"node{node} without power", lambda: not _is_alive(pid), 60, 0.02)
                self.power_losses.append((uptime(), node))
                self.reboot_times.pop(node, None)
                self._publish_power_states()
            self._boot_times[node] = uptime() + seconds

    @contextlib.contextmanager
    def keeping_power(self, node: int) -> Iterator[None]:
        """Wait until a host is on, and keep it on for the duration of the block, unless its watchdog expires."""
        while not self._closed.is_set():
            with self.switches[node]:
                if self.find_init(node):
                    yield
                    return
            time.sleep(0.1)
        raise LabError("the lab was removed")

    def _publish_power_states(self) -> None:
        """Give the fence agents the state of each outlet. Only the main switch knows whether its host runs."""
        dead = self.dead_outlets | {(node, "main") for node in self.hosts if node not in self._inits}
        names = {f"off.node{node}.{outlet}" for node, outlet in dead}
        for reader in self.ring_hosts:
            directory = self.locate(reader, "run")
            with contextlib.suppress(OSError):
                for name in names ^ {flag.name for flag in directory.glob("off.*")}:
                    (directory / name).touch() if name in names else (directory / name).unlink()

    def _serve_power(self) -> None:
        while not self._closed.wait(0.1):
            try:
                for node in self.hosts:
                    self._serve_fence_requests(node)
                    self._serve_migration(node)
                    self._serve_resets(node)
                    self._boot_if_due(node)
                if GUEST in self.hosts:
                    self._serve_guest()
            except (LabError, OSError) as error:
                self.errors.append(f"the power switch failed: {error}")

    def _serve_fence_requests(self, node: int) -> None:
        with contextlib.suppress(OSError):
            for request in list(self.locate(node, "run").glob("fence.node*")):
                _, name, outlet, action, _ = request.name.split(".")
                self._switch(int(name.removeprefix("node")), outlet, is_on=action == "on")
                request.unlink()

    def _switch(self, node: int, outlet: str, *, is_on: bool) -> None:
        """Switch a host's main power, its power supply `a` or `b`, or its port in the storage fabric."""
        if outlet != "main":
            (self.dead_outlets.discard if is_on else self.dead_outlets.add)((node, outlet))
            self._publish_power_states()
        if outlet == "fabric":
            self.fabric.append((uptime(), node, is_on))
        if is_on:
            self.reboot_times.pop(node, None)
            return
        if outlet == "fabric":
            self.fencings.append((uptime(), node))
            if node in self._inits:
                self.reboot_times.setdefault(node, uptime() + _FABRIC_SECONDS)
        elif outlet == "main" or self.dead_outlets >= {(node, "a"), (node, "b")}:
            self.fencings.append((uptime(), node))
            self.cycle_power(node, _FENCED_SECONDS)

    def _serve_resets(self, node: int) -> None:
        """Record a reset by the host's watchdog, or carry out a reboot that is due."""
        if self.reboot_times.get(node, float("inf")) < uptime():
            self.cycle_power(node, 1)
        elif self.topology.fencing == "watchdog" and not self.find_init(node):
            with self.switches[node]:
                if node in self._inits:
                    self.fencings.append((uptime(), node))
                    self.cycle_power(node, _FENCED_SECONDS)

    def _serve_guest(self) -> None:
        """Keep the guest node's host running for as long as the resource `box` is started."""
        owners = [node for node in self.nodes if self.locate(node, "run/role.box").exists()]
        if self._guest_owner and self._guest_owner not in owners:
            self._stop_guest()
        elif owners and not self._guest_owner:
            with self.switches[owners[0]], contextlib.suppress(FileNotFoundError):
                self.locate(owners[0], "run/guest-node").touch()
                self._guest_owner, self._boot_times[GUEST] = owners[0], 0

    def _stop_guest(self) -> None:
        owner, self._guest_owner = self._guest_owner, 0
        self.cycle_power(GUEST, float("inf"))
        self.locate(owner, "run/guest-node").unlink(missing_ok=True)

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
        is_held = node in self.kept_off or (node == GUEST and not self._guest_owner)
        if not is_held and self._boot_times.get(node, float("inf")) < uptime():
            del self._boot_times[node]
            self._boot(node)

    def _find_layers(self, node: int) -> str:
        is_old = (node, self.topology.peer) == (PEER, OLD_RELEASE)
        library = release.build_layer(OLD_RELEASE) if is_old else peerlab.library_layer()
        return f"{library}:{extras.admin_layer()}:{self._image}"

    def _boot(self, node: int) -> None:
        host = Host(node)
        with self.switches[node]:
            peerlab.peerlab("host", str(node), self._find_layers(node))
            self._inits[node] = self.find_init(node) or 0
            for name, directory in (("Recorder", "usr/lib/ocf/resource.d/lab"), ("fence_driver", "usr/sbin")):
                self.locate(node, directory).mkdir(exist_ok=True)
                shutil.copy(_HERE / name, self.locate(node, directory))
            host.run("sh", "-ec", _SSH, check=True)
            if self.topology.remotes:
                remotes.give_key(host)
            if node in self.ring_hosts:
                self._prepare_member(host)
            self._booted[node] = time.time()
            self.dead_outlets -= {(node, "a"), (node, "b")}
            self._publish_power_states()
            self.start_stack(node)

    def _prepare_member(self, host: Host) -> None:
        topology, directory = self.topology, HOME / f"nodes/{host.number}"
        disk, root = directory / "disk", directory / "root"
        if not disk.exists():
            _run("mkfs.ext4", "-q", "-m", "0", "-d", f"{self._image}/{DISK}", str(disk), "64M")
            host.place(KEY).unlink(missing_ok=True)
            if host.number in topology.ring:
                host.write(CONF, format_corosync_conf(topology))
                host.place(KEY).touch(0o400)
                host.place(KEY).write_bytes(self._key)
        # Without --root, this machine's loop devices are visible. The mounts end with the host.
        script = f"""mount -o loop {disk} {root}/{DISK}; mkdir -p {root}/{DISK}/corosync
        mount --bind {root}/{DISK}/corosync {root}/var/lib/corosync"""
        _run("nsenter", "--target", str(self.find_init(host.number)), "--mount", "sh", "-ec", script)
        if topology.fencing == "watchdog":
            self._watchdogs.enter_context(shareddisk.watchdogs([host], WATCHDOG_SECONDS))
            peerlab.wait_for("the watchdog", self.locate(host.number, "dev/watchdog").exists, 30, 0.02)
        if topology.addresses and host.number not in topology.voters:
            # A beacon transmits from its virtual IP whenever it can. No host has its target address.
            host.write("/root/beacon.py", _BEACON.read_text())
            host.write("/root/nginx.conf", _NGINX.replace("NAME", host.name))
            script = f"""ip neigh replace {_BEACON_TARGET} lladdr 02:00:00:00:00:01 dev eth0; nginx -c /root/nginx.conf
            for ip; do setsid python3 /root/beacon.py $ip {_BEACON_TARGET} >/dev/null 2>&1 & done"""
            host.run("sh", "-ec", script, "sh", *(SERVICES[name][0] for name in topology.addresses), check=True)


def _run(*words: str, text: str | None = None) -> None:
    done = subprocess.run(words, input=text, text=True, capture_output=True, check=False)
    if done.returncode:
        raise LabError(f"{' '.join(words)}: {done.stderr.strip()}")


def _is_alive(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False
