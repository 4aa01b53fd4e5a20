"""A refused commit lists the errors that it counts, and a new impossible value is such an error."""

from __future__ import annotations

import re
from contextlib import closing
from pathlib import Path

import pytest

from hashell.grammar.tokenizer import logical_lines
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session
from tests.support.hashellcommand import Hashell

VIP = "configure primitive vip IPaddr2 params"


def type_lines(text: str, capsys: pytest.CaptureFixture[str]) -> str:
    """Type lines at a prompt, and return the errors and warnings of the last one."""
    with closing(Session(interactive=True)) as session:
        for line in logical_lines(text):
            capsys.readouterr()
            run_line(session, line)
    return capsys.readouterr().err


@pytest.mark.parametrize("more", ["", "order o1 a then b"])
def test_every_counted_error_is_listed_once(
    cib_file: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, more: str
) -> None:
    monkeypatch.setattr("builtins.input", lambda _: "n")
    definitions = "\n".join(f"primitive {name} ocf:pacemaker:Dummy params nosuch=1" for name in "ab")
    *errors, summary = re.findall("^error.*", type_lines(f"configure\n{definitions}\n{more}\ncommit", capsys), re.M)
    assert len(errors) == 2 + bool(more) and f"{len(errors)} errors" in summary
    assert not more or "resource then does not exist" in errors[0]


@pytest.mark.parametrize("params", ["ip=127.0.0.300", "ip=2001:db8:::1", "ip=127.0.0.3 cidr_netmask=33"])
def test_a_new_impossible_value_is_refused_unless_forced(hashell: Hashell, cib_file: Path, params: str) -> None:
    words = f"{VIP} {params}".split()
    assert hashell(*words).code == 1 and "vip" not in cib_file.read_text()
    result = hashell("-F", *words)
    assert result.code == 0 and "cannot be" in result.err
    assert hashell("configure", "monitor", "vip", "10s").code == 0, "the value is not new"


@pytest.mark.parametrize("address", ["vip.example.com", "127.0.0.010"])
def test_a_doubtful_value_is_only_a_warning(hashell: Hashell, address: str) -> None:
    result = hashell(*VIP.split(), f"ip={address}")
    assert result.code == 0 and address in result.err and "cannot be" not in result.err


def test_resource_param_checks_the_value_too(hashell: Hashell, cib_file: Path) -> None:
    hashell(*VIP.split(), "ip=127.0.0.3")
    words = ["resource", "param", "vip", "set", "ip", "127.0.0.300"]
    assert hashell(*words).code == 1 and "0.300" not in cib_file.read_text()
    result = hashell("-F", *words)
    assert result.code == 0 and "cannot be" in result.err


@pytest.mark.parametrize("answer", ["y", "n"])
@pytest.mark.parametrize("line", ["configure set vip.ip 127.0.0.300", "resource param vip set ip 127.0.0.300"])
def test_a_terminal_is_asked_about_an_impossible_value(
    hashell: Hashell,
    cib_file: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    line: str,
    answer: str,
) -> None:
    hashell(*VIP.split(), "ip=127.0.0.3")
    monkeypatch.setattr("builtins.input", lambda question: "y" if "(y/n/c)" in question else answer)
    type_lines(line, capsys)
    assert ("0.300" in cib_file.read_text()) is (answer == "y")
