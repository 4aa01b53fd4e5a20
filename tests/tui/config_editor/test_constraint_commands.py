"""Constraints, the graph and the fencing page in the configuration view."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.model.query.fencing import is_fencing_enabled
from hashell.tui.config_editor.constraint_editor import ConstraintEditor
from hashell.tui.config_editor.fencing_page import FencingScreen
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.graph_view import GraphCanvas, GraphScreen
from hashell.tui.config_editor.screen import Studio
from hashell.tui.screens.pick_list import PickList
from hashell.tui.widgets.grid import Grid
from tests.status.clusters import cluster
from tests.tui.config_editor.desk import cib_file, monitor, said, shown, studio
from tests.tui.stage import drawn, press, until


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


async def test_new_constraint_is_shown_in_the_tree_and_can_be_reopened(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        assert "web runs with disk-clone" in shown(app)
        screen.outline.go_to("db")
        await press(pilot, "R")
        await until(pilot, lambda: isinstance(screen.editor, ConstraintEditor))
        await press(pilot, "enter", "w", "e", "b", "enter", "f10")
        await until(pilot, lambda: screen.editor is None)
        assert "+ db runs with web" in shown(app)
        assert screen.desk.picture.text("db-with-web") == "colocation db-with-web inf: db web"
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, ConstraintEditor))
        await press(pilot, "escape")


async def test_lower_case_key_hints_at_the_upper_case_one(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        await studio(app, pilot)
        await press(pilot, "r")
        assert [one.message for one in app._notifications] == ["key r does nothing here: press R for Rule"]


async def test_enter_in_the_graph_opens_the_selected_constraint(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("web")
        await press(pilot, "G")
        await until(pilot, lambda: isinstance(app.screen, GraphScreen) and bool(app.screen.query(GraphCanvas)))
        await until(pilot, lambda: app.screen.query_one(GraphCanvas).subject == "web")
        await press(pilot, "left", "enter")
        await until(pilot, lambda: isinstance(screen.editor, ConstraintEditor))
        assert screen.edited == "web-with-disk"


async def test_the_graph_follows_changes(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("web")
        await press(pilot, "G")
        await until(pilot, lambda: isinstance(app.screen, GraphScreen) and bool(app.screen.query(GraphCanvas)))
        canvas = app.screen.query_one(GraphCanvas)
        await until(pilot, lambda: canvas.subject == "web")
        await screen.change(lambda draft: draft.put("colocation db-with-web inf: db web"))
        await until(pilot, lambda: "db-with-web" in canvas.selected_constraints())
        assert canvas.subject == "web"


async def test_a_node_without_a_device_gets_one(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen) and bool(app.screen.query_one(Grid).rows))
        assert "no device is used" in said(app.screen, "fencing-said")
        await press(pilot, "down", "a")
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, *"ipmi", "enter")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(screen.editor, FormView))
        assert isinstance(screen.editor, FormView)
        assert screen.editor.values["pcmk_host_list"] == "node2"


async def test_fence_agent_that_only_this_cluster_has_is_offered(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ClusterAgents, "names_here", lambda agents: ["ocf:ours:billing", "stonith:fence_ours"])
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen) and bool(app.screen.query_one(Grid).rows))
        await press(pilot, "a")
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, *"ours")
        box = app.screen
        assert isinstance(box, PickList)
        await until(pilot, lambda: [value for value, *_ in box.items] == ["stonith:fence_ours"])


async def test_a_device_is_added_before_any_node_is_known(tmp_path: Path) -> None:
    cib = cluster()
    for part in ("configuration/nodes", "status"):
        cib.find(part).clear()
    async with monitor(cib_file(tmp_path, cib)) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen))
        await press(pilot, "a")
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, *"ipmi", "enter")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(screen.editor, FormView))


async def test_click_on_no_fencing_in_the_header_opens_the_fencing_page(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path), (250, 30)) as (app, pilot):
        line = next(y for y, text in enumerate(shown(app).splitlines()) if "NO FENCING" in text)
        await pilot.click("#header", offset=(shown(app).splitlines()[line].index("NO FENCING") + 2, line))
        await until(pilot, lambda: isinstance(app.screen, FencingScreen))
        await press(pilot, "escape")
        await until(pilot, lambda: len(app.screen_stack) == 1)


async def test_fencing_page_is_viewable_but_not_editable_when_read_only(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path), read_only=True) as (app, pilot):
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen) and bool(app.screen.query_one(Grid).rows))
        await press(pilot, "a")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert not app.screen.query(FormView)


async def test_two_resources_are_grouped_and_the_group_opens_from_a_member(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.put("primitive site ocf:pacemaker:Dummy\nprimitive vip IPaddr2 ip=::1"))
        screen.outline.go_to("site")
        await press(pilot, "g")
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, *"vip", "enter")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(screen.editor, FormView))
        await press(pilot, "enter")
        await until(pilot, lambda: screen.editor is None)
        assert screen.desk.picture.text("my-group") == "group my-group vip site"
        screen.outline.go_to("site")
        await press(pilot, "g")
        await until(pilot, lambda: isinstance(screen.editor, FormView) and screen.edited == "my-group")


async def test_a_service_joins_a_group_as_its_last_member(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "g")
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, *"web", "enter")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(screen.editor, FormView))
        await press(pilot, "enter")
        await until(pilot, lambda: screen.editor is None)
        assert screen.desk.picture.text("web") == "group web ip www db"


async def test_double_click_in_the_tree_opens_only_the_form(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        line = next(y for y, text in enumerate(shown(app).splitlines()) if " db " in text)
        await pilot.click("#studio-tree", offset=(6, line - screen.outline.region.y), times=2)
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await drawn(pilot)
        assert app.screen is screen and not [each for each in app.workers if each.group == "story"]


async def test_first_fence_device_leads_to_enabling_fencing(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(
            lambda draft: draft.put("primitive power stonith:fence_ipmilan ip=::1 pcmk_host_list=node1")
        )
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "Configuration changes" in shown(app) and "while fencing is disabled" in shown(app))
        await press(pilot, "escape", "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen) and bool(app.screen.query_one(Grid).rows))
        offer = said(app.screen, "fencing-said")
        assert "No device covers node2" in offer and "`o` enables fencing" in offer
        await press(pilot, "o")
        await until(pilot, lambda: is_fencing_enabled(screen.desk.picture.config.query))
        assert not is_fencing_enabled(screen.desk.picture.original.query)
        assert "disabled" not in str(await screen.desk.do(lambda draft: draft.findings()))
