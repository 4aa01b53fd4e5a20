"""Explains why the DC is not idle by listing the events that it waits for, each with a deadline.

The list is built on request from running timers and unanswered requests, so it cannot become stale. It is not stored in
the CIB, because every write would invalidate the precomputed failover plans.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hashell.lightclass import replace
from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.in_flight import FencingRequest, SentAction
from hashell.stack.crmd.graph.transition import Action, Completion, Transition
from hashell.stack.crmd.membership.peers import JoinPhase, PeerTable
from hashell.stack.crmd.scheduler_client.invocation import Scheduling
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine

#: Seconds after which a wait for a local daemon is reported as a problem.
_DAEMON_TIMEOUT = 60.0
_BUSY_STATES = (State.INT, State.FIN, State.PE, State.TE)


def list_waits(ctx: Context, te: TransitionEngine, scheduling: Scheduling) -> Iterator[Wait]:
    """Yield a record of each event that the DC is waiting for, or nothing if this node is not the DC."""
    if ctx.is_dc:
        yield from _pipeline_waits(ctx, scheduling)
        yield from _action_waits(ctx, te)
        yield from _connection_waits(ctx, te)
        yield from _interlock_waits(ctx, te)


def redact(wait: Wait, peers: PeerTable) -> Wait:
    """Remove resource and remote node names from a report of what the DC is waiting for, as ACLs may hide them."""
    return replace(wait, operation="", resources=(), nodes=tuple(name for name in wait.nodes if peers.get(name)))


def _make_wait(ctx: Context, reason: WaitReason, expiry: Expiry, period: Period, nodes: Iterable[str] = ()) -> Wait:
    return Wait(reason, expiry, ctx.now - period.since, period.deadline - ctx.now, tuple(nodes), blocks_all=True)


def _pipeline_waits(ctx: Context, scheduling: Scheduling) -> Iterator[Wait]:
    """Yield the events that the DC awaits before it can compute a transition, such as node joins."""
    if ctx.membership_check:
        period = Period(ctx.membership_check_since, ctx.membership_check_since + _DAEMON_TIMEOUT)
        yield _make_wait(ctx, WaitReason.MEMBERSHIP, Expiry.ALERT, period)
    for name, expiry in (("integration", Expiry.PROCEED), ("finalization", Expiry.RETRY)):
        if timer := ctx.timers.get(name):
            peers = ctx.peers.active()
            nodes = [peer.name for peer in peers if peer.phase in (JoinPhase.WELCOMED, JoinPhase.FINALIZED)]
            yield _make_wait(ctx, WaitReason.JOIN, expiry, timer, nodes)
    if ctx.state in _BUSY_STATES and (timer := ctx.timers.get("transition-delay")):
        yield _make_wait(ctx, WaitReason.TRANSITION_DELAY, Expiry.PROCEED, timer)
    if (delay := scheduling.current_delay()) and (since := scheduling.requested_at) is not None:
        if delay.deadline is None:
            yield _make_wait(ctx, delay.reason, Expiry.ALERT, Period(since, since + _DAEMON_TIMEOUT))
        else:
            yield _make_wait(ctx, delay.reason, Expiry.PROCEED, Period(since, delay.deadline), delay.nodes)
    elif ctx.state is State.PE and scheduling.te.graph.complete and (timer := ctx.timers.get("shutdown-escalation")):
        yield _make_wait(ctx, WaitReason.SHUTDOWN_REQUEST, Expiry.PROCEED, timer, [ctx.name])


def _action_waits(ctx: Context, te: TransitionEngine) -> Iterator[Wait]:
    """Yield a record of each action that the DC has sent and whose result it is still waiting for, or will retry."""
    if timer := ctx.timers.get("recheck"):
        for action in te.fencing_retries:
            wait = _make_wait(ctx, WaitReason.FENCING_RETRY, Expiry.RETRY, timer, [action.node])
            yield replace(wait, operation="fencing" if action.removes_node else "unfencing", blocks_all=False)
    is_aborted = te.graph.completion is not Completion.DONE
    for request in te.in_flight[FencingRequest].values():
        if te.owns(request.action):
            wait = _make_wait(ctx, WaitReason.FENCING, Expiry.ALERT, request.period, [request.node])
            yield replace(wait, blocks_all=False)
    for sent in te.in_flight[SentAction].values():
        if te.owns(sent.action):
            wait = _make_wait(ctx, WaitReason.ACTION, Expiry.FAIL, sent.period, [sent.node])
            blocks_all = is_aborted and sent.awaited and te.overlap.find_graph(sent.action) is None
            yield replace(wait, operation=sent.action.key, blocks_all=blocks_all)


def _connection_waits(ctx: Context, te: TransitionEngine) -> Iterator[Wait]:
    """Yield a record of each slow remote connection that other resources wait for, although the DC may be idle."""
    repeated = te.slow_remotes.find_repeated_starts(te.graph)
    for sent in te.slow_remotes.list_stalled():
        resources = _delayed_resources(te.graph, (action for action in repeated if action.resource_id == sent.resource))
        if any(name != sent.resource for name in resources):
            wait = _make_wait(ctx, WaitReason.REMOTE_CONNECTION, Expiry.FAIL, sent.period, [sent.resource])
            yield replace(wait, operation=sent.action.key, resources=resources, blocks_all=False)


def _interlock_waits(ctx: Context, te: TransitionEngine) -> Iterator[Wait]:
    """Yield the reasons why the DC is holding back actions: unfinished operations, joins, lost nodes and dropouts.

    Each reason lists the resources that are delayed.
    """
    for hold in (hold for rule in te.holds for hold in rule.list_holds()):
        resources = () if te.graph.complete else _delayed_resources(te.graph, hold.actions)
        peer = ctx.peers.get(hold.node)
        # The scheduler itself omits the starts that a node without a controller blocks.
        lacks_controller = hold.reason is WaitReason.PENDING_NODE and peer and peer.member and not peer.online
        is_booting = hold.reason is WaitReason.REBOOT and not te.graph.complete
        if resources or lacks_controller or is_booting or hold.reason is WaitReason.FENCING_HOLD:
            wait = _make_wait(ctx, hold.reason, hold.expiry, hold.period, [hold.node] if hold.node else [])
            yield replace(wait, operation=hold.operation, resources=resources, blocks_all=False)


def _delayed_resources(graph: Transition, held: Iterable[Action]) -> tuple[str, ...]:
    """Return the sorted names of the resources that are delayed because the actions in `held` must wait.

    This includes the resources of all actions that are ordered after those actions.
    """
    current = (action.id for action in held if graph.actions.get(action.id) is action)
    delayed = (graph.actions[id] for id in find_reachable(current, graph.followers()))
    return tuple(sorted({base_name(action.resource_id) for action in delayed if action.resource_id}))
