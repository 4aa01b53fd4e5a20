"""Asks this node's replicated services for their true state, and publishes it. See docs/internals/replicas.md."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from hashell.lightclass import replace
from hashell.model import replica_state
from hashell.model.operation import OperationResult
from hashell.model.replica_state import Answer, Query, Report, State
from hashell.model.result_codes import OcfCode
from hashell.model.text.typed_json import to_json
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.ra.agent_types import AgentJob
from hashell.ra.secrets import secrets_folder
from hashell.ra.server_queries import ask_server
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.lrmd.operation import MONITORS, is_running
from hashell.stack.lrmd.replica_review import INTERVAL, ReplicaReview
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.replica_reports import REQUEST_SECONDS, find_gaps, read_reports, request_answers
from hashell.stack.wire.ipc.client import IpcError

log = logging.getLogger(__name__)

_CHANGES = ("start", "stop", "promote", "demote")
#: Seconds for which an instance outlasts its registration, which a refresh ends for a moment.
_LINGER = 60.0


@dataclass
class _Instance:
    job: AgentJob
    query: Query
    review: ReplicaReview
    run: str = field(default_factory=lambda: os.urandom(4).hex())
    change: str = ""  #: the action that is under way
    is_running: bool = False  #: by its agent's last word
    due: float = 0.0


class ReplicaWatch:
    """Follows the executor's actions. Only the planned demotion of an asynchronous primary waits for an answer."""

    def __init__(self, settings: NodeSettings, is_registered: Callable[[str], bool]) -> None:
        self._secrets = secrets_folder(settings.state_dir)
        self._is_registered = is_registered
        self._attrd = AttrdClient(settings, "lrmd", timeout=5.0)
        self._tasks = BackgroundTasks(vital=True)
        self._instances: dict[str, _Instance] = {}

    async def close(self) -> None:
        await self._tasks.cancel()
        await self._attrd.close()

    async def run(self, job: AgentJob, run_agent: Callable[[AgentJob], Awaitable[OperationResult]]) -> OperationResult:
        """Run an action. The result of a demotion names the standbys that lack the last writes."""
        profile = profile_of(job.agent)
        query = profile.query
        node = job.params.get("CRM_meta_on_node", "") if "CRM_meta_promoted_max" in job.params else ""
        if query is None or not node or job.action not in (*_CHANGES, *MONITORS):
            return await run_agent(job)
        name = base_name(job.resource)
        if (instance := self._instances.get(name)) is None:
            instance = self._instances[name] = _Instance(job, query, ReplicaReview(node))
            self._tasks.start(self._follow(name, instance))
        instance.job, instance.query = job, query
        if job.action in MONITORS:
            result = await run_agent(job)
            instance.is_running = is_running(result) and (result.rc != OcfCode.OK or profile.runs_standbys)
            return result
        is_exposed = job.action == "demote" and instance.is_running and profile.demotes_in_place
        standbys = instance.review.list_followers() if is_exposed else []
        instance.change, instance.due = job.action, 0.0
        instance.run, instance.review = os.urandom(4).hex(), ReplicaReview(node)
        try:
            result = await run_agent(job)
        finally:
            instance.change, instance.due = "", 0.0
        has_server = job.action == "promote" or (job.action != "stop" and profile.runs_standbys)
        instance.is_running = has_server and is_running(result)
        if standbys and instance.is_running:
            with contextlib.suppress(IpcError, TimeoutError):
                if (gaps := await find_gaps(self._attrd, name, node, standbys)) is not None:
                    return replace(result, reason=replica_state.LACKING_PREFIX + " ".join(gaps)) if gaps else result
            log.warning("cannot compare the standbys of %s with its demoted server, which gives no answer", name)
        return result

    async def _follow(self, name: str, instance: _Instance) -> None:
        requests: tuple[str, ...] = ()
        registered_at = time.monotonic()
        while time.monotonic() < registered_at + _LINGER:
            with contextlib.suppress(IpcError, TimeoutError):  # the attribute manager is restarting
                values = await self._attrd.query(replica_state.REQUEST_ATTRIBUTE) or {}
                former, requests = requests, tuple(filter(None, values.values()))
                if requests != former or time.monotonic() >= instance.due:
                    await self._report(name, instance, requests)
            await asyncio.sleep(REQUEST_SECONDS)
            if self._is_registered(instance.job.resource):
                registered_at = time.monotonic()
        del self._instances[name]
        with contextlib.suppress(IpcError, TimeoutError):
            await self._publish(replica_state.REPORT_PREFIX + name, None, is_private=True)
            await self._publish(replica_state.VERDICT_PREFIX + name, None)

    async def _report(self, name: str, instance: _Instance, requests: tuple[str, ...]) -> None:
        instance.due = time.monotonic() + INTERVAL
        run, review, node = instance.run, instance.review, instance.review.node
        reports = await read_reports(self._attrd, name)
        answer = None
        if instance.change:
            answer = Answer(State.CONNECTING, f"its {instance.change} action is running")
        elif instance.is_running:
            answer = await ask_server(instance.query, instance.job, node, self._secrets)
        if instance.run != run:
            return
        former = review.verdict
        findings = review.judge(answer or Answer(State.UNKNOWN), reports, time.monotonic())
        for standby, is_current in review.verdict.items():
            if not is_current and former.get(standby, True):
                log.warning("the replica of %s on %s is not current: %s", name, standby, findings[standby].cause)
        value = answer and json.dumps(to_json(Report(answer, run, requests, findings)), separators=(",", ":"))
        await self._publish(replica_state.REPORT_PREFIX + name, value, is_private=True)
        await self._publish(replica_state.VERDICT_PREFIX + name, replica_state.format_verdict(review.verdict))
        if node in reports and reports[node].run != run and reports[node].answer.state is State.CURRENT:
            await request_answers(self._attrd)  # the primary must not vouch for the next run

    async def _publish(self, attribute: str, value: str | None, *, is_private: bool = False) -> None:
        """Set an attribute unless it has that value. Asking each time repairs it after the manager's restart."""
        if next(iter((await self._attrd.query(attribute, "localhost") or {}).values()), None) != value:
            await self._attrd.update(attribute, value, private=is_private)
