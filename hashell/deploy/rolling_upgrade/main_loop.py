"""The main loop of a rolling upgrade or migration, which processes one node at a time.

It continues only while the cluster is healthy. An interrupted run can be resumed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import partial

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import failed
from hashell.client.host import Host, local_or_first, map_hosts
from hashell.deploy.local_cluster import MEMBER_STATES
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.rolling_upgrade import node_modes, resume_state, stack_control
from hashell.deploy.rolling_upgrade.health_checks import MonitoredCluster, wait_healthy, wait_online
from hashell.deploy.rolling_upgrade.node_operation import NodeOperation, describe_return, plan
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.setup_plan import execute_plan
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model import rolling_markers
from hashell.model.diagnostics import HashellError
from hashell.model.operation.possibly_active import has_joined, list_possibly_active
from hashell.model.query import CibQuery
from hashell.model.query.fencing import relies_on_reset
from hashell.model.rolling_markers import RollingMarker


def finish_interrupted(
    progress: ProgressCallback,
    cluster: MonitoredCluster,
    hosts: Sequence[Host],
    ordered: RollingJob,
    work: NodeOperation,
    *,
    alone: bool = False,
) -> None:
    """Finish upgrading or migrating any node that an interrupted run left half done. Raises HashellError.

    The interrupted run may have been started on another host. Call this before checking the cluster's health, because
    the half-done node may be down.

    This takes the cluster-wide lock on the node list. A caller that already holds that lock must pass `alone=True`.
    """
    with _report_on_failure(progress, hosts, ordered, work), _lock(progress, hosts, alone):
        for host in hosts:
            if host.name == ordered.turn:
                _finish(progress, cluster, host, hosts, ordered, work)
        left = cluster.ask(_nodes_marked_standby)
        for host in hosts:
            if host.name in left:
                _finish(progress, cluster, host, hosts, ordered, work)


def _lock(progress: ProgressCallback, hosts: Sequence[Host], alone: bool) -> AbstractContextManager[None]:
    return nullcontext() if alone else lock_node_list(progress, hosts)


def _finish(
    progress: ProgressCallback,
    cluster: MonitoredCluster,
    host: Host,
    hosts: Sequence[Host],
    ordered: RollingJob,
    work: NodeOperation,
) -> None:
    note(progress, f"{host.name}: resuming the interrupted migration or upgrade of this node first")
    if stack_control.query_units(host).stack is stack_control.HASHELL and not work.is_done(host):
        _check_peers(cluster, host)
    _change_node(progress, cluster, host, hosts, ordered, work)


def _check_peers(cluster: MonitoredCluster, host: Host) -> None:
    """Raise HashellError if the stop of a node may wait for nodes that are down, because it cannot be cancelled."""
    try:
        cib = cluster.ask(lambda one: one.cib())
    except HashellError:  # the local node may be the one that needs the repair
        return
    if not _is_guarded_maintenance(cib):
        return
    peers = (node.get("uname", "") for node in cib.iterfind("configuration/nodes/node") if node.get("type") != "remote")
    absent = " ".join(name for name in peers if name != host.name and cluster.node_state(name) not in MEMBER_STATES)
    if absent:
        raise failed(
            f"cannot stop {host.name} in maintenance mode: {absent} would miss the stop, "
            "and could start its resources a second time",
            f"start or remove {absent} first",
            reason="node-not-online",
        )


def _is_guarded_maintenance(cib: etree._Element) -> bool:
    """Return whether a stop leaves resources running, and ends the watchdog or sbd on which fencing relies."""
    query = CibQuery(cib)
    return query.options().flag("maintenance-mode") and relies_on_reset(query)


def _check_maintenance_may_end(cluster: MonitoredCluster) -> None:
    """Raise HashellError if a node that was stopped in the operation's maintenance mode has not returned.

    Its resources are still running. Pacemaker would count it as reset, and so would hashell if it ran Pacemaker.
    """
    cib = cluster.ask(lambda one: one.cib())
    if not (rolling_markers.in_maintenance(cib) and _is_guarded_maintenance(cib)):
        return
    states = cib.iterfind("status/node_state[@expected='down']")
    names = [state.get("uname", "") for state in states if not has_joined(state) and list_possibly_active(state)]
    if names:
        raise failed(
            f"cannot end maintenance mode: {' '.join(names)} stopped with running resources, "
            "which could start a second time",
            f"start that node; or make sure that its host is off, then: node clearstate {names[0]}",
            reason="node-not-online",
        )


def is_interrupted(cluster: MonitoredCluster, ordered: RollingJob) -> bool:
    """Return whether a rolling operation has left a node half changed. Another host may still be working on it."""
    return bool(ordered.turn or cluster.ask(_nodes_marked_standby))


def change_remaining_nodes(
    progress: ProgressCallback,
    cluster: MonitoredCluster,
    hosts: Sequence[Host],
    ordered: RollingJob,
    work: NodeOperation,
    *,
    alone: bool = False,
) -> None:
    """Upgrade or migrate the requested nodes one at a time, skipping those that are already done.

    `hosts` must list all hosts of the cluster. Set `alone` if the caller already holds the lock against concurrent
    changes to the node list. Raises HashellError.
    """
    with _report_on_failure(progress, hosts, ordered, work), _lock(progress, hosts, alone):
        with _maintenance(progress, cluster, ordered):
            for host in _pending_hosts(cluster, hosts, ordered, work):
                wait_healthy(progress, cluster, ordered.services)
                _change_node(progress, cluster, host, hosts, ordered, work)
            wait_healthy(progress, cluster, ordered.services)
        resume_state.end(local_or_first(hosts).settings)


@contextmanager
def _report_on_failure(
    progress: ProgressCallback, hosts: Sequence[Host], ordered: RollingJob, work: NodeOperation
) -> Iterator[None]:
    """Wrap a rolling upgrade or migration so that an error or Ctrl-C reports node states and how to go on."""
    try:
        yield
    except (HashellError, KeyboardInterrupt):
        state = f"{describe(hosts)}; {_describe_progress(hosts, ordered, work)}"
        warn(progress, state, f"to resume: {ordered.words}; to give up: {ordered.abort_words}")
        raise


def _describe_progress(hosts: Sequence[Host], ordered: RollingJob, work: NodeOperation) -> str:
    """Return one line that states on which of the requested nodes a rolling operation is done."""

    def inspect(host: Host) -> str:
        with suppress(HashellError):
            return "done" if work.is_done(host) else "not done"
        return "unknown"

    chosen = [host for host in hosts if host.name in ordered.nodes]
    states = [inspect(host) for host in chosen]
    return "; ".join(
        f"{state}: {' '.join(host.name for host, own in zip(chosen, states) if own == state)}"
        for state in sorted(set(states))
    )


def abort(
    progress: ProgressCallback,
    cluster: MonitoredCluster,
    hosts: Sequence[Host],
    ordered: RollingJob | None,
    work: NodeOperation | None,
) -> None:
    """Give up a rolling operation, and return the node that it was changing to service. Raises HashellError.

    Finished nodes stay as they are. Without `ordered`, the operation was started on another host, and only its markers
    in the CIB are known.
    """
    with lock_node_list(progress, hosts):
        turn = ordered.turn if ordered is not None else ""
        # The local node may be the stopped one, so it is started before the CIB is read.
        for host in hosts:
            if host.name == turn:
                _revive(progress, cluster, host, work)
        marked = cluster.ask(_nodes_marked_standby)
        for host in hosts:
            if host.name in marked and host.name != turn:
                _revive(progress, cluster, host, None)
        cluster.settle()
        _check_maintenance_may_end(cluster)
        cluster.ask(lambda one: one.change(node_modes.end_all))
        if ordered is not None and work is not None:
            note(progress, _describe_progress(hosts, ordered, work))
        resume_state.end(local_or_first(hosts).settings)


def _revive(progress: ProgressCallback, cluster: MonitoredCluster, host: Host, work: NodeOperation | None) -> None:
    """Start a node that a rolling operation left stopped. A failure is only a warning, because the host may be lost."""
    try:
        units = stack_control.query_units(host)
        if units.stack is None and work is not None:
            work.undo(host)
        elif units.stack is None:
            stack_control.start(host, units.starting or stack_control.HASHELL)
        wait_online(cluster, host.name)
    except HashellError as error:
        warn(progress, error.diagnostics[0].text(), f"repair that host, then: cluster start {host.name}")
    else:
        note(progress, describe_return(host.name, work))


def _change_node(
    progress: ProgressCallback,
    cluster: MonitoredCluster,
    host: Host,
    hosts: Sequence[Host],
    ordered: RollingJob,
    work: NodeOperation,
) -> None:
    """Upgrade or migrate one node, saving progress before and after so that an interrupted run can resume."""
    settings = local_or_first(hosts).settings
    resume_state.write(settings, replace(ordered, turn=host.name))
    try:
        execute_plan(plan(cluster, host, work, ordered), progress)
    except (HashellError, KeyboardInterrupt):
        # After a complete rollback, the next attempt goes through the checks again before it touches the node.
        with suppress(HashellError):
            is_back = stack_control.query_units(host).runs_exclusively(work.before(host))
            if is_back and host.name not in cluster.ask(_nodes_marked_standby):
                resume_state.write(settings, replace(ordered, turn=""))
        raise
    resume_state.write(settings, replace(ordered, turn=""))
    note(progress, f"{host.name}: {work.what}; the node is back online")


async def _nodes_marked_standby(cluster: Cluster) -> list[str]:
    return rolling_markers.in_standby(await cluster.cib())


def rank(cluster: MonitoredCluster, host: Host) -> tuple[int, bool]:
    """Return a host's sort key for a rolling upgrade: hosts with fewer movable resources go first.

    This order minimizes resource moves. Among equals, the local host goes last.
    """
    return len(cluster.movable(host.name)), host.local


def _pending_hosts(
    cluster: MonitoredCluster, hosts: Sequence[Host], ordered: RollingJob, work: NodeOperation
) -> Iterator[Host]:
    """Yield the hosts that a rolling operation has yet to change, those with the fewest resources first."""
    left = [host for host in hosts if host.name in ordered.nodes and not work.is_done(host)]
    while left:
        host = min(left, key=partial(rank, cluster))
        left.remove(host)
        yield host


@contextmanager
def _maintenance(progress: ProgressCallback, cluster: MonitoredCluster, ordered: RollingJob) -> Iterator[None]:
    """Hold the cluster in maintenance mode for the `with` block of a rolling upgrade or migration.

    A job that puts nodes in standby needs no maintenance mode. For such a job, only end any maintenance mode that an
    interrupted run left behind.
    """

    def change(edit: Callable[[Cib], object]) -> None:
        cluster.settle()
        cluster.ask(lambda one: one.change(edit))

    def end() -> None:
        cluster.settle()  # until the CIB shows a stop or a return that has just happened
        _check_maintenance_may_end(cluster)
        change(node_modes.end_maintenance)
        note(progress, "maintenance mode is off again")

    if ordered.standby:
        if rolling_markers.in_maintenance(cluster.ask(lambda one: one.cib())):
            end()
        yield
        return
    change(partial(node_modes.set_maintenance, turn=RollingMarker("", ordered.work, ordered.by)))
    note(progress, "the cluster is in maintenance mode: resources keep running but are not recovered")
    try:
        yield
    except BaseException:
        try:
            end()
        except HashellError as error:  # it must not hide the failure of the operation
            warn(progress, error.diagnostics[0].text(), error.diagnostics[0].remedy())
        raise
    end()


def describe(hosts: Sequence[Host]) -> str:
    """Return one line that states for each host whether it runs hashell or Pacemaker, or is down."""

    def one(host: Host) -> str:
        with suppress(HashellError):
            stack = stack_control.query_units(host).stack
            return f"{host.name} {f'runs {stack.title}' if stack is not None else 'is stopped'}"
        return f"{host.name} is unreachable"

    return ", ".join(map_hosts(hosts, one))
