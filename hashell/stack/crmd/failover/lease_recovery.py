"""What a node puts down after it was out of the ring: the services that were taken from it while it was silent.

Its lease is over, so nobody hears it at a floating address until that is started anew. By then the others may have
started the services that the lease covers. If the node joined with them, the cluster would find them running twice and
restart them, or would take the mute ones for healthy. So it stops them first, in reverse order, and joins afterwards.
The others go on meanwhile, as with a node that is still starting. If it is their DC, it decides for them without being
a member itself.
Everything else that runs here has waited for a device, and goes on; but an address of it is mute, too, and
counts as failed, so that the cluster starts it anew.

A node may be a member already when it hears that it is mute. Then it refuses some starts meanwhile
(`executor/start_guard.py`).

A controller that was started anew meanwhile remembers nothing. It joins, and finds out when the DC has it probe.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from lxml import etree

from hashell.model.agentcodes import OcfCode
from hashell.model.coverage import covered
from hashell.model.coverage.agents import NAMESPACE, Trait, trait_of
from hashell.model.coverage.sequence import Sequences, in_start_order
from hashell.model.coverage.takeover import taken_from
from hashell.model.dates import from_epoch
from hashell.model.operation import DEFAULT_TIMEOUT_MS, Operation
from hashell.model.operation.timeouts import Timeouts
from hashell.model.query import Agent
from hashell.ra.agent import AgentId
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import Resource
from hashell.stack.crmd.executor.local import LocalExecutor
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.join.client import Joiner
from hashell.stack.effects import SetTimer

TIMER = "lease_recovery"
#: Seconds within which the ring knows whether this node was left out, once it is back.
_DOUBT = 0.5
#: What the ring says of this node's lease, where there are leases at all.
HELD, MUTED = "held", "muted"
_SILENT = "silent since the node was left out of the ring"


class LeaseRecovery:
    """Stops the services that the lease covers, one after the other, and keeps the join back until that is done."""

    def __init__(
        self, context: Context, lrm: LocalExecutor, joiner: Joiner, confirm: Callable[[etree._Element], None]
    ) -> None:
        self.ctx = context
        self.lrm = lrm
        self.joiner = joiner
        self._confirm = confirm
        self._mute = False
        self._doubt = False
        self._reading = False
        self._early = False  #: the CIB was read before the DC's answer, and may have been the one of before the absence
        self._waiting: list[str] = []  #: the first of them is being stopped
        self._answer: etree._Element | None = None  #: the DC's, which waits for our confirmation
        self.put_off = False  #: does the DC go on without us, as if nothing of that ran here any more?
        self._taken: frozenset[str] = frozenset()  #: what may have been taken from us during the last absence
        self._timeouts: dict[str, int] = {}  #: of the stops of that, in ms
        self._clearing = False  #: that is known, and the node is still mute
        self._met: set[str] = set()  #: resources of which we know what became of them here
        self._found: dict[str, Operation] = {}  #: by resource the probe that waits until it is stopped

    def returned(self) -> None:
        """Most others have come at once: it was this node that was away. The ring will say whether it was left out."""
        self._mute = False
        if self.ctx.leases and self.lrm.state.begun():
            self._doubt = True
            self.ctx.emit(SetTimer(TIMER, _DOUBT))

    def no_doubt(self) -> None:
        """The ring has said nothing: nobody has counted on our silence."""
        self._doubt = False
        self._go_on()

    def told(self, mute: bool) -> None:
        """What the ring says once the node is among the others. What is started later is not mute: once is enough."""
        before, self._mute = self._mute, mute
        if not mute:
            self._clearing = self._early = False
        elif not before:
            self._begin()

    def _begin(self) -> None:
        self._doubt = False
        if not self._reading:
            self._early, self._reading = self._answer is None, True
            self.ctx.cib("cib_query", None, None, 0, self._chosen)

    def answered(self, answer: etree._Element) -> None:
        """The DC takes us in: confirm when nothing is left to be stopped. A newer answer replaces an earlier one."""
        self._answer = answer
        self._go_on()

    def advance(self) -> None:
        """An operation of this node may have ended. What the DC has ordered since the stop does not count: that is
        not mute, and who waits for its end is kept out for ever."""
        if self._waiting and not self.lrm.puts_down(self._waiting[0]):
            self._waiting.pop(0)
            self._next()

    def result(self, done: Operation) -> None:
        """Pass the result of an operation on; that of a probe that has found something mute is another.

        The node is not mute any more once the probe of its address has ended, and that of the service may come later.
        """
        if (self._clearing or done.resource in self._taken) and done.resource not in self._met:
            self._met.add(done.resource)
            token, resource = self.lrm.state.find(done), self.lrm.state.resources.get(done.resource)
            probed = done.action == "monitor" and not done.interval_ms and done.result.rc == OcfCode.OK
            if probed and token is not None and resource is not None:
                if done.resource in self._taken:
                    self.ctx.log("notice", f"{done.resource} runs here since before an absence: putting it down")
                    self._found[done.resource] = done
                    self._put_down(resource, self.lrm.state.running[token])
                    return
                if _is_address(resource.agent, self.lrm.state.running[token].parameters):
                    done.result = replace(done.result, rc=OcfCode.UNKNOWN_ERROR, reason=_SILENT)
        self.lrm.result(done)
        if done.action == "stop" and (probe := self._found.pop(done.resource, None)) is not None:
            if not done.failed:
                probe.result = replace(probe.result, rc=OcfCode.NOT_RUNNING)
            self.lrm.result(probe)

    def _chosen(self, rc: int, cib: etree._Element | None) -> None:
        self._reading = False
        active, begun = set(self.lrm.state.active()), set(self.lrm.state.begun())
        taken = self._read(cib)
        self._taken, self._clearing = frozenset(taken), True
        self._met = {resource.id for resource in self.lrm.state.resources.values() if resource.last is not None}
        mute = [id for id in reversed(taken) if id in begun]
        for id in mute:
            self.lrm.stop_watching(id)
        # Something may still be stopping since an earlier absence, and comes first: it is not stopped twice.
        self._waiting = list(dict.fromkeys([*self._waiting[:1], *mute, *self._waiting]))
        for resource in self.lrm.state.resources.values():
            if resource.id in active and resource.id not in taken and _is_address(resource.agent, resource.parameters):
                self.lrm.call_failed(resource, _SILENT)
        if rc:
            self.ctx.log("error", f"what the lease covers could not be read (error {rc}): nothing is put down")
        if self._waiting:
            self.ctx.log("notice", f"mute after an absence: putting down {', '.join(self._waiting)}")
        self._next()

    def _chosen_again(self, _rc: int, cib: etree._Element | None) -> None:
        """What the lease has come to cover while this node was away."""
        self._reading = False
        if self._clearing:
            more = [id for id in reversed(self._read(cib)) if id not in self._taken]
            self._taken, begun = self._taken.union(more), set(self.lrm.state.begun())
            if mute := [id for id in more if id in begun and id not in self._waiting]:
                self.ctx.log("notice", f"taken over during an absence: putting down {', '.join(mute)}")
                self._waiting += mute
                for id in mute:
                    self.lrm.stop_watching(id)
        self._next()

    def _read(self, cib: etree._Element | None) -> list[str]:
        """What may have been taken from us, in the order of its starts; notes what is needed to put that down.

        The use of leases may have ended while we were away: what the others run by now counts as well.
        """
        if cib is None:
            return []
        chains, sequences = covered(cib), Sequences.of(cib)
        self.lrm.start_guard.chains, self.lrm.start_guard.grounds = chains, sequences.grounds
        taken = list(dict.fromkeys([*chains, *taken_from(cib, self.ctx.node_id)]))
        timeouts = Timeouts(cib, from_epoch(int(self.ctx.epoch)))
        self._timeouts |= {id: timeouts.of(id, "stop") for id in (*taken, *self._taken) if id in timeouts}
        return in_start_order(taken, sequences.below)

    def _next(self) -> None:
        while self._waiting and self._is_down(self._waiting[0]):
            self._waiting.pop(0)
        if self._waiting and not self.lrm.puts_down(first := self._waiting[0]):
            self._put_down(self.lrm.state.resources[first], self.lrm.state.starting(first))
        self.lrm.start_guard.follow(self._waiting)
        self._go_on()

    def _put_down(self, resource: Resource, known: Operation | None) -> None:
        """A stop that runs out of time has the node fenced, so it gets as much as a DC would give it."""
        self.lrm.put_down(resource, known, self._timeouts.get(resource.id, DEFAULT_TIMEOUT_MS))

    def _is_down(self, id: str) -> bool:
        """Whether it was stopped, or at least tried: the cluster deals with what cannot be stopped."""
        resource, starting = self.lrm.state.resources.get(id), self.lrm.state.starting(id)
        if resource is None or (resource.last is None and not starting):
            self._met.discard(id)  # somebody has cleaned up its history, so it is probed: that will find it
            return True
        return not starting and resource.last is not None and resource.last.action == "stop"

    def _go_on(self) -> None:
        if self._doubt or self._reading:
            return
        answer = self._answer
        if answer is not None and self._early:
            self._early, self._reading = False, True
            self.ctx.cib("cib_query", None, None, 0, self._chosen_again)
            return
        if self._waiting:
            if answer is not None and self.joiner.put_off(answer, self._waiting):
                # The others would take a failed monitor, or the end of a start, for a second one that runs.
                self.lrm.told_stopped = frozenset(self._waiting)
                self._answer, self.put_off = None, True
            return
        self.lrm.told_stopped = frozenset()
        put_off, self.put_off, self._answer = self.put_off, False, None
        if answer is not None:
            self._confirm(answer)
        elif put_off and (self.ctx.is_dc or self.ctx.state is State.PEN):
            self.joiner.begin()


def _is_address(agent: AgentId, parameters: Mapping[str, str] | None) -> bool:
    """Is it one whose addresses a lease silences?"""
    elsewhere = parameters is not None and parameters.get(NAMESPACE)
    return not elsewhere and trait_of(Agent(agent.klass, agent.provider, agent.type)) is Trait.ADDRESS
