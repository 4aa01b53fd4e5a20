"""Whoever migrates a cluster may be killed at any command, and finishes when called again."""

from __future__ import annotations

import os
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.deploy.rolling_upgrade import resume_state, rolling_upgrade_loop, standby_and_maintenance
from hashell.deploy.rolling_upgrade.resume_state import RollingJob
from hashell.deploy.rolling_upgrade.rolling_restart import Restart
from hashell.deploy.rolling_upgrade.stack_control import STACKS
from hashell.deploy.rolling_upgrade.switch_stack import SwitchStack
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.rolling_upgrade_cib_markers import INSTALL, RollingMarker
from tests.deploy.rolling_upgrade.world import NAMES, Watcher, World, machines


@pytest.fixture(autouse=True)
def _no_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    """The lock is a program on a real machine, and a disk without power loss need not be waited for."""
    monkeypatch.setattr(rolling_upgrade_loop, "lock_node_list", lambda *_: nullcontext())
    monkeypatch.setattr(os, "fsync", lambda _: None)


def call(world: World, folder: Path, to: str, *, standby: bool = True) -> list[str]:
    """`cluster migrate --to`, as somebody types it again and again; what it told."""
    told: list[Diagnostic] = []
    hosts, work = machines(world, folder), SwitchStack(STACKS[to])
    begun = resume_state.read(hosts[0].settings)
    ordered = replace(begun or RollingJob(to, NAMES, standby, ["web"]), work=to)
    resume_state.write(hosts[0].settings, ordered)
    if rolling_upgrade_loop.is_interrupted(Watcher(world), ordered):
        rolling_upgrade_loop.finish_interrupted(told.append, Watcher(world), hosts, ordered, work)
    rolling_upgrade_loop.change_remaining_nodes(told.append, Watcher(world), hosts, replace(ordered, turn=""), work)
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
def test_killed_at_any_command_it_goes_on_or_back(tmp_path: Path, then: str, done_first: bool, standby: bool) -> None:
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
def test_a_machine_that_loses_its_power_in_its_turn_is_finished_later(tmp_path: Path, then: str, moment: str) -> None:
    world = World(cut_after=moment)
    with pytest.raises(HashellError):
        call(world, tmp_path, "hashell")
    call(world, tmp_path, then)
    assert is_finished(world, tmp_path, then)


def test_what_was_left_in_standby_ends_also_where_services_are_left_alone(tmp_path: Path) -> None:
    world = World()
    standby_and_maintenance.set_standby(world.cib, RollingMarker("node2", "hashell", "node3"))
    call(world, tmp_path, "hashell", standby=False)
    assert is_finished(world, tmp_path, "hashell")


def test_a_node_that_is_as_it_shall_be_keeps_its_services(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whoever broke off its turn, and has it taken back, wants nothing to move."""
    world, left = World(), list[str]()
    resume_state.write(machines(world, tmp_path)[0].settings, RollingJob("pacemaker", NAMES, turn="node1"))
    monkeypatch.setattr(standby_and_maintenance, "set_standby", lambda _, turn: left.append(turn.node))
    call(world, tmp_path, "pacemaker")
    assert not left and is_finished(world, tmp_path, "pacemaker")


@pytest.mark.parametrize("standby", [True, False])
def test_a_restart_is_for_nodes_of_the_former_release(tmp_path: Path, standby: bool) -> None:
    world, told = World(outdated={"node2"}), list[Diagnostic]()
    for units in (world.active, world.at_boot):
        units.update({name: {"hashelld"} for name in NAMES})
    ordered = RollingJob(INSTALL, NAMES, standby)
    rolling_upgrade_loop.change_remaining_nodes(
        told.append, Watcher(world), machines(world, tmp_path), ordered, Restart(), alone=True
    )
    assert not world.outdated and is_finished(world, tmp_path, "hashell")
    assert [one.text() for one in told if "stopping the node" in one.text()] == [
        "node2: stopping the node; the installed release is activated"
    ]


def test_only_one_works_on_an_order(tmp_path: Path) -> None:
    settings = machines(World(), tmp_path)[0].settings
    with (
        resume_state.lock_job(settings),
        pytest.raises(HashellError, match="already running in another terminal"),
        resume_state.lock_job(settings),
    ):
        pass
    with resume_state.lock_job(settings):
        pass


def test_a_node_that_does_not_start_comes_back_as_it_was(tmp_path: Path) -> None:
    world = World(refuses="hashelld")
    with pytest.raises(HashellError) as caught:
        call(world, tmp_path, "hashell")
    assert "cannot start hashell" in str(caught.value)
    assert all(world.active[name] == {"corosync", "pacemaker"} for name in NAMES)
    assert not any(map(world.standby, NAMES))


def test_a_node_that_an_administrator_has_put_in_standby_stays_so(tmp_path: Path) -> None:
    world = World()
    standby_and_maintenance.set_option(world.cib, "maintenance-mode", "true")
    standby_and_maintenance.set_node_attribute(world.cib, "node2", "standby", "on")
    call(world, tmp_path, "hashell")
    assert [world.standby(name) for name in NAMES] == [False, True, False] and world.maintenance
