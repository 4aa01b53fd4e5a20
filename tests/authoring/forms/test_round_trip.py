"""Forms lose nothing of any object in the examples, the language cases and the scheduler cases."""

from __future__ import annotations

import copy
from collections.abc import Iterator

import pytest
from lxml import etree

from hashell.authoring.forms.factory import form_of
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.tui.draft.draft import put_statements
from tests.authoring.forms.desk import DESK, PARSER, configured
from tests.conformance.crm_vectors import load
from tests.conformance.scheduler_runner import cases_dir
from tests.support.examples import CONFIGURATIONS

CASES = cases_dir() / "xml"
#: A field that every object of a kind has, and a value that it never has.
_EDITS = {
    "property": ("cluster-delay", "61s"),
    "rsc_defaults": ("clone-node-max", "61"),
    "op_defaults": ("start-delay", "61s"),
}
_WITHOUT = ("location", "colocation", "order", "rsc_ticket", "user")


def _parsed(text: str) -> Configuration:
    return Configuration(etree.fromstring(text.encode(), etree.XMLParser(remove_blank_text=True)), DESK, PARSER)


def _examples() -> Iterator[tuple[str, Configuration]]:
    for path in CONFIGURATIONS:
        yield path.stem, configured(path.read_text())


def _recorded() -> Iterator[tuple[str, Configuration]]:
    for name, case in load().items():
        if case.get("cib.xml"):
            yield name, _parsed(case["cib.xml"])


def _scheduled() -> Iterator[tuple[str, Configuration]]:
    for path in sorted(CASES.glob("*.xml"))[::8]:
        yield path.stem, _parsed(path.read_text())


def _objects(config: Configuration) -> list[etree._Element]:
    return [element for element in config.objects() if keyword_of(element) not in _WITHOUT]


def _faithful(config: Configuration, name: str) -> str:
    """Return how an object's form misrepresents it or changes other parts on an edit, or '' if it does not."""
    element = config.get(name)
    form = form_of(config, DESK, name)
    if form.statement(form.values) != config.text_of(element, config.style(reveal=True)):
        return "says something else"
    key, value = _EDITS.get(keyword_of(element), ("description", "by the form"))
    if key not in form.values or form.values[key]:
        return ""
    after = Configuration(copy.deepcopy(config.root), DESK, PARSER)
    put_statements(after, PARSER.parse_text(form.statement({key: value})).check(), name)
    edited = after.get(name)
    if key == "description" and edited.attrib.pop(key) != value:
        return "the edit is lost"
    for pair in edited.findall("nvpair"):
        if pair.get("name") == key and pair.get("value") == value:
            edited.remove(pair)
    one, other = (_plain(c.normalised(c.get(name), members=True)) for c in (config, after))
    return "" if one == other else f"{one}\n{other}"


def _plain(element: etree._Element) -> tuple[object, ...]:
    """Return a comparable form of an element that ignores the order of its children."""
    children = [_plain(child) for child in element if isinstance(child.tag, str)]
    return element.tag, sorted(map(tuple, element.items())), sorted(children, key=repr)


@pytest.mark.parametrize("source", [_examples, _recorded, pytest.param(_scheduled, marks=pytest.mark.scheduler_cases)])
def test_every_object_survives_a_round_trip_through_its_form(source: object) -> None:
    assert callable(source)
    seen, wrong = 0, []
    for title, config in source():
        for element in _objects(config):
            seen += 1
            if found := _faithful(config, object_id(element)):
                wrong.append(f"{title} {object_id(element)}: {found}")
    assert seen and not wrong, "\n".join(wrong[:5])


def test_form_names_parameters_that_rules_also_set() -> None:
    config = configured(
        "primitive a Dummy params rule #uname eq node1 state=/run/one params state=/run/all\nprimitive b Dummy"
    )
    assert "rules also set state" in form_of(config, DESK, "a").about
    assert "rule" not in form_of(config, DESK, "b").about


def test_only_newly_typed_legacy_settings_are_converted() -> None:
    config, name = configured("property batch-limit=3"), "cib-bootstrap-options"
    etree.SubElement(config.get(name), "nvpair", id="old", name="stonith_enabled", value="false")
    text = form_of(config, DESK, name).statement({}) + " no_quorum_policy=freeze"
    put_statements(config, PARSER.parse_text(text).check(), name)
    names = {pair.get("name") for pair in config.get(name)}
    assert {"stonith_enabled", "no-quorum-policy"} <= names
