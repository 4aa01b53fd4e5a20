"""The tools rewrite or refuse a value that the cluster would misread, unless an agent calls them."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from tests.agenttools.conftest import Run

NEW = (
    """cibadmin --create -o resources -X '<primitive id="new" class="ocf" provider="pacemaker" type="Dummy">{}"""
    "</primitive>'"
)
OP = NEW.format('<operations><op id="o" name="monitor" interval="{}"/></operations>')
META = NEW.format('<meta_attributes id="m"><nvpair id="p" name="target_role" value="Stopped"/></meta_attributes>')
MOVED = NEW.format(
    '<operations><op id="o" name="monitor" interval="9"><instance_attributes id="i">'
    '<nvpair id="p" name="on_fail" value="block"/></instance_attributes></op></operations>'
)
REFUSED = [
    "crm_attribute -N beta -n standby -v ture",
    "crm_attribute -N beta -l reboot -n standby -v ture",
    "crm_attribute -N beta -z -n memory -v 16G",
    "crm_attribute -n maintenance-mode -v ture",
    "crm_attribute -n default-resource-stickiness -v 100",
    "crm_resource -r web --meta -p resource-stickiness -v 1.5 --force",
    OP.format("1month"),
]


@pytest.mark.parametrize(
    ("call", "path"),
    [
        ("crm_attribute -n cluster_delay -v 1m30s", "nvpair[@name='cluster-delay'][@value='90s']"),
        ("crm_attribute -n stonith-timeout -v 1.5min", "nvpair[@name='stonith-timeout'][@value='90s']"),
        ("crm_attribute -t op_defaults -n timeout -v PT3M", "nvpair[@name='timeout'][@value='180s']"),
        ("crm_resource -r web --meta -p failure_timeout -v P1D", "nvpair[@name='failure-timeout'][@value='86400s']"),
        (OP.format("P1D"), "op[@id='o'][@interval='86400s']"),
        (META, "nvpair[@id='p'][@name='target-role']"),
        (MOVED, "op[@id='o'][@on-fail='block']"),
    ],
)
def test_clear_value_is_rewritten(run: Run, call: str, path: str) -> None:
    code, _, errors = run(call)
    assert code == 0, errors
    assert etree.parse("cib.xml").find(f".//{path}") is not None


@pytest.mark.parametrize("call", REFUSED)
def test_unclear_value_is_refused_unless_an_agent_writes_it(
    run: Run, call: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = Path("cib.xml").read_text()
    assert run(call)[0] == 78
    assert Path("cib.xml").read_text() == before
    monkeypatch.setenv("OCF_RESOURCE_INSTANCE", "vm")
    assert run(call)[0] == 0


def test_replacement_keeps_a_stored_value_and_rewrites_a_new_one(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as patch:
        patch.setenv("OCF_RESOURCE_INSTANCE", "vm")
        assert run(OP.format("1m30s"))[0] == 0
    Path("new.xml").write_text(Path("cib.xml").read_text().replace('"1m30s"', '"1m30s" timeout="2m30s"'))
    assert run("cibadmin --replace -x new.xml")[0] == 0
    assert etree.parse("cib.xml").find(".//op[@interval='1m30s'][@timeout='150s']") is not None


def test_a_misread_value_is_stored_as_it_is_if_accepted(run: Run) -> None:
    assert run(f"{OP.format('1month')} --accept-risk misread-value")[0] == 0
    assert etree.parse("cib.xml").xpath("//op[@id='o']/@interval") == ["1month"]


def test_a_shadow_cib_with_a_misread_value_is_committed_if_accepted(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CIB_shadow_dir", str(Path.cwd()))
    original = Path("cib.xml").read_text()
    with monkeypatch.context() as patch:
        patch.setenv("DRBD_RESOURCE", "r0")
        assert run(OP.format("1month"))[0] == 0
    Path("cib.xml").rename("shadow.old")
    Path("cib.xml").write_text(original)
    assert run("crm_shadow --commit old --force")[0] == 78
    assert run("crm_shadow --commit old --force --accept-risk misread-value")[0] == 0
    assert "1month" in Path("cib.xml").read_text()


def test_rewrite_by_crm_resource_is_reported_once(run: Run) -> None:
    code, _, errors = run("crm_resource -r web --meta -p failure-timeout -v 1m30s")
    assert code == 0 and errors.count("90s") == 1
