"""Preparation of a host before it can be a node."""

from __future__ import annotations

import io
import re
import tarfile

import pytest

from hashell.deploy.host_setup.system import enable_running, prepare, unit_text
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings
from tests.deploy.host_setup.fake_host import Machine


def prepared(**answers: tuple[int, bytes]) -> tuple[list[str], dict[str, bytes]]:
    machine, told = Machine("node7", NodeSettings()), list[Diagnostic]()
    machine.answers.clear()
    machine.answers.update({"getent": (0, b""), "command -v": (0, b"/opt/bin/hashelld\n"), **answers})
    machine.written.clear()
    prepare(told.append, machine)
    return [one.text() for one in told], dict(machine.written)


def test_a_bare_machine_gets_its_users_and_its_unit() -> None:
    told, written = prepared(getent=(0, b"group haclient\nuser hacluster\n"))
    assert told == ["node7: created group haclient, user hacluster, unit hashelld.service"]
    unit = written.pop("/etc/systemd/system/hashelld.service")
    assert unit == unit_text("/opt/bin/hashelld").encode()
    assert b"\nExecStart=/opt/bin/hashell exporter " in written.pop("/etc/systemd/system/hashell-exporter.service")
    beside = {
        f"/etc/systemd/system/{name}.service.d/with-hashelld.conf"
        for name in ("sbd", "booth@", "corosync", "pacemaker")
    }
    assert all(b"hashelld" in written.pop(path) for path in beside)
    assert written.pop("/etc/systemd/system-generators/hashell-units").startswith(b"#!")
    assert b"hashelld" in written.pop("/etc/needrestart/conf.d/hashell-pip.conf")
    ((command, packed),) = written.items()
    assert command.endswith("tar -C /usr/local/share/man -xf -")
    with tarfile.open(fileobj=io.BytesIO(packed)) as pages:
        there = set(pages.getnames())
    named = re.findall(r"man:([\w.-]+)\((\d)\)", unit.decode())
    assert named and {f"man{section}/{name}.{section}" for name, section in named} <= there


def test_prepared_host_is_unchanged() -> None:
    assert prepared(test=(1, b"")) == ([], {})


def test_failure_to_enable_the_unit_only_warns_for_a_running_node() -> None:
    machine, told = Machine("node7", NodeSettings()), list[Diagnostic]()
    machine.answers.clear()
    machine.answers["if test"] = (1, b"")
    enable_running(told.append, machine)
    assert [one.severity for one in told] == ["warning"] and "the node is running" in told[0].text()


def test_failure_to_create_the_user_gives_the_commands_to_run() -> None:
    with pytest.raises(HashellError) as caught:
        prepared(getent=(127, b""))
    assert "node7: cannot create user hacluster: groupadd: not found" in str(caught.value)
    assert "groupadd -r haclient" in str(caught.value)
