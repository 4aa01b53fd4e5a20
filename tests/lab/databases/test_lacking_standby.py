"""In layouts beyond the recipes, a switchover right after a cut of the replication link loses no acknowledged write."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace

import pytest

from hashell.model.exit_codes import ExitCode
from tests.lab.databases.cluster import Cluster
from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP, Recipe
from tests.lab.databases.replication import ELECTION_SECONDS, TOOLS, cut_link
from tests.lab.harness import admin
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import EXAMPLES, run
from tests.writecheck.client import Client
from tests.writecheck.databases import DatabaseStore
from tests.writecheck.verdict import find_violations

pytestmark = [pytest.mark.usefixtures("lab"), pytest.mark.timeout(1200)]


class RemoteCluster(Cluster):
    """Two members. The second host is a remote node that runs hashell-remoted, and the third holds its connection."""

    def _form(self, token: int | None) -> None:
        member, remote, third = self.hosts
        run(member, "cluster", "init", "-y", "-n", "db", "-i", admin.addresses(member.number)[0], "-N", third.name)
        run(member, "cluster", "add-remote", "-y", "-n", remote.name, remote.name)
        run(member, "configure", "location", "holder", remote.name, "1000:", third.name)
        run(member, "configure", "property", "stonith-action=off")  # a booted host would reset its old connection

    def _boot(self, host: Host) -> None:
        self._image = build_image("redis-server", ("hashell", "hashell-remoted" if host.number == 2 else "hashelld"))
        super()._boot(host)


class Site:
    """A replicated pair under the write checker. All commands run on the first host."""

    def __init__(self, cluster: Cluster, store: DatabaseStore, client: Client) -> None:
        self._cluster, self._store, self._client, self.member = cluster, store, client, cluster.hosts[0]
        self.pair = cluster.hosts[:2]

    def find_other(self, host: Host) -> Host:
        return self.pair[host == self.member]

    def check_level(self, primary: Host) -> None:
        """Wait until both servers are current and listed, and check that the primary has every acknowledged write."""
        expected = {host.name: (host == primary, "current") for host in self.pair}
        wait_for("two current servers", lambda: self._read_replicas() == expected, 180, 1)
        wait_for("two listed servers", lambda: self._list_current() == sorted(expected), 60, 1)
        self.check_writes(primary)

    def check_writes(self, primary: Host) -> None:
        self._wait_for_write(primary)
        assert not find_violations(self._client.history, [], self._store.read_all(), self._store.find_damage())

    def demote_after_cut(self, primary: Host) -> None:
        """Check that the standby is not promoted if another tool forces the switchover."""
        standby = self.find_other(primary)
        with cut_link(primary, standby, self._store.port):
            self._wait_for_write(primary)
            self.member.run("sh", "-c", f"{TOOLS}/crm_resource --ban -r db -N {primary.name} --force", check=True)
            wait_for("the stop of the primary", lambda: primary.name not in self._read_replicas(), 180, 1)
            time.sleep(ELECTION_SECONDS)
            assert self._list_current() == [primary.name]
            assert self._read_replicas()[standby.name] == (False, "disconnected")

    def expect_refusal_after_cut(self, primary: Host) -> None:
        with cut_link(primary, self.find_other(primary), self._store.port):
            self._wait_for_write(primary)
            result = self.member.run("hashell", "-y", "resource", "ban", "db", primary.name, timeout=120)
            assert result.returncode == ExitCode.REFUSED, result

    def _wait_for_write(self, primary: Host) -> None:
        now, client = time.monotonic(), self._client
        wait_for(
            "a write", lambda: any(w.acknowledged and w.node == primary.name and w.sent > now for w in client.history)
        )

    def _read_replicas(self) -> dict[str, tuple[bool, str]]:
        """Return by node whether the server is the primary, and its state."""
        replicas = json.loads(self.member.run("hashell", "status", "--output-as=json").stdout)["replicas"]
        return {each["node"]: (each["primary"], each["state"]) for each in replicas}

    def _list_current(self) -> list[str]:
        return sorted(run(self.member, "configure", "get_property", "current-replicas-db-server").split())


@contextmanager
def attach(recipe: Recipe, cluster: Cluster) -> Iterator[tuple[Site, Host]]:
    (primary,) = wait_for("the virtual IP", lambda: cluster.list_holders(VIRTUAL_IP), 600, 1)
    store = recipe.store({host.name: host for host in cluster.hosts})
    store.create(primary)
    with closing(store), Client(store, [host.name for host in cluster.hosts[:2]]) as client:
        yield Site(cluster, store, client), primary


def test_redis_with_a_primary_or_a_standby_on_a_remote_node() -> None:
    recipe = RECIPES["redis"]
    with RemoteCluster.start(3, "") as cluster:
        *preparation, _, load = recipe.read_setup()
        example, holder = (EXAMPLES / "redis.crm").read_text(), cluster.hosts[2]
        cluster.hosts[0].write("/root/redis.crm", f"{example}location pair db -inf: {holder.name}\n")
        cluster.run_steps([*preparation, replace(load, command="hashell configure load update /root/redis.crm")])
        with attach(recipe, cluster) as (site, first):
            for primary in (first, site.find_other(first)):
                site.check_level(primary)
                site.expect_refusal_after_cut(primary)
                site.check_level(primary)
                site.demote_after_cut(primary)
                run(site.member, "resource", "clear", "db")
                site.check_level(primary)
                run(site.member, "-w", "resource", "ban", "db", primary.name)
                run(site.member, "-w", "resource", "clear", "db")
            site.check_level(first)

            holder.kill()
            wait_for("the connection's move", lambda: "runs on node1" in run(site.member, "why", "node2"), 120, 1)
            site.expect_refusal_after_cut(first)
            site.check_level(first)
            run(site.member, "-w", "resource", "ban", "db", first.name)
            site.check_writes(site.find_other(first))
        assert cluster.list_fenced() == []


def test_asynchronous_pgsql() -> None:
    recipe = RECIPES["pgsql"]
    with Cluster.start(2, build_image(recipe.server, recipe.packages)) as cluster:
        *preparation, load = recipe.read_setup()
        example = (EXAMPLES / "postgresql-replicated.crm").read_text()
        cluster.hosts[0].write("/root/async.crm", example.replace("rep_mode=sync", "rep_mode=async"))
        # A fast shutdown waits this long for a standby.
        shortened = (replace(step, command=step.command.replace("100s", "20s")) for step in preparation)
        cluster.run_steps([*shortened, replace(load, command="hashell configure load update /root/async.crm")])
        with attach(recipe, cluster) as (site, primary):
            site.check_level(primary)
            site.demote_after_cut(primary)
            primary.run("rm", "/var/lib/postgresql/cluster/PGSQL.lock", check=True)
            run(site.member, "resource", "clear", "db")
            site.check_level(primary)

            successor = site.find_other(primary)
            run(site.member, "node", "standby", primary.name)
            wait_for("the switchover", lambda: cluster.list_holders(VIRTUAL_IP) == [successor], 180, 1)
            site.check_writes(successor)
