"""Exchange of ssh keys between nodes when a host is in an unexpected state."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.client.ssh import SshUsers
from hashell.deploy.host_setup import ssh_keys
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings


def test_unreachable_node_gives_the_command_to_remove_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """The user may be joining a replacement for that node."""

    def run(host: Host, command: str, data: bytes | None = None) -> CompletedProcess[bytes]:
        if host.name == "node2":
            raise failed("node2 cannot be reached")
        if "node2" in command:
            return CompletedProcess(command, 1, b"", b"ssh: connect to host node2 port 22: No route to host\n")
        return CompletedProcess(command, 0, b"ssh-ed25519 AAAA root\nknown\nssh-ed25519 BBBB\n", b"")

    monkeypatch.setattr(Host, "run", run)
    with pytest.raises(HashellError) as error:
        ssh_keys.exchange(lambda _: None, ["node1", "node2"], Host("node1", NodeSettings()), users=SshUsers())
    (told,) = error.value.diagnostics
    assert "node2 cannot be reached directly or via node1: " in str(told) and "No route to host" in str(told)
    assert "on node1: hashell cluster remove -F node2" in str(told)


def test_host_that_refuses_ssh_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    def run(host: Host, command: str, data: bytes | None = None) -> CompletedProcess[bytes]:
        if command.startswith("ssh "):
            return CompletedProcess(command, 1, b"", b"ssh: connect to host node2 port 22: Connection refused\n")
        return CompletedProcess(command, 0, b"ssh-ed25519 AAAA root\nknown\nssh-ed25519 BBBB\n", b"")

    monkeypatch.setattr(Host, "run", run)
    monkeypatch.setattr(ssh_keys, "local_hostname", lambda: "node2")
    told: list[Diagnostic] = []
    ssh_keys.exchange(told.append, ["node2", "node1"], Host("node1", NodeSettings()), users=SshUsers())
    (said,) = map(str, told)
    assert "root cannot ssh from node1 to node2" in said and "Connection refused" in said


@pytest.mark.parametrize(("answer", "needs_key"), [(b"Permission denied", True), (b"Connection refused", False)])
def test_copying_a_key_is_advised_only_for_a_denied_login(
    monkeypatch: pytest.MonkeyPatch, answer: bytes, needs_key: bool
) -> None:
    monkeypatch.setattr(ssh_keys, "_try_login", lambda _: CompletedProcess("ssh", 255, b"", answer))
    with pytest.raises(HashellError) as error:
        ssh_keys.ensure_login(lambda _: None, Host("node2", NodeSettings()), terminal=False)
    assert ("ssh-copy-id" in error.value.diagnostics[0].remedy()) == needs_key


@pytest.mark.parametrize(
    ("works", "tried", "user"),
    [
        ("key of root", ["key of root"], ""),
        ("key of admin", ["key of root", "key of admin"], "admin"),
        ("admin@node2", ["key of root", "key of admin", "admin@node2"], "admin"),
        ("node2", ["key of root", "key of admin", "admin@node2", "node2"], ""),
    ],
)
def test_roots_password_is_asked_after_the_callers(
    monkeypatch: pytest.MonkeyPatch, works: str, tried: list[str], user: str
) -> None:
    attempts = []

    def attempt(login: str) -> CompletedProcess[bytes]:
        attempts.append(login)
        return CompletedProcess("ssh", 0 if login == works else 255, b"", b"Permission denied")

    monkeypatch.setattr("hashell.client.ssh.read_users", SshUsers)
    monkeypatch.setattr(ssh_keys, "find_sudo_caller", lambda: "admin")
    monkeypatch.setattr(ssh_keys, "_sync_keys", lambda *_: (["ssh-ed25519 AAAA root"], []))
    monkeypatch.setattr(ssh_keys, "ensure_local_key", lambda _: None)
    monkeypatch.setattr(ssh_keys, "_try_login", lambda host: attempt(f"key of {host.user or 'root'}"))
    monkeypatch.setattr(subprocess, "run", lambda words, **_: attempt(words[words.index("--") + 1]))
    assert ssh_keys.reach(lambda _: None, Host("node2", NodeSettings()), terminal=True).user == user
    assert attempts == tried


@pytest.mark.skipif(not shutil.which("ssh-keygen"), reason="needs ssh-keygen")
def test_private_key_without_a_public_key_file_is_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    key, public, getent = tmp_path / ".ssh/id_ed25519", tmp_path / ".ssh/id_ed25519.pub", tmp_path / "getent"
    key.parent.mkdir()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    secret, expected = key.read_bytes(), public.read_text().split()[:2]
    public.unlink()
    getent.write_text(f"#!/bin/sh\necho 'root:x:0:0::{tmp_path}:/bin/sh'\n")
    getent.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    keys, _ = ssh_keys._sync_keys(lambda _: None, Host("node1", NodeSettings(), local=True), [], [])
    assert [one.split()[:2] for one in keys] == [expected] and key.read_bytes() == secret


@pytest.mark.skipif(not shutil.which("ssh-keygen"), reason="needs ssh-keygen")
@pytest.mark.parametrize("is_fips_known", [False, True])
def test_fips_mode_gets_an_ecdsa_key(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_fips_known: bool) -> None:
    """The mode shows either in ssh-keygen's refusal, or in the kernel's flag on a host with an older Ed25519 key."""
    programs = {
        "getent": f"echo 'root:x:0:0::{tmp_path}:/bin/sh'",
        "ssh-keygen": f'case "$*" in *ed25519*) exit 255;; esac; exec {shutil.which("ssh-keygen")} "$@"',
    }
    if is_fips_known:
        programs["cat"] = f'case "$1" in */fips_enabled) echo 1;; *) exec {shutil.which("cat")} "$@";; esac'
        (tmp_path / ".ssh").mkdir()
        (tmp_path / ".ssh/id_ed25519.pub").write_text("ssh-ed25519 AAAA root\n")
    for name, command in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{command}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    host = Host("node1", NodeSettings(), local=True)
    keys, _ = ssh_keys._sync_keys(lambda _: None, host, [], [])
    assert keys[0].startswith("ecdsa-sha2-nistp256 ") and ssh_keys._sync_keys(lambda _: None, host, [], [])[0] == keys


def test_the_local_host_needs_no_login_if_it_is_listed_by_address(monkeypatch: pytest.MonkeyPatch) -> None:
    logins = set[str]()

    def run(host: Host, command: str, data: bytes | None = None) -> CompletedProcess[bytes]:
        logins.update([] if host.local else [host.login.destination])
        return CompletedProcess(command, 0, b"ssh-ed25519 AAAA root\nknown\nssh-ed25519 BBBB\n", b"")

    monkeypatch.setattr(Host, "run", run)
    peer = Host("node2", NodeSettings(), address="192.0.2.2")
    ssh_keys.exchange(lambda _: None, ["192.0.2.1", "192.0.2.2"], peer, own="192.0.2.1", users=SshUsers())
    assert logins == {"192.0.2.2"}


@pytest.mark.parametrize(
    "connect",
    [
        lambda host: host.run("true"),
        lambda host: host.open("true"),
        lambda host: ssh_keys.ensure_login(print, host, terminal=False),
        lambda host: ssh_keys.ensure_local_key(print),
    ],
    ids=["run", "open", "login", "agent"],
)
def test_missing_ssh_client_gives_a_diagnostic(connect, monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("SSH_AUTH_SOCK", str(tmp_path / "agent"))
    with pytest.raises(HashellError) as caught:
        connect(Host("node2", NodeSettings()))
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.reason == "not-installed" and "openssh" in diagnostic.hint
