"""The scheduler daemon, which serves the IPC endpoint `pengine`.

A request carries the whole CIB, and the reply carries the transition graph and the path of the saved input
(docs/protocols/ipc.md 3.7). Inputs are computed one at a time in a thread, so the daemon stays responsive. A client's
new request supersedes its previous one. Background requests, such as for failover plans, are declined while a real
transition is pending.
"""

from __future__ import annotations

import asyncio
import logging
import time

from lxml import etree

from hashell.model.cib.document import copy_tree, empty_cib
from hashell.model.diagnostics import Severity
from hashell.model.events import EventId
from hashell.model.exit_codes import ExitCode
from hashell.model.options.cluster import option_value
from hashell.model.values.dates import local_now
from hashell.model.values.scalars import integer
from hashell.settings import NodeSettings
from hashell.stack.daemon_base import Daemon
from hashell.stack.pengine import Schedule, collector_paused, schedule, upgrade
from hashell.stack.schedulerd.saved_inputs import DEFAULTS, InputStore
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.pacemaker import envelope
from hashell.stack.wire.pacemaker.ipc_server import Client, Request

log = logging.getLogger("schedulerd")

# Seconds to delay the warm-up, so that it does not compete with node start-up.
_WARM_UP_DELAY = 5.0
# Seconds to wait for the series counters at start-up, and for unsaved inputs at shutdown.
_DISK_TIMEOUT = 2.0
# Seconds between checks for a stalled write.
_DISK_CHECK = 5.0
_LEVELS = {Severity.ERROR: logging.ERROR, Severity.WARNING: logging.WARNING, Severity.NOTE: logging.INFO}


class SchedulerDaemon(Daemon[None]):
    """The scheduler daemon, which computes a transition graph for each CIB sent in a `pe_calc` request."""

    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "schedulerd")
        self.serve("pengine", gate=Gate("pengine"))
        self._store = InputStore(settings.pengine_dir)
        self._busy = asyncio.Lock()
        self._newest: dict[Client, etree._Element] = {}  #: the last request of each client that wants an answer
        self._considered: etree._Element | None = None  # the latest background request
        self._runs = 0

    async def start_serving(self) -> None:
        await asyncio.to_thread(self._store.flush, _DISK_TIMEOUT)
        await self.listen()
        self.tasks.start(self._warm_up())
        self.tasks.start(self._watch_disk())

    async def close(self) -> None:
        await super().close()
        self._store.close()
        await asyncio.to_thread(self._store.flush, _DISK_TIMEOUT)

    async def _watch_disk(self) -> None:
        while True:
            await asyncio.sleep(_DISK_CHECK)
            self._store.report_stall()

    async def _warm_up(self) -> None:
        """Load the scheduler in advance, because a new DC's first request usually comes during a failover."""
        await asyncio.sleep(_WARM_UP_DELAY)
        async with self._busy:
            await asyncio.to_thread(_schedule, empty_cib(), time.time(), 0)

    def closed(self, client: Client) -> None:
        self._newest.pop(client, None)

    async def request(self, client: Client, request: Request) -> None:
        message = request.element
        if not envelope.is_envelope(message):
            return
        known = message.get("crm_task") == "pe_calc"
        client.ack(request, ExitCode.INDETERMINATE if known else ExitCode.INVALID_PARAM, function="pe_ipc_dispatch")
        if not known or message.get("crm_sys_to") != "pengine" or message.get("subt") == "response":
            return
        cib = envelope.payload(message)
        if cib is None or cib.tag != "cib":
            log.error("cannot compute a transition for %r: the request contains no CIB", client)
            return
        if message.get(envelope.UNHURRIED):
            await self._answer_background_request(client, message, cib)
            return
        self._newest[client] = message
        async with self._busy:
            if self._newest.get(client) is not message:
                log.debug("request of %r has been replaced by a newer one", client)
                return
            self._answer(client, message, await self._compute(message, cib))

    def _answer(self, client: Client, message: etree._Element, answer: etree._Element) -> None:
        if self._newest.get(client) is not message:
            log.debug("dropped a reply to %r: superseded by a newer request", client)
            return
        del self._newest[client]
        if client.connected:
            client.event(answer)

    async def _compute(self, message: etree._Element, cib: etree._Element) -> etree._Element:
        """Run the scheduler, queue its input for saving, and return the reply.

        If the scheduler fails, the reply has no graph and the controller retries.
        """
        self._runs += 1
        now = time.time()
        graph: etree._Element | None = None
        series, limit = "pe-error", DEFAULTS["pe-error"]
        try:
            result, graph = await asyncio.to_thread(_schedule, cib, now, self._runs)
            series = _series(result)
            limit = integer(option_value(result.working_set.options, f"{series}-series-max"), DEFAULTS[series])
            for note in result.messages:
                remedy = note.remedy()
                log.log(_LEVELS[note.severity], "%s%s", note.text(), f" ({remedy})" if remedy else "")
        except Exception:
            log.exception("the scheduler failed; saving its input in the pe-error series")
        path = await asyncio.to_thread(self._store.save, cib, series, limit, int(now))
        answer = envelope.reply(message, graph, origin="handle_pecalc_request")
        if path:
            answer.set("crm-tgraph-in", path)
        event = EventId.TRANSITION_CALCULATED.create(input=path)
        log.info("transition %d: %s", self._runs, path or "input not saved", extra={"event": event})
        return answer

    async def _answer_background_request(self, client: Client, message: etree._Element, cib: etree._Element) -> None:
        """Answer a low-priority scheduling request, such as for a failover plan, without saving its input.

        If requests for real transitions are waiting, reply without a transition graph.
        """
        graph: etree._Element | None = None
        self._considered = message
        if not self._newest:
            async with self._busy:
                if not self._newest and self._considered is message:
                    try:
                        _, graph = await asyncio.to_thread(_schedule, cib, time.time(), 0)
                    except Exception:
                        log.exception(
                            "the scheduler failed on a background request, such as precomputing a failover plan"
                        )
        if self._considered is message:
            self._considered = None  # it holds a whole CIB
        if client.connected:
            client.event(envelope.reply(message, graph, origin="handle_pecalc_request"))


def _schedule(cib: etree._Element, now: float, number: int) -> tuple[Schedule, etree._Element | None]:
    """Run the scheduler on a copy of the CIB, and return its result and transition graph."""
    moment = local_now(int(now), time.localtime(now).tm_gmtoff)
    newest = copy_tree(cib)
    upgrade(newest)
    with collector_paused():
        result = schedule(newest, now=moment, transition_id=number)
        return result, result.graph


def _series(result: Schedule) -> str:
    """Return the file name prefix under which to save a scheduler input: pe-error, pe-warn or pe-input."""
    worst = {message.severity for message in result.messages}
    if Severity.ERROR in worst:
        return "pe-error"
    return "pe-warn" if Severity.WARNING in worst else "pe-input"


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the scheduler daemon until `stop` is set, and return the exit code."""
    return await SchedulerDaemon(settings, stop).run()
