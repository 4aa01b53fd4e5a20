"""The hazards on the hosts that a commit exposes, with local shells and stand-ins for their programs."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.client.sources import LiveSource
from hashell.health import readiness
from hashell.operations.risks import find_commit_risks
from hashell.prediction.resulting_cib import as_if_started
from hashell.settings import NodeSettings
from tests.grammar.constraint_text.constraints import configured
from tests.operations.samba import DEFAULTS

UNIT = "primitive web systemd:web\n"
MOUNT = "primitive disk Filesystem params device=/dev/sdb directory=/srv/share fstype=ext4\n"
SAMBA = f"{MOUNT}primitive files systemd:smbd\n"
PINNED = "location pin web -inf: node2\n"
Install = Callable[[str, str], None]


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Install:
    """Make every node a safe local shell of root, and return a function that replaces one of its programs."""

    def write(program: str, script: str) -> None:
        (tmp_path / program).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / program).chmod(0o755)

    for program, script in {"systemctl": "echo disabled", "findmnt": "exit 1", "sysctl": "echo 0"}.items():
        write(program, script)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(readiness, "_locate", lambda cib, settings, name: Host(name, settings, local=True))
    monkeypatch.setattr(readiness, "_SECONDS", 60)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return write


def build(text: str) -> etree._Element:
    return as_if_started(configured(f"node 1: node1\nnode 2: node2\nprimitive power stonith:fence_sbd\n{text}").root)[0]


def judge(before: str, after: str, *, may_log_in: bool = True) -> list[str | None]:
    """Return the hazard of each risk of a commit on node1, or None for a mere warning."""
    source = LiveSource(NodeSettings(name="node1"))
    return [risk.hazard for risk in find_commit_risks(build(before), build(after), source, may_log_in=may_log_in)]


@pytest.mark.parametrize(
    ("resource", "program", "script", "hazard"),
    [
        (UNIT, "systemctl", "echo enabled", "starts-at-boot"),
        (MOUNT, "findmnt", "echo defaults", "starts-at-boot"),
        ("primitive nfs nfsserver", "sysctl", "echo 1", "nfs-delegations"),
        ("primitive nfs systemd:nfs-server.service", "sysctl", "echo 1", "nfs-delegations"),
    ],
)
def test_added_resource_is_refused_on_unsafe_hosts(
    install: Install, resource: str, program: str, script: str, hazard: str
) -> None:
    assert not judge("", resource)
    install(program, script)
    assert judge("", resource) == [hazard] * 2


@pytest.mark.parametrize(
    ("before", "after", "is_refused"),
    [
        ("", UNIT + "rsc_defaults target-role=Stopped", True),
        (UNIT + PINNED, UNIT, True),
        (UNIT + "clone c web", UNIT, True),
        (UNIT, UNIT.replace(":web", ":other"), True),
        (UNIT + "rsc_defaults is-managed=false", UNIT, True),
        ("", UNIT + PINNED, False),
        ("", UNIT + "clone c web", False),
        (UNIT + "rsc_defaults target-role=Stopped", UNIT, False),
        (UNIT, UNIT.replace("primitive web", "primitive renamed"), False),
        (UNIT, UNIT + "location l web 5: node2", False),
    ],
)
def test_only_a_change_that_exposes_the_unit_is_refused(
    install: Install, before: str, after: str, is_refused: bool
) -> None:
    install("systemctl", "echo enabled")
    assert ("starts-at-boot" in judge(before, after)) is is_refused


@pytest.mark.parametrize(
    ("default", "share", "is_refused"),
    [
        ("No", "path = /srv/share/a b\n\tread only = No", True),
        ("No", "path = /srv/share\n\twrite list = bob", True),
        ("Yes", "path = /srv/share\n\tread only = No\n\tstrict sync = No", True),
        ("No", "path = /srv/share\n\tread only = No\n\tsync always = Yes", False),
        ("Yes", "path = /srv/share\n\tread only = No", False),
        ("No", "path = /srv/share", False),
        ("No", "path = /srv/shared\n\tread only = No", False),
    ],
)
def test_writable_samba_share_on_a_managed_disk_must_be_synchronous(
    install: Install, default: str, share: str, is_refused: bool
) -> None:
    install("testparm", f"echo '{DEFAULTS}\tsync always = {default}\n\n[share]\n\t{share}'")
    assert judge(MOUNT, SAMBA) == ["samba-sync"] * 2 * is_refused


def test_unreadable_samba_configuration_only_warns(install: Install) -> None:
    install("testparm", "exit 1")
    assert judge(MOUNT, SAMBA) == [None, None]


def test_unreachable_host_only_warns(install: Install, monkeypatch: pytest.MonkeyPatch) -> None:
    def locate(cib: etree._Element, settings: NodeSettings, name: str) -> Host:
        raise failed("no route to host", reason="host-unreachable")

    monkeypatch.setattr(readiness, "_locate", locate)
    assert judge("", UNIT) == [None, None]


def test_request_that_may_not_log_in_is_judged_by_the_local_host(install: Install) -> None:
    install("systemctl", "echo enabled")
    assert judge("", UNIT, may_log_in=False) == ["starts-at-boot", None]
