"""A three-node cluster in a lab, with one fencing method and a Filesystem resource on the shared disk."""

from __future__ import annotations

from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lxml import etree

from tests.support.patience import wait_until
from tests.vm.guests import PORT, Guests
from tests.vm.lab import ADMIN_NET, CLUSTER_NET, Lab
from tests.vm.methods import FencingMethod
from tests.writecheck import fileserver

GUESTS = {"node1": 1, "node2": 2, "node3": 3}
_MOUNTPOINT = "/srv/data"
_CONFIGURE_RESOURCE = (
    f"hashell configure primitive data Filesystem params device=/dev/vmlab/shared directory={_MOUNTPOINT} fstype=ext4"
    " op start timeout=120s op stop timeout=120s op monitor interval=60s timeout=120s"
    " meta target-role=Stopped resource-stickiness=100"
)


class Cluster(Guests):
    """Drives the cluster with user commands. A node's file server does not come back after a reset until `restore`."""

    def __init__(self, lab: Lab, method: FencingMethod, logs: Path) -> None:
        super().__init__(lab, GUESTS, logs)
        self.method = method
        self._token_ms = 0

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

    def _boot(self, nodes: Collection[str], script: str = "") -> None:
        self.lab.call("boot", *(GUESTS[node] for node in nodes))
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: self._prepare_node(node, script), nodes))

    def _prepare_node(self, node: str, script: str) -> None:
        guest = GUESTS[node]
        self._follow_logs(node)
        start_server = f"""
            mkdir -p {_MOUNTPOINT}
            cat >/run/fileserver.py
            systemd-run --unit fileserver python3 /run/fileserver.py {ADMIN_NET}.{guest} {PORT} {_MOUNTPOINT}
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
