"""Scripted races whose windows are too narrow for random faults. Each begins in a calm cluster with leases."""

from __future__ import annotations

from hashell.model.cib.document import CallOption
from hashell.stack.crmd.graph.in_flight import FencingRequest
from hashell.stack.wire.cib import messages
from tests.simulation.cluster import Cluster
from tests.simulation.node import Node


def return_with_late_lease_report(cluster: Cluster) -> None:
    """An unfenced node returns with its virtual IP, and its controller learns late that the lease has expired."""
    former = next(node for node in cluster.nodes.values() if "vip" in node.machine.active)
    controller = former.processes["crmd"]
    cluster.slow, cluster.power.failing = 0.0, 1.0
    cluster.judge.touch(former.id)
    controller.freeze(4.0)  # otherwise it would stop the address for lack of quorum
    cluster.net.partition(tuple(id for id in cluster.net.members if id != former.id))
    cluster.net.run(3.9)
    controller.leases.delay = 0.4
    cluster.net.heal()
    cluster.net.run(5.0)
    controller.leases.delay = 0.0


def _delete_preferences(cluster: Cluster, dc: Node) -> None:
    """Delete a race's constraints, which in later rounds would move resources off nodes that have had no trouble."""
    path, options = "//rsc_location[starts-with(@id, 'prefer-')]", CallOption.XPATH | CallOption.MULTIPLE
    cluster.ask_cib(dc.id, messages.command("cib_delete", section=path, options=options))


def _plan_failover(cluster: Cluster, dc: Node, lost: Node, successor: Node) -> None:
    """Move the virtual IP to `lost`, and wait for a failover plan that gives it to `successor`."""
    cluster.slow = 0.0
    cluster.judge.touch(*cluster.net.members)
    for node, score in ((lost, 20000), (successor, 10000)):
        rule = f'<rsc_location id="prefer-{node.name}" rsc="vip" node="{node.name}" score="{score}"/>'
        cluster.configure(dc.id, "constraints", rule)
    cluster.net.run(10.0)


def schedule_before_planned_start_is_recorded(cluster: Cluster) -> None:
    """The DC places the virtual IP elsewhere while the CIB does not yet show its start from a failover plan."""
    dc, lost, successor, *_ = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    _plan_failover(cluster, dc, lost, successor)
    lost.power_off()
    executor = successor.processes["crmd"].core.lrm
    cluster.net.run_until(lambda: executor.state.find_pending_start("vip") is not None, 3.0)
    successor.processes["cib"].freeze(1.5)
    dc.processes["schedulerd"].freeze(0.3)
    cluster.set_standby(successor, True, dc.id)
    cluster.net.run(4.0)
    _delete_preferences(cluster, dc)


def lose_node_with_outdated_plan(cluster: Cluster) -> None:
    """The planned successor goes into standby, and the virtual IP's node is lost before the plan is recomputed."""
    dc, lost, successor, *_ = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    _plan_failover(cluster, dc, lost, successor)
    dc.processes["schedulerd"].freeze(3.0)
    cluster.set_standby(successor, True, dc.id)
    cluster.net.run(0.4)
    cluster.judge.spared = successor
    lost.power_off()
    cluster.net.run(5.0)
    cluster.judge.spared = None
    _delete_preferences(cluster, dc)


def read_cib_around_slow_fencing(cluster: Cluster) -> None:
    """The CIB shows a loss before the fence device acts, and the fencing before the node returns."""
    dc, lost, *_ = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    cluster.judge.touch(lost.id)
    cluster.power.delay = 5.0
    cluster.power.wrecks.append(lost)
    lost.power_off()
    for seconds, condition in ((4.0, "@in_ccm='0' and @crmd='0'"), (8.0, "@expected='down' and not(.//lrm_rsc_op)")):
        cluster.net.run(seconds)
        if not dc.processes["cib"].core.document.xpath(f"status/node_state[@uname='{lost.name}'][{condition}]"):
            cluster.violated(f"the CIB does not show {lost.name} with {condition}")


def elect_with_alternating_pauses(cluster: Cluster) -> None:
    """The DC is lost, and two candidates run only in turns. They must never be DC at the same time."""
    dc, *others = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    candidates = [node.processes["crmd"] for node in cluster.random.sample(others, 2)]
    cluster.judge.touch(*cluster.net.members)
    dc.power_off()
    for paused in candidates:
        paused.freeze(2.0)
        if cluster.net.run_until(lambda: all(each.core.ctx.is_dc for each in candidates), 1.9):
            cluster.violated(f"{[each.node.name for each in candidates]} are DC at once")


def _runs_fence_device(node: Node) -> bool:
    device = node.processes["crmd"].core.lrm.state.resources.get("power")
    return device is not None and device.active


def hang_before_earlier_fencing_is_reported(cluster: Cluster) -> None:
    """A fenced node returns, starts a resource and hangs. The device reports the reboot after the DC's second request.

    That result must not answer the second request, because the resource is still active. The DC sends the request only
    after waiting for the node to boot, and `loss_before_the_answer` does not withhold the result for that long.
    """
    dc, *others = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    # If the device had to move, its start would wait for the withheld result and hold up the DC.
    lost = next(node for node in others if not _runs_fence_device(node))
    requests = dc.processes["crmd"].core.te.in_flight[FencingRequest]
    cluster.slow = 0.0
    cluster.judge.touch(*cluster.net.members)
    cluster.configure(dc.id, "constraints", f'<rsc_location id="prefer-a" rsc="a" node="{lost.name}" score="20000"/>')
    cluster.net.run(3.0)
    cluster.power.untold = []
    lost.power_off()
    if not cluster.net.run_until(lambda: "a" in lost.machine.active, 25.0):
        cluster.violated(f"{lost.name} does not start a after its reboot")
    cluster.net.run(1.0)
    lost.freeze(45.0)
    if not cluster.net.run_until(lambda: len(requests) == 2, 35.0):
        cluster.violated(f"the DC does not request a second fencing of {lost.name}")
    cluster.net.run(1.0)
    cluster.power.release_results()
    cluster.net.run(5.0)
    _delete_preferences(cluster, dc)


RACES = {
    race.__name__: race
    for race in (
        return_with_late_lease_report,
        schedule_before_planned_start_is_recorded,
        lose_node_with_outdated_plan,
        read_cib_around_slow_fencing,
        elect_with_alternating_pauses,
        hang_before_earlier_fencing_is_reported,
    )
}
