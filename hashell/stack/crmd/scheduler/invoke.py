"""Having the next transition computed: when, from which CIB, and again when that fails.

See docs/reference/daemons.md 3.9.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.coverage.nodes import is_member
from hashell.model.coverage.takeover import starting
from hashell.model.document import CallOption, taken_out
from hashell.model.operation.history import forget_cured
from hashell.model.query import CibQuery
from hashell.model.xmltext import literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdClearFailures, AttrdUpdate, InvokeScheduler
from hashell.stack.crmd.executor.history import CONNECTION, agent_of
from hashell.stack.crmd.failover.runner import StandingOrdersOfNode
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.membership.attribute_wait import UnwrittenAttributes
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.scheduler.failed_probes import Suspects
from hashell.stack.crmd.scheduler.orphan_bundles import Bundles
from hashell.stack.crmd.scheduler.orphan_failures import leavings
from hashell.stack.crmd.transition.engine import Transitioner
from hashell.stack.crmd.transition.graph import Completion, GraphError, Transition, unpack
from hashell.stack.effects import CancelTimer, SetTimer
from hashell.stack.wire.access.verdicts import SHUTDOWN

RETRY_TIMER = "scheduler-retry"
_RETRY = 10.0
#: Seconds a controller that vanished may take to come back before its node, still in the ring, counts as failed.
#: Its supervisor restarts it at once; fencing a node whose services all run would be the worse of two ills.
_RESTART_GRACE = 3.0
_BUSY_RETRY = 1.0


class Decision(NamedTuple):
    """What the scheduler has answered. `second`: to `EarlierStops.second_question`, if there was one."""

    transition: Transition
    second: Transition | None = None


class Scheduling:
    """Asks the scheduler, which answers later. Nothing is decided before `fencing` has written down who was fenced."""

    def __init__(self, context: Context, te: Transitioner, fencing: Fencing, standing: StandingOrdersOfNode) -> None:
        self.ctx = context
        self.standing = standing
        self.te = te
        self.fencing = fencing
        self._bundles = Bundles()
        self._suspects = Suspects()
        self._query = 0
        self._awaited = ""
        self._waiting = False
        self._first: Transition | None = None  #: the next transition, while a second question about it is open
        self._asked_at = 0.0

    def stop(self) -> None:
        """We are DC no longer: an answer to come counts no more."""
        self._awaited, self._waiting = "", False
        self.ctx.unwritten = UnwrittenAttributes()
        self.ctx.emit(CancelTimer(RETRY_TIMER))

    def invoke(self) -> None:
        """Have the next transition computed, once our own changes are in the CIB; overtakes an earlier question.

        While a transition runs nothing is asked: its end, in this state, asks again.
        """
        self._awaited, self._waiting = "", False
        if not self.te.graph.complete:
            return
        busy = self._changes_pending() or self.fencing.unwritten or self.standing.undecided
        if wait := _BUSY_RETRY if busy else self.te.counts.wait(self.ctx.now):
            self._waiting = True
            self.ctx.emit(SetTimer(RETRY_TIMER, wait))
            return
        if wait := max(self.ctx.peers.restarting(self.ctx.now, _RESTART_GRACE), self.te.backoff.wait(self.ctx.now)):
            self._try_again(wait)
            return
        self.ctx.emit(CancelTimer(RETRY_TIMER))
        self._query = self.ctx.cib("cib_query", None, None, 0, self._schedule)

    def _for_stragglers(self) -> float:
        down = (peer.node_id for peer in self.ctx.peers.all() if peer.expected == "down")
        return self.ctx.stragglers.wait(self.ctx.now, down)

    def _changes_pending(self) -> bool:
        return any(call != self._query for call in self.ctx.pending_cib)

    def own_changes_done(self) -> None:
        """An own CIB request was answered: a computation that waits for that may go on."""
        if self._waiting and self.ctx.state is State.PE and not self._changes_pending():
            self.invoke()

    def _schedule(self, rc: int, root: etree._Element | None) -> None:
        if self._query in self.ctx.pending_cib or self.ctx.state is not State.PE:
            return
        if rc or root is None:
            self.ctx.log("error", f"the CIB could not be read for scheduling (error {rc})")
            self._try_again()
            return
        if wait := self._for_stragglers() or self.ctx.unwritten.wait(root, self.ctx.peers.active(), self.ctx.now):
            self._try_again(wait)
            return
        cib = taken_out(root)
        cib.set("dc-uuid", str(self.ctx.node_id))
        cib.set("have-quorum", "true" if self.ctx.have_quorum else "false")
        self.ctx.remotes.read(cib)
        self._bundles.keep(cib)
        self.te.latecomers.hide(cib)
        self._forget_false_nodes(cib)
        self._forget_removed_nodes(cib)
        for node, resource in leavings(cib):
            self.ctx.log("notice", f"{resource} is not configured any more: its failures on {node} are forgotten")
            self.ctx.emit(AttrdClearFailures(node, resource, remote=self.ctx.remote(node) is not None))
        self._keep_who_stays(cib)
        self._leave_majority_alone(cib)
        self.fencing.resting = _resting(cib)
        self._suspects = Suspects() if self.ctx.have_quorum else Suspects.of(cib)
        self.te.counts.decided(cib)
        self.standing.expected.mark(cib)
        _forget_cured(cib)
        if self.ctx.had_quorum and not self.ctx.have_quorum:
            cib.set("no-quorum-panic", "1")
        self._tell_successors(self.ctx.questions.prepare(cib, self.ctx.counted_silent, self.ctx.peers.returning()))
        self.te.holds.read(cib)
        self._awaited, self._first = self.ctx.reference("pe_calc", "dc"), None
        self._asked_at = self.ctx.now
        self.ctx.emit(InvokeScheduler(self._awaited, cib))

    def _tell_successors(self, taken_over: list[tuple[str, str]]) -> None:
        """Have the CIB say which services were taken over from a node that is not fenced yet, where the question does.

        A controller that knows nothing of it has come since, and would move them if it were the next DC.
        """
        for node, resource in taken_over if not self.ctx.peers.all_take_orders() else ():
            path = f"//node_state[@id={literal(node)}]/lrm/lrm_resources/lrm_resource[@id={literal(resource)}]"
            self.ctx.cib("cib_delete", path, None, CallOption.XPATH)

    def _forget_false_nodes(self, cib: etree._Element) -> None:
        """Delete what is left of removed connections that had the name of a member: the scheduler would have that one
        stopped, or fenced."""
        configured = {element.get("id") for element in cib.iterfind("configuration/resources//primitive")}
        for resource in list(cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource[@type='remote']")):
            name, parent = resource.get("id", ""), resource.getparent()
            if agent_of(resource) == CONNECTION and name not in configured and self.ctx.peers.get(name) is not None:
                if parent is not None:
                    parent.remove(resource)
                path = f"//lrm_resource[@id={literal(name)} and @type='remote']"
                self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)

    def _forget_removed_nodes(self, cib: etree._Element) -> None:
        """Do not tell the scheduler of removed remote nodes that only absent members remember a connection to: it would
        have them fenced, and their machines may be members by now."""
        known = {element.get("id") for element in cib.iterfind("configuration/resources//primitive")}
        known |= {state.get("uname") for state in cib.iterfind("status/node_state")}
        for state in cib.iterfind("status/node_state"):
            member = self.ctx.peers.get(state.get("uname", ""))
            if member is None or member.active:
                continue
            for history in state.iterfind("lrm/lrm_resources"):
                for resource in history.findall("lrm_resource[@type='remote']"):
                    if agent_of(resource) == CONNECTION and resource.get("id") not in known:
                        history.remove(resource)

    def _leave_majority_alone(self, cib: etree._Element) -> None:
        """Those who are lost to a DC without quorum count as lost, whatever the CIB says of them.

        Our CIB manager may be among them again before we hear of it, and have their word that they are members.
        All that they run would be stopped for want of a quorum that they have.
        """
        for state in () if self.ctx.have_quorum else filter(is_member, cib.iterfind("status/node_state")):
            peer = self.ctx.peers.by_id(state.get("id", ""))
            if peer is not None and not peer.member:
                state.attrib.update({"in_ccm": "0", "crmd": "0"})

    def _keep_who_stays(self, cib: etree._Element) -> None:
        """Undo the attribute by which the scheduler has a node stopped, where the node's controller did not ask for it.

        Whoever sets it by hand, or an old value that came back, would stop a node that its supervisor starts again.
        """
        for pair in cib.iterfind(f"status/node_state/transient_attributes/*/nvpair[@name='{SHUTDOWN}']"):
            state = next(pair.iterancestors("node_state"))
            peer = self.ctx.peers.get(state.get("uname", ""))
            if peer is None or not peer.active or peer.leaving or pair.get("value") == "0":
                continue
            self.ctx.log("warning", f"{peer.name} is marked to stop, but does not want to: the mark is removed")
            pair.set("value", "0")
            self.ctx.emit(AttrdUpdate(peer.name, ((SHUTDOWN, None),)))

    def _try_again(self, seconds: float = _RETRY) -> None:
        self._awaited = RETRY_TIMER
        self.ctx.emit(SetTimer(RETRY_TIMER, seconds))

    def scheduled(self, reference: str, graph: etree._Element | None, source: str) -> None:
        """The scheduler's answer; one that was overtaken by a newer question is dropped."""
        if reference != self._awaited or self.ctx.state is not State.PE:
            self.ctx.log("debug", f"dropped answer {reference}: overtaken")
            return
        answer = self._usable(graph, source)
        if self._first is not None:  # without an answer all that is in doubt waits, but nobody's fencing
            self._decided(Decision(self._first, answer))
        elif answer is None:
            self._try_again()
        elif (question := self.te.holds.earlier_stops.second_question(answer)) is not None:
            self._awaited, self._first = self.ctx.reference("pe_calc", "dc"), answer
            self.ctx.emit(InvokeScheduler(self._awaited, question, unhurried=True))
        else:
            self._decided(Decision(answer))

    def _usable(self, graph: etree._Element | None, source: str) -> Transition | None:
        if graph is None:
            self.ctx.log("error", "the scheduler gave no transition; it will be asked again")
            return None
        try:
            return unpack(graph, source)
        except GraphError as error:
            self.ctx.log("error", f"unusable transition graph: {error}")
            return None

    def _decided(self, decision: Decision) -> None:
        self._first, self.te.counts.cost = None, self.ctx.now - self._asked_at
        if wait := self.standing.expected.put_off(decision.transition):
            self._try_again(wait)
        else:
            self.ctx.raise_input("PE_SUCCESS", decision)

    def execute(self, decision: Decision) -> None:
        """Start the transition that was computed."""
        transition = decision.transition
        unheard = self.standing.decided(transition)
        self.te.start(transition, self._suspects.unstarted(transition.actions.values()), decision.second)
        if self._bundles.stopping:  # what is left of them then is only their history
            transition.abort(0, Completion.RESTART, "A deleted bundle was stopped")
        for peer in self.ctx.peers.active():
            if peer.name in unheard and peer.phase is JoinPhase.CONFIRMED:
                self.ctx.log("notice", f"nobody knows what {peer.name} has begun by order: it joins anew")
                peer.phase = JoinPhase.NONE
                self.ctx.raise_input("NODE_JOIN")

    def retry(self) -> None:
        """The retry timer fired."""
        if self.ctx.state is State.PE:
            self.invoke()
        elif self.ctx.state is State.TE and self.te.graph.complete:
            self.ctx.raise_input("PE_CALC", "retry")


def _forget_cured(cib: etree._Element) -> None:
    """A new DC would stop what an earlier one is starting after a failure. That of a connection tells of its node."""
    for state in cib.iterfind("status/node_state"):
        for history in starting(state):
            if agent_of(history) != CONNECTION:
                forget_cured(history)


def _resting(cib: etree._Element) -> set[str]:
    """The nodes that say anything of a maintenance: a transition too many does no harm."""
    places = ("configuration/nodes/node", "status/node_state/transient_attributes")
    query = CibQuery(cib)
    owners = (owner for place in places for owner in cib.iterfind(place))
    marked = (owner for owner in owners if "maintenance" in query.attributes(owner, "instance_attributes"))
    return {next(owner.iterancestors("node_state"), owner).get("uname", "") for owner in marked}
