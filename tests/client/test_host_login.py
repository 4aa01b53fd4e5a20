"""The user in USER@HOST is the ssh login, and becomes root through sudo."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path

import pytest

from hashell.client.host import parse_ssh_host
from hashell.deploy.corosync.quorum_device import strip_login
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.model.diagnostics import HashellError


@pytest.fixture(autouse=True)
def fake_programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace ssh and sudo with scripts that run the command locally. Only `admin` may use sudo.

    Every login prints a banner, and that to the host `menu` ignores its command.
    """
    scripts = {
        "ssh": 'while [ "$1" != -- ]; do shift; done; printf "Authorized\\nuse only"; '
        '[ "$2" = menu ] || LOGIN=$2 exec sh -c "$3"',
        "sudo": '[ "$LOGIN" = admin@h ] || { echo refused >&2; exit 1; }; shift 2; VIA=sudo exec "$@"',
    }
    for name, text in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)


@pytest.mark.parametrize(("word", "via"), [("h", ""), ("root@h", ""), ("admin@h", "sudo")])
def test_commands_run_under_the_named_login(word: str, via: str) -> None:
    host = parse_ssh_host(word)
    result = host.run('echo "$LOGIN,$VIA"; cat; exit 3', b"it's")
    assert (host.name, result.returncode, result.stdout.decode()) == ("h", 3, f"{word},{via}\nit's")


def test_a_login_that_ignores_the_command_is_not_taken_for_a_success(tmp_path: Path) -> None:
    with pytest.raises(HashellError) as caught:
        parse_ssh_host("menu").write(tmp_path / "key", b"new")
    assert caught.value.diagnostics[0].stable_reason() == "host-unreachable"


def test_a_refusal_by_sudo_is_not_taken_for_a_missing_file(tmp_path: Path) -> None:
    with pytest.raises(HashellError) as caught:
        parse_ssh_host("guest@h").read_optional(tmp_path / "ssh")
    assert caught.value.diagnostics[0].stable_reason() == "permission-denied"


def test_a_refusal_by_sudo_moves_the_lock_to_the_next_host(tmp_path: Path) -> None:
    hosts, path = [parse_ssh_host("guest@h"), parse_ssh_host("admin@h")], tmp_path / "lock"
    with lock_node_list(print, hosts, str(path)), path.open() as file, pytest.raises(BlockingIOError):
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def test_the_login_stays_out_of_corosync_conf() -> None:
    assert strip_login({"host": "admin@h", "tls": "on"}) == {"host": "h", "tls": "on"}
