"""Answers a returning node's question whether its blocked virtual IPs may transmit again.

Each member answers at once from its own state, because the CIB managers are busy for up to a second after a merge. If
any member cannot vouch for an address, the DC decides from the CIB once the join is complete.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import partial
from typing import NamedTuple

from lxml import etree

from hashell.model.fencing_lease_policy import find_covered
from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.operation.history import may_be_promoted, was_active
from hashell.model.values.ids import base_name
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.graph.in_flight import InFlightTable
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.state_tables import State

REQUEST, REPLY = "resume_request", "resume_reply"
_SETTLED_STATES = (State.PE, State.TE, State.IDLE)


class Answer(NamedTuple):
    """A reply to the request with the reference `request`."""

    request: str
    cleared: frozenset[str]
    members: frozenset[str]  #: the nodes that must all agree; empty in the DC's final answer

    @classmethod
    def parse(cls, message: etree._Element) -> Answer:
        cleared, members = (frozenset(_read_ids(message, tag)) for tag in ("resource", "member"))
        return cls(message.get("request", ""), cleared, members)


def build_request(ctx: Context, system: str, addresses: Iterable[str]) -> etree._Element:
    """Build the request for clearance, to all controllers (`crmd`) or to the DC (`dc`)."""
    return ctx.request(REQUEST, "crmd", system, origin="resume", payload=_encode(addresses))


class Clearance:
    """Answers the requests of returning nodes, as a member and as the DC."""

    def __init__(self, context: Context, executor: ExecutorState, in_flight: InFlightTable) -> None:
        self._ctx = context
        self._executor = executor
        self._in_flight = in_flight
        self._requests: dict[str, etree._Element] = {}  # to the DC, the latest of each node
        self._polls: dict[str, etree._Element] = {}  # the same for requests to all members

    def handle_request(self, message: etree._Element) -> None:
        name = message.get("src", "")
        if message.get("crm_sys_to") == "dc":
            self._requests[name] = message
            self.proceed()
        elif name != self._ctx.name:
            self._polls[name] = message
            self.vouch()

    def vouch(self) -> None:
        """Answer the requests to all members, where this node can.

        A request may be read before the membership change that preceded it, or just after a pause of this process.
        """
        if self._polls:
            self._ctx.run_when_confirmed(self._vouch)

    def _vouch(self) -> None:
        for name, request in list(self._polls.items()):
            if (peer := self._ctx.peers.get(name)) is not None and self._can_vouch_for(peer):
                del self._polls[name]
                cleared = [id for id in self._list_not_starting(request) if self._stays_stopped(id)]
                self._reply(request, cleared, self._ctx.peers.active_names())

    def _can_vouch_for(self, returned: Peer) -> bool:
        """Return whether this node saw the peer return unfenced, and every node that may run its addresses can answer.

        A DC has then aborted its transition, so it orders no further start on the grounds of the absence.
        """
        ctx = self._ctx
        is_complete = all(peer.active or (peer.expected == "down" and not peer.member) for peer in ctx.peers.all())
        return (
            ctx.have_quorum and is_complete and not len(ctx.remotes) and returned.active and returned.away.was_harmless
        )

    def _stays_stopped(self, id: str) -> bool:
        """Return whether a resource is known to be stopped on this node, and not to move on the lease alone."""
        resource = self._executor.resources.get(id)
        is_stopped = resource is not None and resource.last is not None and not resource.active
        return is_stopped and not any(self._executor.operations_of(id)) and id not in self._ctx.input_preparer.covered

    def _list_not_starting(self, request: etree._Element) -> list[str]:
        """Return the requested addresses that neither a DC nor a failover plan is starting on another node."""
        starting = self._in_flight.find_conflicting_starts(self._ctx.peers.active_names(), self._ctx.now)
        return [id for id in _read_ids(request, "resource") if (request.get("src"), id) not in starting]

    def _reply(self, request: etree._Element, cleared: Iterable[str], members: Iterable[str] = ()) -> None:
        name, extra = request.get("src", ""), {"request": request.get("reference", "")}
        payload = _encode(cleared, members)
        reply = self._ctx.request(REPLY, "crmd", "crmd", to=name, origin="resume", payload=payload, extra=extra)
        self._ctx.send(reply, to=name)

    def proceed(self) -> None:
        """Read the CIB for the requests to the DC, unless a join is in progress or quorum is missing."""
        if self._requests and self._is_settled():
            self._ctx.cib("cib_query", None, None, 0, partial(self._decide, dict(self._requests)))

    def _is_settled(self) -> bool:
        members = (peer for peer in self._ctx.peers.all() if peer.member)
        return self._ctx.state in _SETTLED_STATES and self._ctx.have_quorum and all(map(_has_reported, members))

    def _decide(self, requests: dict[str, etree._Element], rc: int, cib: etree._Element | None) -> None:
        for name, request in requests.items() if self._is_settled() else ():
            if self._requests.get(name) is not request:
                continue
            del self._requests[name]
            if (peer := self._ctx.peers.get(name)) is not None and peer.active:
                asked = self._list_not_starting(request)
                self._reply(request, [] if rc or cib is None else find_resumable(cib, peer.node_id, asked))


def _has_reported(peer: Peer) -> bool:
    """Return whether a member has sent its operation history, in a completed or a deferred join."""
    return peer.active and (peer.phase is JoinPhase.CONFIRMED or peer.has_deferred_join)


def find_resumable(cib: etree._Element, node_id: int, addresses: Collection[str]) -> list[str]:
    """Return those of a node's address resources that cannot have failed over, nor anything that they are tied to.

    An address that the lease covers is never included, because a failover plan starts it without the DC.
    """
    configuration = cib.find("configuration")
    if configuration is None:
        return []
    chains, covered = Chains(configuration), find_covered(cib)
    here, elsewhere = set[str](), set[str]()
    for state in cib.iterfind("status/node_state"):
        for history in filter(was_active, state.iterfind("lrm/lrm_resources/lrm_resource")):
            name = base_name(history.get("id", ""))
            clone = chains.cloned.get(name)
            if clone is None or (chains.query.is_promotable(clone) and may_be_promoted(history)):
                (here if state.get("id") == str(node_id) else elsewhere).add(name)
    # A bundle's history does not show which of its replicas the address belongs to.
    doubtful = (here & elsewhere) | {id for id, element in chains.primitives.items() if element.tag == "bundle"}
    own = (id for id in addresses if id in chains.primitives and id in here and id not in covered)
    return [id for id in own if doubtful.isdisjoint(chains.find_connected([id]))]


def _encode(resources: Iterable[str], members: Iterable[str] = ()) -> etree._Element:
    element = etree.Element("addresses")
    element.extend(etree.Element("resource", id=id) for id in resources)
    element.extend(etree.Element("member", id=name) for name in members)
    return element


def _read_ids(message: etree._Element, tag: str) -> list[str]:
    return [element.get("id", "") for element in message.iter(tag)]
