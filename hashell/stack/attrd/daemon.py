"""The attribute manager daemon: connects `AttrdCore` to IPC clients, the process group `attrd` and the CIB."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from types import MappingProxyType

from lxml import etree

from hashell.model.cib.document import Rc
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import parse
from hashell.settings import NodeSettings
from hashell.stack.attrd import restart_recovery
from hashell.stack.attrd.attributes import AttributeTable
from hashell.stack.attrd.state_machine import AttrdCore
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon, cpu_time
from hashell.stack.effects import AskCib, Effect, SendAlert
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.attrd.messages import PROTOCOL
from hashell.stack.wire.cib.client import CibClient, CibError, CibReply
from hashell.stack.wire.cib.permissions import AclChecker
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.lrmd.alerts import Alerter
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.peers.peer_cache import Peer
from hashell.system.atomicfile import write_atomically

_RECONNECT_SECONDS = 1.0
# A burst of updates shares one write of the snapshot.
_SNAPSHOT_DELAY = 0.05

log = logging.getLogger("attrd")


class Snapshot:
    """The file with this node's attributes, in the form that they have in the CIB.

    The CIB is not always enough. It loses a node's attributes whenever the node drops out of the membership, and the
    attribute manager then holds the only copy until it has written them again. The supervisor removes the file whenever
    the node restarts, because an old promotion score could promote an outdated replica.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._saved: list[tuple[str, str, str, str]] | None = None

    def supplement(self, found: etree._Element | None) -> etree._Element | None:
        """Return the attributes that were `found` in the CIB, followed by the saved ones."""
        try:
            saved = parse(self._path.read_bytes())
        except (OSError, etree.XMLSyntaxError):
            return found
        if found is not None:
            saved.insert(0, found)
        return saved

    def save(self, table: AttributeTable, host: str, node_id: str) -> None:
        """Write the node's attributes, except the private ones, if they have changed."""
        values = [
            (each.set_type, each.set_id or f"status-{node_id}", each.name, text)
            for each in table
            if not each.private and (text := each.text(host)) is not None
        ]
        if values == self._saved:
            return
        root = etree.Element("transient_attributes")
        for kind, set_id, name, text in values:
            etree.SubElement(etree.SubElement(root, kind, id=set_id), "nvpair", name=name, value=text)
        self._saved = values
        try:
            write_atomically(self._path, etree.tostring(root), mode=0o600, durable=False)
        except OSError as error:
            log.debug("cannot save this node's attributes in %s: %s", self._path, error)
            with contextlib.suppress(OSError):
                self._path.unlink()  # an outdated copy is worse than none


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the attribute manager until `stop` is set, and return the exit code.

    Raises HashellError if the node list is unusable.
    """
    return await AttrdDaemon(settings, stop).run()


class AttrdDaemon(Daemon[AttrdCore]):
    acknowledgement = MappingProxyType({"ipc_protocol_version": PROTOCOL})

    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "attrd")
        self._found: etree._Element | None = None  #: the attributes that the previous process left in the CIB
        self._snapshot = Snapshot(settings.attribute_snapshot)
        self._is_save_due = False
        self.link = self.join("attrd", before_joining=self._read_or_clear_attributes)
        alerter = self.own(Alerter(settings, "attrd"))
        rules = self.own(AclChecker(settings, "pacemaker-attrd"))
        self.serve("attrd", gate=Gate("attrd", rules.permit, lambda: self.link.name))
        self.actions |= {AskCib: self._ask_cib, SendAlert: lambda effect: alerter.tell(effect.event)}

    def _known(self) -> dict[str, str]:
        return {name: str(nodeid) for nodeid, name in self.link.names.items()}

    async def start_core(self) -> Started[AttrdCore]:
        await self.link.connect()
        core = AttrdCore(self.link.name, str(self.link.nodeid), cpu_time, self._known())
        resumed = core.resume(self._snapshot.supplement(self._found)) if self.settings.resumes else []
        return core, resumed + core.start(self.now())

    async def start_serving(self) -> None:
        self.tasks.start(self.keep_cib("pacemaker-attrd", self._cib_connected, self._cib_lost))
        await self.listen()

    def shutdown(self) -> None:
        self.deliver(lambda core: core.shutdown(self.now()))
        self.end(ExitCode.OK)

    def perform(self, effects: Iterable[Effect]) -> None:
        super().perform(effects)
        if not self._is_save_due and not self._closing:
            self._is_save_due = True
            self.tasks.start(self._save_snapshot())

    async def _save_snapshot(self) -> None:
        await asyncio.sleep(_SNAPSHOT_DELAY)
        self._is_save_due = False
        if (core := self.core) is not None:
            self._snapshot.save(core.table, core.node, core.node_id)

    # -- the CIB ---------------------------------------------------------------------------------------------

    def _cib_connected(self) -> None:
        self.deliver(lambda core: core.cib_connected(self.now()))

    def _cib_lost(self) -> None:
        self.deliver(lambda core: core.cib_lost(self.now()))

    def _ask_cib(self, asked: AskCib) -> None:
        done = partial(self._cib_answered, asked.call_id)
        if self.cib is not None:
            with contextlib.suppress(IpcError):
                self.cib.send(
                    asked.op,
                    section=asked.section,
                    data=asked.element,
                    options=asked.options,
                    user=asked.user or None,
                    on_reply=done,
                )
                return
        asyncio.get_running_loop().call_soon(done, CibReply(Rc.ENOTCONN))

    def _cib_answered(self, call_id: int, reply: CibReply) -> None:
        self.deliver(lambda core: core.cib_reply(call_id, reply.rc, reply.output, self.now()))

    async def _read_or_clear_attributes(self) -> None:
        """Read this node's attributes from the CIB if only this daemon restarted; otherwise delete them.

        If the CIB manager refuses, the core repeats the request after it has started.
        """
        path = restart_recovery.values_path(self.link.name, str(self.link.nodeid))
        while True:
            client = CibClient(self.settings, "pacemaker-attrd")
            try:
                await client.connect(_RECONNECT_SECONDS)
                if self.settings.resumes:
                    self._found = await client.query(xpath=path)
                else:
                    await client.delete_xpath(path)
                return
            except CibError as error:
                if error.rc != Rc.ENXIO:
                    log.warning(
                        "cannot read or clear the CIB's transient attributes from this node's previous run: %s", error
                    )
                return
            except (IpcError, TimeoutError) as error:
                log.debug("the CIB manager cannot be reached: %s", error)
                await asyncio.sleep(_RECONNECT_SECONDS / 10)
            finally:
                await client.close()

    # -- input -----------------------------------------------------------------------------------------------

    def request(self, client: Client, request: Request) -> None:
        element = request.element
        element.set("acl_target", client.acl_user)
        if not (client.privileged and element.get("attr_user")):
            element.set("attr_user", client.acl_user)
        super().request(client, request)

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        status = ExitCode.INSUFFICIENT_PRIV if verdict is Verdict.DENIED else ExitCode.INVALID_PARAM
        client.ack(request, status, **self.acknowledgement)

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        known = self._known()
        self.deliver(lambda core: core.set_node_ids(known))
        # A node that joins before it is in the node list is reported again once its name is known.
        named = [(peer.name, peer.xml_id) for peer in members if peer.name]
        self.deliver(lambda core: core.peers(named, self.now()))
