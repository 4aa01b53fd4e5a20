"""The steps shared by `cluster migrate` and `cluster upgrade`: check, show the plan, confirm, run node by node."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Coroutine, Iterable, Iterator, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any, Protocol, TypeVar

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import CommandFailed, Note, failed
from hashell.client.host import Host, all_hosts, local_or_first, map_hosts
from hashell.client.voters import resource_hosts
from hashell.deploy.corosync.conf_updates import compare_files
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.progress_events import note
from hashell.deploy.rolling_upgrade import host_facts, main_loop, preflight, resume_state
from hashell.deploy.rolling_upgrade.health_checks import wait_healthy
from hashell.deploy.rolling_upgrade.host_facts import Facts
from hashell.deploy.rolling_upgrade.node_operation import NodeOperation, plan
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.version_skew import Release, version_skew_warnings
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, replace
from hashell.model import rolling_markers
from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.query.agent import is_fence_agent
from hashell.operations.context import Context
from hashell.operations.node_loss import confirm_switchovers
from hashell.settings import NodeSettings
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.problem_detection import NO_QUORUM, problems_of

T = TypeVar("T")
_SETTLE_SECONDS = 120.0
_POLL_SECONDS = 0.5


@dataclass(frozen=True)
class Job:
    """A rolling upgrade or migration: its settings, its per-node operation and its extra preflight checks."""

    ordered: RollingJob
    work: NodeOperation
    findings: Callable[[Cib, str, Sequence[Facts]], Iterable[Diagnostic]]  # checks the CIB, corosync.conf, hosts
    files: Callable[[Cib], Collection[Sequence[str]]] = lambda _: ()  # the files that the hosts must have
    alone: bool = False  # take the cluster-wide lock before the checks: several hosts may start this at once


@dataclass(frozen=True)
class Preflight:
    """The results of checking the hosts before a rolling upgrade or migration, including any blocking errors."""

    machines: Sequence[Facts]
    waiting: Sequence[Host]  # the nodes still to be processed
    steps: Sequence[str]  # descriptions of the steps on each node
    findings: Sequence[Diagnostic]

    @property
    def obstacles(self) -> list[Diagnostic]:
        return [one for one in self.findings if one.severity is Severity.ERROR]


class User(Protocol):
    """The front end through which the user reviews a rolling operation."""

    def show(self, found: Preflight) -> None:
        """Present the hosts, the planned steps and the findings."""

    def confirm(self, question: str) -> None:
        """Raise HashellError unless the user agrees."""


def member_hosts(context: Context) -> list[Host]:
    """Return the hosts that can run resources. Raises HashellError on an embedded cluster."""
    hosts = all_hosts(context.connection.environ())
    if hosts[0].settings.embedded:
        raise failed(
            "cannot upgrade or migrate node by node: embedded nodes share this host's installation of hashell",
            "to load a newly installed release, run `cluster restart`",
            reason="unsupported-on-embedded",
        )
    return resource_hosts(hosts)


def check_names(names: Sequence[str], hosts: Sequence[Host]) -> None:
    """Raise HashellError for an unknown node name."""
    known = [host.name for host in hosts]
    for name in names:
        if name not in known:
            raise failed(f"{name} is not a node of the cluster", f"nodes: {' '.join(known)}", reason="no-such-node")


def run_job(context: Context, hosts: list[Host], job: Job, user: User, *, begun: bool) -> ExitCode:
    """Start or resume a rolling operation. Raises HashellError if a check or a step fails."""
    here = next((host.name for host in hosts if host.local), "")
    with resume_state.lock_job(NodeSettings()), lock_node_list(context.tell, hosts) if job.alone else nullcontext():
        return _run_locked(context, hosts, replace(job, ordered=replace(job.ordered, by=here)), user, begun=begun)


def abort_job(
    context: Context, hosts: list[Host], begun: RollingJob | None, work: NodeOperation | None, user: User
) -> ExitCode:
    """Give up an unfinished rolling operation, after confirmation. Raises HashellError."""
    if begun is None and not rolling_markers.find_rolling_markers(context.cib().root):
        context.note("no upgrade or migration is unfinished")
        return ExitCode.OK
    user.confirm("This gives the operation up and returns all nodes to service as they are. Continue")
    with resume_state.lock_job(NodeSettings()):
        context.connection.count_change()
        main_loop.abort(context.tell, WatchedCluster(context), hosts, begun, work)
    context.note("the operation was aborted; nodes that were done stay as they are")
    return ExitCode.OK


def _run_locked(context: Context, hosts: list[Host], job: Job, user: User, *, begun: bool) -> ExitCode:
    cluster, settings, ordered, work = WatchedCluster(context), NodeSettings(), job.ordered, job.work
    if main_loop.is_interrupted(cluster, ordered):
        main_loop.finish_interrupted(context.tell, cluster, hosts, ordered, work, alone=job.alone)
        ordered = replace(ordered, turn="")
        job = replace(job, ordered=ordered)
    if begun:
        wait_healthy(context.tell, cluster, ordered.services)
    found = run_preflight(context, hosts, job)
    if not found.waiting and not begun:
        chosen = [Release(one.name, one.hashell) for one in found.machines if one.name in ordered.nodes]
        unlike = list(version_skew_warnings(chosen)) if ordered.work == rolling_markers.INSTALL else []
        context.tell(*unlike)
        done = "each node already runs its installed release" if unlike else "nothing is left to do"
        context.note(f"{' '.join(ordered.nodes)}: {done}")
        return ExitCode.OK
    user.show(found)
    if found.obstacles:
        raise failed(
            "the preflight checks failed, so nothing was changed",
            f"fix the errors above, then check again with: {ordered.words} --check",
            reason="cluster-unhealthy",
        )
    if not begun:
        user.confirm(f"Run these steps on {len(found.waiting)} node{'s' * (len(found.waiting) != 1)}")
        ordered = replace(ordered, services=sorted(cluster.services()))
        kept = resume_state.save_cib(settings, context.cib().root)
        note(context.tell, f"the current configuration was saved to {kept}")
    resume_state.write(settings, ordered)
    context.connection.count_change()
    main_loop.change_remaining_nodes(context.tell, cluster, hosts, ordered, work, alone=job.alone)
    context.note(f"{' '.join(ordered.nodes)}: all steps are done, and the cluster is healthy")
    return ExitCode.OK


# Preflight checks


def run_preflight(context: Context, hosts: list[Host], job: Job) -> Preflight:
    """Inspect the hosts and the cluster, and return the findings. Raises HashellError if a host is unreachable."""
    cluster, ordered, cib = WatchedCluster(context), job.ordered, Cib(context.connection.read_cib())
    needed, chosen = job.files(cib), [host for host in hosts if host.name in ordered.nodes]
    machines = map_hosts(hosts, lambda host: host_facts.gather_facts(host, needed))
    waiting = [host for host, done in zip(chosen, map_hosts(chosen, job.work.is_done)) if not done]
    waiting.sort(key=partial(main_loop.rank, cluster))
    conf = local_or_first(hosts).conf()
    findings = [
        *preflight.check_hosts([one for one in machines if one.name in ordered.nodes]),
        *(preflight.check_quorum(conf) if ordered.standby else []),
        *(_compare_files(context) if waiting else []),
        *preflight.check_configuration(cib),
        *job.findings(cib, conf, [one for one in machines if one.name in ordered.nodes]),
        *(_check_outages(cib, waiting) if ordered.standby else []),
        *_check_cluster_state(cluster, cib, ordered),
    ]
    steps = plan(cluster, waiting[0], job.work, ordered).lines()[1:] if waiting else []
    return Preflight(machines, waiting, steps, findings)


def _compare_files(context: Context) -> list[Diagnostic]:
    """Return the differences in keys and corosync.conf that would take effect when the nodes restart."""
    found: list[Diagnostic] = []
    try:
        compare_files(found.append, all_hosts(context.connection.environ()))
    except HashellError as error:
        found += error.diagnostics
    return found


def _check_outages(cib: Cib, waiting: Sequence[Host]) -> Iterator[Diagnostic]:
    """Yield an error for each node whose standby would stop resources that cannot run elsewhere."""
    from hashell.prediction.outages import predict_standby_outage

    for host in waiting:
        words = predict_standby_outage(cib.root, [host.name]).words()
        if words:
            yield CommandFailed(
                message=f"{host.name}: {words}",
                hint="use --maintenance to keep resources running in place",
                reason="services-would-stop",
            )


def _check_cluster_state(cluster: WatchedCluster, cib: Cib, ordered: RollingJob) -> Iterator[Diagnostic]:
    """Yield an error for each cluster health problem found before a rolling upgrade or migration.

    If an earlier run was interrupted on a node, yield only a note, because problems are then expected.
    """
    left = dict.fromkeys([*([ordered.turn] if ordered.turn else []), *rolling_markers.in_standby(cib.root)])
    if left:
        yield Note(message=f"the work on {' '.join(left)} was interrupted and will be finished first")
        return
    try:
        troubles = cluster.troubles()
    except HashellError as error:
        troubles = [error.diagnostics[0].text()]
    for trouble in troubles:
        yield CommandFailed(message=trouble, hint="`cluster health` shows details", reason="cluster-unhealthy")


class WatchedCluster:
    """Gives a procedure that works node by node the cluster's health and resource states (`MonitoredCluster`)."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        return self._context.run(work(self._context.cluster()))

    def node_state(self, name: str) -> str:
        return next((node.state for node in self._context.board().nodes if node.name == name), "unknown")

    def settle(self) -> ExitCode:
        """Wait until the cluster is idle, without progress messages, because a rolling operation waits many times."""
        self._context.disconnect()  # the node may have restarted, which breaks the connection
        deadline = time.monotonic() + _SETTLE_SECONDS
        while True:
            try:
                idle = self.ask(lambda cluster: cluster.wait_idle(max(1.0, deadline - time.monotonic())))
            except HashellError as error:
                if error.exit_code != ExitCode.DISCONNECT or time.monotonic() > deadline:
                    raise
                time.sleep(_POLL_SECONDS)
            else:
                return ExitCode.OK if idle else ExitCode.TIMEOUT

    def troubles(self) -> Sequence[str]:
        board = self._context.board()
        # Stopped resources are checked separately (`missing`). The node being worked on gets no exemption here.
        found = problems_of(replace(board, rolling_steps=()))
        severe = [each.what for each in found if each.severe and (not each.down or each.state == NO_QUORUM)]
        return [*severe, *(f"{node.name} is joining" for node in board.nodes if node.state == "pending")]

    def services(self) -> frozenset[str]:
        return _names(self._context.board(), lambda resource: bool(resource.nodes) and resource.managed)

    def movable(self, node: str) -> frozenset[str]:
        return _names(self._context.board(), lambda resource: node in resource.nodes and resource.managed)

    def check_standby(self, node: str) -> None:
        confirm_switchovers(self._context, self._context.connection.read_cib(), [node])

    def missing(self, names: Collection[str]) -> Sequence[str]:
        """Return the named resources that are not running, except those that were deleted or stopped on purpose."""
        board = self._context.board()
        wanted = _names(board, lambda resource: resource.target_role.lower() != "stopped")
        running = _names(board, lambda resource: bool(resource.nodes))
        return sorted(wanted.intersection(names) - running)


def _names(board: Board, wanted: Callable[[ResourceView], bool]) -> frozenset[str]:
    """Return the ids of the primitives that match a predicate, excluding fence devices.

    Clone instance numbers are removed.
    """
    primitives = (each for each in board.resources if each.kind == "primitive" and not is_fence_agent(each.agent))
    return frozenset(each.id.partition(":")[0] for each in primitives if wanted(each))
