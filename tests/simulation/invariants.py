"""The controller's invariants, checked against the simulated world after every turn (docs/internals/controller.md).

The judge sees only damage, such as a service that runs twice, which usually takes several coincidences. These checks
fail at the first wrong decision.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import combinations
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.events import EventId
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation import Operation, TransitionKey
from hashell.model.operation.duplicates import read_duplicates
from hashell.stack.crmd.effects import ExecuteOperation, InvokeScheduler
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.effects import AskCib, Effect, LogLine, SendPeer
from hashell.stack.wire.access.permission_rules import SHUTDOWN
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE
from hashell.stack.wire.pacemaker.envelope import payload
from tests.simulation.waits import check_waits

if TYPE_CHECKING:
    from tests.simulation.daemons.controller import ControllerProcess
    from tests.simulation.node import Node


class ControllerInvariants:
    """Observes the effects of one controller process."""

    def __init__(self, process: ControllerProcess) -> None:
        self._process = process
        self._dc = ""  #: the DC that this process joined last
        self._results: dict[str, Operation] = {}  #: the last result of each resource at that join
        self._attributes: dict[str, str] = {}  #: the node's transient attributes, if unchanged since that join

    def check_turn(self, effects: Iterable[Effect]) -> None:
        """Raise Violation if the turn that returned these effects broke an invariant."""
        process = self._process
        for violation in self._find_violations(effects):
            process.world.violated(f"{process.node.name}: {violation}")

    def forget_changed_attributes(self) -> None:
        """Stop expecting the attributes that changed since the join, even if they return to their former value."""
        self._attributes = dict(sorted(self._attributes.items() & self._current_attributes().items()))

    def _find_violations(self, effects: Iterable[Effect]) -> Iterator[str]:
        core = self._process.core
        if core is None or core.exited or not self._process.alive:
            return
        try:
            check_waits(core.ctx, core.te, core.scheduling)
        except AssertionError as error:
            yield f"R5: {error}"
        for effect in effects:
            match effect:
                case InvokeScheduler(unhurried=False) if effect.reference == core.scheduling._awaited:
                    yield from self._check_input(effect.cib)
                    yield from self._check_duplicates(effect.cib, effects)
                case SendPeer() if effect.element.get("crm_task") == "join_confirm":
                    self._record_join(effect.to or "")
                case SendPeer() if effect.element.get("crm_task") == "lrm_invoke":
                    yield from self._check_action(payload(effect.element))
                case ExecuteOperation():
                    yield from self._check_incarnation(effect.operation)
                case AskCib(op="cib_modify") if effect.element.get("crm-debug-origin") == "send_stonith_update":
                    yield from self._check_fenced(effect.element.get("uname"))

    def _node(self, name: str) -> Node | None:
        return next((node for node in self._process.world.nodes.values() if node.name == name), None)

    def _current_attributes(self) -> dict[str, str]:
        manager = self._process.node.processes.get("attrd")
        return manager.read_own_values() if manager is not None and manager.ready else {}

    def _is_in_transit(self, name: str, text: str) -> bool:
        """Return whether a value awaits its first write, which is asynchronous except for the join's own marker."""
        return name != FEATURE_SET_ATTRIBUTE and (name, text) not in self._process.node.processes["attrd"].published

    def _record_join(self, dc: str) -> None:
        resources = self._process.core.lrm.state.resources
        values = self._current_attributes().items()
        self._dc, self._attributes = dc, {name: text for name, text in values if not self._is_in_transit(name, text)}
        self._attributes.pop(SHUTDOWN, None)  # the controller owns it, and a crashed one's request must be deleted
        self._results = {id: resource.last for id, resource in resources.items() if resource.last is not None}

    def _check_input(self, cib: etree._Element) -> Iterator[str]:
        """R2: the scheduler input agrees with the owner of each fact."""
        ctx = self._process.core.ctx
        wait_expired = ctx.unwritten._since is not None
        self._process.world.judge.record_arrivals(cib)
        for peer in ctx.peers.all():
            state = cib.find(f"status/node_state[@id='{peer.node_id}']")
            member = state is not None and is_member(state)
            if member and not peer.member:
                yield f"R2: the scheduler input shows the lost node {peer.name} as a member"
            node = self._process.world.nodes.get(peer.node_id)
            # After a fabric fencing, a node's daemons run until they hear of it.
            if peer.phase is not JoinPhase.CONFIRMED or not peer.active or not (node and node.machine.has_storage):
                continue
            owner = node.processes.get("crmd")
            if not member:
                yield f"R2: the scheduler input shows the joined node {peer.name} as lost"
            elif owner is not None and owner.ready and owner.core.ctx.dc == owner.invariants._dc == ctx.name:
                for fact in owner.invariants._missing_facts(state, attributes=not wait_expired):
                    yield f"R2: the scheduler input lacks {fact} of {peer.name}"

    def _check_duplicates(self, cib: etree._Element, effects: Iterable[Effect]) -> Iterator[str]:
        """A resource is recorded as active twice only if it was, and always if two joined nodes have reported that."""
        world = self._process.world
        events = [each.event for each in effects if isinstance(each, LogLine) and each.event]
        logged = {event["resource"]: event["nodes"].split() for event in events if event.id is EventId.ACTIVE_TWICE}
        for id, nodes in logged.items():
            if any((id, *pair) not in world.judge.overlaps for pair in combinations(nodes, 2)):
                yield f"{id} is recorded as active on {nodes} at once, which it was not"
        for id, *nodes in sorted(world.judge.overlaps):
            is_recorded = id in logged or any(record.resource == id for record in read_duplicates(cib))
            if not is_recorded and all(self._has_reported_running(cib, id, node) for node in nodes):
                yield f"{id} is active on {nodes}, and that is not recorded"

    def _has_reported_running(self, cib: etree._Element, id: str, name: str) -> bool:
        node, peer = self._node(name), self._process.core.ctx.peers.get(name)
        if not (node and peer and peer.active and id in node.machine.active) or id in node.machine.changing:
            return False
        entries = f"status/node_state[@uname='{name}'][@join='member']//lrm_resource[@id='{id}']/*"
        doubts = f"{entries}[@rc-code!='0' or @op-status!='0' or @under-way or @operation='migrate_to']"
        return bool(cib.xpath(f"{entries}[@id='{id}_last_0'][@operation!='stop']")) and not cib.xpath(doubts)

    def _missing_facts(self, state: etree._Element, *, attributes: bool) -> Iterator[str]:
        """Yield the facts that this node has held unchanged since its join and that its `<node_state>` lacks."""
        recorded = {history.get("id") for history in state.iter("lrm_resource")}
        for id, resource in self._process.core.lrm.state.resources.items():
            if resource.active and resource.last is self._results.get(id) and id not in recorded:
                yield f"the active resource {id}"
        written = {pair.get("name") for pair in state.iter("nvpair")}
        for name, text in self._current_attributes().items():
            if attributes and self._attributes.get(name) == text and name not in written:
                yield f"the attribute {name}"

    def _check_incarnation(self, operation: Operation) -> Iterator[str]:
        """R3: no DC can have planned an action for a controller process that has never joined."""
        key = TransitionKey.parse(operation.transition_key)
        if not self._dc and key is not None and key.transition >= 0:
            yield f"R3: {operation.key} was planned for an earlier controller process"

    def _check_fenced(self, name: str) -> Iterator[str]:
        """R3: a node that is recorded as fenced runs nothing."""
        if (node := self._node(name)) is not None and node.machine.active and node not in node.world.power.lied_about:
            yield f"R3: {name} is recorded as fenced while it runs {list(node.machine.active)}"

    def _check_action(self, action: etree._Element) -> Iterator[str]:
        """R4: no start or promotion is sent while a conflicting instance is active, unless a lease covers it."""
        task, world = action.get("operation"), self._process.world
        if task not in ("start", "promote"):
            return
        id = action.find("primitive").get("id")
        if id in world.judge.unprotected:
            return
        for node in world.nodes.values():
            machine = node.machine
            blocked = id in world.judge.covered and machine.is_blocked(id)
            active = id in machine.active and id not in world.judge.copied and not blocked
            conflicts = world.judge.is_rival_primary(node) if task == "promote" else active
            if node.name != action.get("on_node") and conflicts:
                yield f"R4: {task} of {id} is sent to {action.get('on_node')} beside the instance on {node.name}"
