"""Reconciles a joining node's remote connections and their operation history with the merged CIB.

While partitions were apart, another cluster node may have taken a connection over, and either side's CIB may have won
the merge. The remote node decides who owns its history: the host that connected last. A connection that cannot prove
this is forgotten like that of a lost host, so that its failure does not count against the remote node. See
docs/internals/controller.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.operation.history import has_failed, was_active
from hashell.model.operation.possibly_active import build_marks
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.remote.connection import Connection, Phase
from hashell.stack.crmd.remote.executor import RemoteExecutor
from hashell.stack.effects import CancelTimer, SetTimer

RECONCILIATION_TIMER = "remote-reconciliation"
# Seconds for which a join waits to learn who holds a connection, and between two readings of the CIB meanwhile.
_TIMEOUT, _POLL_INTERVAL = 4.0, 0.25

_NodeStates = Mapping[str | None, etree._Element]


class JoinReconciler:
    """Discards superseded remote connections and restores the history of the others before this node's join completes.

    `own` is the local node's executor. `connections` and `executors` are keyed by the lower-case remote node name.
    """

    def __init__(
        self,
        context: Context,
        own: LocalExecutor,
        connections: Mapping[str, Connection],
        executors: dict[str, RemoteExecutor],
    ) -> None:
        self._ctx = context
        self._own = own
        self._connections = connections
        self._executors = executors
        self._then: Callable[[], None] | None = None  # continues the join that is waiting
        self._began = 0.0
        self._deadline = 0.0
        self._query = 0
        self._checked_at = 0.0  # when the last completed reconciliation began
        self._returned_at = 0.0

    def record_return(self) -> None:
        """Record that this node is returning from a minority partition."""
        self._returned_at = self._ctx.now

    def predates_return(self, connection: Connection) -> bool:
        """Return whether a connection has been neither verified nor reconciled since this node last returned."""
        return max(connection.keepalives.verified_at, self._checked_at) < self._returned_at

    def reconcile(self, then: Callable[[], None]) -> None:
        """Make the CIB agree with this node's remote connections, then call `then` instead of any earlier callback.

        Disconnected remote nodes need no repair, because they are probed when they reconnect.
        """
        if self._then is None or self._has_peer_appeared(self._began):
            self._deadline = self._ctx.now + _TIMEOUT
        self._then, self._began = then, self._ctx.now
        if self._list_connected() or self._list_broken():
            self.read_status()
        else:
            self._finish()()

    def read_status(self) -> None:
        """Read the CIB's status section and continue the reconciliation, if one is in progress."""
        if self._then is not None:
            self._query = query = self._ctx.next_token()
            self._ctx.cib("cib_query", "status", None, 0, partial(self._compare, query))

    def record_known_starts(self, connection: Connection) -> None:
        """Remember which start operations the CIB currently lists for a remote connection resource.

        If a different start appears later, it shows that another cluster node has connected to the remote node since.
        """

        def read(rc: int, found: etree._Element | None) -> None:
            if rc in (Rc.OK, Rc.ENXIO):
                connection.known_starts = _find_starts(found) if found is not None else frozenset()

        connection.known_starts = None
        path = f"/cib/status/node_state/lrm/lrm_resources/lrm_resource[@id={xpath_literal(connection.name)}]"
        self._ctx.cib("cib_query", path, None, CallOption.XPATH, read)

    def _compare(self, query: int, rc: int, status: etree._Element | None) -> None:
        if query != self._query or self._then is None:
            return
        if rc or status is None:
            self._finish()()
            return
        states = {state.get("id"): state for state in status}
        self._discard_superseded(states)
        self._discard_unproven(self._list_broken(), states)
        unverified = [each for each in self._list_connected() if self._needs_verification(each, states)]
        for connection in unverified:
            connection.verify(self._began, partial(self._handle_verified, connection))
        # If this node's CIB won the merge, a successor's start is missing from it until the successor has joined.
        in_doubt = [*unverified, *filter(self._may_be_superseded, self._list_broken())]
        if in_doubt and self._ctx.now < self._deadline:
            self._ctx.emit(SetTimer(RECONCILIATION_TIMER, _POLL_INTERVAL))
            return
        for connection in in_doubt:
            self._ctx.log(
                "notice",
                f"completing the join after waiting {_TIMEOUT:g} s for remote node {connection.name} to answer "
                f"or for another node to report a connection to it",
            )
        self._discard_unproven(unverified, states)
        self._restore_histories(self._list_connected(), states, self._finish())

    def _finish(self) -> Callable[[], None]:
        """End the reconciliation and return the callback that continues the join."""
        then, self._then, self._checked_at = self._then, None, self._began
        assert then is not None
        if RECONCILIATION_TIMER in self._ctx.timers:
            self._ctx.emit(CancelTimer(RECONCILIATION_TIMER))
        return then

    def _list_connected(self) -> list[Connection]:
        return [each for each in self._connections.values() if each.phase is Phase.UP]

    def _list_broken(self) -> list[Connection]:
        """Return this node's remote connections that failed after being established, and may still cause fencing."""
        found = []
        for connection in self._connections.values():
            resource = self._own.state.resources.get(connection.name)
            if connection.phase is not Phase.DOWN or resource is None or resource.failed is None:
                continue
            if resource.failed.action in ("monitor", "asyncmon") and (resource.active or connection.displaced):
                found.append(connection)
        return found

    def _may_be_superseded(self, connection: Connection) -> bool:
        """Return whether another controller has appeared since a connection was last known to be the newest."""
        return self._has_peer_appeared(max(connection.keepalives.verified_at, self._checked_at))

    def _has_peer_appeared(self, since: float) -> bool:
        return any(peer.appeared > since for peer in self._ctx.peers.active() if peer.name != self._ctx.name)

    def _is_verified(self, connection: Connection) -> bool:
        return connection.is_established and connection.keepalives.verified_at >= self._began

    def _needs_verification(self, connection: Connection, states: _NodeStates) -> bool:
        """Return whether the remote node must answer a keepalive before this node may complete its join."""
        if not connection.is_established or self._is_verified(connection):
            return False
        return self._may_be_superseded(connection) or bool(self._find_stale_history(connection, states))

    def _handle_verified(self, connection: Connection) -> None:
        """Continue once no connection awaits verification, or make up for a repair that the join could not wait for."""

        def repair(rc: int, state: etree._Element | None) -> None:
            if not rc and state is not None and connection in self._list_connected():
                self._restore_histories([connection], {state.get("id"): state}, lambda: None)

        if self._then is None:
            path = f"/cib/status/node_state[@id={xpath_literal(connection.name)}]"
            self._ctx.cib("cib_query", path, None, CallOption.XPATH, repair)
        elif not any(each.keepalives.is_awaited for each in self._list_connected()):
            self.read_status()

    def _discard_superseded(self, states: _NodeStates) -> None:
        """Close and forget this node's connections to remote nodes that another cluster node has reconnected to.

        Such an old connection has failed or soon will. The scheduler would mistake its failure for a failure of the new
        connection, and would fence a healthy remote node.
        """
        candidates = {each.name: each for each in self._list_broken()}
        candidates |= {each.name: each for each in self._connections.values() if each.is_established}
        for history in self._list_peer_histories(states):
            name = history.get("id", "")
            if name in candidates and _supersedes(history, candidates[name]):
                self._discard(candidates.pop(name), "another node has connected to it")

    def _discard_unproven(self, connections: list[Connection], states: _NodeStates) -> None:
        """Forget the failed or silent connections that this node has brought from a minority partition.

        The scheduler then reconnects and probes, and fences the remote node only if it cannot connect. If no node may
        host the connection, it fences only a node with active resources. Without any, the connection is therefore kept,
        because a successor may have erased the history of resources that still run. A guest node's is kept too, because
        the scheduler would restart the guest rather than reconnect.
        """
        for connection in connections:
            is_unproven = self.predates_return(connection) and not connection.is_guest
            if is_unproven and _has_running_resource(states.get(connection.name)):
                self._discard(connection, "it has not worked since this node was cut off from the cluster")

    def _discard(self, connection: Connection, reason: str) -> None:
        name = connection.name
        self._ctx.log("notice", f"discarding the connection to remote node {name}: {reason}")
        if name in self._own.state.resources:
            self._own.stop_monitoring(name)
        self._own.state.forget(name)
        self._executors.pop(name.lower(), None)  # its pending operations must not be recorded as failed
        connection.abandon()
        if (known := self._ctx.remote(name)) is not None and known.host == self._ctx.name:
            known.orphaned = connection.keepalives.verified_at  # a new connection keeps the node's attributes

    def _list_peer_histories(self, states: _NodeStates) -> Iterator[etree._Element]:
        """Yield the `<lrm_resource>` elements of the other active cluster nodes."""
        for peer in self._ctx.peers.active():
            if peer.name != self._ctx.name and (state := states.get(str(peer.node_id))) is not None:
                yield from state.iter("lrm_resource")

    def _restore_histories(self, connections: list[Connection], states: _NodeStates, then: Callable[[], None]) -> None:
        """Write the results that the CIB lacks and delete the entries that it should not have, then call `then`."""
        status, has_deleted = etree.Element("status"), False
        for connection in connections:
            executor = self._executors[connection.name.lower()]
            has_deleted |= self._delete_stale_history(connection, states)
            missing = executor.missing_in(states.get(executor.node_id), is_verified=self._is_verified(connection))
            if missing is not None:
                status.append(missing)
        if len(status) or has_deleted:  # the reply also confirms the deletions
            self._ctx.cib("cib_modify", "status", status, CallOption.CAN_CREATE, lambda _rc, _output: then())
        else:
            then()

    def _find_stale_history(self, connection: Connection, states: _NodeStates) -> list[str]:
        executor = self._executors[connection.name.lower()]
        return list(executor.find_stale_history(states.get(executor.node_id)))

    def _delete_stale_history(self, connection: Connection, states: _NodeStates) -> bool:
        """Delete the history that a connection does not track, and return whether there was any.

        Nothing is deleted without a recent keepalive reply: a half-open connection would erase its successor's records.
        """
        paths = self._find_stale_history(connection, states) if self._is_verified(connection) else []
        if paths:
            self._ctx.log("notice", f"deleting outdated operation history of remote node {connection.name}")
            self._ctx.cib("cib_modify", "status", build_marks(states[connection.name]), CallOption.CAN_CREATE)
        for path in paths:
            self._ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)
        return bool(paths)


def _has_running_resource(state: etree._Element | None) -> bool:
    """Return whether the scheduler finds an active resource in a `<node_state>`. Pending entries do not suffice."""
    histories = state.iter("lrm_resource") if state is not None else ()
    return any(
        was_active(history) and any(integer_of(entry, "op-status") != ExecStatus.PENDING for entry in history)
        for history in histories
    )


def _find_starts(history: etree._Element) -> frozenset[str]:
    """Return the transition keys of the `start` and `migrate_from` operations in a resource's history.

    Comparing these keys reveals a new start of a remote connection without relying on the nodes' clocks.
    """
    starts = (entry for entry in history.iter("lrm_rsc_op") if entry.get("operation") in ("start", "migrate_from"))
    return frozenset(entry.get("transition-key", "") for entry in starts)


def _supersedes(history: etree._Element, connection: Connection) -> bool:
    """Return whether another cluster node has a healthy, newer connection to the same remote node.

    `history` is the other node's `<lrm_resource>` for the connection resource. A running state alone proves nothing,
    because it may be left over from an earlier connection. The other connection counts as newer if the remote node
    reported a takeover, or if its start was not yet in the CIB when this node connected. Timestamps are not compared,
    because the nodes' clocks may differ.
    """
    known = frozenset() if connection.displaced else connection.known_starts
    return known is not None and bool(_find_starts(history) - known) and was_active(history) and not has_failed(history)
