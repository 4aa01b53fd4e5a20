"""The plan for one node of a rolling operation: move resources away, stop, change and rejoin.

Each step inspects the host and does only what remains, so the same steps finish an interrupted change. A failed change
is rolled back.
"""

from __future__ import annotations

from functools import partial
from typing import Protocol

from hashell.client.host import Host
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.rolling_upgrade import node_modes, stack_control
from hashell.deploy.rolling_upgrade.health_checks import MonitoredCluster, wait_drained, wait_online
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.stack_control import Stack
from hashell.deploy.setup_plan import Plan, Step
from hashell.model.rolling_markers import RollingMarker


class NodeOperation(Protocol):
    """The change that a rolling operation applies to each host while its node is stopped."""

    what: str  # description for the user
    remains: str  # what `undo` leaves changed, or ""

    def after(self, host: Host) -> Stack:
        """Return the cluster stack (hashell or Pacemaker) that the host runs after this operation."""

    def before(self, host: Host) -> Stack:
        """Return the cluster stack (hashell or Pacemaker) that the host runs if its upgrade or migration is undone."""

    def is_done(self, host: Host) -> bool:
        """Return whether a host has already been upgraded or migrated and its node is running. Raises HashellError."""

    def prepare(self, host: Host, progress: ProgressCallback) -> None:
        """Prepare a host for its upgrade or migration while its node is still running. Raises HashellError."""

    def do(self, host: Host, progress: ProgressCallback) -> None:
        """Stop a host's node, upgrade or migrate it, and start it again. Raises HashellError.

        Implementations must be safe to repeat.
        """

    def undo(self, host: Host) -> None:
        """Roll back a host's upgrade or migration, even if it was only partly applied. Raises HashellError."""


def plan(cluster: MonitoredCluster, host: Host, work: NodeOperation, ordered: RollingJob) -> Plan:
    """Return the steps that upgrade or migrate one node of a running cluster.

    Its resources are moved away first, unless maintenance mode is used.
    """
    name, standby = host.name, ordered.standby
    turn = RollingMarker(name, ordered.work, ordered.by)
    come_back = partial(_end_standby, cluster, name)
    leave = Step("its services move to other nodes", partial(_drain_node, cluster, host, work, turn), come_back)
    change = Step(
        f"it stops, {work.what}, and it starts again",
        partial(_change, cluster, host, work),
        partial(_roll_back, cluster, host, work),
    )
    # An interrupted run may have left the node in standby, even if this run does not use standby.
    end = Step("services may run on it again" if standby else "", lambda _: come_back())
    return Plan(
        [],
        [leave, change, end] if standby else [change, end],
        f"{name}:",
        [Step("", partial(work.prepare, host))],
        rolled_back=describe_return(name, work),
    )


def describe_return(name: str, work: NodeOperation | None) -> str:
    """Return the report that a node is back after a failed or aborted change, and of what remains of the change."""
    return f"{name} is back in the cluster" + (f"; {work.remains}" if work is not None and work.remains else "")


def _drain_node(
    cluster: MonitoredCluster, host: Host, work: NodeOperation, turn: RollingMarker, progress: ProgressCallback
) -> None:
    """Put a node in standby before its upgrade or migration, and wait for its resources to move away.

    Do nothing if its cluster services are stopped, or if it has already been upgraded or migrated.
    """
    if stack_control.query_units(host).stack is None or work.is_done(host):
        return
    name = host.name
    cluster.check_standby(name)
    if cluster.movable(name):
        note(progress, f"{name}: moving its resources to other nodes")
    cluster.ask(lambda one: one.change(lambda cib: node_modes.set_standby(cib, turn)))
    wait_drained(cluster, name)


def _end_standby(cluster: MonitoredCluster, name: str) -> None:
    cluster.settle()
    cluster.ask(lambda one: one.change(lambda cib: node_modes.end_standby(cib, name)))


def _change(cluster: MonitoredCluster, host: Host, work: NodeOperation, progress: ProgressCallback) -> None:
    if not work.is_done(host):
        note(progress, f"{host.name}: stopping the node; {work.what}")
        work.do(host, progress)
    wait_online(cluster, host.name)


def _roll_back(cluster: MonitoredCluster, host: Host, work: NodeOperation) -> None:
    """Undo a node's failed upgrade or migration, and wait for the node to rejoin the cluster.

    Do nothing if a migration failed so early that the node still runs its previous cluster software (Pacemaker or
    hashell).
    """
    if work.before(host) is not work.after(host) and stack_control.query_units(host).runs_exclusively(
        work.before(host)
    ):
        return
    work.undo(host)
    wait_online(cluster, host.name)
