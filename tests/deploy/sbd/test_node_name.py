"""sbd runs under its node's name, whichever host its settings came from."""

from __future__ import annotations

import os
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace

import pytest

from hashell.client.host import Host, Permissions
from hashell.deploy.node_files import NodeFile, install_file
from hashell.deploy.sbd import host_operations, node_name, rollout
from hashell.deploy.sbd.settings import Timeouts
from hashell.deploy.sbd.setup import Setup
from hashell.health import fencing
from hashell.health.results import State
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.text.xml_format import parse
from hashell.settings import NodeSettings
from hashell.stack.watchdog.sbd_config import Variables

PATH = Path("/etc/default/sbd")


@dataclass(frozen=True)
class Machine(Host):
    """A host whose commands succeed, and whose running sbd listens on the slot of `owner`."""

    settings: NodeSettings = field(default_factory=NodeSettings)
    uname: str = "node2.example.org"
    owner: str = ""
    files: dict[Path, bytes] = field(default_factory=dict)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        output = self.uname if command == "uname -n" else f"owner {self.owner}" if "watcher" in command else ""
        return subprocess.CompletedProcess(command, 0, output.encode(), b"")

    def read_optional(self, path: Path) -> bytes | None:
        return self.files.get(path)

    def write(self, path: Path, data: bytes, *_: object, **__: object) -> None:
        self.files[path] = data

    update = write

    @property
    def options(self) -> str:
        return Variables(self.files[PATH].decode()).get("SBD_OPTS")


def settings(options: str) -> str:
    return f'SBD_DEVICE=/dev/sdb\nSBD_OPTS="{options}"\n'


@pytest.mark.parametrize(
    ("name", "uname", "given", "expected"),
    [
        ("node2", "node2.example.org", "", "-n node2"),
        ("node2", "node2.example.org", "-n node1 -C 60", "-C 60 -n node2"),
        ("node2", "server7", "-vnnode1 -w /dev/w-n", "-v -w /dev/w-n -n node2"),
        ("node2", "Node2", "-T -n node1", "-T"),
        ("node2.example.org", "node2.example.org", "-T", "-T"),
        ("192.0.2.2", "node2.example.org", "-n node1", ""),
    ],
)
def test_settings_get_the_name_of_their_node(name: str, uname: str, given: str, expected: str) -> None:
    host = Machine(name, uname=uname)
    host_operations.install(host, settings(given), 0)
    assert host.options == expected and not node_name.find_wrong_name(host)


def test_copy_adapts_only_sbds_settings() -> None:
    host, data, other = Machine("node2"), settings("-n node1").encode(), Path("/root/sbd")
    for path in (PATH, other):
        install_file(print, host, NodeFile(path, data, Permissions(0o644)))
    assert host.options == "-n node2" and host.files[other] == data


def test_rollout_names_each_node_and_fails_on_a_wrong_slot() -> None:
    hosts = [Machine(name, uname=f"{name}.example.org", owner=name) for name in ("node1", "node2")]
    setup = Setup(settings("-n node1"), Timeouts())
    rollout._restart_sbd(hosts, setup, 40)
    assert [host.options for host in hosts] == ["-n node1", "-n node2"]
    with pytest.raises(HashellError, match="node2.*node1"):
        rollout._restart_sbd([hosts[0], Machine("node2", owner="node1")], setup, 40)


@pytest.mark.parametrize("typed", ["192.0.2.2", "node2.example.org"])
def test_new_cluster_uses_the_node_name_however_the_host_was_named(monkeypatch: pytest.MonkeyPatch, typed: str) -> None:
    logins = []

    def apply(_progress, _running, hosts: list[Host], setup: Setup) -> None:
        logins.extend(host.listed_name for host in hosts)
        host_operations.write_settings(hosts[0], setup.settings)
        assert setup.drivers == {hosts[0].name: "softdog"}

    monkeypatch.setattr(rollout, "_apply_setup", apply)
    host = Machine(typed)
    rollout.plan_first_step(None, {"node2": host}, Setup(settings(""), Timeouts(), drivers={typed: "softdog"})).do(
        print
    )
    assert host.options == "-n node2" and logins == [typed]


@pytest.mark.parametrize(
    ("options", "owner", "is_wrong"),
    [("-n node2", "Node2", False), ("-n node2", "node1", True), ("-n node1", "node2", True), ("", "", True)],
)
def test_health_reports_a_wrong_slot_now_or_after_a_restart(options: str, owner: str, is_wrong: bool) -> None:
    device = '<primitive id="sbd" class="stonith" type="fence_sbd"/>'
    context = SimpleNamespace(
        has_real_hosts=True,
        query=CibQuery(parse(f"<cib><configuration><resources>{device}</resources></configuration></cib>")),
        hosts={"node2": Machine("node2", owner=owner, files={PATH: settings(options).encode()})},
        list_online=lambda kind: ["node2"],
    )
    assert [(each.node, each.state) for each in fencing.check_sbd_slots(context)] == [
        ("node2", State.PROBLEM)
    ] * is_wrong


def test_slot_is_read_from_the_title_of_the_watcher(tmp_path: Path) -> None:
    (tmp_path / "7").mkdir()
    (tmp_path / "7/comm").write_text("sbd\n")
    (tmp_path / "7/cmdline").write_text("sbd: watcher: /dev/disk/by-id/a-1 - slot: 10 - uuid: d70d03b4\0\0")
    (tmp_path / "sbd").write_text(
        "#!/bin/sh\ntest $2 = /dev/disk/by-id/a-1 && printf '1\\tnode1\\tclear\\n10\\tnode2\\treset\\tnode1\\n'\n"
    )
    (tmp_path / "sbd").chmod(0o755)
    script = node_name._LISTENING.replace("/proc", str(tmp_path))
    output = subprocess.check_output(["sh", "-c", script], env={"PATH": f"{tmp_path}:{os.defpath}"})
    assert output == b"owner node2\n"
