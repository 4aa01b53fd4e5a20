"""Editing constraints with the keyboard."""

from __future__ import annotations

import pytest
from textual.widgets import OptionList, Static

from hashell.authoring.forms.constraints.sentence import MORE, load_sentence, new_sentence
from hashell.grammar.configuration import Configuration
from hashell.tui.config_editor.constraint_editor import ConstraintEditor
from hashell.tui.config_editor.object_editor import Editor
from tests.grammar.constraint_text.constraints import configured
from tests.tui.config_editor.alone import alone
from tests.tui.stage import press

TEXT = """\
node 1: node1 attributes site=berlin
node 2: node2 attributes site=paris
primitive web Dummy
primitive app Dummy
primitive db Dummy
colocation web-with-db inf: web db
"""


@pytest.fixture
def config() -> Configuration:
    return configured(TEXT)


async def test_constraint_is_created_by_typing_and_choosing(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        assert view.slot == "relation", "what kind of rule it is comes first"
        await press(pilot, "enter", "a", "p", "enter")
        assert app.last(Editor.Changed).statement == "colocation web-with-app inf: web app"
        await press(pilot, "f10")
        assert app.last(Editor.Done).statement == "colocation web-with-app inf: web app"


async def test_tab_moves_to_a_slot_and_typing_changes_it(config: Configuration) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    view = ConstraintEditor(rule)
    async with alone(view) as (app, pilot):
        await press(pilot, "tab")
        assert view.slot == "relation"
        await press(pilot, "a", "f", "t", "enter")
        assert app.last(Editor.Changed).statement == "order web-with-db db web"
        await press(pilot, "escape")
        assert app.last(Editor.Left)


async def test_sentence_is_extended_only_on_request(config: Configuration) -> None:
    for keys, goes_on in ((["enter"], False), (["down", "enter"], True)):
        view = ConstraintEditor(new_sentence(config, "web"))
        async with alone(view) as (app, pilot):
            await press(pilot, "enter", "a", "p", "enter")
            while view.slot != MORE:
                await press(pilot, "left")
            before = dict(view.sentence.values)
            assert "nothing more" in str(app.query_one(OptionList).get_option_at_index(0).prompt)
            await press(pilot, *keys)
            assert (view.sentence.values != before) is goes_on


async def test_space_selects_several_resources(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        await press(pilot, "enter", "a", "p", "space", "down", "space", "enter")
        assert app.last(Editor.Changed).statement == "colocation web-with-app inf: web app db"
        while view.slot != "2.resources":
            await press(pilot, "left")
        await press(pilot, "space", "enter")
        assert view.sentence.values["2.resources"] == "db"


async def test_node_slot_accepts_only_one_node(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        while view.field is None or view.field.kind != "resources":
            await press(pilot, "right")
        assert "Space Several" in view.keys
        while view.slot != "relation":
            await press(pilot, "right")
        await press(pilot, *"never", "enter")
        assert view.slot == "where" and "Several" not in view.keys
        await press(pilot, "space")
        assert "A rule names one node" in str(view.query_one("#rule-fault", Static).render())


async def test_typed_score_is_accepted_even_if_not_listed(config: Configuration) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    view = ConstraintEditor(rule)
    async with alone(view) as (app, pilot):
        while view.slot != "points":
            await press(pilot, "right")
        await press(pilot, "2", "5", "0", "enter")
        assert app.last(Editor.Changed).statement == "colocation web-with-db 250: web db"
        while view.slot != "points":
            await press(pilot, "right")
        await press(pilot, "enter")
        assert view.sentence.values["points"] == "250", "what is not in the list stays, too"
        while view.slot != "points":
            await press(pilot, "right")
        await press(pilot, "1", "down", "enter")
        assert view.sentence.values["points"] == "1000"


async def test_invalid_value_shows_a_message_and_blocks_completion(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        await press(pilot, "enter", "x", "y", "enter")
        assert view.slot == "2.resources"
        assert "cannot be 'xy'" in str(view.query_one("#rule-fault").render())
        await press(pilot, "z")
        assert view.typed == "z", "one begins anew"
        await press(pilot, "ctrl+u", "x", "tab")
        assert view.slot == "2.resources"
        await press(pilot, "tab")
        assert view.slot != "2.resources", "and is kept from nothing"
        await press(pilot, "f10")
        assert not any(isinstance(message, Editor.Done) for message in app.posted)


async def test_enter_accepts_the_choice_and_then_the_constraint(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        await press(pilot, "enter", "a", "p", "enter", "enter", "enter")
        assert app.last(Editor.Done).statement == "colocation web-with-app inf: web app"


async def test_moving_between_slots_changes_nothing(config: Configuration) -> None:
    empty = ConstraintEditor(new_sentence(config, "web"))
    async with alone(empty) as (_, pilot):
        for _ in empty.slots:
            await press(pilot, "shift+tab")
        assert not empty.is_typed
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    view = ConstraintEditor(rule)
    async with alone(view) as (_, pilot):
        while view.slot != "more":
            await press(pilot, "tab")
        await press(pilot, "enter")
        assert view.slot == "take" and not view.is_typed


@pytest.mark.parametrize("key", ["backspace", "delete"])
async def test_cleared_optional_slot_is_removed(config: Configuration, key: str) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (app, pilot):
        await press(pilot, "enter", "a", "p", "enter")
        while view.slot != "more":
            await press(pilot, "tab")
        await press(pilot, "down", "enter", "d", "b", "enter")
        assert view.sentence.values["3.resources"] == "db"
        while view.slot != "3.resources":
            await press(pilot, "tab")
        await press(pilot, key, key, "tab")
        assert app.last(Editor.Changed).statement == "colocation web-with-app inf: web app"


async def test_selected_values_are_kept_on_tab_and_deleted_one_by_one(config: Configuration) -> None:
    view = ConstraintEditor(new_sentence(config, "web"))
    async with alone(view) as (_, pilot):
        await press(pilot, "enter", "a", "p", "space", "down", "space", "tab", "shift+tab")
        assert view.sentence.values["2.resources"] == "app db"
        await press(pilot, "backspace", "tab")
        assert view.sentence.values["2.resources"] == "app"


async def test_common_constraint_kinds_fit_one_line_each_in_a_small_terminal(config: Configuration) -> None:
    async with alone(ConstraintEditor(new_sentence(config, "web"))) as (app, _):
        kinds = [str(option.prompt) for option in app.query_one(OptionList).options][:6]
        assert kinds[0] == "runs with another resource, on the same node"
        assert max(map(len, kinds)) <= 46, "what is left of 80 columns beside the tree"
