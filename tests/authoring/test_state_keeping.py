"""A file or shadow CIB changes a stop, standby, maintenance or ban only if it states that."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.hashellcommand import Hashell

DUMMY = "ocf:pacemaker:Dummy"
FILE = f"""\
node 1: node1 attributes rack=1
node 2: node2
primitive a {DUMMY} op monitor interval=10s
primitive b {DUMMY} meta priority=1
primitive c {DUMMY}
group g a b
clone cl c
property cib-bootstrap-options: stonith-enabled=false
"""
OPERATIONS = [
    "resource stop a",
    "resource stop b",
    "resource stop g",
    "resource stop cl",
    "resource unmanage g",
    "resource maintenance cl",
    "resource ban g node1",
    "resource move g node2 --keep",
    "node standby node1",
    "node maintenance node2",
    "maintenance on",
    "configure property stop-all-resources=true",
    "configure rsc_defaults is-managed=false",
    "configure property cluster-name=site",
]
LOADS = ["configure load update", "configure load replace", "configure load push", "-f", "apply", "apply --prune"]


def run(hashell: Hashell, *lines: str) -> str:
    """Run command lines, and return the resulting configuration."""
    for line in lines:
        result = hashell(*line.split())
        assert result.code == 0, result.out + result.err
    return hashell("configure", "show").out


@pytest.fixture(autouse=True)
def site(hashell: Hashell, cib_file: Path) -> None:
    Path("site.crm").write_text(FILE)
    run(hashell, "configure load replace site.crm")


@pytest.mark.parametrize("load", LOADS)
def test_unchanged_file_changes_nothing_after_operations(hashell: Hashell, cib_file: Path, load: str) -> None:
    run(hashell, *(f"-y {each}" for each in OPERATIONS))
    before = cib_file.read_text()
    run(hashell, f"{load} site.crm")
    assert cib_file.read_text() == before


@pytest.mark.parametrize("method", ["update", "replace"])
def test_older_xml_keeps_the_operations(hashell: Hashell, method: str) -> None:
    expected = run(hashell, "configure save xml site.xml", *(f"-y {each}" for each in OPERATIONS))
    assert run(hashell, f"configure load xml {method} site.xml") == expected


@pytest.mark.parametrize("load", LOADS)
def test_file_that_states_a_setting_changes_it(hashell: Hashell, load: str) -> None:
    run(hashell, "resource stop b", "node standby node1", "maintenance on")
    stated = FILE.replace("priority=1", "target-role=Started").replace("rack=1", "standby=off")
    Path("site.crm").write_text(stated.replace("=false", "=false maintenance-mode=false"))
    shown = run(hashell, f"{load} site.crm")
    assert not any(each in shown for each in ("Stopped", "standby=on", "maintenance-mode=true", "priority"))


@pytest.mark.parametrize("load", LOADS)
def test_member_that_leaves_a_stopped_group_stays_stopped(hashell: Hashell, load: str) -> None:
    run(hashell, "resource stop g")
    Path("site.crm").write_text(FILE.replace("group g a b", "group g a"))
    run(hashell, f"{load} site.crm")
    assert hashell("resource", "meta", "b", "show", "target-role").out == "Stopped\n"


@pytest.mark.parametrize(("method", "is_kept"), [("update", True), ("replace", False), ("push", False)])
def test_only_an_update_keeps_ordinary_node_attributes(hashell: Hashell, method: str, is_kept: bool) -> None:
    shown = run(hashell, "node attribute node1 set room 7", f"configure load {method} site.crm")
    assert ("room=7" in shown) == is_kept


def test_ban_is_deleted_with_its_resource(hashell: Hashell) -> None:
    Path("site.crm").write_text(FILE.replace("clone cl c\n", ""))
    assert "cli-ban" not in run(hashell, "-y resource ban cl node1", "configure load replace site.crm")


def test_kept_node_attribute_is_named_without_its_value(hashell: Hashell) -> None:
    run(hashell, "node attribute node1 set db_password hunter2")
    result = hashell("configure", "load", "update", "site.crm")
    assert "db_password" in result.out + result.err and "hunter2" not in result.out + result.err
