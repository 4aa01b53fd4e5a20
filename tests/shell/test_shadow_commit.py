"""A shadow CIB is planned against the live status, and its commit has the guards of any other."""

from __future__ import annotations

import io
from pathlib import Path

import pytest

from hashell.cli import main
from hashell.operations.shadows import base_path
from tests.stack.pengine import cibs
from tests.support.hashellcommand import CIB, Hashell


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def shadow(hashell: Hashell, cib_file: Path) -> Path:
    states = cibs.state(1, cibs.ran("web")) + cibs.state(2)
    cib_file.write_text(cibs.cib(cibs.primitive("web"), states=states, config=cibs.options(stonith_enabled="true")))
    device = "primitive device stonith:fence_embedded"
    assert hashell("-F", "configure", *device.split()).code == 0
    assert hashell("cib", "new", "trial").code == 0
    assert hashell("-c", "trial", "configure", "location", "own", "web", "5:", "n1").code == 0
    return cib_file.parent / "shadow.trial"


def change_live(hashell: Hashell) -> None:
    assert hashell("node", "maintenance", "n2").code == 0
    assert hashell("configure", "location", "never", "web", "-inf:", "n2").code == 0


def test_a_script_is_refused_for_exactly_the_reverted_changes(hashell: Hashell, cib_file: Path) -> None:
    change_live(hashell)
    result = hashell("cib", "commit", "trial")
    assert result.code and "never" in cib_file.read_text()
    assert "location never" in result.err and "node n2" not in result.err and "location own" not in result.err


def test_conflicting_changes_and_deletions_count_as_reverted(hashell: Hashell) -> None:
    hashell("configure", "location", "own", "web", "7:", "n1")
    hashell("-F", "configure", "delete", "device")
    warnings = hashell("cib", "commit", "trial").err
    assert "location own" in warnings and "primitive device" in warnings


def test_a_reset_and_a_commit_renew_the_base(hashell: Hashell) -> None:
    change_live(hashell)
    hashell("cib", "reset", "trial")
    for rack in "12":
        hashell("-c", "trial", "node", "attribute", "n2", "set", "rack", rack)
        result = hashell("cib", "commit", "trial")
        assert result.code == 0 and "revert" not in result.err


@pytest.mark.parametrize("is_damaged", [False, True])
def test_without_a_base_every_difference_is_named(hashell: Hashell, shadow: Path, is_damaged: bool) -> None:
    base_path(shadow).unlink()
    if is_damaged:
        base_path(shadow).write_text("<cib")
    change_live(hashell)
    result = hashell("cib", "commit", "trial")
    assert result.code == 0 and "location never" in result.err and "location own" in result.err


def test_the_base_is_private_unlisted_and_deleted_with_the_shadow(hashell: Hashell, shadow: Path) -> None:
    assert base_path(shadow).stat().st_mode & 0o077 == 0
    assert hashell("cib", "list").out.split() == ["trial"]
    assert hashell("cib", "delete", "trial").code == 0 and not base_path(shadow).exists()


@pytest.mark.parametrize(
    "command, answer, is_committed",
    [
        ("cib list", "n", True),
        ("node maintenance n2", "n", True),
        ("configure location never web -inf: n2", "n", False),
        ("configure location never web -inf: n2", "y", True),
        ("-c trial resource stop web", "n", False),
        ("-c trial -F configure primitive typo ocf:pacemaker:Dummy params stat=1", "n", False),
    ],
)
def test_a_terminal_is_asked_about_reverts_stops_and_errors(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, command: str, answer: str, is_committed: bool
) -> None:
    assert hashell(*command.split()).code == 0
    monkeypatch.setattr("sys.stdin", Terminal())
    monkeypatch.setattr("builtins.input", lambda _: answer)
    main(["cib", "commit", "trial"])
    assert ('id="own"' in cib_file.read_text()) is is_committed


def test_a_change_made_during_the_question_is_kept(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def answer(question: str) -> str:
        cib_file.write_text(cib_file.read_text().replace("never", "meanwhile"))
        return "y"

    change_live(hashell)
    monkeypatch.setattr("sys.stdin", Terminal())
    monkeypatch.setattr("builtins.input", answer)
    assert main(["cib", "commit", "trial"]) != 0
    assert "meanwhile" in cib_file.read_text()


@pytest.mark.parametrize("command", ["commit --plan", "simulate", "cibstatus simulate"])
def test_a_plan_uses_the_live_status(hashell: Hashell, shadow: Path, command: str) -> None:
    hashell("-c", "trial", "node", "standby", "n1")
    result = hashell("-c", "trial", "configure", *command.split())
    assert "n1 -> n2" in result.out and "fence " not in result.out.lower(), result
    assert "node_state" not in shadow.read_text()


def test_a_plan_without_any_status_states_its_assumption(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(CIB)
    result = hashell("-c", "trial", "configure", "commit", "--plan")
    assert "no status" in result.err and "fence" not in result.out.lower()


def test_why_uses_the_live_status_and_status_names_what_is_missing(hashell: Hashell) -> None:
    assert "fenced" not in hashell("-c", "trial", "why", "n1").out
    assert "withstatus" in hashell("-c", "trial", "status").err


def test_simulate_uses_the_live_status_but_never_stores_it(hashell: Hashell, cib_file: Path, shadow: Path) -> None:
    hashell("-c", "trial", "node", "standby", "n1")
    live = cib_file.read_text()
    result = hashell("-c", "trial", "simulate", "-S")
    assert "n1 -> n2" in result.out and "UNCLEAN" not in result.out and "node_state" not in shadow.read_text()
    assert "withstatus" in hashell("-c", "trial", "simulate", "-X").err
    assert "web_" not in shadow.read_text() and cib_file.read_text() == live


@pytest.mark.parametrize(
    ("command", "setting"),
    [
        ("resource meta web set priority 7", "primitive web (removes priority=7)"),
        ("configure property stonith-enabled=false", "changes stonith-enabled from false to true"),
        ("configure rsc_defaults resource-stickiness=7", "removes resource-stickiness=7"),
        ("configure location own web 7: n1", "location own (changes score from 7 to 5)"),
        ("configure monitor web 10s:30s", "removes monitor timeout=30s"),
        ("resource param web set passwd hunter2", "removes passwd="),
    ],
)
def test_a_reverted_setting_is_named_without_secrets(hashell: Hashell, command: str, setting: str) -> None:
    assert hashell(*command.split()).code == 0
    warning = hashell("cib", "commit", "trial").err
    assert setting in warning and "hunter2" not in warning
