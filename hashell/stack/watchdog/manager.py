"""Feeding the host's watchdog when the cluster uses watchdog fencing and sbd is not installed."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time

from hashell.model.cib.document import CallOption, Rc
from hashell.model.faults import Fault, FaultId
from hashell.model.options.self_fencing import read_watchdog_option_ms
from hashell.model.query import CibQuery
from hashell.model.timing.formulas import WATCHDOG_CHECK_SHARE, compute_watchdog_timeout
from hashell.settings import NodeSettings
from hashell.stack.fault_reports import report_fault
from hashell.stack.watchdog.device import Watchdog
from hashell.stack.watchdog.feed_policy import FeedPolicy
from hashell.stack.watchdog.self_fencing import own_device, own_file, publish_reset_timeout
from hashell.stack.watchdog.stop_proof import read_informed
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.cpg import group_name
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, CpgClient, VotequorumClient
from hashell.stack.wire.corosync.votequorum import INFO_QUORATE, INFO_TWONODE
from hashell.stack.wire.ipc.client import IpcError

log = logging.getLogger("watchdog")

_NOT_ARMED = Fault(FaultId.WATCHDOG)

_CLIENT = "watchdog"
_OPTION = "/cib/configuration/crm_config"
_OPTION_SECONDS = 4.0  # shorter than the fencer tolerates a missing watchdog
_ANSWER_SECONDS = 10.0
_IDLE_SECONDS = 1.0
_LEAST_SECONDS = 1
_GROUP = group_name("crmd")  # the controllers' group; a node that leaves it is fenced
_FAILURES = (IpcError, CibError, CorosyncError, CodecError, TimeoutError, OSError, ValueError)


class WatchdogManager:
    """Feeds the watchdog while the node is healthy.

    The caller runs two background tasks: `follow` tracks the configured timeout, and `feed` checks the node and feeds
    the device. `stand_down` disarms the watchdog. If the process exits without that call, the watchdog stays armed and
    resets the host.
    """

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._watchdog: Watchdog | None = None
        self._keeper = FeedPolicy(0)
        self._wanted = 0  #: the timeout in seconds that follows from the option
        self._groups: CpgClient | None = None
        self._votes: VotequorumClient | None = None
        self._node = 0
        self._over = False
        self.needs_controller = True  #: false while a clean stop waits for the peers' acknowledgements
        self._refusal = ""  # the last logged reason for having no watchdog

    async def follow(self) -> None:
        """Poll the cluster option `stonith-watchdog-timeout` for changes.

        This runs as a separate task, so that a slow CIB manager cannot delay feeding the watchdog.
        """
        own_file(self._settings).unlink(missing_ok=True)
        while not self._over:
            known = await self._follow_option()
            # Retry quickly, because a previous process may have died and left the watchdog armed.
            await asyncio.sleep(_OPTION_SECONDS if known else _IDLE_SECONDS)

    async def feed(self) -> None:
        while not self._over:
            if self._watchdog is not None:
                await self._check_and_feed(self._watchdog)
            await asyncio.sleep(self._keeper.check_interval or _IDLE_SECONDS)

    def stand_down(self) -> None:
        """Disarm the watchdog after the node has stopped all its resources cleanly.

        The file that advertises this node's watchdog timeout is kept. Without it, the other nodes would remember this
        node as having no watchdog.
        """
        self._over = True
        watchdog, self._watchdog = self._watchdog, None
        if watchdog is not None:
            watchdog.disarm()

    def _disable(self) -> None:
        self._keeper.armed = False
        watchdog, self._watchdog = self._watchdog, None
        if watchdog is not None:
            watchdog.disarm()
            own_file(self._settings).unlink(missing_ok=True)

    # -- the cluster property --------------------------------------------------------------------------------

    async def _follow_option(self) -> bool:
        """Keep the watchdog device's timeout at half of the cluster option `stonith-watchdog-timeout`.

        The new value is not applied while the watchdog is armed. Return False if the option cannot be read.
        """
        device = own_device()
        if device is None and self._watchdog is None:
            return True
        try:
            waiting = await self._read_option()
        except _FAILURES as error:
            log.debug("the cluster's options cannot be read: %s", error)
            return False
        self._wanted = compute_watchdog_timeout(waiting / 1000)
        if not self._over and not self._keeper.armed:
            self._apply_option()
        return True

    def _apply_option(self) -> None:
        """Apply a change of `stonith-watchdog-timeout` to this node's watchdog device.

        Changing the device's timeout disarms it until the next keepalive.
        """
        if self._watchdog is not None and self._watchdog.seconds == self._wanted:
            return
        self._disable()
        device = own_device()
        if device is not None and self._wanted >= _LEAST_SECONDS:
            self._watchdog, self._keeper = Watchdog(device, self._wanted), FeedPolicy(self._wanted)
        else:
            self._clear_refusal()

    async def _read_option(self) -> int:
        client = CibClient(self._settings, _CLIENT, rw=False)
        try:
            async with asyncio.timeout(_ANSWER_SECONDS):
                await client.connect()
                found = await client.call("cib_query", section=_OPTION, options=CallOption.XPATH)
        except CibError as error:
            if error.rc != Rc.ENXIO:
                raise
            return 0
        finally:
            await client.close()
        return 0 if found is None else read_watchdog_option_ms(CibQuery(found).options().sources())

    # -- feeding ---------------------------------------------------------------------------------------------

    async def _check_and_feed(self, watchdog: Watchdog) -> None:
        asked, armed = time.monotonic(), self._keeper.armed
        try:
            async with asyncio.timeout(self._keeper.seconds * WATCHDOG_CHECK_SHARE):
                well = await self._is_healthy()
        except _FAILURES as error:
            log.debug("cannot check the node's health: %s", str(error) or "no answer in time")
            well = False
            await self._disconnect()
        if self._watchdog is not watchdog or not self._keeper.record_check(
            well=well, asked=asked, now=time.monotonic()
        ):
            return
        # Only a healthy node may change an armed watchdog: an isolated one would escape the reset that its peers await.
        self._apply_option()
        if self._watchdog is watchdog:
            self._feed_device(watchdog, armed=armed)
        elif self._watchdog is not None:
            now = time.monotonic()
            self._keeper.record_check(well=True, asked=now, now=now)
            self._feed_device(self._watchdog, armed=False)

    def _feed_device(self, watchdog: Watchdog, *, armed: bool) -> None:
        """Feed the watchdog. If this arms it, also log and publish its timeout."""
        try:
            watchdog.feed()
        except OSError as error:
            self._keeper.armed = False
            own_file(self._settings).unlink(missing_ok=True)
            self._refuse(f"cannot feed {watchdog.path}: {error.strerror or error}")
            return
        if not armed:
            self._clear_refusal()
            seconds = watchdog.resets_in
            self._keeper.seconds = seconds
            log.info(
                "watchdog %s is armed: this host is reset if it hangs or is cut off from the cluster majority for %d s",
                watchdog.path,
                seconds,
            )
            publish_reset_timeout(self._settings, seconds * 1000)

    def _refuse(self, reason: str) -> None:
        if reason != self._refusal:
            self._refusal = reason
            log.error("%s", reason, extra=_NOT_ARMED.extra)

    def _clear_refusal(self) -> None:
        if self._refusal:
            self._refusal = ""
            report_fault(_NOT_ARMED.end())

    async def _is_healthy(self) -> bool:
        """Return whether this node has quorum and its controller has joined the controllers' CPG group.

        An armed watchdog is also fed while no other node can count on its reset.
        """
        if self._keeper.armed and read_informed(self._settings).is_proved:
            return True
        if self._groups is None or self._votes is None:
            self._groups = CpgClient(self._settings, on_deliver=lambda *_: None, on_confchg=lambda _: None)
            self._votes = VotequorumClient(self._settings)
            await self._groups.connect()
            await self._votes.connect()
            self._node = await self._groups.local_nodeid()
        info = await self._votes.info(self._node)
        if info.flags & INFO_TWONODE:
            self._disable()
            self._refuse("watchdog fencing needs a third vote: in a two-node split, both nodes keep quorum")
        members = [member.nodeid for member in await self._groups.members(_GROUP)]
        return (self._node in members or not self.needs_controller) and bool(info.flags & INFO_QUORATE)

    async def _disconnect(self) -> None:
        clients, self._groups, self._votes = (self._groups, self._votes), None, None
        for client in clients:
            if client is not None:
                with contextlib.suppress(*_FAILURES):
                    await client.close()

    async def close(self) -> None:
        await self._disconnect()
