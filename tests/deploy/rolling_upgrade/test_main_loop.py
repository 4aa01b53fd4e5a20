"""A migration can be killed at any command, and completes when it is run again."""

from __future__ import annotations

import os
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy.rolling_upgrade import main_loop, node_modes, node_operation, resume_state
from hashell.deploy.rolling_upgrade.os_upgrade import RunCommand
from hashell.deploy.rolling_upgrade.restart import Restart
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.stack_control import STACKS
from hashell.deploy.rolling_upgrade.switch_stack import SwitchStack
from hashell.deploy.setup_plan import execute_plan
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.rolling_markers import INSTALL, RollingMarker
from hashell.model.text.xml_format import parse
from tests.deploy.rolling_upgrade.world import NAMES, Watcher, World, machines


@pytest.fixture(autouse=True)
def _no_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable the node list lock, which needs a real host, and fsync, which only matters on power loss."""
    monkeypatch.setattr(main_loop, "lock_node_list", lambda *_: nullcontext())
    monkeypatch.setattr(os, "fsync", lambda _: None)


def call(world: World, folder: Path, to: str, *, standby: bool = True) -> list[str]:
    """Run `cluster migrate --to` as a user would repeat it, and return its messages."""
    told: list[Diagnostic] = []
    hosts, work = machines(world, folder), SwitchStack(STACKS[to])
    begun = resume_state.read(hosts[0].settings)
    ordered = replace(begun or RollingJob(to, NAMES, standby, ["web"]), work=to)
    resume_state.write(hosts[0].settings, ordered)
    if main_loop.is_interrupted(Watcher(world), ordered):
        main_loop.finish_interrupted(told.append, Watcher(world), hosts, ordered, work)
    main_loop.change_remaining_nodes(told.append, Watcher(world), hosts, replace(ordered, turn=""), work)
    return [one.text() for one in told]


def is_finished(world: World, folder: Path, to: str) -> bool:
    units = set(STACKS[to].units)
    return (
        all(world.active[name] == units == world.at_boot[name] for name in NAMES)
        and not any(map(world.standby, NAMES))
        and not world.maintenance
        and resume_state.read(machines(world, folder)[0].settings) is None
    )


@pytest.mark.parametrize("standby", [True, False])
@pytest.mark.parametrize("done_first", [True, False])
@pytest.mark.parametrize("then", ["hashell", "pacemaker"])
def test_migration_killed_at_any_command_can_be_resumed_or_reversed(
    tmp_path: Path, then: str, done_first: bool, standby: bool
) -> None:
    whole = World()
    call(whole, tmp_path, "hashell", standby=standby)
    assert is_finished(whole, tmp_path, "hashell") and whole.count > 30
    for number in range(1, whole.count + 1):
        world = World(kill_at=number, done_first=done_first)
        with pytest.raises(HashellError):
            call(world, tmp_path, "hashell", standby=standby)
        world.kill_at = 0
        call(world, tmp_path, then, standby=standby)
        assert is_finished(world, tmp_path, then), f"killed at command {number}"


@pytest.mark.parametrize("moment", ["systemctl stop", "disable", "systemctl start"])
@pytest.mark.parametrize("then", ["hashell", "pacemaker"])
def test_migration_is_completed_after_a_power_loss_of_the_current_node(tmp_path: Path, then: str, moment: str) -> None:
    world = World(cut_after=moment)
    with pytest.raises(HashellError):
        call(world, tmp_path, "hashell")
    call(world, tmp_path, then)
    assert is_finished(world, tmp_path, then)


def test_leftover_standby_is_ended_by_a_migration_without_standby(tmp_path: Path) -> None:
    world = World()
    node_modes.set_standby(world.cib, RollingMarker("node2", "hashell", "node3"))
    call(world, tmp_path, "hashell", standby=False)
    assert is_finished(world, tmp_path, "hashell")


def test_node_already_on_the_target_stack_is_not_put_in_standby(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A user who reverses an interrupted step does not want resources to move."""
    world, left = World(), list[str]()
    resume_state.write(machines(world, tmp_path)[0].settings, RollingJob("pacemaker", NAMES, turn="node1"))
    monkeypatch.setattr(node_modes, "set_standby", lambda _, turn: left.append(turn.node))
    call(world, tmp_path, "pacemaker")
    assert not left and is_finished(world, tmp_path, "pacemaker")


@pytest.mark.parametrize("standby", [True, False])
def test_restart_affects_only_nodes_that_run_the_previous_release(tmp_path: Path, standby: bool) -> None:
    world, told = World(outdated={"node2"}), list[Diagnostic]()
    for units in (world.active, world.at_boot):
        units.update({name: {"hashelld"} for name in NAMES})
    ordered = RollingJob(INSTALL, NAMES, standby)
    main_loop.change_remaining_nodes(
        told.append, Watcher(world), machines(world, tmp_path), ordered, Restart(), alone=True
    )
    assert not world.outdated and is_finished(world, tmp_path, "hashell")
    assert [one.text() for one in told if "stopping the node" in one.text()] == [
        "node2: stopping the node; the installed release is activated"
    ]


def test_second_process_cannot_lock_the_same_job(tmp_path: Path) -> None:
    settings = machines(World(), tmp_path)[0].settings
    with (
        resume_state.lock_job(settings),
        pytest.raises(HashellError, match="already running in another terminal"),
        resume_state.lock_job(settings),
    ):
        pass
    with resume_state.lock_job(settings):
        pass


def test_node_that_fails_to_start_is_rolled_back(tmp_path: Path) -> None:
    world = World(refuses="hashelld")
    with pytest.raises(HashellError) as caught:
        call(world, tmp_path, "hashell")
    assert "cannot start hashell" in str(caught.value)
    assert all(world.active[name] == {"corosync", "pacemaker"} for name in NAMES)
    assert not any(map(world.standby, NAMES))


def test_a_failed_command_is_reported_as_remaining_on_the_host(tmp_path: Path) -> None:
    class Mistyped(RunCommand):
        def is_done(self, host: Host) -> bool:
            return False

        def _run(self, host: Host, progress: object) -> None:
            raise failed("not found", reason="program-failed")

    world, work, told = World(), Mistyped("apt-get upgrde", "1", reboot=False), list[Diagnostic]()
    plan = node_operation.plan(Watcher(world), machines(world, tmp_path)[1], work, RollingJob("run", NAMES, True, []))
    with pytest.raises(HashellError):
        execute_plan(plan, told.append)
    (outcome,) = [one.text() for one in told if "back" in one.text()]
    assert work.remains in outcome and world.runs("node2") and not world.standby("node2")


def test_standby_and_maintenance_set_by_the_administrator_are_kept(tmp_path: Path) -> None:
    world = World()
    node_modes.set_option(world.cib, "maintenance-mode", "true")
    node_modes.set_node_attribute(world.cib, "node2", "standby", "on")
    call(world, tmp_path, "hashell")
    assert [world.standby(name) for name in NAMES] == [False, True, False] and world.maintenance


@pytest.mark.parametrize("standby", [True, False])
def test_migration_killed_at_any_command_can_be_aborted(tmp_path: Path, standby: bool) -> None:
    whole = World()
    call(whole, tmp_path, "hashell", standby=standby)
    for number in range(1, whole.count + 1):
        world = World(kill_at=number, done_first=True)
        with pytest.raises(HashellError):
            call(world, tmp_path, "hashell", standby=standby)
        world.kill_at, hosts = 0, machines(world, tmp_path)
        begun = resume_state.read(hosts[0].settings)
        main_loop.abort(lambda _: None, Watcher(world), hosts, begun, SwitchStack(STACKS["hashell"]))
        assert all(map(world.runs, NAMES)) and not any(map(world.standby, NAMES)) and not world.maintenance
        assert resume_state.read(hosts[0].settings) is None


def test_abort_starts_a_node_that_was_left_stopped(tmp_path: Path) -> None:
    world = World()
    node_modes.set_standby(world.cib, RollingMarker("node2", "run", "node3"))
    world.active["node2"].clear()
    main_loop.abort(lambda _: None, Watcher(world), machines(world, tmp_path), None, None)
    assert world.runs("node2") and not world.standby("node2")


def test_node_that_was_rolled_back_does_not_count_as_interrupted(tmp_path: Path) -> None:
    """Otherwise the next attempt would stop it before any check, and outside maintenance mode."""
    world = World(refuses="hashelld")
    with pytest.raises(HashellError):
        call(world, tmp_path, "hashell", standby=False)
    begun = resume_state.read(machines(world, tmp_path)[0].settings)
    assert begun is not None and not main_loop.is_interrupted(Watcher(world), begun)


_LEFT_RUNNING = """<node_state id="2" uname="node2" in_ccm="0" crmd="0" join="down" expected="{expected}"><lrm id="2">
<lrm_resources><lrm_resource id="web" class="ocf" provider="heartbeat" type="Dummy"><lrm_rsc_op id="web_last_0"
call-id="1" operation="start" rc-code="0" op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm>
</node_state>"""


def build_world(fencing: str) -> World:
    world = World()
    if fencing == "watchdog":
        node_modes.set_option(world.cib, "stonith-watchdog-timeout", "10s")
    else:
        world.cib.configuration.find("resources").append(parse(f'<primitive id="f" class="stonith" type="{fencing}"/>'))
    return world


def fail_on_node2(world: World, folder: Path, expected: str = "down") -> None:
    """Run a migration in maintenance mode that leaves node2 stopped, with its resource still running."""

    class Broken(SwitchStack):
        def do(self, host, _tell):
            world.active["node2"].clear()
            world.cib.root.find("status").append(parse(_LEFT_RUNNING.format(expected=expected)))
            self.undo(host)

        def undo(self, host):
            raise failed("no stack starts", reason="systemctl-failed")

    job = RollingJob("hashell", ["node2"], standby=False)
    with pytest.raises(HashellError) as raised:
        main_loop.change_remaining_nodes(
            lambda _: None, Watcher(world), machines(world, folder), job, Broken(STACKS["hashell"])
        )
    assert raised.value.diagnostics[0].stable_reason() == "systemctl-failed"


@pytest.mark.parametrize(
    ("fencing", "expected", "is_kept"),
    [
        ("watchdog", "down", True),
        ("fence_sbd", "down", True),
        ("fence_ipmilan", "down", False),
        ("watchdog", "member", False),  # it has crashed, so its watchdog is still armed
    ],
)
def test_failure_keeps_the_maintenance_only_if_the_stopped_node_could_count_as_reset(
    tmp_path: Path, fencing: str, expected: str, is_kept: bool
) -> None:
    world = build_world(fencing)
    fail_on_node2(world, tmp_path, expected)
    assert world.maintenance == is_kept


def test_abort_keeps_the_maintenance_until_the_stopped_node_is_confirmed_to_be_off(tmp_path: Path) -> None:
    world = build_world("watchdog")
    fail_on_node2(world, tmp_path)
    world.refuses, hosts = "corosync", machines(world, tmp_path)
    begun, work = resume_state.read(hosts[0].settings), SwitchStack(STACKS["hashell"])
    with pytest.raises(HashellError):
        main_loop.abort(lambda _: None, Watcher(world), hosts, begun, work)
    assert world.maintenance
    world.cib.root.find("status").clear()
    main_loop.abort(lambda _: None, Watcher(world), hosts, begun, work)
    assert not world.maintenance


def test_resumed_restart_leaves_the_node_running_while_a_peer_would_miss_its_stop(tmp_path: Path) -> None:
    world = build_world("watchdog")
    world.active = {"node1": {"hashelld"}, "node2": {"hashelld"}, "node3": set()}
    world.outdated = {"node2"}
    node_modes.set_maintenance(world.cib, RollingMarker("", INSTALL, "node1"))
    job, hosts = RollingJob(INSTALL, NAMES, standby=False, turn="node2"), machines(world, tmp_path)
    with pytest.raises(HashellError) as raised:
        main_loop.finish_interrupted(lambda _: None, Watcher(world), hosts, job, Restart())
    assert raised.value.diagnostics[0].stable_reason() == "node-not-online"
    assert world.runs("node2") and world.outdated
    world.active["node3"].add("hashelld")
    main_loop.finish_interrupted(lambda _: None, Watcher(world), hosts, job, Restart())
    assert not world.outdated
