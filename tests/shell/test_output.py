"""Sentences on a terminal are broken between words."""

from __future__ import annotations

import io
import os
import shutil

import pytest

from hashell.client.diagnostics import CommandFailed
from hashell.shell.output import Output


class Screen(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def narrow(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "get_terminal_size", lambda **_: os.terminal_size((50, 24)))


def test_no_word_is_broken_on_a_terminal() -> None:
    screen, text = Screen(), "the cluster does not stop on a machine whose name is node1 " * 3
    Output("plain", stderr=screen).tell(CommandFailed(message=text.strip()))
    lines = screen.getvalue().splitlines()
    assert max(map(len, lines)) <= 50 and " ".join(lines) == f"error: {text.strip()}"


def test_further_lines_stay_in_their_column() -> None:
    screen = Screen()
    Output("plain", stdout=screen).print_wrapped("  standby   move all resources off nodes, until online ends it")
    assert screen.getvalue() == "  standby   move all resources off nodes, until\n            online ends it\n"


def test_a_paragraph_flows_together() -> None:
    screen = Screen()
    Output("plain", stdout=screen).print_wrapped(
        f"stop RESOURCE\n\n{'word ' * 15}end\nand more.\n\nExample:\n    stop a"
    )
    shown = screen.getvalue()
    assert "end and more.\n\nExample:\n    stop a\n" in shown and shown.startswith("stop RESOURCE\n\nword")


def test_results_and_pipes_get_whole_lines() -> None:
    screen, pipe, text = Screen(), io.StringIO(), "x " * 60
    Output("plain", stdout=screen).out(text)
    Output("plain", stdout=pipe).print_wrapped(text)
    assert screen.getvalue() == pipe.getvalue() == f"{text}\n"
