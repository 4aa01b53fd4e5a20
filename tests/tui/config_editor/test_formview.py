"""A form widget on its own: input is validated as it is typed, and both keyboard and mouse work."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable

import pytest
from textual.app import App, ComposeResult
from textual.pilot import Pilot
from textual.widgets import Static

from hashell.authoring.forms.factory import form_of, new_form
from hashell.authoring.forms.form import Form
from hashell.tui.config_editor.form_view import KEYS, FieldInput, FieldRow, Fold, FormView
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.screens.pick_list import PickList
from tests.authoring.forms.desk import DESK, configured
from tests.tui.stage import drawn, press, until


class Stage(App[None]):
    """An app that hosts one form and records its messages."""

    def __init__(self, form: Form) -> None:
        super().__init__()
        self.view = FormView(form)
        self.said: list[Editor.Changed | Editor.Done | Editor.Left | Editor.Explained] = []

    def compose(self) -> ComposeResult:
        yield self.view

    def on_mount(self) -> None:
        self.view.focus_first()

    def on_editor_changed(self, event: Editor.Changed) -> None:
        self.said.append(event)

    def on_editor_done(self, event: Editor.Done) -> None:
        self.said.append(event)

    def on_editor_left(self, event: Editor.Left) -> None:
        self.said.append(event)

    def on_editor_explained(self, event: Editor.Explained) -> None:
        self.said.append(event)

    def last(self, kind: type) -> object:
        return next((one for one in reversed(self.said) if isinstance(one, kind)), None)

    @property
    def field(self) -> str:
        """Return the key of the focused field."""
        return self.focused.field.key if isinstance(self.focused, FieldInput) else ""

    def row(self, key: str) -> FieldRow:
        return next(row for row in self.query(FieldRow) if row.field.key == key)


@contextlib.asynccontextmanager
async def stage(form: Form, size: tuple[int, int] = (80, 24)) -> AsyncIterator[tuple[Stage, Pilot[None]]]:
    app = Stage(form)
    async with app.run_test(size=size) as pilot:
        await drawn(pilot)
        yield app, pilot


async def test_enter_visits_the_missing_fields_and_then_submits() -> None:
    async with stage(new_form(configured(), DESK, "wizard:postgresql")) as (app, pilot):
        assert app.field == "params.id", "every form begins on its first line"
        await press(pilot, "enter")
        assert app.field == "device"
        await press(pilot, "enter")
        explained = app.last(Editor.Explained)
        assert isinstance(explained, Editor.Explained) and explained.text == "✗ device is missing"
        await press(pilot, *"/dev/sdb1", "enter")
        assert app.field == "ip" and app.last(Editor.Done) is None
        await press(pilot, *"192.0.2.9", "enter")
        done = app.last(Editor.Done)
        assert isinstance(done, Editor.Done) and "group pgsql pgsql-fs pgsql-ip pgsql-server" in done.statement


@pytest.mark.parametrize("take", ["action_done", "again"])
async def test_submit_uses_the_displayed_value_before_its_change_message_arrives(take: str) -> None:
    async with stage(new_form(configured(), DESK, "ocf:hashell:webserver")) as (app, pilot):
        await press(pilot, *"cart")
        app.row("port").query_one(FieldInput).value = "8082"
        taken = getattr(app.view, take)()
        if taken is not None:
            assert taken.values["port"] == "8082"
            return
        await drawn(pilot)
        done = app.last(Editor.Done)
        assert isinstance(done, Editor.Done) and "port=8082" in done.statement


async def test_typing_replaces_a_proposed_value() -> None:
    config = configured("primitive vip IPaddr2 params ip=192.0.2.9")
    async with stage(new_form(config, DESK, "ocf:hashell:webserver")) as (app, pilot):
        address = app.row("listenaddress").query_one(FieldInput)
        assert address.value == "192.0.2.9"
        address.focus()
        await press(pilot, *"192.0.2.10")
        assert address.value == "192.0.2.10"


async def test_value_is_validated_while_typing() -> None:
    async with stage(new_form(configured(), DESK, "IPaddr2")) as (app, pilot):
        await press(pilot, "down", *"192.0.2.9", "down", "down", *"abc")
        assert app.field == "cidr_netmask" and app.row("cidr_netmask").has_class("wrong")
        changed, explained = app.last(Editor.Changed), app.last(Editor.Explained)
        assert isinstance(changed, Editor.Changed) and isinstance(explained, Editor.Explained)
        assert changed.statement is None
        assert "cannot be 'abc'" in explained.text
        await press(pilot, *["backspace"] * 3, *"24")
        changed = app.last(Editor.Changed)
        assert isinstance(changed, Editor.Changed) and "cidr_netmask=24" in (changed.statement or "")


async def test_incomplete_address_is_marked_only_after_leaving_the_field() -> None:
    async with stage(new_form(configured(), DESK, "IPaddr2")) as (app, pilot):
        await press(pilot, "down", *"192.0.2")
        explained = app.last(Editor.Explained)
        assert isinstance(explained, Editor.Explained) and "cannot be" not in explained.text
        assert not app.row("ip").has_class("wrong")
        await press(pilot, "down")
        assert app.row("ip").has_class("wrong")


async def test_choices_are_listed_by_space_and_by_the_mouse() -> None:
    async with stage(new_form(configured(), DESK, "property")) as (app, pilot):
        assert app.field == "no-quorum-policy"
        await press(pilot, "space", *"fre", "enter")
        assert app.view.values["no-quorum-policy"] == "freeze"
        await pilot.click(app.row("maintenance-mode").query_one(".choose"))
        await until(pilot, lambda: isinstance(app.screen, PickList))
        await press(pilot, "enter")
        assert app.view.values["maintenance-mode"] == "true"


async def test_space_opens_choices_only_in_fields_that_have_them() -> None:
    async with stage(new_form(configured(), DESK, "ocf:heartbeat:apache")) as (app, pilot):
        while app.field != "configfile":
            await press(pilot, "down")
        assert "Choices" not in app.view.keys
        await press(pilot, "space")
        assert not app.view.is_typed and app.screen.focused is app.row("configfile").query_one(FieldInput)
    async with stage(new_form(configured(), DESK, "property")) as (app, _):
        assert "Space Choices" in app.view.keys


async def test_arrow_keys_scroll_through_a_form_longer_than_the_screen() -> None:
    async with stage(new_form(configured(), DESK, "property")) as (app, pilot):
        for fold in list(app.query(Fold)):
            await drawn(pilot)
            fold.action_unfold()
        await until(pilot, lambda: not app.query(Fold))
        rows = list(app.query(FieldRow))
        assert len(rows) > app.size.height
        rows[0].query_one(FieldInput).focus()
        await press(pilot, "down", "down", "pagedown", "up")
        assert app.field == rows[9].field.key


async def test_duplicate_id_is_reported_while_typing() -> None:
    async with stage(new_form(configured("primitive vip Dummy"), DESK, "IPaddr2")) as (app, pilot):
        await press(pilot, "down", *"192.0.2.9", "up", *"vip")
        changed, explained = app.last(Editor.Changed), app.last(Editor.Explained)
        assert isinstance(changed, Editor.Changed) and isinstance(explained, Editor.Explained)
        assert changed.statement is None and "vip already exists" in explained.text
        await press(pilot, "2")
        explained = app.last(Editor.Explained)
        assert isinstance(explained, Editor.Explained) and explained.text.startswith("the object's name")


async def test_text_that_does_not_fit_ends_with_an_ellipsis() -> None:
    form = new_form(configured(), DESK, "wizard:postgresql")
    async with stage(form, (24, 24)) as (app, _):
        about = str(app.query_one("#form-about", Static).render())
        assert about.endswith(" …") and len(about.splitlines()) == 3 and form.about.startswith(about.split("\n")[0])


async def test_several_members_are_chosen_in_sequence() -> None:
    config = configured("primitive a Dummy\nprimitive b Dummy\nprimitive c Dummy")
    async with stage(new_form(config, DESK, "group")) as (app, pilot):
        await press(pilot, "down")
        await press(pilot, "space", "c", "enter", "space", "enter")
        assert app.view.values["members"] == "c a"
        await press(pilot, "ctrl+u", "space", "space", "down", "down", "space", "enter")
        assert app.view.values["members"] == "a c"


async def test_collapsed_section_opens_by_key_and_mouse() -> None:
    config = configured("primitive vip IPaddr2 params ip=192.0.2.9 op monitor interval=10s timeout=20s")
    async with stage(form_of(config, DESK, "vip")) as (app, pilot):
        fold = next(fold for fold in app.query(Fold) if fold.section.title == "operations")
        fold.focus()
        await drawn(pilot)
        await press(pilot, "enter", *["backspace"] * 3, *"30s")
        assert app.field == "op monitor.interval" and app.view.values[app.field] == "30s"
        assert "failures are not detected" in " ".join(str(app.query_one("#form-text", Static).render()).split())
        await pilot.click(next(iter(app.query(Fold))))
        await until(pilot, lambda: not any(fold.section.title == "more" for fold in app.query(Fold)))
        await press(pilot, "escape")
        assert app.last(Editor.Left) is not None


async def test_navigation_alone_posts_no_change() -> None:
    async with stage(form_of(configured("primitive a Dummy"), DESK, "a")) as (app, pilot):
        await press(pilot, "down", "up")
        assert app.last(Editor.Changed) is None


async def test_a_value_of_several_lines_stays_as_it_is() -> None:
    config = configured("primitive a Dummy params fake=x")
    pair = config.get("a").find("instance_attributes/nvpair")
    assert pair is not None
    pair.set("value", "one\ntwo\tthree")
    async with stage(form_of(config, DESK, "a")) as (app, pilot):
        await press(pilot, "down", "up", "enter")
        done = app.last(Editor.Done)
        assert app.view.values["fake"] == "one\ntwo\tthree" and isinstance(done, Editor.Done)
        assert done.statement == config.text_of(config.get("a"), config.style(reveal=True))


async def test_secrets_are_hidden() -> None:
    async with stage(new_form(configured(), DESK, "stonith:fence_ipmilan")) as (app, _):
        assert [row.field.key for row in app.query(FieldRow) if row.query_one(FieldInput).password] == ["password"]


async def test_secrets_of_custom_agents_are_hidden() -> None:
    config = configured('primitive a Dummy params fake="db://u:Hush@h" api_token=Hush rack=7')
    async with stage(form_of(config, DESK, "a")) as (app, _):
        hidden = [row.field.key for row in app.query(FieldRow) if row.query_one(FieldInput).password]
        assert sorted(hidden) == ["api_token", "fake"]


def test_its_picture(snap_compare: Callable[..., bool]) -> None:
    async def fill(pilot: Pilot[None]) -> None:
        await press(pilot, "down", *"192.0.2.9", "down", "down", *"abc", "down")  # to where no cursor blinks
        await drawn(pilot)

    assert snap_compare(Stage(new_form(configured(), DESK, "IPaddr2")), terminal_size=(80, 24), run_before=fill)


async def test_key_hints_name_enter_and_tab_and_fit_the_screen() -> None:
    async with stage(new_form(configured(), DESK, "wizard:postgresql")) as (app, pilot):
        assert app.view.keys.startswith("Enter Done  Tab Next field") and len(KEYS.format("Space Choices  ")) <= 78
        await press(pilot, "tab")
        assert app.field == "device"
