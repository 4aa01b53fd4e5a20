"""Real daemons that exit, restart or are replaced under a real executor, whose monitor interval never ends."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
import subprocess
from collections.abc import Iterator

import pytest

from hashell.model.operation import Operation
from hashell.model.text.xml_format import parse
from hashell.ra.agent_types import AgentId
from hashell.ra.daemon_search import read_process
from hashell.settings import NodeSettings
from hashell.stack.lrmd import failure_watch
from hashell.stack.lrmd.failure_watch import EventPolicy
from tests.stack.lrmd.daemon_bench import Bench, serving
from tests.support.patience import until

HOUR = 3_600_000
#: A master that replaces its worker, and starts a copy of itself on SIGUSR2.
SERVE = """trap '/bin/sh "$0" "$1" &' USR2
echo $$ >>"$1.groups"; echo $$ >"$1.new"; /bin/mv "$1.new" "$1.pid"
while :; do /bin/sleep 600 & echo $! >"$1.worker"; wait $!; done
"""


class Service:
    """The resource `web`, and what the watch has logged about it."""

    def __init__(self, settings: NodeSettings, caplog: pytest.LogCaptureFixture) -> None:
        self.meta = ""
        self.is_host_stopping = False
        self._directory = settings.agent_dir
        self._caplog = caplog
        self._directory.joinpath("serve").write_text(SERVE)
        self.slow = self._directory / "web.slow"

    def read(self, suffix: str) -> str:
        return self._directory.joinpath(f"web.{suffix}").read_text()

    @property
    def pid(self) -> int:
        return int(self.read("pid"))

    @property
    def monitors(self) -> int:
        return len(self.read("monitors"))

    def spawn(self) -> subprocess.Popen[bytes]:
        """Start the daemon as an administrator's command would, which stays its parent."""
        argv = ["/bin/sh", str(self._directory / "serve"), str(self._directory / "web")]
        return subprocess.Popen(argv, start_new_session=True)

    async def start(self, bench: Bench, action: str = "start", agent: str = "daemon") -> None:
        await bench.client.register("web", AgentId("ocf", "nasty", agent))
        assert (await bench.do("web", action)).result.rc == 0
        self._caplog.clear()
        await self.monitor(bench)
        await self.wait_until_watched()

    async def monitor(self, bench: Bench) -> int:
        return (await bench.result(await bench.client.exec(Operation("web", "monitor", HOUR)))).result.rc

    async def wait_until_watched(self) -> None:
        def is_watched() -> bool:
            return any(self.pid in record.args[0] for record in self._caplog.records if "watching" in record.msg)

        await until(is_watched, "the watch")

    async def wait_for_objection(self) -> None:
        await until(lambda: "keeps its schedule" in self._caplog.text, "an objection")

    async def fetch_policy(self, _settings: NodeSettings) -> EventPolicy:
        if self.meta == "unreadable":
            raise ConnectionRefusedError
        return EventPolicy(
            parse(f'<configuration><resources><primitive id="web" {self.meta}/></resources></configuration>')
        )

    async def check_host(self) -> bool:
        return self.is_host_stopping


@pytest.fixture
def service(
    settings: NodeSettings, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Service]:
    caplog.set_level(logging.DEBUG, failure_watch.__name__)
    service = Service(settings, caplog)
    monkeypatch.setattr(failure_watch, "fetch_policy", service.fetch_policy)
    monkeypatch.setattr(failure_watch, "is_host_stopping", service.check_host)
    yield service
    for group in service.read("groups").split():
        with contextlib.suppress(ProcessLookupError):
            os.killpg(int(group), signal.SIGKILL)


async def crash_and_expect_failure(service: Service, bench: Bench) -> None:
    pid = service.pid
    os.kill(pid, signal.SIGKILL)
    failure = await bench.until(lambda event: event.interval_ms == HOUR and event.result.rc == 7)
    assert str(pid) in failure.result.reason


async def test_master_exit_runs_the_monitor_but_a_worker_exit_does_not(
    settings: NodeSettings, service: Service
) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        worker = service.read("worker")
        os.kill(int(worker), signal.SIGKILL)
        await until(lambda: service.read("worker") != worker, "a new worker")
        await asyncio.sleep(2 * failure_watch.SETTLE_SECONDS)
        assert service.monitors == 1
        await crash_and_expect_failure(service, bench)


async def test_server_started_as_by_pg_ctl_is_watched_in_each_role_and_after_its_recovery(
    settings: NodeSettings, service: Service
) -> None:
    async with serving(settings) as bench:
        await service.start(bench, agent="database")
        await service.start(bench, "promote", "database")
        await crash_and_expect_failure(service, bench)
        assert read_process(int(service.read("worker"))), "the backend must outlive the server"
        bench.events.clear()
        await service.start(bench, "demote", "database")
        await crash_and_expect_failure(service, bench)


async def test_restarted_executor_finds_the_daemon_again(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
    async with serving(settings) as bench:
        await service.start(bench, "monitor")
        await crash_and_expect_failure(service, bench)


async def test_watch_follows_a_binary_upgrade(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        old = service.pid
        os.kill(old, signal.SIGUSR2)
        await until(lambda: service.pid != old, "the new master")
        await asyncio.sleep(failure_watch.SETTLE_SECONDS)  # Otherwise this counts as a restart.
        os.kill(old, signal.SIGTERM)
        await service.wait_until_watched()
        assert service.monitors == 2 and not any(event.result.rc for event in bench.events)
        await crash_and_expect_failure(service, bench)


async def test_restart_by_hand_runs_no_monitor(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        os.kill(service.pid, signal.SIGTERM)
        with service.spawn() as successor:
            try:
                await service.wait_for_objection()
                await until(lambda: service.pid == successor.pid, "the new daemon")
            finally:
                successor.kill()
        assert service.monitors == 1


@pytest.mark.parametrize("meta", ['is-managed="false"', "unreadable", ""])
async def test_no_monitor_runs_if_unmanaged_unknown_or_shutting_down(
    settings: NodeSettings, service: Service, meta: str
) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        service.meta, service.is_host_stopping = meta, not meta
        os.kill(service.pid, signal.SIGKILL)
        await service.wait_for_objection()
        assert service.monitors == 1
        assert await service.monitor(bench) == 7


async def test_exit_at_the_end_of_a_migration_runs_no_monitor(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        await bench.do("web", "migrate_to")
        await asyncio.sleep(2 * failure_watch.SETTLE_SECONDS)
        assert service.monitors == 1


async def test_event_waits_for_the_stop_of_another_resource(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        hold = settings.agent_dir / "disk.slow"
        hold.touch()
        await bench.client.register("disk", AgentId("ocf", "nasty", "daemon"))
        await bench.client.exec(Operation("disk", "stop"))
        crash = asyncio.create_task(crash_and_expect_failure(service, bench))
        await asyncio.sleep(2 * failure_watch.SETTLE_SECONDS)
        assert service.monitors == 1
        hold.unlink()
        await crash


async def test_monitor_that_looked_before_the_exit_is_repeated(settings: NodeSettings, service: Service) -> None:
    async with serving(settings) as bench:
        await service.start(bench)
        service.slow.touch()
        await bench.client.exec(Operation("web", "monitor", HOUR))
        await until(lambda: service.monitors == 2, "the slow monitor")
        crash = asyncio.create_task(crash_and_expect_failure(service, bench))
        await asyncio.sleep(2 * failure_watch.SETTLE_SECONDS)
        service.slow.unlink()
        await crash
