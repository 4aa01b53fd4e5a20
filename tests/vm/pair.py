"""A two-node cluster with power fencing and fully qualified host names that runs one storage recipe."""

from __future__ import annotations

import json
import socket
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from tests.support.patience import DEADLINE, wait_until
from tests.vm.guests import PORT, Guests
from tests.vm.lab import ADMIN_NET, CLUSTER_NET, REPO, Lab
from tests.vm.workloads import MOUNTPOINT, Workload
from tests.writecheck import blockserver, fileserver

DOMAIN = "example.com"
NODES = {"node1": 1, "node2": 2}
CLIENT = "client"
#: The host of the third vote.
WITNESS = "node4"
REPLICATION_NET = "198.51.100"
POWER_SWITCH = f"{ADMIN_NET}.254"
#: Seconds. A recovery is a long chain of shell agents, each of which is slow in a guest.
RECOVERY_TIMEOUT = 2 * DEADLINE
#: How much of an export is read back. This holds the writes of four hours.
_READ_MEGABYTES = 64

# Gives the guest the names, addresses and devices of the examples, and starts the file server, at every boot.
_CUSTOMIZE = f"""
cat >/root/fileserver.py
cat >/root/customize <<END
sed -i -E 's/ (node.)$/ \\1.{DOMAIN} \\1/' /etc/hosts
ip address add {REPLICATION_NET}.$guest/24 dev eth0
mkdir -p /dev/vg0 /dev/mapper {MOUNTPOINT}
ln -s /dev/vmlab/private /dev/vg0/r0
ln -s /dev/vmlab/shared /dev/mapper/shared
systemd-run --no-block --unit fileserver python3 /root/fileserver.py 0.0.0.0 {PORT} {MOUNTPOINT}
END
mkdir /etc/systemd/system/vmlab.service.d
printf '[Service]\\nExecStartPost=/bin/sh -e /root/customize\\n' >/etc/systemd/system/vmlab.service.d/customize.conf
sh -e /root/customize
"""
_START = """
sed -i 's/token: .*/token: {token}/' /etc/corosync/corosync.conf
systemctl enable --no-reload hashelld
systemctl start hashelld
"""
_START_PACEMAKER = f"""
cat >/etc/corosync/corosync.conf <<END
totem {{
    version: 2
    cluster_name: lab
}}
logging {{
    to_syslog: yes
}}
quorum {{
    provider: corosync_votequorum
    two_node: 1
}}
nodelist {{
    node {{
        name: node1
        nodeid: 1
        ring0_addr: {CLUSTER_NET}.1
    }}
    node {{
        name: node2
        nodeid: 2
        ring0_addr: {CLUSTER_NET}.2
    }}
}}
END
systemctl enable --no-reload corosync pacemaker
systemctl start pacemaker
"""
# A fenced node stays off, so that its return is a step of its own.
FENCING = """
primitive power stonith:fence_vmlab params pcmk_host_list=node1,node2 pcmk_reboot_action=off
property stonith-enabled=true
"""


def find_peer(node: str) -> str:
    """Return the other node of the pair."""
    return next(other for other in NODES if other != node)


def run_concurrently(function: Callable[[str], object], nodes: Iterable[str]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(function, nodes))


class Pair(Guests):
    PACKAGES: tuple[str, ...] = ()
    #: The hosts and scripts that add a third vote to the running cluster.
    THIRD_VOTE: tuple[tuple[str, str], ...] = ()

    def __init__(self, lab: Lab, workload: Workload, logs: Path) -> None:
        guests = dict(NODES)
        if workload.mount:
            guests[CLIENT] = 3
        if self.THIRD_VOTE:
            guests[WITNESS] = 4
        super().__init__(lab, guests, logs)
        self.workload = workload

    def boot(self) -> None:
        """Boot new guests, and give them the names, addresses and devices of the examples."""
        self.power_on(*self.guests)
        run_concurrently(self.customize, self.guests)

    def customize(self, node: str) -> None:
        self.run(f"guest={self.guests[node]}{_CUSTOMIZE}", node, Path(fileserver.__file__).read_text())

    def create(self, token_ms: int) -> None:
        """Boot new guests, set up the cluster and start the workload."""
        self.boot()
        run_concurrently(partial(self.run, f"{self._set_up_cluster(token_ms)}{self.workload.prepare}\nsync"), NODES)
        self.run(self.workload.format)
        self.wait_until_idle()
        for node, script in self.THIRD_VOTE:
            self.run(script, node)
        run_concurrently(partial(self.run, "sync"), self.guests)
        example = (REPO / f"examples/{self.workload.example}.crm").read_text()
        self.run("hashell configure load update -", stdin=FENCING + self.workload.additions + example)
        self.wait_until_redundant()
        if self.workload.mount:
            self.run(self.workload.mount, CLIENT)
        for export in self.workload.exports:
            script = f"/root/{export.name}.py"
            start = f"cat >{script}; systemd-run python3 {script} 0.0.0.0 {export.port} {export.client_path}"
            self.run(start, CLIENT, Path(blockserver.__file__).read_text())
            self.wait_for(f"ss -Htl sport = {export.port} | grep -q .", CLIENT)

    def connect(self, node: str) -> socket.socket:
        """Connect to the file server of a guest, or to the block server of the export with that name."""
        for export in self.workload.exports:
            if export.name == node:
                return self.lab.connect(f"{ADMIN_NET}.{self.guests[CLIENT]}", export.port)
        return super().connect(node)

    def list_clients(self) -> list[str]:
        """Return the names of the writers on the client's guest. Without any, the nodes write themselves."""
        if not self.workload.mount:
            return []
        return [export.name for export in self.workload.exports] or [CLIENT]

    def _set_up_cluster(self, token_ms: int) -> str:
        """Create the cluster's configuration, and return the script that starts it on a node."""
        self.run(f"hashell cluster init corosync -y -n lab -i {CLUSTER_NET}.1 -N node2.{DOMAIN}")
        return _START.format(token=token_ms)

    def power_on(self, *nodes: str) -> None:
        """Boot guests, with their links connected."""
        for node in self._victims.intersection(nodes):
            self.lab.call("heal", self.guests[node])
        self.lab.call("boot", *(self.guests[node] for node in nodes))
        for node in nodes:
            self._follow_logs(node)
        self._victims -= set(nodes)

    def power_off(self, *nodes: str) -> None:
        """Cut the power of guests at the same time."""
        run_concurrently(partial(self.inject, "kill"), nodes)

    def succeeds(self, command: str, node: str) -> bool:
        """Return whether a shell command exits with 0 on a node."""
        return self.lab.run(self.guests[node], f"if {command}; then echo yes; fi").endswith("yes\n")

    def wait_for(self, command: str, node: str) -> None:
        """Wait until a shell command succeeds on a node."""
        wait_until(lambda: self.succeeds(command, node), f"`{command}` on {node}", interval=3, timeout=RECOVERY_TIMEOUT)

    def wait_until_idle(self) -> None:
        """Wait until the cluster has no actions left to run."""
        self.run(f"hashell cluster wait_for_startup {RECOVERY_TIMEOUT:.0f}")

    def wait_until_redundant(self) -> None:
        """Wait until the workload runs and would survive the loss of either node."""
        for node in NODES:
            self.wait_for(self.workload.is_ready, node)
            if self.THIRD_VOTE:
                self.wait_for("hashell corosync status quorum | grep -q 'total votes: *3'", node)
        self.wait_for("! grep -q drbd-fence-by-handler /var/lib/pacemaker/cib/cib.xml", "node1")
        self.wait_until_idle()

    def find_health_alarms(self, node: str) -> str:
        """Return the output of `cluster health` on a node if the command fails, or else ""."""
        command = f"hashell cluster health {self.workload.health_options}"
        report = self.run(f"{command} 2>&1 && echo healthy || echo exit status $?", node)
        return "" if report.endswith("\nhealthy\n") else report

    def check_timeouts(self, node: str) -> dict[str, str]:
        """Run `cluster health` on a node, and return the state of the `timeouts` check for each node."""
        report = json.loads(self.run("hashell --output-as=json cluster health --no-devices --no-agents || true", node))
        return {check["node"]: check["state"] for check in report["checks"] if check["id"] == "timeouts"}

    def set_handler_timeouts(self, seconds: int, node: str) -> None:
        """Set both timeouts of DRBD's fence-peer handler on a node."""
        self.run(f"sed -i -E '/fence-peer /s/timeout [0-9]+/timeout {seconds}/g' /etc/drbd.d/r0.res; sync", node)

    def slow_down_fencing(self, seconds: int) -> None:
        """Make the fence device take this long to switch a node off."""
        for node in NODES:
            self.run(f"sed -i 's/on|off) /&sleep {seconds};/' /usr/sbin/fence_vmlab", node)
            assert self.succeeds("grep -q sleep /usr/sbin/fence_vmlab", node)

    def list_fenced(self) -> list[str]:
        """Return the target of every request that has reached the power switch."""
        lines = (self.lab.home / "power.log").read_text().splitlines()
        return [line.split()[-1] for line in lines if line.endswith(tuple(NODES))]

    def list_owners(self) -> list[str]:
        """Return the healthy nodes that have the workload's file system mounted."""
        mounted = f"findmnt -n -o TARGET -T {self.workload.directory} | grep -q /srv"
        return [node for node in NODES if node not in self._victims and self.succeeds(mounted, node)]

    def read_files(self, node: str) -> dict[str, str]:
        """Return the names and contents of the written files or blocks, as a node sees them."""
        if self.workload.exports:
            paths = " ".join(export.server_path for export in self.workload.exports)
            script = (
                f"for path in {paths}; do dd if=$path iflag=direct bs=1M count={_READ_MEGABYTES}; done | tr -d '\\0'"
            )
            return dict(line.split() for line in self.lab.run(NODES[node], script).splitlines())
        output = self.lab.run(NODES[node], f"cd {self.workload.directory}; grep -r -a --exclude='.*' ''")
        return dict(line.split(":", 1) for line in output.splitlines())


class VoterPair(Pair):
    """The pair with a voter."""

    THIRD_VOTE = ((WITNESS, f"hashell cluster join -y -c node1 -i {CLUSTER_NET}.4 --voter"),)


class QuorumDevicePair(Pair):
    """The pair with a quorum device."""

    PACKAGES = ("corosync-qnetd",)
    THIRD_VOTE = (
        (WITNESS, "systemctl enable --now corosync-qnetd"),
        ("node1", f"hashell cluster init qdevice --qnetd-hostname {WITNESS}"),
    )


class PacemakerPair(Pair):
    """The same pair on Corosync and Pacemaker. Its image needs `PACKAGES`."""

    PACKAGES = ("corosync", "pacemaker", "pacemaker-cli-utils")
    FENCING_LOG, FENCING_LINE = "journal", r"^(\S+) .*Operation '(?:reboot|off)' targeting {victim} by .*: OK"

    def _set_up_cluster(self, token_ms: int) -> str:
        return _START_PACEMAKER.replace("version: 2\n", f"version: 2\n    token: {token_ms}\n")
