"""The user in USER@HOST is the ssh login, and becomes root through sudo."""

from __future__ import annotations

import fcntl
import os
import shlex
import shutil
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
        '[ "$2" = menu ] || LOGIN=$2 exec "$SHELL" -c "$3"',
        "sudo": '[ "$LOGIN" = admin@h ] || { echo refused >&2; exit 1; }; shift 2; VIA=sudo exec "$@"',
    }
    for name, text in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("SHELL", "/bin/sh")
    monkeypatch.setenv("HOME", str(tmp_path))


@pytest.fixture(params=["sh", "bash", "zsh", "fish", "tcsh"])
def login_shell(request: pytest.FixtureRequest, fake_programs: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give all logins each of the real shells in turn."""
    monkeypatch.setenv("SHELL", shutil.which(request.param) or pytest.skip(f"{request.param} is not installed"))
    Path(os.environ["HOME"], ".tcshrc").write_text("set backslash_quote\n")


@pytest.mark.usefixtures("login_shell")
@pytest.mark.parametrize("word", ["root@h", "admin@h"])
def test_any_login_shell_passes_on_the_script_its_input_and_its_exit_code(word: str) -> None:
    text = bytes(range(1, 256)) + "\\\\ \\' \\c \\0101 !! !$ %s '7 \n\n Büro".encode()
    script = f"printf %s {shlex.quote(os.fsdecode(text))}\nfor one in /no/match*; do cat; echo $one >&2; done\nexit 3"
    result = parse_ssh_host(word).run(script, b"\0data")
    assert (result.returncode, result.stdout, result.stderr) == (3, text + b"\0data", b"/no/match*\n")


@pytest.mark.usefixtures("login_shell")
def test_any_login_shell_holds_the_lock_until_its_input_ends(tmp_path: Path) -> None:
    path = tmp_path / "lock"
    with path.open("w") as file:
        with lock_node_list(print, [parse_ssh_host("root@h")], str(path)), pytest.raises(BlockingIOError):
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


@pytest.mark.usefixtures("login_shell")
def test_any_login_shell_relays_a_command_to_another_host() -> None:
    onward = parse_ssh_host("admin@h").login.build_argv("printf %s 'a\\\\b!\n'", ())
    assert parse_ssh_host("h").run(shlex.join(onward)).stdout.endswith(b"a\\\\b!\n")


def test_a_command_for_a_bash_login_may_use_its_syntax(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHELL", "/bin/bash")
    assert parse_ssh_host("h").run("[[ a ]] && echo {a,b}").stdout == b"a b\n"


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
