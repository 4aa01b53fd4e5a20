"""The controller's connections to the attribute manager, the fencer, the scheduler and the ring's map."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd import effects as fx
from hashell.stack.effects import Effect
from hashell.stack.wire.attrd import messages as attrd_messages
from hashell.stack.wire.pacemaker import envelope
from hashell.stack.wire.stonithd import messages as fencer_messages
from tests.simulation.daemons.membership import RingProcess
from tests.simulation.daemons.process import Connection, connect

if TYPE_CHECKING:
    from tests.simulation.daemons.controller import ControllerProcess

_SLACK = 60.0  #: seconds beyond the timeout until the fencer's answer is given up
_RECONNECT = 1.0
_PATIENCE = 10.0  #: seconds that a request waits for a fencer


class Attributes:
    """The connection to the attribute manager. Requests are sent in order, each until it is acknowledged."""

    def __init__(self, controller: ControllerProcess) -> None:
        self._controller = controller
        self._link: Connection | None = None
        self._connecting = False
        self._queue: deque[Effect] = deque()
        self._lasting: dict[tuple[str, str], Effect] = {}

    def do(self, asked: Effect) -> None:
        if isinstance(asked, fx.AttrdUpdate) and len(asked.values) == 1 and asked.values[0][0].startswith("#"):
            self._lasting[asked.host, asked.values[0][0]] = asked
        self._queue.append(asked)
        if len(self._queue) == 1:
            self._next()

    def _next(self) -> None:
        if not self._queue or self._connecting:
            return
        if self._link is None:
            self._connecting = True
            connect(self._controller, "attrd", self._taken, self._lost, self._connected)
        else:
            self._link.send(_attribute_request(self._queue[0]))

    def _connected(self, link: Connection) -> None:
        self._link, self._connecting = link, False
        self._next()

    def _taken(self, _ack: etree._Element) -> None:
        self._queue.popleft()
        self._next()

    def _lost(self) -> None:
        self._link = None
        self._queue.extend(self._lasting.values())
        self._next()

    def close(self) -> None:
        """Let the controller exit once all requests are acknowledged."""
        server = self._controller.node.processes.get("attrd")
        if server is not None and server.ready and len(self._queue) > 1:
            link = Connection(self._controller, server, lambda _ack: None, lambda: None)
            for asked in list(self._queue)[1:]:
                link.send(_attribute_request(asked))
            link.client_gone()


def _attribute_request(asked: Effect) -> etree._Element:
    if isinstance(asked, fx.AttrdClearFailures):
        interval = f"{asked.interval_ms}ms" if asked.operation else None
        return attrd_messages.request(
            "clear-failure",
            "crmd",
            attr_host=asked.host,
            attr_resource=asked.resource,
            attr_clear_operation=asked.operation or None,
            attr_clear_interval=interval,
            attr_is_remote="1" if asked.remote else None,
        )
    if isinstance(asked, fx.AttrdPurge):
        return attrd_messages.request("peer-remove", "crmd", reap="true", attr_host=asked.host)
    if isinstance(asked, fx.AttrdRefresh):
        return attrd_messages.request("refresh", "crmd", attr_host=asked.host)
    assert isinstance(asked, fx.AttrdUpdate)
    element = attrd_messages.request("update", "crmd")
    for name, value in asked.values:
        part = etree.SubElement(element, "op", task="update", attr_name=name, attr_set_type="instance_attributes")
        attrd_messages.set_all(part, {"attr_value": value, "attr_host": asked.host})
        if asked.remote:
            part.set("attr_is_remote", "1")
    return element


class FencerLink:
    """The connection to the fencer, which reconnects in the background."""

    def __init__(self, controller: ControllerProcess) -> None:
        self._controller = controller
        self._link: Connection | None = None
        self._asked: dict[str, tuple[fx.RequestFencing, int]] = {}  #: by call: what for, and which limit counts
        self._waiting: dict[int, fx.RequestFencing] = {}  #: by token, until there is a fencer
        self._queries: dict[str, int] = {}  #: tokens of the power queries, by call
        self._fencers = 0
        self.late = 0.0  #: seconds by which this controller's notifications of other nodes' fencing are delayed

    def connect(self) -> None:
        connect(self._controller, "stonithd", self._heard, self._lost, self._connected)

    def _connected(self, link: Connection) -> None:
        self._link, self._fencers = link, self._fencers + 1
        link.send(etree.Element("stonith_command", t=fencer_messages.TYPE, st_op="register", st_clientname="crmd"))
        link.send(etree.Element("stonith_set_notification", st_op="st_notify", st_notify_activate="st_notify_fence"))
        for token in list(self._waiting):
            self._go_on(token)

    def _lost(self) -> None:
        self._link = None
        for call in list(self._asked):
            self._end(call, ok=False, has_device=True)
        self._controller.node.after(_RECONNECT, lambda: self._controller.take(self.connect))

    def fence(self, asked: fx.RequestFencing) -> None:
        controller = self._controller
        if self._link is None:
            self._waiting[asked.token] = asked
            controller.node.after(_PATIENCE, lambda: controller.take(lambda: self._go_on(asked.token)))
        else:
            self._fence(asked)

    def query_power_state(self, asked: fx.QueryPowerState) -> None:
        if self._link is not None:
            call = str(self._controller.world.number())
            self._queries[call] = asked.token
            data = etree.Element("st_power_state", st_target=asked.target)
            self._link.send(fencer_messages.command("st_power_state", call, 0, asked.timeout, data))

    def _go_on(self, token: int) -> None:
        """Continue once the fencer is connected or the wait for it has timed out."""
        asked = self._waiting.pop(token, None)
        if asked is None:
            return
        if self._link is not None and self._controller.core.fencing.is_wanted(token):
            self._fence(asked)
        else:
            self._tell(asked, ok=False, has_device=True)

    def _fence(self, asked: fx.RequestFencing) -> None:
        call = str(self._controller.world.number())
        self._asked[call] = (asked, 0)
        data = etree.Element("stonith_api_fence_with_delay", st_target=asked.target, st_device_action=asked.action)
        data.set("st_timeout", str(round(asked.timeout)))
        data.set("st_tolerance", "0")
        data.set("st_delay", str(asked.delay))
        options = fencer_messages.CallOption.ALLOW_SELF
        request = fencer_messages.command("st_fence", call, options, asked.timeout, data)
        request.set("st_delay", str(asked.delay))
        self._limit(call, asked.timeout)
        self._link.send(request)

    def _limit(self, call: str, seconds: float) -> None:
        asked, number = self._asked[call]
        self._asked[call] = (asked, number + 1)

        def over() -> None:
            if self._asked.get(call, (asked, 0))[1] == number + 1:
                self._end(call, ok=False, has_device=True)

        self._controller.node.after(seconds + _SLACK, lambda: self._controller.take(over))

    def _end(self, call: str, *, ok: bool, has_device: bool, boot: str = "") -> None:
        self._tell(self._asked.pop(call)[0], ok=ok, has_device=has_device, boot=boot)

    def _tell(self, asked: fx.RequestFencing, *, ok: bool, has_device: bool, boot: str = "") -> None:
        controller = self._controller
        controller.perform(controller.core.fencing_result(asked.token, ok, has_device, controller.now(), boot))

    def _heard(self, element: etree._Element) -> None:
        call = element.get("st_callid") or ""
        if element.tag == "notify":
            self._notified(element)
        elif call in self._queries:
            controller, is_on = self._controller, fencer_messages.read_power_state(element)
            controller.perform(controller.core.power_state(self._queries.pop(call), is_on, controller.now()))
        elif call in self._asked and element.tag == "st-async-timeout-value":
            self._limit(call, integer_of(element, "st_timeout"))
        elif call in self._asked and element.tag == "st-reply":
            outcome = fencer_messages.read_outcome(element)
            self._end(
                call, ok=outcome.ok, has_device=int(outcome.status) != 10, boot=element.get(fencer_messages.BOOT, "")
            )

    def _notified(self, element: etree._Element) -> None:
        told = next(element.iter("st_notify_fence"), None)
        if told is None or self._link is None or told.get("st_clientid") == self._link.id:
            return
        ok = fencer_messages.read_outcome(element).ok
        controller = self._controller
        target, action, origin = (told.get(key, "") for key in ("st_target", "st_device_action", "st_origin"))
        late = FencingTiming.of(told, self._fencers)

        def read() -> None:
            controller.inbox.deliver(
                lambda core: core.fencing_notice(target, action, origin, ok, controller.now(), late)
            )

        controller.node.after(self.late, lambda: controller.take(read)) if self.late else read()


class LeaseLink:
    """Reads the lease state from the membership daemon, after each membership change and each notification."""

    def __init__(self, controller: ControllerProcess) -> None:
        self._controller = controller
        self._lost: frozenset[int] = frozenset()
        self.delay = 0.0  #: seconds by which each read of the lease state is late

    def read(self, lost: frozenset[int]) -> None:
        """Read the lease state after a membership change in which these nodes are absent."""
        self._lost = lost
        self.again()

    def set_enabled(self, wanted: bool, alone: bool) -> None:
        self._ask(lambda ring: ring.want_lease(wanted, alone))

    def block_virtual_ips(self) -> None:
        self._ask(lambda ring: ring.block_virtual_ips())

    def resume_virtual_ips(self, asked: fx.ResumeVirtualIps) -> None:
        cleared_at = self._controller.node.nanoseconds - round(asked.age * 1e9)
        self._ask(lambda ring: ring.resume_virtual_ips(asked.resources, cleared_at))

    def again(self) -> None:
        if self.delay:
            self._controller.node.after(self.delay, lambda: self._ask(self._answer))
        else:
            self._ask(self._answer)

    def _ask(self, question: Callable[[RingProcess], None]) -> None:
        ring = self._controller.node.processes.get(RingProcess.name)
        if isinstance(ring, RingProcess) and ring.ready:
            ring.receive(self._controller.number, lambda: question(ring))

    def _answer(self, ring: RingProcess) -> None:
        controller, (state, silent) = self._controller, ring.leases()
        controller.world.judge.silence(controller.node, silent & self._lost)

        def tell() -> None:
            expired = silent & self._lost
            controller.inbox.deliver(lambda core: core.lease(state, expired, controller.now()))

        controller.receive(ring.number, tell)


class SchedulerLink:
    """The connection to the scheduler. If that exits, the result is no transition. With `unhurried`, requests have low
    priority.
    """

    def __init__(self, controller: ControllerProcess, *, unhurried: bool = False) -> None:
        self._controller = controller
        self._extra = {envelope.UNHURRIED: "1"} if unhurried else None
        self._link: Connection | None = None
        self._connecting = False
        self._awaited: dict[str, etree._Element] = {}  #: by reference; one that was overtaken is never answered

    def invoke(self, asked: fx.InvokeScheduler) -> None:
        question = envelope.Envelope(task="pe_calc", reference=asked.reference, sys_from="crmd", sys_to="pengine")
        self._awaited[asked.reference] = message = question.element(asked.cib, self._extra)
        if self._link is not None:
            self._link.send(message)
        elif not self._connecting:
            self._connecting = True
            connect(self._controller, "schedulerd", self._answered, self._lost, self._connected)

    def _connected(self, link: Connection) -> None:
        self._link, self._connecting = link, False
        for message in self._awaited.values():
            link.send(message)

    def _answered(self, element: etree._Element) -> None:
        if self._awaited.pop(reference := element.get("reference", ""), None) is not None:
            self._tell(reference, element.find("crm_xml/transition_graph"))

    def _lost(self) -> None:
        self._link = None
        lost, self._awaited = self._awaited, {}
        for reference in lost:
            self._tell(reference, None)

    def _tell(self, reference: str, graph: etree._Element | None) -> None:
        controller = self._controller
        controller.perform(controller.core.scheduler_reply(reference, graph, "pe-input", controller.now()))
