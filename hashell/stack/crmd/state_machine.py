"""The controller's components and the actions of its state machine (docs/protocols/daemons.md 3).

An input is an event such as the loss of the DC. The tables in `state_tables.py` give its next state and
actions.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.events import EventId
from hashell.model.options.self_fencing import ATTRIBUTE, MISSING
from hashell.model.text.xml_format import xpath_literal
from hashell.model.wait_reasons import Wait
from hashell.stack.crmd.compat.rejoin import RejoinAfterFencing
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.dc_role import DcRole
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.election import Member, Membership
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.failover.late_planner import LatePlanner
from hashell.stack.crmd.failover.lease_recovery import LeaseRecovery
from hashell.stack.crmd.failover.planner import FailoverPlanner
from hashell.stack.crmd.failover.runner import FailoverRunner
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.join.client import Joiner
from hashell.stack.crmd.join.dc_side import DcJoin
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.messages import Router
from hashell.stack.crmd.node_state import NodeStates
from hashell.stack.crmd.remote.manager import RemoteNodeManager
from hashell.stack.crmd.scheduler_client.invocation import Decision, Scheduling
from hashell.stack.crmd.startup import Startup
from hashell.stack.crmd.state_tables import STARTUP_ACTIONS, State, step
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.crmd.transition.results import Results
from hashell.stack.crmd.transition.throttle import LoadReporter
from hashell.stack.crmd.wait_reasons import list_waits
from hashell.stack.effects import CancelTimer, Effect, Exit, SetTimer
from hashell.stack.election.state_machine import Age, Election, ElectionState

# Seconds to wait for a join offer when all configured nodes are present. An election aborts the join round of a DC that
# is merely slow, so the wait doubles after each timeout.
_ALL_HERE_WAIT = 1.0
SHUTDOWN_REQUEST_TIMER, _SHUTDOWN_REQUEST_INTERVAL = "wish-to-stop", 2.0
_STATE_TIMERS = {State.INT: "integration", State.FIN: "finalization", State.PEN: "dc-deadtime", State.IDLE: "recheck"}


class MissingWatchdogReporter:
    """Sets a node attribute to report a missing watchdog after two consecutive failed checks.

    The problem would otherwise show only when the node is lost and its resources cannot fail over.

    One check is not enough, because the watchdog is armed only after the node joins.
    """

    def __init__(self, context: Context) -> None:
        self.ctx = context
        self._missed = False  # at the last check
        self._told: bool | None = None  # last published value; None if a previous controller may have set one

    def record_check(self, *, guarded: bool) -> None:
        counted_on = bool(self.ctx.options.watchdog_timeout)
        missing = counted_on and self.ctx.have_quorum and not guarded
        if missing == self._missed != self._told and (counted_on or self._told):
            self._told = missing
            self.ctx.emit(AttrdUpdate(self.ctx.name, ((ATTRIBUTE, MISSING if missing else None),)))
        self._missed = missing


class StateMachine:
    """Base class of the controller: creates its components and runs the state machine actions.

    `cpu()` returns this process's CPU time, `new_uuid()` an id for a term as DC, and `epoch()` the wall-clock time (by
    default, the time passed with the current event).
    """

    def __init__(
        self,
        node_id: int,
        name: str,
        cpu: Callable[[], Age],
        new_uuid: Callable[[], str],
        *,
        epoch: Callable[[], float] | None = None,
        properties: dict[str, str] | None = None,
        job_limit: int = 4,
        own_job_limit: int | None = None,
        node_list: Sequence[Member] = (),
        boot: str = "",
    ) -> None:
        self.ctx = Context(node_id, name)
        self.ctx.boot = boot
        self.ctx.peers.set_node_list(node_list)
        self.election = Election(str(node_id), name, "crmd", lambda task, now: self.ctx.reference(task, "crmd"))
        self.lrm = LocalExecutor(self.ctx, lambda effect: self.hosting.do(effect))
        self.te = TransitionEngine(
            self.ctx,
            lambda message: self.router.dispatch(message),
            lambda action: self.fencing.request(action),
            self._cancel_migrations,
        )
        self.te.throttle.local_limit = job_limit
        self.own_load = LoadReporter(self.ctx, job_limit, own_job_limit)
        self.hosting = RemoteNodeManager(self.ctx, self.lrm, self.te.handle_remote_connected)
        self.fencing = Fencing(self.ctx, self.te, self.lrm.state.active)
        self.join = DcJoin(self.ctx, lambda: not self.te.graph.complete, self.fencing.is_recording)
        self.joiner = Joiner(self.ctx, self.lrm.state)
        self.lease_recovery = LeaseRecovery(self.ctx, self.lrm, self.joiner, self._confirm)
        self.rejoining = RejoinAfterFencing(self.ctx, self.joiner.announce)
        self.results = Results(self.ctx, self.te)
        self.states = NodeStates(self.ctx, self.te)
        self.standing = FailoverRunner(self.ctx, self.lrm, self.te.in_flight, self.own_load)
        self.preparation = FailoverPlanner(self.ctx, self.te)
        self.belated = LatePlanner(self.ctx, self.te, self.standing)
        self.scheduling = Scheduling(self.ctx, self.te, self.fencing, self.standing)
        self.role = DcRole(self.ctx, self.join, self.te, self.fencing, self.scheduling, properties or {})
        self.unguarded = MissingWatchdogReporter(self.ctx)
        self.members = Membership(self.ctx, self.election, self.join, self.states, self.fencing, cpu)
        self.router = Router(
            self.ctx, self.hosting, self.results, self.members.vote, self.standing, self.lease_recovery, self.waits
        )
        self.exited = False
        self._vain = 0  # DC timeouts since the last successful join
        self._new_uuid = new_uuid
        self._epoch = epoch
        self.startup = Startup(self.ctx, self.election)
        self._actions = self._action_table()

    @property
    def state(self) -> State:
        return self.ctx.state

    def waits(self) -> list[Wait]:
        """Return the conditions that are holding up this DC, such as pending fencing or a node's join."""
        return [*list_waits(self.ctx, self.te, self.scheduling), *self.results.refusals.list_waits(self.ctx.now)]

    def _cancel_migrations(self, target: str) -> None:
        """Cancel the migrations to a fenced node, from this node and from the remote nodes that it connects."""
        for executor in (self.lrm, *self.hosting.executors.values()):
            executor.cancel_migrations(target)

    def _turn(self, now: float) -> None:
        self.ctx.now = now
        self.ctx.epoch = self._epoch() if self._epoch else now
        self.ctx.mark = self.ctx.mark or f"{self.ctx.epoch:.6f}"
        self.ctx.out = []

    def _finish(self) -> list[Effect]:
        """Process the controller's queued events, and return the resulting effects for the daemon to execute.

        Effects that follow an `Exit` are dropped.
        """
        if self.exited:
            self.ctx.inputs.clear()
            return []
        while self.ctx.inputs and not self._is_exiting():
            self._step(*self.ctx.inputs.popleft())
        if self._is_exiting():
            self.exited = True
            self.ctx.inputs.clear()
            last = next(i for i, e in enumerate(self.ctx.out) if isinstance(e, Exit))
            del self.ctx.out[last + 1 :]
        effects, self.ctx.out = self.ctx.out, []
        return effects

    def _is_exiting(self) -> bool:
        return any(isinstance(effect, Exit) for effect in self.ctx.out)

    def _step(self, event: str, data: Any) -> None:
        previous = self.ctx.state
        following, actions = step(previous, event)
        self._vain += event == "DC_TIMEOUT"
        self.ctx.shutting_down = self.ctx.shutting_down or event == "SHUTDOWN"
        level = "debug" if previous is following else "info"
        idle = EventId.DC_IDLE.create() if (previous, following) == (State.TE, State.IDLE) else None
        self.ctx.log(level, f"{previous} -> {following} on I_{event}", idle)
        self.ctx.state = following
        if following is not previous:
            self._enter(previous, following)
        stopping = self.ctx.shutting_down or following is State.STO
        for action in actions:
            if action in self._actions and not (stopping and action in STARTUP_ACTIONS):
                self._actions[action](data)

    def _enter(self, previous: State, following: State) -> None:
        """Switch the per-state timers and run the entry actions when the controller enters a new state.

        See docs/protocols/daemons.md 3.1.
        """
        if following is not State.ELEC and self.election.state is ElectionState.IN_PROGRESS:
            for effect in self.election.reset():
                self.ctx.emit(effect)
        if previous in _STATE_TIMERS:
            self.ctx.emit(CancelTimer(_STATE_TIMERS[previous]))
        if following in _STATE_TIMERS:
            self.ctx.emit(SetTimer(_STATE_TIMERS[following], self._state_timeout(following)))
        if previous is State.FIN and following is State.PE:
            self.states.write_all()
        if following is State.PE:
            self.router.clearance.proceed()
        if following in (State.IDLE, State.TE):
            self.preparation.settle()
        elif previous in (State.IDLE, State.TE):
            self.preparation.stop()
        if following in (State.IDLE, State.REL, State.PEN):
            self.results.refusals.clear()
        if following in (State.NDC, State.PE):
            self._vain = 0
        if following is State.PEN:
            self.ctx.dc = None
            if previous is not State.STA:
                self.ctx.cib("cib_slave")
        elif following is State.ELEC:
            self.ctx.dc = None
        elif following in (State.NDC, State.IDLE) and self.ctx.shutting_down and not self.lease_recovery.put_off:
            self._request_shutdown()
        elif following is State.PE and previous is State.FIN:
            self._finish_join_round()

    def _state_timeout(self, state: State) -> float:
        options = self.ctx.options
        if state is State.IDLE:
            return self.te.recheck_delay()
        return {
            State.INT: options.integration_timeout,
            State.FIN: options.finalization_timeout,
            State.PEN: self._dc_wait(),
        }[state]

    def _dc_wait(self) -> float:
        """Return the seconds to wait for a join offer: `dc-deadtime`, or less if all nodes are present.

        The token timeout applies if it is longer. A knet link needs half of it to come up, and an early DC would fence
        the nodes that it has not seen yet.
        """
        longest = max(self.ctx.options.dc_deadtime, self.ctx.ring.token)
        return min(_ALL_HERE_WAIT * 2**self._vain, longest) if self.ctx.peers.all_here() else longest

    def _shorten_wait(self) -> None:
        if self.ctx.state is State.PEN and self.ctx.dc is None and self._dc_wait() < self.ctx.options.dc_deadtime:
            self.ctx.emit(SetTimer("dc-deadtime", self._dc_wait()))

    def _finish_join_round(self) -> None:
        """Finish a round of nodes joining the DC, and start another round if more nodes arrived meanwhile.

        A node that postponed its own join does not cause another round, because it will announce itself when it is
        ready.
        """
        active = self.ctx.peers.active()
        waiting = [p.name for p in active if p.phase is JoinPhase.NONE and p.expected != "pending"]
        names = [p.name for p in self.ctx.peers.all() if p.phase is JoinPhase.CONFIRMED]
        self.ctx.log("info", f"join round {self.join.join_id}: {len(names)} nodes joined")
        if waiting:
            self.ctx.raise_input("NODE_JOIN")

    def _action_table(self) -> dict[str, Callable[[Any], None]]:
        """Return the handler for each state machine action. Actions that are not listed are no-ops."""
        return {
            "EXIT_0": lambda _: self.ctx.emit(Exit(0)),
            "EXIT_1": lambda _: self.ctx.emit(Exit(1)),
            "READCONFIG": lambda _: self.startup.query_initial_state(),
            "RECOVER": lambda _: self._recover(),
            "DC_TIMER_STOP": lambda _: self.ctx.emit(CancelTimer("dc-deadtime")),
            "DC_TIMER_START": lambda _: self.ctx.emit(SetTimer("dc-deadtime", self._dc_wait())),
            "CL_JOIN_QUERY": lambda _: self.joiner.begin(),
            "CL_JOIN_ANNOUNCE": lambda _: self.joiner.announce(),
            "CL_JOIN_REQUEST": self._handle_join_offer,
            "CL_JOIN_RESULT": self._join_answer,
            "SHUTDOWN_REQ": lambda _: self._request_shutdown(),
            "ELECTION_VOTE": lambda _: self.members.start_election(),
            "ELECTION_START": lambda _: self.members.start_election(),
            "DC_TAKEOVER": lambda _: self.role.take_over(self._new_uuid()),
            "DC_RELEASED": lambda _: self.role.release(),
            "DC_JOIN_OFFER_ALL": lambda _: self._offer_all(),
            "DC_JOIN_OFFER_ONE": self._offer_one,
            "DC_JOIN_PROCESS_REQ": self._join_request,
            "DC_JOIN_PROCESS_ACK": self._join_confirm,
            "DC_JOIN_FINALIZE": lambda _: self.join.finalize(),
            "TE_HALT": lambda _: self.te.halt("Peer Halt"),
            "TE_CANCEL": lambda _: self.te.restart("Peer Cancelled"),
            "PE_INVOKE": lambda _: self.scheduling.invoke(),
            "TE_INVOKE": self._execute,
            "LRM_DISCONNECT": lambda _: self._leave_executor(),
        }

    def _recover(self) -> None:
        self.ctx.log("error", "exiting after an error; the supervisor will restart the controller")
        self.ctx.emit(Exit(1))

    def _leave_executor(self) -> None:
        active = self.lrm.state.active()
        if active:
            self.ctx.log("warning", f"exiting while resources are still active: {', '.join(active)}")

    def _offer_all(self) -> None:
        self.te.restart("Node join")
        self.join.offer_all()
        self.te.handle_join_offered()

    def _offer_one(self, message: Any) -> None:
        self.te.restart("Node join")
        self.join.offer_one(message if isinstance(message, etree._Element) else None)
        self.te.handle_join_offered()

    def _join_request(self, message: Any) -> None:
        if isinstance(message, etree._Element):
            self.join.request(message)
        self.join.check()

    def _handle_join_offer(self, message: Any) -> None:
        self.router.inheritance.offered()
        self.joiner.handle_offer(message)

    def _join_answer(self, message: Any) -> None:
        if message.get("crm_task") == "join_ack_nack":
            self.hosting.reconciler.reconcile(partial(self._continue_join, message, self.joiner.offers))

    def _continue_join(self, message: etree._Element, offers: int) -> None:
        if offers != self.joiner.offers or self.ctx.state not in (State.PEN, State.INT, State.FIN):
            return  # another round or an election has begun while the remote connections were reconciled
        if self.startup.leaves:
            self.router.inheritance.take_over(
                self._request_shutdown, lambda: self.lease_recovery.handle_join_reply(message)
            )
        else:
            self.lease_recovery.handle_join_reply(message)

    def _confirm(self, message: etree._Element) -> None:
        """Confirm the join by sending the local resource history to the DC, which then manages the resources."""
        self.standing.joined()
        self.own_load.joined()
        self.lrm.confirm()
        self.joiner.result(message)
        self.startup.joined()

    def _join_confirm(self, message: Any) -> None:
        if message.get("crm_task") == "join_confirm":
            peer = self.ctx.peers.get(message.get("src", ""))
            awaited = peer is not None and peer.phase is JoinPhase.FINALIZED
            self.join.confirm(message)
            if peer is not None and awaited and peer.phase is JoinPhase.CONFIRMED:
                self.standing.expected.forget_node(peer.name)

    def _execute(self, decision: Any) -> None:
        if isinstance(decision, Decision):
            self.results.refusals.forget_unneeded(decision.transition)
            self.scheduling.execute(decision)
        else:
            self.te.advance()

    def _request_shutdown(self) -> None:
        if not self.router.inheritance.delays_shutdown_request():
            self.ctx.send(self.ctx.request("req_shutdown", "crmd", "crmd", origin="do_shutdown_req"))
        self.ctx.emit(SetTimer(SHUTDOWN_REQUEST_TIMER, _SHUTDOWN_REQUEST_INTERVAL))

    def _verify_shutdown_request(self) -> None:
        """Repeat the shutdown request if the CIB lacks this node's `shutdown` attribute.

        A newly started attribute manager may drop the attribute, and the resources would then never move away.
        """

        def found(rc: int, _output: etree._Element | None) -> None:
            if rc == 0:
                self.lrm.state.going.clear()  # the DC would endlessly repeat any action that is refused from now on
            if (
                rc == Rc.ENXIO
                and self.ctx.state in (State.NDC, State.IDLE, State.PE)
                and not self.lease_recovery.put_off
            ):
                self._request_shutdown()
            else:
                self.ctx.emit(SetTimer(SHUTDOWN_REQUEST_TIMER, _SHUTDOWN_REQUEST_INTERVAL))

        wish = f"//node_state[@uname={xpath_literal(self.ctx.name)}]//nvpair[@name='shutdown' and @value!='0']"
        self.ctx.cib("cib_query", wish, None, CallOption.XPATH, found)

    def check_invariants(self) -> None:
        """Raise AssertionError if the controller's state is inconsistent."""
        self.election.check_invariants()
        self.te.check_invariants()
        assert not self.ctx.inputs or self.exited, "inputs left undrained"
        assert not self.ctx.is_dc or self.ctx.dc in (None, self.ctx.name), (
            "this node is DC but records another node as DC"
        )
        dc_states = (State.INT, State.FIN, State.PE, State.TE, State.IDLE)
        assert self.ctx.state not in dc_states or self.ctx.is_dc or self.exited, (
            f"state is {self.ctx.state}, but this node is not DC"
        )
