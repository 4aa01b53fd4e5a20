"""A joining connection host deletes outdated history, but only after the remote node has confirmed the connection."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import copy_tree
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.remote.remotecluster import WITHOUT_MONITOR, cluster, records, state


def add_history(world: PerfectWorld, resource: str, entry_id: str, **values: str) -> None:
    """Add an entry for r1 without a notification, as a merge does."""
    resources = state(world).find("lrm/lrm_resources")
    history = resources.find(f"*[@id='{resource}']")
    if history is None:
        history = etree.SubElement(resources, "lrm_resource", {**resources[0].attrib, "id": resource})
    entry = copy_tree(resources.find("*/lrm_rsc_op[@id='d_last_0']"))
    entry.attrib.update({"id": entry_id, **{name.replace("_code", "-code"): value for name, value in values.items()}})
    history.append(entry)


def add_stopped_resource(world: PerfectWorld) -> None:
    """Give r1 a history of a configured resource that its connection host has never probed there."""
    ban = '<rsc_location id="l9" rsc="old" node="r1" score="-INFINITY" resource-discovery="never"/>'
    resource = '<primitive id="old" class="ocf" provider="heartbeat" type="Dummy"/>'
    sections = f"<resources>{resource}</resources><constraints>{ban}</constraints>"
    world.configure("configuration", f"<configuration>{sections}</configuration>")
    world.run(1)
    add_history(world, "old", "old_last_0", operation="stop", operation_key="old_stop_0")


def start_join(world: PerfectWorld) -> None:
    """Crash the DC, so that the other nodes join a new one."""
    world.crash(next(number for number in (2, 3) if world.name(number) == world.dc()))


def test_a_join_deletes_the_history_of_a_resource_that_the_host_has_not_probed() -> None:
    world, remote = cluster()
    before, operations = records(world, "r1", "d"), list(remote.operations)
    add_stopped_resource(world)
    start_join(world)
    world.run_until(lambda: not records(world, "r1", "old") and world.settled(), 3.0)
    assert (records(world, "r1", "d"), remote.operations) == (before, operations)


@pytest.mark.parametrize("host", ["n1", "n2"], ids=["same_host", "other_host"])
def test_a_join_deletes_a_monitor_of_an_earlier_connection(host: str) -> None:
    world, _ = cluster()
    before, key = records(world, "r1", "d"), "d_monitor_7000"
    add_history(world, "d", key, operation="monitor", operation_key=key, interval="7000", on_node=host)
    start_join(world)
    world.run(1)
    assert records(world, "r1", "d") == before


def test_a_failed_stop_that_the_host_never_saw_is_kept() -> None:
    world, _ = cluster()
    add_stopped_resource(world)
    world.fence_time = 1000.0
    add_history(world, "old", "old_last_failure_0", operation="stop", operation_key="old_stop_0", rc_code="1")
    key = "old_monitor_7000"
    add_history(world, "old", key, operation="monitor", operation_key=key, interval="7000")
    start_join(world)
    world.run_until(lambda: any("r1" in host.fencing for host in world.hosts.values()), 5.0)
    assert key not in records(world, "r1", "old")


def test_a_half_open_connection_deletes_nothing_until_the_remote_node_answers() -> None:
    world, remote = cluster(connection=WITHOUT_MONITOR)
    add_stopped_resource(world)
    remote.alive = False
    start_join(world)
    world.run(3)
    assert not world.settled()
    world.run_until(world.settled, 4.0)
    assert records(world, "r1", "old")
    world.hosts[1].do(lambda core: core.remote_poked("r1", world.now))
    world.run_until(lambda: not records(world, "r1", "old"), 1.0)


def test_the_reply_to_a_keepalive_from_before_the_join_permits_no_deletion() -> None:
    world, remote = cluster()
    add_stopped_resource(world)
    remote.alive = False
    world.run(11)  # the connection's monitor has sent a keepalive
    start_join(world)
    world.run(1)
    world.hosts[1].do(lambda core: core.remote_poked("r1", world.now))
    world.run(5)
    assert records(world, "r1", "old")


def test_an_unreachable_remote_node_does_not_delay_a_join_without_new_members() -> None:
    world, remote = cluster(connection=WITHOUT_MONITOR)
    remote.alive = False
    start_join(world)
    world.run_until(world.settled, 3.0)


def test_a_takeover_that_no_member_records_still_gets_the_remote_node_fenced() -> None:
    """The successor is lost before the former host returns, so no member knows what runs on the remote node."""
    world, remote = cluster()
    world.fence_time = 1000.0
    former = world.freeze(1)
    world.run_until(lambda: len(remote.links) == 2, 30)
    world.crash(next(number for number in (2, 3) if world.name(number) in remote.links))
    world.thaw(former)
    former.do(lambda core: core.remote_taken_over("r1", world.now))
    world.run_until(lambda: any("r1" in host.fencing for host in world.hosts.values()), 15.0)
