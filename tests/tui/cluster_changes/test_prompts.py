"""Questions before a change: they say what will happen, wait for nothing, and `done` means done."""

from __future__ import annotations

import asyncio
import threading
import time
from typing import Any

import pytest
from lxml import etree
from textual.widgets import Label

from hashell.client.commit_confirm import UnconfirmedChange
from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource
from hashell.client.undo.change import change_between
from hashell.grammar.editable_cib import Cib
from hashell.operations.actions import Action
from hashell.settings import NodeSettings
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes import preview
from hashell.tui.cluster_changes.executor import ProgressCallback
from hashell.tui.cluster_changes.prompts import KEYS, prompt_for
from hashell.tui.draft.command_log import format_script
from hashell.tui.draft.draft import DRAFT_COMMIT_COMMAND
from hashell.tui.key_handlers import cluster_actions
from hashell.tui.screen_reader.commands import PROMPT_COMMANDS
from hashell.tui.screens import commit_confirm
from hashell.tui.screens.commit_confirm import TOO_LATE
from hashell.tui.screens.dialogs import Choose, Confirm, TypeName
from hashell.tui.screens.object_details import ObjectDetails
from tests.status.clusters import cluster
from tests.tui.stage import NOW, Stage, header, press, rows, text_of, until


def said(app: Monitor) -> str:
    """All that the open question says."""
    return "\n".join(str(label.render()) for label in app.screen.query(Label))


@pytest.mark.parametrize(
    ("row", "column", "keys", "effect"),
    [
        ("disk-clone", "", "T", "ip and www stop, too"),
        ("ip", "", "T", "www stops, too"),
        ("ip", "", "A", "then the stopped resources start again"),
        ("www", "", "T", "nothing else changes"),
        ("(nodes)", "node1", "s", "ip and www move to node2"),
        ("(nodes)", "node1", "f", "ip and www move to node2"),
        ("db", "", "c", "no service stops or moves"),
        ("db", "", "u", "no service stops or moves"),
        ("db", "node2", "M", "no service stops or moves"),
    ],
)
async def test_a_question_says_what_will_happen(row: str, column: str, keys: str, effect: str) -> None:
    async with Stage().open() as (app, pilot):
        assert app.grid().go_to(row, column)
        await press(pilot, keys)
        await until(pilot, lambda: effect in said(app))


def unchanged(cib: etree._Element) -> etree._Element:
    """With the digest of no parameters, so that nothing restarts for its definition."""
    for op in cib.iter("lrm_rsc_op"):
        op.set("op-digest", "f2317cad3d54cec5d7d7aa7d0bf35cf8")
    return cib


@pytest.mark.parametrize("keys", [("P",), ("m", "enter")])
async def test_a_primary_is_switched_to_the_node_under_the_cursor(keys: tuple[str, ...]) -> None:
    stage = Stage(unchanged(cluster()))
    async with stage.open() as (app, pilot):
        assert app.grid().go_to("disk-clone", "node3")
        await press(pilot, *keys)
        await until(pilot, lambda: "disk is promoted on node3" in said(app))
        await press(pilot, "y")
        await until(pilot, lambda: stage.operator.actions == [Action("move", "disk-clone", "node3")])


def test_who_promotes_is_told_where() -> None:
    cib = unchanged(cluster(web_on=0))
    demoted = Action("demote", "disk-clone").predict(cib)
    assert "disk is promoted on node1" in preview.forecast(Action("promote", "disk-clone"), demoted)


async def test_what_the_configuration_does_not_allow_is_not_asked_about() -> None:
    async with Stage().open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "P")
        await until(pilot, lambda: any("not a promotable resource" in each.message for each in app._notifications))
        assert len(app.screen_stack) == 1


async def test_a_question_waits_for_no_plan(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, computed = Stage(), threading.Event()

    def slow(*_: Any, **__: Any) -> list[str]:
        computed.wait(60)
        return ["web-server stops, too"]

    monkeypatch.setattr(preview, "forecast", slow)
    async with stage.open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "T")
        assert isinstance(app.screen, Confirm) and "predicting" in said(app)
        await press(pilot, "y")
        await until(pilot, lambda: bool(stage.operator.actions))
        await press(pilot, "T")
        computed.set()
        await until(pilot, lambda: "web-server stops, too" in said(app))


async def test_an_open_question_keeps_up_with_the_cluster() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        assert app.grid().go_to("(nodes)", "node1")
        await press(pilot, "s")
        await until(pilot, lambda: "ip and www move to node2" in said(app))
        stage.becomes(cluster(lost=2))
        await until(pilot, lambda: "The cluster has changed meanwhile" in said(app))
        assert "move to node2" not in said(app)


async def test_taking_back_a_draft_says_what_comes_back() -> None:
    stage, port = Stage(), "<cib><configuration><resources><primitive id='web'><instance_attributes id='i'>"
    port += (
        "<nvpair id='p' name='port' value='{}'/></instance_attributes></primitive></resources></configuration></cib>"
    )
    old, new = (etree.fromstring(port.format(number)) for number in (8080, 8081))
    stage.operator.changes.append(change_between(old, new, "1", NOW, DRAFT_COMMIT_COMMAND))
    async with stage.open() as (app, pilot):
        await press(pilot, "z")
        assert "Undo: web port=8081?" in said(app) and "Back to: web port=8080." in said(app)
        assert said(app).count("port=8081") == 1


async def test_done_is_said_when_it_is_done_and_progress_until_then(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, steps = Stage(), []

    async def carry_out(action: Action, tell: ProgressCallback, accepted=()) -> bool:
        tell("stop of db on node2")
        steps.append(header(app))
        if len(steps) > 1:
            raise failed("db did not stop: its stop on node2 failed", "key z undoes the change")
        return True

    monkeypatch.setattr(stage.operator, "carry_out", carry_out)
    async with stage.open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: any("done: Stop db" in n.message for n in app._notifications))
        assert "stop db: stop of db on node2" in steps[0] and "stop of db" not in header(app)
        await press(pilot, "T", "y")
        await until(pilot, lambda: any("its stop on node2 failed" in n.message for n in app._notifications))


async def test_a_command_that_cannot_be_taken_back_needs_the_name() -> None:
    stage = Stage(cluster(lost=3))
    async with stage.open() as (app, pilot):
        app.ask_and_run("node clearstate node3")
        await until(pilot, lambda: isinstance(app.screen, TypeName) and "really off" in said(app))
        await press(pilot, *"node3", "enter")
        await until(pilot, lambda: stage.operator.commands == ["node clearstate node3"])


async def test_what_only_tells_something_is_not_asked_about() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.ask_and_run("corosync status")
        await until(pilot, lambda: stage.operator.commands == ["corosync status"])


async def test_the_list_of_problems_offers_what_each_names() -> None:
    cib = cluster(lost=3)
    cib.set("have-quorum", "0")
    async with Stage(cib).open() as (app, pilot):
        app.grid().go_to("db")
        assert "(key 2 offers it)" in text_of(app, "#problems-line"), "true on whichever row"
        await press(pilot, "2")
        rows = [row for row in app.grid().rows if "(Enter offers it)" in row.cells[-1][0]]
        assert len(rows) > 1, "a node that is offline, and the quorum that is missing"
        for row in rows:
            app.grid().go_to(row.key)
            await press(pilot, "enter")
            await until(pilot, lambda: isinstance(app.screen, ObjectDetails))
            assert isinstance(app.screen, ObjectDetails) and f"`{app.screen.story.commands[0]}`" in row.cells[-1][0]
            await press(pilot, "escape")


async def test_the_fencing_view_answers_why_a_node_was_fenced() -> None:
    async with Stage().open() as (app, pilot):
        await press(pilot, "4", "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails))
        assert isinstance(app.screen, ObjectDetails) and app.screen.story.title == "Why was node3 fenced?"
        assert "requested by a user on node1, with stonith_admin" in app.screen.story.text()


@pytest.mark.parametrize("command", ["node status-attr node1 set load 3", "history show /etc/shadow", "fmt web.crm"])
async def test_who_may_only_look_runs_nothing_else(command: str) -> None:
    stage = Stage()
    async with stage.open(read_only=True) as (app, pilot):
        app.ask_and_run(command)
        await until(pilot, lambda: any("read-only" in n.message for n in app._notifications))
        app.ask_and_run("why db")
        await until(pilot, lambda: stage.operator.commands == ["why db"])


@pytest.mark.parametrize("read_only", [True, False])
async def test_what_a_command_says_has_no_passwords(monkeypatch: pytest.MonkeyPatch, read_only: bool) -> None:
    stage = Stage()

    async def run(command: str, tell: ProgressCallback | None, accepted=()) -> str:
        return '<nvpair name="password" value="sesame"/>'

    monkeypatch.setattr(stage.operator, "run", run)
    async with stage.open(read_only=read_only) as (app, pilot):
        app.ask_and_run("configure show xml")
        await until(pilot, lambda: any("nvpair" in n.message for n in app._notifications))
        assert not any("sesame" in n.message for n in app._notifications)


async def test_an_open_quote_is_a_mistake_of_who_types() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.ask_and_run("resource stop o'brien")
        await until(pilot, lambda: any("quotation" in n.message for n in app._notifications))


async def test_a_typed_secret_is_shown_nowhere() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.ask_and_run("configure primitive f stonith:fence_ipmilan params password=sesame")
        await until(pilot, lambda: isinstance(app.screen, Confirm))
        assert "password=******" in said(app)
        await press(pilot, "y")
        await until(pilot, lambda: bool(app.view.done) and any("done:" in n.message for n in app._notifications))
        assert "sesame" in stage.operator.commands[0]
        assert "sesame" not in "\n".join([*format_script(app.view.done), *(n.message for n in app._notifications)])


@pytest.mark.parametrize(("in_time", "says"), [(True, "kept"), (False, TOO_LATE)])
async def test_a_question_that_comes_by_itself_is_not_answered_by_what_is_being_typed(
    monkeypatch: pytest.MonkeyPatch, in_time: bool, says: str
) -> None:
    kept: list[UnconfirmedChange] = []
    come = asyncio.Event()

    async def waiting(settings: NodeSettings) -> list[UnconfirmedChange]:
        await come.wait()
        return [UnconfirmedChange("node2", "x", time.time() + 40)]

    async def keep(settings: NodeSettings, change: UnconfirmedChange) -> bool:
        kept.append(change)
        return in_time

    async def decision(*_: object) -> None:
        """Nobody has decided."""

    monkeypatch.setattr(cluster_actions, "list_unconfirmed", waiting)
    monkeypatch.setattr(cluster_actions, "confirm_change", keep)
    monkeypatch.setattr(commit_confirm, "read_decision", decision)
    async with Stage().open() as (app, pilot):
        app.run_worker(app.offer_pending_confirmations(LiveSource(NodeSettings())))
        await press(pilot, "slash", "m")
        come.set()
        await until(pilot, lambda: isinstance(app.screen, TypeName))
        await press(pilot, *"ysql", "enter")
        assert not kept and isinstance(app.screen, TypeName)
        await press(pilot, "ctrl+u", *"node2", "enter")
        await until(pilot, lambda: bool(kept) and [one.message for one in app._notifications] == [says])


async def test_a_node_is_chosen_by_typing_its_name() -> None:
    async with Stage().open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "b", *"nodex", "enter")
        assert isinstance(app.screen, Choose), "no other one is taken for it"
        await press(pilot, "backspace", "3", "enter")
        await until(pilot, lambda: isinstance(app.screen, Confirm))
        assert "from node3" in said(app)


def left_alone(*actions: Action) -> Stage:
    """A cluster after these actions."""
    cib = Cib(cluster())
    for action in actions:
        action.edit(cib)
    return Stage(cib.root)


@pytest.mark.parametrize(("row", "column"), [("db", ""), ("(nodes)", "node1"), ("(nodes)", "")])
async def test_in_maintenance_what_ends_it_is_offered_wherever_one_is(row: str, column: str) -> None:
    async with left_alone(Action("maintenance-on", "")).open() as (app, pilot):
        assert "nothing is monitored" in text_of(app, "#problems-line")
        assert app.grid().go_to(row, column)
        await press(pilot, "M")
        assert "End maintenance mode for the whole cluster?" in said(app)


async def test_of_a_node_in_maintenance_the_node_is_managed_again() -> None:
    async with left_alone(Action("node-maintenance", "node2")).open() as (app, pilot):
        assert app.grid().go_to("db")
        await press(pilot, "M")
        assert "End maintenance mode for node2?" in said(app)


async def test_standby_ends_also_where_a_node_is_in_maintenance_as_well() -> None:
    stage = left_alone(Action("node-maintenance", "node2"), Action("standby", "node2"))
    async with stage.open() as (app, pilot):
        assert "maintenance standby" in rows(app)["(nodes)"]
        assert app.grid().go_to("(nodes)", "node2")
        await press(pilot, "s")
        assert "Bring node2 back online?" in said(app)


@pytest.mark.parametrize(
    ("command", "asks", "warns"),
    [
        ("site ticket grant paris", Confirm, "whether another site still holds it"),
        ("cluster stop --all", TypeName, "affects all nodes"),
    ],
)
async def test_a_typed_command_warns_as_its_key_or_the_shell_does(
    command: str, asks: type[Confirm | TypeName], warns: str
) -> None:
    async with Stage().open() as (app, pilot):
        app.ask_and_run(command)
        await until(pilot, lambda: isinstance(app.screen, asks))
        assert warns in said(app)


def test_who_ends_maintenance_hears_what_becomes_of_what_was_stopped_by_hand() -> None:
    action = Action("node-ready", "node3")
    for called, word in ((KEYS, "unless you use r first"), (PROMPT_COMMANDS, "unless you use refresh first")):
        question, effect = prompt_for(action, called)
        assert question == "End maintenance mode for node3?" and "count as failed" in effect and word in effect


MAINTENANCE_WITHOUT_FENCING = """<cluster_property_set id="risky">
<nvpair id="risky-maintenance" name="maintenance-mode" value="true"/>
<nvpair id="risky-fencing" name="stonith-enabled" value="false"/></cluster_property_set>"""


async def test_confirmation_accepts_the_risk_that_the_question_names() -> None:
    cib, accepted_risks = cluster(), []
    cib.find("configuration/crm_config").append(etree.fromstring(MAINTENANCE_WITHOUT_FENCING))
    for pair in cib.xpath("//cluster_property_set[@id!='risky']/nvpair[@name='stonith-enabled']"):
        pair.getparent().remove(pair)
    for state in cib.xpath("status/node_state[@uname='node1']"):
        state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})
    stage = Stage(cib)

    async def carry_out(action: Action, tell: ProgressCallback, accepted=()) -> bool:
        accepted_risks.extend(accepted)
        return False

    stage.operator.carry_out = carry_out
    async with stage.open() as (app, pilot):
        app.ask(Action("maintenance-off", ""))
        await until(pilot, lambda: "double-start" in said(app))
        await press(pilot, "y")
        await until(pilot, lambda: accepted_risks == ["double-start"])
