"""Watching running resources for events that suggest a failure: a daemon's exit, a failed unit or a removed address.

A successful recurring monitor starts a resource's watch, and any action that changes the resource ends it. A watch
reports at most one event, so the next one needs another successful monitor. Nothing is polled. Whenever a watch is in
doubt or cannot work, it ends without a report, and the periodic monitor finds any failure as before.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import resource as limits
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Generic, TypeVar

from lxml import etree

from hashell.model.operation import OperationResult
from hashell.model.query import CibQuery
from hashell.model.text.control_characters import strip_controls
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import boolean, is_true
from hashell.ra import daemon_search
from hashell.ra.address_removals import AddressRemovals
from hashell.ra.agent_types import AgentJob
from hashell.ra.daemon_search import Daemon, DaemonRecords
from hashell.ra.dbus_client import BusError, BusLost
from hashell.ra.registry import AGENT_WORKING_DIRECTORY, AgentRegistry
from hashell.ra.service import ServiceClass
from hashell.ra.stonith import StonithClass
from hashell.ra.subprocess_runner import RunningProcess
from hashell.ra.systemd import SystemdClass
from hashell.ra.virtual_ip.dispatcher import find_target
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.lrmd.operation import MONITORS, PASSIVE_ACTIONS, is_running
from hashell.stack.process_setup import start_worker_pool
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.system.linuxcalls import open_process

#: Seconds from an event to its report. In this time, init reaps the daemon, and a restart creates the new one.
SETTLE_SECONDS = 0.25
#: Seconds for which resources wait to share one search for daemons.
_SEARCH_DELAY = 0.2
#: Ticks before the notice of an exit from which a new process counts as a restart, because the notice can be late.
_RESTART_TICKS = 10
_CHECK_SECONDS = 10.0
_ACTIONS_KEPT = 4
#: The fraction of the limit on open files that pidfds may use.
_PIDFD_SHARE = 0.25

T = TypeVar("T")

_SYSTEMD_MARKER = Path("/run/systemd/system")
_SYSTEMCTL_SECONDS = 1.0


log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _Symptom:
    """An event, with a check of whether the service has already come back by itself."""

    text: str
    has_passed: Callable[[], Awaitable[bool]] | None = None


@dataclass
class _Watch:
    """The watch of one resource, and what its actions have shown."""

    task: asyncio.Task[None] | None = None
    idle: asyncio.Event = field(default_factory=asyncio.Event)  #: set while no action runs
    #: The ticks in which the agent has run actions that can start a daemon.
    actions: deque[range] = field(default_factory=lambda: deque(maxlen=_ACTIONS_KEPT))
    began: int = 0  #: the tick at which the latest action began

    def cancel(self) -> None:
        if self.task is not None:
            self.task.cancel()
            self.task = None


class _SharedCall(Generic[T]):
    """Runs one call at a time for any number of callers. Each gets the result of a call that began after it asked."""

    def __init__(self, call: Callable[[], Awaitable[T]], delay: float = 0.0) -> None:
        self._call = call
        self._delay = delay
        self._lock = asyncio.Lock()
        self._begun = self._callers = 0
        self._latest: tuple[int, T] | None = None

    async def __call__(self) -> T:
        asked = self._begun
        self._callers += 1
        try:
            async with self._lock:
                if self._latest is None or self._latest[0] <= asked:
                    await asyncio.sleep(self._delay)
                    self._begun += 1
                    self._latest = self._begun, await self._call()
                return self._latest[1]
        finally:
            self._callers -= 1
            if not self._callers:
                self._latest = None  # It can be a whole configuration.


class FailureWatch:
    """Follows the executor's actions, and calls `on_event(resource, cause)` when a resource may have failed."""

    def __init__(self, settings: NodeSettings, registry: AgentRegistry, on_event: Callable[[str, str], None]) -> None:
        self._registry = registry
        self._on_event = on_event
        self._tasks = BackgroundTasks()
        self._watches: dict[str, _Watch] = {}
        self._stopping: set[str] = set()
        self._no_stop = asyncio.Event()
        self._no_stop.set()
        self._addresses = AddressRemovals()
        self._records = DaemonRecords(settings.run_dir / "daemons-lrmd")
        self._pidfds = 0
        # A process on hung storage can block a read of /proc, which must not occupy the executor's shared threads.
        self._thread = start_worker_pool(1)
        self._list_daemons = _SharedCall(partial(self._run_in_thread, daemon_search.list_daemons), _SEARCH_DELAY)
        self._fetch_policy = _SharedCall(partial(fetch_policy, settings))
        self._is_host_stopping = _SharedCall(is_host_stopping)

    async def close(self) -> None:
        await self._tasks.cancel()
        self._thread.shutdown(wait=False)

    @contextlib.contextmanager
    def running(self, job: AgentJob) -> Iterator[None]:
        """Note that an action runs for the duration of the block. One that changes the resource ends its watch."""
        watch = self._watches.setdefault(job.resource, _Watch())
        watch.began = daemon_search.read_ticks()
        watch.idle.clear()
        is_change = job.action not in PASSIVE_ACTIONS
        if is_change or (job.action in MONITORS and not job.interval):
            watch.cancel()
        if job.action in ("stop", "demote", "migrate_to"):
            self._stopping.add(job.resource)
            self._no_stop.clear()
        try:
            yield
        finally:
            watch.idle.set()
            self._stopping.discard(job.resource)
            if not self._stopping:
                self._no_stop.set()
            if job.action == "stop":
                self._watches.pop(job.resource, None)
            elif is_change:
                watch.actions.append(range(watch.began, daemon_search.read_ticks() + 1))

    def note_result(self, job: AgentJob, result: OperationResult) -> None:
        """Watch a resource that a recurring monitor has found running, and no longer watch one that has failed."""
        watch = self._watches.get(job.resource)
        if watch is None or job.action not in MONITORS or not job.interval:
            return
        if not is_running(result):
            watch.cancel()
        elif watch.task is None or watch.task.done():
            watch.task = self._tasks.start(self._watch(job, tuple(watch.actions), watch.began, watch.idle))

    async def _watch(self, job: AgentJob, actions: Sequence[range], monitored: int, idle: asyncio.Event) -> None:
        try:
            symptom = await self._wait_for_symptom(job, actions, monitored)
        except (OSError, BusError, BusLost) as error:
            log.debug("cannot watch %s until its next monitor: %s", job.resource, error)
            return
        if symptom is None:
            return
        # The stop of one resource can take another down, whose own stop is about to follow.
        await self._no_stop.wait()
        try:
            async with asyncio.timeout(_CHECK_SECONDS):
                objection = await self._find_objection(job, symptom)
        except (OSError, CibError, BusError, BusLost) as error:
            objection = f"cannot read the configuration or the service's state: {str(error) or 'no answer'}"
        if objection:
            log.info("%s; the monitor of %s keeps its schedule: %s", symptom.text, job.resource, objection)
            return
        await idle.wait()  # A running monitor may have looked before the event.
        self._on_event(job.resource, symptom.text)

    async def _find_objection(self, job: AgentJob, symptom: _Symptom) -> str:
        """Let an event settle, and return why it must not be reported, or ""."""
        loop = asyncio.get_running_loop()
        settled = loop.time() + SETTLE_SECONDS
        policy = await self._fetch_policy()
        if objection := policy.find_objection(job.resource, job.params.get("CRM_meta_on_node", "")):
            return objection
        if await self._is_host_stopping():
            return "the host is shutting down"
        await asyncio.sleep(settled - loop.time())
        return "the service is being restarted" if symptom.has_passed and await symptom.has_passed() else ""

    async def _wait_for_symptom(self, job: AgentJob, actions: Sequence[range], monitored: int) -> _Symptom | None:
        """Wait for the kind of event that suits the resource, if any does. Return None for a deliberate stop."""
        klass = self._registry.get(job.agent.klass)
        if isinstance(klass, ServiceClass):
            klass, _ = klass.resolve(job.agent)
        if isinstance(klass, SystemdClass):
            text = await klass.wait_for_failure(job.agent)
            return _Symptom(text, partial(klass.is_up, job.agent)) if text else None
        if (target := find_target(job)) is not None:
            await self._addresses.wait(target.address)
            return _Symptom(f"address {target.address} was removed")
        daemons = []
        if not isinstance(klass, StonithClass):
            # The monitor has vouched only for the daemons that are older than itself.
            daemons = [daemon for daemon in await self._list_daemons() if daemon.process.started <= monitored]
        if daemons:
            daemons = await self._run_in_thread(partial(self._records.find, job, daemons, actions))
        if daemons:
            log.debug("watching the processes %s of %s", [daemon.process.pid for daemon in daemons], job.resource)
        daemon = await self._wait_for_exit(daemons)
        since = daemon_search.read_ticks() - _RESTART_TICKS
        text = f"process {daemon.process.pid} ({strip_controls(daemon.process.name)}) exited"
        return _Symptom(text, partial(self._run_in_thread, partial(daemon_search.is_restarted, daemon, since)))

    async def _run_in_thread(self, work: Callable[[], T]) -> T:
        return await asyncio.wrap_future(self._thread.submit(work))

    async def _wait_for_exit(self, daemons: Sequence[Daemon]) -> Daemon:
        """Return the first of the daemons that exits. Raises OSError."""
        loop = asyncio.get_running_loop()
        exited: asyncio.Future[Daemon] = loop.create_future()
        room = int(limits.getrlimit(limits.RLIMIT_NOFILE)[0] * _PIDFD_SHARE) - self._pidfds
        handles = []

        def report(daemon: Daemon) -> None:
            if not exited.done():
                exited.set_result(daemon)

        try:
            for daemon in daemons[: max(0, room)]:
                try:
                    handles.append(open_process(daemon.process.pid))
                except ProcessLookupError:
                    return daemon
                self._pidfds += 1
                loop.add_reader(handles[-1], report, daemon)
            return await exited
        finally:
            for handle in handles:
                loop.remove_reader(handle)
                os.close(handle)
            self._pidfds -= len(handles)


class EventPolicy:
    """Whether an event may bring a monitor forward. A setting that depends on a rule counts as being against.

    The configuration is read when an event occurs. An operation's parameters would not do: they lack the meta
    attributes, and the monitor of an unmanaged resource keeps running without being requested again.
    """

    def __init__(self, configuration: etree._Element) -> None:
        self._query = CibQuery(configuration)
        self._primitives = {element.get("id"): element for element in self._query.primitives()}
        self._bundles = configuration.findall("resources/bundle")
        self._nodes = {node.get("uname", "").lower(): node for node in configuration.iterfind("nodes/node")}

    def find_objection(self, resource: str, node: str) -> str:
        """Return why events must not bring the monitor of a resource on a node forward, or "" if they may."""
        if pause := self.find_pause(resource, node):
            return pause
        element = self._find_resource(base_name(resource))
        values = () if element is None else self._query.meta(element).possible("monitor-on-event")
        return "monitor-on-event is false" if False in map(boolean, values) else ""

    def find_pause(self, resource: str, node: str) -> str:
        """Return why the cluster leaves a resource on a node alone, or "" if it manages it."""
        element = self._find_resource(base_name(resource))
        if element is None:
            return "the resource is not in the configuration"
        meta = self._query.meta(element)
        maintenance = [*self._query.options().possible("maintenance-mode"), *meta.possible("maintenance")]
        if (entry := self._nodes.get(node.lower())) is not None:
            maintenance += self._query.attributes(entry, "instance_attributes").possible("maintenance")
        if any(map(is_true, maintenance)):
            return "the resource is in maintenance"
        if any(value.lower() != "default" and not is_true(value) for value in meta.possible("is-managed")):
            return "the resource is unmanaged"
        return ""

    def _find_resource(self, name: str) -> etree._Element | None:
        """Return a primitive, or the bundle that has a container or an address of this name."""
        bundles = (bundle for bundle in self._bundles if name.startswith(f"{bundle.get('id')}-"))
        return self._primitives.get(name, next(bundles, None))


async def fetch_policy(settings: NodeSettings) -> EventPolicy:
    """Read the policy from the CIB manager, or its proxy on a remote node. Raises OSError and CibError."""
    client = CibClient(settings, "lrmd", rw=False)
    try:
        await client.connect()
        return EventPolicy(await client.query("configuration"))
    finally:
        await client.close()


async def is_host_stopping() -> bool:
    """Return whether systemd is shutting the host down, which can kill a daemon before the cluster stops it."""
    with contextlib.suppress(OSError):
        if _SYSTEMD_MARKER.exists():
            argv = ["systemctl", "is-system-running"]
            process = await RunningProcess.begin(argv, env=os.environ, cwd=AGENT_WORKING_DIRECTORY)
            return (await process.wait(_SYSTEMCTL_SECONDS)).stdout.strip() == "stopping"
    return False
