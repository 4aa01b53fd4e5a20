"""Health checks of the fencing configuration and its timeouts."""

from __future__ import annotations

from collections.abc import Iterator
from math import ceil

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.fencing.devices import find_agent_delays, find_unknown_devices
from hashell.client.fencing.duration import read_fencing_duration
from hashell.client.host import Host, map_hosts
from hashell.client.timing_report import check_timing, read_node_timing
from hashell.deploy.sbd.node_name import find_wrong_name
from hashell.grammar.checks.fence_race import RACE, has_fence_race
from hashell.grammar.editable_cib import Cib
from hashell.health.context import Context
from hashell.health.results import CIB, Check, State, conclude
from hashell.model.agent_metadata import AgentMetadata
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_proofs import read_proofs
from hashell.model.hints import Advice
from hashell.model.query.fencing import SBD_AGENTS, find_fence_devices, has_fence_device, has_watchdog_fencing
from hashell.model.timing.checks import TimingSettings, UnsafeTiming, read_settings
from hashell.model.values.dates import format_local_time
from hashell.status.dashboard.fencing_problems import nodes_with_failed_devices
from hashell.workloads.checks import check_write_timeout, describe_unchecked, read_write_timeouts
from hashell.workloads.needs import Primary, find_primaries


def check_fencing(context: Context) -> Iterator[Check]:
    """Check that a fencing method is configured, and whether two nodes could fence each other at once.

    Individual nodes that cannot be fenced are reported by the status check instead.
    """
    board = context.board
    if has_fence_device(context.query):
        if not board.unfenced and not nodes_with_failed_devices(board):
            yield Check("fencing", State.OK, "each node has a fencing device", examined=CIB)
    elif not has_watchdog_fencing(context.query):
        yield Check("fencing", State.PROBLEM, "no fencing device is defined", "see `help Fencing`")
    elif board.stonith_enabled and not board.without_watchdog:
        yield Check("fencing", State.OK, "watchdog fencing is configured", examined=CIB)
    is_two_node = context.has_real_hosts and context.conf and context.conf.value("quorum.two_node") == "1"
    if is_two_node and has_fence_race(Cib(context.cib)):
        yield Check("fence-race", State.NOTE, *RACE)  # a note, because a device may have a delay of its own
    for device in find_agent_delays(context.cib) if board.stonith_enabled else ():
        message = f"{device} waits for its agent's `delay` even if the node is off"
        advice = Advice("replace it with pcmk_delay_base, which ends early in that case: `configure edit {}`", device)
        yield Check("fence-delay", State.NOTE, message, advice, resource=device)
    if context.is_live and board.stonith_enabled:
        yield from _report_unknown_devices(context)


def _report_unknown_devices(context: Context) -> Iterator[Check]:
    def read_metadata(agent: str) -> AgentMetadata | None:
        try:
            return ClusterAgents(context.connection).metadata("stonith", "", agent, fresh=False)
        except HashellError:
            return None

    for device in find_unknown_devices(context.cib, read_metadata):
        message = f"{device} leaves a fenced node off, because its agent's `on` might resume or reconnect that node"
        advice = Advice("if you know what the agent does, set hashell_device_kind: `configure edit {}`", device)
        yield Check("fence-kind", State.NOTE, message, advice, resource=device)


def check_sbd_slots(context: Context) -> list[Check]:
    """Check that sbd listens on the slot of its own node, on each member. Only failures are reported."""
    if not (context.has_real_hosts and any(each.agent in SBD_AGENTS for each in find_fence_devices(context.query))):
        return []

    def check(host: Host) -> Check | None:
        try:
            wrong = find_wrong_name(host)
        except HashellError as error:
            return Check("sbd-slots", State.UNKNOWN, error.diagnostics[0].text(), node=host.name)
        hint = "`sbd status` shows the command that sets sbd up again"
        return Check("sbd-slots", State.PROBLEM, wrong, hint, host.name) if wrong else None

    members = [host for name, host in context.hosts.items() if name in context.list_online("member")]
    return [each for each in map_hosts(members, check) if each]


def report_proofs(context: Context) -> Iterator[Check]:
    """Note when a drill last proved each node's fencing."""
    if not (context.is_live and context.board.stonith_enabled and len(proofs := read_proofs(context.query)) > 1):
        return
    for node, when in proofs.items():
        if when:
            yield Check(
                "drill", State.NOTE, f"the fencing of {node} was proved on {format_local_time(when)}", node=node
            )
    if never := [node for node, when in proofs.items() if not when]:
        message = f"the fencing of {' '.join(never)} has never been proved"
        yield Check("drill", State.NOTE, message, "`cluster drill` tests it by rebooting the nodes")


def check_timeouts(context: Context) -> Iterator[Check]:
    """Check the timeouts of watchdog fencing, sbd, tickets and replication, if the cluster uses any of them."""
    if context.is_live:
        yield from _check_recovery_timeouts(context)
        yield from _check_write_timeouts(context)


def _check_recovery_timeouts(context: Context) -> list[Check]:
    settings = read_settings(context.query)
    if settings == TimingSettings():
        return []
    report = context.connection.run(check_timing(context.settings, settings))
    found = [Check("timeouts", State.PROBLEM, each.text(), Advice(each.remedy(), lead=": ")) for each in report.hazards]
    found += [Check("timeouts", State.NOTE, each.text(), each.remedy()) for each in report.mismatches]
    for source in report.unreadable:
        found.append(
            Check("timeouts", State.UNKNOWN, f"the fencing timeouts were not fully checked: cannot read {source}")
        )
    message = "the timeouts on this node let a lost node stop before its resources are recovered"
    return conclude("timeouts", found, message, [context.local_name])


def _check_write_timeouts(context: Context) -> Iterator[Check]:
    """Check, on each node that may run a replicated resource, that it would be fenced before it writes alone."""
    duration = read_fencing_duration(context.query) if find_primaries(context.query) else None
    if not duration:
        return
    fencing_time = duration.compute_total(context.connection.run(read_node_timing(context.settings)))
    for node in context.working_set.nodes:
        for primary in find_primaries(context.query, node.attrs):
            if node.name in context.access and node.name in context.eligible.get(primary.top, ()):
                yield from _check_primary(primary, node.name, context.access[node.name], fencing_time)


def _check_primary(primary: Primary, node: str, host: Host | str, fencing_time: float) -> list[Check]:
    """Check a resource's write timeouts on a node. `host` is the error message if the login has failed."""
    subject = f"{primary.id} on {node}"

    def report(state: State, warning: UnsafeTiming) -> Check:
        return Check("timeouts", state, warning.text(), warning.remedy(), node, primary.id)

    if isinstance(host, str):
        return [report(State.UNKNOWN, describe_unchecked(subject, fencing_time, host))]
    try:
        timeouts = read_write_timeouts(host, primary)
    except HashellError as error:
        return [report(State.UNKNOWN, describe_unchecked(subject, fencing_time, error.diagnostics[0].text()))]
    if timeouts is None:
        return [report(State.NOTE, describe_unchecked(subject, fencing_time))]
    found = [
        report(State.NOTE if timeout.is_lossy else State.PROBLEM, warning)
        for timeout in timeouts
        if (warning := check_write_timeout(subject, timeout, fencing_time))
    ]
    message = f"{subject} is configured not to write alone within the {ceil(fencing_time)} s that fencing can take"
    return found or [Check("timeouts", State.OK, message, node=node, resource=primary.id, examined=(node,))]
