"""Ctrl-D and Ctrl-C at a question change nothing and lose nothing."""

from contextlib import closing

import pytest

from hashell.grammar.tokenizer import logical_lines
from hashell.model.exit_codes import ExitCode
from hashell.shell.dispatch import run_line
from hashell.shell.session import Session


def open_shell(monkeypatch, key):
    """Open an interactive shell whose user presses `key` at every question."""

    def press(prompt):
        raise key

    monkeypatch.setattr("builtins.input", press)
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    return closing(Session(interactive=True))


def type_lines(session, text):
    return [run_line(session, line) for line in logical_lines(text)][-1]


@pytest.mark.parametrize("key", [EOFError, KeyboardInterrupt])
def test_pending_changes_are_kept_when_leaving_is_cancelled(cib_file, monkeypatch, key):
    with open_shell(monkeypatch, key) as session:
        type_lines(session, "configure\nprimitive extra Dummy\nup")
        assert session.pending
    assert "extra" not in cib_file.read_text()


def test_configure_can_be_left_after_the_terminal_is_gone(cib_file, monkeypatch):
    with open_shell(monkeypatch, EOFError) as session:
        type_lines(session, "configure\nprimitive extra Dummy")
        monkeypatch.setattr("sys.stdin.isatty", lambda: False)
        type_lines(session, "up")
        assert session.level is session.root
    assert "extra" not in cib_file.read_text()


def test_a_wizard_ends_at_its_prompt_for_a_parameter(cib_file, monkeypatch, capsys):
    before = cib_file.read_text()
    with open_shell(monkeypatch, EOFError) as session:
        assert type_lines(session, "script run virtual-ip") is not ExitCode.OK
    assert "error" not in capsys.readouterr().err
    assert cib_file.read_text() == before
