"""Guest nodes: machines that are resources of the cluster, with a connection that only the scheduler knows of."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.boots import FencingTiming
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.remotes import RemoteMachine
from tests.stack.crmd.remote.guests import PLACES, RESOURCES

OPTIONS = (
    '<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/>'
    "</cluster_property_set></crm_config>"
)


def cluster() -> tuple[PerfectWorld, RemoteMachine]:
    """Return three members, one of which runs the guest g1 as the resource vm. The guest runs the resource d."""
    world = PerfectWorld(3, listed=True, scheduler=decide)
    guest = world.remotes.add("g1")
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    world.configure("configuration", f"<configuration>{OPTIONS}{RESOURCES}{PLACES}</configuration>")
    world.run_until(lambda: bool(guest.recurring) and world.settled(), 60)
    world.run(1)
    return world, guest


def fenced(world: PerfectWorld) -> list[str]:
    return [name for host in world.hosts.values() for name in host.fencing]


def test_a_service_runs_on_a_guest_whose_host_has_the_connection() -> None:
    world, guest = cluster()
    assert list(guest.active) == ["d"]
    assert list(guest.links) == [f"n{node_id}" for node_id in world.holders("vm")]


def test_guest_whose_daemon_dies_is_restarted_without_a_fence_device() -> None:
    world, guest = cluster()
    starts = [host.operations.count("vm_start_0") for host in world.hosts.values()]
    guest.active.clear()
    world.remotes.daemon_dies(guest)
    world.run(60)
    assert sum(host.operations.count("vm_start_0") for host in world.hosts.values()) == sum(starts) + 1
    assert fenced(world) == []
    assert list(guest.active) == ["d"] and guest.operations.count("d_start_0") == 2


@pytest.mark.parametrize(("asked", "starts"), [("before", 2), ("after", 3)])
def test_the_fencing_of_a_guest_counts_unless_it_was_asked_for_before_its_start(asked: str, starts: int) -> None:
    world, guest = cluster()
    world.run(10)
    began = int(world.now)
    guest.active.clear()
    world.run(1)
    world.remotes.daemon_dies(guest)
    world.run(15)
    late = FencingTiming(new_boot_since=began if asked == "before" else int(world.now))
    for host in world.hosts.values():
        host.do(lambda core: core.fencing_notice("g1", "reboot", "n2", True, world.now, late))
    world.run(30)
    assert sum(host.operations.count("vm_start_0") for host in world.hosts.values()) == starts


def test_a_guest_that_is_lost_with_its_host_needs_no_fencing_of_its_own() -> None:
    world, guest = cluster()
    (host,) = world.holders("vm")
    world.crash(host)
    world.remotes.boot(guest)
    world.run(60)
    assert fenced(world) == [f"n{host}"]
    assert list(guest.active) == ["d"] and guest.operations.count("d_start_0") == 2
    assert list(guest.links) == [f"n{node_id}" for node_id in world.holders("vm")]


def test_guest_that_is_silent_while_its_host_rejoins_is_not_restarted() -> None:
    world, guest = cluster()
    world.fence_time = 1000.0
    host = world.freeze(world.holders("vm")[0])
    world.run(2)
    guest.alive, host.alive = False, True
    host.do(lambda core: core.cpg_members([(host.node_id, host.name)], world.now))  # it finds itself alone
    world.thaw(host)
    world.run(6)  # longer than a join waits for a keepalive reply, and shorter than the monitor's timeout
    guest.alive = True
    assert list(guest.links) == [host.name]
    world.run(10)
    assert "vm_stop_0" not in host.operations and "d_stop_0" not in guest.operations


BUNDLE = (
    '<resources><bundle id="B"><podman image="pcmk:x" replicas="2"/>'
    '<network control-port="3500" ip-range-start="10.0.0.50"/>'
    '<primitive id="s" class="ocf" provider="heartbeat" type="Dummy"/></bundle></resources>'
)


SERVICE = '<primitive id="d" class="ocf" provider="heartbeat" type="Dummy"/>'


def bundle(services: str = "") -> tuple[PerfectWorld, list[RemoteMachine]]:
    """Return three members that run a bundle of two replicas and the given `services`."""
    world = PerfectWorld(3, listed=True, scheduler=decide)
    nodes = [world.remotes.add(f"B-{number}") for number in (0, 1)]
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    device = '<primitive id="fence" class="stonith" type="fence_dummy"/>'
    resources = BUNDLE.replace("</resources>", f"{device}{services}</resources>")
    world.configure("configuration", f"<configuration>{OPTIONS}{resources}</configuration>")
    world.run(30)
    return world, nodes


def test_the_replicas_of_a_bundle_are_nodes_on_which_its_service_runs() -> None:
    world, nodes = bundle()
    assert [list(node.active) for node in nodes] == [["s"], ["s"]]
    for number, node in enumerate(nodes):
        assert list(node.links) == [f"n{node_id}" for node_id in world.holders(f"B-podman-{number}")]
    assert [(asked.address, asked.port) for asked in world.remotes.connects] == [
        ("10.0.0.50", 3500),
        ("10.0.0.51", 3500),
    ]


def replace_bundle(world: PerfectWorld, instead: str) -> None:
    configuration = etree.tostring(world.cib.find("configuration")).decode()
    begin, end = configuration.index("<bundle"), configuration.index("</bundle>") + len("</bundle>")
    text = configuration[:begin] + instead + configuration[end:]
    world._apply(1, AskCib(-1, "cib_replace", "configuration", None, 8), text.encode())


def run_in_order(world: PerfectWorld, nodes: list[RemoteMachine]) -> None:
    """Run the cluster and assert the stop order. A container's service cannot be stopped without its address."""
    for _ in range(1000):
        world.run(0.002)
        for number, node in enumerate(nodes):
            parts = [world.holders(f"B-{part}") for part in (f"podman-{number}", f"ip-10.0.0.5{number}")]
            there = [bool(node.active), *map(bool, parts)]
            assert there == sorted(there), "the service goes first, and the address last"
    world.run(30)
    assert fenced(world) == []


@pytest.mark.parametrize("services", ["", SERVICE])
def test_a_bundle_that_is_deleted_while_it_runs_is_stopped_in_order(services: str) -> None:
    world, nodes = bundle(services)
    replace_bundle(world, "")
    run_in_order(world, nodes)
    assert not any(node.active or node.links for node in nodes)
    assert not any(world.holders(f"B-{part}") for part in ("podman-0", "podman-1", "ip-10.0.0.50", "ip-10.0.0.51"))
    assert not world.cib.xpath("//node_state[@id<9]//lrm_resource[starts-with(@id, 'B-')]")


def test_a_bundle_that_gets_smaller_is_stopped_in_order() -> None:
    world, nodes = bundle()
    replace_bundle(world, BUNDLE.removeprefix("<resources>").removesuffix("</resources>").replace('"2"', '"1"'))
    run_in_order(world, nodes)
    assert [list(node.active) for node in nodes] == [["s"], []]
    assert not world.holders("B-podman-1") and not world.holders("B-ip-10.0.0.51")


def test_resource_removed_from_its_bundle_starts_only_after_stopping_there() -> None:
    world, nodes = bundle()
    replace_bundle(world, '<primitive id="s" class="ocf" provider="heartbeat" type="Dummy"/>')
    for _ in range(1000):
        world.run(0.002)
        assert not (world.holders("s") and any(node.active for node in nodes))
    world.run(30)
    assert len(world.holders("s")) == 1 and fenced(world) == []


def test_the_dc_does_not_abort_the_recovery_of_a_guest_for_having_deleted_its_history() -> None:
    """An abort would wait for all pending actions, including any slow start of another resource."""
    world, _ = cluster()
    lost = world.holders("vm")[0]
    world.crash(lost)
    world.run(30)
    assert world.holders("vm") not in ([], [lost])
    assert not [line for host in world.hosts.values() for line in host.log if "Resource operation removal" in line]


@pytest.mark.parametrize("discovery", ["always", "never"])
@pytest.mark.parametrize(("fencing", "seconds"), [("true", 0.5), ("false", 0.5), ("false", 10.0)])
def test_a_restart_of_the_hosts_controller_starts_nothing(fencing: str, seconds: float, discovery: str) -> None:
    world, guest = cluster()
    sticky = '<meta_attributes id="rd"><nvpair id="st" name="resource-stickiness" value="1000"/></meta_attributes>'
    world.configure("rsc_defaults", f"<rsc_defaults>{sticky}</rsc_defaults>")
    world.configure("crm_config", OPTIONS.replace("true", fencing))
    world.configure("constraints", PLACES.replace('"100"', f'"-10" resource-discovery="{discovery}"'))
    world.run(3)
    (host,) = world.holders("vm")
    world.crash(host, machine=False)
    world.at(seconds, lambda: world.start(host))
    world.run(40)
    operations = {operation for each in world.hosts.values() for operation in each.operations}
    assert not operations & {"d_start_0", "vm_start_0", "vm_stop_0"}
    assert list(guest.active) == ["d"] and guest.recurring and guest.operations.count("d_start_0") == 1
