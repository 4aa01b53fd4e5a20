"""Limits the attempts to connect to a remote node, so that a node that is off cannot block the cluster indefinitely.

While a connection may start somewhere, the scheduler orders every start after the probes on its remote node. It gives
up on the connection, and fences the node, only when failures ban the connection from all hosts at once. That never
happens with `start-failure-is-fatal=false`, or if failures expire before the last host has tried.

The DC therefore counts the failed starts itself, and bans the connection from those hosts in the scheduler input. When
no host is left, the scheduler decides as it does under the default options. After a pause, a new round begins.

The scheduler takes a remote node for online as soon as it plans the connection. Each later attempt would therefore stop
resources in order to rebalance them, and delay their starts. Once a node needs no fencing, it is left out of placement
until it has connected. So is a new node, but the resources that did not run when it was added wait for its probes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import copy_tree, nodes_matching
from hashell.model.cib.node_kinds import compile_bundle_pattern, has_remote_node_in_maintenance
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import has_failed, is_failure
from hashell.model.query import CibQuery
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import integer_of
from hashell.model.values.scores import INFINITY, score
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import CONNECTION, agent_of
from hashell.stack.crmd.graph.transition import Transition

#: Seconds between two rounds, in which the resources can start.
_PAUSE = 10.0
_EXCLUSIVE_DISCOVERY = "configuration/constraints/rsc_location[@resource-discovery='exclusive']"
#: The resources whose probes a constraint can waive one by one.
_PROBED_UNITS = "/cib/configuration/resources/*[not(self::group)] | /cib/configuration/resources/group/primitive"


class _Failure(NamedTuple):
    """One failed start of a connection."""

    connection: str
    host: str
    transition_key: str


@dataclass(slots=True)
class _Attempts:
    """The attempts to reach one remote node since it was last connected."""

    announced: float | None  #: `RemoteNode.announced` at the first failure
    failures: Counter[str] = field(default_factory=Counter)  #: of this round, by host
    ends_at: float | None = None  #: the end of the pause, once no host is left
    was_exhausted: bool = False  #: all hosts have failed, in this round or an earlier one
    is_suspended: bool = False  #: no bans until the next failure


class ConnectionRounds:
    """Gives each host a limited number of attempts to connect to a remote node. Guest nodes are left out."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._attempts: dict[str, _Attempts] = {}
        self._unstopped: set[_Failure] = set()  #: those of the latest scheduler input, which have been counted
        #: The connections that the latest scheduler input bans, and whether their nodes need a probe or a fencing.
        self._banned: dict[str, bool] = {}

    def reset(self) -> None:
        """Forget all failures, because another DC may have connected since."""
        self._attempts.clear()
        self._unstopped.clear()

    def prepare_input(self, cib: etree._Element) -> list[etree._Element]:
        """Count the failed starts in a scheduler input, and add the constraints that follow from them.

        Return copies of the `<node_state>` elements that were added for new nodes, which the live CIB needs too.
        """
        added: list[etree._Element] = []
        self._expire()
        self._banned = {}
        recorded = dict(self._find_failed_starts(cib))
        unstopped = [failure for failure, history in recorded.items() if has_failed(history)]
        for failure in unstopped:
            if failure not in self._unstopped:
                self._count(failure)
        self._unstopped = set(unstopped)
        if not self._attempts and not self._ctx.remotes.has_new():
            return added
        # That analysis is cached by version, and would take these constraints for permanent ones.
        self._ctx.input_preparer.analyse_configuration(cib)
        query = CibQuery(cib)
        for connection in query.primitives():
            name = connection.get("id", "")
            if (node := self._ctx.remote(name)) and node.is_new and not query.meta(connection).get("container"):
                added += _isolate_new_node(cib, name, node.active_before)
            if (current := self._attempts.get(name)) is None:
                continue
            _forget_cleaned_hosts(cib, name, current.failures)
            needs_proof = self._needs_proof(query, connection)
            if needs_proof and _is_in_maintenance(cib, name):
                continue  # Its daemon may be stopped on purpose, while its resources run.
            if not needs_proof and (current.was_exhausted or self._ctx.is_unused_remote(name)):
                _exclude_node(cib, name)
                # Nothing waits any more, and a change of host would move resources without stickiness. Only exclusive
                # discovery overrides the exclusion, and `SlowRemotes` ends that wait only for an empty node.
                if self._ctx.is_unused_remote(name) or cib.find(_EXCLUSIVE_DISCOVERY) is None:
                    continue
            # The scheduler fences a remote node only while its connection is failed, which a stop ends. The bans
            # outlast that stop only if the node needs no fencing, and until a cleanup.
            is_pausing = current.ends_at is not None and not needs_proof
            has_failure = any(failure.connection == name for failure in (recorded if is_pausing else unstopped))
            if current.is_suspended or not has_failure:
                continue
            limit = _read_attempt_limit(query, connection)
            for host, count in current.failures.items():
                if count >= limit:
                    _add_ban(cib, {"rsc": name, "node": host})
                    self._banned[name] = needs_proof
        return added

    def review(self, graph: Transition) -> bool:
        """Return whether the transition for the latest input may run, and begin the pause of each finished round.

        It may not run if a ban has removed a remote node's probes and no fencing replaces them, as when the scheduler
        ignores the failure. The next input then lacks those bans.
        """
        if not self._banned:
            return True
        connecting = {action.resource_id for action in graph.actions.values() if action.connects}
        fenced = {action.node for action in graph.actions.values() if action.removes_node}
        is_safe = True
        for name, needs_proof in self._banned.items():
            if name in connecting or (current := self._attempts.get(name)) is None:
                continue
            if needs_proof and name not in fenced:
                current.is_suspended, is_safe = True, False
            elif current.ends_at is None:
                current.ends_at, current.was_exhausted = self._ctx.now + _PAUSE, True
                self._ctx.log("notice", f"no node could connect to remote node {name}; continuing without it")
        return is_safe

    def list_deadlines(self) -> list[float]:
        """Return the times at which the pauses end, and the scheduler must run again."""
        return [each.ends_at for each in self._attempts.values() if each.ends_at is not None]

    def _expire(self) -> None:
        """Forget the nodes that have connected or were deleted, and begin a new round after each pause."""
        for name, current in list(self._attempts.items()):
            node = self._ctx.remote(name)
            if node is None or node.announced != current.announced:
                del self._attempts[name]
            elif current.ends_at is not None and current.ends_at <= self._ctx.now:
                self._attempts[name] = _Attempts(current.announced, was_exhausted=True)

    def _find_failed_starts(self, cib: etree._Element) -> Iterator[tuple[_Failure, etree._Element]]:
        """Yield each failed start of a connection that a member's history records, with that `<lrm_resource>`."""
        for state in cib.iterfind("status/node_state") if self._ctx.remotes else ():
            peer = self._ctx.peers.get(state.get("uname", ""))
            if peer is None or not peer.active:
                continue
            for history in state.iterfind("lrm/lrm_resources/lrm_resource[@type='remote']"):
                if agent_of(history) != CONNECTION or history.get("container"):
                    continue
                for entry in history.iterfind("lrm_rsc_op[@operation='start']"):
                    if is_failure(entry):
                        yield _Failure(history.get("id", ""), peer.name, entry.get("transition-key", "")), history

    def _count(self, failure: _Failure) -> None:
        if (node := self._ctx.remote(failure.connection)) is not None:
            current = self._attempts.setdefault(failure.connection, _Attempts(node.announced))
            current.failures[failure.host] += 1
            current.is_suspended = False

    def _needs_proof(self, query: CibQuery, connection: etree._Element) -> bool:
        """Return whether resources must wait for a probe on a connection's remote node, or for its fencing.

        With `reconnect_interval`, the scheduler does not fence a node again that the CIB records as fenced.
        """
        name = connection.get("id", "")
        if not self._ctx.options.stonith_enabled or self._ctx.is_unused_remote(name):
            return False
        state = _find_state(query.root, name)
        was_fenced = state is not None and integer_of(state, "node_fenced") != 0
        interval = query.parameters(connection).get("reconnect_interval")
        return not (was_fenced and interval_ms(interval) > 0)


def _isolate_new_node(cib: etree._Element, name: str, active: frozenset[str]) -> list[etree._Element]:
    """Place nothing on a new remote node, and make all but the `active` primitives wait for its probes.

    If the node has no `<node_state>`, add one and return a copy, so that a later DC finds it too. An unseen node would
    be fenced after the first failed attempt, and a resource that runs there would start elsewhere while the next member
    connects.
    """
    added = []
    if _find_state(cib, name) is None:
        state = etree.SubElement(cib.findall("status")[0], "node_state", remote_node="true", id=name, uname=name)
        added.append(copy_tree(state))
    _add_ban(cib, {"rsc-pattern": ".*", "node": name})
    for unit in nodes_matching(cib, _PROBED_UNITS):
        id = unit.get("id", "")
        has_replica = unit.tag == "bundle" and any(map(compile_bundle_pattern(id).fullmatch, active))
        if has_replica or any(part.get("id") in active for part in unit.iter("primitive")):
            _add_ban(cib, {"rsc": id, "node": name, "resource-discovery": "never"})
    return added


def _read_attempt_limit(query: CibQuery, connection: etree._Element) -> int:
    """Return how often one host may try in a round: once, unless a finite `migration-threshold` applies to starts."""
    threshold = score(query.meta(connection).get("migration-threshold"))
    if query.is_enabled("start-failure-is-fatal") or not 0 < threshold < INFINITY:
        return 1
    return threshold


def _is_in_maintenance(cib: etree._Element, name: str) -> bool:
    """Return whether a remote node's maintenance has begun while it was connected, and may still apply.

    The attribute alone does not show that, because it can depend on a rule.
    """
    state = _find_state(cib, name)
    has_begun = state is not None and integer_of(state, "node_in_maintenance") != 0
    return has_begun and has_remote_node_in_maintenance(cib, name)


def _forget_cleaned_hosts(cib: etree._Element, name: str, failures: Counter[str]) -> None:
    """Give each host new attempts whose history was erased, by a cleanup or because it reaches the node again."""
    for host in list(failures):
        state = _find_state(cib, host)
        path = "lrm/*/lrm_resource[@id=$id]/lrm_rsc_op[@operation='start' or @operation='stop']"
        if state is None or not state.xpath(path, id=name):
            del failures[host]


def _exclude_node(cib: etree._Element, name: str) -> None:
    """Keep the scheduler from placing and probing resources on a remote node, unless the CIB shows it as connected."""
    state = _find_state(cib, name)
    if state is None or not is_member(state):
        _add_ban(cib, {"rsc-pattern": ".*", "node": name, "resource-discovery": "never"})


def _find_state(cib: etree._Element, name: str) -> etree._Element | None:
    return cib.find(f"status/node_state[@uname={xpath_literal(name)}]")


def _add_ban(cib: etree._Element, attributes: dict[str, str]) -> None:
    constraints = cib.find("configuration/constraints")
    if constraints is not None:
        id = f"unreachable-remote-{len(constraints)}"
        etree.SubElement(constraints, "rsc_location", attributes, id=id, score="-INFINITY")
