"""Podman bundles on hashell nodes, with hashell-remoted and a promotable resource in the containers.

In every test one instance is promoted, and no cluster node is fenced for a container's failure.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

import pytest

from hashell.model.exit_codes import ExitCode
from tests.lab.bundles import containers
from tests.lab.harness import extras, peerlab
from tests.lab.harness.fencing import FencedLab, mon
from tests.lab.harness.health import list_alarms
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.harness.redfish import SYSTEMS
from tests.lab.harness.remotes import KEY
from tests.lab.harness.website import EXAMPLES

pytestmark = pytest.mark.timeout(900)

_DEVICE = "primitive power{n} stonith:fence_redfish params {common} systems_uri={systems}/{n} pcmk_host_list=node{n}\n"
_BUNDLE = f"""primitive db ocf:pacemaker:Stateful params state=/run/db.state \\
 op monitor interval=5s role=Promoted op monitor interval=6s role=Unpromoted
bundle dbs podman image={containers.IMAGE} replicas=2 promoted-max=1 run-command=/usr/local/bin/hashell-remoted \\
 network ip-range-start={NET}.150 host-interface=eth0 host-netmask=24 port-mapping port=80 \\
 storage storage-mapping source-dir=/srv target-dir=/srv options=rw primitive db
"""


_REDIS = "/etc/redis/redis.conf"
_CONFIGURED = """bind * -::*
protected-mode no
logfile ""
dir /var/lib/redis
appendonly yes
appendfsync always
replicaof no-such-master 6379
"""


class BundleLab(FencedLab):
    """Members on which podman runs, with the image of the bundle `name`."""

    name = "dbs"

    def _boot(self, number: int) -> None:
        host = Host(number)
        image = f"{extras.redis_layer()}:{extras.podman_layer()}:{extras.fence_agents()}"
        peerlab.make_ours(host, len(self.hosts), image=image)
        host.write(_REDIS, _CONFIGURED)
        folders = "/srv/redis/database-0 /srv/redis/database-1"
        host.run("sh", "-ec", f"mkdir -p {folders}; chown redis {folders}", check=True)
        containers.prepare(host)
        host.write(KEY, "k" * 255 + "\n")
        host.run("sh", "-c", f"chgrp haclient {KEY} && chmod 640 {KEY}", check=True)
        peerlab.start_ours(host)

    def replicas(self) -> dict[str, tuple[str, Host]]:
        """Return the role and the host of each running replica."""
        lines = re.findall(rf"{self.name}-(\d) \(\S+\).*:\s+(\w+) (node\d)", mon(self.alive()))
        return {number: (role, Host(int(node[4:]))) for number, role, node in lines}

    def promoted(self) -> str:
        """Return the promoted replica if both replicas run, otherwise ''."""
        found = self.replicas()
        leading = [number for number, (role, _) in found.items() if role == "Promoted"]
        return leading[0] if len(found) == 2 and len(leading) == 1 else ""

    def wait_promoted(self) -> str:
        return wait_for("both replicas run, one promoted", self.promoted, 300)

    def fenced(self) -> list[int]:
        return sorted({seen.system for seen in self.controller.seen if seen.order})


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[BundleLab]:
    with BundleLab.up(3) as found:
        common = found.parameters()
        devices = "".join(_DEVICE.format(n=host.number, common=common, systems=SYSTEMS) for host in found.hosts)
        found.configure("property stonith-enabled=true stonith-timeout=60s\n" + devices + _BUNDLE)
        found.wait_promoted()
        yield found


def test_healthy_bundle_raises_no_alarm(cluster: BundleLab) -> None:
    cluster.wait_promoted()
    # These hosts have neither SSH nor a cluster key.
    alarms = [check for host in cluster.hosts for check in list_alarms(host, "--local", "--no-devices")]
    assert {check.id for check in alarms} == {"encryption"}, alarms


def test_a_killed_container_is_started_again(cluster: BundleLab) -> None:
    """Pass: the other replica is promoted meanwhile, or the same one again; no member is fenced."""
    number = cluster.wait_promoted()
    host = cluster.replicas()[number][1]
    before = host.run("podman", "ps", "-q", "--no-trunc", "-f", f"name=dbs-podman-{number}", check=True).stdout.strip()
    host.run("podman", "kill", "-s", "KILL", before, check=True)

    def anew() -> bool:
        there = "".join(
            h.run("podman", "ps", "-q", "--no-trunc", "-f", f"name=dbs-podman-{number}").stdout for h in cluster.hosts
        )
        return bool(there.strip()) and before not in there

    wait_for("another container", anew, 300)
    cluster.wait_promoted()
    assert cluster.fenced() == []


def test_a_failed_service_in_a_container_is_recovered_there(cluster: BundleLab) -> None:
    number = cluster.wait_promoted()
    host = cluster.replicas()[number][1]
    host.run("podman", "exec", f"dbs-podman-{number}", "rm", "/run/db.state", check=True)
    wait_for("its failure counted", lambda: "fail-count=1" in cluster.alive().run("crm_mon", "-1f").stdout)
    cluster.wait_promoted()
    assert cluster.fenced() == []


@pytest.mark.smoke
@pytest.mark.full
def test_container_of_a_lost_node_is_recovered_elsewhere(cluster: BundleLab) -> None:
    number = cluster.wait_promoted()
    host = cluster.replicas()[number][1]
    host.kill()

    def elsewhere() -> bool:
        found = cluster.replicas()
        return number in found and found[number][1] != host

    wait_for("its container elsewhere", elsewhere, 300)
    cluster.wait_promoted()
    cluster.wait_online()
    assert cluster.fenced() == [host.number]


def test_a_bundle_that_is_deleted_while_it_runs_is_stopped_in_order(cluster: BundleLab) -> None:
    """Pass: no container is left and no node is fenced, although cibadmin deletes without checks."""
    cluster.wait_promoted()
    cluster.controller.seen.clear()
    alive = cluster.alive()
    alive.run("cibadmin", "-D", "-o", "resources", "-X", '<bundle id="dbs"/>', check=True)
    wait_for("the bundle gone", lambda: "dbs" not in mon(alive), 300)
    assert not any(host.run("podman", "ps", "-q").stdout.strip() for host in cluster.hosts)
    assert cluster.fenced() == []
    assert "pending" not in alive.run("stonith_admin", "-H", "*", "-V").stdout


def test_example_database_loses_no_data_with_its_container(cluster: BundleLab) -> None:
    """Pass: what was written at the promoted replica is there when the other one is promoted."""
    alive = cluster.alive()
    cluster.configure((EXAMPLES / "database-bundle.crm").read_text().replace("192.0.2.", f"{NET}."))
    cluster.name = "database"
    first = cluster.wait_promoted()

    def ask(replica: str, *words: str) -> str:
        return alive.run("timeout", "3", "redis-cli", "-h", f"{NET}.15{replica}", *words).stdout.strip()

    assert ask(first, "set", "colour", "red") == "OK"
    other = "1" if first == "0" else "0"
    wait_for("a copy", lambda: ask(other, "get", "colour") == "red")
    host, standby = (cluster.replicas()[replica][1] for replica in (first, other))

    def list_current() -> list[str]:
        return alive.run("hashell", "configure", "get_property", "current-replicas-redis").stdout.split()

    def list_states() -> list[str]:
        status = json.loads(alive.run("hashell", "status", "--output-as=json").stdout)
        return [each["state"] for each in status["replicas"]]

    wait_for("two current servers", lambda: list_states() == ["current", "current"])
    standby.run("pkill", "-STOP", "-x", "redis-server", check=True)
    refusal = alive.run("hashell", "-y", "node", "standby", host.name, timeout=120)
    standby.run("pkill", "-CONT", "-x", "redis-server", check=True)
    assert refusal.returncode == ExitCode.REFUSED, refusal
    wait_for("two current servers", lambda: list_states() == ["current", "current"])
    host.run("podman", "kill", "-s", "KILL", f"database-podman-{first}", check=True)
    leader = wait_for("one promoted again", lambda: ask(first, "ping") and cluster.promoted(), 300)
    wait_for("it can be written", lambda: ask(leader, "set", "size", "small") == "OK")
    assert ask(leader, "get", "colour") == "red"

    wait_for("two current servers", lambda: list_states() == ["current", "current"])
    host = cluster.replicas()[leader][1]
    alive.run("hashell", "-y", "-w", "node", "standby", host.name, timeout=300, check=True)
    wait_for("two current servers", lambda: list_states() == ["current", "current"], 120)
    assert ask(leader := cluster.wait_promoted(), "get", "size") == "small"
    assert cluster.fenced() == []

    # The lost primary's container starts on the spare host, whose directory is outdated.
    alive.run("hashell", "-w", "node", "online", host.name, timeout=300, check=True)
    assert ask(leader, "set", "shape", "round") == "OK"
    wait_for("a copy", lambda: all(ask(replica, "get", "shape") == "round" for replica in "01"))
    wait_for("two listed replicas", lambda: len(list_current()) == 2)
    cluster.replicas()[leader][1].kill()
    alive = cluster.alive()
    wait_for("the other replica's promotion", lambda: cluster.promoted() not in ("", leader), 300)
    wait_for("two current servers", lambda: list_states() == ["current", "current"], 120)
    assert [ask(replica, "get", "shape") for replica in "01"] == ["round", "round"]

    # After a stop, each replica returns to its own directory, although the scores would now place it elsewhere.
    wait_for("two listed replicas", lambda: len(list_current()) == 2)
    cluster.wait_online()
    hosts = {replica: host for replica, (_, host) in cluster.replicas().items()}
    (spare,) = set(cluster.hosts) - set(hosts.values())
    for words in (
        f"configure location spare database 50: {spare.name}",
        "resource stop database",
        "resource start database",
    ):
        alive.run("hashell", "-y", "-w", *words.split(), timeout=300, check=True)
    assert ask(cluster.wait_promoted(), "get", "shape") == "round"


def test_logs_contain_no_internal_error(cluster: BundleLab) -> None:
    for host in cluster.hosts:
        assert not re.findall(r".*(?:Traceback|internal error).*", host.read("/var/log/hashell/hashell.log"))
