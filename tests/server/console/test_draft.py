"""Drafts of form edits, on a CIB file."""

import os

import pytest

from hashell import api
from hashell.client.sources import FileSource
from hashell.model.exit_codes import ExitCode
from hashell.operations.caller import Caller
from hashell.server.console.draft import Draft, list_additions
from hashell.server.request_bodies import FormEdit
from hashell.server.request_context import ServedCluster
from hashell.stack.embedded.cluster import first_cib

CONFIGURATION = """
node 1: node1
primitive mail ocf:pacemaker:Dummy params passwd=hunter2
primitive queue ocf:pacemaker:Dummy
location home mail 100: node1
"""


@pytest.fixture
def cluster(tmp_path):
    path = tmp_path / "cib.xml"
    path.write_text(first_cib())
    with ServedCluster(Caller(dict(os.environ), FileSource(path), local=True)) as served:
        served.apply(CONFIGURATION, allow=api.DISRUPTIONS)
        yield served


def describe(cluster, *edits):
    return Draft(cluster.read_configuration()).describe_form(edits)


def stage(cluster, edits, values, **target):
    """Append an edit with the revision of its form, as the browser does."""
    form = describe(cluster, *edits, FormEdit(tuple(values.items()), **target))
    assert not form["errors"]
    return [*edits, FormEdit(tuple(values.items()), revision=form["revision"], **target)]


def apply(cluster, edits):
    result = cluster.edit(*Draft(cluster.read_configuration()).build_text(edits), allow=api.DISRUPTIONS)
    return {change.id: change.after for change in result.changes}


def test_later_edits_build_on_a_wizard_and_all_make_one_change(cluster):
    edits = stage(cluster, [], {"ip": "127.0.0.100"}, kind="wizard:website")
    edits = stage(cluster, edits, {"members": "web-ip web-server mail"}, subject="web")
    edits = stage(cluster, edits, {"resources": "queue", "relation": "after", "1.resources": "web"}, kind="location")
    edits = stage(cluster, edits, {}, subject="home", delete=True)
    changes = apply(cluster, edits)
    assert changes.keys() == {"web-ip", "web-server", "web", "queue-after-web", "home"}
    assert changes["web"] == "group web web-ip web-server mail" and changes["home"] == ""
    assert "hunter2" in cluster.read_configuration().show(reveal=True)


def test_only_a_change_of_the_edited_password_is_a_conflict(cluster):
    first, second = (stage(cluster, [], {"passwd": value}, subject="mail") for value in ("first", "second"))
    apply(cluster, stage(cluster, [], {"passwd": "unrelated"}, subject="queue"))
    assert describe(cluster, *first)["revision"] == first[0].revision
    apply(cluster, first)
    assert describe(cluster, *second)["revision"] != second[0].revision
    with pytest.raises(api.HashellError) as raised:
        apply(cluster, second)
    assert raised.value.exit_code == ExitCode.OLD and "first" in cluster.read_configuration().show(reveal=True)


@pytest.mark.parametrize("wizard", ["fencing-ipmi", "fencing-redfish"])
def test_password_field_of_a_wizard_is_masked(cluster, wizard):
    form = describe(cluster, FormEdit((), kind=f"wizard:{wizard}"))
    fields = [field for section in form["sections"] for field in section["fields"]]
    assert [field["key"] for field in fields if field["kind"] == "secret"] == ["password"]


def test_only_a_change_of_the_edited_object_is_a_conflict(cluster):
    edits = stage(cluster, [], {"points": "5"}, subject="home")
    apply(cluster, stage(cluster, [], {"batch-limit": "9"}, kind="property"))
    assert apply(cluster, edits) == {"home": "location home mail 5: node1"}
    with pytest.raises(api.HashellError) as raised:
        apply(cluster, edits)
    assert raised.value.exit_code == ExitCode.OLD


@pytest.mark.parametrize(
    ("kind", "values"),
    [
        ("ocf:pacemaker:Dummy", {"id": "taken"}),
        ("wizard:website", {"params.id": "taken", "ip": "127.0.0.100"}),
        ("location", {"resources": "mail", "where": "node1", "id": "taken"}),
    ],
)
def test_a_new_object_never_replaces_one_that_took_its_id(cluster, kind, values):
    edits = stage(cluster, [], values, kind=kind)
    apply(cluster, edits)
    with pytest.raises(api.HashellError, match="taken"):
        apply(cluster, edits)


def test_every_offered_form_opens_and_every_choice_of_a_constraint_gives_a_form(cluster):
    categories = list_additions(cluster.read_configuration(), cluster.agents)["categories"]
    for entry in (*categories["Wizards"], *categories["Other"]):
        assert describe(cluster, FormEdit(kind=entry["kind"]))["sections"]
    for kind in (entry["kind"] for entry in categories["Constraints"]):
        for field in describe(cluster, FormEdit(kind=kind))["sections"][0]["fields"]:
            for choice in field["choices"]:
                incomplete = describe(cluster, FormEdit(((field["key"], choice["value"]),), kind=kind))
                assert incomplete["errors"]


@pytest.mark.parametrize(
    "edit", [FormEdit(), FormEdit(subject="absent"), FormEdit(kind="absent"), FormEdit((("relation", "x"),), "home")]
)
def test_an_impossible_edit_gives_a_diagnostic(cluster, edit):
    with pytest.raises(api.HashellError):
        describe(cluster, edit)


@pytest.mark.parametrize("score", ["inf", "+INFINITY", "Infinity"])
def test_a_score_accepts_the_spellings_of_infinity(cluster, score):
    edits = stage(cluster, [], {"points": score}, subject="home")
    assert apply(cluster, edits) == {"home": "location home mail inf: node1"}


def test_errors_name_fields_by_their_labels(cluster):
    form = describe(cluster, FormEdit((("points", "lots"),), kind="colocation"))
    labels = tuple(f"{field['label']} " for section in form["sections"] for field in section["fields"])
    assert [error.text.startswith(labels) for error in form["errors"]] == [True] * 3


def test_a_form_never_moves_a_stored_secret_into_the_cib(cluster):
    cluster.apply("primitive vault ocf:pacemaker:Dummy params passwd=lrm://")
    assert len(describe(cluster, FormEdit((("passwd", "plain"),), subject="vault"))["errors"]) == 1
    assert "lrm://" in apply(cluster, stage(cluster, [], {"fake": "1"}, subject="vault"))["vault"]
