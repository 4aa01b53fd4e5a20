"""The errors and warnings that are checked before a migration begins."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import pytest

from hashell.client.host import this_host
from hashell.deploy.rolling_upgrade.host_facts import Facts, gather_facts, parse_facts
from hashell.deploy.rolling_upgrade.preflight import (
    check_boot_units,
    check_configuration,
    check_hosts,
    check_quorum,
    check_stack_switch,
    required_files,
)
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER, Services, Stack
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.release import VERSION
from hashell.stack.corosyncconf.template import generate_corosync_conf
from tests.deploy.rolling_upgrade.healthy_cluster import CONF, SAID, WELL, cib


def obstacles(found: Iterable[Diagnostic]) -> list[str]:
    return [one.text() for one in found if one.severity is Severity.ERROR]


def test_host_facts_are_parsed() -> None:
    assert (WELL.hashell, WELL.pacemaker, WELL.feature_set, WELL.corosync) == (VERSION, "3.0.0", "3.20.0", "3.1.9")
    assert WELL.root and WELL.free == 2048 and not WELL.sbd and WELL.lacks == {"/usr/sbin/fence_none"}


@pytest.mark.parametrize("after", [HASHELL, PACEMAKER])
def test_plain_cluster_has_no_obstacles(after: Stack) -> None:
    assert obstacles([*check_hosts([WELL]), *check_quorum(CONF), *check_stack_switch(cib(), CONF, [WELL], after)]) == []


@pytest.mark.parametrize(
    ("line", "after", "said"),
    [
        ("user 1000", HASHELL, "requires root"),
        ("free 1024", HASHELL, "only 1 MiB left"),
        ("hashell", HASHELL, "no hashell in the PATH"),
        ("hashell hashell 9.9.9", HASHELL, "has hashell 9.9.9"),
        ("pacemaker", PACEMAKER, "lacks Corosync or Pacemaker"),
        ("pacemaker Pacemaker 2.0.1 Supporting v3.1.0:", HASHELL, "cannot form a cluster"),
        ("pacemaker Pacemaker 2.1.5 Supporting v3.16.2:", PACEMAKER, "too old for the cluster's feature set"),
    ],
)
def test_missing_prerequisite_is_reported_with_its_host(line: str, after: Stack, said: str) -> None:
    machine = parse_facts("node2", f"{SAID}{line}\n", Services({}))
    (found,) = obstacles([*check_hosts([machine]), *check_stack_switch(cib(), CONF, [machine], after)])
    assert "node2" in found and said in found


@pytest.mark.parametrize(("before", "after"), [(HASHELL, PACEMAKER), (PACEMAKER, HASHELL)])
def test_node_that_does_not_start_at_boot_is_advised_to_disable_the_new_stack(before, after):
    machine = parse_facts("node1", SAID, Services(dict.fromkeys(before.units, "active")))
    remedies = " ".join(each.remedy() for each in check_stack_switch(cib(), CONF, [machine], after))
    assert f"systemctl disable {' '.join(after.units)}" in remedies


def test_agent_missing_from_the_target_stack_is_an_obstacle() -> None:
    ours = '<primitive id="web" class="ocf" provider="hashell" type="webserver"/>'
    fence = '<primitive id="power" class="stonith" type="fence_none"/>'
    found = cib(resources=ours + fence)
    assert "only hashell has the agents of web" in obstacles(check_stack_switch(found, CONF, [WELL], PACEMAKER))
    told = obstacles(check_stack_switch(found, CONF, [WELL], HASHELL))
    assert told == ["power cannot run under hashell on node1: there is no /usr/sbin/fence_none"]


@pytest.mark.parametrize(
    ("agent", "file", "runs_under"),
    [
        ("external/ipmi", "lib/external/ipmi", [HASHELL, PACEMAKER]),
        ("external/sbd", "lib64/external/sbd", [HASHELL, PACEMAKER]),
        ("meatware", "lib/stonith2/meatware.so", [HASHELL, PACEMAKER]),
        ("external/it's missing", "lib/external/ipmi", []),
        ("fence_site", "sbin/fence_site", [HASHELL, PACEMAKER]),
        ("fence_site", "local/fence_site", [HASHELL]),
        ("fence_watchdog", "other", [HASHELL]),
        ("power", "sbin/power", [PACEMAKER]),
    ],
)
def test_fence_agents_are_looked_for_where_each_stack_finds_them(
    agent: str, file: str, runs_under: list[Stack], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hashell.ra.fence_agents.PLUGINS", tmp_path / "lib")
    monkeypatch.setattr("hashell.ra.fence_agents._PLUGINS_64", tmp_path / "lib64")
    monkeypatch.setattr("hashell.ra.fence_agents._SYSTEM_FOLDERS", (f"{tmp_path}/sbin", f"{tmp_path}/local"))
    monkeypatch.setattr("hashell.deploy.rolling_upgrade.stack_control.query_units", lambda host: Services({}))
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).touch(0o755)
    found = cib(resources=f'<template id="t" class="stonith" type="{agent}"/><primitive id="pdu" template="t"/>')
    for after in (HASHELL, PACEMAKER):
        machine = gather_facts(this_host(), required_files(found, after))
        blocked = any(text.startswith("pdu ") for text in obstacles(check_stack_switch(found, CONF, [machine], after)))
        assert blocked is (after not in runs_under)


@pytest.mark.parametrize("after", [HASHELL, PACEMAKER])
@pytest.mark.parametrize(("release", "differs"), [("2.1.5", "poweroff"), ("3.0.0", "off")])
def test_an_action_parameter_is_reported_where_its_effect_changes(after: Stack, release: str, differs: str) -> None:
    devices = "".join(
        f'<primitive id="{value}" class="stonith" type="fence_x"><instance_attributes id="{value}-a">'
        f'<nvpair id="{value}-p" name="action" value="{value}"/></instance_attributes></primitive>'
        for value in ("off", "reboot", "poweroff")
    )
    found = check_stack_switch(cib(resources=devices), CONF, [Facts("node1", pacemaker=release)], after)
    assert [one.text().split()[0] for one in found if one.severity is Severity.WARNING] == [differs]


def test_an_agent_that_one_node_lacks_is_only_a_warning() -> None:
    fence = cib(resources='<primitive id="power" class="stonith" type="fence_none"/>')
    found = check_stack_switch(fence, CONF, [WELL, Facts("node2", hashell=VERSION, conf="1234  -")], HASHELL)
    assert [(one.severity, "on node1:" in one.text()) for one in found] == [("warning", True)]


def test_two_nodes_without_two_node_are_an_obstacle() -> None:
    two = generate_corosync_conf("site", {"node1": "192.0.2.1", "node2": "192.0.2.2"}, "knet")
    assert obstacles(check_quorum(two)) == []
    assert "no quorum" in obstacles(check_quorum(two.replace("two_node: 1", "")))[0]


def test_transient_standby_is_an_obstacle() -> None:
    state = (
        '<node_state id="2" uname="node2"><transient_attributes id="2"><instance_attributes id="s">'
        '<nvpair id="s-standby" name="standby" value="on"/></instance_attributes></transient_attributes></node_state>'
    )
    assert "node2 is in standby only until its next restart" in obstacles(check_configuration(cib(status=state)))[0]


def test_option_unknown_to_the_target_stack_is_reported() -> None:
    lease = '<nvpair id="a" name="fencing-lease" value="no"/>'
    odd = '<nvpair id="b" name="site-wide" value="1"/>'
    to_pacemaker = [one.text() for one in check_stack_switch(cib(lease), CONF, [WELL], PACEMAKER)]
    assert to_pacemaker == ["Pacemaker does not know the option fencing-lease, and ignores it"]
    assert [one.text() for one in check_stack_switch(cib(odd), CONF, [WELL], HASHELL)] == [
        "hashell does not know the option site-wide, and ignores it"
    ]


def test_running_stack_must_be_enabled_at_boot() -> None:
    alone = Services({"hashelld": "active"})
    (found,) = obstacles(
        check_boot_units([Facts("node1", alone), Facts("node2", Services(alone.states, frozenset({"hashelld"})))])
    )
    assert found == "node1 runs hashell, which is not started at boot"


def test_pacemaker_needs_sbd_where_nodes_fence_themselves() -> None:
    waits = '<nvpair id="w" name="stonith-watchdog-timeout" value="10s"/>'
    watched = parse_facts("node1", f"{SAID}sbd enabled\n", Services({}))
    assert "needs sbd on node1" in obstacles(check_stack_switch(cib(waits), CONF, [WELL], PACEMAKER))[0]
    assert obstacles(check_stack_switch(cib(waits), CONF, [watched], PACEMAKER)) == []
    assert obstacles(check_stack_switch(cib(waits), CONF, [watched], HASHELL)) == []


def test_corosync_needs_its_client_of_a_quorum_device() -> None:
    device = "device {\n model: net\n net {\n host: witness\n }\n }\n"
    conf = CONF.replace("provider: corosync_votequorum", f"provider: corosync_votequorum\n{device}")
    has = parse_facts("node1", f"{SAID}qdevice # /lib/systemd/system/corosync-qdevice.service\n", Services({}))
    assert (
        "quorum device client is not installed on node1"
        in obstacles(check_stack_switch(cib(), conf, [WELL], PACEMAKER))[0]
    )
    assert obstacles(check_stack_switch(cib(), conf, [has], PACEMAKER)) == []


def test_enabled_corosync_qdevice_means_that_hashell_is_not_exclusive() -> None:
    boot = frozenset({"hashelld"})
    assert Services({"hashelld": "active"}, boot).runs_exclusively(HASHELL)
    assert not Services({"hashelld": "active"}, boot | {"corosync-qdevice"}).runs_exclusively(HASHELL)


@pytest.mark.parametrize("after", [HASHELL, PACEMAKER])
@pytest.mark.parametrize("secauth", ["on", "off"])
def test_corosync_2_is_refused_by_its_version_alone(after: Stack, secauth: str) -> None:
    conf = f"totem {{\nversion: 2\ntransport: udpu\nsecauth: {secauth}\n}}\n" + CONF[CONF.index("nodelist") :]
    old = parse_facts("node1", SAID.replace("3.1.9", "2.4.6"), Services({}))
    (found,) = obstacles(check_stack_switch(cib(), conf, [old], after))
    assert "Corosync 2.4.6" in found


@pytest.mark.parametrize(
    ("features", "totem", "after", "is_refused"),
    [
        ("systemd", "", HASHELL, False),
        ("enforce_encryption without_udpu", "", HASHELL, True),
        ("unencrypted udpu", "crypto_hash: sha256", PACEMAKER, True),
        ("unencrypted udpu", "crypto_cipher: none\ncrypto_hash: none", PACEMAKER, False),
        ("enforce_encryption", "crypto_cipher: aes256\ncrypto_hash: sha256", HASHELL, False),
        ("enforce_encryption", "secauth: on", PACEMAKER, False),
        ("enforce_encryption", "transport: udpu", PACEMAKER, True),
        ("enforce_encryption", "crypto_cipher: none\ncrypto_hash: sha256", PACEMAKER, True),
    ],
)
def test_both_stacks_must_encrypt_alike(features: str, totem: str, after: Stack, is_refused: bool) -> None:
    conf = f"totem {{\nversion: 2\ncluster_name: site\n{totem}\n}}\n" + CONF[CONF.index("nodelist") :]
    host = parse_facts("node1", f"{SAID}features Built-in features: {features}\n", Services({}))
    assert bool(obstacles(check_stack_switch(cib(), conf, [host], after))) == is_refused


def test_an_unreadable_installation_blocks_only_the_migration_to_hashell() -> None:
    host = parse_facts("node1", f"{SAID}unreadable /opt/hashell\n", Services({}))
    (found,) = obstacles(check_stack_switch(cib(), CONF, [host], HASHELL))
    assert "/opt/hashell" in found and not obstacles(check_stack_switch(cib(), CONF, [host], PACEMAKER))


def test_the_keys_of_pcs_and_newer_corosync_releases_are_known() -> None:
    conf = CONF.replace("totem {", "totem {\ncluster_uuid: 0123abcd\nip_dscp: af41")
    (found,) = check_stack_switch(cib(), conf, [WELL], HASHELL)
    assert found.text() == "hashell ignores totem.ip_dscp in corosync.conf"


@pytest.mark.parametrize(("unit", "count"), [("pacemaker", 1), ("hashelld", 0)])
def test_leaving_pacemaker_gives_a_note_about_monitoring(unit: str, count: int) -> None:
    host = parse_facts("node1", SAID, Services({unit: "active"}))
    notes = [one.text() for one in check_stack_switch(cib(), CONF, [host], HASHELL) if one.severity is Severity.NOTE]
    assert sum("monitoring.md" in text for text in notes) == count
