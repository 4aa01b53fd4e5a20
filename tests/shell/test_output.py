"""Sentences on a terminal are broken between words."""

from __future__ import annotations

import io
import os
import shutil

import pytest

from hashell.client.diagnostics import CommandFailed
from hashell.shell.output import Output
from hashell.shell.session import Session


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


def test_no_word_of_a_question_is_broken(monkeypatch: pytest.MonkeyPatch) -> None:
    prompts: list[str] = []
    monkeypatch.setattr("builtins.input", lambda prompt: prompts.append(prompt) or "n")
    question = f"{'web-ip would stop. ' * 5}Continue anyway (y/n)? "
    assert Session(output=Output("plain", stdout=Screen())).answer(question, ("yes", "no")) == "no"
    assert max(map(len, prompts[0].splitlines())) <= 50 and prompts[0].replace("\n", " ") == question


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


def test_a_report_wraps_each_item_below_its_bullet() -> None:
    screen, pipe = Screen(), io.StringIO()
    text = f"Problem: {'word ' * 10}end\nNode List:\n  * web\t(Dummy):\t Started\n    - {'word ' * 10}end"
    for stream in (screen, pipe):
        Output("plain", stdout=stream).print_report(text)
    assert pipe.getvalue() == f"{text}\n"
    assert screen.getvalue().splitlines() == [
        f"Problem:{' word' * 8}",
        "  word word end",
        "Node List:",
        "  * web\t(Dummy):\t Started",
        f"    -{' word' * 9}",
        "      word end",
    ]


@pytest.mark.parametrize("label", ["ok      ", "note    ", "PROBLEM ", "UNKNOWN ", "12. "])
def test_a_verdict_or_a_number_stays_in_its_own_column(label: str) -> None:
    screen = Screen()
    Output("plain", stdout=screen).print_report(f"{label}{'word ' * 12}end")
    first, second = screen.getvalue().splitlines()
    assert first.index("word") == second.index("word") == len(label)


@pytest.mark.parametrize("command", ["resource cleanup web node1", f"configure location {'long ' * 12}end"])
def test_a_suggested_command_stays_on_one_line(command: str) -> None:
    screens = Screen(), Screen(), Screen()
    Output("plain", stdout=screens[0]).print_report(f"  * web has failed on node1; run `{command}` now")
    Output("plain", stdout=screens[1]).print_report(f"      to let it run there again: {command}", [command])
    Output("plain", stderr=screens[2]).tell(CommandFailed(message=f"web has failed on node1; run `{command}` now"))
    assert all(command in screen.getvalue() and screen.getvalue().count("\n") > 1 for screen in screens)


def render(text: str) -> list[str]:
    """Return the rows of a terminal that has received `text`."""
    rows = []
    for line in text.split("\n"):
        row = ""
        for part in line.split("\r"):
            row = part + row[len(part) :]
        rows.append(row.rstrip())
    return rows


def test_progress_is_one_line_that_other_output_erases() -> None:
    screen = Screen()
    output = Output("plain", stdout=screen, stderr=screen)
    output.show_progress("moving web: " + "stop of web on node1, " * 5)
    [row] = render(screen.getvalue())
    assert row.startswith("moving web") and len(row) < 50
    output.show_progress("starting")
    assert render(screen.getvalue()) == ["starting"]
    output.out("done")
    assert render(screen.getvalue()) == ["done", ""]


@pytest.mark.parametrize(("stream", "form"), [(io.StringIO, "text"), (Screen, "json")])
def test_a_program_gets_no_progress(stream: type[io.StringIO], form: str) -> None:
    target = stream()
    output = Output("plain", form, stdout=target, stderr=target)
    output.show_progress("moving web")
    output.show_progress("")
    assert not target.getvalue()
