"""The prompt, driven through a pipe as by a terminal."""

from __future__ import annotations

import asyncio
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from prompt_toolkit.application import create_app_session
from prompt_toolkit.completion import CompleteEvent, WordCompleter
from prompt_toolkit.document import Document
from prompt_toolkit.input import create_pipe_input
from prompt_toolkit.output import DummyOutput

from hashell.authoring.completion_cache import CompletionCache
from hashell.authoring.partial_input import join_continuations, needs_continuation
from hashell.shell.completion_values import SessionValues
from hashell.shell.interactive import Prompt, PromptReader, TableCompleter, fuzzy_search, history_file, run_interactive
from hashell.shell.session import Session
from tests.support.hashellcommand import Hashell

REPO = Path(__file__).resolve().parents[2]


def drive(text: str, monkeypatch: pytest.MonkeyPatch, answers: list[str] | None = None) -> None:
    replies = iter(answers or [])

    def answer(prompt: str = "") -> str:
        reply = next(replies)
        if reply == "^C":
            raise KeyboardInterrupt
        return reply

    monkeypatch.setattr("builtins.input", answer)
    with create_pipe_input() as pipe, create_app_session(input=pipe, output=DummyOutput()):
        pipe.send_text(text)
        session = Session(interactive=True)
        run_interactive(session)
        session.close()


def _menu(prompt: Prompt) -> bool:
    state = prompt._prompt.app.current_buffer.complete_state
    return state is not None and bool(state.completions)


def _text(prompt: Prompt) -> str:
    return prompt._prompt.app.current_buffer.text


def _empty(prompt: Prompt) -> bool:
    return not _text(prompt)


def drive_steps(
    steps: list[tuple[str, Callable[[Prompt], bool]]], monkeypatch: pytest.MonkeyPatch, answer: str = "n"
) -> None:
    """Send each text once the previous one's condition holds, because menus take a moment to open."""
    prompts: list[Prompt] = []
    monkeypatch.setattr("hashell.shell.interactive.Prompt", lambda s: prompts.append(Prompt(s)) or prompts[0])
    failed: list[str] = []
    monkeypatch.setattr("builtins.input", lambda prompt="": answer)
    monkeypatch.setenv("TERM", "xterm")  # on a dumb terminal there are no menus

    def feed() -> None:
        while not prompts or not prompts[0]._prompt.app.is_running:
            time.sleep(0.02)
        for text, there in steps:
            pipe.send_text(text)
            deadline = time.monotonic() + 60
            while not there(prompts[0]):
                if time.monotonic() > deadline:
                    failed.append(f"after {text!r}: {_text(prompts[0])!r}")
                    pipe.send_text("\x03\x03\x04")
                    return
                time.sleep(0.02)

    with create_pipe_input() as pipe, create_app_session(input=pipe, output=DummyOutput()):
        thread = threading.Thread(target=feed)
        thread.start()
        session = Session(interactive=True)
        run_interactive(session)
        session.close()
        thread.join()
    assert not failed


def test_typed_changes_are_committed_and_saved_in_the_history(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    drive("configure\nprimitive p Dummy\ncommit\nprimitive q \\\nDummy\nquit\n", monkeypatch, ["y"])
    assert 'id="p"' in cib_file.read_text() and 'id="q"' in cib_file.read_text()
    out = capsys.readouterr().out
    assert "+primitive q Dummy" in out and out.endswith("bye\n")
    assert "primitive p Dummy" in history_file().read_text()


def test_warning_for_a_line_is_repeated_only_as_the_error_that_blocks_the_commit(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    drive("configure\nprimitive p ocf:pacemaker:Dummy params fak=1\nmonitor p 10s\nquit\n", monkeypatch, ["y", "y"])
    told = capsys.readouterr()
    assert [line.partition(":")[0] for line in told.err.splitlines() if '"fak"' in line] == ["warning", "error"], told
    assert 'name="fak"' in cib_file.read_text()
    drive("configure\nset p.fak 2\nset p.fak 3\nup\nquit\n", monkeypatch, ["n"])
    assert capsys.readouterr().err.count('"fak" is not known') == 1


def test_the_toolbar_counts_what_the_user_has_changed(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    """A change to a group member counts as one change, and so does a deletion."""
    hashell("configure", stdin="primitive p Dummy\nprimitive q Dummy\ngroup g p\nlocation l g 1: node1\n")
    shown = lambda text: lambda prompt: text in "".join(part[1] for part in prompt._toolbar())  # noqa: E731
    steps = [
        ("configure\nmonitor p 10s\n", shown("1 pending")),
        ("delete l\n", shown("2 pending")),
        ("commit\nquit\n", lambda prompt: True),
    ]
    drive_steps(steps, monkeypatch)


def test_declined_changes_are_dropped(hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    drive("configure\nprimitive p Dummy\nup\nquit\n", monkeypatch, ["n"])
    assert 'id="p"' not in cib_file.read_text()


@pytest.mark.parametrize("word", ["yikes what is this", "node standby node3", "clear", ""])
def test_confirmation_accepts_only_a_valid_answer(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], word: str
) -> None:
    drive("configure\nprimitive p Dummy\nup\nquit\n", monkeypatch, [word, "No"])
    assert 'id="p"' not in cib_file.read_text()
    drive("configure\nprimitive p Dummy\nup\nquit\n", monkeypatch, [word, "yes"])
    assert 'id="p"' in cib_file.read_text()
    assert capsys.readouterr().out.count(f"'{word}' is not a valid answer") == (2 if word else 0)


@pytest.mark.parametrize("answer", ["^C", "cancel"])
def test_cancelled_commit_prompt_at_the_top_level_keeps_the_change(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, answer: str
) -> None:
    drive("configure primitive p Dummy\ncommit\nquit\n", monkeypatch, [answer])
    assert 'id="p"' in cib_file.read_text()


@pytest.mark.parametrize("leaving", ["up", "quit", "\x04"])
@pytest.mark.parametrize("answer", ["^C", "c"])
def test_cancelling_the_exit_prompt_keeps_the_changes(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, leaving: str, answer: str
) -> None:
    end = "" if leaving == "\x04" else "\n"
    drive(f"configure\nprimitive p Dummy\n{leaving}{end}commit\nquit\n", monkeypatch, [answer])
    assert 'id="p"' in cib_file.read_text()


async def test_completion_asks_the_cluster_while_the_prompt_runs(hashell: Hashell, cib_file: Path) -> None:
    session = Session()
    session.run(asyncio.sleep(0))
    cib_file.write_text(
        cib_file.read_text().replace(
            "<resources/>", '<resources><primitive id="web" class="ocf" provider="heartbeat" type="Dummy"/></resources>'
        )
    )
    completer = TableCompleter(session, SessionValues(session))
    found = list(completer.get_completions(Document("resource stop we"), CompleteEvent()))
    session.close()
    assert [(c.text, c.start_position, c.display_meta_text) for c in found] == [("web ", -2, "primitive")]


async def test_completion_sees_the_cluster_as_it_is_now(hashell: Hashell, cib_file: Path) -> None:
    session = Session()
    reader = PromptReader(session)
    knowledge = CompletionCache(lambda: reader, lambda: None)
    completer = TableCompleter(session, knowledge)

    def texts() -> list[str]:
        knowledge.load_item(reader, "cib")
        return [c.text for c in completer.get_completions(Document("node standby n"), CompleteEvent())]

    assert texts() == ["node1 ", "node2 ", "node3 "]
    cib_file.write_text(cib_file.read_text().replace('uname="node3"', 'uname="n4"'))
    assert texts() == ["node1 ", "node2 ", "n4 "]
    reader.close()


def test_completion_is_accepted_with_tab_and_enter(
    hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Tab completes a unique prefix. Enter accepts the selected candidate without running the line."""
    steps = [
        ("configure\nprimitive p Dummy\nren", _menu),
        ("\t", lambda prompt: _text(prompt) == "rename "),
        ("p q\n", _empty),
        ("rename ", _menu),
        ("\t", lambda prompt: len(_text(prompt)) > 8),
        ("\n", lambda prompt: not _menu(prompt) and len(_text(prompt)) > 8),
        ("\x15", _empty),
        ("commit\nquit\n", lambda prompt: True),
    ]
    drive_steps(steps, monkeypatch)
    assert 'id="q"' in cib_file.read_text()


def test_pasted_lines_all_run(hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pasted = "\x1b[200~primitive p Dummy\nprimitive q Dummy \\\n op monitor interval=10s\x1b[201~"
    drive(f"configure\n{pasted}\ncommit\nquit\n", monkeypatch)
    assert 'id="p"' in cib_file.read_text() and 'id="q-monitor-10s"' in cib_file.read_text()


@pytest.mark.parametrize("down", [True, False])
def test_history_search_is_fuzzy(hashell: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, down: bool) -> None:
    """ctrl-r, letters, perhaps down, Enter to take the line, Enter to run it."""
    history_file().parent.mkdir(parents=True)
    history_file().write_text("\n# 1\n+configure primitive earlier Dummy\n\n# 2\n+status\n")
    line = "configure primitive earlier Dummy"
    found = lambda prompt: _text(prompt) == "cfg prm erl" and _menu(prompt)  # noqa: E731
    drive_steps(
        [
            ("\x12", _menu),
            ("cfg prm erl", found),
            *([("\x1b[B", lambda prompt: _text(prompt) == line)] if down else []),
            ("\n", lambda prompt: _text(prompt) == line and not _menu(prompt)),
            ("\nquit\n", lambda prompt: True),
        ],
        monkeypatch,
        "y",
    )
    assert 'id="earlier"' in cib_file.read_text()


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [("rsm", ["r sometimes m", "resource move"]), ("", ["b", "a"]), ("zz", []), ("WEB", ["the web", "web x"])],
)
def test_fuzzy_search_ranks_its_matches(pattern: str, expected: list[str]) -> None:
    lines = {
        "rsm": ["resource move", "r sometimes m", "resource status"],
        "": ["a", "b"],
        "zz": ["a", "z"],
        "WEB": ["web x", "w.e.b", "the web"],
    }[pattern]
    assert fuzzy_search(pattern, lines)[:2] == expected


@pytest.mark.parametrize(
    ("text", "more"),
    [
        ("primitive a \\", True),
        ("primitive a \\ ", True),
        ("show", False),
        ('x "a b', True),
        ("x 'a", True),
        ("a \\\n b", False),
        ("a \\\n 'b", True),
    ],
)
def test_trailing_backslash_or_open_quote_needs_a_continuation(text: str, more: bool) -> None:
    assert needs_continuation(text) is more


@pytest.mark.parametrize(
    ("text", "expected"),
    [("a \\\n   b c", "a b c"), ("a\\\n b", "ab"), ("a", "a"), ("a \\\nb \\\n  c", "a b c"), ("show\nprim", "prim")],
)
def test_continuation_lines_are_joined(text: str, expected: str) -> None:
    assert join_continuations(text) == expected


def test_real_terminal_shows_the_menu_error_mark_and_toolbar(hashell: Hashell, cib_file: Path, tmp_path: Path) -> None:
    """The terminal is tmux."""
    tmux = shutil.which("tmux")
    if tmux is None:
        pytest.skip("tmux is not installed")
    base = [tmux, "-S", str(tmp_path / "tmux"), "-f", "/dev/null"]
    program = f"env TERM=tmux-256color CIB_file={cib_file} HOME={tmp_path} {sys.executable} -m hashell.cli"
    subprocess.run([*base, "new-session", "-d", "-s", "t", "-x", "80", "-y", "24", program], check=True, cwd=REPO)

    def expect(*wanted: str) -> str:
        screen = ""
        for _ in range(300):
            screen = subprocess.run([*base, "capture-pane", "-p", "-t", "t"], capture_output=True, text=True).stdout
            if all(word in screen for word in wanted):
                return screen
            time.sleep(0.2)
        raise AssertionError(f"{wanted} did not appear:\n{screen}")

    def send(*keys: str) -> None:
        subprocess.run([*base, "send-keys", "-t", "t", *keys], check=True)

    try:
        expect("hashell(cib.xml)#", "CIB file │ 3 nodes")
        send("configure", "Enter")
        expect("configure#")
        send("-l", "primitive ip ocf:hashell:IPaddr2 params ")
        expect("required: IPv4 or IPv6 address (string)", "cidr_netmask=")
        send("-l", "ipp=1 ")
        expect("✗ ocf:hashell:IPaddr2 has no parameter ipp; did you mean 'ip'?")
        send("C-c")
        send("primitive p Dummy", "Enter")
        expect("1 pending: commit, diff")
    finally:
        subprocess.run([*base, "kill-server"], check=False)


def test_an_open_menu_gets_the_completions_that_arrive_later(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    words = ["meta", "op"]

    async def list_menu_after(prompt: Prompt) -> list[str]:
        prompt._restart_completion()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)
        return [each.text for each in prompt._prompt.default_buffer.complete_state.completions]

    async def run() -> None:
        with create_pipe_input() as keys, create_app_session(keys, DummyOutput()):
            prompt = Prompt(Session())
            buffer = prompt._prompt.default_buffer
            buffer.completer, buffer.document = WordCompleter(words), Document("params ")
            assert await list_menu_after(prompt) == ["meta", "op"]
            words.append("ip=")
            assert await list_menu_after(prompt) == ["meta", "op", "ip="]

    asyncio.run(run())


def test_prompt_names_cib_and_level(cib_file: Path) -> None:
    session = Session()
    session.stack.append(session.root.level("configure"))  # type: ignore[arg-type]
    assert session.prompt() == "hashell(cib.xml)configure# "
