"""Three PostgreSQL nodes under hashell, Pacemaker or Patroni, and a client's host."""

from __future__ import annotations

import json
import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager

from tests.docs.walkthroughs import DatabaseSection
from tests.lab.databases.cluster import Cluster, PacemakerCluster
from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run

_RECIPE = RECIPES["paf"]
#: The recipe's monitor interval on the primary, and Patroni's loop.
CHECK_SECONDS = 5


class Stack(ABC):
    """A running database with one primary, a synchronous standby and a second standby."""

    name: str
    hosts: list[Host]
    #: The file on the primary's node in which the stack reports a dead server, and the words that it uses.
    log: str
    crash_report: str
    datadir: str

    @classmethod
    @abstractmethod
    def start(cls) -> AbstractContextManager[Stack]:
        """Set up the nodes. They remain afterwards."""

    @abstractmethod
    def connect(self, client: Host) -> str:
        """Prepare the client's host, and return the libpq parameters that lead to the primary."""

    @abstractmethod
    def wait_until_ready(self) -> Host:
        """Wait until a failover is possible, and return the primary."""

    @abstractmethod
    def wait_for_check(self, primary: Host) -> None:
        """Wait until the stack's next periodic check of the primary has ended."""

    @abstractmethod
    def wait_for_fencing(self, victim: Host, since: float) -> float:
        """Return the time from which a node that lost power at `since` must not write."""


class Hashell(Stack):
    """The PAF recipe."""

    name = "hashell"
    log, crash_report = "/var/log/hashell/hashell.log", "the instance has probably crashed"
    datadir = "/var/lib/postgresql/17/main"

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self.hosts = cluster, cluster.hosts
        # The images have the packages, and Pacemaker's must not get hashell-tools.
        steps = _RECIPE.read_steps(DatabaseSection.SETUP)
        cluster.run_steps(step for step in steps if not step.command.startswith("apt-get "))

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Stack]:
        with Cluster.start(_RECIPE.nodes, build_image(_RECIPE.server, _RECIPE.packages)) as cluster:
            yield cls(cluster)

    def connect(self, client: Host) -> str:
        return f"host={VIRTUAL_IP}"

    def wait_until_ready(self) -> Host:
        wait_for("the virtual IP", lambda: self._cluster.list_holders(VIRTUAL_IP), 300, 1)
        run(self.hosts[0], "-w", "resource", "cleanup", "db")
        (primary,) = self._cluster.list_holders(VIRTUAL_IP)
        self._cluster.run_steps(_RECIPE.read_steps(DatabaseSection.CHECK), primary)
        return primary

    def wait_for_check(self, primary: Host) -> None:
        running = "pgrep -f 'pgsqlms [m]onitor' >/dev/null"
        primary.run("sh", "-c", f"until {running}; do sleep 0.01; done; while {running}; do :; done", check=True)

    def wait_for_fencing(self, victim: Host, since: float) -> float:
        return self._cluster.wait_for_fencing(victim, since)


class Pacemaker(Hashell):
    """The same recipe, typed into hashell's shell on nodes that run Corosync and Pacemaker."""

    name = "Pacemaker"
    log = "/var/log/pacemaker/pacemaker.log"

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Stack]:
        with PacemakerCluster.start(_RECIPE.nodes, f"{peerlab.library_layer()}:{extras.paf_image()}") as cluster:
            yield cls(cluster)


class Patroni(Stack):
    """Patroni and etcd on every node, and HAProxy with Patroni's example configuration on the client's host.

    Without `synchronous_mode`, a failover may lose commits. `ttl` is the least that Patroni accepts, and its loop is as
    short as the other stacks' monitor interval. HAProxy checks every second, instead of the example's three.
    """

    name = "Patroni"
    log, crash_report = "/var/log/postgresql/patroni.log", "Postgresql is not running"
    datadir = "/var/lib/postgresql/17/patroni"

    def __init__(self) -> None:
        self.hosts = [Host(number) for number in range(1, _RECIPE.nodes + 1)]
        self._addresses = {host: admin.addresses(host.number)[0] for host in self.hosts}
        for host in self.hosts:
            admin.switch_on(host, extras.patroni_image())
            host.start_unit("systemd-user-sessions")
            host.write("/etc/default/etcd", self._configure_etcd(host))
            host.write("/etc/patroni/config.yml", json.dumps(self._configure_patroni(host)))
        for host in self.hosts:
            host.run("systemctl", "start", "--no-block", "etcd", check=True)
        for host in self.hosts:
            host.run("systemctl", "start", "etcd", "patroni", check=True)

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Stack]:
        peerlab.down()
        yield cls()

    def connect(self, client: Host) -> str:
        example = self.hosts[0].read("/usr/share/doc/patroni/examples/haproxy.cfg")
        assert "inter 3s" in example
        example = example.replace("inter 3s", "inter 1s")
        servers = (
            f"server {host.name} {ip}:5432 maxconn 100 check port 8008\n" for host, ip in self._addresses.items()
        )
        client.write("/root/haproxy.cfg", re.sub(r"(?m)^\s*server .*\n", "", example) + "".join(servers))
        client.run("sh", "-c", "haproxy -D -f /root/haproxy.cfg >/dev/null 2>&1", check=True)
        return "host=127.0.0.1 port=5000"

    def wait_until_ready(self) -> Host:
        def find_leader() -> Host | None:
            listing = self.hosts[0].run("patronictl", "-c", "/etc/patroni/config.yml", "list", "-f", "json")
            members = {(each["Role"], each["State"]): each["Member"] for each in json.loads(listing.stdout or "[]")}
            if members.keys() != {("Leader", "running"), ("Sync Standby", "streaming"), ("Replica", "streaming")}:
                return None
            return next(host for host in self.hosts if host.name == members["Leader", "running"])

        return wait_for("a leader and two standbys", find_leader, 180, 2)

    def wait_for_check(self, primary: Host) -> None:
        offset = len(primary.read(self.log))
        wait_for("Patroni's next loop", lambda: "with the lock" in primary.read(self.log)[offset:], step=0.05)

    def wait_for_fencing(self, victim: Host, since: float) -> float:
        return since + 1  # Patroni does not fence. The host was off by then, and stays off.

    def _configure_etcd(self, host: Host) -> str:
        peer, client = (f"http://{self._addresses[host]}:{port}" for port in (2380, 2379))
        members = ",".join(f"{each.name}=http://{ip}:2380" for each, ip in self._addresses.items())
        return (
            f"ETCD_NAME={host.name}\nETCD_INITIAL_CLUSTER={members}\n"
            f"ETCD_LISTEN_PEER_URLS={peer}\nETCD_INITIAL_ADVERTISE_PEER_URLS={peer}\n"
            f"ETCD_LISTEN_CLIENT_URLS={client}\nETCD_ADVERTISE_CLIENT_URLS={client}\n"
        )

    def _configure_patroni(self, host: Host) -> dict[str, object]:
        ip = self._addresses[host]
        return {
            "scope": "db",
            "name": host.name,
            "log": {"dir": "/var/log/postgresql"},
            "restapi": {"listen": f"{ip}:8008", "connect_address": f"{ip}:8008"},
            "etcd3": {"hosts": [f"{each}:2379" for each in self._addresses.values()]},
            "bootstrap": {"dcs": {"synchronous_mode": True, "ttl": 20, "loop_wait": CHECK_SECONDS, "retry_timeout": 7}},
            "postgresql": {
                "listen": "0.0.0.0:5432",
                "connect_address": f"{ip}:5432",
                "data_dir": self.datadir,
                "bin_dir": "/usr/lib/postgresql/17/bin",
                "authentication": {
                    "superuser": {"username": "postgres", "password": "secret"},
                    "replication": {"username": "replicator", "password": "secret"},
                },
                "pg_hba": [
                    "local all all peer",
                    *(
                        f"host {database} all {network} scram-sha-256"
                        for database in ("all", "replication")
                        for network in ("127.0.0.1/32", "::1/128", "192.0.2.0/24")
                    ),
                ],
            },
        }
