"""Real agent processes: results, deadlines, limits, environment."""

from __future__ import annotations

import asyncio
import errno
import os
import signal
import subprocess
from pathlib import Path

import pytest

from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.ra import subprocess_runner
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.exec_errors import explain_exec_error
from hashell.ra.exit_status import exit_reason
from hashell.ra.registry import AgentRegistry
from hashell.ra.subprocess_runner import LimitedText
from hashell.settings import NodeSettings


def job(name: str, action: str, timeout: float = 20.0, **params: str) -> AgentJob:
    return AgentJob(AgentId("ocf", "nasty", name), "r1", action, timeout, params=params)


async def run(settings: NodeSettings, name: str, action: str, timeout: float = 20.0, **params: str) -> OperationResult:
    return await AgentRegistry.of(settings).run(job(name, action, timeout, **params))


def alive(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in "ZX"
    except OSError:
        return False


async def gone(pid: int) -> bool:
    for _ in range(200):
        if not alive(pid):
            return True
        await asyncio.sleep(0.02)
    return False


async def test_hanging_agent_is_killed_with_its_children(settings: NodeSettings) -> None:
    result = await run(settings, "hang", "start", 0.5)
    assert (result.rc, result.status) == (1, ExecStatus.TIMEOUT)
    assert result.reason == "Resource agent did not complete within 500ms"
    assert "about to hang" in result.output
    for name in ("hang.pid", "hang.child"):
        assert await gone(int((settings.agent_dir / name).read_text()))


async def test_cancelling_kills_the_group(settings: NodeSettings) -> None:
    task = asyncio.create_task(run(settings, "hang", "start", 0))
    record = settings.agent_dir / "hang.pid"
    while not record.exists() or not record.read_text().strip():
        await asyncio.sleep(0.01)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert await gone(int(record.read_text()))
    assert await gone(int((settings.agent_dir / "hang.child").read_text()))


@pytest.mark.parametrize("timeout", [0, 2.0], ids=["cancelled", "timed out"])
async def test_a_migration_is_interrupted_before_it_is_killed(settings: NodeSettings, timeout: float) -> None:
    task = asyncio.create_task(run(settings, "migrating", "migrate_to", timeout))
    record = settings.agent_dir / "migration"
    while not record.exists() or not (client := record.read_text().strip()):
        await asyncio.sleep(0.01)
    if not timeout:
        task.cancel()
    await asyncio.wait([task])
    assert not record.exists() and await gone(int(client))


@pytest.mark.parametrize("klass", ["ocf", "lsb", "systemd", "service", "stonith"])
async def test_overlong_agent_name_gives_a_metadata_error(klass: str) -> None:
    with pytest.raises(HashellError):
        await AgentRegistry.of(NodeSettings()).metadata_text(AgentId(klass, "heartbeat", "A" * 300))


async def test_agent_launch_is_retried_only_after_a_resource_shortage(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole, refused = subprocess.Popen, [errno.EAGAIN, errno.ENOMEM, errno.EMFILE]

    def scarce(*args: object, **options: object) -> object:
        if refused:
            raise OSError(refused[-1], os.strerror(refused.pop()))
        return whole(*args, **options)  # type: ignore[call-overload]

    monkeypatch.setattr(subprocess_runner.subprocess, "Popen", scarce)
    result = await run(settings, "chatty", "monitor")
    assert result.reason == "too much to say" and not refused
    refused += [errno.ENOENT, errno.EACCES]
    assert (await run(settings, "chatty", "monitor")).status != ExecStatus.DONE and refused == [errno.ENOENT]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root comes before others")
async def test_agent_does_not_inherit_the_executors_priority(tmp_path: Path) -> None:
    os.setpriority(os.PRIO_PROCESS, 0, -5)
    try:
        running = await subprocess_runner.RunningProcess.begin(["nice"], env=os.environ, cwd=tmp_path)
        assert (await running.wait(20)).stdout == "0\n"
        assert os.getpriority(os.PRIO_PROCESS, 0) == -5
        assert subprocess.run(["nice"], capture_output=True, text=True, check=True).stdout == "-5\n"
    finally:
        os.setpriority(os.PRIO_PROCESS, 0, 0)


async def test_huge_output_is_truncated_and_the_exit_reason_is_kept(settings: NodeSettings) -> None:
    result = await run(settings, "chatty", "monitor")
    assert (result.rc, result.status, result.reason) == (1, ExecStatus.DONE, "too much to say")
    assert len(result.output) < 70000 and "output truncated: " in result.output


async def test_non_ocf_exit_code_becomes_a_generic_error_with_a_reason(settings: NodeSettings) -> None:
    result = await run(settings, "odd", "start")
    assert (result.rc, result.status) == (1, ExecStatus.DONE)
    assert "44" in result.reason and "not an OCF return code" in result.reason


async def test_agent_killed_by_a_signal_gives_an_error_with_the_signal(settings: NodeSettings) -> None:
    result = await run(settings, "odd", "stop")
    assert (result.rc, result.status) == (1, ExecStatus.ERROR)
    assert "interrupted by " + (signal.strsignal(signal.SIGSEGV) or "") in result.reason


async def test_binary_output_is_sanitized(settings: NodeSettings) -> None:
    result = await run(settings, "odd", "monitor")
    assert result.reason.startswith("bad<&>") and "\0" not in result.output


async def test_daemonized_child_does_not_hold_the_agent(settings: NodeSettings) -> None:
    result = await run(settings, "odd", "promote", 20)
    left = int((settings.agent_dir / "odd.left").read_text())
    assert result == OperationResult(0, ExecStatus.DONE) and alive(left)
    os.kill(left, signal.SIGKILL)


async def test_agent_gets_the_ocf_environment_and_no_extra_descriptors(settings: NodeSettings) -> None:
    params = {"CRM_meta_op-x": "1", "OCF_CHECK_LEVEL": "10", "a": "b\nc", "x=": "n"}
    result = await run(settings, "odd", "demote", **params)
    lines = result.output.splitlines()
    for expected in (
        "OCF_CHECK_LEVEL=10",
        "OCF_RESKEY_a=b",
        "OCF_RESOURCE_INSTANCE=r1",
        "OCF_RESOURCE_TYPE=odd",
        "OCF_RESOURCE_PROVIDER=nasty",
        f"OCF_ROOT={settings.ocf_root}",
        "OCF_RA_VERSION_MAJOR=1",
        "OCF_RA_VERSION_MINOR=1",
        "OCF_EXIT_REASON_PREFIX=ocf-exit-reason:",
        f"HA_RSCTMP={settings.agent_dir}",
        "HA_cluster_type=corosync",
        "LC_ALL=C",
        "HASHELL_NODE=mark",
        "HASHELL_NODE_NAME=n1",
    ):
        assert expected in lines
    fds = (await run(settings, "odd", "notify")).output.split()
    assert set(fds) <= {"0", "1", "2", "3"}  # 3 is the folder that ls reads


@pytest.mark.parametrize(
    ("name", "rc", "status"),
    [
        ("nothere", 5, ExecStatus.NOT_INSTALLED),
        ("nointerpreter", 5, ExecStatus.NOT_INSTALLED),
        ("noexec", 4, ExecStatus.ERROR),
        ("empty", 1, ExecStatus.ERROR),
        ("../nasty/odd", 5, ExecStatus.NOT_INSTALLED),
    ],
)
async def test_agent_that_cannot_be_executed_gives_a_status_and_reason(
    settings: NodeSettings, name: str, rc: int, status: ExecStatus
) -> None:
    if name == "noexec":
        (settings.ocf_root / "resource.d" / "nasty" / "noexec").resolve().chmod(0o644)
    result = await run(settings, name, "start")
    assert (result.rc, result.status) == (rc, status)
    assert result.reason


async def test_parameter_too_long_for_the_environment_gives_an_error(settings: NodeSettings) -> None:
    result = await run(settings, "odd", "demote", big="x" * (4 * 1024 * 1024))
    assert result.status == ExecStatus.ERROR and "cannot be started" in result.reason


async def test_unsupported_class_is_reported_as_not_installed(settings: NodeSettings) -> None:
    registry = AgentRegistry.of(settings)
    result = await registry.run(AgentJob(AgentId("upstart", "", "x"), "r1", "start"))
    assert (result.rc, result.status) == (5, ExecStatus.NOT_INSTALLED)
    assert "'upstart' are not supported" in result.reason
    with pytest.raises(HashellError, match="use one of the classes"):
        registry.types("upstart")


@pytest.mark.parametrize("name", ["odd", "nometa", "nothere", "empty"])
async def test_missing_metadata_gives_a_one_line_error(settings: NodeSettings, name: str) -> None:
    with pytest.raises(HashellError) as caught:
        await AgentRegistry.of(settings).metadata(AgentId("ocf", "nasty", name))
    assert f"ocf:nasty:{name}" in str(caught.value) and "\n" not in str(caught.value)


async def test_metadata_is_cached_until_the_agent_changes(settings: NodeSettings) -> None:
    folder = settings.ocf_root / "resource.d" / "mine"
    folder.mkdir()
    agent = folder / "counter"
    script = '#!/bin/sh\necho x >> $HA_RSCTMP/calls\necho \'<resource-agent name="counter" version="%s"/>\'\n'
    agent.write_text(script % "1")
    agent.chmod(0o755)
    registry = AgentRegistry.of(settings)
    name = AgentId("ocf", "mine", "counter")
    assert [(await registry.metadata(name)).version for _ in range(3)] == ["1"] * 3
    assert (settings.agent_dir / "calls").read_text() == "x\n"
    agent.write_text(script % "2")
    os.utime(agent, (1, 1))
    assert (await registry.metadata(name)).version == "2"
    await registry.metadata_text(name, fresh=True)
    assert (settings.agent_dir / "calls").read_text() == "x\n" * 3


async def test_registry_finds_agents_and_prefers_system_ones_to_bundled_ones(settings: NodeSettings) -> None:
    registry = AgentRegistry.of(settings)
    assert registry.class_names() == ["ocf", "stonith"]
    assert {"hashell", "heartbeat", "nasty", "pacemaker"} <= set(registry.providers("ocf"))
    assert {"IPaddr2", "Dummy"} <= set(registry.types("ocf", "heartbeat"))
    assert {"Dummy", "IPaddr2", "Stateful", "webserver"} <= set(registry.types("ocf", "hashell"))
    assert "hang" in registry.types("ocf", "nasty") and "noexec" not in registry.types("ocf", "nasty")
    assert "fence_embedded" in registry.types("stonith")
    system = settings.ocf_root / "resource.d" / "heartbeat"
    system.mkdir()
    (system / "Dummy").write_text("#!/bin/sh\necho system >&2\nexit 7\n")
    (system / "Dummy").chmod(0o755)
    result = await registry.run(AgentJob(AgentId("ocf", "heartbeat", "Dummy"), "d", "monitor"))
    assert result.output == "system\n"
    result = await registry.run(AgentJob(AgentId("ocf", "pacemaker", "Dummy"), "d", "monitor"))
    assert (result.rc, result.output) == (7, "")


def test_agent_names_are_parsed_and_malformed_ones_refused() -> None:
    assert AgentId.parse("Dummy") == AgentId("ocf", "heartbeat", "Dummy")
    assert AgentId.parse("stonith:fence_x") == AgentId("stonith", "", "fence_x")
    assert str(AgentId.parse("ocf:pacemaker:Dummy")) == "ocf:pacemaker:Dummy"
    for bad in ("", "a:b:c:d", "ocf::x"):
        with pytest.raises(ValueError, match="agent name"):
            AgentId.parse(bad)


def test_exit_reason_is_the_last_one_and_limited() -> None:
    assert exit_reason("x\nocf-exit-reason:one\nocf-exit-reason: two \nmore") == "two"
    assert exit_reason("nothing") == ""
    assert len(exit_reason("ocf-exit-reason:" + "a" * 500)) == 128


def test_limited_text_keeps_both_ends() -> None:
    text = LimitedText(10)
    for part in (b"abc", b"defghij", b"klmnop"):
        text.feed(part)
    assert text.text().startswith("abcde\n[") and text.text().endswith("\nlmnop") and text.dropped == 6


async def test_agents_run_after_pacemakers_directories_are_removed(settings: NodeSettings) -> None:
    cores = settings.state_dir / "cores"
    cores.mkdir(parents=True)
    agents = AgentRegistry.of(settings)
    cores.rmdir()
    settings.state_dir.rmdir()
    for action in ("start", "monitor", "stop"):
        result = await agents.run(AgentJob(AgentId("ocf", "pacemaker", "Dummy"), "r1", action, 20.0))
        assert (result.rc, result.status) == (0, ExecStatus.DONE)
    assert await agents.metadata(AgentId("stonith", "", "fence_embedded"))


def test_an_existing_interpreter_is_not_blamed(tmp_path: Path) -> None:
    agent, folder = tmp_path / "agent", tmp_path / "removed"
    agent.write_text("#!/bin/sh\n")
    agent.chmod(0o755)
    with pytest.raises(FileNotFoundError) as error:
        subprocess.run([agent], cwd=folder, check=False)
    problem, _ = explain_exec_error(agent, error.value)
    assert str(folder) in problem and "/bin/sh" not in problem
