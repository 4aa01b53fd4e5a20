"""One controller core with simulated timers, executor, agents, attribute manager and fencer.

The `World` provides virtual time and carries messages and CIB requests, with or without faults.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.controller import Controller
from hashell.stack.effects import (
    AskCib,
    CancelTimer,
    Effect,
    Exit,
    FetchMetadata,
    LogLine,
    SendEvent,
    SendPeer,
    SetTimer,
)
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE
from tests.simulation.remotes import ORDERS, RemoteMachines
from tests.simulation.scheduler import compute


class World(Protocol):
    """The environment that a host needs. Times are epoch seconds."""

    now: float
    machines: dict[int, Machine]
    remotes: RemoteMachines

    def at(self, delay: float, action: Callable[[], None]) -> None: ...

    def latency(self) -> float: ...

    def operation_time(self) -> float: ...

    def send_peer(self, node_id: int, element: etree._Element, to: str | None) -> None: ...

    def cib_request(self, node_id: int, request: AskCib) -> None: ...

    def fence(self, by: int, target: str, action: str, done: Callable[[bool], None]) -> None: ...

    def is_powered_on(self, node: str) -> bool: ...


@dataclass
class Machine:
    """State that outlives the controller process: running resources and the wall clock."""

    active: dict[str, None] = field(default_factory=dict)
    registered: dict[str, AgentId] = field(default_factory=dict)  #: what the executor knows
    is_on: bool = True  #: as a fence device reports it
    fail: dict[tuple[str, str], int] = field(default_factory=dict)  #: (resource, action) to the code it ends with
    clock_shift: float = 0.0  #: by how much the time of day was set forward, seconds


class ControllerHost:
    """A controller process on a machine."""

    def __init__(
        self,
        world: World,
        node_id: int,
        name: str,
        machine: Machine,
        *,
        cpu: Callable[[], tuple[int, int]] | None = None,
        scheduler: Callable[[etree._Element, int], etree._Element] = compute,
        instance: int = 0,
        node_list: Sequence[tuple[int, str]] = (),
    ) -> None:
        self.world = world
        self.node_id = node_id
        self.name = name
        self.machine = machine
        self.alive = True
        self.exit_code: int | None = None
        self.sent: list[tuple[str | None, etree._Element]] = []
        self.log: list[str] = []
        self.client_replies: list[etree._Element] = []
        self.fencing: list[str] = []
        self.operations: list[str] = []
        self.ipc_open = False
        self._scheduler = scheduler
        self._runs = 0
        self._recurring: dict[tuple[str, str, int], Operation] = {}
        self._timers: dict[str, int] = {}
        self._mark = 0
        self._call = 0
        self.wants_lease = False
        self.fell_silent = False
        self.core = Controller(
            node_id,
            name,
            cpu or (lambda: (0, node_id)),
            lambda: f"00000000-0000-0000-{instance:04d}-{node_id:06d}{self._uuid_count():06d}",
            epoch=lambda: world.now + machine.clock_shift,
            properties={"dc-version": "3.0.0-sim", "cluster-infrastructure": "corosync"},
            node_list=node_list,
        )
        self._uuids = 0

    def _uuid_count(self) -> int:
        self._uuids += 1
        return self._uuids

    def do(self, call: Callable[[Controller], list[Effect]]) -> None:
        """Run one turn of the core and carry out its effects."""
        if not self.alive:
            return
        effects = call(self.core)
        self.core.check_invariants()
        for effect in effects:
            self._carry_out(effect)

    def later(self, delay: float, call: Callable[[Controller], list[Effect]]) -> None:
        self.world.at(delay, lambda: self.do(call))

    def _carry_out(self, effect: Effect) -> None:
        if isinstance(effect, LogLine):
            self.log.append(f"{self.world.now:.3f} {effect.level} {effect.text}")
        elif isinstance(effect, SetTimer):
            self._arm(effect)
        elif isinstance(effect, CancelTimer):
            self._timers.pop(effect.name, None)
        elif isinstance(effect, SendPeer):
            self.sent.append((effect.to, effect.element))
            self.world.send_peer(self.node_id, effect.element, effect.to)
        elif isinstance(effect, AskCib):
            self.world.cib_request(self.node_id, effect)
        elif isinstance(effect, Exit):
            self.alive, self.exit_code = False, effect.code
        elif isinstance(effect, fx.OpenIpc):
            self.ipc_open = True
        elif isinstance(effect, SendEvent):
            self.client_replies.append(effect.element)
        else:
            self._service(effect)

    def _service(self, effect: Effect) -> None:
        """Carry out a request to another local daemon."""
        world = self.world
        if isinstance(effect, fx.InvokeScheduler):
            self._runs += 1
            graph, reference = self._scheduler(effect.cib, self._runs), effect.reference
            self.later(world.latency(), lambda core: core.scheduler_reply(reference, graph, "pe-input", world.now))
        elif isinstance(effect, fx.RegisterResource):
            self.machine.registered[effect.resource] = effect.agent
        elif isinstance(effect, fx.UnregisterResource):
            self.machine.registered.pop(effect.resource, None)
        elif isinstance(effect, fx.ExecuteOperation):
            self._execute(effect)
        elif isinstance(effect, fx.CancelOperation):
            self._recurring.pop((effect.resource, effect.action, effect.interval_ms), None)
            token = effect.token
            self.later(world.latency(), lambda core: core.operation_cancelled(token, 0, world.now))
        elif isinstance(effect, FetchMetadata):
            agent = effect.agent
            self.later(world.latency(), lambda core: core.metadata(agent, None, world.now))
        elif isinstance(effect, fx.RequestFencing):
            token, target = effect.token, effect.target
            self.fencing.append(target)
            world.fence(
                self.node_id,
                target,
                effect.action,
                lambda ok: self.do(lambda core: core.fencing_result(token, ok, True, world.now)),
            )
        elif isinstance(effect, fx.QueryPowerState):
            token, node = effect.token, effect.target
            self.later(world.latency(), lambda core: core.power_state(token, world.is_powered_on(node), world.now))
        elif isinstance(effect, fx.AttrdUpdate):
            self._attributes(effect)
        elif isinstance(effect, fx.AttrdClearFailures) and not effect.operation:
            self._forget_failures(effect)
        elif isinstance(effect, ORDERS):
            self.world.remotes.do(self, effect)
        elif isinstance(effect, fx.WantLease):
            self.wants_lease = effect.wanted
        elif isinstance(effect, fx.BlockVirtualIps):
            self.fell_silent = True

    def _arm(self, effect: SetTimer) -> None:
        self._mark += 1
        mark = self._timers[effect.name] = self._mark

        def fire() -> None:
            if self.alive and self._timers.get(effect.name) == mark:
                del self._timers[effect.name]
                self.do(lambda core: core.timer(effect.name, self.world.now))

        self.world.at(effect.seconds, fire)

    def _execute(self, asked: fx.ExecuteOperation) -> None:
        self._call += 1
        op = replace(asked.operation, call_id=self._call, parameters={})
        self.operations.append(op.key)
        if op.action == "migrate_to" and op.resource in self.machine.active:
            self._hand_over(op.resource, asked.operation.parameters["CRM_meta_migrate_target"])
        if op.interval_ms:
            self._recurring[(op.resource, op.action, op.interval_ms)] = op
        self.world.at(self.world.operation_time(), lambda: self._complete(op))

    def _hand_over(self, resource: str, target: str) -> None:
        """Move a guest as a hypervisor does, before the target runs any operation."""
        peer = self.core.ctx.peers.get(target)
        machine = self.world.machines[peer.node_id] if peer else self.world.remotes.machines[target]
        machine.active[resource] = self.machine.active.pop(resource)

    def _complete(self, op: Operation) -> None:
        active = self.machine.active
        if not self.alive:
            return
        rc = self.machine.fail.get((op.resource, op.action), 0)
        if op.action == "start" and rc == 0:
            active[op.resource] = None
        elif op.action == "stop" and rc == 0:
            active.pop(op.resource, None)
        elif op.action in ("monitor", "migrate_from") and rc == 0:
            rc = 0 if op.resource in active else 7
        now = int(self.world.now)
        done = replace(op, result=OperationResult(rc, ExecStatus.DONE, run_time=now, change_time=now))
        self.do(lambda core: core.operation_result(done, self.world.now))

    def resource_dies(self, resource: str) -> None:
        """Make a running resource fail, so that its monitors report it."""
        self.machine.active.pop(resource, None)
        for (owner, _, _), op in list(self._recurring.items()):
            if owner == resource:
                self._complete(op)

    def _forget_failures(self, effect: fx.AttrdClearFailures) -> None:
        names = " or ".join(
            f"starts-with(@name, '{kind}-{effect.resource}#')" for kind in ("fail-count", "last-failure")
        )
        path = f"//node_state[@uname='{effect.host}']/transient_attributes//nvpair[{names}]"
        options = CallOption.XPATH | CallOption.MULTIPLE
        self.world.cib_request(self.node_id, AskCib(-1, "cib_delete", path, None, options))

    def _attributes(self, effect: fx.AttrdUpdate) -> None:
        peer = self.core.ctx.peers.get(effect.host)
        if peer is None and not effect.remote:
            return
        node_id = str(peer.node_id) if peer is not None else effect.host
        for name, value in effect.values:
            if name.startswith("#") and name != FEATURE_SET_ATTRIBUTE:
                continue
            if value is None:
                path = f"//node_state[@id='{node_id}']/transient_attributes//nvpair[@name='{name}']"
                self.world.cib_request(self.node_id, AskCib(-1, "cib_delete", path, None, 2))
                continue
            state = etree.Element("node_state", id=node_id)
            attributes = etree.SubElement(state, "transient_attributes", id=node_id)
            block = etree.SubElement(attributes, "instance_attributes", id=f"status-{node_id}")
            safe = name.replace("#", ".")
            etree.SubElement(block, "nvpair", id=f"status-{node_id}-{safe}", name=name, value=value)
            self.world.cib_request(self.node_id, AskCib(-1, "cib_modify", "status", state, 8))
