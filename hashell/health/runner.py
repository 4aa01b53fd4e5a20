"""Runs all health checks."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace

from hashell.client.connection import Connection
from hashell.client.sources import LiveSource
from hashell.client.voters import nodes_to_ask
from hashell.deploy.corosync.removed_nodes import detect_local_removal
from hashell.health import (
    activity,
    cib_checks,
    client_release,
    consistency,
    controllers,
    differences,
    distress,
    fence_devices,
    fencing,
    host_checks,
    libraries,
    network,
    node_loss,
    replication,
    start_alone,
)
from hashell.health.context import Context, Scope
from hashell.health.requirements import is_about_cib_directory
from hashell.health.results import Check, Report, State
from hashell.model.diagnostics import HashellError
from hashell.model.hints import Advice
from hashell.model.secrets import list_secret_values, redact_configuration, redact_log_line
from hashell.status.membership.diagnostics import translate_errors

#: By the id under which a check is reported if it cannot be completed.
_CHECKS: Mapping[str, Callable[[Context], Iterable[Check]]] = {
    "configuration": cib_checks.check_configuration,
    "fencing": fencing.check_fencing,
    "status-cluster": cib_checks.check_status,
    "status-replicas": cib_checks.check_replica_states,
    "controller": controllers.check_controllers,
    "replication": replication.check_replication,
    "safeguards": cib_checks.check_safeguards,
    "start-alone": start_alone.check_start_alone,
    "stale-start": start_alone.check_stale_start,
    "hosts": host_checks.check_hosts,
    "activity": activity.check_activity,
    "differences": differences.check_differences,
    "distress": distress.check_distress,
    "failover": node_loss.check_failover,  # uses the results of the checks above
    "secrets": consistency.check_secrets,
    "fence-devices": fence_devices.check_fence_devices,
    "sbd-slots": fencing.check_sbd_slots,
    "drill": fencing.report_proofs,
    "timeouts": fencing.check_timeouts,
    "links": network.check_network,
    "token": network.check_token,
    "lease": network.check_lease,
    "client-release": client_release.check_client_release,
    "keys": consistency.check_keys,
    "tokens": consistency.check_tokens,
    "releases": consistency.check_releases,
    "libraries": libraries.report_replaced_libraries,
    "corosync-conf": consistency.check_corosync_conf,
}
#: The checks whose remedies change what the scheduler does. Those of `status` have been tried already.
_CHANGING = ("safeguards", "mounts", "activity", "services")
_FULL_CHECK = "`cluster health` includes them, if root runs it on a node without options"
_REPLICA_SECONDS = 20.0  # the longest wait for a connecting replica, on which its primary decides after 15 s
#: Takes the id of the check that begins, the number of finished checks, and their total.
Progress = Callable[[str, int, int], None]


def check_health(connection: Connection, scope: Scope | None = None, on_progress: Progress | None = None) -> Report:
    """Check whether a failover would work now, without changing anything.

    This blocks for seconds, or minutes if hosts or devices hang. Raises HashellError if the cluster does not answer.
    """
    source = connection.place()
    if isinstance(source, LiveSource) and (others := nodes_to_ask(source.settings)):
        advice = f"on {' or '.join(others)}, `hashell cluster health` checks the resources, too"
        with translate_errors():
            checks = tuple(network.check_voter(connection, source))
        return Report((*checks, Check("scope", State.NOTE, "this node is a voter and runs no resources", advice)))
    context = Context(connection, scope or Scope())
    deadline = time.monotonic() + (_REPLICA_SECONDS if context.is_live else 0)
    while {each.notice for each in context.board.replica_problems} == {True} and time.monotonic() < deadline:
        time.sleep(1)
        context = Context(connection, context.scope)
    return Report(tuple(run_checks(context, on_progress)))


def run_checks(context: Context, on_progress: Progress | None = None) -> Iterator[Check]:
    """Yield the results of all health checks. One that raises an error counts as unknown; the rest still run."""
    if context.board.partial:
        message = "ACLs hide part of the cluster from you, so its health is unknown"
        yield Check("status-cluster", State.UNKNOWN, message, "see `help Security`")
        return
    is_isolated = context.is_live and context.scope.peers and not context.board.have_quorum
    if is_isolated and (removed := detect_local_removal(dict(context.connection.environ()))) is not None:
        yield Check("status-cluster", State.PROBLEM, removed.text(), Advice(removed.remedy(), lead=": "))
        return
    secrets = list_secret_values(context.cib)
    for done, (id, check) in enumerate(_CHECKS.items()):
        if on_progress is not None:
            on_progress(id, done, len(_CHECKS))
        try:
            for result in (result for result in check(context) if not _is_superseded(context, result)):
                context.results.append(_try_advice(context, result))
                yield _redact(context.results[-1], secrets)
        except HashellError as error:
            cause = error.diagnostics[0]
            yield Check(id, State.UNKNOWN, f"the {id} check could not be completed: {cause.text()}", cause.remedy())
    if not context.is_live:
        yield Check("scope", State.NOTE, "this is a CIB file, so no host or fence device was checked")
    if not context.scope.peers:
        yield Check("scope", State.NOTE, "the other hosts were not inspected", _FULL_CHECK)
    if not context.scope.devices:
        yield Check("scope", State.NOTE, "the fence devices were not queried", _FULL_CHECK)


def _try_advice(context: Context, check: Check) -> Check:
    """Return a result whose command is kept only if the scheduler then runs the resource, with what it gives up."""
    if check.id not in _CHANGING or not check.command:
        return check
    if (cost := context.adviser.assess(check.command, check.resource)) is None:
        advice = Advice("`why {}` shows what holds it back", check.resource)
        return replace(check, advice=advice if check.resource else "")
    return replace(check, advice=Advice(check.advice) + f", which {cost}") if cost else check


def _redact(check: Check, secrets: set[str]) -> Check:
    """Return a result without passwords, which it may quote from an agent's output."""
    advice = Advice(check.advice).edit(redact_configuration)
    return replace(check, message=redact_log_line(check.message, secrets), advice=advice)


def _is_superseded(context: Context, check: Check) -> bool:
    """Return whether a result repeats or contradicts the status: a failed CIB write, or a replica's problem."""
    if check.id in ("failover", "differences") and check.state is State.OK:  # both promise a failover
        is_unready = any(each.id == "promotion" and each.state is State.PROBLEM for each in context.results)
        return is_unready or bool(context.board.replica_problems)
    if check.id == "storage" and check.state is State.OK:
        return any(report.has_write_problem for report in context.board.storage)
    failing = (report.node for report in context.board.storage if report.error)
    return check.node in failing and is_about_cib_directory(check)
