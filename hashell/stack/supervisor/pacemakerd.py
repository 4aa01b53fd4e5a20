"""The `pacemakerd` IPC service, which reports the node's state and accepts shutdown requests.

The service runs in its own process, and gets the state from the supervisor over a socket pair (docs/protocols/ipc.md
3.1, docs/protocols/daemons.md 3.11).

If hashell manages the watchdog, this process feeds it. If sbd does, this process reports a clean shutdown so that sbd
does not mistake it for a failure (docs/protocols/sbd.md 4.3).
"""

from __future__ import annotations

import asyncio
import contextlib
import grp
import json
import os
import socket
import time
from collections.abc import Callable
from typing import ClassVar

from lxml import etree

from hashell.model import faults, unresponsive_daemons
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.daemon_base import Daemon
from hashell.stack.supervisor.state_machine import MEMBERSHIP, StopCheck
from hashell.stack.watchdog import sbd, self_fencing, stop_proof
from hashell.stack.watchdog.manager import WatchdogManager
from hashell.stack.watchdog.shutdown_vote import ShutdownVote
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.cmap import CmapType
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError, QuorumClient
from hashell.stack.wire.corosync.quorum import Notification
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker import envelope
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.pacemaker.shutdown_states import COMPLETE, STOPPING

_READY_POLL_SECONDS = 0.1
_SBD_SECONDS = 8.0  # less than this daemon's stop timeout
_SBD_POLL_SECONDS = 0.1
_LONG_AGO = 1  #: as the time of the last good check; sbd ignores 0
_CLIENT = "hashelld"
_ATTRD = "attrd"
_ANSWER_SECONDS = 10.0
_AGAIN_SECONDS = 1.0
_REPORT_SECONDS = 10.0  # often enough for `status` to show the fault
_RETRY_SECONDS = 0.5


class QuorumLoss:
    """Tracks whether this node has lost quorum. A starting node that never had quorum does not count.

    sbd reads quorum from the CIB, which stays quorate for as long as the node's controller hangs.
    """

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._had_quorum = False
        self.is_lost = False

    async def follow(self) -> None:
        """Track quorum changes until cancelled, reconnecting whenever the membership daemon restarts."""
        while True:
            gone = asyncio.Event()
            client = QuorumClient(self._settings, on_event=self._update, on_lost=gone.set)
            try:
                with contextlib.suppress(IpcError, CorosyncError, CodecError, TimeoutError):
                    await client.connect()
                    await client.type()
                    await client.track()
                    await gone.wait()
            finally:
                await client.close()
            await asyncio.sleep(_RETRY_SECONDS)

    def _update(self, event: Notification) -> None:
        self._had_quorum |= bool(event.quorate)
        self.is_lost = self._had_quorum and not event.quorate


class PacemakerdService(Daemon[None]):
    """The `pacemakerd` service, which reports the node's state to clients and accepts shutdown requests.

    It runs as a child of the supervisor process, and sends messages to the supervisor with the `tell` method.
    """

    def __init__(self, settings: NodeSettings, stop: asyncio.Event, control: socket.socket | None = None) -> None:
        super().__init__(settings, stop, "pacemakerd")
        self.state = "starting_daemons"
        self.pids: dict[str, int] = {}
        self.checked = int(time.time())
        self._control = control
        self._watchdog = None if settings.embedded else self.own(WatchdogManager(settings))
        self._vote: ShutdownVote | None = None
        self._quorum: QuorumLoss | None = None  #: followed from the first ping of sbd
        self._silent = PublishedAttribute(settings, unresponsive_daemons.ATTRIBUTE)
        self._faults = PublishedAttribute(settings, faults.ATTRIBUTE, private=True)
        self._told: set[str] = set()  # sbd connections that were sent the shutdown_complete state
        self._sbd_knows = False
        self._check = StopCheck.NONE
        self._obstacle, self._logged = "", 0.0
        self.serve("pacemakerd", gate=Gate("pacemakerd"))

    async def start(self) -> None:
        if self._control is not None:
            self._control.setblocking(False)
            asyncio.get_running_loop().add_reader(self._control, self.heard)
        if not self.settings.respawned:
            stop_proof.find_waiver(self.settings).unlink(missing_ok=True)
        await self.listen()
        self.tasks.start(self.track_membership_daemon())
        self.tasks.start(self._silent.keep())
        self.tasks.start(self._faults.keep())
        if self._watchdog is not None:
            self.tasks.start(self._watchdog.follow())
            self.tasks.start(self._watchdog.feed())

    def tell(self, note: dict[str, object]) -> None:
        if self._control is not None:
            try:
                self._control.send(json.dumps(note).encode())
            except OSError as error:
                self.log.error("cannot send a message to the hashelld supervisor process: %s", error)

    def heard(self) -> None:
        """Read one status message from the supervisor, with the node's state, faults and unresponsive daemons.

        If a node protected by a watchdog is shutting down, this also notifies its peers and finally releases the
        watchdog.
        """
        assert self._control is not None
        try:
            data = self._control.recv(65536)
        except BlockingIOError:
            return
        if not data:
            asyncio.get_running_loop().remove_reader(self._control)
            return
        note = json.loads(data)
        if note["pids"].get(_ATTRD) != self.pids.get(_ATTRD):
            self._faults.forget()  # a restarted attribute manager has lost the private attributes
        before, self.state, self.pids = self.state, note["state"], note["pids"]
        if self.state == "running":
            self._silent.set(unresponsive_daemons.format_unresponsive(note["silent"]))
            self._faults.set(note["faults"])
            if note["answered"]:
                self.checked = int(time.time())  # sbd resets the host if this becomes stale
        if self.state == STOPPING != before and self_fencing.read_protection(self.settings).resets_in:
            self._vote = self.own(ShutdownVote(self.settings))
            self.tasks.start(self._vote.announce())
        if (check := StopCheck(note.get("check", ""))) is not self._check:
            self._check = check
            if self._watchdog is not None:
                self._watchdog.needs_controller = check is not StopCheck.DISARM
            if check:
                self.tasks.start(self._pass_check(check))
        if self.state == COMPLETE != before and self._watchdog is not None:
            self_fencing.publish_reset_timeout(self.settings, self_fencing.read_protection(self.settings).resets_in)
            self._watchdog.stand_down()
            if MEMBERSHIP in self.pids:
                sbd.stop_if_diskless()  # it would reset the host when membership stops

    async def _pass_check(self, check: StopCheck) -> None:
        """Notify the supervisor when the fencer lets the stop continue, and report the reason until then."""
        while self._check is check:
            is_complete = check is StopCheck.DISARM
            reason = await stop_proof.find_obstacle(self.settings, is_complete=is_complete)
            if reason is None and is_complete:
                self.tell({"failed": True})
                return
            if not reason:  # also without an answer, so that a broken node can still stop its resources
                self.tell({"passed": check})
                return
            self.tell({"obstacle": reason})
            remedy = stop_proof.REMEDY if check is StopCheck.BEGIN else "start the missing nodes"
            if self._obstacle != reason or time.monotonic() > self._logged + _REPORT_SECONDS:
                self._obstacle, self._logged = reason, time.monotonic()
                self.log.error("the stop of this node waits: %s; %s", reason, remedy, extra=faults.RECURRING.extra)
            await asyncio.sleep(_AGAIN_SECONDS)

    # -- requests -----------------------------------------------------------------------------------------

    def request(self, client: Client, request: Request) -> None:
        """Handle a client's IPC request to the pacemakerd service (docs/protocols/ipc.md 3.1)."""
        handler = self.HANDLERS.get(request.element.get("crm_task", ""))
        if handler is not None:
            handler(self, client, request)

    def _pinged(self, client: Client, request: Request) -> None:
        client.ack(request, ExitCode.INDETERMINATE, function="handle_ping_request")
        is_sbd = "sbd" in (request.element.get("crm_sys_from") or "")
        checked = self._check_for_sbd() if is_sbd else self.checked
        client.event(envelope.reply(request.element, self._ping(checked), origin="handle_ping_request"))
        if self.state == COMPLETE and is_sbd:
            self._told.add(client.id)

    def _check_for_sbd(self) -> int:
        """Return the Unix time at which this node was last healthy, for the reply to sbd's health check.

        sbd stops trusting the node once that time is older than its timeout.
        """
        if self._quorum is None:
            self._quorum = QuorumLoss(self.settings)
            self.tasks.start(self._quorum.follow())
        if self._quorum.is_lost:
            return _LONG_AGO
        # The supervisor does not poll the daemons during a shutdown, which may take minutes.
        return int(time.time()) if self.state == STOPPING else self.checked

    def _quit(self, client: Client, request: Request) -> None:
        client.ack(request, ExitCode.INDETERMINATE, function="handle_shutdown_request")
        client.event(_shutdown_reply(request.element, ExitCode.OK))
        self.tell({"quit": True})

    def _forget(self, client: Client, request: Request) -> None:
        client.ack(request, ExitCode.OK, function="handle_node_cache_request")

    HANDLERS: ClassVar[dict[str, Callable[[PacemakerdService, Client, Request], None]]] = {
        "ping": _pinged,
        "quit": _quit,
        "rm_node_cache": _forget,
    }

    def closed(self, client: Client) -> None:
        self._sbd_knows = self._sbd_knows or client.id in self._told

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        if not request.element.get("crm_task"):
            return
        denied = verdict is Verdict.DENIED
        client.ack(request, ExitCode.INDETERMINATE if denied else ExitCode.INVALID_PARAM)
        if denied:
            client.event(_shutdown_reply(request.element, ExitCode.INSUFFICIENT_PRIV))

    def _ping(self, checked: int) -> etree._Element:
        response = etree.Element("ping_response", crm_subsystem="pacemakerd", pacemakerd_state=self.state)
        response.set("crm-timestamp", str(checked))
        response.set("result", "ok")
        return response

    # -- shutdown -----------------------------------------------------------------------------------------

    def shutdown(self) -> None:
        if self._control is not None:
            self.heard()  # an update sent before the signal
        if self.state == COMPLETE and not self.settings.embedded:
            self.tasks.start(self._leave())
        else:
            self.end(ExitCode.OK)

    async def _leave(self) -> None:
        """Exit the pacemakerd service as soon as exiting cannot cause a watchdog reset.

        First wait until no other stopping node needs this node's quorum vote. Then wait until sbd has exited or has
        learned that the shutdown was clean. The second wait has a timeout.
        """
        if self._vote is not None:
            await self._vote.hold(lambda: self.tell({"waiting": True}))
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_SBD_SECONDS):
                while sbd.process() and not self._sbd_knows:
                    await asyncio.sleep(_SBD_POLL_SECONDS)
        self.end(ExitCode.OK)

    # -- the ring -----------------------------------------------------------------------------------------

    async def track_membership_daemon(self) -> None:
        """Notify the supervisor each time the membership daemon becomes ready.

        Before each notification, grant the cluster's Unix group (normally haclient) access to the membership daemon's
        IPC services.
        """
        lost = asyncio.Event()
        while True:
            lost.clear()
            cmap = CmapClient(self.settings, on_lost=lost.set)
            try:
                await cmap.connect()
                await self._admit_cluster_user(cmap)
            except (IpcError, CorosyncError, CodecError, TimeoutError):
                await cmap.close()
                await asyncio.sleep(_READY_POLL_SECONDS)
                continue
            self.tell({"ready": True})
            try:
                await lost.wait()
            finally:
                await cmap.close()

    async def _admit_cluster_user(self, cmap: CmapClient) -> None:
        if not self.settings.user or os.getuid() != 0:
            return
        try:
            gid = grp.getgrnam(self.settings.group).gr_gid
        except KeyError:
            return
        await cmap.set(f"uidgid.gid.{gid}", CmapType.U8, 1)


def _shutdown_reply(message: etree._Element, status: ExitCode) -> etree._Element:
    answer = etree.Element("shutdown", op_status=str(int(status)))
    return envelope.reply(message, answer, origin="handle_shutdown_request")


async def main(settings: NodeSettings, stop: asyncio.Event, control: socket.socket | None = None) -> int:
    """Run the pacemakerd service until it is stopped, and return the exit code."""
    return await PacemakerdService(settings, stop, control).run()


# The node attributes that report this node's unresponsive daemons and faults to the cluster.


class PublishedAttribute:
    """Keeps an attribute of this node up to date in the attribute manager.

    `set` changes the value, and the background task `keep` writes it. If the attribute manager itself is unresponsive,
    the update is retried with the latest value.
    """

    def __init__(self, settings: NodeSettings, name: str, *, private: bool = False) -> None:
        self._settings, self._name, self._is_private = settings, name, private
        self._text: str | None = None
        # The last published value; unknown after a restart of this service.
        self._told: str | None = "?" if settings.resumes else None
        self._changed = asyncio.Event()

    def forget(self) -> None:
        """Make the next `set` publish its value again, unless there is none."""
        if self._told is not None:
            self._told = "?"

    def set(self, text: str | None) -> None:
        self._text = text
        if self._text != self._told:
            self._changed.set()

    async def keep(self) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            while (text := self._text) != self._told:
                with contextlib.suppress(IpcError, TimeoutError):
                    await self._publish(text)
                    self._told = text
                    continue
                await asyncio.sleep(_AGAIN_SECONDS)

    async def _publish(self, text: str | None) -> None:
        client = AttrdClient(self._settings, _CLIENT, timeout=_ANSWER_SECONDS)
        try:
            await client.connect(patience=_ANSWER_SECONDS)
            await client.update(self._name, text, private=self._is_private)
        finally:
            await client.close()
