"""A renamed cluster option takes effect under either name, for members of every release."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.agenttools.__main__ import main as run_tool
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from tests.support.hashellcommand import CIB, Hashell

OLD, NEW, FIRST = "stonith-timeout", "fencing-timeout", "cib-bootstrap-options"
LAYOUTS = {
    "unset": {FIRST: "batch-limit=1"},
    "older": {FIRST: f"{OLD}=11"},
    "newer": {FIRST: f"{NEW}=11"},
    "both": {FIRST: f"{OLD}=11 {NEW}=11"},
    "older-has-it": {FIRST: f"{OLD}=77 {NEW}=11"},
    "newer-has-it": {FIRST: f"{OLD}=11 {NEW}=77"},
    "newer-elsewhere": {FIRST: f"{OLD}=11", "more": f"{NEW}=11"},
    "older-elsewhere": {FIRST: f"{NEW}=11", "more": f"{OLD}=11"},
}


def store(path: Path, sets: dict[str, str], feature_set: str = "3.20.0") -> None:
    root = etree.XML(CIB.replace("3.20.0", feature_set))
    section = root[0][0]
    section.clear()
    for set_id, pairs in {**sets, "no-devices": "stonith-enabled=false"}.items():
        block = etree.SubElement(section, "cluster_property_set", id=set_id)
        for name, value in (pair.split("=") for pair in pairs.split()):
            etree.SubElement(block, "nvpair", id=f"{set_id}-{name}", name=name, value=value)
    path.write_bytes(etree.tostring(root))


def read(path: Path, name: str) -> list[str]:
    return [pair.get("value", "") for pair in etree.parse(path).iterfind(f".//nvpair[@name='{name}']")]


def write(hashell: Hashell, path: Path, way: str, name: str, value: str) -> None:
    Path("new.crm").write_text(f"property {name}={value}\nproperty no-devices: stonith-enabled=false\n")
    if way == "crm_attribute":
        assert run_tool([way, "-n", name, "-v", value]) == 0
    elif way == "internal":
        cib = Cib(etree.parse(path).getroot())
        set_option(cib, name, value)
        path.write_bytes(etree.tostring(cib.root))
    else:
        result = hashell("-y", *way.format(name, value).split())
        assert result.code == 0, result.err


WAYS = [
    "configure property {}={}",
    "configure load update new.crm",
    "configure load replace new.crm",
    "apply new.crm",
    "apply --prune new.crm",
    "crm_attribute",
    "internal",
]


@pytest.mark.parametrize("feature_set", ["3.20.0", "3.20.5"])
@pytest.mark.parametrize("name", [OLD, NEW])
@pytest.mark.parametrize("way", [*WAYS, "configure set cib-bootstrap-options.{} {}"])
def test_write_reaches_every_release(hashell: Hashell, cib_file: Path, way: str, name: str, feature_set: str) -> None:
    for layout, sets in LAYOUTS.items():
        if layout == "unset" and way not in WAYS:
            continue
        store(cib_file, sets, feature_set)
        write(hashell, cib_file, way, name, "77")
        assert (read(cib_file, NEW) + read(cib_file, OLD))[0] == "77", layout
        assert feature_set == "3.20.5" or read(cib_file, OLD)[:1] == ["77"], layout
        once = read(cib_file, OLD), read(cib_file, NEW)
        write(hashell, cib_file, way, name, "77")
        assert (read(cib_file, OLD), read(cib_file, NEW)) == once, layout
        assert NEW not in hashell("configure", "verify").err, layout


@pytest.mark.parametrize(("newer", "older"), NEWER_NAMES.items())
def test_newer_name_is_stored_as_the_older_one(hashell: Hashell, cib_file: Path, newer: str, older: str) -> None:
    option = PROPERTIES[older]
    value = "false" if option.kind == "boolean" else (option.choices or ("77",))[-1]
    assert hashell("configure", "get_property", newer) == hashell("configure", "get_property", older)
    write(hashell, cib_file, WAYS[0], newer, value)
    assert (read(cib_file, older), read(cib_file, newer)) == ([value], [])
    assert hashell("configure", "get_property", newer, older).out.split() == [value, value]


@pytest.mark.parametrize("name", [OLD, NEW])
def test_editing_one_name_changes_both(hashell: Hashell, cib_file: Path, name: str) -> None:
    store(cib_file, LAYOUTS["both"])
    assert hashell(stdin=f"configure filter 'sed s/{name}=11/{name}=77/'").code == 0
    assert read(cib_file, OLD) == read(cib_file, NEW) == ["77"]


def test_unrelated_edit_does_not_resolve_a_conflict(hashell: Hashell, cib_file: Path) -> None:
    store(cib_file, {FIRST: f"{OLD}=11 {NEW}=77 batch-limit=1"})
    assert hashell(stdin="configure filter 'sed s/limit=1/limit=2/'").code == 0
    assert [read(cib_file, name) for name in (OLD, NEW, "batch-limit")] == [["11"], ["77"], ["2"]]


def test_value_under_a_rule_leaves_the_usual_value_alone(hashell: Hashell, cib_file: Path) -> None:
    store(cib_file, {"usual": f"{OLD}=11 {NEW}=11"})
    assert hashell(stdin=f"configure property later: rule date gt 2099-01-01 {OLD}=77").code == 0
    assert read(cib_file, OLD) == read(cib_file, NEW) == ["11", "77"]


@pytest.mark.parametrize("name", [OLD, NEW])
def test_deletion_removes_both_names(cib_file: Path, name: str) -> None:
    for sets in LAYOUTS.values():
        store(cib_file, sets)
        assert run_tool(["crm_attribute", "-D", "-n", name]) == 0
        assert read(cib_file, OLD) == read(cib_file, NEW) == []


@pytest.mark.parametrize(
    ("pairs", "conflicts"),
    [(f"{OLD}=11 {NEW}=77", True), (f"{NEW}=77", True), (f"{OLD}=2min {NEW}=120s", False), (f"{OLD}=11", False)],
)
def test_verify_warns_if_members_can_disagree(hashell: Hashell, cib_file: Path, pairs: str, conflicts: bool) -> None:
    store(cib_file, {FIRST: pairs})
    result = hashell("configure", "verify")
    assert result.code == 0 and (OLD in result.err and NEW in result.err) == conflicts


def test_cibadmin_refuses_a_conflict(cib_file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    store(cib_file, LAYOUTS["both"])
    assert run_tool(["cibadmin", "-M", "-X", f'<nvpair id="{FIRST}-{OLD}" name="{OLD}" value="77"/>']) == 78
    assert NEW in capsys.readouterr().err


@pytest.mark.parametrize(("dc", "value"), [("3.0.0-3.0.0", "false"), ("3.0.2-1", "true"), ("3.0.0-hashell", "true")])
def test_readers_show_the_value_that_the_dc_uses(
    hashell: Hashell, cib_file: Path, capsys: pytest.CaptureFixture[str], dc: str, value: str
) -> None:
    store(cib_file, {FIRST: f"fencing-enabled=true dc-version={dc}"})
    for name in ("stonith-enabled", "fencing-enabled"):
        assert hashell("configure", "get_property", name).out.strip() == value
        run_tool(["crm_attribute", "-q", "-n", name])
        assert capsys.readouterr().out.strip() == value
    run_tool(["crm_mon", "--output-as=xml"])
    assert f'stonith-enabled="{value}"' in capsys.readouterr().out
