"""Hints work as printed, and a command of another level is answered with its path."""

from __future__ import annotations

import pytest

from hashell.grammar.tokenizer import logical_lines
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_suggestions import adapt_hint_to_batch, adapt_hint_to_level
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session
from tests.support.hashellcommand import Hashell


@pytest.mark.parametrize(
    ("hint", "path", "outside", "wanted"),
    [
        ("configure monitor q 10s", "configure", False, "monitor q 10s"),
        ("configure monitor q 10s", "", False, "configure monitor q 10s"),
        ("configure monitor q 10s", "", True, "hashell configure monitor q 10s"),
        (
            "stop it first: resource stop a; or: configure delete --force a",
            "",
            True,
            "stop it first: hashell resource stop a; or: hashell configure delete --force a",
        ),
        (
            "stop it first: resource stop a; or: configure delete --force a",
            "configure",
            False,
            "stop it first: resource stop a; or: delete --force a",
        ),
        ("`node online a` ends it", "configure", False, "`node online a` ends it; type `up` first to reach `node`"),
        ("`configure show` lists all objects", "configure", False, "`show` lists all objects"),
        ("`ra list ocf` shows the agents", "configure", False, "`ra list ocf` shows the agents"),
        ("`configure commit force` takes it", "configure", False, "`commit force` takes it"),
        ("`help` lists the commands", "", True, "`hashell help` lists the commands"),
        ("`help` lists the commands", "configure", False, "`help` lists the commands"),
        (
            "configure a stonith: primitive, or property stonith-enabled=false",
            "",
            True,
            "configure a stonith: primitive, or property stonith-enabled=false",
        ),
        ("hashell -F configure rename a b", "", True, "hashell -F configure rename a b"),
    ],
)
def test_hint_is_adapted_to_the_current_level(hint: str, path: str, outside: bool, wanted: str) -> None:
    assert adapt_hint_to_level(hint, root_level(), path.split(), outside) == wanted


def test_batch_hint_suggests_the_force_option() -> None:
    assert adapt_hint_to_batch("install it; `configure commit force` takes it without") == (
        "install it; the option -F takes it without"
    )


def typed(session: Session, capsys: pytest.CaptureFixture[str], text: str) -> str:
    for line in logical_lines(text):
        run_line(session, line)
    return capsys.readouterr().err


def test_commit_hint_fits_the_level_of_the_input_line(hashell: Hashell, capsys: pytest.CaptureFixture[str]) -> None:
    assert "(`hashell configure monitor q 10s` adds one)" in hashell("configure", "primitive", "q", "Dummy").err
    session = Session()
    assert "(`configure monitor r 10s` adds one)" in typed(session, capsys, "configure primitive r Dummy")
    assert "(`monitor s 10s` adds one)" in typed(session, capsys, "configure\nprimitive s Dummy\nverify\ncommit")
    session.close()


def test_command_of_another_level_gets_a_hint_with_its_path(
    hashell: Hashell, capsys: pytest.CaptureFixture[str]
) -> None:
    assert "hashell configure primitive" in hashell("primitive", "q", "Dummy").err
    assert "`hashell help` lists the commands" in hashell("qqq").err
    session = Session()
    assert "at another level: configure undo" in typed(session, capsys, "undo")
    assert "`apply` belongs to the top level: type `up` first" in typed(session, capsys, "configure\napply")
    session.close()


@pytest.mark.parametrize("line", ["node standby node1", "cluster stop"])
def test_top_level_command_in_configure_is_not_parsed_as_a_definition(
    hashell: Hashell, capsys: pytest.CaptureFixture[str], line: str
) -> None:
    session = Session()
    told = typed(session, capsys, f"configure\n{line}")
    assert "belongs to the top level: type `up` first" in told and not session.pending, told
    assert all(line.count("`up`") <= 1 for line in told.splitlines())
    session.close()


def test_crm_prefix_before_a_command_is_accepted(hashell: Hashell, capsys: pytest.CaptureFixture[str]) -> None:
    shown = hashell("node", "show")
    assert shown.out and hashell("crm", "node", "show") == shown == hashell(stdin="crm node show\n")
    assert hashell("crm", "nosuch").err == hashell("nosuch").err
