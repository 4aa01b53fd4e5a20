"""systemd units as resources, with a fake systemd on a real message bus."""

from __future__ import annotations

import asyncio
import json
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path

import pytest

from hashell.model.diagnostics import HashellError
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.dbus_client import SystemBus
from hashell.ra.systemd import SystemdClass, unit_name

DAEMON = shutil.which("dbus-daemon")
needs_bus = pytest.mark.skipif(DAEMON is None, reason="dbus-daemon is not installed")


class Machine:
    """A message bus with a fake systemd on it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.address = f"unix:path={folder / 'bus'}"
        self.overrides = folder / "run"
        self.units = folder / "units"
        self.units.mkdir()
        for name in ("good.service", "many@.service", "some.socket", "some.target"):
            (self.units / name).write_text("[Unit]\n")
        self._processes: list[subprocess.Popen[str]] = []
        self.up()

    def up(self) -> None:
        assert DAEMON
        (self.folder / "bus").unlink(missing_ok=True)
        for command, sign in (
            ([DAEMON, "--session", "--nofork", "--nopidfile", "--print-address", f"--address={self.address}"], "unix:"),
            ([sys.executable, "-m", "tests.ra.fakesystemd", self.address], "ready"),
        ):
            process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            self._processes.append(process)
            assert process.stdout
            assert process.stdout.readline().startswith(sign)

    def down(self) -> None:
        for process in reversed(self._processes):
            process.kill()
            process.communicate()
        self._processes.clear()


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Machine]:
    made = Machine(tmp_path)
    yield made
    made.down()


@pytest.fixture
async def agents(machine: Machine) -> AsyncIterator[SystemdClass]:
    made = SystemdClass(
        bus_address=machine.address,
        unit_folders=(machine.units,),
        override_folder=machine.overrides,
        journalctl=str(machine.folder / "journalctl"),
    )
    yield made
    await made.close()


def job(unit: str, action: str, timeout: float = 60.0) -> AgentJob:
    return AgentJob(AgentId("systemd", "", unit), unit, action, timeout)


def test_unit_name_gets_the_service_suffix_by_default():
    assert unit_name("nginx") == "nginx.service" and unit_name("a.socket") == "a.socket"
    assert unit_name("a.b") == "a.b.service"


def test_only_existing_units_and_template_instances_count_as_installed(tmp_path: Path):
    (tmp_path / "x.service").write_text("")
    (tmp_path / "m@.service").write_text("")
    agents = SystemdClass(unit_folders=(tmp_path, tmp_path / "absent"))
    assert agents.types("") == ["m@", "x"]
    assert agents.installed(AgentId("systemd", "", "m@1")) and agents.installed(AgentId("systemd", "", "x"))
    assert not agents.installed(AgentId("systemd", "", "../x")) and not agents.installed(AgentId("systemd", "", "y"))


@needs_bus
async def test_unit_is_started_monitored_reloaded_and_stopped_with_its_override(machine: Machine, agents: SystemdClass):
    override = machine.overrides / "good.service.d" / "50-pacemaker.conf"
    probe = await agents.run(job("good", "monitor"))
    assert (probe.rc, probe.status, probe.reason) == (7, ExecStatus.DONE, "inactive")
    assert (await agents.run(job("good", "start"))).rc == 0
    assert "Restart=no" in override.read_text() and "Before=pacemaker.service" in override.read_text()
    assert (await agents.run(job("good", "monitor"))).rc == 0
    assert (await agents.run(job("good", "reload"))).rc == 0
    assert (await agents.run(job("good", "stop"))).rc == 0
    assert not override.exists() and (await agents.run(job("good", "monitor"))).rc == 7


@needs_bus
@pytest.mark.parametrize(
    ("unit", "order"), [("good", "LoadUnit StartUnit Reload"), ("bad", "LoadUnit Reload StartUnit Reload LoadUnit")]
)
async def test_daemon_reload_precedes_a_start_only_if_unit_files_changed(
    agents: SystemdClass, unit: str, order: str
) -> None:
    await agents.run(job(unit, "start"))
    assert agents._jobs is not None
    assert (
        await agents._jobs._property("/org/freedesktop/systemd1/unit/good_2eservice", "Calls") == f"Subscribe {order}"
    )


@needs_bus
async def test_a_failure_has_the_failed_command_and_the_journal(machine: Machine, agents: SystemdClass):
    newest_first = [
        {"_PID": "1", "MESSAGE": "Failed to start", "JOB_TYPE": "start"},
        {"_PID": "1", "MESSAGE": "Control process exited", "COMMAND": "ExecStartPre", "EXIT_STATUS": "78"},
        {"_PID": "9", "MESSAGE": list(b"caf\xe9"), "PRIORITY": "6"},
        {"_PID": "9", "MESSAGE": "line 3 is wrong", "PRIORITY": "3"},
    ]
    program = machine.folder / "journalctl"
    program.write_text("\n".join(["#!/bin/sh", "cat <<END", *map(json.dumps, newest_first), '{"trunc', "END\n"]))
    program.chmod(0o755)
    result = await agents.run(job("bad", "start"))
    assert result.reason == "failed: exit-code 78 in ExecStartPre=/usr/sbin/check"
    assert result.output == "ERROR: line 3 is wrong\ncaf\ufffd"


@needs_bus
async def test_a_failed_dependency_or_condition_is_named(agents: SystemdClass):
    result = await agents.run(AgentJob(AgentId("systemd", "", "sshd"), "sshd", "monitor", 60, interval=10))
    assert result.rc == 7 and "requires killed.service" in result.reason
    assert "ConditionPathExists=/opt/app" in (await agents.run(job("skipped", "start"))).reason
    assert "AssertPathExists=/srv/ready" in (await agents.run(job("asserting", "start"))).reason


@needs_bus
async def test_each_kind_of_failure_has_its_own_result(machine: Machine, agents: SystemdClass):
    bad = await agents.run(job("bad", "start"))
    assert (bad.rc, bad.status) == (1, ExecStatus.DONE) and bad.reason.startswith("failed: exit-code 3; see")
    killed = await agents.run(job("killed", "monitor"))
    assert (killed.rc, killed.reason) == (7, "failed: signal SIGKILL; see: journalctl -u killed.service")
    slow = await agents.run(job("slow", "start", 0.5))
    assert (slow.rc, slow.status) == (1, ExecStatus.TIMEOUT) and "within 500ms" in slow.reason
    absent = await agents.run(job("nosuch", "start"))
    assert (absent.rc, absent.status) == (5, ExecStatus.NOT_INSTALLED)
    assert not (machine.overrides / "nosuch.service.d").exists()
    assert (await agents.run(job("nosuch", "monitor"))).rc == 7 and (await agents.run(job("nosuch", "stop"))).rc == 0
    assert (await agents.run(job("masked", "start"))).reason == "systemd unit masked.service is masked"
    refused = await agents.run(job("refused", "start"))
    assert (refused.rc, refused.status) == (4, ExecStatus.ERROR)
    assert (await agents.run(job("stuck", "stop", 0.5))).status == ExecStatus.TIMEOUT
    assert (await agents.run(job("bad", "reload"))).status == ExecStatus.NOT_SUPPORTED
    assert (await agents.run(job("good", "promote"))).status == ExecStatus.NOT_SUPPORTED


async def test_metadata_is_generated_from_the_unit_description(tmp_path: Path):
    (tmp_path / "x.service").write_text("[Unit]\nDescription = first\nDescription=The <unit> x\n")
    (tmp_path / "m@.service").write_text("[Unit]\nDescription=%p for %i at 100%%\n")
    agents = SystemdClass(unit_folders=(tmp_path,))
    text = await agents.metadata(AgentId("systemd", "", "x"))
    assert "The &lt;unit&gt; x" in text and '<special tag="systemd"/>' in text
    assert "m for one at 100%" in await agents.metadata(AgentId("systemd", "", "m@one"))
    with pytest.raises(HashellError):
        await agents.metadata(AgentId("systemd", "", "absent"))


@needs_bus
async def test_monitor_reconnects_after_a_bus_restart_and_fails_without_a_bus(machine: Machine, agents: SystemdClass):
    assert (await agents.run(job("good", "start"))).rc == 0
    machine.down()
    watching = asyncio.create_task(agents.run(job("good", "monitor")))
    await asyncio.to_thread(machine.up)
    # The systemd of the test begins anew with its bus: that an answer comes at all is what counts.
    assert (await watching).status == ExecStatus.DONE
    machine.down()
    lost = await agents.run(job("good", "monitor", 1.0))
    assert lost.status in (ExecStatus.TIMEOUT, ExecStatus.ERROR) and lost.rc == 1


@needs_bus
async def test_no_operation_fails_during_daemon_reexec(agents: SystemdClass):
    assert (await agents.run(job("good", "start"))).rc == 0
    assert agents._jobs is not None
    agents._jobs._bus._patience = 0.1  # only the operation's timeout may limit the wait
    for action in ("monitor", "stop", "start"):
        await agents._jobs._manager("Reexecute")
        assert (await agents.run(job("good", action))).rc == 0, action


@needs_bus
@pytest.mark.parametrize("action", ["start", "stop"])
@pytest.mark.parametrize("error", ["DBus.Error.LimitsExceeded", "systemd1.DiskFull"])
async def test_a_refused_reload_does_not_fail_the_operation(agents: SystemdClass, action: str, error: str):
    await agents.run(job("good", "monitor"))
    assert agents._jobs is not None
    await agents._jobs._manager("FailReload", "s", f"org.freedesktop.{error}")
    assert (await agents.run(job("good", action))).rc == 0


@needs_bus
async def test_a_thousand_concurrent_monitors_succeed(agents: SystemdClass):
    await agents.run(job("good", "start"))
    results = await asyncio.gather(*(agents.run(job("good", "monitor")) for _ in range(1000)))
    assert {result.rc for result in results} == {0}


@needs_bus
async def test_service_does_not_count_as_stopped_while_its_process_runs(agents: SystemdClass):
    probe = await agents.run(job("immortal", "monitor"))
    assert probe.rc == 1 and "41" in probe.reason
    assert (await agents.run(job("immortal", "stop", 1.0))).status == ExecStatus.TIMEOUT
    assert [(await agents.run(job("sshd", action))).rc for action in ("stop", "monitor")] == [0, 7]


def write_drop_in(path: Path) -> Path:
    path.parent.mkdir(parents=True)
    path.write_text("[Unit]\nBefore=pacemaker.service")
    return path


def is_stopped_after_hashell(drop_in: Path) -> bool:
    return {"hashelld.service", "hashell-remoted.service"} <= set(drop_in.read_text().split())


@needs_bus
async def test_started_and_inherited_units_outlast_the_cluster_at_shutdown(machine: Machine, agents: SystemdClass):
    inherited = write_drop_in(machine.overrides / "sshd.service.d/50-pacemaker.conf")
    await agents.run(job("good", "start"))
    assert is_stopped_after_hashell(inherited)
    assert is_stopped_after_hashell(machine.overrides / "good.service.d/50-pacemaker.conf")


@needs_bus
async def test_an_indirect_dependency_is_named_after_an_earlier_crash(agents: SystemdClass):
    result = await agents.run(AgentJob(AgentId("systemd", "", "crashed"), "r", "monitor", 60, interval=10))
    assert "requires killed.service" in result.reason


@needs_bus
async def test_unusable_paths_are_named_with_their_errors(agents: SystemdClass):
    assert "/dev/null: Permission denied" in (await agents.run(job("skipped", "start"))).output
    result = await agents.run(AgentJob(AgentId("systemd", "", "unconfigured"), "r", "monitor", 60, interval=10))
    assert "/no/required.env: No such file" in result.output and "optional" not in result.output


@pytest.fixture
async def set_state(machine: Machine) -> AsyncIterator[Callable[..., Awaitable[object]]]:
    bus, service = SystemBus(address=machine.address), "org.freedesktop.systemd1"
    yield lambda state, has_job=False, unit="good": bus.call(
        service, "/org/freedesktop/systemd1", f"{service}.Manager", "SetState", "ssb", unit, state, has_job
    )
    await bus.close()


@needs_bus
async def test_watch_reports_a_crash_but_no_restart_or_reload(agents: SystemdClass, set_state):
    agent = job("good", "start").agent
    await agents.run(job("good", "start"))
    watch = asyncio.create_task(agents.wait_for_failure(agent))
    for change in (("reloading",), ("deactivating", True), ("inactive", True), ("activating",), ("active",)):
        await set_state(*change)
        assert await agents.is_up(agent) and not watch.done()
    await set_state("failed")
    assert "failed" in await asyncio.wait_for(watch, 30)
    assert not await agents.is_up(agent)


@needs_bus
async def test_watch_ends_without_a_failure_after_a_stop_job(agents: SystemdClass):
    await agents.run(job("good", "start"))
    watch = asyncio.create_task(agents.wait_for_failure(job("good", "stop").agent))
    await agents.run(job("good", "monitor"))
    await agents.run(job("good", "stop"))
    assert await asyncio.wait_for(watch, 30) == ""


@needs_bus
@pytest.mark.parametrize(
    ("steps", "is_failure"),
    [
        pytest.param(["failed"], True, id="crash"),
        pytest.param(["inactive"], True, id="clean exit"),
        pytest.param(["reload", "inactive"], True, id="exit after a reload"),
        pytest.param(["activating", "active"], True, id="crash with a restart"),
        pytest.param(["stop"], False, id="stop job"),
        pytest.param([], False, id="stop of the dependent alone"),
    ],
)
async def test_watch_reports_a_stop_job_only_after_the_death_of_a_dependency(
    agents: SystemdClass, set_state, steps: list[str], is_failure: bool
):
    async def let_watch_look() -> None:
        for _ in range(10):  # The bus answers in order, so this outlasts one round of the watch's calls.
            await agents.is_up(agent)

    agent = job("bound", "start").agent
    for unit in ("good", "link", "bound"):
        await agents.run(job(unit, "start"))
    watch = asyncio.create_task(agents.wait_for_failure(agent))
    await let_watch_look()
    await set_state("deactivating", True, "bound")
    for step in steps:
        await (agents.run(job("good", step)) if step in ("stop", "reload") else set_state(step))
        await let_watch_look()
    await set_state("deactivating", False, "bound")
    await agents.run(job("bound", "stop"))
    assert ("good.service" in await asyncio.wait_for(watch, 30)) == is_failure
