"""An operator's connection to one simulated node, for the requests that `hashell.operations.actions` declares."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import nullcontext
from copy import deepcopy

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.live_cluster import _build_patch
from hashell.client.resource_history import (
    HistoryPlace,
    find_histories,
    has_failure,
    select_deletable,
    select_duplicates,
)
from hashell.client.undo.history_file import Record
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.version import FEATURE_SET
from hashell.stack.wire.attrd import messages as attrd_messages
from hashell.stack.wire.cib import messages as cib_messages
from hashell.stack.wire.pacemaker.envelope import Envelope
from hashell.stack.wire.stonithd import messages as fencer_messages
from tests.simulation.cluster import User
from tests.simulation.daemons.process import Process
from tests.simulation.node import Node

#: A procedure in virtual time. It yields each condition that it waits for, and for how many seconds at most.
Waits = Iterator[tuple[Callable[[], object], float]]
_COMMIT_TRIES, _REPLY_SECONDS = 20, 30.0


def is_outdated(reply: etree._Element) -> bool:
    """Return whether a patch was refused because another change came first."""
    return int(reply.get("cib_rc", "0")) in (Rc.OLD_DATA, Rc.DIFF_RESYNC, Rc.DIFF_FAILED)


class Session:
    """Has the methods of `hashell.client.cluster.Cluster` that actions use. Requests do not wait for their replies.

    Every method raises HashellError if its daemon is not running.
    """

    live = False  # The waits of a live cluster need an event loop.

    def __init__(self, node: Node, history: Record | None = None) -> None:
        self.node, self._world, self.history = node, node.world, history

    def _connect(self, daemon: str) -> Process:
        process = self.node.processes.get(daemon)
        if process is None or not process.ready or self._world.now < process.frozen_until:
            raise failed(f"{daemon} of {self.node.name} does not answer", reason="not-connected")
        return process

    def read(self) -> etree._Element:
        return deepcopy(self._connect("cib").core.document)

    def commit(self, edit: Callable[[Cib], object]) -> Waits:
        """Edit the configuration and the transient attributes, and start again after a concurrent change."""
        for _ in range(_COMMIT_TRIES):
            old, new = self.read(), Cib(self.read())
            edit(new)
            kept = set(new.root.xpath("status//transient_attributes//nvpair/@id"))
            for state in old.iterfind("status/node_state"):
                for pair in state.iterfind("transient_attributes//nvpair"):
                    if pair.get("id") not in kept and new.find_node(state.get("uname")) is not None:
                        self._update(state.get("uname"), pair.get("name"), None)
            if (patch := _build_patch(old, new.root)) is None:
                return
            answers = self.send_patch(patch)
            yield answers.__len__, _REPLY_SECONDS
            if answers and is_outdated(answers[0]):
                continue
            if answers and self.history is not None:
                self.history.begin_command()
                self.history.note(old, new.root)
            return

    def send_patch(self, patch: etree._Element) -> list[etree._Element]:
        """Send a change, and return the list that will receive the reply."""
        return self._world.ask_cib(self.node.id, cib_messages.command("cib_apply_diff", data=patch)).answers

    async def set_attribute(self, node: str, name: str, value: str | None) -> None:
        self._update(node, name, value)

    async def set_ticket(self, ticket: str, values: Mapping[str, str]) -> None:
        self._connect("cib")
        if "last-granted" in values:  # The action has read the real clock, which would make each run different.
            values = {**values, "last-granted": str(int(self.node.epoch))}
        self._world.ledger.set_ticket(self.node, ticket, **values)

    async def cleanup(self, resource: str = "", node: str = "", *_operation: str) -> None:
        cib = self.read()
        self._forget(select_deletable((p for p in find_histories(cib, resource, node) if has_failure(cib, p)), node))
        for record in select_duplicates(cib, resource, node):
            deletion = cib_messages.command("cib_delete", section=record.path, options=CallOption.XPATH)
            self._world.ask_cib(self.node.id, deletion)

    async def refresh(self, resource: str = "", node: str = "") -> None:
        self._forget(select_deletable(find_histories(self.read(), resource, node), node))

    async def fence(self, node: str, *, asked: float | None = None) -> None:
        self._ask_fencer(node, "reboot", 120.0, fencer_messages.CallOption.ALLOW_SELF)

    async def confirm_fenced(self, node: str, state: Callable[[], Awaitable[str]]) -> None:
        if self.read().xpath(f"status/node_state[@uname='{node}' and @join='member' and @crmd!='0']"):
            raise failed(f"{node} is online", reason="node-active")
        self._ask_fencer(node, "off", 0, fencer_messages.CallOption.ALLOW_SELF | fencer_messages.CallOption.MANUAL_ACK)

    def around_fencing(self, verb: str, node: str) -> object:
        return nullcontext()

    def forget_node(self, name: str) -> None:
        self._ask_controller("rm_node_cache", "", None, uname=name)

    def _update(self, node: str, name: str, value: str | None) -> None:
        values = {"attr_name": name, "attr_value": value, "attr_set_type": "instance_attributes"}
        self._ask_attrd(attrd_messages.request("update", "user", attr_host=node, **values))

    def _forget(self, places: list[HistoryPlace]) -> None:
        for place in places:
            agent, is_remote = place.agent, "1" if place.router else "0"
            values = {"attr_host": place.node, "attr_resource": agent.id, "attr_is_remote": is_remote}
            self._ask_attrd(attrd_messages.request("clear-failure", "user", **values))
            operation = etree.Element("rsc_op", on_node=place.node)
            operation.set("transition-key", "1:0:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx")
            attrd_messages.set_all(operation, {"router_node": place.router or None})
            attrd_messages.set_all(operation, {"mode": None if place.online else "cib"})
            described = {"class": agent.agent_class, "provider": agent.provider or None, "type": agent.type}
            attrd_messages.set_all(etree.SubElement(operation, "primitive", id=agent.id), described)
            etree.SubElement(operation, "attributes", crm_feature_set=FEATURE_SET, CRM_meta_timeout="60000")
            self._ask_controller("lrm_delete", (place.router or place.node) if place.online else "", operation)

    def _ask_attrd(self, request: etree._Element) -> None:
        manager = self._connect("attrd")
        manager.receive("user", lambda: manager.perform(manager.core.client_request("user", 0, request, manager.now())))

    def _ask_controller(self, task: str, host: str, data: etree._Element | None, **attributes: str) -> None:
        process, reference = self._connect("crmd"), f"{task}-user-{self._world.number()}"
        request = Envelope(task=task, reference=reference, sys_from="user", sys_to="crmd", host_to=host).element(data)
        request.attrib.update(attributes)
        process.receive("user", lambda: process.perform(process.core.client_request("user", request, process.now())))

    def _ask_fencer(self, target: str, action: str, timeout: float, options: int) -> None:
        fencer, name = self._connect("stonithd"), f"user-{self._world.number()}"
        fencer.clients[name] = User()
        fencer.core.client_opened(name, 0)
        data = etree.Element("stonith_api_fence", st_target=target, st_device_action=action)
        request = fencer_messages.command("st_fence", "1", options, timeout, data)
        fencer.receive("user", lambda: fencer.perform(fencer.core.client_request(name, 0, request, fencer.now())))
