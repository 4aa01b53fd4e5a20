"""A change that would disconnect the user gives a warning, and is rolled back unless the user confirms it."""

from __future__ import annotations

import asyncio
import time

import pytest
from textual.widgets import Label

from hashell.client.commit_confirm import UnconfirmedChange
from hashell.client.sources import LiveSource
from hashell.settings import NodeSettings
from hashell.tui.app import Monitor
from hashell.tui.key_handlers import cluster_actions
from hashell.tui.screens import commit_confirm
from hashell.tui.screens.commit_confirm import TOO_LATE, FromElsewhere, StillThere
from hashell.tui.screens.dialogs import Choose, Confirm
from tests.tui.stage import Stage, press, until
from tests.tui.wayback import came_by_address


def said(app: Monitor) -> str:
    return "\n".join(str(label.render()) for label in app.screen.query(Label))


def told(app: Monitor) -> list[str]:
    return [one.message for one in app._notifications]


@pytest.mark.parametrize(("column", "key"), [("", "T"), ("node1", "s"), ("", "b")])
async def test_key_that_would_lock_the_user_out_arms_a_rollback(
    monkeypatch: pytest.MonkeyPatch, column: str, key: str
) -> None:
    stage, guard = came_by_address(monkeypatch)
    async with stage.open() as (app, pilot):
        assert app.grid().go_to("(nodes)" if column else "ip", column)
        await press(pilot, key)
        if isinstance(app.screen, Choose):
            await press(pilot, *"node1", "enter")
        await until(
            pilot,
            lambda: (
                isinstance(app.screen, Confirm)
                and "which ip provides: the change is rolled back unless you" in said(app)
            ),
        )
        assert not guard.armed
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, StillThere) and bool(stage.operator.actions))
        [(before, after)] = guard.armed
        assert before is app.view.live.cib and after is not before
        await until(pilot, lambda: not app.busy)
        await press(pilot, "escape")
        assert isinstance(app.screen, StillThere)
        await press(pilot, "enter")
        await until(pilot, lambda: not isinstance(app.screen, StillThere))
        assert guard.kept


async def test_typed_command_that_would_lock_the_user_out_arms_a_rollback(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, guard = came_by_address(monkeypatch)
    async with stage.open() as (app, pilot):
        app.ask_and_run("resource ban ip node1")
        await until(
            pilot,
            lambda: (
                isinstance(app.screen, Confirm)
                and "which ip provides: the change is rolled back unless you" in said(app)
            ),
        )
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, StillThere) and bool(stage.operator.commands))
        assert guard.armed


async def test_moving_the_sessions_address_only_warns_of_a_reconnect(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, guard = came_by_address(monkeypatch)
    async with stage.open() as (app, pilot):
        app.grid().go_to("ip")
        await press(pilot, "m", *"node2", "enter")
        await until(pilot, lambda: "which ip provides: you will have to reconnect" in said(app))
        await press(pilot, "y")
        await until(pilot, lambda: bool(stage.operator.actions))
        assert not guard.armed and not isinstance(app.screen, StillThere)


async def test_late_confirmation_is_reported_as_rolled_back(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, guard = came_by_address(monkeypatch)
    guard.late = True
    async with stage.open() as (app, pilot):
        app.grid().go_to("ip")
        await press(pilot, "T", "y")
        await until(pilot, lambda: isinstance(app.screen, StillThere) and not app.busy)
        await press(pilot, "enter")
        await until(pilot, lambda: TOO_LATE in told(app))
        assert "kept" not in told(app) and isinstance(app.screen, StillThere)
        guard.over = True
        await until(pilot, lambda: "it was rolled back" in said(app))
        await press(pilot, "escape")
        assert not isinstance(app.screen, StillThere)


async def test_change_can_be_confirmed_only_after_it_has_taken_effect(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, guard = came_by_address(monkeypatch)
    done = asyncio.Event()

    async def carry_out(*_: object, **__: object) -> bool:
        await done.wait()
        return True

    monkeypatch.setattr(stage.operator, "carry_out", carry_out)
    async with stage.open() as (app, pilot):
        app.grid().go_to("ip")
        await press(pilot, "T", "y")
        await until(pilot, lambda: isinstance(app.screen, StillThere))
        await press(pilot, "enter")
        assert not guard.kept, "the address is there still, so that this says nothing"
        done.set()
        await until(pilot, lambda: not app.busy)
        await press(pilot, "enter")
        await until(pilot, lambda: guard.kept)


@pytest.mark.parametrize(("stays", "says"), [(True, "and stays"), (False, "is rolled back")])
async def test_prompt_for_another_nodes_change_closes_when_it_is_decided(
    monkeypatch: pytest.MonkeyPatch, stays: bool, says: str
) -> None:
    decided: list[bool] = []

    async def waiting(_settings: NodeSettings) -> list[UnconfirmedChange]:
        return [UnconfirmedChange("node2", "x", time.time() + 3600)]

    async def decision(*_: object) -> bool | None:
        return next(iter(decided), None)

    monkeypatch.setattr(cluster_actions, "list_unconfirmed", waiting)
    monkeypatch.setattr(commit_confirm, "read_decision", decision)
    async with Stage().open() as (app, pilot):
        app.run_worker(app.offer_pending_confirmations(LiveSource(NodeSettings())))
        await until(pilot, lambda: isinstance(app.screen, FromElsewhere))
        decided.append(stays)
        await until(pilot, lambda: not isinstance(app.screen, FromElsewhere))
        assert any(says in message for message in told(app))
