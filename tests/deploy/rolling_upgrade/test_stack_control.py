"""Detection of the stack that runs a node, from the states of its systemd units."""

from __future__ import annotations

import subprocess
from types import SimpleNamespace

import pytest

from hashell.deploy.rolling_upgrade import stack_control
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER, parse_units
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings

_SAID = """Id=hashelld.service
ActiveState={}
UnitFileState={}

Id=corosync.service
ActiveState={}
UnitFileState=enabled

Id=pacemaker.service
ActiveState={}
UnitFileState=enabled
"""


def test_running_and_enabled_stacks_are_read_from_the_units() -> None:
    pacemaker = parse_units(_SAID.format("inactive", "disabled", "active", "active"))
    assert pacemaker.stack is PACEMAKER is pacemaker.starting
    assert pacemaker.runs_exclusively(PACEMAKER) and not pacemaker.runs_exclusively(HASHELL)


def test_activating_or_deactivating_unit_counts_as_running() -> None:
    assert parse_units(_SAID.format("activating", "enabled", "inactive", "inactive")).stack is HASHELL
    assert parse_units(_SAID.format("inactive", "disabled", "active", "deactivating")).stack is PACEMAKER
    assert parse_units(_SAID.format("failed", "enabled", "active", "inactive")).stack is None


def test_stack_is_not_exclusive_if_both_are_enabled() -> None:
    both = parse_units(_SAID.format("active", "enabled", "inactive", "inactive"))
    assert both.stack is HASHELL and not both.runs_exclusively(HASHELL)


def test_proxies_of_hashelld_do_not_count_as_pacemaker():
    proxy = "active\nSyslogIdentifier=hashell-units"
    assert parse_units(
        _SAID.replace("=enabled", "=disabled").format("active", "enabled", proxy, proxy)
    ).runs_exclusively(HASHELL)


PROXY = "\nSyslogIdentifier=hashell-units"


@pytest.mark.parametrize(
    ("hashelld", "pacemaker", "chosen"),
    [
        ("disabled", "enabled", "pacemaker"),
        ("disabled", "disabled", "error"),
        ("disabled", f"disabled{PROXY}", "hashell"),
        ("enabled", "enabled", "hashell"),
        ("disabled", "", "hashell"),
    ],
)
def test_enabling_a_stopped_node_chooses_its_own_stack_or_fails(monkeypatch, hashelld, pacemaker, chosen):
    said = _SAID.replace("=enabled", f"={pacemaker}").format("inactive", hashelld, "inactive", "inactive")
    result = subprocess.CompletedProcess([], 0, said.encode(), b"")
    host = SimpleNamespace(name="node1", settings=NodeSettings(), run=lambda *_: result)
    found = []
    monkeypatch.setattr(stack_control, "set_unit_at_boot", lambda *_, wanted: True)
    monkeypatch.setattr(stack_control, "enable_at_boot", lambda *_: found.append("hashell"))
    monkeypatch.setattr(stack_control, "_run_parts", lambda *_: found.append("pacemaker"))
    try:
        stack_control.set_at_boot(lambda *_: None, host, wanted=True)
    except HashellError:
        found.append("error")
    assert found == [chosen]
