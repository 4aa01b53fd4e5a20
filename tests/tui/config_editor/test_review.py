"""The commit review handles concurrent changes, lost nodes and the progress of its own commit."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import etree
from textual.widgets import Static

from hashell.client.diagnostics import NotConnected, failed
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import pretty
from hashell.tui.app import Monitor
from hashell.tui.config_editor import review
from hashell.tui.config_editor.conflict_dialog import ConflictDialog
from hashell.tui.config_editor.file_dialog import saved_message
from hashell.tui.config_editor.review import Review, new_problems
from hashell.tui.config_editor.scheduler_preview import SimulationProcess
from hashell.tui.config_editor.screen import Studio
from hashell.tui.config_editor.tree import ConfigurationTree
from hashell.tui.draft.draft import Draft
from hashell.tui.screens.commit_confirm import TOO_LATE, PendingRollback
from tests.status.clusters import cluster
from tests.support.patience import DEADLINE
from tests.tui.config_editor.alone import alone
from tests.tui.config_editor.desk import cib_file, monitor, said, shown, studio, write
from tests.tui.stage import press, until
from tests.tui.wayback import Guarded


def becomes(path: Path, old: str, new: str, epoch: int = 8) -> None:
    """Change the CIB file as another user would."""
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new).replace('epoch="7"', f'epoch="{epoch}"'))


@pytest.mark.parametrize(("key", "interval"), [("m", "33s"), ("t", "22s")])
async def test_conflict_is_resolved_in_the_review(tmp_path: Path, key: str, interval: str) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        text = "primitive db ocf:pacemaker:Dummy op monitor interval=33s timeout=20s"
        await screen.change(lambda draft: draft.put(text, "db"))
        becomes(path, 'id="db-m" name="monitor" interval="10s"', 'id="db-m" name="monitor" interval="22s"')
        await until(pilot, lambda: "another user has also changed db" in said(screen, "studio-header"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: isinstance(app.screen, ConflictDialog))
        assert "interval=22s" in shown(app) and "interval=33s" in shown(app)
        await press(pilot, key)
        await until(pilot, lambda: isinstance(app.screen, Review) and "What would happen" in shown(app))
        if key == "m":
            await press(pilot, "y")
            await until(pilot, lambda: isinstance(app.screen, Studio))
        assert f'interval="{interval}"' in path.read_text()


async def test_conflict_found_at_commit_opens_the_conflict_dialog(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        text = "primitive db ocf:pacemaker:Dummy op monitor interval=33s timeout=20s"
        await screen.change(lambda draft: draft.put(text, "db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        becomes(path, 'id="db-m" name="monitor" interval="10s"', 'id="db-m" name="monitor" interval="22s"')
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, ConflictDialog))
        await press(pilot, "escape")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert screen.desk.picture.changed, "who does not decide keeps his draft"


async def test_review_includes_a_change_that_has_just_arrived(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashell.tui.config_editor.screen.FOLLOW_SECONDS", DEADLINE)
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        await studio(app, pilot)
        await write(app, pilot, "primitive mine ocf:pacemaker:Dummy")
        becomes(path, 'id="db-m" name="monitor" interval="10s"', 'id="db-m" name="monitor" interval="22s"')
        await until(pilot, lambda: app.view.live.cib.get("epoch") == "8")
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "y Save" in shown(app))
        await press(pilot, "y")
        await until(pilot, lambda: all(worker.group != "commit" for worker in app.workers))
        assert 'id="mine"' in path.read_text() and 'interval="22s"' in path.read_text()


async def test_id_that_has_just_been_deleted_can_be_reused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashell.tui.config_editor.screen.FOLLOW_SECONDS", DEADLINE)
    path = cib_file(tmp_path)
    old = '<primitive id="old" class="ocf" provider="pacemaker" type="Dummy"/>'
    becomes(path, "</resources>", f"{old}</resources>", epoch=7)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        becomes(path, old, "")
        await until(pilot, lambda: app.view.live.cib.get("epoch") == "8")
        await write(app, pilot, "primitive old ocf:pacemaker:Dummy")
        assert screen.desk.picture.changed


async def test_commit_is_retried_after_a_lost_connection(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = cib_file(tmp_path)
    commit, tries = Draft.commit, []

    def lost_at_first(draft: Draft, *, force: bool = False, **_: object) -> list[str]:
        tries.append(force)
        if len(tries) == 1:
            raise HashellError(NotConnected(where="node node1"))
        return commit(draft, force=force)

    monkeypatch.setattr(Draft, "commit", lost_at_first)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "does not answer: trying the next" in said(app.screen, "review-state"))
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert len(tries) == 2 and etree.parse(path).find(".//primitive[@id='db']") is None


@pytest.mark.parametrize("by_ssh", [False, True])
async def test_draft_is_kept_when_no_node_answers(
    by_ssh: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def lost(draft: Draft, *, force: bool = False, **_: object) -> list[str]:
        raise HashellError(NotConnected(where="node node1"))

    monkeypatch.setattr(Draft, "commit", lost)
    monkeypatch.setattr(review, "_FAILOVER_TIMEOUT", 0.0)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        if by_ssh:
            app.view.watched = replace(app.view.watched, source=None)
        await press(pilot, "y")
        await until(pilot, lambda: "The draft stays" in said(app.screen, "review-state"))
        assert ("over ssh is read-only" in said(app.screen, "review-state")) is by_ssh
        assert "--embedded" not in shown(app) and screen.desk.picture.changed


async def test_commit_to_a_frozen_node_keeps_the_draft_and_can_be_retried(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    commit, tries, broken_off = Draft.commit, [], threading.Event()

    def frozen_at_first(draft: Draft, *, force: bool = False, **_: object) -> list[str]:
        tries.append(force)
        if len(tries) == 1:
            broken_off.wait()
            raise HashellError(NotConnected(where="node node1"))
        return commit(draft, force=force)

    monkeypatch.setattr(Draft, "commit", frozen_at_first)
    monkeypatch.setattr(Draft, "break_off", lambda draft: broken_off.set())
    monkeypatch.setattr(review, "_FAILOVER_TIMEOUT", 0.0)
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        app.view.trouble = "the cluster does not answer"
        await press(pilot, "y")
        await until(pilot, lambda: "The draft stays" in said(app.screen, "review-state"))
        app.view.trouble = ""
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert '<primitive id="db"' not in path.read_text()


async def test_committed_draft_is_not_offered_again_and_its_outcome_is_updated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wrong, states = ["db is not running"], []

    async def settled(*_: object) -> list[str]:
        states.append(said(app.screen, "review-state"))
        return wrong

    monkeypatch.setattr(review, "wait_for_commit", settled)
    monkeypatch.setattr(review, "new_problems", lambda before, after: list(wrong))
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "db is not running" in said(app.screen, "review-state"))
        assert states == [""], "what is saved is not being saved any more"
        assert said(app.screen, "review-title").startswith("Saved") and "y Save " not in said(app.screen, "review-keys")
        wrong.clear()
        app.view.came(replace(app.view.live, cib=deepcopy(app.view.live.cib)))
        await until(pilot, lambda: "The change is applied." in said(app.screen, "review-state"))
        await press(pilot, "escape", "ctrl+z")
        await until(pilot, lambda: any("press Esc z" in n.message for n in app._notifications))


async def test_review_keeps_waiting_while_a_busy_cluster_does_not_answer(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    goes_on = asyncio.Event()

    async def settled(*_: object) -> list[str]:
        await goes_on.wait()
        return []

    monkeypatch.setattr(review, "wait_for_commit", settled)
    monkeypatch.setattr(review, "_FAILOVER_TIMEOUT", 0.0)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: said(app.screen, "review-title").startswith("Saved"))
        app.view.trouble = "the cluster does not answer"
        await until(pilot, lambda: "did not answer" in said(app.screen, "review-state"))
        assert "no cluster is running" not in said(app.screen, "review-state")
        app.view.trouble = ""
        goes_on.set()
        await until(pilot, lambda: isinstance(app.screen, Studio))


async def test_node_lost_during_the_review_updates_it(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path, size=(120, 40)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("web"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        before = said(app.screen, "review-text")
        away = 'uname="node2" in_ccm="false" crmd="offline" join="down"'
        becomes(path, 'uname="node2" in_ccm="true" crmd="online" join="member"', away)
        await until(pilot, lambda: said(app.screen, "review-text") != before)
        await press(pilot, "escape")
        await until(pilot, lambda: "node2 offline" in said(screen, "studio-header") and "node2  OFFLINE" in shown(app))


async def test_draft_is_restored_in_the_next_session(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "escape", "q", "y")
        await until(pilot, lambda: not app.is_running)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await until(pilot, lambda: "db -" in shown(app))
        assert any("Your draft from the last session" in n.message for n in app._notifications)
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: not screen.desk.picture.changed)


async def test_draft_is_autosaved_and_removed_when_undone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    drafts = tmp_path / "state/hashell/drafts"
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        # The hidden file of an atomic write can vanish at any time.
        await until(pilot, lambda: any("db" in path.read_text() for path in drafts.glob("[!.]*")))
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: not list(drafts.iterdir()))


async def test_pending_rollback_stays_when_the_cluster_stops_answering(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    back = Guarded()

    async def arm(screen: Review, *_: object) -> None:
        screen._back = PendingRollback(back, "")  # type: ignore[arg-type]

    async def settled(*_: object) -> list[str]:
        raise failed("the connection is lost", "")

    monkeypatch.setattr(Review, "_arm", arm)
    monkeypatch.setattr(review, "wait_for_commit", settled)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await write(app, pilot, "primitive one ocf:pacemaker:Dummy op monitor interval=10s")
        await until(pilot, lambda: bool(screen.desk.picture.changed))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: isinstance(app.screen, Review) and "one" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "the connection is lost" in said(app.screen, "review-state"))
        assert not back.kept
        back.late = True
        await press(pilot, "enter")
        await until(pilot, lambda: TOO_LATE in [one.message for one in app._notifications])
        assert isinstance(app.screen, Review) and not back.kept
        back.late = False
        await press(pilot, "enter")
        await until(pilot, lambda: back.kept and isinstance(app.screen, Studio))


async def test_rolled_back_change_is_not_reported_as_applied(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    back, at_rest = Guarded(), asyncio.Event()
    back.over = True

    async def arm(screen: Review, *_: object) -> None:
        screen._back = PendingRollback(back, "")  # type: ignore[arg-type]

    async def settled(_source: object, _before: object, tell: Callable[[str], None]) -> list[str]:
        await at_rest.wait()
        tell("starting one")
        return []

    monkeypatch.setattr(Review, "_arm", arm)
    monkeypatch.setattr(review, "wait_for_commit", settled)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: said(app.screen, "review-title").startswith("Saved"))
        asked = app.screen
        assert isinstance(asked, Review)
        asked._count_down()
        at_rest.set()
        await until(pilot, lambda: not asked._busy)
        assert app.screen is asked and "it was rolled back" in said(asked, "review-state")
        path = tmp_path / "cib.xml"
        path.write_text(pretty(cluster(www_failed=True)).replace('epoch="7"', 'epoch="20"'))
        await until(pilot, lambda: "www failed on node1" in said(asked, "review-state"))
        assert "it was rolled back" in said(asked, "review-state") and "z there" not in said(asked, "review-state")


async def test_commit_is_refused_until_the_preview_is_shown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    ready, plan = asyncio.Event(), SimulationProcess.forecast

    async def slow(engine: SimulationProcess, *question: object) -> object:
        await ready.wait()
        return await plan(engine, *question)  # type: ignore[arg-type]

    monkeypatch.setattr(SimulationProcess, "forecast", slow)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, "d")
        await until(pilot, lambda: bool(screen.desk.picture.changed))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: isinstance(app.screen, Review))
        assert not {"y Save", "w Lose"} & set(said(app.screen, "review-keys").split("  "))
        for key in ("w", "y"):
            app.screen.query_one("#review-state", Static).update("")
            await press(pilot, key)
            await until(pilot, lambda: "wait for the preview" in said(app.screen, "review-state"))
        ready.set()
        await until(pilot, lambda: "y Save" in said(app.screen, "review-keys"))


async def test_committed_plan_is_the_one_on_the_screen(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    ready, plan, path = asyncio.Event(), SimulationProcess.forecast, cib_file(tmp_path)
    ready.set()

    async def slow(engine: SimulationProcess, *question: object) -> object:
        await ready.wait()
        return await plan(engine, *question)  # type: ignore[arg-type]

    monkeypatch.setattr(SimulationProcess, "forecast", slow)
    told, notify = [], Monitor.notify
    monkeypatch.setattr(Monitor, "notify", lambda app, text, **how: (told.append(text), notify(app, text, **how)))
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.put("location mine db -inf: node2"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "y Save" in said(app.screen, "review-keys"))
        ready.clear()
        becomes(path, 'id="web-with-disk"', 'id="web-near-disk"')
        await until(pilot, lambda: bool(screen.desk.picture.text("web-near-disk")))
        await press(pilot, "y")
        await until(pilot, lambda: "wait for the preview" in said(app.screen, "review-state"))
        assert '"mine"' not in path.read_text()
        ready.set()
        await until(pilot, lambda: "Another user has changed" in said(app.screen, "review-state"))
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert '"mine"' in path.read_text() and "web-near-disk" in path.read_text()
        assert f"saved: {path}" in told
        await press(pilot, "down")
        await until(pilot, lambda: not app._notifications)  # whoever goes on has read it


async def test_invalid_configuration_cannot_be_committed(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        theirs = '<rsc_colocation id="friend" score="INFINITY" rsc="www" with-rsc="db"/></constraints>'
        becomes(path, "</constraints>", theirs)
        await until(pilot, lambda: bool(screen.desk.picture.text("friend")))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "friend: resource db does not exist" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "Invalid configuration" in said(app.screen, "review-state"))
        assert isinstance(app.screen, Review) and "key d on friend" in said(app.screen, "review-state")


async def test_reference_to_an_unknown_node_is_committed_after_confirmation(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.put("location later db inf: node7"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "✗ later: referenced node node7 does not exist" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "despite errors" in shown(app))
        await press(pilot, "y")
        await until(pilot, lambda: isinstance(app.screen, Studio))
        assert 'node="node7"' in path.read_text()


async def test_failure_after_a_change_is_shown_while_its_confirmation_is_pending(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    wrong: list[str] = []

    async def arm(screen: Review, *_: object) -> None:
        screen._back = PendingRollback(Guarded(), "")  # type: ignore[arg-type]

    monkeypatch.setattr(Review, "_arm", arm)
    monkeypatch.setattr(review, "new_problems", lambda before, after: list(wrong))
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "What would happen" in said(app.screen, "review-text"))
        await press(pilot, "y")
        await until(pilot, lambda: "The change is applied." in said(app.screen, "review-state"))
        wrong.append("www is not running")
        app.view.came(replace(app.view.live, cib=deepcopy(app.view.live.cib)))
        await until(pilot, lambda: "www is not running" in said(app.screen, "review-state"))


def test_remedies_are_given_as_keys() -> None:
    *problems, keys = new_problems(cluster(), cluster(db_failed=True))
    assert "key c on db" in " ".join(problems) and "hashell" not in " ".join(problems)
    assert "keys work in the main view" in keys
    assert not new_problems(cluster(), cluster())


def test_saved_text_file_comes_with_the_command_to_load_it(tmp_path: Path) -> None:
    assert "`hashell configure load update web.crm`" in saved_message(tmp_path / "web.crm")
    assert saved_message(tmp_path / "cib.xml") == f"saved: {tmp_path / 'cib.xml'}"


async def test_tree_shows_no_empty_sections_before_it_is_loaded() -> None:
    tree = ConfigurationTree("tree")
    async with alone(tree):
        assert not tree.rows
        tree.fill([], lambda entry: entry.title)
        assert len(tree.rows) == 4
