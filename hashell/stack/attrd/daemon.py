"""The attribute manager daemon: connects `AttrdCore` to IPC clients, the process group `attrd` and the CIB."""

from __future__ import annotations

import asyncio
import logging
from functools import partial
from types import MappingProxyType

from hashell.model.cib.document import Rc
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.attrd import restart_recovery
from hashell.stack.attrd.state_machine import AttrdCore
from hashell.stack.daemon_base import Daemon, cpu_time
from hashell.stack.state_machine_outputs import AskCib, SendAlert
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.access.request_authorization import Gate
from hashell.stack.wire.attrd.messages import PROTOCOL
from hashell.stack.wire.cib.client import CibClient, CibError, CibReply
from hashell.stack.wire.cib.permissions import AclChecker
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.lrmd.alerts import Alerter
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.peers.membership_cache import Peer

_RECONNECT_SECONDS = 1.0

log = logging.getLogger("attrd")


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the attribute manager until `stop` is set, and return the exit code.

    Raises HashellError if the node list is unusable.
    """
    return await AttrdDaemon(settings, stop).run()


class AttrdDaemon(Daemon[AttrdCore]):
    acknowledgement = MappingProxyType({"ipc_protocol_version": PROTOCOL})

    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "attrd")
        self.join("attrd", before_joining=self._recover_or_clear_attributes)
        alerter = self.own(Alerter(settings, "attrd"))
        rules = self.own(AclChecker(settings, "pacemaker-attrd"))
        self.serve("attrd", gate=Gate("attrd", rules.permit, lambda: self.link.name))
        self.actions |= {AskCib: self._ask_cib, SendAlert: lambda effect: alerter.tell(effect.event)}

    def make_core(self) -> AttrdCore:
        return AttrdCore(self.link.name, str(self.link.nodeid), cpu_time, self._known())

    def _known(self) -> dict[str, str]:
        return {name: str(nodeid) for nodeid, name in self.link.names.items()}

    async def start(self) -> None:
        await self.link.connect()
        self.tasks.start(self.keep_cib("pacemaker-attrd", self._cib_connected, self._cib_lost))
        await self.listen()
        self.perform(self.core.start(self.now()))

    def shutdown(self) -> None:
        self.perform(self.core.shutdown(self.now()))
        self.end(ExitCode.OK)

    # -- the CIB ---------------------------------------------------------------------------------------------

    def _cib_connected(self) -> None:
        self.perform(self.core.cib_connected(self.now()))

    def _cib_lost(self) -> None:
        self.perform(self.core.cib_lost(self.now()))

    def _ask_cib(self, asked: AskCib) -> None:
        done = partial(self._cib_answered, asked.call_id)
        try:
            self.cib.send(
                asked.op,
                section=asked.section,
                data=asked.element,
                options=asked.options,
                user=asked.user or None,
                on_reply=done,
            )
        except IpcError:
            asyncio.get_running_loop().call_soon(done, CibReply(Rc.ENOTCONN))

    def _cib_answered(self, call_id: int, reply: CibReply) -> None:
        self.perform(self.core.cib_reply(call_id, reply.rc, reply.output, self.now()))

    async def _recover_or_clear_attributes(self) -> None:
        """Recover this node's attributes from the CIB if only this daemon restarted; otherwise delete them."""
        core = self.core
        path = restart_recovery.values_path(core.node, core.node_id)
        core.table.complete, tries = not self.settings.resumes, restart_recovery.TRIES
        while True:
            client = CibClient(self.settings, "pacemaker-attrd")
            try:
                await client.connect(_RECONNECT_SECONDS)
                if self.settings.resumes:
                    restart_recovery.recover_values(core.table, core.node, core.node_id, await client.query(xpath=path))
                else:
                    await client.delete_xpath(path)
                return
            except CibError as error:
                if error.rc != Rc.ENXIO:
                    log.warning(
                        "cannot read or clear the CIB's transient attributes from this node's previous run: %s", error
                    )
                if not (self.settings.resumes and (tries := tries - 1)):
                    return
                await asyncio.sleep(restart_recovery.PAUSE)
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
        self.core.set_node_ids(self._known())
        # A node that joins before it is in the node list is reported again once its name is known.
        self.perform(self.core.peers([(peer.name, peer.xml_id) for peer in members if peer.name], self.now()))
