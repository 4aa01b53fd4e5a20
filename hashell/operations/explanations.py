"""Collects the cluster's state for `why`, and explains a resource, node or voter."""

from __future__ import annotations

from collections.abc import Sequence

from lxml.etree import _Element

from hashell.client.dc_waits import read_waits
from hashell.client.diagnostics import Warned, failed
from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import FileSource, LiveSource
from hashell.client.storage_errors import describe_storage_problems
from hashell.grammar.editable_cib import Cib
from hashell.history.live_records import hosts_with_records
from hashell.history.replay import replay_of
from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import Hidden, read_hidden, require_visible
from hashell.model.values.ids import base_name
from hashell.operations.context import Context
from hashell.operations.fencing import ask_fencing_history
from hashell.operations.node_loss import read_votes
from hashell.operations.shadows import with_live_status
from hashell.status.dashboard.acl_filter import is_partial
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.fencing_problems import STARTING
from hashell.status.membership.absent_nodes import Membership
from hashell.status.membership.advice import CANNOT_JOIN
from hashell.status.membership.lease_view import expected_lease
from hashell.status.membership.peer_diagnosis import inspect_absent_nodes
from hashell.status.membership.queries import read_excluded_nodes, read_membership, voters_of
from hashell.status.membership.start_alone import assess_start_alone
from hashell.why import build_explanation
from hashell.why.dc_waits import add_waits
from hashell.why.explanation import Answer, Cause, Explanation
from hashell.why.failover import HostFindings
from hashell.why.logs import add_evidence, mark_loss
from hashell.why.nodes import explain_node, explain_voter, is_node
from hashell.why.promotion import add_replicas


def explain_state(context: Context, names: list[str], *, thorough: bool = False) -> Explanation:
    """Explain why a node or resource is in its current state, and report related warnings.

    `names` holds a node, a resource, or a resource followed by a node. With `thorough`, the cluster's hosts are also
    inspected for problems, which can take seconds. Raises HashellError.
    """
    cib, source, is_live = context.cib().root, context.cluster().source, not context.is_file
    require_visible(cib, f"the state of {names[0]}")
    if read_hidden(cib) is Hidden.SETTINGS:
        return _state_without_reasons(cib, names[0].partition("@")[0])
    if not is_live:
        cib = with_live_status(context, cib)
    if is_live and not is_partial(cib) and cib.find("status/node_state[@in_ccm]") is None:
        membership = context.run(read_membership(source))
        if membership.is_blocked:
            _note_start_alone(context, membership)
            raise failed(membership.describe_wait(), "`status` shows how to proceed", reason="cluster-starting")
        raise failed(STARTING, "try again when `status` shows a DC", reason="cluster-starting")
    excluded = _warn_of_absences(context, names, thorough) if is_live else ()
    has_hosts = isinstance(source, LiveSource) and not source.settings.embedded
    hosts, signs = _inspect_hosts(context, names[0].partition("@")[0]) if thorough and has_hosts else (None, ())
    # The controller's waits and the saved inputs bypass ACLs, and could name hidden resources.
    sees_all = is_live and not context.connection.user
    waits = context.run(read_waits(source)) if sees_all else ()
    if len(names) == 1 and is_node(cib, names[0]):
        if is_live:
            reports = context.board_with_membership().storage
            context.tell(*describe_storage_problems(each for each in reports if each.node == names[0]))
        may_read_logs = sees_all and not context.connection.is_local
        records = replay_of(source).records if may_read_logs else None
        explanation = explain_node(
            cib, names[0], context.board().fencing, records=records, waits=waits, excluded=excluded
        )
        explanation = mark_loss(add_waits(explanation, cib, waits), context.board().fencing)
        _warn_of_timeouts(context, Cib(cib), names[0], explanation)
        return _add_signs(_add_logs(context, explanation), signs)
    if len(names) == 1 and all(each.get("id") != names[0] for each in cib.iterfind("configuration/resources//*")):
        voters = context.run(voters_of(source))
        if names[0] in voters:
            return _add_signs(explain_voter(names[0], here=voters[names[0]], is_excluded=names[0] in excluded), signs)
    fencing: Sequence[FencingEvent] = ()
    if sees_all:
        fencing = context.run(ask_fencing_history(context.cluster()))
    elif is_live:
        fencing = context.run(context.cluster().fencing_history())
    lease = context.run(expected_lease(source if is_live else None))
    if lease is not None and lease.is_expired:
        context.tell(Warned(message=lease.text()))
    ring = read_votes(context) if lease is not None else None
    found = build_explanation(
        cib, *names, lease=lease, fencing=fencing, waits=waits, excluded=excluded, hosts=hosts, ring=ring
    )
    if cib.xpath("configuration/resources/*[self::clone or self::master]//@id[.=$id]", id=base_name(found.resource)):
        found = add_replicas(found, context.board_with_membership())
    _warn_of_timeouts(context, Cib(cib), names[0].partition("@")[0], found)
    return _add_signs(_add_logs(context, found), signs)


def _state_without_reasons(cib: _Element, name: str) -> Explanation:
    """Return only the state of a node or resource, because the scheduler's reasons depend on what ACLs hide."""
    board = build_board(cib)
    if is_node(cib, name):
        state = next((f"is {node.state}" for node in board.nodes if node.name == name), "is a node")
    else:
        Cib(cib).resource(base_name(name))
        places = board.places(base_name(name))
        state = f"is active on {' '.join(places)}" if places else "is not active"
    text = f"{name} {state}; the reason is unknown, because ACLs hide part of the configuration from you"
    return Explanation(resource=name, answers=(Answer(question="veiled", text=text),))


def _warn_of_timeouts(context: Context, cib: Cib, subject: str, explanation: Explanation) -> None:
    """Warn of the short timeouts of a resource, and of the resources whose failures an explanation names."""
    from hashell.authoring.cluster_agents import ClusterAgents
    from hashell.grammar.checks.timeouts import check_timeouts

    if is_partial(cib.root):  # ACLs may hide the defaults
        return
    source = context.cluster().source
    if isinstance(source, FileSource) and source.when:  # a report must not select programs to run on this host
        return
    names = {subject, *(answer.occasion.resource for answer in explanation.answers if answer.occasion)}
    resources = [
        primitive
        for primitive in cib.query.primitives()
        if any(each.get("id") in names for each in (primitive, *primitive.iterancestors()))
    ]
    context.tell(*check_timeouts(cib.query, ClusterAgents(context.connection), resources))


def _add_signs(explanation: Explanation, signs: tuple[Cause, ...]) -> Explanation:
    """Append what the hosts show. It comes last, because it is evidence and need not be the cause."""
    answer = Answer(question="hosts", text="seen on the hosts", causes=signs)
    return replace(explanation, answers=(*explanation.answers, answer)) if signs else explanation


def _add_logs(context: Context, explanation: Explanation) -> Explanation:
    """Quote what was logged during the failures in an explanation.

    A process that acts for another user reads no log, because it may have access that this user lacks.
    """
    if context.is_file or not any(answer.occasion for answer in explanation.answers):
        return explanation
    connection = context.connection
    is_delegated = connection.user or connection.is_local
    hosts = [] if is_delegated else hosts_with_records(context.cluster().source, connection.environ())
    return add_evidence(explanation, context.cib().root, hosts)


def _inspect_hosts(context: Context, subject: str) -> tuple[HostFindings, tuple[Cause, ...]]:
    """Warn about the hosts' faults for a node or resource. Return what limits its failover, and the other findings."""
    from hashell.health.quick_checks import find_latent_faults
    from hashell.health.results import State

    checks = find_latent_faults(context.connection, subject)
    context.tell(*(Warned(message=each.text) for each in checks if each.state is State.PROBLEM))
    faults = (each for each in checks if each.excludes_node and each.node not in context.board().places(each.resource))
    inspected = {each.node for each in checks if each.state is State.OK}
    signs = tuple(Cause(kind="host", text=each.message) for each in checks if each.state in (State.NOTE, State.UNKNOWN))
    return HostFindings(inspected, {(each.resource, each.node): each.message for each in faults}), signs


def _warn_of_absences(context: Context, names: list[str], thorough: bool) -> set[str]:
    """Warn about absent nodes, and return the names of those that are running but cannot join the cluster.

    Also warn if quorum is withheld by Corosync's wait_for_all option or by the voter.
    """
    source = context.cluster().source
    membership = context.run(read_membership(source))
    excluded = context.run(read_excluded_nodes(source))
    hint = "starting it will not help: `corosync status` shows the link"
    context.tell(*(Warned(message=CANNOT_JOIN.format(name), hint=hint) for name in excluded))
    if not context.connection.is_local and (thorough or any(each.node in names for each in membership.absent)):
        membership = inspect_absent_nodes(source, membership)
    context.tell(*(Warned(message=each.explain()) for each in membership.absent if each.cause and each.node in names))
    if membership.is_blocked:
        hint = "see `help Quorum`" if excluded else membership.advise_on_wait()
        context.tell(Warned(message=membership.describe_wait(), hint=hint))
        _note_start_alone(context, membership)
    return {*excluded, *(each.node for each in membership.absent if each.is_running)}


def _note_start_alone(context: Context, membership: Membership) -> None:
    """Report whether a node that waits for its only peer ran last, and whether it will start alone."""
    cib = context.cib().root
    if not is_partial(cib) and (view := assess_start_alone(cib, membership)) is not None:
        context.tell(Warned(message=view.describe()))
