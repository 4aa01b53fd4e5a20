"""The views that cover the dashboard report the cluster's state as accurately as it does."""

from __future__ import annotations

import contextlib
from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.edit.meta_attributes import set_meta
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.status.dashboard.board_builder import build_board
from hashell.tui.app import Monitor
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.object_context import describe_current_state, object_status_lines
from hashell.tui.config_editor.review_text import deferred_effects_warning
from hashell.tui.config_editor.screen import Studio
from hashell.tui.draft.tree import SERVICES, Entry
from hashell.tui.key_handlers import cluster_actions
from hashell.tui.screens.object_details import ObjectDetails
from tests.authoring.forms.desk import configured
from tests.stack.pengine.cibs import cib, options, primitive, ran, state
from tests.status.clusters import cluster
from tests.tui.config_editor.desk import cib_file, monitor, said, shown, studio
from tests.tui.stage import Stage, press, until

GROUP = f'<group id="web">{primitive("ip")}{primitive("www")}</group>'


def with_options(root: etree._Element, **values: str) -> etree._Element:
    changed = Cib(root)
    for name, value in values.items():
        set_option(changed, name.replace("_", "-"), value)
    return changed.root


def stale_with(app: Monitor, *words: str) -> bool:
    """Mark the cluster as unresponsive and return whether the screen shows these words. Each update clears the mark."""
    app.view.trouble = "the cluster does not answer"
    return all(word in shown(app) for word in words)


def now(root: etree._Element, name: str, keyword: str = "primitive") -> list[str]:
    return list(describe_current_state(Entry(SERVICES, name, keyword, name, ""), build_board(root)))


def test_resource_on_a_lost_node_is_not_shown_as_running() -> None:
    states = state(1, ran("ip"), ran("www"), online=False) + state(2)
    lost = etree.fromstring(cib(GROUP, states=states, config=options(stonith_enabled="true")))
    assert now(lost, "ip") == now(lost, "web") == ["lost on n1; current state unknown"]
    assert now(lost, "n1", "node")[1:] == ["had ip, www; current state unknown"]


def test_failed_unmonitored_or_partial_resource_is_not_shown_as_running() -> None:
    assert now(cluster(), "db") == ["runs on node2"]
    assert now(cluster(db_failed=True), "db") == ["FAILED on node2"]
    assert now(with_options(cluster(), maintenance_mode="true"), "db") == ["ran on node2 before its maintenance"]
    half = etree.fromstring(cib(GROUP, states=state(1, ran("ip")) + state(2)))
    assert now(half, "web") == ["was started on n1, and is not monitored", "does not run: www"]


def test_status_without_quorum_is_limited_to_this_partition() -> None:
    root = cluster(lost=2)
    root.set("have-quorum", "0")
    told = object_status_lines(Entry(SERVICES, "db", "primitive", "db", ""), configured(""), build_board(root))
    assert told[1:3] == ["In this partition; another may have quorum", "  does not run"]


def test_node_lists_failed_and_unmonitored_resources_separately() -> None:
    assert now(cluster(db_failed=True), "node2", "node")[1:] == ["runs here: disk", "FAILED here: db"]
    resting = with_options(cluster(), maintenance_mode="true")
    assert now(resting, "node2", "node")[1:] == ["ran here before its maintenance: disk, db"]


async def test_unedited_configuration_view_follows_the_cluster() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await until(pilot, lambda: "runs on node2" in said(screen, "studio-text"))
        stage.becomes(cluster(db_failed=True))
        await until(pilot, lambda: "FAILED on node2" in said(screen, "studio-text"))
        await until(pilot, lambda: stale_with(app, "When the cluster last answered"))


async def test_urgent_flags_are_shown_above_every_view(tmp_path: Path) -> None:
    path = cib_file(tmp_path, with_options(cluster(), maintenance_mode="true", stonith_enabled="false"))
    async with monitor(path, size=(50, 24)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        for key in ("", "G", "F", "H", "ctrl+s"):
            if key:
                await press(pilot, key)
                await until(pilot, lambda: app.screen is not screen)
            await until(pilot, lambda: stale_with(app, "STALE", "MAINTENANCE", "NO FENCING"))
            app.view.trouble = ""
            if key == "ctrl+s":
                await until(pilot, lambda: "The cluster is in maintenance" in said(app.screen, "review-text"))
            if key:
                await press(pilot, "escape")
                await until(pilot, lambda: app.screen is screen)


def test_review_names_unmanaged_resources() -> None:
    resting = Cib(cluster())
    set_meta(resting, "web", "maintenance", "true")
    assert deferred_effects_warning(resting.root).startswith("The cluster is not managing web.")
    assert not deferred_effects_warning(with_options(cluster(), maintenance_mode="false"))


async def test_edit_suggestion_opens_the_form(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path, cluster(db_failed=True))) as (app, pilot):
        app.go_to("db")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails) and app.screen.is_mounted)
        app.screen.dismiss("configure edit www")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(app.screen.editor, FormView))
        assert isinstance(app.screen, Studio) and app.screen.edited == "www"


async def test_failed_external_editor_is_reported_and_logged_as_failed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cluster_actions, "invocation", lambda source, command: (["false"], None))
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        monkeypatch.setattr(app, "suspend", contextlib.nullcontext)
        app.ask_and_run("configure edit db")
        await until(pilot, lambda: any("editing failed" in one.message for one in app._notifications))
        assert "which failed" in app.view.script()[-1]
