"""The fencer in virtual time; its devices are those of `tests.simulation.power`."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple

from lxml import etree

from hashell.model.agent_metadata import AgentMetadata, parse_metadata
from hashell.model.cib.document import copy_tree
from hashell.model.exit_codes import ExitCode
from hashell.model.timing.formulas import RingTiming
from hashell.ra.agent_types import AgentJob, FenceResult
from hashell.stack.effects import FetchMetadata, KillRun, RunAgent, SendPeer
from hashell.stack.stonithd import reboot_detection
from hashell.stack.stonithd.clean_stop import StopSurvey, survey_stop
from hashell.stack.stonithd.configuration import concerns_fencing
from hashell.stack.stonithd.device import FENCING_ACTIONS
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.power_on import SavePowerOns
from hashell.stack.stonithd.power_watch import ReportPowerOff, WatchNodes
from hashell.stack.stonithd.self_fencing import AGENT, SaveWatchdogTimeouts
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.withdrawal import SaveInformed
from hashell.stack.wire.cib import messages as cib_messages
from hashell.stack.wire.peers.peer_cache import GroupChange
from tests.simulation.daemons.peers import PeerLink
from tests.simulation.daemons.process import Connection, Process, connect

_ACTIONS = ("on", "off", "reboot", "status", "list", "monitor", "metadata")
# By default a reboot is one call, so that a node can be back before its result. Combinations set `method=onoff`.
_OWN_PARAMETERS = (
    '<parameter name="method"><content type="string" default="cycle"/></parameter>'
    '<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>'
)


@cache
def _build_metadata(agent: str) -> AgentMetadata:
    """Return an agent's metadata. Only `fence_power` declares its kind."""
    parameters = '<parameter name="plug"/>' + _OWN_PARAMETERS * (agent == "fence_power")
    actions = "".join(f'<action name="{action}"/>' for action in _ACTIONS)
    body = f"<parameters>{parameters}</parameters><actions>{actions}</actions>"
    return parse_metadata(f'<resource-agent name="{agent}">{body}</resource-agent>', agent)


class Order(NamedTuple):
    """A coordinating fencer's order to run a device."""

    target: str
    requested_delay: int
    received: float  #: in the simulation's time


class FencerProcess(Process):
    name = "stonithd"
    core: Fencer

    def __init__(self, node) -> None:  # type: ignore[no-untyped-def]
        super().__init__(node)
        respawned = node.supervisor.children[self.name].ended
        self._process = reboot_detection.Process(f"{node.started}/{self.number}", respawned, node.boot_id)
        self.orders: dict[str, Order] = {}  #: the unanswered ones, by operation
        self._jobs: dict[int, AgentJob] = {}  #: the running agents

    def start(self) -> None:
        self.core = Fencer(self.node.name, self.node.machine.watchdogs, self._process, self.node.read_watchdog())
        self.core.withdrawal.restore(self.node.informed)
        self._saving: SaveWatchdogTimeouts | None = None
        self._configuring = False
        self.link = PeerLink(self, self._handle_message, self._peers, self._ring_changed)
        watch = self.node.processes["membership"].silences
        # Monitors are over before they would be killed, and the core does not wait for other calls that it kills.
        self.actions |= {
            SendPeer: self._send,
            RunAgent: self._run,
            KillRun: lambda asked: self.world.power.abort(self._jobs.pop(asked.run, None)),
            FetchMetadata: self._fetch,
            SaveWatchdogTimeouts: self._keep,
            SaveInformed: lambda asked: setattr(self.node, "informed", asked),
            SavePowerOns: lambda asked: setattr(self.node.machine, "power_ons", asked.records),
            WatchNodes: lambda asked: watch.report_watched(asked.node_ids),
            ReportPowerOff: lambda asked: watch.report_off(asked.numbers),
        }
        if self.node.machine.power_ons is not None:
            self.perform(self.core.restore_power_ons(self.node.machine.power_ons))
        self.link.follow_quorum()
        self.link.join()
        self.ready = True
        self._follow_cib()

    def shutdown(self) -> None:
        if self.ready and self.core.uses_watchdogs and self.node.has_completed_stop:
            distrusted = self.core.withdrawal.list_distrusted(self.survey_stop(is_complete=True))
            self.perform(self.core.handle_clean_stop(distrusted))
        super().shutdown()

    def survey_stop(self, *, is_complete: bool) -> StopSurvey:
        manager, node = self.node.processes.get("cib"), self.node
        if manager is None or not manager.ready:
            return StopSurvey((node.name,) if is_complete else ())
        return survey_stop(copy_tree(manager.core.document), node.name, node.epoch, is_complete=is_complete)

    def now(self) -> InputContext:
        world, node = self.world, self.node
        return InputContext(node.monotonic, node.epoch, f"{node.id}-{world.number()}", world.random.getrandbits(30))

    def opened(self, client: Connection) -> None:
        self.perform(self.core.client_opened(client.id, client.client.number))

    def _handle_message(self, sender: str, element: etree._Element) -> None:
        if element.tag == "stonith_command" and element.get("st_op") == "st_fence":
            order = Order(element.get("st_target"), int(element.get("st_delay")), self.world.net.now)
            self.orders[element.get("st_remote_op")] = order
        self.perform(self.core.peer_message(sender, element, self.now()))

    def _send(self, asked: SendPeer) -> None:
        if asked.element.tag == "st-reply" and asked.element.get("st_op") == "st_fence":
            self.orders.pop(asked.element.get("st_remote_op"), None)
        self.link.send(asked)

    def _ring_changed(self, quorate: bool, _ring: int, members: list[int]) -> None:
        if self.node.ring_is_up:
            totem = self.world.net.node(self.node.id).timing
            self.core.set_timing(RingTiming(totem.token, totem.consensus, totem.hold), self.now())
        names = [self.link.peers.name_of(n) for n in members]
        self.perform(self.core.set_membership(names, quorate=quorate, now=self.node.monotonic))

    def _peers(self, change: GroupChange) -> None:
        for peer in change.members:
            self.core.nodes.by_name.setdefault(peer.name.lower(), str(peer.nodeid))
        names = [[peer.name for peer in peers] for peers in (change.members, change.joined, change.left)]
        resumed = [peer.name for peer in change.joined if peer.resumed]
        self.perform(self.core.members(names[0], names[1], names[2], self.now(), resumed))

    # -- the CIB ---------------------------------------------------------------------------------------------

    def _follow_cib(self) -> None:
        connect(self, "cib", self._cib_changed, self._follow_cib, self._cib_connected)

    def _cib_connected(self, cib: Connection) -> None:
        cib.send(cib_messages.registration(self.name))
        cib.send(cib_messages.subscription())
        self._configure()

    def _cib_changed(self, notification: etree._Element) -> None:
        if notification.get("cib_op") == "cib_replace" or concerns_fencing(notification):
            self._configure()

    def _configure(self) -> None:
        """Read the configuration once per batch of changes."""
        if not self._configuring:
            self._configuring = True
            self.receive("configuration", self._read)

    def _read(self) -> None:
        self._configuring = False
        manager = self.node.processes.get("cib")
        if manager is not None and manager.ready:
            found = self.world.configurations.read(manager.core, self.node.name, self.node.epoch)
            self.perform(self.core.configure(found, self.node.monotonic))

    def _keep(self, asked: SaveWatchdogTimeouts) -> None:
        self._saving, disk = asked, self.node.machine.disk

        def write() -> None:
            if self.alive and not disk.error:
                self.node.machine.watchdogs = asked.told
                if self._saving is asked:
                    self.take(lambda: self.perform(self.core.withdrawal.handle_saved(asked)))

        disk.complete(write)

    # -- agents ----------------------------------------------------------------------------------------------

    def _run(self, asked: RunAgent) -> None:
        if asked.job.agent.type == AGENT and asked.job.action in FENCING_ACTIONS:
            self.end(ExitCode.PANIC)
            return

        def ended(result: FenceResult) -> None:
            self._jobs.pop(asked.run, None)
            self.take(lambda: self.perform(self.core.agent_ended(asked.run, result, self.now())))

        self._jobs[asked.run] = asked.job
        self.world.power.run(self.node, asked.job, ended)

    def _fetch(self, asked: FetchMetadata) -> None:
        metadata = _build_metadata(asked.agent.type)
        self.receive("agents", lambda: self.perform(self.core.metadata(asked.agent, metadata, self.now())))
