"""The checks of hosts, run against temporary directories."""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
from lxml import etree

from hashell.client.fencing.devices import FenceDevice, NodeFencing
from hashell.client.host import Host
from hashell.deploy.rolling_upgrade.version_skew import Release
from hashell.health import consistency, fence_devices, fencing, host_checks, network
from hashell.health.context import Context
from hashell.health.host_checks import list_mount_requirements
from hashell.health.quick_checks import inspect_subject
from hashell.health.requirements import Requirement, Requirements, list_storage_requirements
from hashell.health.results import Check, State
from hashell.lightclass import replace
from hashell.model.query import CibQuery
from hashell.ra import tool_wrappers
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.membership.lease_view import LeaseView
from tests.health.conftest import Settle
from tests.health.primitives import HOST, build_primitive

DRBD = 'class="ocf" provider="linbit" type="drbd"'


def inspect(resources: str, directory: Path, id: str) -> list[str]:
    query = CibQuery(etree.XML(f"<cib><configuration><resources>{resources}</resources></configuration></cib>"))
    requirements = Requirements(query, NodeSettings(ocf_root=directory), "node1", {}, directory)
    wanted = [each for one in query.primitives() for each in requirements.list_for(one) if each.failure.id == id]
    return [check.message for check in host_checks.evaluate(HOST, wanted) if check.state is State.PROBLEM]


def pretend_live(context: Context, **access: Host | str) -> Context:
    context.is_live, context.access, context.conf = True, access, None
    return context


@pytest.mark.parametrize(
    ("resources", "tool"),
    [
        (f'<clone id="c"><primitive id="r" {DRBD}/></clone>', "cibadmin"),
        (f'<template id="t" {DRBD}/><primitive id="r" template="t"/>', "cibadmin"),
        ('<primitive id="r" class="stonith" type="fence_scsi"/>', "corosync-cmapctl"),
    ],
)
def test_missing_tool_is_reported_until_it_is_installed(tmp_path: Path, resources: str, tool: str) -> None:
    assert tool in inspect(resources, tmp_path, "tools")[0]
    tool_wrappers.install(sys.executable, tmp_path)
    assert not inspect(resources, tmp_path, "tools")


def test_agent_must_be_executable(tmp_path: Path) -> None:
    agent = tmp_path / "resource.d/linbit/drbd"
    agent.parent.mkdir(parents=True)
    agent.touch()
    assert inspect(f'<primitive id="r" {DRBD}/>', tmp_path, "agents")
    agent.chmod(0o755)
    assert not inspect(f'<primitive id="r" {DRBD}/>', tmp_path, "agents")


def test_file_is_required_unless_it_is_on_cluster_storage(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "shared")
    path = tmp_path / "link/it's $(echo a) *.conf"
    server = build_primitive("nginx", "configfile", path)
    assert str(path) in inspect(server, tmp_path, "files")[0]
    assert inspect(server + build_primitive("Filesystem", "directory", tmp_path / "share"), tmp_path, "files")
    assert not inspect(server + build_primitive("Filesystem", "directory", tmp_path / "shared"), tmp_path, "files")


def test_cib_must_fit_on_the_disk(tmp_path: Path) -> None:
    settings = NodeSettings(state_dir=tmp_path, ring_dir=tmp_path / "none", agent_dir=tmp_path / "none", user="")
    settings.cib_dir.mkdir()
    for size, expected in ((1000, []), (2**60, [State.PROBLEM])):
        found = host_checks.evaluate(HOST, list(list_storage_requirements(settings, "node1", size)))
        assert [check.state for check in found if not check.examined] == expected


def test_requirement_whose_command_cannot_run_is_unknown() -> None:
    (check,) = host_checks.evaluate(HOST, [Requirement("/no/such/program", Check("agents", State.PROBLEM, "missing"))])
    assert check.state is State.UNKNOWN


@pytest.mark.parametrize(("offset", "count"), [(0, 0), (600, 1), (-600, 1)])
def test_clock_skew_in_either_direction_is_reported(monkeypatch: pytest.MonkeyPatch, offset: int, count: int) -> None:
    monkeypatch.setattr("hashell.deploy.host_setup.clocks.time", Mock(time=lambda: time.time() + offset))
    assert [c.state for c in host_checks.check_clock(HOST, "node1")] == [State.PROBLEM if count else State.OK]


def test_nodes_with_a_different_key_are_named_without_revealing_its_digest() -> None:
    digests = {"a": b"1111", "b": b"2222", "c": b"2222", "d": b""}
    nodes = {name: Mock(run=Mock(return_value=Mock(stdout=digest))) for name, digest in digests.items()}
    found = list(consistency.compare_key(nodes, Path("/key")))
    assert [check.node for check in found] == ["a", "d"] and "1111" not in str(found)


def test_unreachable_node_makes_cluster_wide_checks_unknown(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    context = pretend_live(settle(), node1=HOST, node2="no route to host")
    monkeypatch.setattr(consistency.version_skew, "query_releases", lambda _: [Release("node1", "1.5.0")])
    monkeypatch.setattr(host_checks, "evaluate", lambda *_: [])
    found = [*host_checks.check_hosts(context), *consistency.check_releases(context)]
    assert [(check.state, check.node) for check in found] == [(State.UNKNOWN, "node2")]


def test_a_node_before_release_1_5_is_a_problem(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    context = pretend_live(settle(), node1=HOST, node2=HOST)
    releases = [Release("node1", "1.5.0"), Release("node2", "1.4.1")]
    monkeypatch.setattr(consistency.version_skew, "query_releases", lambda _: releases)
    (found,) = consistency.check_releases(context)
    assert (found.state, found.node, found.command) == (State.PROBLEM, "node2", "") and "1.5.0" in found.advice


def test_fence_device_passes_if_one_other_node_can_use_it() -> None:
    device, bad = FenceDevice("power", "fence_x"), Check("d", State.PROBLEM, "")
    good = Check("d", State.OK, "", examined=("node1",))
    target = NodeFencing("node1", (device,))
    assert [check.state for check in fence_devices.assess(target, {device: [bad, good]})] == [State.NOTE]
    assert list(fence_devices.assess(target, {device: [bad, bad]})) == [bad, bad]


@pytest.mark.parametrize(
    ("two_node", "delay", "races"), [(1, "node1:0s", True), (0, "0s", False), (1, "node1:5s", False)]
)
def test_two_nodes_without_a_fencing_delay_are_warned_of_a_fence_race(
    settle: Settle, two_node: int, delay: str, races: bool
) -> None:
    context = pretend_live(settle(f"primitive second stonith:fence_embedded params pcmk_delay_base={delay}"))
    context.conf = CorosyncText(f"quorum {{\n two_node: {two_node}\n}}\n")
    assert ("fence-race" in [check.id for check in fencing.check_fencing(context)]) is races


@pytest.mark.parametrize(
    ("parameter", "notes"), [("delay=10", ["second"]), ("delay=0", []), ("pcmk_delay_base=10", [])]
)
def test_a_delay_inside_the_fence_agent_gets_a_note(settle: Settle, parameter: str, notes: list[str]) -> None:
    context = pretend_live(settle(f"primitive second stonith:fence_x params {parameter}"))
    context.conf = None
    assert [check.resource for check in fencing.check_fencing(context) if check.id == "fence-delay"] == notes


def test_disabled_or_blocked_lease_is_reported_with_its_remedy(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    context = pretend_live(settle("property fencing-lease=no"))
    for lease, state, advice in (
        (LeaseView("none", "an option is against it"), State.NOTE, "fencing-lease=auto"),
        (LeaseView("muted", stale=("192.0.2.7",)), State.PROBLEM, "--forget 192.0.2.7"),
    ):
        monkeypatch.setattr(network, "expected_lease", AsyncMock(return_value=lease))
        (check,) = network.check_lease(context)
        assert check.state is state and advice in check.advice


def test_an_expired_lease_is_not_repeated_if_the_status_has_it(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    context = pretend_live(settle("property stonith-enabled=true"))
    lease = LeaseView("held", "silent until there is a majority")
    monkeypatch.setattr(network, "expected_lease", AsyncMock(return_value=lease))
    assert len(list(network.check_lease(context))) == 1
    context.board = replace(context.board, lease=lease)
    assert not list(network.check_lease(context))


@pytest.mark.parametrize(
    ("options", "mount", "usage", "expected"),
    [
        ("", "ext4 rw,errors=remount-ro", "echo 900 4096 1000 50 9", []),
        ("", "ext4 ro,relatime", "echo 900 4096 1000 50 9", ["read-only"]),
        ("", "xfs rw", "echo 5 4096 1000 50 0", ["full", "inodes"]),
        ("", "fuse rw", "echo 0 512 0 0 0", []),
        ("", "iso9660 ro", "echo 0 2048 1000 0 0", []),
        ("noatime,ro", "ext4 ro", "echo 0 4096 1000 50 9", []),
        ("", "nfs rw", "false", ["UNKNOWN", "UNKNOWN"]),
    ],
)
def test_read_only_or_full_managed_file_system_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: str, mount: str, usage: str, expected: list[str]
) -> None:
    for name, command in (("findmnt", f"echo {mount}"), ("stat", usage)):
        (tmp_path / name).write_text(f"#!/bin/sh\n{command}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    wanted = list(list_mount_requirements("data", "node1", {"directory": "/it's here", "options": options}))
    found = [check for check in host_checks.evaluate(HOST, wanted) if check.state is not State.OK]
    assert all(word in str(check) for word, check in zip(expected, found, strict=True))


def test_inspecting_a_resource_or_node_reports_only_its_own_faults(
    settle: Settle, monkeypatch: pytest.MonkeyPatch
) -> None:
    resources = (
        "primitive web Dummy params config=/no/web.conf\nprimitive db Dummy\nprimitive ip Dummy\ngroup site web ip\n"
    )
    context = pretend_live(settle(f"{resources}location off site -inf: node3"))
    monkeypatch.setattr(context, "connect", lambda names, _: dict.fromkeys(names, HOST))
    both = {"node1", "node2"}
    for subject, nodes in (("site", both), ("ip", both), ("node2", {"node2"}), ("db", set()), ("nosuch", set())):
        assert {check.node for check in inspect_subject(context, subject) if check.id == "files"} == nodes


@pytest.mark.parametrize(
    ("secauth", "cipher", "state"),
    [("", "", State.NOTE), ("on", "none", State.NOTE), ("on", "", State.OK), ("", "aes128", State.OK)],
)
def test_signed_but_unencrypted_traffic_gets_a_note(
    monkeypatch: pytest.MonkeyPatch, secauth: str, cipher: str, state: State
) -> None:
    values = {"totem.crypto_hash": "sha256", "totem.secauth": secauth, "totem.crypto_cipher": cipher}
    monkeypatch.setattr(network, "read_map", lambda _, keys: {key: values.get(key) for key in keys})
    assert next(network.check_network(Mock(connection=Mock(run=lambda result: result)))).state is state


@pytest.mark.parametrize(
    ("properties", "lacking"),
    [
        ({"User": "root", "EnvironmentFiles": "/no/web.env (ignore_errors=yes)"}, ""),
        ({"User": "no-such-user"}, "no-such-user"),
        ({"User": "no-such-user", "DynamicUser": "yes"}, ""),
        ({"EnvironmentFiles": "/no/web.env (ignore_errors=no)"}, "/no/web.env"),
        ({"EnvironmentFiles": "/run/no/web.env (ignore_errors=no)"}, ""),
    ],
)
def test_unit_needs_its_user_and_environment_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, properties: dict[str, str], lacking: str
) -> None:
    cases = "".join(f"{name}) echo '{value}';; " for name, value in properties.items())
    (tmp_path / "systemctl").write_text(f"#!/bin/sh\ncase $4 in {cases}esac\n")
    (tmp_path / "systemctl").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    found = inspect('<primitive id="web" class="systemd" type="web"/>', tmp_path, "files")
    assert [lacking in message for message in found] == [True] * bool(lacking)


@pytest.mark.parametrize(("script", "states"), [("echo 1", [State.PROBLEM]), ("echo 0", [State.OK]), ("exit 255", [])])
def test_nfs_delegations_are_a_problem(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, script: str, states: list[State]
) -> None:
    (tmp_path / "sysctl").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "sysctl").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    server = build_primitive("nfsserver", "nfs_no_notify", "true")
    query = CibQuery(etree.XML(f"<cib><configuration><resources>{server}</resources></configuration></cib>"))
    needs = Requirements(query, NodeSettings(), "node1", {}).list_for(next(query.primitives()))
    checks = host_checks.evaluate(HOST, [each for each in needs if each.failure.id == "nfs-locks"])
    assert [check.state for check in checks] == states
