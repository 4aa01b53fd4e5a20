"""A file or shadow CIB changes a stop, standby, maintenance or ban only if it states that."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from hashell.agenttools import crm_shadow
from hashell.client.connection import Connection
from hashell.operations.shadows import base_path
from hashell.settings import NodeSettings
from hashell.tui.draft.draft import Draft
from tests.support.hashellcommand import Hashell

DUMMY = "ocf:pacemaker:Dummy"
FILE = f"""\
node 1: node1 attributes rack=1
node 2: node2
node 3: node3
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


def test_value_under_a_rule_does_not_state_the_end_of_a_stop(hashell: Hashell) -> None:
    Path("a.crm").write_text(f"primitive a {DUMMY} meta rule date gt 2999-01-01 target-role=Started")
    run(hashell, "configure load update a.crm", "resource stop a")
    assert "meta target-role=Stopped" in run(hashell, "configure load update a.crm")


def test_editor_of_the_monitor_keeps_a_stop_when_it_loads_a_file(hashell: Hashell) -> None:
    run(hashell, "resource stop g", "node standby node1")
    with closing(Draft(Connection())) as draft:
        draft.load(Path("site.crm"))
        assert all(each in draft.config.show() for each in ("target-role=Stopped", "standby=on"))


def test_ban_is_deleted_with_its_resource(hashell: Hashell) -> None:
    Path("site.crm").write_text(FILE.replace("clone cl c\n", ""))
    assert "cli-ban" not in run(hashell, "-y resource ban cl node1", "configure load replace site.crm")


def test_kept_node_attribute_is_named_without_its_value(hashell: Hashell) -> None:
    run(hashell, "node attribute node1 set db_password hunter2")
    result = hashell("configure", "load", "update", "site.crm")
    assert "db_password" in result.out + result.err and "hunter2" not in result.out + result.err


EDIT = f"configure primitive added {DUMMY}"


@pytest.mark.parametrize("has_base", [True, False])
def test_shadow_commit_keeps_later_operations(hashell: Hashell, has_base: bool) -> None:
    run(hashell, "cib new trial", f"-c trial {EDIT}")
    if not has_base:
        base_path(Path("shadow.trial")).unlink()
    expected = run(hashell, *(f"-y {each}" for each in OPERATIONS))
    run(hashell, "cib commit trial", "cib commit trial")
    assert run(hashell, "configure delete added") == expected


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        ("resource start g", "resource stop g"),
        ("resource stop g", "resource start g"),
        ("resource start a", "resource stop g"),
        ("node online node1", "node standby node1"),
        ("maintenance on", "maintenance off"),
        ("resource ban g node1", "resource clear g"),
        ("resource move g node1 --keep", "resource move g node2 --keep"),
    ],
)
def test_value_that_a_shadow_has_only_copied_is_not_stated(hashell: Hashell, earlier: str, later: str) -> None:
    expected = run(hashell, f"-y {earlier}", "cib new trial", f"-c trial {EDIT}", f"-y {later}")
    assert run(hashell, "cib commit trial", "configure delete added") == expected


def test_shadow_changes_the_settings_that_were_changed_in_it(hashell: Hashell) -> None:
    run(hashell, "maintenance on", "resource ban g node1", "cib new trial", "resource stop cl")
    run(hashell, *(f"-y -c trial {each}" for each in ("maintenance off", "resource clear g", "resource start cl")))
    shown = run(hashell, "-y cib commit trial")
    assert not any(each in shown for each in ("Stopped", "cli-ban", "maintenance-mode=true"))


def test_shadow_overrides_a_later_stop_without_a_question(hashell: Hashell) -> None:
    run(hashell, "cib new trial", "resource stop cl", "-c trial resource start cl")
    assert "Stopped" not in run(hashell, "cib commit trial")


def test_empty_shadow_keeps_the_standby_of_a_member(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(
        cib_file.read_text().replace("<status/>", '<status><node_state id="1" uname="node1"/></status>')
    )
    run(hashell, "-y node standby node1", "cib new trial empty", f"-F -c trial {EDIT}")
    assert "standby=on" in run(hashell, "-y cib commit trial")


def test_script_reverts_another_later_change_only_with_yes(hashell: Hashell) -> None:
    expected = run(hashell, "cib new trial", EDIT)
    assert hashell("cib", "commit", "trial").code and run(hashell) == expected
    assert "added" not in run(hashell, "-y cib commit trial")


@pytest.mark.parametrize("commit", ["crm_shadow --commit trial --force", "hashell cib commit trial"])
def test_shadow_of_the_bundled_tool_keeps_a_later_stop(hashell: Hashell, commit: str) -> None:
    def call(line: str) -> int:
        name, *words = line.split()
        return hashell(*words).code if name == "hashell" else crm_shadow.run(NodeSettings(), words)

    run(hashell, "resource start g")
    assert call("crm_shadow --batch --create trial") == 0
    expected = run(hashell, f"-c trial {EDIT}", "resource stop g")
    assert call(commit) == 0
    assert run(hashell, "configure delete added") == expected
