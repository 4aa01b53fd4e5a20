"""The configuration view on a CIB file: editing by keyboard, feedback, and committing."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.sources import FileSource
from hashell.model.text.xml_format import parse
from hashell.tui.config_editor.fencing_page import FencingScreen
from hashell.tui.config_editor.file_dialog import FileDialog
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.key_bindings import COMMANDS
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.screen import Studio
from hashell.tui.config_editor.text_view import TextView
from hashell.tui.draft.store import DraftStore
from hashell.tui.history.screen import HistoryScreen
from hashell.tui.key_bindings import COMMANDS as OF_THE_BOARD
from hashell.tui.screens.cluster_list import ClusterList
from hashell.tui.screens.dialogs import Choose, Confirm
from hashell.tui.screens.pages import Page
from tests.support.patience import wait_until
from tests.tui.config_editor.desk import begin_text, cib_file, monitor, said, shown, studio
from tests.tui.stage import header, press, until


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def test_key_that_changes_the_cluster_has_no_other_meaning_in_other_views() -> None:
    changing = {command.key for command in OF_THE_BOARD if command.changes}
    for view in (Studio, HistoryScreen, ClusterList):
        assert not changing & {key for binding in view.BINDINGS for key in binding.key.split(",")}, view
    others = {command.key for command in OF_THE_BOARD if command.action != "review"}  # which is the same in both
    assert not {command.key for command in COMMANDS if command.changes} & others


async def test_draft_is_edited_reviewed_and_committed(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await begin_text(app, pilot)
        await press(pilot, *"primitive vip IPaddr2 ip=192.0.2.9 op monitor interval=10s")
        await until(pilot, lambda: "starts 1" in said(screen, "studio-plan"))
        await press(pilot, "enter")
        await until(pilot, lambda: "DRAFT 1 changed" in said(screen, "studio-header"))
        assert screen.outline.entry is not None and screen.outline.entry.id == "vip"
        assert "vip +" in shown(app)
        await press(pilot, "escape")
        await until(pilot, lambda: "DRAFT 1 changed" in header(app))
        assert "vip" not in path.read_text(), "nothing reaches the cluster before the review"
        assert "^S reviews it" in header(app)
        await press(pilot, "ctrl+s")
        await until(
            pilot, lambda: isinstance(app.screen, Review) and "+primitive vip" in said(app.screen, "review-text")
        )
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert etree.parse(path).find(".//primitive[@id='vip']") is not None
        await until(pilot, lambda: "DRAFT" not in said(app.screen, "studio-header"))


async def test_edit_key_opens_the_resource_selected_on_the_dashboard(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        app.grid().go_to("db")
        screen = await studio(app, pilot, "e")
        await until(pilot, lambda: screen.editor is not None)
        assert isinstance(screen.editor, FormView)
        await press(pilot, "escape", "v")
        await until(pilot, lambda: isinstance(screen.editor, TextView))
        assert isinstance(screen.editor, TextView) and screen.editor.area.text.startswith("primitive db ")
        await press(pilot, *" meta pri", "tab", *"10", "enter")
        await until(pilot, lambda: "db ~" in shown(app))
        assert "+    meta priority=10" in said(screen, "studio-text")
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: "db ~" not in shown(app))


async def test_secret_is_masked_while_its_object_is_edited(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await begin_text(app, pilot)
        await press(pilot, *'primitive p stonith:fence_ipmilan params password="Hush" ip=192.0.2.1')
        assert isinstance(screen.editor, TextView) and 'password="Hush" ip' in screen.editor.area.text
        await until(pilot, lambda: 'password="****"' in shown(app))
        assert "Hush" not in shown(app)


async def test_text_editor_completes_words_and_reports_errors(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await begin_text(app, pilot)
        await press(pilot, *"loc", "tab", *"here db inf: nod")
        assert isinstance(screen.editor, TextView)
        assert screen.editor.area.text == "location here db inf: nod"
        await press(pilot, "down", "tab")
        assert screen.editor.area.text == "location here db inf: node2 "
        await press(pilot, *"x ")
        await until(pilot, lambda: said(screen, "studio-about") != "")
        await press(pilot, "escape")
        await until(pilot, lambda: screen.editor is None)
        assert not screen.desk.picture.changed


async def test_deleting_a_resource_deletes_its_constraints(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d")
        await until(pilot, lambda: "DRAFT 3 changed" in said(screen, "studio-header"))
        assert "db -" in shown(app) and "- db needs the ticket" in shown(app)
        await until(pilot, lambda: "stops 1" in said(screen, "studio-plan"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: isinstance(app.screen, Review) and "No longer served: db" in shown(app))
        await press(pilot, "w")
        await until(pilot, lambda: isinstance(app.screen, Page) and "loss of node1" in shown(app))


async def test_leaving_with_a_draft_asks_first(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d")
        await until(pilot, lambda: bool(screen.desk.picture.changed))
        await press(pilot, "escape", "q")
        await until(pilot, lambda: "3 objects are changed and not committed" in shown(app))
        await press(pilot, "n")
        assert app.is_running


async def test_read_only_mode_shows_the_configuration_but_allows_no_edit(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path), read_only=True) as (app, pilot):
        await press(pilot, "e", "a")
        assert len(app.screen_stack) == 1
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d", "v", "a", "ctrl+s")
        assert screen.editor is None and not screen.desk.picture.changed and app.screen is screen
        assert "read-only" in said(screen, "studio-header")


async def test_concurrent_change_appears_at_once(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d")
        await until(pilot, lambda: bool(screen.desk.picture.changed))
        path.write_text(path.read_text().replace("web-with-disk", "web-near-disk").replace('epoch="7"', 'epoch="8"'))
        await until(pilot, lambda: bool(screen.desk.picture.text("web-near-disk")))
        assert "db -" in shown(app)


async def test_concurrent_change_appears_on_the_fencing_page(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        await studio(app, pilot)
        await press(pilot, "F")
        await until(pilot, lambda: "Fence devices by node" in shown(app))
        assert "Fencing is disabled" in shown(app)
        on = path.read_text().replace('"stonith-enabled" value="false"', '"stonith-enabled" value="true"')
        path.write_text(on.replace('epoch="7"', 'epoch="8"'))
        await until(pilot, lambda: "Nothing fences node1" in shown(app))


async def test_draft_is_saved_as_text_and_shown_as_commands(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d")
        await until(pilot, lambda: bool(screen.desk.picture.changed))
        await press(pilot, "L")
        await until(pilot, lambda: isinstance(app.screen, Page) and "configure delete --force db" in shown(app))
        await press(pilot, "escape", "W")
        await until(pilot, lambda: isinstance(app.screen, FileDialog))
        await press(pilot, "ctrl+u", *str(tmp_path / "lab.crm"), "enter")
        await until(pilot, lambda: (tmp_path / "lab.crm").exists())
        assert "primitive db" not in (tmp_path / "lab.crm").read_text()


@pytest.mark.parametrize("answer", ["y", "n"])
async def test_existing_file_is_overwritten_only_after_confirmation(tmp_path: Path, answer: str) -> None:
    notes = tmp_path / "lab.crm"
    notes.write_text("# notes of a year\n")
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        await studio(app, pilot)
        await press(pilot, "W")
        await until(pilot, lambda: isinstance(app.screen, FileDialog))
        await press(pilot, "ctrl+u", *str(notes), "enter")
        await until(pilot, lambda: isinstance(app.screen, Confirm))
        await press(pilot, answer)
        await until(pilot, lambda: isinstance(app.screen, Studio))
        if answer == "y":
            await until(pilot, lambda: "primitive db" in notes.read_text())
        assert ("notes" in notes.read_text()) is (answer == "n")


async def test_read_only_mode_writes_no_file(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path), read_only=True) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "W")
        assert app.screen is screen and any("read-only" in n.message for n in app._notifications)


async def test_draft_is_discarded_after_confirmation_and_can_be_restored(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await screen.change(lambda draft: draft.put("primitive aside ocf:pacemaker:Dummy"))
        assert screen.outline.go_to("aside")
        await press(pilot, "d")
        await until(pilot, lambda: screen.desk.picture.changed == 3)
        assert screen.outline.entry is not None and screen.outline.entry.section == "Services"
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: screen.outline.entry is not None and screen.outline.entry.id == "aside")
        await press(pilot, "ctrl+z")
        for answer in ("n", "y"):
            await press(pilot, "X")
            await until(pilot, lambda: "3 changed objects are reverted" in shown(app))
            assert screen.desk.picture.changed
            await press(pilot, answer)
        await until(pilot, lambda: not screen.desk.picture.changed)
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: screen.desk.picture.changed == 3)


async def test_fencing_page_returns_to_the_previous_view(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen))
        await press(pilot, "escape")
        await until(pilot, lambda: len(app.screen_stack) == 1)
        await studio(app, pilot)
        await press(pilot, "F")
        await until(pilot, lambda: isinstance(app.screen, FencingScreen))
        await press(pilot, "escape")
        await until(pilot, lambda: isinstance(app.screen, Studio))


async def test_draft_survives_a_terminal_hangup(tmp_path: Path) -> None:
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        os.kill(os.getpid(), signal.SIGHUP)
        await until(pilot, lambda: not app.is_running)
    # A real monitor's process waits for the thread that saves the draft before it exits.
    wait_until(lambda: DraftStore(FileSource(path)).waiting(parse(path.read_bytes())), "the saved draft")
    async with monitor(path) as (app, pilot):
        await studio(app, pilot)
        await until(pilot, lambda: "db -" in shown(app))


async def test_saved_file_is_loaded_into_the_draft(tmp_path: Path) -> None:
    (tmp_path / "lab.crm").write_text("primitive new ocf:pacemaker:Dummy\n")
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        for name in ("none.crm", "lab.crm"):
            if name == "lab.crm":
                await until(pilot, lambda: any("could not open" in n.message for n in app._notifications))
            await press(pilot, "O")
            await until(pilot, lambda: isinstance(app.screen, FileDialog))
            await press(pilot, "ctrl+u", *str(tmp_path / name), "enter")
        await until(pilot, lambda: screen.desk.picture.changed == 1)
        assert screen.outline.go_to("new") and screen.outline.go_to("db"), "what was there stays"
        assert "load update" in await screen.desk.do(lambda draft: draft.done[-1].command)
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: not screen.desk.picture.changed)


async def test_search_dialog_finds_an_object(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "colon", *"after-disk")
        await until(pilot, lambda: "rsc" in shown(app) or "web-after-disk" in shown(app))
        await press(pilot, "down", "enter")
        await until(pilot, lambda: screen.outline.entry is not None and screen.outline.entry.id == "web-after-disk")


async def test_wizard_is_found_filled_in_and_added_to_the_draft(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "a", *"postgres", "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await press(pilot, "enter", *"/dev/sdb1", "enter", *"192.0.2.9", "enter")
        await until(pilot, lambda: "DRAFT 4 changed" in said(screen, "studio-header"))
        assert screen.outline.entry is not None and screen.outline.entry.id.startswith("pgsql")


async def test_an_object_is_edited_by_its_form(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await press(pilot, "down", *["backspace"] * 20, *"192.0.2.77", "enter")
        await until(pilot, lambda: "ip ~" in shown(app))
        assert "192.0.2.77" in said(screen, "studio-text")


@pytest.mark.parametrize("key", ["m", "t"])
async def test_concurrent_change_to_an_open_form_needs_a_decision(key: str, tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        values = '<instance_attributes id="ip-instance_attributes"><nvpair id="v" name="ip" value="192.0.2.11"/>'
        theirs = path.read_text().replace('type="IPaddr2">', f'type="IPaddr2">{values}</instance_attributes>')
        path.write_text(theirs.replace('epoch="7"', 'epoch="8"'))
        await until(pilot, lambda: "another user has changed ip" in said(screen, "studio-header"))
        await press(pilot, "down", *["backspace"] * 20, *"192.0.2.77", "enter")
        await until(pilot, lambda: "- is their version" in shown(app) and "192.0.2.11" in shown(app))
        await press(pilot, key)
        await until(pilot, lambda: screen.editor is None)
        assert ("ip ~" in shown(app)) is (key == "m")
        assert ("192.0.2.77" if key == "m" else "192.0.2.11") in said(screen, "studio-text")


@pytest.mark.parametrize(("keys", "left"), [(("enter",), set()), (("down", "enter"), {"ip", "www"})])
async def test_deleting_a_group_asks_whether_to_delete_its_members(
    tmp_path: Path, keys: tuple[str, ...], left: set[str]
) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("web")
        await press(pilot, "d")
        await until(pilot, lambda: isinstance(app.screen, Choose))
        await press(pilot, *keys)
        await until(pilot, lambda: "web -" in shown(app))
        assert {
            entry.id for entry in screen.desk.picture.entries if entry.id in ("ip", "www") and entry.mark != "-"
        } == left


async def test_field_error_is_shown_in_the_error_colour(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await press(pilot, "down", *"x!")
        await until(pilot, lambda: said(screen, "studio-about").startswith("✗ ip"))
        (shown,) = (part for part in screen.query_one("#studio-about").render_line(0) if "✗" in part.text)
        assert shown.style is not None and shown.style.color == screen.styles_by_word["bad"].color
