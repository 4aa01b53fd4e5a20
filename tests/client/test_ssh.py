"""The stored SSH users: their file, the logins that they select, and the remedies for failed logins."""

from __future__ import annotations

import os
import pwd
import subprocess
from pathlib import Path

import pytest

from hashell.client import ssh
from hashell.client.host import parse_ssh_host
from hashell.client.ssh import Login, SshUsers, choose_login, decode_users
from hashell.history.evidence import Window, select_evidence
from hashell.history.log_parser import LogLine
from hashell.model.diagnostics import HashellError


@pytest.fixture
def stored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    if os.geteuid():
        pytest.skip("only root uses the stored users")
    path = tmp_path / "ssh-users"
    path.write_text("admin\nops@witness\nroot@old\n")
    path.chmod(0o644)
    monkeypatch.setattr(ssh, "USERS_FILE", path)
    monkeypatch.delenv("SUDO_USER", raising=False)
    return path


@pytest.mark.parametrize(
    ("word", "destination", "needs_sudo"),
    [("n", "admin@n", True), ("witness", "ops@witness", True), ("old", "root@old", False), ("root@n", "root@n", False)],
)
def test_host_gets_the_named_or_else_the_stored_user(
    stored: Path, word: str, destination: str, needs_sudo: bool
) -> None:
    *_, target, command = parse_ssh_host(word).login.build_argv("true", ())
    assert (target, " sudo " in command) == (destination, needs_sudo)


def test_other_callers_keep_their_own_login(stored: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    *words, command = choose_login("n").build_argv("true", ())
    assert words == ["ssh", "-o", "BatchMode=yes", "--", "n"] and "sudo" not in command


@pytest.mark.parametrize("is_directory", [False, True])
@pytest.mark.parametrize(("uid", "mode"), [(1000, 0o755), (0, 0o775)])
def test_file_that_others_can_change_is_refused(stored: Path, is_directory: bool, uid: int, mode: int) -> None:
    path = stored.parent if is_directory else stored
    os.chown(path, uid, 0)
    path.chmod(mode)
    with pytest.raises(HashellError) as caught:
        choose_login("n")
    assert caught.value.diagnostics[0].stable_reason() == "permission-denied"


@pytest.mark.parametrize("data", [b"-v", b"admin -p 22", b"a;b", b"a@", b"a@-b", b"a\nb", b"\xff\0"])
def test_anything_but_users_and_hosts_is_refused(data: bytes) -> None:
    with pytest.raises(HashellError, match="the-file"):
        decode_users(data, "the-file")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_variants_of_the_file_give_the_same_users(encoding: str) -> None:
    users = decode_users("admin # all\r\n\r\n ops@fd00::1".encode(encoding), "file")
    assert users == SshUsers("admin", {"fd00::1": "ops"}) == decode_users(users.encode(), "file")


@pytest.mark.parametrize(("host", "is_trusted"), [("n", True), ("witness", False)])
def test_only_an_administrator_vouches_for_host_keys(
    stored: Path, monkeypatch: pytest.MonkeyPatch, host: str, is_trusted: bool
) -> None:
    home = stored.parent
    (home / ".ssh").mkdir()
    (home / ".ssh/id_rsa").touch()
    monkeypatch.setattr(pwd, "getpwnam", lambda name: pwd.struct_passwd((name, "", 1000, 1000, "", str(home), "")))
    command = " ".join(choose_login(host).build_argv("true", ()))
    assert f"{home}/.ssh/id_rsa" in command
    assert (f"{home}/.ssh/known_hosts" in command) == is_trusted


@pytest.mark.parametrize(
    ("error", "remedy"),
    [
        ("admin@n: Permission denied (publickey).", "ssh-copy-id admin@n"),
        ("Host key verification failed.", "accept its host key: ssh admin@n"),
        ("REMOTE HOST IDENTIFICATION HAS CHANGED!\nHost key verification failed.", "ssh-keygen -R n"),
        ("sudo: a password is required", "admin ALL=(root) NOPASSWD: ALL"),
        ("Connection closed by 192.0.2.1 port 22", "after failed logins"),
        ("ssh: Could not resolve hostname n: Name or service not known", "/etc/hosts"),
        ("Connection refused", "ssh admin@n sudo -n true"),
    ],
)
def test_each_failure_has_its_remedy(error: str, remedy: str) -> None:
    assert remedy in Login("n", "admin").suggest_remedy(error)


def test_own_commands_in_the_log_of_sudo_are_no_evidence_of_a_failure(tmp_path: Path) -> None:
    (tmp_path / "sudo").write_text("#!/bin/sh\necho \"$3 $4 '$5'\"\n")
    (tmp_path / "sudo").chmod(0o755)
    line = Login("n", "admin").wrap("systemctl is-failed 'nginx'")
    own = subprocess.check_output(line, shell=True, text=True, env={"PATH": f"{tmp_path}:{os.defpath}"}).strip()
    assert "systemctl is-failed 'nginx'" in own
    lines = [
        LogLine(1.0, "n", f"sudo[7]: admin : USER=root ; COMMAND=/usr/bin/{command}")
        for command in (own, "systemctl stop nginx")
    ]
    assert select_evidence(lines, Window(0.0, 2.0, "web", {"nginx"})) == lines[1:]
