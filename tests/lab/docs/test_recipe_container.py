"""The container recipe with Debian's podman, under the write checker.

The hosts cannot pull an image, so the container runs their own Redis. Its data is on storage that both hosts share.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from itertools import pairwise

import pytest

from tests.lab.bundles import containers
from tests.lab.databases.cluster import Cluster
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import EXAMPLES, run
from tests.writecheck.client import Client
from tests.writecheck.databases import RedisStore
from tests.writecheck.history import Attempt, Failover
from tests.writecheck.verdict import find_violations, summarize

VIRTUAL_IP = "192.0.2.106"
PACKAGES = ("hashell", "hashelld", "netavark", "aardvark-dns", "nftables", "crun", "redis-server")
IMAGE, DATA = "localhost/shop:1", f"{containers.SHARED}/data"
SERVER = (
    "redis-server --port 80 --unixsocket /run/redis/redis.sock --requirepass secret --dir /data --appendonly yes "
    "--appendfsync always"
)
BUILD = f"""
mkdir -p {DATA}
ldd /usr/bin/redis-server | grep -o '/[^ ]*' | tar -ch /bin/true /usr/bin/redis-server -T - 2>/dev/null |
    podman --root {containers.SHARED} import -q --change 'CMD {json.dumps(SERVER.split())}' - {IMAGE}
"""

pytestmark = pytest.mark.timeout(900)


class PodmanCluster(Cluster):
    def _boot(self, host: Host) -> None:
        super()._boot(host)
        containers.prepare_booted(host)
        host.run("mkdir", "/run/redis", check=True)


class ContainerStore(RedisStore):
    _CLIENT = (*RedisStore._CLIENT, "-s", RedisStore.socket_path)


class Shop:
    """The running recipe, while a client offers writes to both nodes."""

    def __init__(self, cluster: Cluster, store: ContainerStore, client: Client) -> None:
        self.cluster, self._store, self._client = cluster, store, client
        self._failovers: list[Failover] = []

    def check(self) -> Host:
        """Check the writes, the published port, and that only the victims have failed. Return the active node."""
        now = time.monotonic()
        writer = wait_for("an acknowledged write", lambda: self._list_writes(now), 240)[-1].node
        (active,) = self.cluster.list_holders(VIRTUAL_IP)
        assert active.name == writer
        ping = ("redis-cli", "-h", VIRTUAL_IP, "-p", "80", "-a", "secret", "PING")
        assert self.cluster.list_others(active)[0].run(*ping).stdout == "PONG\n"
        history = self._client.history
        assert not find_violations(history, self._failovers, self._store.read_all(), self._store.find_damage())
        assert self.cluster.list_fenced() == [failover.victim for failover in self._failovers]
        assert "Failed Resource Actions" not in run(active, "status")
        return active

    @contextmanager
    def expect_handover(self) -> Iterator[Host]:
        """Yield the active node, and check afterwards that the other has taken over without a failure."""
        active, began = self.check(), time.monotonic()
        yield active
        self.wait_until_ready()
        assert self.check() != active
        times = [write.answered for write in self._list_writes(began - 1)]
        print(f"handover: {max(b - a for a, b in pairwise(times)):.1f} s without a write", flush=True)

    def check_failover(self, victim: Host, injected: float) -> None:
        """Wait for the fencing of a failed node and for the other's first write."""
        failover = Failover(victim.name, injected, self.cluster.wait_for_fencing(victim, injected))
        self._failovers.append(failover)
        wait_for("the other node's write", lambda: failover.select_successor_writes(self._client.history), 240)
        print(summarize(self._client.history, failover), flush=True)

    def readmit(self, victim: Host) -> None:
        """Wait for the return of the fenced node, and check that it takes nothing back."""
        self.wait_until_ready()
        assert self.check() != victim
        self._failovers[-1] = replace(self._failovers[-1], readmitted=time.monotonic())

    def wait_until_ready(self) -> None:
        for host in self.cluster.hosts:
            wait_for("both nodes", lambda: "Online: [ node1 node2 ]" in host.run("hashell", "status").stdout, 240, 1)  # noqa: B023
        run(self.cluster.hosts[0], "cluster", "wait_for_startup", "120")

    def _list_writes(self, since: float) -> list[Attempt]:
        return [attempt for attempt in self._client.history if attempt.acknowledged and attempt.sent > since]


@pytest.fixture(scope="module")
def shop(lab: None) -> Iterator[Shop]:
    with PodmanCluster.start(2, build_image("podman", PACKAGES)) as cluster:
        first = cluster.hosts[0]
        first.run("sh", "-ec", BUILD, check=True)
        example = (EXAMPLES / "container.crm").read_text().replace("docker.io/library/httpd:2.4", IMAGE)
        first.write("/root/shop.crm", example.replace("-p 80:80", f"-p 80:80 -v {DATA}:/data -v /run/redis:/run/redis"))
        run(first, "-w", "configure", "load", "update", "/root/shop.crm")
        hosts = {host.name: host for host in cluster.hosts}
        with closing(ContainerStore(hosts)) as store, Client(store, list(hosts)) as client:
            yield Shop(cluster, store, client)


def test_switchover_raises_no_alarm(shop: Shop) -> None:
    with shop.expect_handover() as active:
        run(active, "-w", "node", "standby", active.name)
        run(active, "-w", "node", "online", active.name)
    shop.cluster.check_no_alarm()


@pytest.mark.smoke
@pytest.mark.full
def test_reboot_hands_the_container_over(shop: Shop) -> None:
    with shop.expect_handover() as active:
        scope = f"libpod-{active.run('podman', 'inspect', '-f', '{{.Id}}', 'shop', check=True).stdout.strip()}.scope"
        assert "hashell-deps.target" in active.run("systemctl", "show", "-p", "Before", scope).stdout
        shop.cluster.reboot(active)


def test_power_loss_keeps_every_write(shop: Shop) -> None:
    victim, injected = shop.check(), time.monotonic()
    victim.kill()
    shop.check_failover(victim, injected)
    shop.readmit(victim)


def test_partition_leaves_one_writer(shop: Shop) -> None:
    victim, injected = shop.check(), time.monotonic()
    with shop.cluster.partition(victim):
        shop.check_failover(victim, injected)
    shop.readmit(victim)


def test_cluster_restart_keeps_every_write(shop: Shop) -> None:
    run(shop.check(), "-y", "cluster", "restart", "--all")
    shop.wait_until_ready()
    shop.check()
    shop.cluster.check_no_alarm()
