"""Distribution of the cluster's key or certificates to a remote node."""

from __future__ import annotations

import shlex
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from hashell.client.host import Host
from hashell.deploy.remote_nodes.credentials import DEFAULT_KEY, read_credentials
from hashell.deploy.remote_nodes.remote_host import RemoteHost
from hashell.deploy.remote_nodes.sysconfig import Settings
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.wire.remote.credentials import CERTIFICATES


@dataclass(frozen=True)
class Files(Host):
    """A fake host that can only read the given files."""

    files: dict[Path, bytes] = field(default_factory=dict)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        found = self.files.get(Path(shlex.split(command)[2]))
        return subprocess.CompletedProcess(command, int(found is None), found or b"", b"")


def member(name: str, files: dict[Path, bytes]) -> Files:
    return Files(name, NodeSettings(), files=files)


def machine(settings: str = "") -> RemoteHost:
    return RemoteHost("web1", "hashell-remoted", settings=Settings(settings))


NAMED = "".join(f"{name}=/{name}\n" for name in CERTIFICATES)


def test_a_cluster_without_a_key_gets_a_new_one_on_all_members() -> None:
    members = [member("node1", {}), member("node2", {})]
    given = read_credentials(members)
    assert given.new and given.lacking == members and len(given.files[DEFAULT_KEY]) == 4096
    assert given.files != read_credentials(members).files


def test_a_member_without_the_key_gets_that_of_the_others() -> None:
    given = read_credentials([member("node1", {}), member("node2", {DEFAULT_KEY: b"k"})])
    assert not given.new and given.files == {DEFAULT_KEY: b"k"}
    assert [host.name for host in given.lacking] == ["node1"]


def test_differing_keys_are_refused() -> None:
    with pytest.raises(HashellError, match="authkey differs between node2 and node1 .*cluster copy"):
        read_credentials([member("node1", {DEFAULT_KEY: b"a"}), member("node2", {DEFAULT_KEY: b"b"})])


def test_a_remote_node_gets_the_key_where_its_daemon_looks() -> None:
    given = read_credentials([member("node1", {DEFAULT_KEY: b"k"})])
    assert given.files_of(machine("PCMK_authkey_location=/k\n")) == {Path("/k"): b"k"}
    assert given.settings(machine(NAMED)) == Settings("")  # with certificates it would not look at its key


@pytest.mark.parametrize("settings", ["/etc/default/pacemaker", "/etc/sysconfig/pacemaker"])
def test_certificates_are_copied_only_to_a_host_without_its_own(settings: str) -> None:
    files = {Path(settings): NAMED.encode(), **{Path(f"/{name}"): name.encode() for name in CERTIFICATES}}
    given = read_credentials([member("node1", files)])
    assert not given.lacking and given.settings(machine()) == Settings(NAMED)
    assert set(given.files_of(machine())) == {Path(f"/{name}") for name in CERTIFICATES}
    own = machine(NAMED.replace("=/", "=/own/"))
    assert given.settings(own) == own.settings and not given.files_of(own)


def test_different_keys_that_nothing_uses_are_made_equal() -> None:
    members = [member("node1", {DEFAULT_KEY: b"a"}), member("node2", {DEFAULT_KEY: b"b"})]
    given = read_credentials(members, is_in_use=False)
    assert list(given.files.values()) == [b"a"] and given.lacking == members[1:]
    assert given.former["node2"] == b"b"
