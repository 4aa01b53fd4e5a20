"""A three-node cluster in a lab, with one fencing method and a Filesystem resource on the shared disk."""

from __future__ import annotations

import re
import shutil
import socket
import time
from collections.abc import Callable, Collection
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

from lxml import etree

from tests.patience import DEADLINE
from tests.vm.lab import ADMIN_NET, CLUSTER_NET, Lab
from tests.vm.methods import FencingMethod
from tests.writecheck import fileserver

GUESTS = {"node1": 1, "node2": 2, "node3": 3}
_MOUNTPOINT = "/srv/data"
_PORT = 7000
_FOLLOW_LOGS = "journalctl -f -b -n all -o short-iso-precise >&2 & exec tail -F -n +1 /var/log/hashell/hashell.log"
_CONFIGURE_RESOURCE = (
    f"hashell configure primitive data Filesystem params device=/dev/vmlab/shared directory={_MOUNTPOINT} fstype=ext4"
    " op start timeout=120s op stop timeout=120s op monitor interval=60s timeout=120s"
    " meta target-role=Stopped resource-stickiness=100"
)


def wait_until(condition: Callable[[], object], description: str, interval: float = 0.5) -> None:
    """Poll until `condition` holds; fail the test if it does not within the deadline."""
    deadline = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < deadline, f"timed out after {DEADLINE:.0f} s waiting for {description}"
        time.sleep(interval)


class Cluster:
    """Drives the cluster with user commands, and streams the nodes' logs to the directory `logs`."""

    def __init__(self, lab: Lab, method: FencingMethod, logs: Path) -> None:
        self.lab = lab
        self.method = method
        self.logs = logs
        self._token_ms = 0
        self._pids: dict[str, str] = {}
        self._victims: set[str] = set()
        self._followers = {node: ExitStack() for node in GUESTS}

    def close(self) -> None:
        """Stop streaming logs."""
        for follower in self._followers.values():
            follower.close()

    def create(self, token_ms: int) -> None:
        """Boot new guests and set up the cluster, with the resource stopped."""
        self._boot(GUESTS, self.method.prepare)
        self.run(f"hashell cluster init -y -n lab -i {CLUSTER_NET}.1 -N node2 -N node3")
        self._set_token(token_ms)
        self.run(f"{self.method.enable}\n{_CONFIGURE_RESOURCE}")
        self._wait_for_nodes()

    def restore(self, token_ms: int) -> None:
        """Bring fenced nodes back into the cluster and set the token timeout."""
        for node in self._victims:
            self.lab.call("heal", GUESTS[node])
        self._boot(self._victims)
        self._wait_for_nodes()
        self._victims.clear()
        self._set_token(token_ms)

    def run(self, script: str) -> str:
        """Run a shell script on a node without an injected fault, and return its output."""
        node = next(node for node in GUESTS if node not in self._victims)
        with (self.logs / "commands.log").open("a") as log:
            print(f"{datetime.now(UTC):%T} {node}# {script}", file=log, flush=True)
            output = self.lab.run(GUESTS[node], script)
            log.write(output)
        return output

    def connect(self, node: str) -> socket.socket:
        """Connect to a node's file server. The server does not come back after a reset until `restore`."""
        return self.lab.connect(GUESTS[node], _PORT)

    def inject(self, fault: str, node: str) -> None:
        """Apply a vmlab command such as `kill` or `cut` to a node."""
        self._victims.add(node)
        self.lab.call(fault, GUESTS[node])

    def has_been_reset(self, node: str) -> bool:
        """Return whether a node has lost power or been reset since it last joined the cluster."""
        return self._read_pid(node) != self._pids[node] or self.lab.call("status", GUESTS[node]).strip() == "off"

    def find_fencing_time(self, victim: str, since: float) -> float:
        """Return when the first survivor logged the successful fencing of `victim`, on the host's monotonic clock."""
        pattern = re.compile(rf"^(\S+ \S+) .*\b(?:reboot|off) of {victim} .*\bsucceeded", re.MULTILINE)
        times = []
        for node in GUESTS.keys() - self._victims:
            offset = self.lab.measure_clock_offset(GUESTS[node])
            stamps = pattern.findall((self.logs / f"{node}.hashell.log").read_text(errors="replace"))
            times += [datetime.fromisoformat(stamp).replace(tzinfo=UTC).timestamp() + offset for stamp in stamps]
        recent = [moment for moment in times if moment > since]
        assert recent, f"no survivor reported {victim} fenced"
        return min(recent)

    def save_logs(self, target: Path) -> None:
        """Replace the directory `target` with the logs of the nodes, their consoles and the power switch."""
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(self.logs, target)
        for console in self.lab.home.glob("nodes/*/console.log"):
            shutil.copy(console, target / f"node{console.parent.name}.console.log")
        for log in self.lab.home.glob("*.log"):
            shutil.copy(log, target)

    def _read_pid(self, node: str) -> str:
        return (self.lab.home / f"nodes/{GUESTS[node]}/pid").read_text()

    def _boot(self, nodes: Collection[str], script: str = "") -> None:
        self.lab.call("boot", *(GUESTS[node] for node in nodes))
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: self._prepare_node(node, script), nodes))

    def _prepare_node(self, node: str, script: str) -> None:
        guest, follower = GUESTS[node], self._followers[node]
        self._pids[node] = self._read_pid(node)
        # A reset loses the end of the logs on the guest's disk, which is the part that explains it.
        follower.close()
        with (
            (self.logs / f"{node}.hashell.log").open("ab") as log,
            (self.logs / f"{node}.journal.log").open("ab") as journal,
        ):
            follower.enter_context(self.lab.spawn(guest, _FOLLOW_LOGS, stdout=log, stderr=journal))
        start_server = f"""
            mkdir -p {_MOUNTPOINT}
            cat >/run/fileserver.py
            systemd-run --unit fileserver python3 /run/fileserver.py {ADMIN_NET}.{guest} {_PORT} {_MOUNTPOINT}
        """
        self.lab.run(guest, start_server + script, stdin=Path(fileserver.__file__).read_text())

    def _set_token(self, token_ms: int) -> None:
        if token_ms != self._token_ms:
            self.run(f"hashell corosync set totem.token {token_ms}; hashell corosync push; hashell corosync reload")
            self._token_ms = token_ms

    def _wait_for_nodes(self) -> None:
        def are_all_online() -> bool:
            status = etree.fromstring(self.run("hashell status xml"))
            return set(status.xpath("nodes/node[@online='true' and @pending='false']/@name")) == set(GUESTS)

        wait_until(are_all_online, "all nodes to be online", interval=4)
