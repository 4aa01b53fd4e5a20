"""The node-pending-timeout of a new cluster fences a member whose controller never starts, and no other node."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from hashell.deploy import cluster_init
from hashell.deploy.setup_options import Options
from hashell.model.cib.version import FEATURE_SET
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.sites import pairs
from tests.stack.crmd.waits import DATABASE, set_options

#: A new cluster has the older one if the tools of another Pacemaker release are installed. It has no timestamps.
FEATURE_SETS = [FEATURE_SET, "3.16.1"]


def create_cluster(monkeypatch, present: dict[str, str]) -> dict[str, str]:
    """Return the cluster options after `cluster init`, if the user has set those `present` meanwhile."""
    statements = []
    monkeypatch.setattr(cluster_init.node_control, "start", lambda progress: None)
    monkeypatch.setattr(cluster_init, "cluster_property", lambda running, name: present.get(name))
    for name in ("enable_running", "_has_resources"):
        monkeypatch.setattr(cluster_init, name, lambda *arguments: None)
    cluster_init.first_start(SimpleNamespace(settle=lambda: None, configure=statements.append), Options(), print)
    return present | dict(word.split("=") for word in "".join(statements).partition("\n")[0].split()[1:])


def boot(monkeypatch, feature_set: str, present: dict[str, str], *, members: tuple[int, ...] = (3,)) -> PerfectWorld:
    """Start n1 and n2 of a new cluster, beside `members` whose controller does not run."""
    world = PerfectWorld(3, listed=True, scheduler=lambda cib, number: decide(cib, number, world.now))
    world.cib.set("crm_feature_set", feature_set)
    timeout = create_cluster(monkeypatch, present).get("node-pending-timeout", "0")
    set_options(world, node_pending_timeout=timeout, startup_fencing="false")
    world.configure("resources", f"<resources>{DATABASE}</resources>")
    score = f'<instance_attributes id="s">{pairs("s", master_pg="10")}</instance_attributes>'
    world.configure("nodes", f'<nodes><node id="1" uname="n1">{score}</node></nodes>')
    world.start(1, 2)
    world._views(machine_stays=members)
    return world


def list_fenced(world: PerfectWorld) -> list[str]:
    return [target for host in world.hosts.values() for target in host.fencing]


def is_promoted(world: PerfectWorld) -> bool:
    return "pg_promote_0" in world.hosts[1].operations


@pytest.mark.parametrize("feature_set", FEATURE_SETS)
def test_a_member_without_a_controller_is_fenced_and_the_database_starts(monkeypatch, feature_set):
    world = boot(monkeypatch, feature_set, {})
    world.run(29 * 60)
    assert not list_fenced(world) and not is_promoted(world)
    world.run_until(lambda: is_promoted(world), 70)
    assert list_fenced(world) == ["n3"]


def test_zero_declines(monkeypatch):
    world = boot(monkeypatch, FEATURE_SET, {"node-pending-timeout": "0"})
    world.run(7200)
    assert not list_fenced(world)


@pytest.mark.parametrize("feature_set", FEATURE_SETS)
def test_a_slow_boot_and_a_clean_stop_of_the_controller_are_not_fenced(monkeypatch, feature_set):
    world = boot(monkeypatch, feature_set, {})
    world.run(20 * 60)
    world.start(3)
    world.run_until(lambda: is_promoted(world) and world.settled())
    world.run(3600)
    # As in an upgrade that leaves Corosync running.
    views = world._views
    monkeypatch.setattr(world, "_views", lambda **options: views(machine_stays=(3,)))
    world.hosts[3].do(lambda core: core.shutdown(world.now))
    world.run_until(lambda: 3 not in world.up())
    world.reap()
    world.run(7200)
    assert not list_fenced(world)
