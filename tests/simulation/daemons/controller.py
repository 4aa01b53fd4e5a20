"""The controller in virtual time, with its connections to the other daemons of the node."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from types import SimpleNamespace
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.model.replica_list import DC_VERSION
from hashell.model.timing.formulas import RingTiming
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId
from hashell.stack.core_inbox import CoreInbox
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections.executor import add_start_timestamp
from hashell.stack.crmd.connections.start_sequence import connect_and_start
from hashell.stack.crmd.controller import Controller
from hashell.stack.crmd.pause_detector import PauseDetector
from hashell.stack.effects import AskCib, Effect, FetchMetadata
from hashell.stack.supervisor.state_machine import Phase
from hashell.stack.wire.cib import messages as cib_messages
from hashell.stack.wire.lrmd import messages as lrmd_messages
from tests.simulation.daemons.connections import Attributes, FencerLink, LeaseLink, SchedulerLink
from tests.simulation.daemons.peers import PeerLink
from tests.simulation.daemons.process import Connection, Process, nothing
from tests.simulation.daemons.remote import RemoteLink
from tests.simulation.daemons.startup import delay, open_connection, run_steps
from tests.simulation.invariants import ControllerInvariants

if TYPE_CHECKING:
    from tests.simulation.node import Node

Answered = Callable[[int], list[Effect]]  #: what follows from the executor's return code

_DISCONNECTED = 102


class ControllerProcess(Process):
    name = "crmd"
    core: Controller

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self._resumes = node.supervisor.resumes(self.name)  # as in a forked child, which has not been counted yet
        self._attributes = Attributes(self)
        self._remote = RemoteLink(self)
        self.invariants = ControllerInvariants(self)
        self.inbox: CoreInbox[Controller] = CoreInbox(lambda effects: self.perform(effects))  # tests wrap it

    def perform(self, effects: Iterable[Effect]) -> None:
        effects = list(effects)
        self.invariants.check_turn(effects)
        super().perform(effects)

    def start(self) -> None:
        self.core = self._make_core()
        self.link = PeerLink(self, self._message, self._peers, self._quorum, auto_reap=False)
        scheduler, unhurried = SchedulerLink(self), SchedulerLink(self, unhurried=True)
        self.fencer = FencerLink(self)
        self.leases = LeaseLink(self)
        self.actions |= {
            AskCib: self._ask_cib,
            fx.InvokeScheduler: lambda asked: (unhurried if asked.unhurried else scheduler).invoke(asked),
            FetchMetadata: self._fetch,
            fx.RegisterResource: self._register,
            fx.UnregisterResource: lambda asked: self._command("lrmd_rsc_unregister", lrmd_rsc_id=asked.resource),
            fx.ExecuteOperation: self._execute,
            fx.CancelOperation: self._cancel,
            **dict.fromkeys(
                (fx.AttrdUpdate, fx.AttrdClearFailures, fx.AttrdPurge, fx.AttrdRefresh), self._attributes.do
            ),
            fx.RequestFencing: self.fencer.fence,
            fx.QueryPowerState: self.fencer.query_power_state,
            fx.ResumeVirtualIps: self.leases.resume_virtual_ips,
            fx.WantLease: lambda asked: self.leases.set_enabled(asked.wanted, asked.alone),
            fx.BlockVirtualIps: lambda _asked: self.leases.block_virtual_ips(),
            fx.ReportAbsentPeer: self._report_absent_peer,
            fx.OpenIpc: nothing,
        }
        leaves = self.node.supervisor.phase is Phase.STOPPING and self.node.supervisor.abandoned
        self._executor_calls: deque[Answered | None] = deque()
        run_steps(self._start_up(leaves))

    async def _start_up(self, leaves: bool) -> None:
        cib = SimpleNamespace(connect=self._connect_cib)
        executor = SimpleNamespace(connect=self._connect_executor, registered=self._list_registered)
        group = SimpleNamespace(connect=self._join_group)
        core, effects = await connect_and_start(
            cib, executor, group, lambda: self.core, self.now, leaves=leaves, resumes=self._resumes
        )
        self.ready = True
        self.inbox.open(core, effects)

    def _make_core(self) -> Controller:
        node, world = self.node, self.world
        return Controller(
            node.id,
            node.name,
            lambda: node.cpu_time(self),
            lambda: f"00000000-0000-0000-{self.number % 10000:04d}-{world.number():012d}",
            epoch=lambda: node.epoch,
            properties={"dc-version": DC_VERSION, "cluster-infrastructure": "corosync"},
            node_list=[(other.id, other.name) for other in world.nodes.values()],
            boot=node.boot_id,
        )

    def now(self) -> float:
        return self.node.monotonic

    async def _connect_cib(self, _wait: float) -> None:
        self._cib = await open_connection(self, "cib", self._on_cib_notification, lambda: self._lost("the CIB manager"))
        self._cib.send(cib_messages.registration(self.name))
        self._cib.send(cib_messages.subscription())
        self._cib.send(cib_messages.subscription(cib_messages.LEFT))
        await delay(self, "cib")

    async def _connect_executor(self, _wait: float) -> None:
        self._executor = await open_connection(
            self, "lrmd", self._on_executor_event, lambda: self._lost("the executor")
        )
        self._executor.send(
            etree.Element("lrmd_command", lrmd_op="register", lrmd_clientname="crmd", lrmd_protocol_version="1.2")
        )
        self._executor_calls.append(None)
        await delay(self, "executor")

    async def _join_group(self) -> None:
        self.fencer.connect()
        self.link.follow_quorum()
        self.link.join()
        self.world.report_event("joining", self.node.name)
        await delay(self, "group")

    async def _list_registered(self) -> dict[str, AgentId]:
        left = {each.id: each.agent for each in self._executor.server.core._queues.resources.values()}
        await delay(self, "resources")
        return left

    def shutdown(self) -> None:
        if self.ready:
            self.perform(self.core.shutdown(self.now()))
        else:
            self.end(ExitCode.NOT_RUNNING)

    def end(self, code: int) -> None:
        super().end(code)
        self._attributes.close()
        self._remote.close()

    def freeze(self, seconds: float) -> None:
        """Freeze the process. When it resumes, the controller handles its own pause before any other event."""
        pulse = PauseDetector(0.0)
        pulse.set_token_timeout(self.world.token_ms / 1000)
        last = self.node.monotonic // pulse.period * pulse.period
        pulse.beat(last)

        def notice() -> None:
            if self.ready and (missed := pulse.missed(self.node.monotonic)):
                self.perform(self.core.stalled(missed, self.now()))

        super().freeze(seconds)
        self._waiting.appendleft(notice)

    def _report_absent_peer(self, asked: fx.ReportAbsentPeer) -> None:
        if self.node.ring_is_up:
            self.node.processes["membership"].survivor.report(asked.report)

    def _lost(self, what: str) -> None:
        if self.ready:
            self.perform(self.core.lost(what, self.now()))
        else:
            self.end(_DISCONNECTED)

    # -- peers -----------------------------------------------------------------------------------------------

    def node_list_changed(self) -> None:
        listed = [(other.id, other.name) for other in self.world.nodes.values()]
        self.inbox.deliver(lambda core: core.node_list(listed, self.now()))
        super().node_list_changed()

    def _message(self, sender: str, element: etree._Element) -> None:
        self.inbox.deliver(lambda core: core.peer_message(sender, element, self.now()))

    def _peers(self, change) -> None:  # type: ignore[no-untyped-def]
        present = [(peer.nodeid, peer.name) for peer in change.members]
        resumed = [peer.nodeid for peer in change.joined if peer.resumed]
        fallen = self.link.fallen
        self.inbox.deliver(lambda core: core.cpg_members(present, self.now(), fallen, resumed))

    def _quorum(self, quorate: bool, ring: int, members: tuple[int, ...]) -> None:
        names = [(node_id, self.link.peers.name_of(node_id)) for node_id in members]
        if self.node.ring_is_up:
            totem = self.world.net.node(self.node.id).timing
            self.core.set_timing(RingTiming(totem.token, totem.consensus, totem.hold))
        self.core.set_voters(len(self.world.voters))
        self.inbox.deliver(lambda core: core.quorum(quorate, str(ring), names, self.now()))
        self.leases.read(frozenset(self.world.nodes) - set(members))

    # -- the CIB -----------------------------------------------------------------------------------------------

    def _ask_cib(self, asked: AskCib) -> None:
        self._cib.send(
            cib_messages.command(
                asked.op,
                section=asked.section,
                data=asked.element,
                options=asked.options,
                call_id=asked.call_id,
                host=asked.host,
                user=asked.user,
            )
        )

    def _on_cib_notification(self, element: etree._Element) -> None:
        if element.get("subt") == cib_messages.LEFT:
            nodes = [int(word) for word in element.get("nodes", "").split()]
            self.inbox.deliver(lambda core: core.cib_saw_leave(nodes, element.get("version", ""), self.now()))
        elif element.tag == "notify":
            self.inbox.deliver(lambda core: core.cib_changed(element, self.now()))
        elif element.tag == "cib-reply":
            call, rc = integer_of(element, "cib_callid"), integer_of(element, "cib_rc")
            self.perform(self.core.cib_reply(call, rc, cib_messages.output_of(element), self.now()))

    # -- the executor ----------------------------------------------------------------------------------------

    def _command(
        self, op: str, options: int = 0, done: Answered | None = None, agent: AgentId | None = None, **data: str
    ) -> None:
        request, element = lrmd_messages.command(op, options, "lrmd_rsc", **data)
        if agent is not None:
            lrmd_messages.describe_agent(element, agent)
        self._executor_calls.append(done)
        self._executor.send(request)

    def _register(self, asked: fx.RegisterResource) -> None:
        options = lrmd_messages.DROP_RECURRING
        self._command("lrmd_rsc_register", options, agent=asked.agent, lrmd_rsc_id=asked.resource)

    def _execute(self, asked: fx.ExecuteOperation) -> None:
        def answered(rc: int) -> list[Effect]:
            return self.core.operation_refused(asked.token, rc, "refused", self.now()) if rc < 0 else []

        self._executor_calls.append(answered)
        operation = add_start_timestamp(asked, self.node.nanoseconds).operation
        self._executor.send(lrmd_messages.exec_request(operation, lrmd_messages.NOTIFY_CHANGES_ONLY))

    def _cancel(self, asked: fx.CancelOperation) -> None:
        self._command(
            "lrmd_rsc_cancel",
            done=lambda rc: self.core.operation_cancelled(asked.token, 0, self.now()),
            lrmd_rsc_id=asked.resource,
            lrmd_rsc_action=asked.action,
            lrmd_rsc_interval=str(asked.interval_ms),
        )

    def _fetch(self, asked: FetchMetadata) -> None:
        """Send a request on a separate connection, so that it does not delay other requests."""

        def heard(element: etree._Element) -> None:
            text = element.findtext("lrmd_calldata")
            link.open = False
            found = etree.fromstring(text) if text else None
            self.perform(self.core.metadata(asked.agent, found, self.now()))

        link = Connection(self, self._executor.server, heard, lambda: None)
        request, data = lrmd_messages.command("lrmd_rsc_metadata", 0, "lrmd_rsc")
        lrmd_messages.describe_agent(data, asked.agent)
        link.send(request)

    def _on_executor_event(self, element: etree._Element) -> None:
        if element.tag == "lrmd_reply":
            done = self._executor_calls.popleft()
            if done is not None:
                self.perform(done(integer_of(element, "lrmd_rc")))
            return
        operation = lrmd_messages.read_result(element)
        if operation is not None:
            self.inbox.deliver(lambda core: core.operation_result(operation, self.now()))
