"""The steps shared by `cluster migrate` and `cluster upgrade`: check, show the plan, confirm, run node by node."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import nullcontext
from functools import partial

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
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.outages import confirm_switchovers
from hashell.shell.commands.cluster.session_cluster import SessionCluster
from hashell.shell.session import Session
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.problem_detection import NO_QUORUM, problems_of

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
class _Preflight:
    """The results of checking the hosts before a rolling upgrade or migration, including any blocking errors."""

    machines: Sequence[Facts]
    waiting: Sequence[Host]  # the nodes still to be processed
    steps: Sequence[str]  # descriptions of the steps on each node
    findings: Sequence[Diagnostic]

    @property
    def obstacles(self) -> list[Diagnostic]:
        return [one for one in self.findings if one.severity is Severity.ERROR]


def member_hosts(session: Session) -> list[Host]:
    """Return the hosts that can run resources. Raises HashellError on an embedded cluster."""
    hosts = all_hosts(session.environ())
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


def check_job(session: Session, hosts: list[Host], job: Job, form: str) -> ExitCode:
    """Check whether a rolling upgrade or migration can start, and print the results without changing anything."""
    found = _run_preflight(session, WatchedCluster(session), hosts, job)
    _show(session, found, job, form)
    if found.obstacles:
        return ExitCode.ERROR
    if form != "json":
        session.note("the checks passed" if found.waiting else "nothing is left to do")
    return ExitCode.OK


def run_job(session: Session, hosts: list[Host], job: Job, *, begun: bool) -> ExitCode:
    """Start or resume a rolling operation. Raises HashellError if a check or a step fails."""
    here = next((host.name for host in hosts if host.local), "")
    with resume_state.lock_job(NodeSettings()), lock_node_list(session.tell, hosts) if job.alone else nullcontext():
        return _run_locked(session, hosts, replace(job, ordered=replace(job.ordered, by=here)), begun=begun)


def abort_job(session: Session, hosts: list[Host], begun: RollingJob | None, work: NodeOperation | None) -> ExitCode:
    """Give up an unfinished rolling operation, after confirmation. Raises HashellError."""
    if begun is None and not rolling_markers.find_rolling_markers(session.cib().root):
        session.note("no upgrade or migration is unfinished")
        return ExitCode.OK
    session.confirm("This gives the operation up and returns all nodes to service as they are. Continue")
    with resume_state.lock_job(NodeSettings()):
        session.connection.count_change()
        main_loop.abort(session.tell, WatchedCluster(session), hosts, begun, work)
    session.note("the operation was aborted; nodes that were done stay as they are")
    return ExitCode.OK


def _run_locked(session: Session, hosts: list[Host], job: Job, *, begun: bool) -> ExitCode:
    cluster, settings, ordered, work = WatchedCluster(session), NodeSettings(), job.ordered, job.work
    if main_loop.is_interrupted(cluster, ordered):
        main_loop.finish_interrupted(session.tell, cluster, hosts, ordered, work, alone=job.alone)
        ordered = replace(ordered, turn="")
        job = replace(job, ordered=ordered)
    if begun:
        wait_healthy(session.tell, cluster, ordered.services)
    found = _run_preflight(session, cluster, hosts, job)
    if not found.waiting and not begun:
        chosen = [Release(one.name, one.hashell) for one in found.machines if one.name in ordered.nodes]
        unlike = list(version_skew_warnings(chosen)) if ordered.work == rolling_markers.INSTALL else []
        session.tell(*unlike)
        done = "each node already runs its installed release" if unlike else "nothing is left to do"
        session.note(f"{' '.join(ordered.nodes)}: {done}")
        return ExitCode.OK
    _show(session, found, job, "text")
    if found.obstacles:
        raise failed(
            "the preflight checks failed, so nothing was changed",
            f"fix the errors above, then check again with: {ordered.words} --check",
            reason="cluster-unhealthy",
        )
    if not begun:
        session.confirm(f"Run these steps on {len(found.waiting)} node{'s' * (len(found.waiting) != 1)}")
        ordered = replace(ordered, services=sorted(cluster.services()))
        kept = resume_state.save_cib(settings, session.cib().root)
        note(session.tell, f"the current configuration was saved to {kept}")
    resume_state.write(settings, ordered)
    session.connection.count_change()
    main_loop.change_remaining_nodes(session.tell, cluster, hosts, ordered, work, alone=job.alone)
    session.note(f"{' '.join(ordered.nodes)}: all steps are done, and the cluster is healthy")
    return ExitCode.OK


# Preflight checks


def _run_preflight(session: Session, cluster: WatchedCluster, hosts: list[Host], job: Job) -> _Preflight:
    """Inspect the hosts and the cluster, and return the findings. Raises HashellError if a host is unreachable."""
    ordered, cib = job.ordered, Cib(session.connection.read_cib())
    needed, chosen = job.files(cib), [host for host in hosts if host.name in ordered.nodes]
    machines = map_hosts(hosts, lambda host: host_facts.gather_facts(host, needed))
    waiting = [host for host, done in zip(chosen, map_hosts(chosen, job.work.is_done)) if not done]
    waiting.sort(key=partial(main_loop.rank, cluster))
    conf = local_or_first(hosts).conf()
    findings = [
        *preflight.check_hosts([one for one in machines if one.name in ordered.nodes]),
        *(preflight.check_quorum(conf) if ordered.standby else []),
        *(_compare_files(session) if waiting else []),
        *preflight.check_configuration(cib),
        *job.findings(cib, conf, [one for one in machines if one.name in ordered.nodes]),
        *(_check_outages(cib, waiting) if ordered.standby else []),
        *_check_cluster_state(cluster, cib, ordered),
    ]
    steps = plan(cluster, waiting[0], job.work, ordered).lines()[1:] if waiting else []
    return _Preflight(machines, waiting, steps, findings)


def _compare_files(session: Session) -> list[Diagnostic]:
    """Return the differences in keys and corosync.conf that would take effect when the nodes restart."""
    found: list[Diagnostic] = []
    try:
        compare_files(found.append, all_hosts(session.environ()))
    except HashellError as error:
        found += error.diagnostics
    return found


def _check_outages(cib: Cib, waiting: Sequence[Host]) -> Iterator[Diagnostic]:
    """Yield an error for each node whose standby would stop resources that cannot run elsewhere."""
    from hashell.status.simulation.outages import predict_standby_outage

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


# Output


def _show(session: Session, found: _Preflight, job: Job, form: str) -> None:
    names = [host.name for host in found.waiting]
    if form == "json":
        answer = {
            "work": job.ordered.work,
            "nodes": [_as_json(one) for one in found.machines],
            "waiting": names,
            "steps": [step.strip() for step in found.steps],
            "findings": [one.as_json() for one in found.findings],
        }
        session.out(json.dumps(answer, indent=2, default=str))
        return
    for one in found.machines:
        stack = one.services.stack
        installed = ", ".join(f"{title} {release}" for title, release in one.releases if release)
        state = f"runs {stack.title}" if stack is not None else "is stopped"
        session.out(f"{one.name} {state}; installed: {installed or 'nothing'}")
    if names:
        session.out(f"Steps for {', '.join(names)}, one node at a time while the cluster stays healthy:")
        session.out("\n".join(found.steps))
    session.tell(*found.findings)


def _as_json(machine: Facts) -> dict[str, object]:
    stack = machine.services.stack
    return {
        "name": machine.name,
        "runs": stack.name if stack is not None else None,
        **{title.lower(): release for title, release in machine.releases},
        "free_mib": machine.free,
    }


# Cluster health and resource location checks used during a rolling upgrade or migration.


class WatchedCluster(SessionCluster):
    """Gives a rolling upgrade or migration the cluster's health and resource states, through a shell session."""

    def settle(self) -> ExitCode:
        """Wait until the cluster is idle, without progress messages, because a rolling operation waits many times."""
        self._session.end_line()  # the node may have restarted, which breaks the connection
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
        board = self._session.board()
        # Stopped resources are checked separately (`missing`). The node being worked on gets no exemption here.
        found = problems_of(replace(board, rolling_steps=()))
        severe = [each.what for each in found if each.severe and (not each.down or each.state == NO_QUORUM)]
        return [*severe, *(f"{node.name} is joining" for node in board.nodes if node.state == "pending")]

    def services(self) -> frozenset[str]:
        return _names(self._session.board(), lambda resource: bool(resource.nodes) and resource.managed)

    def movable(self, node: str) -> frozenset[str]:
        return _names(self._session.board(), lambda resource: node in resource.nodes and resource.managed)

    def check_standby(self, node: str) -> None:
        confirm_switchovers(self._session, self._session.connection.read_cib(), [node])

    def missing(self, names: Collection[str]) -> Sequence[str]:
        """Return the named resources that are not running, except those that were deleted or stopped on purpose."""
        board = self._session.board()
        wanted = _names(board, lambda resource: resource.target_role.lower() != "stopped")
        running = _names(board, lambda resource: bool(resource.nodes))
        return sorted(wanted.intersection(names) - running)


def _names(board: Board, wanted: Callable[[ResourceView], bool]) -> frozenset[str]:
    """Return the ids of the primitives that match a predicate, excluding fence devices.

    Clone instance numbers are removed.
    """

    def found() -> Iterator[str]:
        for resource in board.resources:
            if resource.kind == "primitive" and not is_fence_agent(resource.agent) and wanted(resource):
                yield resource.id.partition(":")[0]

    return frozenset(found())
