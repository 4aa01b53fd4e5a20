"""Several fencer cores in one simulated CPG group, with total order, virtual time and functions as agents."""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Callable, Mapping

from lxml import etree

from hashell.model.agent_metadata import AgentMetadata, parse_metadata
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import parse
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import (
    AckClient,
    CancelTimer,
    Effect,
    FetchMetadata,
    KillRun,
    LogLine,
    ReplyClient,
    RunAgent,
    SendEvent,
    SendPeer,
    SetTimer,
)
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.power_on import SavePowerOns
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.self_fencing import SaveWatchdogTimeouts, format_timeouts, parse_timeouts
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.topology import LevelKey

GOOD = FenceResult(0, ExecStatus.DONE)
BAD = FenceResult(1, ExecStatus.ERROR, "agent says no")

#: The metadata of an agent that does not declare its kind, and of a power switch's.
PLAIN_META = """<resource-agent name="fence_x"><parameters><parameter name="plug"/></parameters><actions>{}</actions>
</resource-agent>"""
META = PLAIN_META.replace("</parameters>", '<parameter name="hashell_device_kind" default="power"/></parameters>')
ALL = ("on", "off", "reboot", "status", "list", "monitor", "metadata")

#: A command of a client: operation, options, data.
CALL = '<stonith_command t="stonith-ng" st_op="{}" st_callid="3" st_callopt="{}">{}</stonith_command>'

#: What an agent does: (node, options) -> (seconds it takes, result), or None for one that hangs until its timeout.
Behaviour = Callable[[str, dict[str, str]], tuple[float, FenceResult] | None]


def metadata(*actions: str, is_power: bool = True) -> AgentMetadata:
    text = META if is_power else PLAIN_META
    return parse_metadata(text.format("".join(f'<action name="{a}"/>' for a in actions or ALL)), "fence_x")


def status(element: etree._Element) -> tuple[str | None, str | None]:
    """Return the execution status and exit code in a reply."""
    return element.get("op-status"), element.get("rc-code")


class Bus:
    """`names` are the members; clients are called `NODE/NAME`."""

    def __init__(self, *names: str) -> None:
        self.now = 1000.0
        self.epoch = 1_700_000_000.0  #: the time of day is this and `now`; a test may set it
        self.cores = {name: Fencer(name, process=Process(name)) for name in names}
        self.alive = list(names)
        self.ids = itertools.count(1)
        self.order = itertools.count(1)
        self.agenda: list[tuple[float, int, Callable[[], None]]] = []
        self.timers: dict[tuple[str, str], int] = {}
        self.metadata: dict[str, AgentMetadata | None] = {}
        self.behaviour: Behaviour = lambda node, options: (0.5, GOOD)
        self.runs: list[tuple[str, dict[str, str]]] = []
        self.answers: dict[str, list[etree._Element]] = {}
        self.events: dict[str, list[etree._Element]] = {}
        self.log: list[str] = []
        self.kept: dict[str, Mapping[str, int | None]] = {}  #: by node what its next fencer will know
        self.saved: dict[str, etree._Element] = {}  #: by node, the outstanding `on` actions
        self.faults: dict[tuple[str, str, str], str] = {}  #: the active ones, by reporting node, subject and part
        self.sent: list[etree._Element] = []  #: what the fencers told each other
        for name in names:
            self.cores[name].nodes.update_from_membership(dict(enumerate(names, 1)))
            self.apply(name, self.cores[name].members(names, names, [], self.at()))

    def at(self) -> InputContext:
        return InputContext(self.now, self.epoch + self.now, f"op-{next(self.ids)}", 7)

    def later(self, seconds: float, action: Callable[[], None]) -> int:
        number = next(self.order)
        heapq.heappush(self.agenda, (self.now + seconds, number, action))
        return number

    def run(self, seconds: float = 3600.0) -> None:
        """Run all events due within `seconds`, and leave the clock at the last one."""
        end = self.now + seconds
        while self.agenda and self.agenda[0][0] <= end:
            when, _, action = heapq.heappop(self.agenda)
            self.now = max(self.now, when)
            action()

    def apply(self, node: str, effects: list[Effect]) -> None:
        self.cores[node].check_invariants()
        for effect in effects:
            self._do(node, effect)

    def _do(self, node: str, effect: Effect) -> None:
        match effect:
            case SendPeer(element, to):
                if node in self.alive:
                    copy = parse(etree.tostring(element))
                    copy.set("src", node)
                    self.sent.append(copy)
                    for name in [n for n in self.alive if to in (None, n)]:
                        self.later(0.001, lambda name=name: self._deliver(name, node, copy))  # type: ignore[misc]
            case RunAgent(run, job):
                given, timeout = dict(job.params), job.timeout
                self.runs.append((node, given))
                taken = self.behaviour(node, given)
                seconds, result = taken or (timeout, FenceResult(1, ExecStatus.TIMEOUT, "too slow"))
                if taken and seconds > timeout:
                    seconds, result = timeout, FenceResult(1, ExecStatus.TIMEOUT, "too slow")
                self.timers[node, f"agent {run}"] = self.call(
                    seconds, node, lambda core: core.agent_ended(run, result, self.at())
                )
            case KillRun(run):
                self._forget(node, f"agent {run}")
                cancelled = FenceResult(1, ExecStatus.CANCELLED)
                self.call(0.0, node, lambda core: core.agent_ended(run, cancelled, self.at()))
            case FetchMetadata(agent):
                meta = self.metadata.get(agent.type, metadata(is_power=agent.type == "fence_x"))
                self.call(0.01, node, lambda core: core.metadata(agent, meta, self.at()))
            case SetTimer(name, seconds):
                self._forget(node, name)
                self.timers[node, name] = self.later(seconds, lambda: self._fire(node, name))
            case CancelTimer(name):
                self._forget(node, name)
            case ReplyClient(client, _, element):
                self.answers.setdefault(client, []).append(element)
            case SendEvent(client, element):
                self.events.setdefault(client, []).append(element)
            case AckClient(client, _, status):
                self.answers.setdefault(client, []).append(etree.Element("ack", status=str(status)))
            case LogLine(level, text, _, fault):
                if fault is not None and fault.is_over:
                    self.faults.pop((node, fault.subject, fault.part), None)
                elif fault is not None:
                    self.faults[node, fault.subject, fault.part] = text
                self.log.append(f"{node} {level} {text}")
            case SaveWatchdogTimeouts(told):
                self.kept[node] = parse_timeouts(format_timeouts(told))
            case SavePowerOns(records):
                self.saved[node] = records
            case _:
                raise AssertionError(effect)

    def call(self, seconds: float, node: str, action: Callable[[Fencer], list[Effect]]) -> int:
        def act() -> None:
            if node in self.alive:
                self.apply(node, action(self.cores[node]))

        return self.later(seconds, act)

    def _forget(self, node: str, name: str) -> None:
        """Remove a timer from the agenda, because a cancelled timer must not advance the clock."""
        number = self.timers.pop((node, name), None)
        self.agenda = [item for item in self.agenda if item[1] != number]
        heapq.heapify(self.agenda)

    def _fire(self, node: str, name: str) -> None:
        del self.timers[node, name]
        if node in self.alive:
            self.apply(node, self.cores[node].timer(name, self.at()))

    def _deliver(self, name: str, sender: str, element: etree._Element) -> None:
        if name in self.alive:
            self.apply(name, self.cores[name].peer_message(sender, parse(etree.tostring(element)), self.at()))

    # --- what tests do

    def restart(self, node: str) -> None:
        """Replace a node's fencer with a new one that has the old one's stored state."""
        self.cores[node] = Fencer(node, self.kept.get(node, {}))
        self.apply(node, self.cores[node].members(self.alive, self.alive, [], self.at()))

    def client(self, node: str, name: str = "tool", *, privileged: bool = True) -> str:
        ident = f"{node}/{name}"
        self.apply(node, self.cores[node].client_opened(ident, 42, privileged=privileged))
        self.ask(ident, f'<stonith_command t="stonith-ng" st_op="register" st_clientname="{name}"/>')
        for kind in ("st_notify_fence", "st_notify_history"):
            self.ask(ident, f'<stonith_set_notification st_op="st_notify" st_notify_activate="{kind}"/>')
        self.answers[ident] = []
        return ident

    def ask(self, client: str, text: str) -> None:
        node = client.split("/")[0]
        self.apply(node, self.cores[node].client_request(client, 1, parse(text), self.at()))

    def device(self, node: str, ident: str, agent: str = "fence_x", *, verified: bool = True, **params: str) -> None:
        params = {"pcmk_host_list": " ".join(self.cores), **params}
        core = self.cores[node]
        self.apply(node, core.table.register(DeviceSpec(ident, agent, params), api=True, now=self.now))
        self.run(1)
        core.table.devices[ident].verified = verified

    def fence(
        self,
        client: str,
        target: str,
        action: str = "off",
        timeout: int = 60,
        options: int = 2,
        delay: int = 0,
        tolerance: int = 0,
    ) -> None:
        self.ask(
            client,
            f'<stonith_command t="stonith-ng" st_op="st_fence" st_callid="2" st_callopt="{options}" '
            f'st_timeout="{timeout}" st_delay="{delay}"><st_calldata><stonith_api_fence_with_delay '
            f'st_target="{target}" st_device_action="{action}" st_timeout="{timeout}" st_tolerance="{tolerance}" '
            f'st_delay="{delay}"/></st_calldata></stonith_command>',
        )

    def kill(self, node: str) -> None:
        """Remove a node at once, as after a power loss."""
        self.alive.remove(node)
        for name in self.alive:
            self.apply(name, self.cores[name].members(list(self.alive), [], [node], self.at()))

    def result(self, client: str) -> etree._Element:
        """Return and clear the single reply that a client has received."""
        (answer,) = self.answers[client]
        self.answers[client] = []
        return answer

    def cuts(self) -> list[str]:
        """Return the node that ran each `off` or `reboot`."""
        return [node for node, action in self.fencing_runs() if action != "on"]

    def fencing_runs(self) -> list[tuple[str, str]]:
        return [(node, o["action"]) for node, o in self.runs if o["action"] in ("off", "on", "reboot")]


def topology(bus: Bus, *levels: list[str]) -> None:
    for core in bus.cores.values():
        for number, devices in enumerate(levels, 1):
            core.topology.add(LevelKey("target", "n3"), number, devices)
