"""Asks this node's replicated services for their true state, and publishes it. See docs/internals/replicas.md."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field

from hashell.lightclass import replace
from hashell.model import replica_state
from hashell.model.operation import OperationResult
from hashell.model.replica_state import REPORT_PREFIX, VERDICT_PREFIX, Answer, Query, Report, State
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
from hashell.stack.wire.attrd.replica_reports import REQUEST_SECONDS, await_answers, read_reports, request_answers
from hashell.stack.wire.ipc.client import IpcError

log = logging.getLogger(__name__)

_CHANGES = ("start", "stop", "promote", "demote")
_PROMOTED_CODES = (OcfCode.PROMOTED, OcfCode.DEGRADED_PROMOTED)
_ATTEMPTS = 4  # to get a demoted server's answer
#: Seconds for which a comparison outlasts an outage of the attribute manager. The DC waits `cluster-delay` longer.
_OUTAGE = 45.0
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
    is_promoted: bool = False  #: likewise
    #: The verdict from a demotion until there is a primary. A new DC needs it, and Pacemaker's aborts for any change.
    final: str = ""
    due: float = 0.0


class ReplicaWatch:
    """Follows the executor's actions. Only the planned demotion of an asynchronous primary waits for an answer."""

    def __init__(self, settings: NodeSettings, is_registered: Callable[[str], bool]) -> None:
        self._secrets = secrets_folder(settings.state_dir)
        self._is_registered = is_registered
        self._attrd = AttrdClient(settings, "lrmd", timeout=5.0)
        self._tasks = BackgroundTasks(vital=True)
        self._instances: dict[str, _Instance] = {}
        #: Adds what an agent inside this process knows about a primitive to its server's answer.
        self.explain: Callable[[str, Answer], Answer] = lambda _name, answer: answer

    async def close(self) -> None:
        await self._tasks.cancel()
        await self._attrd.close()

    async def run(self, job: AgentJob, run_agent: Callable[[AgentJob], Awaitable[OperationResult]]) -> OperationResult:
        """Run an action. The result of a demotion can name the nodes that have the last writes."""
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
        was_promoted, former = instance.is_promoted, instance.review
        if job.action in _CHANGES:
            instance.change, instance.due = job.action, 0.0
            if was_promoted or job.action == "promote":
                instance.final = replica_state.format_verdict(former.verdict) if was_promoted else ""
            instance.run, instance.review = os.urandom(4).hex(), ReplicaReview(node)
        try:
            result = await run_agent(job)
        finally:
            instance.change, instance.due = "", 0.0 if instance.change else instance.due
        is_up = job.action != "stop" and is_running(result)
        instance.is_promoted = is_up and (job.action == "promote" or result.rc in _PROMOTED_CODES)
        instance.is_running = instance.is_promoted or (is_up and profile.runs_standbys)
        if job.action == "demote" and was_promoted and is_up and profile.final_query and not former.is_synchronous:
            instance.final = await self._compare_standbys(name, profile.final_query, job, former)
            async with self._tolerate_outage():
                await self._publish(node, VERDICT_PREFIX + name, instance.final or replica_state.NO_VERDICT)
            return replace(result, reason=instance.final)
        return result

    async def _compare_standbys(self, name: str, query: Query, job: AgentJob, former: ReplicaReview) -> str:
        """Return the final verdict of a demoted server, or "" if that has crashed or lost its last writes."""
        failures, deadline = 0, time.monotonic() + _OUTAGE
        while failures < _ATTEMPTS and time.monotonic() < deadline:
            goal = await ask_server(query, job, former.node, self._secrets)
            if goal.position is None:
                failures += 1
            elif goal.position < former.position:
                return ""
            else:
                async with self._tolerate_outage():
                    nodes = {*await read_reports(self._attrd, name), *former.verdict} - {former.node}
                    standbys = [node for node in sorted(nodes) if former.verdict.get(node, True)]
                    answers = await await_answers(self._attrd, name, standbys, goal)
                    holders = (node for node, each in answers.items() if not replica_state.describe_gap(goal, each))
                    return replica_state.FINAL_PREFIX + " ".join((former.node, *holders))
            await asyncio.sleep(1)
        log.warning("cannot compare the standbys of %s with its demoted server, so none counts as current", name)
        return replica_state.FINAL_PREFIX + former.node

    async def _follow(self, name: str, instance: _Instance) -> None:
        requests: tuple[str, ...] = ()
        registered_at = time.monotonic()
        while time.monotonic() < registered_at + _LINGER:
            async with self._tolerate_outage():
                values = await self._attrd.query(replica_state.REQUEST_ATTRIBUTE) or {}
                former, requests = requests, tuple(filter(None, values.values()))
                if requests != former or time.monotonic() >= instance.due:
                    await self._report(name, instance, requests)
            await asyncio.sleep(REQUEST_SECONDS)
            if self._is_registered(instance.job.resource):
                registered_at = time.monotonic()
        del self._instances[name]
        async with self._tolerate_outage():
            await self._publish(instance.review.node, REPORT_PREFIX + name, None, is_private=True)
            await self._publish(instance.review.node, VERDICT_PREFIX + name, None)

    async def _report(self, name: str, instance: _Instance, requests: tuple[str, ...]) -> None:
        instance.due = time.monotonic() + INTERVAL
        run, review, node = instance.run, instance.review, instance.review.node
        reports = await read_reports(self._attrd, name)
        answer = None
        if instance.change:
            answer = Answer(State.CONNECTING, f"its {instance.change} action is running")
        elif instance.is_running:
            answer = await ask_server(instance.query, instance.job, node, self._secrets)
            if answer.state is State.UNKNOWN and instance.job.action == "demote":  # pgsql demotes by stopping
                answer = Answer(State.CONNECTING, "it has just been demoted")
            answer = self.explain(name, answer)
        if instance.run != run:
            return
        former = review.verdict
        findings = review.judge(answer or Answer(State.UNKNOWN), reports, time.monotonic())
        for standby, is_current in review.verdict.items():
            if not is_current and former.get(standby, True):
                log.warning("the replica of %s on %s is not current: %s", name, standby, findings[standby].cause)
        value = answer and json.dumps(to_json(Report(answer, run, requests, findings)), separators=(",", ":"))
        await self._publish(node, REPORT_PREFIX + name, value, is_private=True)
        has_successor = any(report.answer.is_primary for other, report in reports.items() if other != node)
        if has_successor or (instance.is_promoted and not instance.change):
            instance.final = ""
        verdict = instance.final or replica_state.format_verdict(review.verdict)
        await self._publish(node, VERDICT_PREFIX + name, verdict)
        if node in reports and reports[node].run != run and reports[node].answer.state is State.CURRENT:
            await request_answers(self._attrd)  # the primary must not vouch for the next run

    @contextlib.asynccontextmanager
    async def _tolerate_outage(self) -> AsyncIterator[None]:
        """End a block early if the attribute manager restarts, or a remote node's connection host is lost."""
        try:
            yield
        except (IpcError, TimeoutError):
            await self._attrd.close()  # only a new session goes through the new connection host

    async def _publish(self, node: str, attribute: str, value: str | None, *, is_private: bool = False) -> None:
        """Set an attribute unless it has that value. Asking each time repairs it after the manager's restart."""
        if next(iter((await self._attrd.query(attribute, node) or {}).values()), None) != value:
            await self._attrd.update(attribute, value, private=is_private)
