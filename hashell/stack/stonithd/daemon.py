"""The fencer daemon: serves IPC `stonith-ng`, talks to peer fencers, follows the CIB and runs fence agents."""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
import sys
import time
import uuid
from collections.abc import Awaitable
from dataclasses import replace
from types import MappingProxyType
from typing import ClassVar

from lxml import etree

from hashell.model.agent_metadata import AgentMetadata, parse_metadata
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import Fault, FaultId
from hashell.model.quorum.silent_nodes import OFF_KEY, SILENT_KEY, WATCHED_KEY, decode_silences
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import parse
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId, AgentJob, FenceResult
from hashell.ra.environment import daemon_environment
from hashell.ra.fence_agents import FenceAgents
from hashell.ra.orphans import AgentRecord
from hashell.ra.registry import AGENT_WORKING_DIRECTORY
from hashell.ra.secrets import SecretMissing, resolve, secrets_folder
from hashell.settings import NodeSettings
from hashell.stack.boot_id import read_host_boot
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon
from hashell.stack.effects import FetchMetadata, KillRun, ReplyClient, RunAgent
from hashell.stack.fault_reports import report_fault
from hashell.stack.stonithd import self_fencing
from hashell.stack.stonithd.clean_stop import StopSurvey, survey_stop
from hashell.stack.stonithd.configuration import concerns_fencing, list_returned_remotes, read_configuration
from hashell.stack.stonithd.device import FENCING_ACTIONS
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.power_on import SavePowerOns
from hashell.stack.stonithd.power_watch import ReportPowerOff, WatchNodes
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.secret_sync import keep_secrets_synced
from hashell.stack.stonithd.self_fencing import MustLeave, SaveWatchdogTimeouts
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.withdrawal import SaveInformed
from hashell.stack.watchdog import self_fencing as watchdog_self_fencing
from hashell.stack.watchdog import stop_proof
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict, classify_request
from hashell.stack.wire.cib.permissions import AclChecker
from hashell.stack.wire.corosync.key_link import KeyLink
from hashell.stack.wire.corosync.timing_tracker import TimingTracker
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.envelope import Envelope, payload
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.pacemaker.shutdown_states import COMPLETE, STOPPING
from hashell.stack.wire.peers.peer_cache import Peer
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.client import CHECK_STOP, WITHDRAW
from hashell.stack.wire.stonithd.operation import SUCCESS, Outcome
from hashell.system.atomicfile import write_atomically
from hashell.system.timeouts import running_timeout

_PACEMAKERD = "pacemakerd"
_WATCHDOG_PERIOD = 2.0
_STOP_SECONDS = 5.0  # how long a stopping fencer waits for each answer of another daemon, and for the disk
_ACKNOWLEDGE_SECONDS, _ACKNOWLEDGE_POLL_SECONDS = 1.0, 0.01
_WATCHDOGS_FILE = "watchdogs"  # state file with the watchdog timeouts that nodes have announced
_POWER_ONS_FILE = "power-ons.xml"  # runtime file with the outstanding `on` actions of reboots


class NoWatchdog(Diagnostic):
    code: ClassVar[str] = "H551"
    exit_code: ClassVar[ExitCode] = ExitCode.FATAL
    says = (
        "this node must leave the cluster: stonith-watchdog-timeout is set, so Pacemaker nodes would assume that it "
        "self-fences when lost, but no watchdog would reset it in time"
    )
    helps = (
        "run sbd on this node or load a watchdog driver (modprobe softdog); or use another fencing method: "
        "crm_attribute --delete --name stonith-watchdog-timeout"
    )


def _make_input_context() -> InputContext:
    return InputContext(time.monotonic(), time.time(), str(uuid.uuid4()), random.getrandbits(30))


class FencerDaemon(Daemon[Fencer]):
    acknowledgement = MappingProxyType({"function": "handle_notify_request"})

    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "stonithd", clock=_make_input_context)
        env = daemon_environment(settings, os.environ, sys.executable)
        env["PCMK_service"] = "pacemaker-fenced"
        self._record = AgentRecord(settings.run_dir / "agents-stonithd")
        self._agents = FenceAgents(env, sys.executable, AGENT_WORKING_DIRECTORY, self._record)
        self._runs: dict[int, asyncio.Task[None]] = {}
        self._rebuild: asyncio.Handle | None = None
        self._stale: Fault | None = None  #: while the configuration cannot be read
        self._keeping = asyncio.Lock()
        self._saving: asyncio.Task[None] | None = None  #: the latest write of the watchdog timeouts
        self._timing = self.own(TimingTracker(settings))
        self.link = self.join("stonith-ng", on_quorum=self._handle_quorum, before_joining=self._timing.connect)
        self._keys = self.own(KeyLink(settings, SILENT_KEY, self._handle_silences, self.log))
        self._keys.set(WATCHED_KEY, "")  # an earlier fencer may have left a list
        rules = self.own(AclChecker(settings, "stonith-ng"))
        self.serve("stonith-ng", gate=Gate("stonith-ng", rules.permit))
        self.actions |= {
            RunAgent: self._begin,
            KillRun: lambda effect: self.tasks.start(self._kill(effect.run)),
            FetchMetadata: lambda effect: self.tasks.start(self._fetch(effect.agent)),
            MustLeave: lambda _effect: self._leave(),
            SaveWatchdogTimeouts: self._begin_saving,
            SaveInformed: lambda effect: stop_proof.save_informed(settings, effect.nodes, is_proved=effect.is_proved),
            SavePowerOns: lambda effect: self._save_power_ons(effect.records),
            WatchNodes: lambda effect: self._keys.set(WATCHED_KEY, " ".join(map(str, effect.node_ids))),
            ReportPowerOff: lambda effect: self._keys.set(OFF_KEY, " ".join(map(str, effect.numbers))),
        }

    async def start_core(self) -> Started[Fencer]:
        await self._record.kill_orphans()
        await self.link.connect()
        mark = f"{self.settings.supervisor_id}/{uuid.uuid4()}@{read_host_boot(self.settings)}"
        process = Process(mark, self.settings.respawned, self.settings.boot)
        resets_in = watchdog_self_fencing.read_protection(self.settings).resets_in
        core = Fencer(self.link.name, self._load_watchdog_timeouts(), process, resets_in)
        core.withdrawal.restore(SaveInformed(*stop_proof.read_informed(self.settings)))
        saved = self._load_power_ons()
        return core, core.restore_power_ons(saved) if saved is not None else []

    async def start_serving(self) -> None:
        await self.listen()
        self._keys.start()
        self.tasks.start(self.keep_cib("stonith-ng", self._configure, self._cib_lost, self._handle_cib_change))
        self.tasks.start(self._poll_watchdog())
        self.tasks.start(keep_secrets_synced(self.settings, self.link.name, self._get_cib_copy))

    async def _poll_watchdog(self) -> None:
        while True:
            self._check_watchdog()
            await asyncio.sleep(_WATCHDOG_PERIOD)

    def _check_watchdog(self) -> None:
        self.deliver(lambda core: core.set_timing(self._timing.current, self.now()))
        found = watchdog_self_fencing.read_protection(self.settings)
        self.deliver(lambda core: core.watchdog(found.resets_in, self.now(), guarded=found.there))
        if found.there:
            votes = stop_proof.read_votes(self.settings)
            self.deliver(lambda core: core.withdrawal.set_votes(votes))

    def shutdown(self) -> None:
        if self.core is not None and self.core.uses_watchdogs:
            self.tasks.start(self._stop_with_watchdogs())
        else:
            super().shutdown()

    async def _stop_with_watchdogs(self) -> None:
        """Exit, but first report the resources that a clean stop of the node leaves running without a watchdog."""
        if await self._has_node_state(COMPLETE):  # the only kind of stop that disarms the watchdog
            survey = await self._survey_stop(is_complete=True)
            self.deliver(lambda core: core.handle_clean_stop(core.withdrawal.list_distrusted(survey)))
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_STOP_SECONDS):
                    while self._saving is not None and not self._saving.done():
                        await asyncio.wait([self._saving])
        self.end(ExitCode.OK)

    async def _has_node_state(self, wanted: str) -> bool:
        """Return whether the pacemakerd service may be in this state of a stop."""
        replies: asyncio.Queue[etree._Element] = asyncio.Queue()
        client = PacemakerClient(self.settings, _PACEMAKERD, on_event=replies.put_nowait)
        ping = Envelope(task="ping", reference="stop", sys_from="stonith-ng", sys_to=_PACEMAKERD, t=_PACEMAKERD)
        try:
            async with running_timeout(_STOP_SECONDS):
                await client.connect()
                await client.request(ping.element())
                state = payload(await replies.get())
        except TimeoutError:
            return True  # a slow pacemakerd service may still disarm it
        except IpcError:
            return False
        finally:
            await client.close()
        return state is not None and state.get("pacemakerd_state") == wanted

    async def _survey_stop(self, *, is_complete: bool) -> StopSurvey:
        """Return what a stop of this node leaves behind. Without a CIB, resources count as left running here."""
        if (client := self.cib) is not None:
            try:
                async with running_timeout(_STOP_SECONDS):
                    cib = await client.query()  # the copy has no operation history
                return survey_stop(cib, self.link.name, time.time(), is_complete=is_complete)
            except Exception:  # no failure may prevent the announcement
                self.log.exception("cannot determine whether resources are still running here; assuming that they are")
        return StopSurvey((self.link.name,) if is_complete else ())

    async def _answer_stop(self, client: Client, request: Request, *, is_complete: bool) -> None:
        """Reply whether the node may begin its stop or, once the controller has exited, disarm its watchdog."""
        assert self.core is not None
        withdrawal = self.core.withdrawal
        if is_complete and not await self._has_node_state(STOPPING):  # only a restart would undo a withdrawal
            self._reply_to_stop(client, request, "this node is not stopping")
            return
        survey = await self._survey_stop(is_complete=is_complete)
        self._check_watchdog()
        find_reason = withdrawal.find_missing if is_complete else withdrawal.find_obstacle
        if is_complete:
            self.perform(withdrawal.withdraw(survey))
            deadline = time.monotonic() + _ACKNOWLEDGE_SECONDS
            while find_reason(survey) and time.monotonic() < deadline:
                await asyncio.sleep(_ACKNOWLEDGE_POLL_SECONDS)
        if find_reason(survey):
            is_rolling = stop_proof.find_waiver(self.settings).exists()
            survey = replace(survey, is_rolling=is_rolling, is_host_stopping=await stop_proof.is_host_stopping())
        self._reply_to_stop(client, request, find_reason(survey))

    def _reply_to_stop(self, client: Client, request: Request, reason: str) -> None:
        answer = messages.reply(request.element, Outcome(ExecStatus.ERROR, 1, reason) if reason else SUCCESS)
        is_sync = bool(integer_of(request.element, "st_callopt") & messages.CallOption.SYNC)
        self.perform([ReplyClient(client.id, request.id, answer, is_sync)])

    def _load_watchdog_timeouts(self) -> dict[str, int | None]:
        """Load the nodes' watchdog timeouts that the previous fencer saved."""
        try:
            return self_fencing.parse_timeouts((self.settings.state_dir / _WATCHDOGS_FILE).read_text())
        except (OSError, ValueError, AttributeError):
            return {}

    def _begin_saving(self, asked: SaveWatchdogTimeouts) -> None:
        self._saving = self.tasks.start(self._save_watchdog_timeouts(asked))

    async def _save_watchdog_timeouts(self, asked: SaveWatchdogTimeouts) -> None:
        """Save the nodes' watchdog timeouts, one write at a time and in a thread because the disk may be slow."""
        path, text = self.settings.state_dir / _WATCHDOGS_FILE, self_fencing.format_timeouts(asked.told)
        async with self._keeping:
            try:
                await asyncio.to_thread(write_atomically, path, text, mode=0o644)
            except OSError as error:  # safe: a withdrawal that is not recorded is not acknowledged
                self.log.warning("cannot save the nodes' watchdog timeouts to %s: %s", path, error)
                return
        if self._saving is asyncio.current_task():
            self.deliver(lambda core: core.withdrawal.handle_saved(asked))

    def _load_power_ons(self) -> etree._Element | None:
        try:
            return parse((self.settings.run_dir / _POWER_ONS_FILE).read_bytes())
        except (OSError, etree.XMLSyntaxError):
            return None

    def _save_power_ons(self, records: etree._Element) -> None:
        """Save the outstanding `on` actions at once, without waiting for a disk."""
        path = self.settings.run_dir / _POWER_ONS_FILE
        try:
            write_atomically(path, etree.tostring(records), durable=False)
        except OSError as error:
            self.log.warning("cannot save the unfinished reboots to %s: %s", path, error)
            with contextlib.suppress(OSError):  # an outdated file could undo a later `off`
                path.unlink()

    def _leave(self) -> None:
        """Exit with a fatal error, so that the supervisor stops the node gracefully and does not restart it."""
        if not self.ended.done():
            self.ended.set_exception(HashellError(NoWatchdog()))

    # --- the CIB

    def _get_cib_copy(self) -> etree._Element | None:
        return self.cib.cib if self.cib is not None else None

    def _handle_cib_change(self, notification: etree._Element | None) -> None:
        if notification is not None and (returned := list_returned_remotes(notification)):
            self.deliver(lambda core: core.handle_remote_returns(returned))
        if notification is not None and not concerns_fencing(notification):
            return
        if self._rebuild is None:
            self._rebuild = asyncio.get_running_loop().call_soon(self._configure)

    def _cib_lost(self) -> None:
        self.log.warning("lost the connection to the CIB manager")

    def _configure(self) -> None:
        self._rebuild = None
        cib = self._get_cib_copy()
        if cib is None:
            return
        try:
            found = read_configuration(cib, self.link.name, time.time())
        except Exception:
            self._stale = Fault(FaultId.STALE_CONFIGURATION, part="devices")
            self.log.exception(
                "cannot read the fencing configuration; keeping the previous one", extra=self._stale.extra
            )
            return
        if self._stale is not None:
            report_fault(self._stale.end())
            self._stale = None
        self.deliver(lambda core: core.configure(found, time.monotonic()))

    # --- inputs

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        known = self.link.names | {peer.nodeid: peer.name for peer in members}
        self.deliver(lambda core: core.nodes.update_from_membership(known))
        names = [[peer.name for peer in peers] for peers in (members, joined, left)]
        resumed = [peer.name for peer in joined if peer.resumed]
        self.deliver(lambda core: core.members(names[0], names[1], names[2], self.now(), resumed))

    def _handle_quorum(self, quorate: bool, _ring_id: int, members: list[int]) -> None:
        self.deliver(lambda core: core.set_timing(self._timing.current, self.now()))
        votes = {} if quorate else stop_proof.read_votes(self.settings)
        self.deliver(lambda core: core.nodes.set_votes(votes))
        names = [self.link.peers.name_of(nodeid) for nodeid in members]
        self.deliver(lambda core: core.set_membership(names, quorate=quorate, now=self.now().now))

    def _handle_silences(self, text: str | None) -> None:
        self.deliver(lambda core: core.handle_silences(decode_silences(text), self.now()))

    def opened(self, client: Client) -> None:
        self.deliver(lambda core: core.client_opened(client.id, client.pid, privileged=client.privileged))

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        denied = verdict is Verdict.DENIED
        if request.element.get("crm_task") and denied:
            client.ack(request, ExitCode.INSUFFICIENT_PRIV)
            return
        sync = integer_of(request.element, "st_callopt") & messages.CallOption.SYNC
        self.perform([ReplyClient(client.id, request.id, messages.refusal(request.element, denied=denied), bool(sync))])

    def request(self, client: Client, request: Request) -> Awaitable[None] | None:
        name = classify_request("stonith-ng", request.element)  # the name that was authorized
        if name == "rm_node_cache":
            self.link.peers.forget(0, request.element.get("uname") or "")
        elif name in (CHECK_STOP, WITHDRAW):
            return self._answer_stop(client, request, is_complete=name == WITHDRAW)
        else:
            super().request(client, request)
        return None

    # --- agents

    def _begin(self, asked: RunAgent) -> None:
        task = self._runs[asked.run] = self.tasks.start(self._run(asked.run, asked.job))
        task.add_done_callback(lambda _: self._forget(asked.run, task))

    def _forget(self, run: int, task: asyncio.Task[None]) -> None:
        """Stop tracking a finished fence agent task, unless a retry has already replaced it."""
        if self._runs.get(run) is task:
            del self._runs[run]

    async def _kill(self, run: int) -> None:
        task = self._runs.get(run)
        if task is None:
            return
        task.cancel()
        await asyncio.wait([task])
        if task.cancelled():
            self.deliver(lambda core: core.agent_ended(run, FenceResult(1, ExecStatus.CANCELLED), self.now()))

    async def _run(self, run: int, job: AgentJob) -> None:
        if job.agent.type == self_fencing.AGENT:
            self._reset_ourselves(run, job.action)
            return
        try:
            options = resolve(job.params, job.resource, secrets_folder(self.settings.state_dir))
            stored = [value for name, value in options.items() if value != job.params[name]]
            result = await self._agents.execute(job.agent.type, list(options.items()), job.timeout, secrets=stored)
        except SecretMissing as error:
            result = FenceResult(1, ExecStatus.NO_SECRETS, str(error))
        except Exception as error:
            self.log.exception("fence agent %s could not be run", job.agent)
            result = FenceResult(1, ExecStatus.ERROR, f"Internal error of the fencer: {error}")
        self.deliver(lambda core: core.agent_ended(run, result, self.now()))

    def _reset_ourselves(self, run: int, action: str) -> None:
        if action in FENCING_ACTIONS:
            self.log.critical("the cluster requested fencing of this node; resetting it now")
            self.end(ExitCode.PANIC)
        else:
            self.deliver(lambda core: core.agent_ended(run, FenceResult(0, ExecStatus.DONE), self.now()))

    async def _fetch(self, agent: AgentId) -> None:
        if agent.type == self_fencing.AGENT:
            self.deliver(lambda core: core.metadata(agent, self_fencing.METADATA, self.now()))
            return
        meta: AgentMetadata | None = None
        try:
            meta = parse_metadata(await self._agents.metadata(agent.type), str(agent))
        except HashellError as error:
            self.log.warning("%s", error)
        except Exception:  # a broken agent or an invalid agent name must not terminate the fencer
            self.log.exception("cannot read the metadata of fence agent %s", agent)
        self.deliver(lambda core: core.metadata(agent, meta, self.now()))


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the fencer until `stop` is set or the cluster is lost, and return the exit code. Raises HashellError."""
    return await FencerDaemon(settings, stop).run()
