"""The controller daemon: feeds events to `controller.Controller` and performs its effects.

It talks to other controllers through the process group `crmd`, serves local clients on the IPC service `crmd`, connects
to the node's other daemons (`connections/`) and tracks quorum. Exit codes: 0 after a graceful stop, 100 to stay down,
101 to reset the node, anything else to be restarted (docs/protocols/daemons.md 3.11).
"""

from __future__ import annotations

import asyncio
import logging
import os
import time
import uuid
from collections.abc import Callable
from functools import partial
from typing import Any

from lxml import etree

from hashell.model.cib.acl import SUPERUSERS
from hashell.model.cib.version import FEATURE_SET
from hashell.model.exit_codes import ExitCode
from hashell.model.replica_list import DC_VERSION
from hashell.model.values.scalars import scan_integer
from hashell.settings import NodeSettings
from hashell.stack.boots import FencingTiming
from hashell.stack.core_inbox import Input, Started
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections.attributes import AttributesConnection
from hashell.stack.crmd.connections.cib import CibConnection
from hashell.stack.crmd.connections.executor import ExecutorConnection, add_start_timestamp
from hashell.stack.crmd.connections.fencer import FencerConnection
from hashell.stack.crmd.connections.lease import LeaseConnection
from hashell.stack.crmd.connections.remotes import RemoteCallbacks, RemoteConnections
from hashell.stack.crmd.connections.request_queue import CLIENT_NAME
from hashell.stack.crmd.connections.scheduler import SchedulerConnection
from hashell.stack.crmd.connections.start_sequence import connect_and_start
from hashell.stack.crmd.connections.survivor import SurvivorConnection
from hashell.stack.crmd.controller import Controller
from hashell.stack.crmd.pause_detector import PauseDetector
from hashell.stack.crmd.transition.throttle import load_mode
from hashell.stack.daemon_base import Daemon, cpu_time
from hashell.stack.effects import AskCib, Effect, FetchMetadata, SendAlert
from hashell.stack.watchdog import self_fencing
from hashell.stack.wire.access import permission_rules as access
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.cib.permissions import AclChecker
from hashell.stack.wire.corosync.timing_tracker import TimingTracker
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.lrmd.alerts import Alerter
from hashell.stack.wire.lrmd.client import LrmdError
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.peers.peer_cache import Peer

log = logging.getLogger("crmd")

_LOAD_PERIOD = 30.0
_WATCHDOG_PERIOD = 5.0
_ERROR_EXIT_FLUSH_TIMEOUT = 0.5


class ControllerDaemon(Daemon[Controller]):
    # No resources were moved away in that case. The supervisor knows whether any may be active.
    stopped_early = ExitCode.NOT_RUNNING

    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "crmd", clock=time.monotonic)
        self._pulse = PauseDetector(time.monotonic())
        self._sure_at = 0  # time of the last check for a process pause, in CLOCK_BOOTTIME nanoseconds
        rules = AclChecker(settings, CLIENT_NAME)
        self.gate = Gate("crmd", rules.permit, lambda: self.link.name)
        self.serve("crmd", gate=self.gate)
        self.cib_manager = self.own(
            CibConnection(
                settings,
                self._make_callback(lambda core: core.cib_reply),
                self._make_callback(lambda core: core.cib_changed),
                self._make_callback(lambda core: core.cib_saw_leave),
                lambda: self._lost("the CIB manager"),
            )
        )
        self.own(rules)
        on_graph = self._make_callback(lambda core: core.scheduler_reply)
        scheduler = self.own(SchedulerConnection(settings, on_graph))
        unhurried = self.own(SchedulerConnection(settings, on_graph, unhurried=True))
        alerter = Alerter(settings, "crmd")
        fencer = self.own(
            FencerConnection(
                settings,
                self._handle_fencing_result,
                self._make_callback(lambda core: core.power_state),
                self._handle_fencing_notice,
                alerter.tell,
                lambda token: self.core is not None and self.core.fencing.is_wanted(token),
            )
        )
        self.executor = self.own(
            ExecutorConnection(
                settings,
                self._make_callback(lambda core: core.operation_result),
                self._make_callback(lambda core: core.operation_refused),
                self._make_callback(lambda core: core.operation_cancelled),
                self._make_callback(lambda core: core.metadata),
                lambda: self._lost("the executor"),
            )
        )
        self.remotes = self.own(
            RemoteConnections(settings, self._build_remote_callbacks(), lambda: self._timing.current.token)
        )
        self.attributes = self.own(AttributesConnection(settings))
        self.own(alerter)
        self.leases = self.own(LeaseConnection(settings, self._make_callback(lambda core: core.lease)))
        survivor = self.own(SurvivorConnection(settings))
        self._timing = self.own(TimingTracker(settings))
        self.link = self.join("crmd", on_quorum=self._quorum, auto_reap=False, before_joining=self._timing.connect)
        self.actions |= self._build_connection_handlers()
        self.actions |= {
            fx.InvokeScheduler: lambda asked: (unhurried if asked.unhurried else scheduler).invoke(
                asked.reference, asked.cib, self.core.ctx.feature_set if self.core is not None else FEATURE_SET
            ),
            fx.RequestFencing: fencer.fence,
            fx.QueryPowerState: fencer.query_power_state,
            fx.ReportAbsentPeer: lambda effect: survivor.send(effect.report),
            fx.OpenIpc: lambda _effect: self.tasks.start(self.listen()),
            SendAlert: lambda effect: alerter.tell(effect.event),
        }

    def _build_connection_handlers(self) -> dict[type[Effect], Callable[[Any], object]]:
        """Map each type of I/O request (effect) that another daemon serves to the function that sends it there.

        Examples are CIB requests, resource operations and node attribute updates.
        """
        to_executor = (fx.RegisterResource, fx.UnregisterResource, fx.ExecuteOperation, fx.CancelOperation)
        to_attributes = (fx.AttrdUpdate, fx.AttrdClearFailures, fx.AttrdPurge, fx.AttrdRefresh)
        return {
            AskCib: self.cib_manager.request,
            FetchMetadata: self.executor.metadata,
            **dict.fromkeys(to_executor, lambda effect: self.executor.do(add_start_timestamp(effect, self._sure_at))),
            fx.ConnectRemote: self.remotes.connect,
            fx.DisconnectRemote: self.remotes.disconnect,
            fx.PokeRemote: self.remotes.poke,
            fx.CheckRemotePort: self.remotes.look,
            fx.SendWatchdogTimeout: self.remotes.send_watchdog_timeout,
            fx.AnswerRemoteStop: self.remotes.answer_stop,
            fx.OnRemote: self.remotes.do,
            **dict.fromkeys(to_attributes, self.attributes.do),
            fx.WantLease: lambda effect: self.leases.set_enabled(effect.wanted, alone=effect.alone),
            fx.BlockVirtualIps: lambda _effect: self.leases.block_virtual_ips(),
            fx.ResumeVirtualIps: lambda effect: self.leases.resume_virtual_ips(effect.resources, effect.age),
        }

    def _build_remote_callbacks(self) -> RemoteCallbacks:
        return RemoteCallbacks(
            connected=self._make_callback(lambda core: core.remote_connected),
            refused=self._make_callback(lambda core: core.remote_refused),
            listens=self._make_callback(lambda core: core.remote_listens),
            lost=self._make_callback(lambda core: core.remote_lost),
            poked=self._make_callback(lambda core: core.remote_poked),
            taken_over=self._make_callback(lambda core: core.remote_taken_over),
            wants_to_stop=self._make_callback(lambda core: core.remote_wants_to_stop),
            result=self._make_callback(lambda core: core.remote_result),
            order_refused=self._make_callback(lambda core: core.operation_refused),
            order_cancelled=self._make_callback(lambda core: core.operation_cancelled),
        )

    def _make_core(self) -> Controller:
        log.info("starting the controller on node %s (id %d)", self.link.name, self.link.nodeid)
        properties = {"dc-version": DC_VERSION, "cluster-infrastructure": "corosync"}
        if self.link.cluster_name:
            properties["cluster-name"] = self.link.cluster_name
        core = Controller(
            self.link.nodeid,
            self.link.name,
            cpu_time,
            lambda: str(uuid.uuid4()),
            epoch=time.time,
            properties=properties,
            job_limit=2 * (os.cpu_count() or 1),
            own_job_limit=self._read_own_job_limit(),
            node_list=list(self.link.nodes.items()),
            boot=self.settings.boot,
        )
        self._update_timing(core)
        return core

    async def start_core(self) -> Started[Controller]:
        leaves, resumes = self.settings.leaves, self.settings.resumes
        return await connect_and_start(
            self.cib_manager, self.executor, self.link, self._make_core, self.now, leaves=leaves, resumes=resumes
        )

    async def start_serving(self) -> None:
        """Start the periodic checks. The core requests the IPC service once it has left S_STARTING."""
        self.tasks.start(self._measure_load())
        self.tasks.start(self._poll_watchdog())
        self.tasks.start(self._detect_pauses())

    def shutdown(self) -> None:
        self.deliver(lambda core: core.shutdown(self.now()))

    async def close(self) -> None:
        if not self.ended.done() or self.ended.result() != ExitCode.OK:
            # The node counts as failed unless a controller is soon back.
            self.attributes.patience = _ERROR_EXIT_FLUSH_TIMEOUT
        await super().close()

    # -- pauses ----------------------------------------------------------------------------------------------

    def deliver(self, event: Input[Controller]) -> None:
        """Pass an event to the core, after notifying it if the process has been stalled."""
        super().deliver(self._report_pause)
        super().deliver(event)

    def _report_pause(self, core: Controller) -> list[Effect]:
        self._sure_at = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        now = self.now()
        return core.stalled(missed, now) if (missed := self._pulse.missed(now)) else []

    async def _detect_pauses(self) -> None:
        while True:
            self.deliver(lambda _core: self._pulse.beat(self.now()))
            await asyncio.sleep(self._pulse.period)

    def _update_timing(self, core: Controller) -> None:
        self._pulse.set_token_timeout(self._timing.current.token)
        core.set_timing(self._timing.current)

    async def _measure_load(self) -> None:
        while True:
            await asyncio.sleep(_LOAD_PERIOD)
            self.deliver(self._update_timing)  # it can change at run time
            self.deliver(self._report_load)

    def _read_own_job_limit(self) -> int | None:
        """Return the value of PCMK_node_action_limit, or None if it is unset or invalid."""
        text = {**os.environ, **self.settings.env}.get("PCMK_node_action_limit", "")
        limit, _ = scan_integer(text)
        if text and limit is None:
            log.warning("ignoring PCMK_node_action_limit=%s, which is not a number; correct it and restart", text)
        return limit

    def _report_load(self, core: Controller) -> list[Effect]:
        cores, options = os.cpu_count() or 1, core.ctx.options
        mode = int(load_mode(os.getloadavg()[0], cores, options.load_threshold))
        return core.load(mode, core.own_load.limit, self.now())

    async def _poll_watchdog(self) -> None:
        report = self._make_callback(lambda core: core.watchdog)
        while True:
            report(self_fencing.read_protection(self.settings).there)
            await asyncio.sleep(_WATCHDOG_PERIOD)

    # -- inputs ----------------------------------------------------------------------------------------------

    def _make_callback(self, method: Callable[[Controller], Callable[..., list[Effect]]]) -> Callable[..., None]:
        """Return a callback that passes its arguments, and the time, to an input method of the core."""
        return lambda *arguments: self.deliver(lambda core: method(core)(*arguments, self.now()))

    def _handle_fencing_result(self, token: int, ok: bool, has_device: bool, boot: str) -> None:
        self._make_callback(lambda core: partial(core.fencing_result, boot=boot))(token, ok, has_device)

    def _handle_fencing_notice(self, target: str, action: str, origin: str, ok: bool, late: FencingTiming) -> None:
        self._make_callback(lambda core: partial(core.fencing_notice, late=late))(target, action, origin, ok)

    def _lost(self, what: str) -> None:
        if self.core is not None:
            self.deliver(lambda core: core.lost(what, self.now()))
        else:
            log.critical("lost the connection to %s", what)
            self.end(ExitCode.DISCONNECT)

    def link_lost(self) -> None:
        self._lost("the cluster")

    def message(self, sender: Peer, element: etree._Element) -> None:
        if access.is_client_request(element) and sender.nodeid != self.link.nodeid:
            self.tasks.start(self._handle_forwarded_request(sender, element))
        else:
            super().message(sender, element)

    async def _handle_forwarded_request(self, sender: Peer, element: etree._Element) -> None:
        """Authorize and handle a client request forwarded by another controller, whose checks may be less strict."""
        user = element.get("crm_user") or ""
        verdict = self.gate.judge(element, privileged=user in SUPERUSERS)
        if verdict is Verdict.ASK:
            verdict = await self.gate.ask(user, element)
        if verdict is Verdict.GRANTED:
            super().message(sender, element)
        else:
            log.warning(
                "permission denied: user %s on %s may not request %s", user, sender.name, element.get("crm_task")
            )
            self.deliver(lambda core: core.refuse(sender.name, element, self.now()))

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        present = [(peer.nodeid, peer.name or f"node{peer.nodeid}") for peer in members]
        listed, fallen = list(self.link.nodes.items()), self.link.fallen
        resumed = [peer.nodeid for peer in joined if peer.resumed]
        self.deliver(lambda core: core.node_list(listed, self.now()))
        self.deliver(lambda core: core.cpg_members(present, self.now(), fallen, resumed))

    def _quorum(self, quorate: bool, ring_id: int, members: list[int]) -> None:
        names = [(node_id, self.link.peers.name_of(node_id) or f"node{node_id}") for node_id in members]
        voters = len(self.link.voters)
        self.deliver(lambda core: core.set_timing(self._timing.current))
        self.deliver(lambda core: core.set_voters(voters))
        self.deliver(lambda core: core.quorum(quorate, str(ring_id), names, self.now()))
        self.leases.read(node_id for node_id in self.link.nodes if node_id not in members)

    # -- clients ---------------------------------------------------------------------------------------------

    def request(self, client: Client, request: Request) -> None:
        element = request.element
        if element.get("crm_task") == "hello" and not self._accept_hello(client, element):
            client.close()
            return
        client.ack(request, ExitCode.INDETERMINATE, function="dispatch_controller_ipc")
        element.set("crm_user", client.acl_user)
        self.deliver(lambda core: core.client_request(client.id, element, self.now()))

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        element = request.element
        status = ExitCode.INSUFFICIENT_PRIV if verdict is Verdict.DENIED else ExitCode.INDETERMINATE
        client.ack(request, status, function="dispatch_controller_ipc")
        if verdict is Verdict.DENIED:
            element.set("crm_sys_from", client.id)
            self.deliver(lambda core: core.refuse(self.link.name, element, self.now()))

    def closed(self, client: Client) -> None:
        """Do nothing, because the controller keeps no per-client state."""

    @staticmethod
    def _accept_hello(client: Client, hello: etree._Element) -> bool:
        options = hello.find("crm_xml/options")
        if options is None or not options.get("client_name") or not options.get("major_version", "").isdigit():
            return False
        client.name = options.get("client_name") or client.name
        return True


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run this node's controller and return its exit code."""
    try:
        return await ControllerDaemon(settings, stop).run()
    except (IpcError, LrmdError, TimeoutError) as error:
        log.error("cannot communicate with a local cluster daemon, exiting: %s", error)
        return int(ExitCode.DISCONNECT)
