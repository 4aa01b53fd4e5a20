"""Which stack runs a node, by what systemd says of its units."""

from __future__ import annotations

from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER, parse_units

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


def test_what_runs_and_what_is_started_at_boot() -> None:
    pacemaker = parse_units(_SAID.format("inactive", "disabled", "active", "active"))
    assert pacemaker.stack is PACEMAKER is pacemaker.starting
    assert pacemaker.runs_exclusively(PACEMAKER) and not pacemaker.runs_exclusively(HASHELL)


def test_a_node_that_is_about_to_start_or_end_runs() -> None:
    assert parse_units(_SAID.format("activating", "enabled", "inactive", "inactive")).stack is HASHELL
    assert parse_units(_SAID.format("inactive", "disabled", "active", "deactivating")).stack is PACEMAKER
    assert parse_units(_SAID.format("failed", "enabled", "active", "inactive")).stack is None


def test_both_at_boot_is_neither() -> None:
    both = parse_units(_SAID.format("active", "enabled", "inactive", "inactive"))
    assert both.stack is HASHELL and not both.runs_exclusively(HASHELL)


def test_proxies_of_hashelld_do_not_count_as_pacemaker():
    proxy = "active\nSyslogIdentifier=hashell-units"
    assert parse_units(
        _SAID.replace("=enabled", "=disabled").format("active", "enabled", proxy, proxy)
    ).runs_exclusively(HASHELL)
