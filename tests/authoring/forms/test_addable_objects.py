"""Add a virtual IP and a web server People say what it is for, not what its agent is called."""

from __future__ import annotations

import pytest

from hashell.authoring.forms.addable_objects import list_catalogue, search_catalogue
from hashell.authoring.forms.form_factory import new_form
from hashell.authoring.wizards import wizard_names
from hashell.ra.catalogue import known_names, purposes
from tests.authoring.forms.desk import DESK, configured

CONFIG = configured("rsc_template small ocf:pacemaker:Dummy")


@pytest.mark.parametrize(
    ("typed", "wanted"),
    [
        ("postgres", "wizard:postgresql"),
        ("postgres", "ocf:heartbeat:pgsql"),
        ("website", "wizard:web-server"),
        ("floating address", "wizard:virtual-ip"),
        ("nfs", "wizard:nfs"),
        ("power switch", "stonith:fence_apc"),
        ("ipmi", "stonith:fence_ipmilan"),
        ("virtual machine", "ocf:heartbeat:VirtualDomain"),
        ("contaner", "ocf:heartbeat:podman"),
        ("quorum", "property"),
        ("small", "@small"),
        ("node2", "node node2"),
    ],
)
def test_it_is_found_by_what_it_is_for(typed: str, wanted: str) -> None:
    assert wanted in [thing.what for thing in search_catalogue(list_catalogue(CONFIG), typed)[:5]]


def test_without_a_word_the_set_ups_come_first() -> None:
    first = search_catalogue(list_catalogue(CONFIG), "")[: len(wizard_names())]
    assert all(thing.what.startswith(("wizard:", "@")) for thing in first) and first[0].what != first[-1].what


def test_nothing_is_found_for_what_is_nothing() -> None:
    assert search_catalogue(list_catalogue(CONFIG), "qqqqqq") == []


def test_whatever_is_proposed_has_a_form() -> None:
    for thing in list_catalogue(CONFIG):
        if thing.what != "text":
            form = new_form(CONFIG, DESK, thing.what)
            assert form.title and form.fields, thing.what


def test_the_table_of_purposes_names_what_there_is() -> None:
    there = {*known_names(), *(f"wizard:{name}" for name in wizard_names())}
    assert set(purposes()) <= there


def test_what_no_node_has_stands_last_and_says_so() -> None:
    found = search_catalogue(
        list_catalogue(CONFIG, ["ocf:hashell:webserver", "ocf:heartbeat:IPaddr2"], only=True), "website"
    )
    assert [thing.what for thing in found[:2]] == ["wizard:website", "ocf:hashell:webserver"] and found[0].about
    assert {thing.what for thing in found[2:]} >= {"wizard:web-server", "ocf:heartbeat:apache"}
    assert all(thing.about.startswith("not installed here") for thing in found[2:])
    assert search_catalogue(list_catalogue(CONFIG, ["ocf:heartbeat:IPaddr2"], only=True), "floating address")[
        0
    ].what == ("wizard:virtual-ip")


def test_a_node_is_named_only_where_no_cluster_runs() -> None:
    for typed in ("node", "a node"):
        assert search_catalogue(list_catalogue(CONFIG), typed)[0].what == "node"
    assert "node" not in [thing.what for thing in list_catalogue(CONFIG, only=True)]


def test_no_two_things_are_called_the_same() -> None:
    names = [thing.name for thing in list_catalogue(CONFIG)]
    assert len(names) == len(set(names))


def test_old_plug_ins_stand_behind_the_common_fence_agents_until_they_are_asked_for() -> None:
    installed = ["stonith:apcmaster", "stonith:external/ipmi", "stonith:fence_legacy", "stonith:fence_virsh"]
    things = [thing for thing in list_catalogue(CONFIG, installed, only=True) if thing.what.startswith("stonith:")]
    assert [thing.name for thing in search_catalogue(things, "")[:2]] == ["fence_virsh", "fence_ipmilan"]
    first = search_catalogue(things, "ipmi")[0]
    assert first.name == "external/ipmi" and "cluster-glue" in first.about


def test_an_agent_that_cuts_no_power_says_so() -> None:
    assert "cuts no power" in search_catalogue(list_catalogue(CONFIG, ["stonith:fence_lease"]), "fence_lease")[0].about
