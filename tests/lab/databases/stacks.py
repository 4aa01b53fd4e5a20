"""Three PostgreSQL nodes under hashell, Pacemaker or Patroni."""

from __future__ import annotations

import json
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import cache

from hashell.model import election
from tests.docs.walkthroughs import DatabaseSection
from tests.lab.databases.cluster import Cluster, PacemakerCluster
from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP
from tests.lab.harness import admin, extras, peerlab
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run

_NODES = 3


class Stack(ABC):
    """A running database with one primary, a synchronous standby and a second standby."""

    name: str
    hosts: list[Host]
    #: The file on the primary's node in which the stack reports a dead server, and the words that it uses.
    log: str
    crash_report: str
    datadir: str
    #: The interval of the stack's checks of the primary.
    check_seconds = 5
    #: For how long after a crash the stack would treat another one on that node differently.
    crash_memory_seconds = 0.0
    #: Whether it needs no operator after a power loss, neither for a dead controller nor for the lost primary.
    is_self_healing = True

    @classmethod
    @abstractmethod
    def start(cls) -> AbstractContextManager[Stack]:
        """Set up the nodes. They remain afterwards."""

    @abstractmethod
    def list_addresses(self) -> list[str]:
        """Return the addresses among which a client looks for the primary."""

    @abstractmethod
    def wait_until_ready(self) -> Host:
        """Wait until a failover is possible, and return the primary."""

    @abstractmethod
    def wait_for_check(self, primary: Host) -> None:
        """Wait until the stack's next periodic check of the primary has ended."""

    @abstractmethod
    def switch_over(self, primary: Host) -> None:
        """Make a standby the primary, with the stack's command for that."""

    @abstractmethod
    def cut_power(self, victim: Host, *, with_controller: bool) -> None:
        """Cut a node's power, and optionally that of its management controller. It does not boot before `boot`."""

    @abstractmethod
    def wait_for_fencing(self, victim: Host, since: float) -> None:
        """Restore the power of the victim's controller, and wait for a fencing after `since` if the stack fences."""

    @abstractmethod
    def boot(self, victim: Host) -> float:
        """Boot a node that has lost power, and return the monotonic time at which its services began to start."""


class _FencingStack(Stack):
    """A cluster with fence devices, in which the primary of the clone `db` has a virtual IP."""

    datadir = "/var/lib/postgresql/17/main"

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self.hosts = cluster, cluster.hosts

    def list_addresses(self) -> list[str]:
        return [VIRTUAL_IP]

    def switch_over(self, primary: Host) -> None:
        target = self.hosts[(self.hosts.index(primary) + 1) % len(self.hosts)]
        run(primary, "-w", "resource", "move", "db", target.name)

    def cut_power(self, victim: Host, *, with_controller: bool) -> None:
        self._cluster.hold_boot(victim)
        self._cluster.controller.moods[victim.number].hangs = with_controller
        victim.kill()

    def wait_for_fencing(self, victim: Host, since: float) -> None:
        self._cluster.controller.calm()
        self._cluster.wait_for_fencing(victim, since)

    def boot(self, victim: Host) -> float:
        return self._cluster.finish_boot(victim)

    def _clean_up(self) -> Host:
        """Clear the failures of earlier faults, also those of a fence device, and return the primary."""
        wait_for("the virtual IP", lambda: self._cluster.list_holders(VIRTUAL_IP), 300, 1)
        run(self.hosts[0], "-w", "resource", "cleanup")
        (primary,) = self._cluster.list_holders(VIRTUAL_IP)
        return primary


class Hashell(_FencingStack):
    """The recipe with hashell's own agent."""

    name = "hashell"
    log, crash_report = "/var/log/hashell/hashell.log", "the server had ended"
    crash_memory_seconds = 60.0  # a second crash within this time causes a failover

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Stack]:
        with Cluster.start(_NODES, _build_hashell_image()) as cluster:
            cluster.run_steps(RECIPES["postgresql"].read_setup())
            yield cls(cluster)

    def wait_until_ready(self) -> Host:
        wait_for("a record with two synchronous standbys", self._has_all_standbys, 180, 1)
        return self._clean_up()

    def wait_for_check(self, primary: Host) -> None:
        """Return at once, because the agent notices a crash without waiting for its monitor."""

    def _has_all_standbys(self) -> bool:
        shown = self.hosts[0].run("hashell", "configure", "get_property", f"{election.PREFIX}db-server").stdout
        record = election.Record.parse(shown)
        return len(record.members) == _NODES and record.copies > 0 and not record.ballot


@cache
def _build_hashell_image() -> str:
    recipe = RECIPES["postgresql"]
    return build_image(recipe.server, recipe.packages)


class Pacemaker(_FencingStack):
    """The PAF recipe, typed into hashell's shell on nodes that run Corosync and Pacemaker."""

    name = "Pacemaker"
    log, crash_report = "/var/log/pacemaker/pacemaker.log", "the instance has probably crashed"
    is_self_healing = False

    @classmethod
    @contextmanager
    def start(cls) -> Iterator[Stack]:
        with PacemakerCluster.start(_NODES, f"{peerlab.library_layer()}:{extras.paf_image()}") as cluster:
            # The image has the packages, and must not get hashell-tools.
            steps = RECIPES["paf"].read_steps(DatabaseSection.SETUP)
            cluster.run_steps(step for step in steps if not step.command.startswith("apt-get "))
            yield cls(cluster)

    def wait_until_ready(self) -> Host:
        primary = self._clean_up()
        self._cluster.run_steps(RECIPES["paf"].read_steps(DatabaseSection.CHECK), primary)
        return primary

    def wait_for_check(self, primary: Host) -> None:
        running = "pgrep -f 'pgsqlms [m]onitor' >/dev/null"
        primary.run("sh", "-c", f"until {running}; do sleep 0.01; done; while {running}; do :; done", check=True)


class Patroni(Stack):
    """Patroni and etcd on every node, with the fastest settings that lose no commit.

    Without `synchronous_mode`, a failover may lose commits. `ttl` and `loop_wait` are the least that Patroni accepts.
    With the default `primary_start_timeout`, a crashed server is restarted in place, as on the other stacks.
    """

    name = "Patroni"
    log, crash_report = "/var/log/postgresql/patroni.log", "Postgresql is not running"
    datadir = "/var/lib/postgresql/17/patroni"
    check_seconds = 1
    _TTL = 20
    _CONTROL = ("patronictl", "-c", "/etc/patroni/config.yml")

    def __init__(self) -> None:
        self.hosts = [Host(number) for number in range(1, _NODES + 1)]
        self._addresses = {host: admin.addresses(host.number)[0] for host in self.hosts}
        self._sync_standby = ""
        for host in self.hosts:
            self._switch_on(host)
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

    def list_addresses(self) -> list[str]:
        return list(self._addresses.values())

    def wait_until_ready(self) -> Host:
        def find_leader() -> Host | None:
            listing = self.hosts[0].run(*self._CONTROL, "list", "-f", "json")
            members = {(each["Role"], each["State"]): each["Member"] for each in json.loads(listing.stdout or "[]")}
            if members.keys() != {("Leader", "running"), ("Sync Standby", "streaming"), ("Replica", "streaming")}:
                return None
            self._sync_standby = members["Sync Standby", "streaming"]
            return next(host for host in self.hosts if host.name == members["Leader", "running"])

        return wait_for("a leader and two standbys", find_leader, 180, 1)

    def wait_for_check(self, primary: Host) -> None:
        offset = len(primary.read(self.log))
        wait_for("Patroni's next loop", lambda: "with the lock" in primary.read(self.log)[offset:], step=0.05)

    def switch_over(self, primary: Host) -> None:
        roles = ("--leader", primary.name, "--candidate", self._sync_standby)
        result = primary.run(*self._CONTROL, "switchover", *roles, "--force", check=True)
        assert "Successfully switched over" in result.stdout, result.stdout

    def cut_power(self, victim: Host, *, with_controller: bool) -> None:
        victim.kill()

    def wait_for_fencing(self, victim: Host, since: float) -> None:
        """Return at once, because Patroni does not fence."""

    def boot(self, victim: Host) -> float:
        self._switch_on(victim)
        booted = time.monotonic()
        victim.run("systemctl", "start", "--no-block", "etcd", "patroni", check=True)
        return booted

    def _switch_on(self, host: Host) -> None:
        admin.switch_on(host, extras.patroni_image())
        host.start_unit("systemd-user-sessions")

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
        shared = {
            "synchronous_mode": True,
            "ttl": self._TTL,
            "loop_wait": self.check_seconds,
            "retry_timeout": (self._TTL - self.check_seconds) // 2,
            "postgresql": {
                "use_pg_rewind": True,
                # A standby retries as often as in the PAF recipe, instead of every 5 s.
                "parameters": {"wal_log_hints": "on", "wal_retrieve_retry_interval": "500ms"},
            },
        }
        return {
            "scope": "db",
            "name": host.name,
            "log": {"dir": "/var/log/postgresql"},
            "restapi": {"listen": f"{ip}:8008", "connect_address": f"{ip}:8008"},
            "etcd3": {"hosts": [f"{each}:2379" for each in self._addresses.values()]},
            "bootstrap": {"dcs": shared},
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


class SlowLoopPatroni(Patroni):
    """Patroni with the longest loop that its shortest `ttl` allows.

    The leader key is renewed once per loop, so it can expire sooner after a power loss. All reactions are slower.
    """

    name = "Patroni-14s"
    check_seconds = 14
