"""The catalogue of addable objects is searched by purpose, not only by agent name."""

from __future__ import annotations

import pytest

from hashell.authoring.forms.catalogue import list_catalogue, search_catalogue
from hashell.authoring.forms.factory import new_form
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
def test_search_finds_an_entry_by_its_purpose(typed: str, wanted: str) -> None:
    assert wanted in [thing.what for thing in search_catalogue(list_catalogue(CONFIG), typed)[:5]]


def test_empty_search_lists_wizards_first() -> None:
    first = search_catalogue(list_catalogue(CONFIG), "")[: len({*wizard_names()} - {"exporter"})]
    assert all(thing.what.startswith(("wizard:", "@")) for thing in first) and first[0].what != first[-1].what


def test_search_without_a_match_returns_nothing() -> None:
    assert search_catalogue(list_catalogue(CONFIG), "qqqqqq") == []


def test_every_catalogue_entry_has_a_form() -> None:
    for thing in list_catalogue(CONFIG):
        if thing.what != "text":
            form = new_form(CONFIG, DESK, thing.what)
            assert form.title and form.fields, thing.what


def test_purposes_refer_only_to_known_agents_and_wizards() -> None:
    there = {*known_names(), *(f"wizard:{name}" for name in wizard_names())}
    assert set(purposes()) <= there


def test_entries_that_are_not_installed_come_last_and_are_labelled() -> None:
    found = search_catalogue(
        list_catalogue(CONFIG, ["ocf:hashell:webserver", "ocf:heartbeat:IPaddr2"], only=True), "website"
    )
    assert [thing.what for thing in found[:2]] == ["wizard:website", "ocf:hashell:webserver"] and found[0].about
    assert {thing.what for thing in found[2:]} >= {"wizard:web-server", "ocf:heartbeat:apache"}
    assert all(thing.about.startswith("not installed here") for thing in found[2:])
    assert search_catalogue(list_catalogue(CONFIG, ["ocf:heartbeat:IPaddr2"], only=True), "floating address")[
        0
    ].what == ("wizard:virtual-ip")


def test_node_is_offered_only_without_a_running_cluster() -> None:
    for typed in ("node", "a node"):
        assert search_catalogue(list_catalogue(CONFIG), typed)[0].what == "node"
    assert "node" not in [thing.what for thing in list_catalogue(CONFIG, only=True)]


def test_entry_names_are_unique() -> None:
    names = [thing.name for thing in list_catalogue(CONFIG)]
    assert len(names) == len(set(names))


def test_legacy_plugins_rank_below_common_fence_agents_unless_searched_for() -> None:
    installed = ["stonith:apcmaster", "stonith:external/ipmi", "stonith:fence_legacy", "stonith:fence_virsh"]
    things = [thing for thing in list_catalogue(CONFIG, installed, only=True) if thing.what.startswith("stonith:")]
    assert [thing.name for thing in search_catalogue(things, "")[:2]] == ["fence_virsh", "fence_ipmilan"]
    first = search_catalogue(things, "ipmi")[0]
    assert first.name == "external/ipmi" and "cluster-glue" in first.about


def test_fence_lease_is_described_as_cutting_no_power() -> None:
    assert "cuts no power" in search_catalogue(list_catalogue(CONFIG, ["stonith:fence_lease"]), "fence_lease")[0].about
