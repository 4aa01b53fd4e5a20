"""Random faults on ocf:hashell:postgresql under the write checker. No commit may be lost, and no command needed.

HASHELL_SEED is the first fault's seed, and HASHELL_ROUNDS the number of faults. They share one cluster.
"""

from __future__ import annotations

import os
import random
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.election import Record, read_record
from tests.lab.databases.cluster import Cluster
from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP
from tests.lab.databases.replication import cut_link
from tests.lab.harness.fencing import is_on
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import HOME, PEERLAB, Host, LabError, wait_for
from tests.lab.harness.redfish import Power
from tests.lab.harness.stalls import EventLog, freeze
from tests.writecheck.client import Client
from tests.writecheck.databases import PostgresqlStore
from tests.writecheck.verdict import find_violations

FIRST_SEED = int(os.environ.get("HASHELL_SEED", "1"))
ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "20"))
_DISK = "/var/lib/postgresql"
_PSQL = ("runuser", "-u", "postgres", "--", "/usr/lib/postgresql/17/bin/psql", "-XAt", "-c")
#: Seconds in which the database must be redundant again after a fault has ended.
_RECOVERY_SECONDS = 240

pytestmark = pytest.mark.usefixtures("lab")


def _find_last(host: Host, pattern: str) -> str:
    """Return the last match in a node's log. Polling with the cluster's tools would take a core from the nodes."""
    return "".join(re.findall(pattern, EventLog._read(host))[-1:])


def _resume(process: subprocess.Popen[str]) -> bool:
    """Continue a stopped process, and return whether it has exited."""
    process.send_signal(signal.SIGCONT)
    return process.poll() is not None


class DiskCluster(Cluster):
    """Each node has a file system of its own for the database, with room for `max_wal_size` and many timelines."""

    def _boot(self, host: Host) -> None:
        super()._boot(host)
        if host not in self.hosts:
            return
        image = HOME / "nodes" / str(host.number) / "database.ext4"
        if not image.exists():
            contents = ("-d", str(host.place(_DISK)))
            subprocess.run(["mkfs.ext4", "-q", "-m0", *contents, str(image), "3000M"], check=True, capture_output=True)
        attach = f"losetup -nO NAME -j {image} | grep . || losetup -f --show {image}"
        device = subprocess.run(attach, shell=True, check=True, capture_output=True, text=True).stdout.strip()
        number = os.stat(device).st_rdev
        node = f"mknod /dev/database b {os.major(number)} {os.minor(number)}"
        host.run(
            "sh", "-ec", f"{node}; mount /dev/database {_DISK}; chown postgres: {_DISK}; chmod 755 {_DISK}", check=True
        )
        subprocess.run(["losetup", "-d", device], check=True)  # takes effect when the host ends


class Faults:
    """Each fault returns once it has ended. Only power, links and space are given back."""

    def __init__(self, cluster: Cluster, store: PostgresqlStore, client: Client, voters: list[Host]) -> None:
        self._cluster, self._store, self._client = cluster, store, client
        self._all = [*cluster.hosts, *voters]
        self.dice, self.primary = random.Random(), cluster.hosts[0]

    def _choose(self, hosts: list[Host] | None = None) -> Host:
        host = self.primary if self.dice.random() < 0.55 else self.dice.choice(hosts or self._all)
        print(f"  {host.name}{' (primary)' if host == self.primary else ''}", flush=True)
        return host

    def _pause(self, longest: float) -> None:
        time.sleep(self.dice.uniform(0, longest))

    def lose_power(self) -> None:
        victims = self.dice.sample(self._all, self.dice.randint(1, len(self._all)))
        print(f"  {' '.join(host.name for host in victims)}", flush=True)
        for host in victims:
            host.kill()
            self._pause(self.dice.choice((0, 2)))
        self._pause(3)

    def lose_primary(self) -> None:
        with self._cluster.partition(self.primary):  # so that it has commits that nobody has confirmed
            self._pause(0.5)
            self.primary.kill()
        self._pause(3)

    def lose_primary_with_controller(self) -> None:
        self._cluster.controller.moods[self.primary.number].hangs = True
        self.primary.kill()
        self._await_writes(time.monotonic() + 1, 60)

    def partition(self) -> None:
        with self._cluster.partition(self._choose()):
            self._pause(10)

    def freeze(self) -> None:
        if is_on((host := self._choose()).number):
            with freeze(host):
                self._pause(10)

    def lie_about_fencing(self) -> None:
        """Cut off or freeze the primary, whose controller reports a power cycle that it has not made."""
        controller, real, off = self._cluster.controller, self._cluster.controller.power, set()
        victim = self.primary
        controller.power = Power(lambda number: number not in off and real.is_on(number), off.add, off.discard)
        try:
            with self.dice.choice((self._cluster.partition, freeze))(victim):
                self._await_writes(time.monotonic() + 1, 60)
                self._pause(2)
        finally:
            controller.power = real

    def fill_disk(self) -> None:
        host = self._choose(self._cluster.hosts)
        fill = f"while fallocate -l $size {_DISK}/fill-$size-$((n += 1)); do :; done"
        host.run("bash", "-c", f"for size in 256M 16M 1M 4K; do {fill}; done")
        # More than the recycled segments and the table can take.
        load = "SET statement_timeout = '6s'; CREATE TABLE IF NOT EXISTS noise (id int)"
        with suppress(subprocess.TimeoutExpired):
            for sql in (load, "INSERT INTO noise SELECT generate_series(1, 20000)", *["SELECT pg_switch_wal()"] * 2):
                self.primary.run(*_PSQL, f"SET synchronous_commit = local; {sql}; CHECKPOINT", timeout=20)
        self._pause(8)
        wait_for("space", lambda: not host.run("sh", "-c", f"rm -f {_DISK}/fill-*").returncode, 120, 1)

    def kill_server(self) -> None:
        self._choose(self._cluster.hosts).run("pkill", "-9", self.dice.choice(("-o", "-e")), "-x", "postgres")

    def kill_executor(self) -> None:
        self._choose(self._cluster.hosts).run("pkill", "-9", "hashelld-lrmd")

    def cut_replication(self) -> None:
        with (
            suppress(LabError),
            cut_link(self.primary, self.dice.choice(self._cluster.list_others(self.primary)), 5432),
        ):
            self._pause(8)

    def disturb_switchover(self) -> None:
        target = self.dice.choice(self._cluster.list_others(self.primary))
        with self._running("resource", "move", "db", target.name):
            self._await_log(self.primary, "db-server_demote_0")
            self.primary = self.dice.choice((self.primary, target))
            self._pause(0.5)
            self._strike()

    def disturb_restart(self) -> None:
        with self._running("resource", "restart", "db", "--rolling"):
            self._pause(6)
            self._strike()

    def disturb_rewind(self) -> None:
        former = self.primary
        self.lose_primary()
        self._restore()
        self._await_log(former, "rewinding from", 60)
        self.primary = self.dice.choice((former, former, *self._cluster.list_holders(VIRTUAL_IP)))
        self._pause(0.3)
        self._strike()

    def _strike(self) -> None:
        fault = self.dice.choice((self._kill_host, self._kill_host, self.partition, self.freeze, self.kill_server))
        print(f"  then {fault.__name__}", flush=True)
        fault()

    def _kill_host(self) -> None:
        self._choose().kill()

    @contextmanager
    def _running(self, *words: str) -> Iterator[None]:
        host = self.dice.choice(self._cluster.hosts)
        command = [PEERLAB, "run", str(host.number), "hashell", "-y", *words]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                yield
                self._restore()
                # nsenter stops itself when a freeze stops its child, and can do so late.
                wait_for("the command's end", lambda: _resume(process), _RECOVERY_SECONDS)
                output, _ = process.communicate()
            finally:
                process.kill()
        assert "Traceback" not in output, output

    def _await_log(self, host: Host, text: str, seconds: float = 20) -> None:
        offset = len(EventLog._read(host))
        with suppress(LabError):  # The fault then hits some other moment.
            wait_for(text, lambda: text in EventLog._read(host)[offset:], seconds, 0.02)

    def _await_writes(self, since: float, seconds: float) -> Host:
        def find_writer() -> Host | None:
            writes = [each for each in self._client.history[-400:] if each.acknowledged and each.sent > since]
            return next((host for host in self._cluster.hosts if writes[3:] and host.name == writes[-1].node), None)

        return wait_for("acknowledged writes", find_writer, seconds)

    def _restore(self) -> None:
        controller = self._cluster.controller
        controller.calm()
        for host in self._all:
            with controller._switching:
                if not is_on(host.number):
                    self._cluster.power_on(host)

    def _read_record(self, host: Host) -> Record | None:
        return read_record(etree.fromstring(host.read("/var/lib/pacemaker/cib/cib.xml") or "<cib/>"), "db-server")

    def recover(self) -> None:
        """Wait until all nodes run and replicate, and check the writes."""

        def is_redundant() -> bool:
            self._restore()
            if len(holders := self._cluster.list_holders(VIRTUAL_IP)) != 1:
                return False
            self.primary, record = holders[0], self._read_record(holders[0])
            names = {host.name for host in self._cluster.hosts}
            sql = "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'quorum'"
            if {self.primary.name, *self.primary.run(*_PSQL, sql).stdout.split()} != names:
                return False
            is_whole = _find_last(self.primary, r" Members\[(\d)\]") == str(len(self._all))
            states = sorted(_find_last(host, r" -> (S_\w+) on I_") for host in self._cluster.hosts)
            is_idle = states == ["S_IDLE", *["S_NOT_DC"] * (len(states) - 1)]
            return (
                is_whole
                and is_idle
                and record is not None
                and (record.primary, record.members) == (holders[0].name, names)
            )

        def check() -> bool:
            if not is_redundant() or self._await_writes(time.monotonic(), 60) != self.primary:
                return False
            history, contents = self._client.history, self._store.read_all()
            if not (contents and is_redundant()):  # a fencing may still have been on its way
                return False
            violations = find_violations(history, (), contents, self._store.find_damage())
            assert not violations, "\n".join(map(str, violations))
            return True

        try:
            wait_for("a redundant database", check, _RECOVERY_SECONDS, 0.5)
        except LabError:
            for host in self._cluster.hosts:
                print(host.run("hashell", "status").stdout, flush=True)
            raise


KINDS: dict[Callable[[Faults], None], int] = {
    Faults.lose_power: 4,
    Faults.lose_primary: 1,
    Faults.lose_primary_with_controller: 1,
    Faults.partition: 2,
    Faults.freeze: 2,
    Faults.lie_about_fencing: 2,
    Faults.fill_disk: 2,
    Faults.kill_server: 1,
    Faults.kill_executor: 1,
    Faults.cut_replication: 1,
    Faults.disturb_switchover: 3,
    Faults.disturb_restart: 2,
    Faults.disturb_rewind: 2,
}


@pytest.mark.timeout(900 + 120 * ROUNDS)
@pytest.mark.parametrize("has_voter", [False, True], ids=["three-nodes", "pair-and-voter"])
def test_random_faults_lose_no_commit_and_need_no_command(has_voter: bool) -> None:
    recipe = replace(RECIPES["postgresql"], nodes=2 if has_voter else 3)
    with ExitStack() as stack:
        image = build_image(recipe.server, recipe.packages)
        cluster = stack.enter_context(DiskCluster.start(recipe.nodes, image, has_voter=has_voter))
        cluster.run_steps(recipe.read_setup())
        (primary,) = wait_for("the virtual IP", lambda: cluster.list_holders(VIRTUAL_IP))
        store = stack.enter_context(closing(PostgresqlStore({host.name: host for host in cluster.hosts})))
        store.create(primary)
        client = stack.enter_context(Client(store, [host.name for host in cluster.hosts], 0.1))
        faults, counts = Faults(cluster, store, client, [Host(3)] if has_voter else []), Counter()
        faults.recover()
        for seed in range(FIRST_SEED, FIRST_SEED + ROUNDS):
            faults.dice.seed(seed)
            (fault,) = faults.dice.choices(list(KINDS), list(KINDS.values()))
            print(f"{time.strftime('%X')} seed {seed}: {fault.__name__}", flush=True)
            fault(faults)
            faults.recover()
            counts[fault.__name__] += 1
        print(f"{sum(each.acknowledged for each in client.history)} commits survived {dict(counts)}")
