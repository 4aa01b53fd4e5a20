"""Automatic tuning of the Totem token timeout (`hashell_token: auto` in corosync.conf).

Each node measures and saves how long a timeout it needs. The value that the nodes agree on is published in cmap.
"""

from __future__ import annotations

import asyncio
import logging
import os
import time

from hashell.model.timing.formulas import CONSENSUS_KEY, TOKEN_KEY
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.effects import Effect
from hashell.stack.membership.auto_token_timeout.common_token import CommonToken
from hashell.stack.membership.auto_token_timeout.estimator import LEAST, TokenEstimator
from hashell.stack.membership.ring_host import RingHost
from hashell.stack.wire.corosync.cmap import CmapType
from hashell.system.cloud import detect_local_cloud

AUTO_TOKEN_KEY = "totem.hashell_token"
ALARMS = "runtime.token.false_alarms"  # total of all members over the last day
_TICK = 1.0

log = logging.getLogger("membership")


class TokenTuner:
    """Adapts the Totem token timeout to the delays that the membership daemon observes.

    Tuning is active only while corosync.conf has `hashell_token: auto`.
    """

    effects: tuple[type[Effect], ...] = CommonToken.effects

    def __init__(self, host: RingHost) -> None:
        self.host = host
        self._common = CommonToken(host.node, host.perform, self._record_false_alarm, os.getpid())
        self._need: TokenEstimator | None = None
        self._cloud = detect_local_cloud(host.settings)
        self._written = ""
        self._timer: asyncio.TimerHandle | None = None
        self._tasks = BackgroundTasks()

    async def start(self) -> None:
        # Skip daemon startup, whose latency is not representative.
        self._timer = self.host.loop.call_later(_TICK, self._tick)

    async def close(self) -> None:
        if self._timer:
            self._timer.cancel()
        await self._tasks.cancel()

    def effect(self, effect: Effect) -> None:
        if self._need:
            self._common.effect(effect, self.host.now())

    def _tick(self) -> None:
        self._timer = self.host.loop.call_later(_TICK, self._tick)
        host, now = self.host, time.time()
        wish = host.node.cmap.values.get(AUTO_TOKEN_KEY)
        if wish is None or wish.python() != "auto":
            if self._need:
                self._need = host.least_token = None
                self._common.stop()
                self._publish()
            return
        file = round(host.node.config.totem.token * 1000)
        if self._need is None:
            self._need = TokenEstimator(file, now, host.storage.token_need())
            host.least_token = LEAST / 1000
        self._need.late(host.stalls.lateness.worst(host.now()), host.node.totem.rotation_time, now)
        # A day's measurements do not predict a cloud's host maintenance. The timeout is not raised above the file's,
        # because the timeouts of sbd or booth may depend on that.
        least = min(file, self._cloud.token_ms) if self._cloud else 0
        self._common.tick(max(least, self._need.milliseconds(now)), self._need.alarms(now), host.now())
        self._save_history(self._need.text())
        self._publish()

    def _record_false_alarm(self, token: float) -> None:
        if self._need:
            log.warning(
                "this node was wrongly declared lost and has rejoined; "
                "requesting a longer token timeout for the next 24 hours to prevent a repeat"
            )
            self._need.false_alarm(token, time.time())

    def _save_history(self, text: str) -> None:
        """Save the measurements behind the automatic token timeout to disk, if they have changed.

        The write runs in a thread, so that a slow disk cannot delay the Totem token.
        """
        if text != self._written and not self._tasks:
            self._written = text
            self._tasks.start(asyncio.to_thread(self._write, text))

    def _write(self, text: str) -> None:
        try:
            self.host.storage.store_token_need(text)
        except OSError as error:
            log.warning("cannot save this node's required token timeout: %s", error.strerror)

    def _publish(self) -> None:
        cmap, node = self.host.node.cmap, self.host.node
        token = round(node.timing.token * 1000)
        alarms = sum(told[1] for told in self._common.told.values())

        def tell() -> None:
            cmap.put_number(TOKEN_KEY, CmapType.U32, token)
            cmap.put_number(CONSENSUS_KEY, CmapType.U32, round(node.timing.consensus * 1000))
            if self._need:
                cmap.put_number(ALARMS, CmapType.U32, alarms)
            else:
                cmap.drop(ALARMS)

        self.host.perform(node.call(tell))
